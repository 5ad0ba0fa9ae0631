"""Run many rows of ``apoc.merge.*`` together, with the results and counters of one call after another.

Rows are cut into pieces in which a row can affect only the matches of rows with the same pattern and key. One statement
for each pattern finds what is stored. Then the first row of each missing key creates, and all others match.
New elements are created by their labels or type, so their ids need not follow the order of the rows.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from itertools import chain, pairwise
from typing import Final

import numpy as np
from msgspec import Struct

from memoradb.core.columnar.columns import Column, ListColumn, node_column, relationship_column
from memoradb.core.semantics import equals
from memoradb.core.values import NodeRef, Value
from memoradb.storage.view import Element

from ..exec.runtime.calls import Answers, Table
from ..exec.runtime.context import Context
from ..exec.writes.maps import add_properties
from ..exec.writes.merge_keys import hashable, missing_in, numbered, zipped
from ..syntax.print_expressions import print_name
from .declare import Map
from .elements import slots
from .statements import run, statistics

ROWS_MIN: Final = 3
"""Fewer rows are merged faster one by one."""

SHAPES_MAX: Final = 256
"""The number of shapes in one piece, whose pairs are all compared."""


class _Shape(Struct, frozen=True):
    """The names in a row: its labels or type, and the keys of its three maps."""

    names: tuple[str, ...]
    keys: tuple[str, ...]
    created: tuple[str, ...]
    matched: tuple[str, ...]

    def affects(self, other: _Shape) -> bool:
        """Return whether a row of this shape may change the matches of a row with another pattern."""
        if (self.names, self.keys) == (other.names, other.keys):
            return False
        if any(key in other.keys and key not in self.keys for key in self.matched):
            return True
        return set(other.names) <= set(self.names) and set(other.keys) <= {*self.keys, *self.created}


class _Row(Struct):
    """The arguments of one call, and after the search its elements."""

    shape: _Shape
    ends: tuple[NodeRef, ...]
    identity: Map
    created: Map
    matched: Map
    found: list[int] = []
    """The slots of the elements. Rows with the same key share the list."""
    creates: bool = False


def _row(names: Value, ends: tuple[NodeRef, ...], identity: Value, created: Value, matched: Value) -> _Row | None:
    """Return a row, or None if it is invalid or changes its own key, and so must run alone."""
    identity = {} if identity is None else identity
    created = {} if created is None else created
    matched = {} if matched is None else matched
    if not (type(identity) is type(created) is type(matched) is dict and type(names) is list):
        return None
    for name in names:
        if type(name) is not str or not name:
            return None
    for key, value in identity.items():
        if missing_in(value):
            return None
        if key in created and equals(created[key], value) is not True:
            return None
        if key in matched and equals(matched[key], value) is not True:
            return None
    shape = _Shape(tuple(dict.fromkeys(names)), tuple(identity), tuple(created), tuple(matched))
    return _Row(shape, ends, identity, created, matched)


def _node_row(labels: Value, identity: Value, created: Value = None, matched: Value = None) -> _Row | None:
    return _row([] if labels is None else labels, (), identity, created, matched) if identity else None


def _relationship_row(
    start: Value, name: Value, identity: Value, created: Value, end: Value, matched: Value = None
) -> _Row | None:
    return _row([name], (start, end), identity, created, matched) if type(start) is type(end) is NodeRef else None


class MergeBatches:
    """The ``Batching`` of the procedures that merge one kind of element, with or without statistics."""

    def __init__(self, element: Element, with_statistics: bool) -> None:
        self._element, self._with_statistics = element, with_statistics
        self._parse: Callable[..., _Row | None] = _node_row if element is Element.NODE else _relationship_row

    def pieces(self, arguments: Sequence[Sequence[Value]]) -> Iterator[Sequence[_Row | None]]:
        """Cut before each row whose matches an earlier row with another pattern may change."""
        piece: list[_Row] = []
        shapes: set[_Shape] = set()
        for given in arguments:
            row = self._parse(*given)
            if piece and (row is None or not _admits(shapes, row.shape)):
                yield piece
                piece, shapes = [], set()
            if row is None:
                yield [None]
            else:
                piece.append(row)
                shapes.add(row.shape)
        if piece:
            yield piece

    def call(self, context: Context, piece: Sequence[_Row]) -> Answers | None:
        """Merge the rows of a piece; a failure leaves nothing behind."""
        if len(piece) < ROWS_MIN:
            return None
        writer, counts = context.writer, list[Value]()
        with writer.nested():
            patterns: dict[tuple[tuple[str, ...], ...], list[_Row]] = {}
            for row in piece:
                patterns.setdefault((row.shape.names, row.shape.keys), []).append(row)
            for rows in patterns.values():
                _search(context, rows)
            if self._with_statistics:
                for row in piece:
                    before = writer.statement_counters()
                    self._write(context, [row])
                    counts.append(statistics(writer.statement_counters(before)))
            else:
                for start, stop in pairwise(_first_uses(piece)):
                    self._write(context, piece[start:stop])
        owners = np.repeat(np.arange(len(piece)), [len(row.found) for row in piece])
        found = slots(slot for row in piece for slot in row.found)

        def column(field: str) -> Column:
            if field == "stats":
                return ListColumn(counts).take(owners)
            return node_column(found) if self._element is Element.NODE else relationship_column(found)

        return Answers(owners, Table(len(owners), column))

    def _write(self, context: Context, rows: Sequence[_Row]) -> None:
        context.check()
        new: dict[tuple[tuple[str, ...], ...], list[_Row]] = {}
        for row in rows:
            if row.creates:
                new.setdefault((row.shape.names, row.shape.keys, row.shape.created), []).append(row)
        for alike in new.values():
            self._create(context, alike)
        # As between two statements, a savepoint keeps updates apart from creations. That decides the order of keys.
        context.writer.savepoint()
        updates: list[tuple[int, Map]] = []
        for row in rows:
            if row.matched and not row.creates:
                updates += [(slot, row.matched) for slot in row.found]
        if updates:
            targets, maps = zip(*updates, strict=True)
            add_properties(self._element, slots(targets), list(maps), context)

    def _create(self, context: Context, rows: list[_Row]) -> None:
        names, keys = rows[0].shape.names, rows[0].shape.keys
        properties: dict[str, Column] = {key: ListColumn([row.identity[key] for row in rows]) for key in keys}
        if self._element is Element.NODE:
            made = context.writer.create_nodes(len(rows), names, properties)
        else:
            sources, targets = slots(row.ends[0].slot for row in rows), slots(row.ends[1].slot for row in rows)
            made = context.writer.create_relationships(names[0], sources, targets, properties)
        for row, slot in zip(rows, made.tolist(), strict=True):
            row.found.append(slot)
        if rows[0].created:
            add_properties(self._element, made, [row.created for row in rows], context)


def _admits(shapes: set[_Shape], shape: _Shape) -> bool:
    """Return whether a row can join a piece that has ``shapes``."""
    if shape in shapes:
        return True
    return len(shapes) < SHAPES_MAX and not any(shape.affects(other) or other.affects(shape) for other in shapes)


def _search(context: Context, rows: list[_Row]) -> None:
    """Find the stored elements of rows with one pattern, and mark the first row of each key that has none."""
    shape, has_ends = rows[0].shape, bool(rows[0].ends)
    values = [(*row.identity.values(), *row.ends) for row in rows]
    columns = [hashable([row.identity[key] for row in rows]) for key in shape.keys]
    if has_ends:
        columns += [[row.ends[side].slot for row in rows] for side in (0, 1)]
    groups, first = numbered(zipped(columns, len(rows)))
    leaders = first.tolist()

    variables = [f"p{place}" for place in range(len(columns))]
    bound = ", ".join(f"${variable}[i] AS {variable}" for variable in variables)
    names = "".join(f":{print_name(name)}" for name in shape.names)
    entries = ", ".join(f"{print_name(key)}: p{place}" for place, key in enumerate(shape.keys))
    element = f"x{names} {{{entries}}}"
    pattern = f"({variables[-2]})-[{element}]->({variables[-1]})" if has_ends else f"({element})"
    parameters: Map = {name: [values[row][place] for row in leaders] for place, name in enumerate(variables)}
    text = f"UNWIND range(0, size($p0) - 1) AS i WITH i, {bound} MATCH {pattern} RETURN i, x"

    found: list[list[int]] = [[] for _ in leaders]
    for group, match in run(context, text, parameters).rows():
        found[group].append(match.slot)
    for leader, matches in zip(leaders, found, strict=True):
        matches.sort()
        rows[leader].creates = not matches
    for row, group in zip(rows, groups.tolist(), strict=True):
        row.found = found[group]


def _first_uses(rows: Sequence[_Row]) -> list[int]:
    """Return bounds that set apart each row that is the first to write a key in its way.

    An element lists its keys in the order in which they were first used.
    """
    bounds, used = {0, len(rows)}, set[tuple[bool, str, bool]]()
    for number, row in enumerate(rows):
        written = chain(row.identity.items(), row.created.items()) if row.creates else row.matched.items()
        for key, value in written:
            if (use := (row.creates, key, value is None)) not in used:
                used.add(use)
                bounds.update((number, number + 1))
    return sorted(bounds)
