"""Keep what was computed from properties for later statements, until one of the properties is overwritten."""

from __future__ import annotations

import threading
from collections.abc import Callable
from typing import Any, Final

import numpy as np
from msgspec import Struct
from numpy.typing import NDArray
from pyroaring import BitMap

from memoradb.core.arrays import distinct, largest, slots_of
from memoradb.core.columns import IntArray
from memoradb.core.growth import grown
from memoradb.storage.store.snapshot import Snapshot
from memoradb.storage.view import GraphView

ENTRIES_MAX: Final = 8_192
"""A ``table`` with more entries starts empty again."""
STEP_ROWS: Final = 4_096
"""The rows that one statement adds to a ``GraphCache``."""


class Arrays(dict[str, "Cache"]):
    """The cached arrays of a database, by purpose."""


def stamp_of(view: GraphView, keys: tuple[str, ...]) -> object | None:
    """Return a value that two views share only if their common nodes agree in these properties, or None."""
    return view.property_stamp(keys) if isinstance(view, Snapshot) else None


class Cache(Struct):
    """The last result of one computation that gives an array entry per node. Racing readers need no lock."""

    keys: tuple[str, ...]
    """The properties that the computation reads."""
    _last: tuple[object, IntArray, NDArray[Any]] | None = None
    _table: tuple[object, dict[Any, Any]] | None = None

    def table(self, view: GraphView, *inputs: object) -> dict[Any, Any]:
        """Return a dictionary for results that are no arrays, which the caller fills. ``inputs`` are as for ``get``."""
        stamp, last = stamp_of(view, self.keys), self._table
        if stamp is None:
            return {}
        if last is None or last[0] != (stamp, inputs) or len(last[1]) > ENTRIES_MAX:
            last = self._table = (stamp, inputs), {}
        return last[1]

    def get(
        self, view: GraphView, slots: IntArray, compute: Callable[[IntArray], NDArray[Any]], *inputs: object
    ) -> NDArray[Any]:
        """Return ``compute(slots)``, not to be modified. If ``slots`` only grew, just the new ones are computed.

        ``inputs`` are whatever else the result depends on.
        """
        stamp, last = stamp_of(view, self.keys), self._last
        if stamp is None:
            return compute(slots)
        if last is None or last[0] != (stamp, inputs) or not np.array_equal(last[1], slots[: len(last[1])]):
            values = compute(slots).copy()
        elif len(values := last[2]) < len(slots):
            values = np.concatenate((values, compute(slots[len(values) :])))
        else:
            return values
        self._last = (stamp, inputs), slots.copy(), values  # views of stored data would keep its files mapped
        return values

    def gather(self, view: GraphView, slots: IntArray, compute: Callable[[IntArray], NDArray[Any]]) -> NDArray[Any]:
        """Return ``compute(slots)`` for callers that each ask for other nodes. Only unknown ones are computed.

        A cache serves either this method or ``get``.
        """
        stamp, last = stamp_of(view, self.keys), self._last
        if stamp is None or not len(slots):
            return compute(slots)
        if last is None or last[0] != stamp:
            known = distinct(slots)
            values = compute(known).copy()
        else:
            _, known, values = last
            places = known.searchsorted(slots)
            unknown = distinct(slots.compress(known.take(places, mode="clip") != slots))
            if not len(unknown):
                return values.take(places, axis=0)
            gaps = known.searchsorted(unknown)
            known, values = np.insert(known, gaps, unknown), np.insert(values, gaps, compute(unknown), axis=0)
        self._last = stamp, known, values
        return values.take(known.searchsorted(slots), axis=0)


class _Extent(Struct, frozen=True):
    """The nodes and relationships of a snapshot, without its data."""

    nodes_top: int
    relationships_top: int
    deleted_nodes: BitMap
    deleted_relationships: BitMap

    def holds_in(self, view: Snapshot, types: tuple[str, ...]) -> bool:
        """Return whether these nodes have the same outgoing relationships of some types in a later snapshot."""
        added = view.relationships_top - self.relationships_top
        if view.nodes_top < self.nodes_top or not 0 <= added <= STEP_ROWS:
            return False
        if not self.deleted_nodes <= view.deleted_nodes:  # a guard may show a node again
            return False
        changed = slots_of(view.deleted_relationships ^ self.deleted_relationships)
        changed = np.concatenate((changed, np.arange(self.relationships_top, view.relationships_top)))
        changed = changed.compress(view.endpoints(changed)[0] < self.nodes_top)
        return set(types).isdisjoint(view.relationship_type(changed))


class _Filled(Struct):
    """The nodes and entries of the first ``count`` rows, in arrays with room for more."""

    stamp: object
    extent: _Extent
    slots: IntArray
    values: NDArray[Any]
    count: int = 0

    def fill_step(self, slots: IntArray, compute: Callable[[IntArray], NDArray[Any]]) -> None:
        """Compute the entries of the next rows."""
        start, stop = self.count, min(len(slots), self.count + STEP_ROWS)
        self.slots = grown(self.slots, len(slots), start)
        self.values = grown(self.values, len(slots), start)
        # The temporary index of a past state may have dead rows of nodes that do not exist yet.
        exists = slots[start:stop] < self.extent.nodes_top
        if len(rows := start + exists.nonzero()[0]):
            self.values[rows] = compute(rows)
        self.slots[start:stop], self.count = np.where(exists, slots[start:stop], -1), stop


class GraphCache:
    """An entry for each row of an index, computed from properties and from the outgoing relationships of its node.

    It fills in steps while it is used, so no statement pays for all rows. A reader that finds it busy does without it.
    """

    def __init__(self, keys: tuple[str, ...], types: tuple[str, ...]) -> None:
        self._keys, self._types, self._lock = keys, types, threading.Lock()
        self._filled: _Filled | None = None

    def take(
        self,
        view: GraphView,
        slots: IntArray,
        rows: IntArray,
        compute: Callable[[IntArray], NDArray[Any]],
        *inputs: object,
    ) -> NDArray[Any]:
        """Return ``compute(rows)``. ``slots`` has the node of every row, and ``inputs`` are as for ``Cache.get``."""
        if not isinstance(view, Snapshot) or (properties := view.property_stamp(self._keys)) is None:
            return compute(rows)
        stamp = properties, inputs
        extent = _Extent(view.nodes_top, view.relationships_top, view.deleted_nodes, view.deleted_relationships)
        if not self._lock.acquire(blocking=False):
            return compute(rows)
        try:
            filled = self._filled
            if (
                filled
                and filled.stamp == stamp
                and (filled.extent == extent or filled.extent.holds_in(view, self._types))
            ):
                filled.extent = extent
                last_row = largest(rows) if len(rows) else -1
                if filled.count <= last_row:
                    filled.fill_step(slots, compute)
                if filled.count <= last_row:
                    return compute(rows)
                if filled.slots.take(rows).tobytes() == slots.take(rows).tobytes():  # a rebuilt index has other rows
                    return filled.values.take(rows)
            # Filling begins with the next use, so that it wastes nothing while every commit outdates the entries.
            found = compute(rows)
            self._filled = _Filled(stamp, extent, slots[:0].copy(), found[:0])
            return found
        finally:
            self._lock.release()
