"""Run the body of a FOREACH or an updating CALL for many rows at once.

By definition, the body finishes for one row before it starts for the next. Every clause already behaves as if it ran
row by row, so a batch gives the same result if rows stay in order and no clause of one row conflicts with another
clause of another row. The arms of a UNION count as consecutive clauses. Some conflicts depend on the rows, and are left
to an ``Independence``.
"""

from __future__ import annotations

from collections.abc import Iterator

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
from ..exec.writes.update import Create, Delete, Update
from ..plan import nodes
from ..plan.expr import Expr, MapOf, free_variables
from ..plan.nodes import LogicalNode
from ..plan.properties import ANY, argument_variables, is_volatile, own_effects
from .accesses import ANYWHERE, Access, Places, argument_places, by_clause, chain_of
from .catalog import PlanningCatalog
from .eager import navigates, place_barriers

_ROW_STEPS = (Project, Filter, BoundNodes, Unwind, Eager, Apply, ValueJoin)
_SEARCHES = (NodeIndexSeek, NodeIndexSearch, NodeById, NodeScan, Expand, ExpandInto)
_UPDATES = (Create, Merge, Update, Delete, Foreach)


def batched_body(body: LogicalNode, catalog: PlanningCatalog) -> tuple[LogicalNode, Independence] | None:
    """Return the plan for a batch of rows and what must hold of them, or None if each row must run alone."""
    if not catalog.enabled("batch_updates"):
        return None
    body = _simplified(body)
    places = argument_places(argument_variables(body))
    conflicts = _Conflicts(places)
    for clause, accesses in by_clause(body, places):
        # These two do not behave as if they ran row by row.
        if isinstance(clause, nodes.ProcedureCall) or (isinstance(clause, nodes.Delete) and own_effects(clause).reads):
            return None
        if not conflicts.add(clause, accesses):
            return None
    return place_barriers(body), conflicts.independence()


class _Conflicts:
    """Compares the accesses of each clause with those of the clauses before it."""

    def __init__(self, places: Places) -> None:
        self._places = places
        self._seen: dict[str, dict[Access, set[object]]] = {}
        """By name and access, the pattern of each plain MERGE that makes it, and None for any other clause."""
        self._subjects: set[str] = set()
        self._owners: set[tuple[str, ...]] = set()
        self._keys: dict[object, list[Expr]] = {}
        self._repeated: set[object] = set()

    def independence(self) -> Independence:
        keys = tuple(key for pattern, keys in self._keys.items() if pattern in self._repeated for key in keys)
        return Independence(tuple(sorted(self._subjects)), tuple(sorted(self._owners)), keys)

    def add(self, clause: LogicalNode, accesses: set[Access]) -> bool:
        """Record a clause; return False if no check of the rows can rule out its conflicts."""
        pattern = self._plain_merge(clause)
        for access in accesses:
            for other, patterns in self._meeting(access.name):
                if pattern is not None and patterns == {pattern}:
                    self._repeated.add(pattern)  # whichever MERGE comes first creates the same node
                elif not self._is_settled(access, other):
                    return False
        for access in accesses:
            self._seen.setdefault(access.name, {}).setdefault(access, set()).add(pattern)
        return True

    def _meeting(self, name: str) -> Iterator[tuple[Access, set[object]]]:
        if name.endswith(ANY):
            names = [x for x in self._seen if x == ANY or x.startswith(name[:-1])]
        else:
            names = [name, ANY, f"{name.partition(':')[0]}:{ANY}"]
        return (item for x in names for item in self._seen.get(x, {}).items())

    def _is_settled(self, one: Access, other: Access) -> bool:
        here, there = one.place, other.place
        if not (one.writes or other.writes) or here.is_apart_from(there):
            return True
        if ANY in (one.name, other.name):
            return False
        if one.writes and other.writes and here.is_new and there.is_new:
            return True
        if owners := here.owners & there.owners:
            self._owners.add(tuple(sorted({name for _, name in owners})))
            return True
        for access in (one, other):
            if not access.writes and access.place.element is None and access.place.roots is not None:
                self._subjects |= access.place.roots
                return True
        return False

    def _plain_merge(self, clause: LogicalNode) -> object:
        """Return the labels and keys of a MERGE of one node that sets nothing and reads only arguments, or None."""
        match clause:
            case nodes.Merge(_, _, (nodes.NewNode(_, labels, MapOf(entries) as values, None),), (), (), ()):
                is_given = all(("itself", x) in self._places.get(x, ANYWHERE).owners for x in free_variables(values))
                if not is_given or is_volatile(values) or navigates(values):
                    return None
                pattern = frozenset(labels), frozenset(key for key, _ in entries)
                self._keys.setdefault(pattern, []).extend(value for _, value in entries)
                return pattern
            case _:
                return None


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
        case [nodes.Merge(on_match=()) as merge, nodes.Update(_, items), *rest]:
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
