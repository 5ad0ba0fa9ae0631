"""Run the body of a FOREACH or an updating CALL for many rows at once.

By definition, the body finishes for one row before it starts for the next. Every clause already behaves as if it ran
row by row, so a batch gives the same result if rows stay in order and no clause conflicts with another one.
"""

from __future__ import annotations

from msgspec.structs import replace

from ..exec.paths.expand import Expand, ExpandInto
from ..exec.rows.filter import Filter
from ..exec.rows.project import Project
from ..exec.rows.unwind import Unwind
from ..exec.rows.value_join import ValueJoin
from ..exec.runtime.operator import Operator
from ..exec.scans.index_scan import NodeById, NodeIndexSeek
from ..exec.scans.index_search import NodeIndexSearch
from ..exec.scans.node_scan import ArgumentScan, NodeScan
from ..exec.subqueries.apply import Foreach
from ..exec.writes.merge import Merge
from ..exec.writes.update import Create, Delete, Update
from ..plan import nodes
from ..plan.nodes import LogicalNode
from ..plan.properties import Effects, own_effects
from .catalog import PlanningCatalog

_SEARCHES = (NodeIndexSeek, NodeIndexSearch, NodeById, NodeScan, Expand, ExpandInto)
_UPDATES = (nodes.Create, nodes.Merge, nodes.Update, nodes.Delete, nodes.Foreach)
_READS = (nodes.Match, nodes.Projection, nodes.Selection, nodes.Unwind)


def batched_body(body: LogicalNode, catalog: PlanningCatalog) -> LogicalNode | None:
    """Return ``body`` without barriers if its clauses are independent, otherwise None."""
    if not catalog.enabled("batch_updates"):
        return None
    written: list[LogicalNode] = []
    while not isinstance(body, nodes.Argument):
        if not isinstance(body, (*_UPDATES, *_READS, nodes.Eager)):
            return None
        if not isinstance(body, nodes.Eager):
            written.append(body)
        body = body.input
    seen = Effects()
    for clause in _fused(written[::-1]):
        own = own_effects(clause)
        if isinstance(clause, nodes.Delete) and own.reads:
            return None
        # Two clauses may both create nodes, as long as neither can see those of the other.
        if Effects(own.reads, own.writes - ({"node"} - seen.reads)).conflicts_with(seen):
            return None
        seen |= own
        body = replace(clause, input=body)
    return body


def _fused(clauses: list[LogicalNode]) -> list[LogicalNode]:
    """Turn a SET after a leading MERGE into ON CREATE and ON MATCH, which is the same for a single input row."""
    first = next((i for i, clause in enumerate(clauses) if not isinstance(clause, nodes.Projection)), 0)
    match clauses[first:]:
        case [nodes.Merge(on_match=()) as merge, nodes.Update(_, items), *rest]:
            return [*clauses[:first], replace(merge, on_create=merge.on_create + items, on_match=items), *rest]
        case _:
            return clauses


def keeps_order(plan: Operator) -> bool:
    """Return whether ``plan`` processes its argument rows in order."""
    while isinstance(plan, (Create, Merge, Update, Delete, Foreach, Project, Filter, Unwind, ValueJoin, *_SEARCHES)):
        plan = plan.left if isinstance(plan, ValueJoin) else plan.input
    return isinstance(plan, ArgumentScan)
