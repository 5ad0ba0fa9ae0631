"""Keep what was computed from properties for later statements, until one of the properties is overwritten.

A transaction uses the caches of its snapshot until it writes, and none afterwards, so they hold only committed values.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Final

import numpy as np
from msgspec import Struct, field
from numpy.typing import NDArray

from memoradb.core.columnar.columns import IntArray
from memoradb.core.numeric.array_sets import is_in
from memoradb.core.numeric.arrays import distinct
from memoradb.core.numeric.growth import grown
from memoradb.storage.graph.bitmaps import contained
from memoradb.storage.merge_policy import ENTRIES
from memoradb.storage.overlay.overlay import Overlay
from memoradb.storage.overlay.recorder import Recorder
from memoradb.storage.samples import untracked
from memoradb.storage.store.snapshot import Snapshot
from memoradb.storage.view import Element, GraphView

ENTRIES_MAX: Final = 8_192
"""A ``table`` with more entries starts empty again."""


class Arrays(dict[str, "Cache"]):
    """The cached arrays of a database, by purpose."""


def snapshot_of(view: GraphView) -> Snapshot | None:
    """Return the snapshot that a view shows unchanged, if there is one. Reading it records nothing."""
    if type(view) is Snapshot:
        return view
    plain = untracked(view)
    if isinstance(plain, Overlay):
        return plain.base if plain.changes.is_untouched else None
    return plain if isinstance(plain, Snapshot) else None


def note_reads(view: Recorder, keys: tuple[str, ...], slots: IntArray) -> None:
    """Record that a serializable transaction depends on some properties, which it has taken from a cache."""
    for key in keys:
        view.reads.property(Element.NODE, slots, key)


def stamp_of(view: GraphView, keys: tuple[str, ...], slots: IntArray | None = None) -> object | None:
    """Return a value that two views share only if their common nodes agree in these properties, or None.

    A serializable transaction must record what it takes from a cache. So it gets one only if ``slots`` tell that.
    """
    if isinstance(view, Recorder) and keys:
        if slots is None:
            return None
        note_reads(view, keys, slots)
    snapshot = snapshot_of(view)
    return None if snapshot is None else snapshot.property_stamp(keys)


class Cache(Struct):
    """The results of one computation, usually an array entry per node. Racing readers need no lock.

    A cache serves only one of ``get`` and ``gather``.
    """

    keys: tuple[str, ...]
    """The properties that the computation reads."""
    _last: _Entries | None = None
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
        stamp, last = stamp_of(view, self.keys, slots), self._last
        if stamp is None:
            return compute(slots)
        if last is None or last.stamp != (stamp, inputs) or not np.array_equal(last.slots, slots[: len(last.slots)]):
            # Views of stored data would keep its files mapped.
            last = self._last = _Entries((stamp, inputs), slots.copy(), compute(slots).copy())
        elif len(new := slots[len(last.slots) :]):
            last = self._last = last.extended(new, compute(new))
        return last.values

    def gather(self, view: GraphView, slots: IntArray, compute: Callable[[IntArray], NDArray[Any]]) -> NDArray[Any]:
        """Return ``compute(slots)`` for callers that each ask for other nodes. Only unknown ones are computed."""
        stamp, last = stamp_of(view, self.keys, slots), self._last
        if stamp is None or not len(slots):
            return compute(slots)
        if last is None or last.stamp != stamp:
            known = distinct(slots)
            values = compute(known).copy()
        else:
            known, values = last.slots, last.values
            places = known.searchsorted(slots)
            unknown = distinct(slots.compress(known.take(places, mode="clip") != slots))
            if not len(unknown):
                return values.take(places, axis=0)
            if isinstance(view, Snapshot) and ENTRIES.is_wasteful(view.node_count(), len(known) - view.node_count()):
                is_alive = ~contained(known, view.deleted_nodes) | is_in(known, slots)
                known, values = known.compress(is_alive), values.compress(is_alive, axis=0)
            gaps = known.searchsorted(unknown)
            known, values = np.insert(known, gaps, unknown), np.insert(values, gaps, compute(unknown), axis=0)
        self._last = _Entries(stamp, known, values)
        return values.take(known.searchsorted(slots), axis=0)


class _Entries(Struct, frozen=True):
    """Nodes and their entries, as computed under ``stamp``."""

    stamp: object
    slots: IntArray
    values: NDArray[Any]
    buffers: list[tuple[IntArray, NDArray[Any]]] = field(default_factory=list)
    """The longer arrays that begin with these two, until one reader takes them to append to them."""

    def extended(self, slots: IntArray, values: NDArray[Any]) -> _Entries:
        """Return these entries followed by more."""
        try:
            all_slots, all_values = self.buffers.pop()
        except IndexError:
            all_slots, all_values = self.slots, self.values  # they have no room, so they are copied
        start, stop = len(self.slots), len(self.slots) + len(slots)
        if values.dtype != all_values.dtype:  # such as longer strings
            all_values = self.values.astype(np.result_type(all_values, values))
        all_slots, all_values = grown(all_slots, stop, start), grown(all_values, stop, start)
        all_slots[start:stop], all_values[start:stop] = slots, values
        return _Entries(self.stamp, all_slots[:stop], all_values[:stop], [(all_slots, all_values)])
