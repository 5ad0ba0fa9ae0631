"""Walk the graph of what memories rest on, and keep each memory's trust at the least of its sources.

Walks are breadth-first over slots and visit a memory once, so they take cycles, and any depth and width.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Callable, Iterable, Iterator
from heapq import heappop, heappush
from typing import Any, Final

import numpy as np

from memoradb.core.columnar.columns import IntArray
from memoradb.core.concurrency.pieces import spend
from memoradb.core.numeric.arrays import run_starts
from memoradb.storage.view import Direction, Element

from ..cache import Arrays, Cache
from ..call import Call
from ..schema import RESTS_ON, level_of

SOURCES: Final = Direction.OUT
DEPENDANTS: Final = Direction.IN

_NODES: Final = "UNWIND $ids AS id MATCH (m:Memory {id: id}) RETURN id(m), id"
_TRUST: Final = "UNWIND $rows AS row MATCH (m:Memory {id: row.id}) SET m.trust = row.trust, m.own_trust = row.own"


def known_slots(call: Call) -> dict[str, int]:
    """Return the slots of the memories that were read lately, by their ids. Readers add to it."""
    return call.state.cache(Arrays).setdefault("slots", Cache(("id",))).table(call.context.view)


def slots_of(call: Call, ids: Iterable[str]) -> IntArray:
    """Return the slots of the memories with these ids."""
    view, wanted = call.context.view, list(dict.fromkeys(ids))
    if not wanted:
        return np.zeros(0, np.int64)
    known = known_slots(call)
    if known.keys() >= set(wanted):
        slots = list(map(known.__getitem__, wanted))
        if all(map(view.nodes_with_label("Memory").__contains__, slots)):
            return np.array(slots, np.int64)
    rows: list[Any] = call.rows(_NODES, ids=wanted)
    found = view.slots_of_ids(Element.NODE, np.array([node for node, _ in rows], np.int64))
    known.update(zip((id for _, id in rows), found.tolist(), strict=True))
    return found


def read(call: Call, slots: IntArray, *keys: str) -> Iterator[tuple[Any, ...]]:
    """Yield each slot with some of its properties."""
    columns = (call.context.view.property(Element.NODE, slots, key).values() for key in keys)
    return zip(slots.tolist(), *columns, strict=True)


def walk(call: Call, start: IntArray, direction: Direction) -> tuple[IntArray, IntArray, IntArray]:
    """Return the memories reached, including ``start``, and the near and far ends of all links followed.

    Dependants in other spaces are left out, since a change in one space changes nothing in another.
    """
    view = call.context.view
    is_seen = np.zeros(view.nodes_top, np.bool_)
    reached, near, far = [start], [start[:0]], [start[:0]]
    while len(frontier := reached[-1]):
        call.context.check()
        is_seen[frontier] = True
        links = view.expand(frontier, RESTS_ON, direction)
        if not len(links.node):
            break
        is_memory = view.has_label(links.node, "Memory")
        if direction is DEPENDANTS and "space" in view.property_keys():
            both = (frontier.take(links.source_position), links.node)
            here, there = (view.property(Element.NODE, slots, "space").values() for slots in both)
            is_memory = is_memory & np.array([(a or "") == (b or "") for a, b in zip(here, there, strict=True)])
        near.append(frontier.take(links.source_position[is_memory]))
        far.append(ends := links.node[is_memory])
        new = np.sort(ends[~is_seen.take(ends)])
        reached.append(new.take(run_starts(new)))
    return np.concatenate(reached), np.concatenate(near), np.concatenate(far)


def grouped(keys: IntArray, values: IntArray) -> Callable[[int], list[int]]:
    """Return a function that lists the values paired with a key, without building a list for every key."""
    order = keys.argsort()
    ordered, paired = keys.take(order).data, values.take(order).data
    return lambda key: paired[bisect_left(ordered, key) : bisect_right(ordered, key)].tolist()


def spread(sets: dict[int, int], dependants: Callable[[int], list[int]], ignored: Callable[[int], int]) -> None:
    """Add each memory's bit set to those of its direct and indirect dependants, except the bits that one ignores."""
    # Sources are usually older than their dependants, so in slot order most memories are visited once.
    queue, waiting = sorted(sets), set(sets)
    while queue:
        waiting.remove(source := heappop(queue))
        for slot in dependants(source):
            spend(16)
            old = sets.get(slot, 0)
            if (new := old | sets[source] & ~ignored(slot)) != old:
                sets[slot] = new
                if slot not in waiting:
                    waiting.add(slot)
                    heappush(queue, slot)


def settle_trust(call: Call, slots: IntArray) -> None:
    """Recompute ``trust`` for memories and their dependants. If capped, ``own_trust`` keeps the given level."""
    affected, *_ = walk(call, slots, DEPENDANTS)
    links = call.context.view.expand(affected, RESTS_ON, SOURCES)
    memories = list(read(call, affected, "id", "trust", "own_trust"))
    levels = {slot: 1 << level_of(trust) for slot, trust in read(call, links.node, "trust")}
    levels |= {slot: 1 << level_of(own or trust) for slot, _, trust, own in memories}
    spread(levels, grouped(links.node, affected.take(links.source_position)), lambda _: 0)
    rows: list[dict[str, Any]] = []
    for slot, id, trust, own in memories:
        least = (levels[slot] & -levels[slot]).bit_length() - 1
        if least != level_of(trust):
            own = level_of(own or trust)
            rows.append({"id": id, "trust": least, "own": own if least < own else None})
    if rows:
        call.rows(_TRUST, rows=rows)
