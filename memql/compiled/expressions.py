"""Translate each kind of expression into a Python expression. Functions and operators are those of the registry.

Loops, as in a subquery or a list comprehension, become inner functions. They are defined before the current line, and
run only if the expression comes to call them.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Sequence
from functools import singledispatch
from typing import Final

from memoradb.storage.view import Element

from ..exec.runtime.operator import Operator
from ..functions.registry import FunctionDefinition, lookup
from ..kernels.repeated import key_of
from ..plan import expr as e
from ..syntax.ast_expr import SubqueryKind
from . import prices, support
from .pipeline import Local, Row, Scope, has_label, loop, new_local, produce, tuple_of
from .source import Source, Unsupported

_PREDICATES: Final = frozenset(("=", "<>", "<", "<=", ">", ">=", "NOT", "XOR", "IN", "STARTS WITH", "ENDS WITH"))
_BRIEF: Final = _PREDICATES | {"+", "-", "*", "/", "%", "^", "unary -", "unary +", "range", "as list", "index", "size"}
_BRIEF_READS: Final = frozenset(("id", "elementid", "type", "labels", "startnode", "endnode"))
"""With ``_BRIEF``, the functions that build no large value and take no longer than reading their arguments."""
_BOUNDED: Final = {"IN": support.in_short_list, "range": support.short_range, "+": support.short_sum}
"""Replacements that give up where the batch engine has a quicker way for long values, or must account for them."""
_CONSTANT_TIME: Final = frozenset(("size", "isempty", "index", "head", "last", "as list"))
"""The functions that take no longer for a long argument."""


def local(source: Source, expr: e.Expr, row: Row) -> Local:
    """Return the code for an expression, which is a slot if it names an element that cannot be null."""
    if type(expr) is e.Variable:
        return row[expr.name]
    if isinstance(expr, e.Literal | e.Parameter):
        return Local(_code(expr, source, row))
    return Local(source.once(invariant_level(source, (expr,), row), lambda: _code(expr, source, row)))


def invariant_level(source: Source, exprs: Sequence[e.Expr], row: Row) -> int | None:
    """Return the outermost loop in which all of ``exprs`` keep their values, for ``Source.once``."""
    names = frozenset[str]().union(*map(e.free_variables, exprs))
    level = source.invariant_level(row[name].code for name in names)
    return level if level is not None and all(_is_repeatable(source, expr) for expr in exprs) else None


def _is_repeatable(source: Source, expr: e.Expr) -> bool:
    """Return whether an expression is known to give the same value for the same row."""
    if type(expr) is e.Subquery:
        return _is_cached(expr.plan)
    if type(expr) is e.Call and _definition(source, expr.function).volatile:
        return False
    return all(_is_repeatable(source, child) for child in e.children(expr))


def _is_cached(plan: object) -> bool:
    """Return whether the batch engine reuses the result of a subquery, which therefore is not volatile."""
    return type(plan).__name__ in ("Once", "Memoize")


def weighed(source: Source, expr: e.Expr, row: Row, site: Hashable = None) -> str:
    """Return the code for a value that its consumer goes through, at a price that depends on its size."""
    if element_of(expr, row) or _is_boolean(expr):
        return value(source, expr, row)
    if type(expr) is e.Property and invariant_level(source, (expr,), row) is None:
        return source.weighed(_read(expr, source, row), site)  # one charge covers the read too
    return source.weighed(value(source, expr, row), site)


def _is_boolean(expr: e.Expr) -> bool:
    if type(expr) is e.Call:
        return expr.function in _PREDICATES
    return isinstance(expr, e.And | e.Or | e.IsNull | e.HasLabels | e.Quantifier)


def value(source: Source, expr: e.Expr, row: Row) -> str:
    """Return the code for the value of an expression."""
    return local(source, expr, row).value


def truth(source: Source, expr: e.Expr, row: Row) -> str:
    """Return code that gives True, False or None, and fails for any other value."""
    if _is_boolean(expr):
        return value(source, expr, row)
    return f"truth({value(source, expr, row)})"


def keep_if(source: Source, predicate: e.Expr | None, row: Row) -> None:
    """Go on only with the rows for which each term of a predicate is true."""
    if terms := [truth(source, term, row) for term in e.conjuncts(predicate)]:
        source.enter(f"if {' and '.join(terms)}")


def evaluated(source: Source, items: Iterable[tuple[str, e.Expr]], row: Row) -> Row:
    """Evaluate named expressions here, and return them as columns."""
    columns: Row = {}
    for name, expr in items:
        found = local(source, expr, row)
        columns[name] = Local(source.let("value", found.code), found.element)
    return columns


def element_of(expr: e.Expr, row: Row) -> Local | None:
    """Return the column that an expression names, if it holds a slot."""
    return row[expr.name] if type(expr) is e.Variable and row[expr.name].element is not None else None


@singledispatch
def _code(expr: e.Expr, source: Source, row: Row) -> str:
    raise Unsupported(f"it has an expression of the kind {type(expr).__name__}")


# --- constants, properties and labels


@_code.register
def _given(expr: e.Literal | e.Parameter, source: Source, row: Row) -> str:
    """Most literals have become parameters, which equal ones share. The source shows neither."""
    name, literal = (expr.name, None) if isinstance(expr, e.Parameter) else (None, expr.value)
    return source.at_start(
        "given", f"parameters.get({source.constant('name', name)}, {source.constant('literal', literal)})"
    )


@_code.register
def _property(expr: e.Property, source: Source, row: Row) -> str:
    return source.weighed(_read(expr, source, row))


def _read(expr: e.Property, source: Source, row: Row) -> str:
    source.charge(prices.OPERATOR)
    match expr.subject:
        case e.AllProperties(subject) | e.Call("properties", (subject,)) if element_of(subject, row):
            owner = element_of(subject, row)  # the element stands for its map, which is not built
        case subject:
            owner = element_of(subject, row)
    if owner is None:
        return f"support.property_of(view, {value(source, expr.subject, row)}, {source.constant('key', expr.key)})"
    read = source.hoisted("read", "view.property_reader({element}, {key})", element=owner.element, key=expr.key)
    return f"{read}({owner.code})"


@_code.register
def _all_properties(expr: e.AllProperties, source: Source, row: Row) -> str:
    return _call(e.Call("properties", (expr.subject,)), source, row)


@_code.register
def _has_labels(expr: e.HasLabels, source: Source, row: Row) -> str:
    node = element_of(expr.operand, row)
    if node is not None and node.element is Element.NODE and expr.test.operator is e.LabelOperator.NAME:
        source.charge(prices.OPERATOR)
        return has_label(source, node.code, expr.test.name)
    source.charge(prices.ARRAY_CALL)
    return f"labels_hold({source.constant('test', expr.test)}, {value(source, expr.operand, row)}, run.context())"


@_code.register
def _path(expr: e.PathOf, source: Source, row: Row) -> str:
    source.charge(prices.ARRAY_CALL)
    return f"path_of_row({tuple_of(row[name].value for name in expr.elements)}, run.context())"


# --- functions and operators


@_code.register
def _call(expr: e.Call, source: Source, row: Row) -> str:
    match expr.function, [element_of(argument, row) for argument in expr.arguments]:
        case (("=" | "<>") as operator, [Local() as a, Local() as b]) if a.element is b.element:
            return f"({a.code} {'==' if operator == '=' else '!='} {b.code})"
        case ("labels", [Local(slot, Element.NODE)]):
            source.charge(prices.FUNCTION)
            return f"support.labels_of(view, {slot})"
        case ("id", [Local() as element]):
            source.charge(prices.OPERATOR)
            return f"view.id_of({source.constant('element', element.element)}, {element.code})"
        case (name, _) if name in _CONSTANT_TIME:
            return _applied(source, name, [value(source, argument, row) for argument in expr.arguments])
        case (name, _):
            call = key_of(expr) or id(expr)
            arguments = [weighed(source, argument, row, (call, place)) for place, argument in enumerate(expr.arguments)]
            return _applied(source, name, arguments)


def _applied(source: Source, name: str, arguments: list[str]) -> str:
    """Return the code that calls a function. All arguments are evaluated, even after a null."""
    definition = _definition(source, name)
    source.charge(prices.OPERATOR if name in _BRIEF else prices.of_function(definition))
    nulls: list[str] = []
    for position, argument in enumerate(arguments if definition.null_propagates else ()):
        arguments[position] = source.name("argument")
        nulls.append(f"(({arguments[position]} := {argument}) is None)")
    if definition.needs_context:
        arguments = [source.hoisted("context", "run.context()"), *arguments]
    function = source.constant("function", _BOUNDED.get(name, definition.evaluate))
    if name == "=~":
        function, arguments = "support.per_text", [source.hoisted("matches", "dict()"), function, *arguments]
    code = f"{function}({', '.join(arguments)})"
    if name not in _BRIEF and name not in _BRIEF_READS:
        source.needs_ledger = True
        if name == "properties":  # it reads values of any size
            code = source.weighed(code)
        code = f"(check_cancelled() or {code})"
    return f"(None if {' | '.join(nulls)} else {code})" if nulls else code


def _definition(source: Source, name: str) -> FunctionDefinition:
    definition = lookup(name)
    if definition is None:
        definition = source.functions.lookup(name)
        if definition is None or definition.volatile:
            raise Unsupported("it calls a registered function that may not run twice")
    return definition


# --- logic. Later operands are evaluated only while the result is open.


@_code.register
def _and(expr: e.And, source: Source, row: Row) -> str:
    return _connective(source, expr.operands, row, deciding=False)


@_code.register
def _or(expr: e.Or, source: Source, row: Row) -> str:
    return _connective(source, expr.operands, row, deciding=True)


def _connective(source: Source, operands: tuple[e.Expr, ...], row: Row, deciding: bool) -> str:
    terms = {source.name("term"): truth(source, operand, row) for operand in operands}
    is_decided = " or ".join(f"({name} := {code}) is {deciding}" for name, code in terms.items())
    return f"({deciding} if {is_decided} else None if None in {tuple_of(terms)} else {not deciding})"


@_code.register
def _is_null(expr: e.IsNull, source: Source, row: Row) -> str:
    return f"({value(source, expr.operand, row)} {'is not' if expr.negated else 'is'} None)"


@_code.register
def _coalesce(expr: e.Coalesce, source: Source, row: Row) -> str:
    found = source.name("first")
    choices = (f"{found} if ({found} := {value(source, operand, row)}) is not None else " for operand in expr.operands)
    return f"({''.join(choices)}None)"


@_code.register
def _case(expr: e.Case, source: Source, row: Row) -> str:
    branches = (f"{value(source, then, row)} if {truth(source, test, row)} else " for test, then in expr.branches)
    return f"({''.join(branches)}{value(source, expr.otherwise, row)})"


# --- lists and maps


@_code.register
def _list(expr: e.ListOf, source: Source, row: Row) -> str:
    return f"[{', '.join(value(source, item, row) for item in expr.items)}]"


@_code.register
def _map(expr: e.MapOf, source: Source, row: Row) -> str:
    entries = (f"{source.constant('key', key)}: {value(source, item, row)}" for key, item in expr.entries)
    return f"{{{', '.join(entries)}}}"


@_code.register
def _map_projection(expr: e.MergedMap, source: Source, row: Row) -> str:
    return f"support.merged({', '.join(value(source, part, row) for part in expr.parts)})"


def _each_item(source: Source, variable: str, items: e.Expr, row: Row) -> Row:
    """In an inner function, return null for a null list, and otherwise loop over its items."""
    found, item = source.let("items", value(source, items, row)), new_local(source, None)
    source.line(f"if {found} is None: return None")
    source.give_up_if(f"type({found}) is not list")
    loop(source, item.code, found, Scope(row))
    return row | {variable: item}


@_code.register
def _comprehension(expr: e.ListComprehension, source: Source, row: Row) -> str:
    with source.function("comprehension") as function:
        results = source.let("results", "[]")
        with source.block():
            inner = _each_item(source, expr.variable, expr.source, row)
            keep_if(source, expr.predicate, inner)
            source.line(f"{results}.append({value(source, expr.projection or e.Variable(expr.variable), inner)})")
        source.line(f"return {results}")
    return f"{function}()"


@_code.register
def _quantifier(expr: e.Quantifier, source: Source, row: Row) -> str:
    with source.function("quantifier") as function:
        verdicts = source.let("verdicts", "[]")
        with source.block():
            inner = _each_item(source, expr.variable, expr.source, row)
            source.line(f"{verdicts}.append({truth(source, expr.predicate, inner)})")
        source.line(f"return support.quantified({source.constant('kind', expr.kind)}, {verdicts})")
    return f"{function}()"


@_code.register
def _reduce(expr: e.Reduce, source: Source, row: Row) -> str:
    source.needs_ledger = True  # each step can double the accumulator
    with source.function("reduction") as function:
        total = new_local(source, None)
        source.line(f"{total.code} = {value(source, expr.initial, row)}")
        with source.block():
            inner = _each_item(source, expr.variable, expr.source, row) | {expr.accumulator: total}
            source.line(f"{total.code} = {value(source, expr.step, inner)}")
        source.line(f"return {total.code}")
    return f"{function}()"


# --- subqueries


def exists(source: Source, plan: Operator, argument: Row) -> str:
    """Return code that tells whether a plan has a row."""
    level = source.invariant_level(column.code for column in argument.values()) if _is_cached(plan) else None
    return source.once(level, lambda: _has_row(source, plan, argument))


def _has_row(source: Source, plan: Operator, argument: Row) -> str:
    with source.function("exists") as function:
        with source.block():
            produce(source, plan, Scope(argument, needs_order=False, may_stop=True, is_subquery=True))
            source.line("return True")
        source.line("return False")
    return f"{function}()"


@_code.register
def _subquery(expr: e.Subquery, source: Source, row: Row) -> str:
    plan, argument = expr.plan, {name: row[name] for name in expr.arguments}
    assert isinstance(plan, Operator), "the planner makes subqueries physical"
    if expr.kind is SubqueryKind.EXISTS:
        return exists(source, plan, argument)
    collects = expr.kind is SubqueryKind.COLLECT
    with source.function("collect" if collects else "count") as function:
        total = source.let("total", "[]" if collects else "0")
        with source.block():
            inner = produce(source, plan, Scope(argument, needs_order=collects, is_subquery=True))
            source.line(f"{total}.append({inner[expr.result or ''].value})" if collects else f"{total} += 1")
        source.line(f"return {total}")
    return f"{function}()"
