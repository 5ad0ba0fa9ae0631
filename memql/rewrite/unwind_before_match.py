"""Unwind a list before the pattern whose index can look its items up.

    Selection(n.key = x)              Selection(n.key = x)
      Unwind(list AS x)        =>       Match((n:Label))
        Match((n:Label))                  Unwind(list AS x)

Holds if the list does not read the pattern, and neither can fail or is volatile: both plans form the same pairs, and
the order of matches is unspecified. Helps because the equality then moves into the pattern and replaces its scan.
"""

from __future__ import annotations

from msgspec.structs import replace

from ..plan.expr import Call, Expr, Property, Variable, conjuncts, free_variables
from ..plan.failure import cannot_fail, is_safe
from ..plan.nodes import LogicalNode, Match, Selection, Unwind
from ..plan.properties import expressions_of, is_volatile
from .rule import RuleCatalog, rule


@rule(on=Selection)
def unwind_before_match(node: LogicalNode, catalog: RuleCatalog) -> LogicalNode:
    """Unwind a list before the pattern whose index can look its items up."""
    match node:
        case Selection(Unwind(Match(input, graph) as match, items, variable), predicate) if is_safe(items):
            labels = {n.variable: n.labels for n in graph.nodes} | {r.variable: r.types for r in graph.relationships}
            labels = {name: found for name, found in labels.items() if name not in graph.arguments}
        case _:
            return node
    tests = expressions_of(match)
    if not labels.keys().isdisjoint({variable, *free_variables(items)}):
        return node
    if not all(map(cannot_fail, tests)) or any(map(is_volatile, (items, *tests))):
        return node
    for term in conjuncts(predicate):
        if not cannot_fail(term):
            break  # a lookup would hide its errors
        if isinstance(term, Call) and term.function == "=":
            for key, value in (term.arguments, term.arguments[::-1]):
                if free_variables(value) == {variable} and _is_indexed(key, labels, catalog):
                    return Selection(replace(match, input=Unwind(input, items, variable)), predicate)
    return node


def _is_indexed(key: Expr, labels: dict[str, tuple[str, ...]], catalog: RuleCatalog) -> bool:
    match key:
        case Property(Variable(name), first) if name in labels:
            ordered = (index for index in catalog.indexes() if index.kind.is_ordered)
            return any(index.keys[0] == first and index.labels[0] in labels[name] for index in ordered)
        case Call("id" | "elementid", (Variable(name),)):
            return name in labels
        case _:
            return False
