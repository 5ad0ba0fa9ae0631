"""What generated code calls to search indexes and to follow repeated relationships.

A search of the graph takes the ``fuel`` that is left of the run's budget, and returns the rest with its result.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from typing import TYPE_CHECKING, TypeAlias, cast

import numpy as np

from memoradb.core.columnar.columns import IntArray, TypedColumn
from memoradb.core.semantics import is_equal_to_itself
from memoradb.core.values import RelationshipRef, Value
from memoradb.storage.view import Direction, GraphView, HopReader, Hops, RangeBound

from ..exec.scans.index_lookup import AnyOf, ById, Lookup, Search
from . import support
from .support import Run
from .tier import GiveUp

if TYPE_CHECKING:
    from ..procedures.registry import Procedure

Trail: TypeAlias = tuple[int, tuple[int, ...]]
"""The last node of a trail, and its relationships."""

# --- indexes


def _first(slots: IntArray) -> list[int]:
    """List the slots, or enough of them to use up any budget."""
    return slots[: support.ROWS_MAX + 1].tolist()


def found(view: GraphView, search: Search, values: Sequence[Value]) -> Sequence[int]:
    """Return the ascending slots that a search finds. Lookups by key need no arrays."""
    match search:
        case Lookup(index, (_,), (False,)):
            return view.index_find(index, values[0])
        case ById(many=False):
            return search.one(values[0], view)
        case AnyOf(arms) if search.is_by_key:
            return sorted({slot for arm, start, stop in arms for slot in found(view, arm, values[start:stop])})
        case _:
            return _first(search.slots(values, view))


def holders(view: GraphView, index: str, values: Sequence[Value]) -> Iterable[int]:
    """Return the elements with a key that may be common, without listing them."""
    return view.index_holders(index, list(values)) if all(map(is_equal_to_itself, values)) else ()


def in_range(view: GraphView, index: str, low: RangeBound | None, high: RangeBound | None) -> list[int]:
    """Return the nodes between two bounds."""
    if any(bound is not None and bound.value is None for bound in (low, high)):
        return []
    return _first(view.index_range(index, low, high))


def with_prefix(view: GraphView, index: str, prefix: Value) -> list[int]:
    """Return the nodes whose text starts with a prefix."""
    return _first(view.index_prefix(index, prefix)) if type(prefix) is str else []


def with_ends(view: GraphView, slots: Sequence[int], direction: Direction, fuel: int) -> list[tuple[int, int, int]]:
    """Return each relationship with its ends. Without a direction, all but self-loops follow once more, reversed."""
    if len(slots) > fuel:
        raise GiveUp
    forwards = [(slot, *view.relationship_at(slot)[1:]) for slot in slots]
    if direction is Direction.OUT:
        return forwards
    backwards = [(slot, end, start) for slot, start, end in forwards]
    return backwards if direction is Direction.IN else forwards + [row for row in backwards if row[1] != row[2]]


def hits(run: Run, procedure: Procedure, arguments: Sequence[Value], fields: Sequence[str]) -> list[tuple[Value, ...]]:
    """Call a search procedure, and return the wanted fields of its rows: slots and scores."""
    table = procedure.call(arguments, run.context())
    if isinstance(table, list) or table.length > support.ROWS_MAX:
        raise GiveUp
    columns = [cast("TypedColumn", table.column(field)).data.tolist() for field in fields]
    return list(zip(*columns, strict=True)) if columns else [()] * table.length


# --- the graph


def first_hops(view: GraphView, node: int, types: Sequence[str] | None, direction: Direction, count: int) -> Hops:
    """Return the first relationships of a hub."""
    part = view.expand_part(np.array([node], np.int64), types, direction, 0, count)
    return part.node.tolist(), part.relationship.tolist()


def slots_in(value: Value) -> set[int]:
    """Return the slots of a relationship, or of those in a list."""
    return {item.slot for item in support.unwound(value) if type(item) is RelationshipRef}


def _hops(follow: HopReader, node: int, fuel: int) -> tuple[Hops, int]:
    hops = follow(node, fuel)
    if hops is None:
        raise GiveUp
    return hops, fuel - len(hops[0])


def trails(
    follow: HopReader, start: int, low: int, high: int | None, used: Sequence[Value], fuel: int
) -> tuple[list[Trail], int]:
    """Return the trails from a node that avoid the relationships in ``used``, shorter ones first."""
    avoided = set[int]().union(*map(slots_in, used))
    level: list[Trail] = [(start, ())]
    all_trails: list[Trail] = []
    length = 0
    while level:
        if length >= low:
            all_trails += level
        if length == high:
            break
        longer: list[Trail] = []
        for node, slots in level:
            hops, fuel = _hops(follow, node, fuel)
            pairs = zip(*hops, strict=True)
            longer += [(end, (*slots, slot)) for end, slot in pairs if slot not in slots and slot not in avoided]
        level, length = longer, length + 1
    return all_trails, fuel


def ends(
    follow: HopReader,
    start: int,
    low: int,
    high: int | None,
    is_undirected: bool,
    fuel: int,
    may_enter: Callable[[int], bool] | None = None,
) -> tuple[list[tuple[int, int]], int]:
    """Return each node that a trail reaches, with its distance, ordered by distance and slot. ``low`` is 0 or 1.

    An undirected walk can return over the relationship by which it left, so there the start needs a cycle, and is last.
    With ``may_enter``, which requires a ``low`` of 0, each hop must lead to a node that passes it.
    """
    reached = [(start, 0)] if low == 0 else []
    seen = {start} if low == 0 or is_undirected else set[int]()
    level, length, read = [start], 0, dict[int, Hops]()
    while level and length != high:
        length += 1
        neighbours: set[int] = set()
        for node in level:
            read[node], fuel = _hops(follow, node, fuel)
            neighbours.update(read[node][0])
        level = sorted(filter(may_enter, neighbours - seen) if may_enter else neighbours - seen)
        seen.update(level)
        reached += [(node, length) for node in level]
    if low and is_undirected and (cycle := _shortest_cycle(read, start)) and (high is None or cycle <= high):
        reached.append((start, cycle))
    return reached, fuel


def _shortest_cycle(read: dict[int, Hops], start: int) -> int:
    """Return the length of the shortest cycle through the start, or 0, as ``exec.paths.closed_trails`` does."""
    depth, branch = {start: 0}, {start: -1}
    lengths: list[int] = []
    for node, hops in read.items():  # nearer nodes come first
        for end, relationship in zip(*hops, strict=True):
            mine = relationship if node == start else branch[node]
            if end not in depth:
                depth[end], branch[end] = depth[node] + 1, mine
            elif node == end == start or (end != start and branch[end] != mine):
                lengths.append(depth[node] + 1 + depth[end])
    return min(lengths, default=0)


def distance(
    follow: HopReader, start: int, low: int, high: int | None, follow_back: HopReader, end: int, fuel: int
) -> tuple[int | None, int]:
    """Return the length of the shortest path between two nodes, or None. The smaller side of the search advances."""
    if start == end:
        if low:
            raise GiveUp
        return 0, fuel
    near, far = ({start}, {start}, follow), ({end}, {end}, follow_back)
    length = 0
    while near[0] and far[0] and length != high:
        if len(far[0]) < len(near[0]):
            near, far = far, near
        level, seen, reader = near
        length += 1
        neighbours: set[int] = set()
        for node in level:
            hops, fuel = _hops(reader, node, fuel)
            if not far[0].isdisjoint(hops[0]):
                return length, fuel
            neighbours.update(hops[0])
        near = neighbours - seen, seen | neighbours, reader
    return None, fuel
