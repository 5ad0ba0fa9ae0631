"""Push the conditions of a pattern that read a name to the projection that defines it.

    Match(WHERE v CONTAINS $w)                    Match
      Projection(+ toLower(a.name) AS v)    =>      Selection(v CONTAINS $w)
        input                                         Projection(+ toLower(a.name) AS v)
                                                        input

Holds for a condition that reads only columns of the input, if neither it nor an earlier one can fail: it now also sees
the rows without a match. Helps because ``push_filter_down`` can then take it to the pattern that binds ``a``.
"""

from __future__ import annotations

from msgspec.structs import replace

from ..plan.expr import Expr, conjunction, free_variables
from ..plan.failure import cannot_fail, is_safe
from ..plan.nodes import LogicalNode, Match, Projection, Selection
from ..plan.properties import output_columns
from .rule import RuleCatalog, rule
from .substitution import is_name, parted


@rule(on=Match)
def push_filter_below_match(node: LogicalNode, catalog: RuleCatalog) -> LogicalNode:
    """Push the conditions of a pattern that read a name to the projection that defines it."""
    match node:
        case Match(Projection(Match(), items) as source, graph) if graph.predicates:
            names = dict(filter(is_name, items))
        case _:
            return node
    hop_predicates = [hop.hop_predicate for hop in graph.relationships if hop.hop_predicate is not None]
    if not names or not all(map(is_safe, names.values())) or not all(map(cannot_fail, hop_predicates)):
        return node

    def lowered(term: Expr) -> Expr | None:
        reads = free_variables(term)
        return term if reads <= output_columns(source) and not reads.isdisjoint(names) and cannot_fail(term) else None

    down, stay = parted(graph.predicates, lowered)
    return Match(Selection(source, conjunction(down)), replace(graph, predicates=stay)) if down else node
