"""Order the memories that wait for a vector by their worth. After a large import, a local model needs half an hour.

1. What a small commit has written, the latest first. Its writer is likely to ask for it soon.
2. Stored memories and prompts. They have what the user said, in about a fifth of a chat's tokens.
3. Replies, and the messages of other people.

The last two are ordered by ``at``, newest first. Ids would not do, since some exports list their newest chat first.
"""

from __future__ import annotations

from collections.abc import Iterable
from itertools import islice
from typing import Final

import numpy as np
from pyroaring import BitMap64

from memoradb.core.columnar.columns import IntArray
from memoradb.core.temporal.columns import epoch_seconds
from memoradb.storage.view import Element, GraphView

from ..model.conversation import Part

_PLACE: Final = np.dtype([("is_secondary", np.bool_), ("age", np.float64), ("id", np.int64)])
"""``age`` is the negated time. Without a time it is NaN, which sorts last."""


class Backlog:
    """The ids of the nodes that wait. One thread changes it, and any thread may ask for its length."""

    def __init__(self) -> None:
        self._ids = BitMap64()
        self._fresh: dict[int, None] = {}
        """Those that small commits have written, in the order of the commits."""
        self._unplaced = BitMap64()
        """Those that ``_order`` has yet to take in. A fresh memory does not wait for that."""
        self._order = np.zeros(0, _PLACE)
        """The others, most valuable first. An entry whose id no longer waits is dropped when it reaches the front."""

    def __len__(self) -> int:
        return len(self._ids)

    def add(self, ids: BitMap64, *, are_fresh: bool) -> None:
        """Queue some nodes. One that waits already never loses its place."""
        if are_fresh:
            for id in ids:
                self._fresh.pop(id, None)
                self._fresh[id] = None
        else:
            self._unplaced |= ids - self._ids
        self._ids |= ids

    def discard(self, ids: Iterable[int]) -> None:
        """Remove the nodes that are among some."""
        for id in ids:
            self._ids.discard(id)
            self._unplaced.discard(id)
            self._fresh.pop(id, None)

    def first(self, view: GraphView, count: int) -> list[int]:
        """Return up to ``count`` ids to embed next. Fresh ones come alone, so that no long reply delays them."""
        if self._fresh:
            return list(islice(reversed(self._fresh), count))
        if self._unplaced:
            self._place(view)
        while len(self._order):
            ids = self._order["id"][:count].tolist()
            if waiting := [id for id in dict.fromkeys(ids) if id in self._ids]:
                self._order = self._order[ids.index(waiting[0]) :]
                return waiting
            self._order = self._order[count:]
        return []

    def _place(self, view: GraphView) -> None:
        """Take the unplaced memories into the order, and drop the nodes that are gone or are no memories."""
        slots = live_slots(view, list(self._unplaced))
        parts = view.property(Element.NODE, slots, "message").values()
        new = np.zeros(len(slots), _PLACE)
        new["is_secondary"] = [part not in (None, Part.PROMPT) for part in parts]
        new["age"] = -epoch_seconds(view.property(Element.NODE, slots, "at"))
        new["id"] = view.ids(Element.NODE, slots)
        places = np.concatenate((self._order, new))
        self._order = places[np.lexsort((-places["id"], places["age"], places["is_secondary"]))]
        self._ids -= self._unplaced - BitMap64(new["id"].tolist())
        self._unplaced = BitMap64()


def live_slots(view: GraphView, ids: list[int]) -> IntArray:
    """Return the slots of those nodes that exist and are memories."""
    slots = view.slots_of_ids(Element.NODE, np.array(ids, np.int64))
    slots = slots[slots >= 0]
    return slots[view.has_label(slots, "Memory")]
