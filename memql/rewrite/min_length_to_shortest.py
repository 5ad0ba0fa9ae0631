"""Search for one shortest path to each end if only the least length is aggregated.

    Aggregation(b, min(length(p)))        Aggregation(b, min(length(p)))
      Match(p = (a)-[*]->(b))        =>     Match(p = ANY SHORTEST (a)-[*]->(b))

Holds if nothing else reads the path, no aggregate or LIMIT counts the rows, and the hops need not differ from other
relationships of the MATCH. The search then visits each node once instead of once per trail.
"""

from __future__ import annotations

from msgspec.structs import replace

from ..plan import nodes
from ..plan.expr import Expr, free_variables
from ..plan.hop_errors import is_rechecked
from ..plan.nodes import Aggregation, LogicalNode, Match, Projection
from ..plan.pattern import SEARCHED_LOW_MAX, PatternRelationship
from ..plan.properties import expressions_of, plan_is_volatile, writes
from .repetitions import Chain, length_offset, named_by, rebuilt, repetitions_below
from .rule import RuleCatalog, rule


@rule(on=Aggregation)
def min_length_to_shortest(node: LogicalNode, catalog: RuleCatalog) -> LogicalNode:
    """Search for one shortest path to each end if only the least length is aggregated."""
    if not isinstance(node, Aggregation) or not all(aggregate.ignores_duplicates for aggregate in node.aggregates):
        return node
    for chain, match, relationship in repetitions_below(node.input):
        assert relationship.length is not None
        low_max = 1 if is_rechecked(relationship) else SEARCHED_LOW_MAX
        if relationship.shortest is not None or relationship.length.low > low_max or match.graph.rivals(relationship):
            continue
        others = [
            aggregate
            for aggregate in node.aggregates
            if aggregate.function != "min" or length_offset(aggregate.arguments[0], chain, match, relationship) is None
        ]
        if len(others) == len(node.aggregates) or plan_is_volatile(node) or writes(node):
            continue
        if not _depends_on(relationship, match, (replace(node, aggregates=tuple(others)), *chain)):
            graph = match.graph.with_relationship(replace(relationship, shortest="one"))
            return rebuilt((node, *chain), match, replace(match, graph=graph))
    return node


def _depends_on(relationship: PatternRelationship, match: Match, chain: Chain) -> bool:
    """Return whether the rows of ``chain`` depend on which trails ``relationship`` has between the same two ends."""
    derived = {relationship.variable}

    def is_derived(expr: Expr) -> bool:
        return not derived.isdisjoint(free_variables(expr))

    if any(map(is_derived, expressions_of(match.graph.with_relationship(replace(relationship, rechecks=()))))):
        return True
    child: LogicalNode = match
    for parent in reversed(chain):
        if isinstance(parent, Projection):
            derived |= {name for name, item in parent.items if is_derived(item)}
        elif isinstance(parent, nodes.Top | nodes.Skip | nodes.Limit):
            return True
        elif not isinstance(parent, nodes.Distinct):
            if any(map(is_derived, expressions_of(parent))) or not derived.isdisjoint(named_by(parent, child)):
                return True
        child = parent
    return False
