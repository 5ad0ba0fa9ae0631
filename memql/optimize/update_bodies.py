"""Run the body of a FOREACH or an updating CALL for many rows at once.

By definition, the body finishes for one row before it starts for the next. Every clause already behaves as if it ran
row by row, so a batch gives the same result if rows stay in order and no clause conflicts with another one.
"""

from __future__ import annotations

from msgspec.structs import replace

from ..exec.paths.expand import Expand, ExpandInto
from ..exec.rows.eager import Eager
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
from ..plan.expr import Variable
from ..plan.nodes import LogicalNode
from ..plan.properties import Effects, expressions_of, own_effects, update_writes
from .catalog import PlanningCatalog
from .eager import read_conflict

_ROW_STEPS = (Project, Filter, Unwind, Eager)
_SEARCHES = (NodeIndexSeek, NodeIndexSearch, NodeById, NodeScan, Expand, ExpandInto)
_UPDATES = (nodes.Create, nodes.Merge, nodes.Update, nodes.Delete, nodes.Foreach)
_READS = (nodes.Match, nodes.Projection, nodes.Selection, nodes.Unwind)


def batched_body(body: LogicalNode, catalog: PlanningCatalog) -> tuple[LogicalNode, frozenset[str]] | None:
    """Return ``body`` without needless barriers if its clauses are independent, otherwise None.

    Also return the arguments that must hold no graph elements for the clauses to be independent.
    """
    if not catalog.enabled("batch_updates"):
        return None
    written: list[LogicalNode] = []
    while not isinstance(body, nodes.Argument):
        if not isinstance(body, (*_UPDATES, *_READS, nodes.Eager)):
            return None
        if not isinstance(body, nodes.Eager):
            written.append(body)
        body = body.input
    seen, subjects, arguments = Effects(), frozenset[str](), frozenset(body.variables)
    clauses = _fused(written[::-1])
    for clause in clauses:
        own = own_effects(clause)
        if clause is clauses[-1] and (readers := _relationship_readers(clauses)) and readers <= arguments:
            seen = Effects(frozenset(read for read in seen.reads if not read.startswith("key:")), seen.writes)
            subjects, body = readers, nodes.Eager(body)
        if isinstance(clause, nodes.Delete) and own.reads:
            return None
        # Two clauses may both create nodes, as long as neither can see those of the other.
        if Effects(own.reads, own.writes - ({"node"} - seen.reads)).conflicts_with(seen):
            return None
        seen |= own
        body = replace(clause, input=body)
    return body, subjects


def _relationship_readers(clauses: list[LogicalNode]) -> frozenset[str] | None:
    """If the last clause updates only merged relationships, return the variables that can show it to the others."""
    *earlier, last = clauses
    if not isinstance(last, (nodes.Update, nodes.Merge)):
        return None
    items = last.items if isinstance(last, nodes.Update) else last.on_create + last.on_match
    merged = {r.variable for clause in clauses if isinstance(clause, nodes.Merge) for r in clause.relationships}
    if not all(isinstance(item.target, Variable) and item.target.name in merged for item in items):
        return None
    node_names: set[str] = set()
    for clause in earlier:
        if isinstance(clause, nodes.Match):
            node_names.update(node.variable for node in clause.graph.nodes)
        elif (
            not isinstance(clause, nodes.Merge)
            or clause.on_create
            or clause.on_match
            or any(r.properties is not None for r in clause.relationships)
        ):
            return None
    conflict = read_conflict((e for clause in earlier for e in expressions_of(clause)), update_writes(items))
    return None if conflict.always else conflict.subjects - node_names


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
    while isinstance(plan, (Create, Merge, Update, Delete, Foreach, ValueJoin, *_ROW_STEPS, *_SEARCHES)):
        plan = plan.left if isinstance(plan, ValueJoin) else plan.input
    return isinstance(plan, ArgumentScan)
