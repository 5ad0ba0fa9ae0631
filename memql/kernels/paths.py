"""Path construction and path kernels. Paths stay ragged arrays of slots until their values are needed."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING

import numpy as np

from memoradb.core.columnar.batch import Batch
from memoradb.core.columnar.columns import (
    BoolArray,
    CodedLists,
    CodedPaths,
    Column,
    IntArray,
    Kind,
    ListColumn,
    PathColumn,
    RaggedColumn,
    TypedColumn,
    node_column,
    ragged_positions,
    relationship_column,
)
from memoradb.core.values import PathRef, Value

from .boolean import Evaluator

if TYPE_CHECKING:
    from ..exec.runtime.context import Context

DEEP_PATHS = "deep paths"
"""The name in ``Context.kernels_off`` that disables the loops of ``exec.paths.deep``."""


def path_of(elements: tuple[str, ...]) -> Evaluator:
    """Return an evaluator that builds paths from alternating node and relationship (or list) variables."""

    def evaluate(batch: Batch, context: Context) -> Column:
        columns = [batch.columns[name] for name in elements]
        if context.kernels != "never" and all(map(_is_typed, columns)):
            return _path_column(columns, batch.length, context)
        return ListColumn([path_of_row(row, context) for row in zip(*(c.values() for c in columns), strict=True)])

    return evaluate


def _is_typed(column: Column) -> bool:
    if isinstance(column, RaggedColumn):
        column = column.child
    return isinstance(column, TypedColumn) and column.kind in (Kind.NODE, Kind.RELATIONSHIP) and column.mask is None


def _path_column(columns: list[Column], rows: int, context: Context) -> PathColumn:
    """Build paths from typed columns: nodes at even indexes, relationships or lists of them at odd ones."""
    mask: BoolArray | None = None
    counts = np.zeros(rows, np.int64)
    for column in columns[1::2]:
        if isinstance(column, RaggedColumn):
            if column.mask is not None:
                mask = column.mask if mask is None else mask | column.mask
            counts += np.diff(column.offsets)
        else:
            counts += 1
    if mask is not None:
        counts[mask] = 0
    offsets = np.zeros(rows + 1, np.int64)
    np.cumsum(counts, out=offsets[1:])
    relationships = np.zeros(int(offsets[-1]), np.int64)
    nodes = np.zeros(int(offsets[-1]) + rows, np.int64)
    walk = _Walk(relationships, nodes, offsets[:-1].copy(), np.arange(rows), _slots(columns[0]), context)
    nodes[offsets[:-1] + np.arange(rows)] = walk.here
    live = None if mask is None else np.flatnonzero(~mask)
    for place in range(1, len(columns), 2):
        column, end = columns[place], columns[place + 1]
        if isinstance(column, RaggedColumn):
            walk.follow(column, live)
        else:
            walk.step(live, _slots(column), _slots(end))
    return PathColumn(offsets, nodes, relationships, mask)


def _slots(column: Column) -> IntArray:
    assert isinstance(column, TypedColumn)
    return column.data


class _Walk:
    """Fills in a path column. Per row, ``place`` is the next relationship offset and ``here`` the last node."""

    def __init__(
        self,
        relationships: IntArray,
        nodes: IntArray,
        place: IntArray,
        row: IntArray,
        here: IntArray,
        context: Context,
    ) -> None:
        self._relationships = relationships
        self._nodes = nodes
        self._place = place
        self._row = row
        self.here = here.copy()
        self._context = context

    def step(self, live: IntArray | None, slots: IntArray, ends: IntArray) -> None:
        """Append one relationship and its known end node to each live path."""
        rows = self._row if live is None else live
        self._put(rows, slots.take(rows), ends.take(rows))

    def follow(self, hops: RaggedColumn, live: IntArray | None) -> None:
        """Append a list of relationships to each live path, looking up the opposite endpoint at every hop."""
        rows = self._row if live is None else live
        offsets, inner = ragged_positions(hops.offsets, rows)
        counts = np.diff(offsets)
        slots = _slots(hops.child).take(inner)
        # A hop swaps one endpoint for the other, so a running XOR of both follows all hops at once, however many.
        swaps = np.zeros(len(slots) + 1, np.int64)
        np.bitwise_xor.accumulate(np.bitwise_xor(*self._context.view.endpoints(slots)), out=swaps[1:])
        before = self.here.take(rows) ^ swaps.take(offsets[:-1])
        places = (self._place.take(rows) - offsets[:-1]).repeat(counts) + np.arange(len(slots))
        self._relationships[places] = slots
        self._nodes[places + (rows + 1).repeat(counts)] = before.repeat(counts) ^ swaps[1:]
        self._place[rows] += counts
        self.here[rows] = before ^ swaps.take(offsets[1:])

    def _put(self, rows: IntArray, slots: IntArray, ends: IntArray) -> None:
        places = self._place.take(rows)
        self._relationships[places] = slots
        self._nodes[places + rows + 1] = ends  # each earlier path has one more node than relationships
        self._place[rows] = places + 1
        self.here[rows] = ends


def path_of_row(row: tuple[Value, ...], context: Context) -> PathRef | None:
    """Build the path for one row; the scalar counterpart of ``_path_column``."""
    if any(v is None for v in row):
        return None
    nodes = [row[0].slot]
    relationships: list[int] = []
    for i in range(1, len(row), 2):
        hop = row[i]
        steps = hop if isinstance(hop, list) else [hop]
        if steps:
            slots = np.array([s.slot for s in steps], np.int64)
            starts, ends = context.view.endpoints(slots)
            for slot, start, end in zip(slots.tolist(), starts.tolist(), ends.tolist(), strict=True):
                relationships.append(slot)
                nodes.append(end if start == nodes[-1] else start)
    return PathRef(tuple(nodes), tuple(relationships))


# --- kernels -----------------------------------------------------------------


def length(column: Column) -> Column | None:
    """Compute ``length(path)`` from a path column's offsets."""
    if isinstance(column, CodedPaths):
        return TypedColumn(Kind.INTEGER, np.diff(column.entries.offsets).take(column.codes), column.mask)
    if isinstance(column, PathColumn):
        return TypedColumn(Kind.INTEGER, np.diff(column.offsets), column.mask)
    return None


def nodes(column: Column) -> RaggedColumn | None:
    """Compute ``nodes(path)`` as a ragged column."""
    return _lists(column, _node_lists)


def relationships(column: Column) -> RaggedColumn | None:
    """Compute ``relationships(path)`` as a ragged column."""
    return _lists(column, _relationship_lists)


def _lists(column: Column, lists_of: Callable[[PathColumn], RaggedColumn]) -> RaggedColumn | None:
    """Return a list for each path. Rows that share a path share its list."""
    if isinstance(column, CodedPaths):
        return CodedLists(column.codes, lists_of(column.entries))
    return lists_of(column) if isinstance(column, PathColumn) else None


def _node_lists(paths: PathColumn) -> RaggedColumn:
    return RaggedColumn(paths.offsets + np.arange(len(paths.offsets)), node_column(paths.nodes), paths.mask)


def _relationship_lists(paths: PathColumn) -> RaggedColumn:
    return RaggedColumn(paths.offsets, relationship_column(paths.relationships), paths.mask)


KERNELS: dict[str, Callable[..., Column | None]] = {
    "length": length,
    "nodes": nodes,
    "relationships": relationships,
    "rels": relationships,
}
