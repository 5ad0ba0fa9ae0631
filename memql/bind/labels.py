"""Bind label expressions, splitting them into plain names for the pattern graph and a residual test."""

from __future__ import annotations

from collections.abc import Callable, Iterator

from memoradb.core.errors import SemanticError
from memoradb.core.spans import Span

from ..plan import expr as b
from ..syntax import ast_pattern as p
from ..syntax.ast_expr import Expression
from ..types import Type, require

Bind = Callable[[Expression], tuple[b.Expr, Type]]


def label_condition(
    subject: b.Expr, labels: p.LabelExpression, bind: Bind, span: Span, may_mismatch: bool = False
) -> b.Expr:
    """Return the condition that ``subject`` satisfies a label expression."""
    match labels:
        case p.DynamicLabel(_, any_of):
            return has_names(subject, _names([labels], bind), any_of)
        case p.LabelNot(operand) if _is_dynamic(labels):
            return b.Call("NOT", (label_condition(subject, operand, bind, span, may_mismatch),), span)
        case p.LabelAnd(operands) | p.LabelOr(operands) if _is_dynamic(labels):
            terms = tuple(label_condition(subject, operand, bind, span, may_mismatch) for operand in operands)
            return b.And(terms) if isinstance(labels, p.LabelAnd) else b.Or(terms)
        case _:
            return b.HasLabels(subject, label_test(labels), span, may_mismatch)


def has_names(subject: b.Expr, names: b.Expr, any_of: bool = False) -> b.Expr:
    """Return the condition that ``subject`` has all, or any, of the labels or types in the list ``names``."""
    return b.Call("has labels", (subject, names, b.Literal(any_of)))


def written_labels(labels: p.LabelExpression, bind: Bind) -> tuple[tuple[str, ...], b.Expr | None]:
    """Return the plain names in the labels of an update, and an expression for the list of dynamic ones, if any."""
    parts = list(_conjuncts(labels))
    dynamic = [x for x in parts if isinstance(x, p.DynamicLabel)]
    plain = tuple(dict.fromkeys(x.name for x in parts if isinstance(x, p.LabelName)))
    return plain, _names(dynamic, bind) if dynamic else None


def _conjuncts(labels: p.LabelExpression) -> Iterator[p.LabelExpression]:
    match labels:
        case p.LabelName() | p.DynamicLabel(_, False):
            yield labels
        case p.LabelAnd(operands):
            for operand in operands:
                yield from _conjuncts(operand)
        case _:
            raise SemanticError("Only plain labels can be given here.", span=labels.span)


def _names(labels: list[p.DynamicLabel], bind: Bind) -> b.Expr:
    values = []
    for label in labels:
        value, kind = bind(label.expression)
        require(kind, Type.STRING | Type.LIST, "name a label or type", label.expression.span)
        values.append(value)
    return b.Call("label names", tuple(values), labels[0].span)


def _is_dynamic(labels: p.LabelExpression) -> bool:
    if isinstance(labels, (p.LabelAnd, p.LabelOr)):
        return any(map(_is_dynamic, labels.operands))
    return _is_dynamic(labels.operand) if isinstance(labels, p.LabelNot) else isinstance(labels, p.DynamicLabel)


def label_test(labels: p.LabelExpression) -> b.LabelTest:
    """Convert a label expression to a bound label test."""
    match labels:
        case p.LabelName(name):
            return b.LabelTest(b.LabelOperator.NAME, name)
        case p.LabelWildcard():
            return b.LabelTest(b.LabelOperator.ANY)
        case p.LabelNot(operand):
            return b.LabelTest(b.LabelOperator.NOT, operands=(label_test(operand),))
        case p.LabelAnd(operands):
            return b.LabelTest(b.LabelOperator.AND, operands=tuple(map(label_test, operands)))
        case p.LabelOr(operands):
            return b.LabelTest(b.LabelOperator.OR, operands=tuple(map(label_test, operands)))
        case p.DynamicLabel():
            raise AssertionError("label_condition binds dynamic labels")


def plain_labels(labels: p.LabelExpression | None) -> tuple[tuple[str, ...], p.LabelExpression | None]:
    """Return the plain labels that a node must have, and the rest of the expression, if any."""
    if labels is None:
        return (), None
    operands = labels.operands if isinstance(labels, p.LabelAnd) else (labels,)
    names = tuple(o.name for o in operands if isinstance(o, p.LabelName))
    rest = tuple(o for o in operands if not isinstance(o, p.LabelName))
    if not rest:
        return names, None
    return names, rest[0] if len(rest) == 1 else p.LabelAnd(rest)


def plain_types(types: p.LabelExpression | None) -> tuple[tuple[str, ...], p.LabelExpression | None]:
    """Return the type names if the expression is a plain disjunction, otherwise the expression."""
    if types is None:
        return (), None
    operands = types.operands if isinstance(types, p.LabelOr) else (types,)
    if all(isinstance(o, p.LabelName) for o in operands):
        return tuple(dict.fromkeys(o.name for o in operands if isinstance(o, p.LabelName))), None
    return (), types
