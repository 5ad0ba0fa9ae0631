"""Run the body of a FOREACH or an updating CALL for many rows at once.

By definition, the body finishes for one row before it starts for the next. Every clause already behaves as if it ran
row by row, so a batch gives the same result if rows stay in order and no clause of one row conflicts with another
clause of another row. The arms of a UNION count as consecutive clauses. Some conflicts depend on the rows, and are left
to an ``Independence``. If SET items cause the others, they are deferred until the rest has run for all rows.
"""

from __future__ import annotations

from collections.abc import Iterator

from msgspec import Struct
from msgspec.structs import replace

from ..exec.paths.expand import Expand, ExpandInto
from ..exec.rows.aggregate import Aggregation
from ..exec.rows.eager import Eager
from ..exec.rows.filter import BoundNodes, Filter
from ..exec.rows.project import Project
from ..exec.rows.union import Union
from ..exec.rows.unwind import Unwind
from ..exec.rows.value_join import ValueJoin
from ..exec.runtime.operator import Operator
from ..exec.scans.index_scan import NodeById, NodeIndexSeek
from ..exec.scans.index_search import NodeIndexSearch
from ..exec.scans.node_scan import ArgumentScan, NodeScan
from ..exec.subqueries.apply import Apply, Foreach
from ..exec.subqueries.independence import Independence
from ..exec.writes.merge import Merge
from ..exec.writes.speculation import Speculation, Step
from ..exec.writes.update import Create, Delete, Update
from ..kernels.compile import compile_expression
from ..plan import nodes
from ..plan.expr import free_variables
from ..plan.nodes import LogicalNode
from ..plan.properties import argument_variables, own_effects
from .accesses import Places, argument_places, by_clause, chain_of, has_updating_body, inner_places, without_items
from .catalog import PlanningCatalog
from .conflicts import Conflicts, OrderDependent
from .deferring import Deferral, items_of
from .eager import place_barriers

_ROW_STEPS = (Project, Filter, BoundNodes, Unwind, Eager, Apply, ValueJoin)
_SEARCHES = (NodeIndexSeek, NodeIndexSearch, NodeById, NodeScan, Expand, ExpandInto)
_UPDATES = (Create, Merge, Update, Delete, Foreach)


def batched_body(body: LogicalNode, catalog: PlanningCatalog) -> tuple[LogicalNode, Independence] | None:
    """Return the plan for a batch of rows and what must hold of them, or None if each row must run alone."""
    if not catalog.enabled("batch_updates"):
        return None
    if (in_place := _in_place(body)) is not None:
        return place_barriers(in_place[0]), in_place[1]
    try:
        return body, _independence(body, defers=True)
    except OrderDependent:
        return None


def _in_place(body: LogicalNode) -> tuple[LogicalNode, Independence] | None:
    """Return the simplified body and its checks, if rows can run together without deferring any SET item."""
    body = _simplified(body)
    try:
        return body, _independence(body, defers=False)
    except OrderDependent:
        return None


class _Clause(Struct, frozen=True):
    """A SET or MERGE, or a FOREACH or updating CALL with the ``nested`` clauses of its body."""

    node: LogicalNode
    places: Places
    nested: list[_Clause]


def _independence(body: LogicalNode, defers: bool) -> Independence:
    """Return the checks under which rows can run together. With ``defers``, all SET items run last."""
    conflicts = Conflicts()
    items: list[nodes.UpdateItem] = []

    def analysed(plan: LogicalNode, places: Places) -> Iterator[_Clause]:
        for node, accesses in by_clause(plan, places, with_items=not defers):
            # These two do not behave as if they ran row by row.
            if isinstance(node, nodes.ProcedureCall) or (isinstance(node, nodes.Delete) and own_effects(node).reads):
                raise OrderDependent
            conflicts.add(without_items(node) if defers else node, accesses)
            if defers and isinstance(node, (nodes.Update, nodes.Merge)):
                items.extend(items_of(node))
                yield _Clause(node, dict(places), [])
            elif defers and has_updating_body(node):
                inner, _ = _in_place(node.inner) or (node.inner, None)  # the form in which it will be planned
                yield _Clause(node, {}, list(analysed(inner, inner_places(node, places))))
            elif isinstance(node, (nodes.Update, nodes.Merge)) or has_updating_body(node):
                yield _Clause(node, {}, [])

    def step(clause: _Clause) -> Step | None:
        repeated = conflicts.repeated_keys(without_items(clause.node) if defers else clause.node)
        if not defers and not repeated:
            return None
        if not isinstance(clause.node, (nodes.Update, nodes.Merge)):
            return Step(nested=tuple(map(step, clause.nested)))
        keys = tuple((key, compile_expression(value)) for key, value in repeated)
        merged = clause.node.nodes if keys and isinstance(clause.node, nodes.Merge) else ()
        labels = tuple(compile_expression(node.dynamic) for node in merged if node.dynamic is not None)
        return replace(deferral.step(clause.node, clause.places), keys=keys, labels=labels)

    clauses = list(analysed(body, argument_places(argument_variables(body))))
    deferral = Deferral(items, conflicts)
    steps = tuple(map(step, clauses))
    speculate = Speculation(steps, deferral.groups()).run if any(steps) else None
    return replace(conflicts.independence(), speculate=speculate)


def _simplified(body: LogicalNode) -> LogicalNode:
    """Remove the barriers between the clauses of ``body``, and fuse what can be."""
    plan, clauses = chain_of(body)
    if isinstance(plan, nodes.Union):
        plan = replace(plan, inputs=tuple(map(_simplified, plan.inputs)))
    for clause in _fused([clause for clause in clauses if not isinstance(clause, nodes.Eager)]):
        plan = replace(clause, outer=plan) if isinstance(clause, nodes.Apply) else replace(clause, input=plan)
    return plan


def _fused(clauses: list[LogicalNode]) -> list[LogicalNode]:
    """Turn a SET after a leading MERGE into ON CREATE and ON MATCH, which is the same for a single input row."""
    first = next((i for i, clause in enumerate(clauses) if not isinstance(clause, nodes.Projection)), 0)
    match clauses[first:]:
        case [nodes.Merge(on_match=()) as merge, nodes.Update(_, items), *rest] if all(
            free_variables(item.target).issubset(merge.variables)
            for item in items  # or the MERGE would take single rows
        ):
            return [*clauses[:first], replace(merge, on_create=merge.on_create + items, on_match=items), *rest]
        case _:
            return clauses


def keeps_order(plan: Operator, is_needed: bool = False) -> bool:
    """Return whether every operator of ``plan`` that writes receives its rows in the order of the argument."""
    if isinstance(plan, Union):
        return not is_needed and all(map(keeps_order, plan.inputs))
    while plan.children and not isinstance(plan, Union):
        is_ordered = isinstance(plan, (*_UPDATES, *_ROW_STEPS, *_SEARCHES))
        if is_needed and not is_ordered and not (isinstance(plan, Aggregation) and not plan.keys):
            return False
        is_needed = is_needed or isinstance(plan, _UPDATES) or (isinstance(plan, Apply) and plan.updating)
        plan = plan.children[0]
    return keeps_order(plan, is_needed) if isinstance(plan, Union) else isinstance(plan, ArgumentScan)
