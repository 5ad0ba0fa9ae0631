"""Remove IS NOT NULL tests that the pattern or a constraint guarantees.

    Match((p:Person) WHERE p.name IS NOT NULL AND p IS NOT NULL)     =>     Match((p:Person))

Holds for variables of the pattern itself, and for properties covered by an existence or key constraint on one of the
variable's labels. Without a constraint the test stays, because proving that no value is null costs as much as the test.
Helps because a match without predicates can be counted or folded without producing rows.
"""

from __future__ import annotations

from msgspec.structs import replace

from memoradb.storage.view import Element, IndexKind, NeverNull

from ..plan.expr import Expr, IsNull, Property, Variable
from ..plan.nodes import LogicalNode, Match
from .rule import RuleCatalog, rule


@rule(on=Match)
def drop_existing_not_null(node: LogicalNode, catalog: RuleCatalog) -> LogicalNode:
    """Remove IS NOT NULL tests that the pattern or a constraint guarantees."""
    match node:
        case Match(_, graph) if graph.predicates:
            labels = {n.variable: n.labels for n in graph.nodes}
            bound = labels.keys() | {r.variable for r in graph.relationships if r.length is None}
            given = {IsNull(Variable(name), True) for name in bound}
            kept = tuple(p for p in graph.predicates if not (_is_needless(p, labels, catalog) or _is_in(p, given)))
            return node if len(kept) == len(graph.predicates) else replace(node, graph=replace(graph, predicates=kept))
        case _:
            return node


def _is_in(predicate: Expr, given: set[IsNull]) -> bool:
    return isinstance(predicate, IsNull) and isinstance(predicate.operand, Variable) and predicate in given


def _is_needless(predicate: Expr, labels: dict[str, tuple[str, ...]], catalog: RuleCatalog) -> bool:
    match predicate:
        case IsNull(Property(Variable(name), key), True):
            return any(
                index.kind in (IndexKind.EXISTENCE, IndexKind.KEY)
                and index.element is Element.NODE
                and key in index.keys
                and index.labels[0] in labels.get(name, ())
                and catalog.fact(NeverNull(index.labels[0], key))
                for index in catalog.indexes()
            )
        case _:
            return False
