"""Run the body of a FOREACH or an updating CALL for many rows at once.

By definition, the body finishes for one row before it starts for the next. Every clause already behaves as if it ran
row by row, so a batch gives the same result if rows stay in order and no clause of one row conflicts with another
clause of another row. The arms of a UNION count as consecutive clauses. Some conflicts depend on the rows, and are left
to an ``Independence``. If SET items cause the others, they are deferred until the rest has run for all rows.
Rows that may conflict in any other way are tried in waves.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator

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
from ..exec.runtime.reads import declared_reads
from ..exec.scans.index_scan import NodeById, NodeIndexSeek
from ..exec.scans.index_search import NodeIndexSearch
from ..exec.scans.node_scan import ArgumentScan, NodeScan
from ..exec.subqueries.apply import Apply, Foreach
from ..exec.subqueries.independence import Independence
from ..exec.writes.footprints import BodyReads, KeyRead
from ..exec.writes.logged_updates import LoggedUpdates, Step
from ..exec.writes.merge import Merge
from ..exec.writes.speculation import Speculation
from ..exec.writes.update import Create, Delete, Update
from ..kernels.compile import compile_expression
from ..plan import nodes
from ..plan.expr import Call, Expr, ListComprehension, Quantifier, Reduce, Subquery, free_variables, subqueries_in
from ..plan.expr import children as parts_of
from ..plan.nodes import LogicalNode
from ..plan.properties import ANY, argument_variables, expressions_of, navigates, own_effects
from ..plan.transform import children
from .accesses import Places, argument_places, by_clause, chain_of, has_updating_body, inner_places, without_items
from .catalog import PlanningCatalog
from .conflicts import Conflicts, OrderDependent
from .deferring import Deferral, items_of
from .eager import place_barriers

_ROW_STEPS = (Project, Filter, BoundNodes, Unwind, Eager, Apply, ValueJoin)
_SEARCHES = (NodeIndexSeek, NodeIndexSearch, NodeById, NodeScan, Expand, ExpandInto)
_UPDATES = (Create, Merge, Update, Delete, Foreach)


class Body(Struct, frozen=True):
    """An inner plan that writes, with the fields of its ``Apply`` or ``Foreach`` that say how rows may run together."""

    plan: Operator
    independence: Independence | None = None
    speculator: Speculation | None = None


class _Batched(Struct, frozen=True):
    """The plan for a batch of rows, and what must hold of them."""

    plan: LogicalNode
    independence: Independence
    logged: LoggedUpdates | None


def plan_body(
    body: LogicalNode, returned: frozenset[str], catalog: PlanningCatalog, plan: Callable[[LogicalNode], Operator]
) -> Body:
    """Plan an inner plan that writes, of which later clauses read the columns ``returned``."""
    batched = _batched(body) if catalog.enabled("batch_updates") else None
    physical = plan(body if batched is None else batched.plan)
    if batched is not None and not keeps_order(physical):
        batched = None
    if batched is not None:
        catalog.use("batch_updates")

    reads = None
    may_conflict = batched is None or batched.logged is not None or bool(batched.independence.subjects)
    if may_conflict and catalog.enabled("batch_updates") and catalog.enabled("waves") and _is_traceable(body, physical):
        catalog.use("waves")
        reads = _body_reads(body, returned)
    logged = batched and batched.logged
    speculator = None if logged is None and reads is None else Speculation(logged, reads)
    return Body(physical, batched and batched.independence, speculator)


def _is_traceable(body: LogicalNode, physical: Operator) -> bool:
    """Return whether rows may be repeated, and all that they read can be told from the operators' batches."""
    return None not in map(declared_reads, physical.walk()) and _has_plain_expressions(body)


def _body_reads(body: LogicalNode, returned: frozenset[str]) -> BodyReads:
    arguments = argument_variables(body)
    keys: set[KeyRead] = set()
    for _, accesses in by_clause(body, argument_places(arguments)):
        for access in accesses:
            kind, _, key = access.name.partition(":")
            if kind == "key" and not access.writes:
                keys.add(KeyRead(None if key == ANY else key, access.place.roots))
    return BodyReads(arguments, frozenset(keys), returned)


def _has_plain_expressions(node: LogicalNode) -> bool:
    return all(map(_is_plain, expressions_of(node))) and all(map(_has_plain_expressions, children(node)))


def _is_plain(expr: Expr) -> bool:
    """Return False for a function that the program has registered, or that reaches other elements than its own."""
    match expr:
        case Subquery(plan=plan):
            return _has_plain_expressions(plan)  # pyright: ignore[reportArgumentType]
        case Call() if navigates(replace(expr, arguments=())):
            return False
        case ListComprehension() | Quantifier() | Reduce() if subqueries_in(expr):
            return False  # the subquery runs for items, and not for rows
        case _:
            return all(map(_is_plain, parts_of(expr)))


def _batched(body: LogicalNode) -> _Batched | None:
    """Return the plan for a batch of rows, or None if no check of the rows can show that they are independent."""
    if (in_place := _in_place(body)) is not None:
        return replace(in_place, plan=place_barriers(in_place.plan))
    try:
        return _analysed(body, defers=True)
    except OrderDependent:
        return None


def _in_place(body: LogicalNode) -> _Batched | None:
    """Return the simplified body and its checks, if rows can run together without deferring any SET item."""
    try:
        return _analysed(_simplified(body), defers=False)
    except OrderDependent:
        return None


class _Clause(Struct, frozen=True):
    """A SET or MERGE, or a FOREACH or updating CALL with the ``nested`` clauses of its body."""

    node: LogicalNode
    places: Places
    nested: list[_Clause]


def _analysed(body: LogicalNode, defers: bool) -> _Batched:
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
                in_place = _in_place(node.inner)
                inner = node.inner if in_place is None else in_place.plan  # the form in which it will be planned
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
    logged = LoggedUpdates(steps, deferral.groups()) if any(steps) else None
    return _Batched(body, replace(conflicts.independence(), speculates=logged is not None), logged)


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
