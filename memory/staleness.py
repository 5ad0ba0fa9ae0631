"""Find the memories that rest on something that no longer holds.

Staleness is computed when it is read, so expiry and undo need no upkeep. A memory's ``checked`` lists the states of
sources that it has taken into account; see ``sources.Mark``. Any other lapse or revision of a source makes it stale,
along with all that rests on it.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import suppress
from functools import cache
from operator import eq
from typing import Any, NamedTuple

import numpy as np

from memoradb.core.columns import IntArray, StringColumn
from memoradb.core.errors import HistoryUnavailable
from memoradb.core.temporal import DateTime
from memoradb.storage.view import Element

from .call import Call
from .derivation import SOURCES, grouped, read, spread, walk
from .sources import Mark, marks_in


class Cause(NamedTuple):
    """A source that makes a memory stale."""

    slot: int
    mark: Mark

    @property
    def problem(self) -> str:
        """Ended, expired, retracted or corrected."""
        return self.mark.lapse or "corrected"


def lapse_of(call: Call, status: Any, valid_to: Any, ended_by: Any) -> str:
    """Return retracted, ended or expired, or an empty string if a memory holds. An archived one is still true."""
    if status == "retracted":
        return "retracted"
    if valid_to.utc_ns() <= call.context.now_ns if isinstance(valid_to, DateTime) else status == "ended":
        return "ended" if ended_by or status == "ended" else "expired"
    return ""


class Staleness:
    """The causes of staleness of some memories and of all their sources. Links between spaces are ignored."""

    def __init__(self, call: Call, slots: IntArray, since: DateTime | None = None) -> None:
        self._call = call
        self._causes: list[Cause] = []
        self.stale: dict[int, int] = {}
        """The slots of the stale memories, each with its positions in ``_causes`` as a bit set."""
        reached, near, far = walk(call, slots, SOURCES)
        self.links = near, far
        """The dependant and the source of each link that was followed."""
        changed = self._changed(reached)
        if since is not None:
            changed = self._since(changed, since.utc_ns())
        if len(changed):
            here, there = (call.context.view.property(Element.NODE, ends, "space").values() for ends in (near, far))
            within = slice(None) if here == there else np.array(list(map(eq, here, there)))
            self._trace(changed, grouped(far[within], near[within]))

    def causes(self, slot: int) -> Iterator[Cause]:
        """Yield the sources that make a memory stale."""
        bits = self.stale.get(slot, 0)
        while bits:
            yield self._causes[(bits & -bits).bit_length() - 1]
            bits &= bits - 1

    def _changed(self, slots: IntArray) -> IntArray:
        """Leave out the memories that are active, have no end and were never edited, which most are."""
        status, *others = (
            self._call.context.view.property(Element.NODE, slots, key) for key in ("status", "valid_to", "version")
        )
        if isinstance(status, StringColumn):
            is_plain = (status.codes == status.dictionary.code("active")) | (status.codes < 0)
        else:
            is_plain = np.array([value in ("active", None) for value in status.values()], np.bool_)
        for column in others:
            is_plain &= False if (nulls := column.nulls()) is None else nulls
        return slots[~is_plain]

    def _since(self, slots: IntArray, since_ns: int) -> IntArray:
        """Keep the memories that ended, or were retracted or corrected, since a time or beyond the history's reach."""
        context, node = self._call.context, Element.NODE
        now_ns, kept, undated = context.now_ns, list[int](), list[int]()
        for slot, status, end in read(self._call, slots, "status", "valid_to"):
            if status == "retracted" or type(end) is not DateTime or (end_ns := end.utc_ns()) > now_ns:
                undated.append(slot)
            elif end_ns >= since_ns:
                kept.append(slot)
        if undated and context.past is not None:
            with suppress(HistoryUnavailable):
                history, slots = context.past.history, np.array(undated)
                then = history.at(min(history.position_at(since_ns // 1_000 - 1), context.position))
                earlier = then.slots_of_ids(node, context.view.ids(node, slots)).tolist()
                undated = [
                    slot
                    for (slot, *now), old in zip(read(self._call, slots, "status", "revision"), earlier, strict=True)
                    if old < 0 or now != [then.item(node, old, "status"), then.item(node, old, "revision")]
                ]
        return np.array(kept + undated, np.int64)

    def _trace(self, changed: IntArray, dependants: Callable[[int], list[int]]) -> None:
        """Assign each changed source to the direct dependants that have not accepted it, then pass it on."""
        item, places = self._call.context.view.item, dict[Mark, int]()
        marks = cache(lambda slot: marks_in(item(Element.NODE, slot, "checked")))
        keys = "id", "status", "valid_to", "ended_by", "revision"
        for source, id, status, end, successor, revision in read(self._call, changed, *keys):
            self._call.context.check()
            mark = Mark(str(id), lapse_of(self._call, status, end, successor), str(revision or ""))
            place = places[mark] = len(self._causes)
            self._causes.append(Cause(source, mark))
            for slot in dependants(source):
                _, known_lapse, known_revision = marks(slot).get(mark.id, ("", "", ""))
                if mark.lapse == "ended" and successor == item(Element.NODE, slot, "id"):
                    known_lapse = "ended"  # a memory may rest on the one that it replaces
                if mark.revision != known_revision or mark.lapse not in ("", known_lapse):
                    self.stale[slot] = self.stale.get(slot, 0) | 1 << place
        accepted = cache(lambda slot: sum(1 << places[mark] for mark in marks(slot).values() if mark in places))
        spread(self.stale, dependants, accepted)
