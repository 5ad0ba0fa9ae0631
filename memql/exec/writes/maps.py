"""Write one map per row as properties, a key at a time, with the results and counters of row-by-row execution."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from itertools import chain
from operator import itemgetter
from typing import TypeAlias

import numpy as np

from memoradb.core.columnar.columns import Column, IntArray, ListColumn, take_or_null
from memoradb.core.errors import TypeMismatch
from memoradb.core.ram.footprint import weighed
from memoradb.core.spaces import SPACE
from memoradb.core.values import Value
from memoradb.storage.view import Element

from ...functions.graph import properties_of
from ..runtime.context import Context

Maps: TypeAlias = list[dict[str, Value]]


def as_maps(values: list[Value], context: Context) -> Maps:
    """Convert the right-hand sides of a SET to maps. Reject null, which is usually a misspelt or missing key."""
    if set(map(type, values)) == {dict}:
        return values
    return [_as_map(value, context) for value in weighed(values)]


def _as_map(value: Value, context: Context) -> dict[str, Value]:
    if value is None:
        raise TypeMismatch(
            "SET takes its properties from a map, a node or a relationship, not from null.",
            hint="Check the spelling of its key. If the map may be missing, write coalesce(map, {}).",
        )
    return properties_of(context, value, "SET")


def add_properties(element: Element, slots: IntArray, maps: Maps, context: Context) -> None:
    """Apply ``SET n += map`` to each slot."""
    for key, rows, values in by_key(maps, context):
        context.writer.set_property(element, slots if rows is None else slots.take(rows), key, values)


def replace_properties(element: Element, slots: IntArray, maps: Maps, context: Context) -> None:
    """Apply ``SET n = map`` to each slot."""
    writer, count = context.writer, len(slots)
    if count == 1:
        writer.replace_properties(element, slots.item(0), maps[0])
        return
    if element is Element.NODE and writer.spaces is not None:
        maps = _in_their_spaces(slots, maps, context)
    held = dict(writer.all_properties(element, slots))
    order = np.argsort(slots, kind="stable")
    repeats = np.flatnonzero(np.diff(slots.take(order)) == 0)
    earlier, later = order.take(repeats), order.take(repeats + 1)

    def write(key: str, rows: IntArray | None, values: Column) -> None:
        before = held.pop(key, None)
        if rows is None and None not in values.values():
            writer.set_property(element, slots, key, values)
            return
        positions = np.full(count, -1)
        present = _present(values)
        positions[present if rows is None else rows.take(present)] = present
        had = np.zeros(count, np.bool_)
        if before is not None:
            had[_present(before)] = True
        had[later] = positions.take(earlier) >= 0  # a repeated element has what its previous row gave it
        written = np.flatnonzero(had | (positions >= 0))
        if len(written):
            writer.set_property(element, slots.take(written), key, take_or_null(values, positions.take(written)))

    for part in by_key(maps, context):
        write(*part)
    for key in list(held):
        context.check()
        write(key, order[:0], ListColumn([]))


def _in_their_spaces(slots: IntArray, maps: Maps, context: Context) -> Maps:
    """Add its node's space to each map that names none, as ``GuardedOverlay.replace_properties`` does for one."""
    spaces = dict(zip(slots.tolist(), context.view.property(Element.NODE, slots, SPACE).values(), strict=True))
    placed: Maps = []
    for slot, properties in zip(slots.tolist(), weighed(maps), strict=True):
        if properties.get(SPACE) is not None:
            spaces[slot] = properties[SPACE]
        placed.append({**properties, SPACE: spaces[slot]})
    return placed


def _present(column: Column) -> IntArray:
    nulls = column.nulls()
    return np.arange(len(column)) if nulls is None else np.flatnonzero(~nulls)


def by_key(maps: Maps, context: Context) -> Iterator[tuple[str, IntArray | None, Column]]:
    """Yield each key with the rows that have it (None for all rows) and their values."""
    common: set[str] = set()
    for key in maps[0] if maps else ():
        context.check()
        try:
            values = list(map(itemgetter(key), maps))
        except KeyError:
            continue
        common.add(key)
        yield key, None, ListColumn(values)
    if sum(map(len, maps)) == len(common) * len(maps):
        return
    shapes: defaultdict[tuple[str, ...], list[int]] = defaultdict(list)
    for row, shape in enumerate(map(tuple, weighed(maps))):
        shapes[shape].append(row)
    parts: defaultdict[str, list[list[int]]] = defaultdict(list)
    for shape, rows in shapes.items():
        context.check()
        for key in shape:
            if key not in common:
                parts[key].append(rows)
    for key, part in parts.items():
        context.check()
        rows = sorted(chain.from_iterable(part))
        yield key, np.array(rows, np.int64), ListColumn([maps[row][key] for row in rows])
