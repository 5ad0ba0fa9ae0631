"""Mark the operations that cannot fail on the types of their operands.

    toLower(p.text)            =>  safe, while storage knows that `text` has only strings
    n.id IN $ids               =>  safe, while `$ids` is a list
    $day - duration($period)   =>  safe, while it succeeds when it is tried before a run

Holds because each function declares the operands on which it cannot fail. The plan depends on the facts about
properties and the assumptions about parameters that were used, and another plan runs where one is false. A property's
type is that of all nodes or all relationships with the key, because a condition may run before a label is checked.
Restricted callers and statements that write get no such facts. Helps because most rules only move what cannot fail.
"""

from __future__ import annotations

from typing import Final

from msgspec.structs import replace

from memoradb.core.errors import MemQLError
from memoradb.core.scalars.vectors import Vector
from memoradb.core.values import Value
from memoradb.storage.view import Element, HasTypes

from ..functions.registry import DIRECTION, Safe, lookup
from ..plan import expr as e
from ..plan import nodes
from ..plan.assumptions import Assumption, Needs, can_be_tried, has_parameters, value_of
from ..plan.failure import COMPARISONS, OF_ELEMENTS, cannot_fail, may_filter_early, without_errors
from ..plan.nodes import LogicalNode
from ..plan.properties import is_small
from ..syntax.ast_expr import SubqueryKind
from ..syntax.fingerprint import lifted_type
from ..types import TYPES, WITH_KEYS, Domain, Type, classes_of, type_of
from .expressions import map_expressions
from .rule import RuleCatalog, rule

_NOTHING: Final[Needs] = frozenset()
_BOOLEAN, _LIST = Domain(Type.BOOLEAN), Domain(Type.LIST)
_WITH_COMPONENTS: Final = (Domain(Type.MAP), Domain(Type.TEMPORAL | Type.POINT))
"""The parts of ``WITH_KEYS`` that a computed subject may have."""

_MOVED: Final = frozenset(
    (nodes.Match, nodes.Selection, nodes.Projection, nodes.Aggregation, nodes.Sort, nodes.Top, nodes.Unwind)
)
"""The nodes whose expressions other rules move or skip."""

_TYPES: Final[dict[type, Type]] = {
    **dict.fromkeys((e.And, e.Or, e.IsNull, e.Lenient, e.HasLabels, e.Quantifier), Type.BOOLEAN),
    **dict.fromkeys((e.ListOf, e.ListComprehension), Type.LIST),
    **dict.fromkeys((e.MapOf, e.MergedMap), Type.MAP),
}
_SUBQUERIES: Final = {
    SubqueryKind.EXISTS: Type.BOOLEAN,
    SubqueryKind.COUNT: Type.INTEGER,
    SubqueryKind.COLLECT: Type.LIST,
}
_ELEMENTS: Final = {Element.NODE: Type.NODE, Element.RELATIONSHIP: Type.RELATIONSHIP}


@rule(on=(e.Call, e.Property, e.HasLabels, e.AllProperties, e.Quantifier, e.ListComprehension))
def mark_safe(node: LogicalNode, catalog: RuleCatalog) -> LogicalNode:
    """Mark the operations that cannot fail on the types of their operands."""
    if type(node) not in _MOVED:
        return node
    if type(node) is nodes.Selection and not may_filter_early(node.input):
        return node  # if it moved, the rows that it rejects would no longer raise their errors
    marking = _Marking(catalog)
    return map_expressions(node, marking.predicate if type(node) in (nodes.Match, nodes.Selection) else marking.value)


class _Marking:
    def __init__(self, catalog: RuleCatalog) -> None:
        self._catalog = catalog
        self._of_columns = catalog.column_needs
        self._lists: dict[str, e.Expr] = {}
        """The list of each loop variable that has been met."""

    # --- marks

    def predicate(self, expr: e.Expr) -> e.Expr:
        """Mark an expression whose value must be a boolean."""
        if type(expr) is e.Lenient:
            marked = self.predicate(expr.predicate)
            return expr if marked is expr.predicate and not cannot_fail(marked) else without_errors(marked)
        expr = self.value(expr)
        if type(expr) is e.Coalesce:
            return e.map_children(expr, self._flag)
        return self._flag(expr)

    def _flag(self, expr: e.Expr) -> e.Expr:
        if type(expr) is e.Property and expr.safe_type is not Type.BOOLEAN and self._is_in(expr, _BOOLEAN):
            return replace(expr, safe_type=Type.BOOLEAN)
        return expr

    def value(self, expr: e.Expr) -> e.Expr:
        """Mark an expression and its parts."""
        match expr:
            case e.Property(e.Variable() as subject, may_mismatch=True):
                return self._matching(expr, subject, WITH_KEYS)
            case e.AllProperties(e.Variable() as subject, may_mismatch=True):
                return self._matching(expr, subject, Type.ELEMENT | Type.MAP)
            case e.HasLabels(e.Variable() as subject, may_mismatch=True):
                return self._matching(expr, subject, Type.ELEMENT)
            case e.Call(name, (e.Variable() as subject,), may_mismatch=True) if name in OF_ELEMENTS:
                return self._matching(expr, subject, Type.RELATIONSHIP if name == "type" else Type.ELEMENT)
            case e.Variable() | e.Literal() | e.Parameter() | e.Property(e.Variable()):
                return expr
            case e.Quantifier() | e.ListComprehension():
                self._lists[expr.variable] = expr.source
            case e.And() | e.Or() | e.Call("NOT" | "XOR"):
                return e.map_children(expr, self.predicate)
        expr = e.map_children(expr, self.value)
        match expr:
            case e.Call(name, safe_type=None) if name not in COMPARISONS and not _is_listed(expr):
                result = self._result(expr) or self._tried(expr)
                return expr if result is None else replace(expr, safe_type=result)
            case e.Property(subject, safe_type=None) if any(self._is_in(subject, kind) for kind in _WITH_COMPONENTS):
                return replace(expr, safe_type=Type.ANY)
            case e.Quantifier(has_list=False) | e.ListComprehension(has_list=False) if self._is_in(expr.source, _LIST):
                return replace(expr, has_list=True)
            case _:
                return expr

    def _matching(self, expr: e.Expr, subject: e.Variable, allowed: Type) -> e.Expr:
        """Clear ``may_mismatch`` if the definition of a variable shows what the binder could not."""
        return replace(expr, may_mismatch=False) if self._is_in(subject, Domain(allowed)) else expr

    def _result(self, call: e.Call) -> Type | None:
        """Return the type of the call's result, if its operands are among those on which it cannot fail."""
        function = lookup(call.function)
        for case in function.safe_on if function else ():
            needs = self._of_operands(call, case)
            if needs is not None and self._catalog.relies_on(needs):
                return case.result
        return None

    def _of_operands(self, call: e.Call, case: Safe) -> Needs | None:
        if len(call.arguments) > len(case.operands):
            return None
        domains = list(case.operands)
        if DIRECTION in domains:
            vector = next((value for value in map(self._sample, call.arguments) if type(value) in (list, Vector)), None)
            if not vector:
                return None
            domains = [replace(domain, dimensions=len(vector)) if domain == DIRECTION else domain for domain in domains]
        return _all_of([self._needs(*pair) for pair in zip(call.arguments, domains, strict=False)])

    def _tried(self, call: e.Call) -> Type | None:
        """Return the type of a constant that succeeds with the values for which the plan is made."""
        kind = type_of(self._sample(call))
        if kind is Type.NULL or kind is Type.ANY:
            return None
        needs = self._of_constant(call, Domain(kind))
        return kind if needs is not None and self._catalog.relies_on(needs) else None

    def _sample(self, expr: e.Expr) -> Value:
        """Return the present value of a constant. Return None for anything else, and if it fails."""
        try:
            return value_of(expr, self._catalog.parameters) if can_be_tried(expr) and is_small(expr) else None
        except MemQLError:
            return None

    # --- types

    def _is_in(self, expr: e.Expr, domain: Domain) -> bool:
        needs = self._needs(expr, domain)
        return needs is not None and self._catalog.relies_on(needs)

    def _needs(self, expr: e.Expr, domain: Domain) -> Needs | None:
        """Return what would keep the value of a marked expression in ``domain``, or None if nothing does."""
        if domain.includes(_type(expr)):
            return _NOTHING
        match expr:
            case e.Variable(name):
                if (name, domain) not in self._of_columns:
                    self._of_columns[name, domain] = self._of_column(name, domain)
                return self._of_columns[name, domain]
            case e.Property(e.Variable(name), key):
                element = self._catalog.definitions.element(name)
                if element is None or domain.least is not None:
                    return None
                return frozenset((HasTypes(element, key, classes_of(domain.type), domain.dimensions),))
            case e.Call("head" | "last" | "index", (source, *_)):
                return self._of_items(source, domain)
            case e.Coalesce(operands):
                return _all_of([self._needs(operand, domain) for operand in operands])
            case e.Case(branches, otherwise):
                results = [otherwise, *(result for _, result in branches)]
                return _all_of([self._needs(result, domain) for result in results])
            case _:
                return self._of_constant(expr, domain)

    def _of_column(self, name: str, domain: Domain) -> Needs | None:
        definitions = self._catalog.definitions
        if (element := definitions.element(name)) is not None:
            return _NOTHING if domain.includes(_ELEMENTS[element]) else None
        if name in definitions.collected:
            return _NOTHING if domain.includes(Type.LIST) else None
        if (source := self._lists.get(name) or definitions.unwound.get(name)) is not None:
            return self._of_items(source, domain)
        if name not in definitions.expressions:
            return None
        return _all_of([self._needs(self.value(expr), domain) for expr in definitions.expressions[name]])

    def _of_items(self, source: e.Expr, domain: Domain) -> Needs | None:
        """Return what would keep the items of a list in ``domain``."""
        definitions = self._catalog.definitions
        match source:
            case e.Call("nodes" | "relationships" as name):
                return _NOTHING if domain.includes(Type.NODE if name == "nodes" else Type.RELATIONSHIP) else None
            case e.Call("tail" | "reverse" | "slice" | "slice from" | "slice to", (whole, *_)):
                return self._of_items(whole, domain)
            case e.Variable(name) if name in definitions.collected:
                return self._needs(definitions.collected[name], domain)
            case e.Variable(name) if name in definitions.expressions:
                return _all_of([self._of_items(expr, domain) for expr in definitions.expressions[name]])
            case e.ListOf(items) if is_small(source):
                return _all_of([self._needs(item, domain) for item in items])
            case _:
                is_plain = domain == Domain(domain.type)
                return self._of_constant(source, Domain(Type.LIST, items=domain.type)) if is_plain else None

    def _of_constant(self, expr: e.Expr, domain: Domain) -> Needs | None:
        if not can_be_tried(expr) or not is_small(expr):
            return None
        assumption = Assumption(expr, domain)
        if has_parameters(expr):
            return frozenset((assumption,))
        return _NOTHING if assumption.holds({}) else None


def _is_listed(call: e.Call) -> bool:
    """Return whether ``failure`` knows the call to be safe without a mark, which would only slow planning."""
    if call.function == "IN":
        return type(call.arguments[1]) is e.ListOf
    return call.function in OF_ELEMENTS and type(call.arguments[0]) is e.Variable


def _type(expr: e.Expr) -> Type:
    """Return the type that a marked expression has under what the plan depends on already."""
    match expr:
        case e.Literal(value):
            return type_of(value)
        case e.Parameter(name):
            return TYPES.get(lifted_type(name) or object, Type.ANY)
        case e.Call(name) if name in COMPARISONS or name in ("NOT", "XOR", "IN"):
            return Type.BOOLEAN
        case e.Call(name) if name in OF_ELEMENTS:
            return OF_ELEMENTS[name]
        case e.Call() | e.Property():
            return expr.safe_type or Type.ANY
        case e.Subquery(kind):
            return _SUBQUERIES[kind]
        case _:
            return _TYPES.get(type(expr), Type.ANY)


def _all_of(parts: list[Needs | None]) -> Needs | None:
    found = [part for part in parts if part is not None]
    return _NOTHING.union(*found) if len(found) == len(parts) else None
