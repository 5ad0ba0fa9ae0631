"""Find the memories that rest on something that no longer holds.

Staleness is computed when it is read, so expiry and undo need no upkeep. A memory's ``checked`` lists the states of
sources that it has taken into account; see ``sources.Mark``. Any other lapse or revision of a source makes it stale,
along with all that rests on it.

After a merge, the remaining memory counts as a source too, until a split. Checking a conclusion also clears the
decisions that were stale only through it.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import suppress
from functools import cache
from operator import eq
from typing import Any, Final, NamedTuple

import numpy as np
from msgspec import Struct

from memoradb.core.columnar.columns import BoolArray, Column, IntArray
from memoradb.core.concurrency.pieces import paced
from memoradb.core.errors import HistoryUnavailable
from memoradb.core.temporal.columns import TemporalColumn, TemporalKind
from memoradb.core.temporal.datetimes import SECOND_NS, DateTime, at_instant
from memoradb.storage.view import Element

from ..cache import stamp_of
from ..call import Call
from ..local_time import has_passed
from ..model.restrictions import have, have_value
from ..schema import FORGOTTEN
from .derivation import SOURCES, grouped, read, spread, walk
from .sources import Mark, marks_in

KEPT_MIN: Final = 64
"""From this many changed sources, a result is kept until a link or one of the properties that it read changes."""
_STATE: Final = ("id", "status", "valid_to", "ended_by", "revision")
TRACED_KEYS: Final = (*_STATE, "checked", "space")
"""The properties on which staleness depends."""


class Cause(NamedTuple):
    """A source that makes a memory stale."""

    slot: int
    mark: Mark

    @property
    def problem(self) -> str:
        """Ended, expired, retracted or corrected."""
        return self.mark.lapse or "corrected"


class _Traced(Struct):
    """The last large result, with all that it depends on."""

    last: tuple[object, dict[int, int], list[Cause]] | None = None


def lapse_of(call: Call, status: Any, valid_to: Any, ended_by: Any) -> str:
    """Return retracted, ended or expired, or an empty string if a memory holds. An archived one is still true."""
    if status == "retracted":
        return "retracted"
    if status == "ended" or has_passed(valid_to, call.context.now_ns):
        return "ended" if ended_by or status == "ended" else "expired"
    return ""


def is_in_use(call: Call, status: Any, valid_to: Any) -> bool:
    """Return whether a memory is still relied on. Only then is it listed or marked as stale."""
    return status not in (*FORGOTTEN, "pending") and not lapse_of(call, status, valid_to, None)


def have_passed(call: Call, slots: IntArray) -> BoolArray:
    """Return a mask of the memories whose ``valid_to`` has passed."""
    ends = call.context.view.property(Element.NODE, slots, "valid_to")
    if (nulls := ends.nulls()) is not None and nulls.all():
        return ~nulls
    return on_side(ends, at_instant(call.context.now_ns + 1, 0), before=True)


def causes_in(bits: int, causes: list[Cause]) -> Iterator[Cause]:
    """Yield the causes whose positions are in a bit set."""
    while bits:
        yield causes[(bits & -bits).bit_length() - 1]
        bits &= bits - 1


def is_stale(call: Call, slot: int) -> bool:
    """Return whether a memory rests on a change that it has not taken into account."""
    return slot in Staleness(call, np.array([slot])).stale


class Staleness:
    """The causes of staleness of some memories and of all their sources. Links between spaces are ignored."""

    def __init__(self, call: Call, slots: IntArray, since: DateTime | None = None) -> None:
        call = self._call = call.unguarded  # what rests on a hidden memory is stale for a model too
        self.all_causes: list[Cause] = []
        self.stale: dict[int, int] = {}
        """The slots of the stale memories, each with its positions in ``all_causes`` as a bit set."""
        reached, near, far = walk(call, slots, SOURCES)
        self.links = near, far
        """The dependant and the source of each link that was followed."""
        changed = self.changed = self._changed(reached)
        if since is not None:
            changed = self._since(changed, since)
        inputs = self._inputs(changed) if len(changed) >= KEPT_MIN else None
        if inputs and (last := call.state.cache(_Traced).last) and last[0] == inputs:
            _, self.stale, self.all_causes = last
        elif len(changed):
            here, there = (call.context.view.property(Element.NODE, ends, "space").values() for ends in (near, far))
            within = slice(None) if here == there else np.array(list(map(eq, here, there)))
            self._trace(changed, grouped(far[within], near[within]))
            if inputs:
                call.state.cache(_Traced).last = inputs, self.stale, self.all_causes

    def causes(self, slot: int) -> Iterator[Cause]:
        """Yield the sources that make a memory stale."""
        return causes_in(self.stale.get(slot, 0), self.all_causes)

    def because_of(self, sources: set[int]) -> set[int]:
        """Return the memories that one of some sources makes stale."""
        wanted = sum(1 << place for place, cause in enumerate(self.all_causes) if cause.slot in sources)
        return {slot for slot, bits in self.stale.items() if bits & wanted}

    def _inputs(self, changed: IntArray) -> object:
        """Return a value that is equal only if tracing gives the same result, or None if that cannot be known."""
        stamp = stamp_of(self._call.context.view, TRACED_KEYS)
        passed = have_passed(self._call, changed)
        return stamp and (stamp, [array.tobytes() for array in (*self.links, changed, passed)])

    def _changed(self, slots: IntArray) -> IntArray:
        """Leave out the memories that are active, have no end and were never edited, which most are."""
        view = self._call.context.view
        is_edited = have(view, slots, "valid_to") | have(view, slots, "version")
        return slots[is_edited | ~have_value(view, slots, "status", "active")]

    def _since(self, slots: IntArray, since: DateTime) -> IntArray:
        """Keep the memories that ended, or were retracted or corrected, since a time or beyond the history's reach."""
        context, node = self._call.context, Element.NODE
        is_dated = have_passed(self._call, slots) & ~have_value(context.view, slots, "status", "retracted")
        is_recent = on_side(context.view.property(node, slots, "valid_to"), since, before=False)
        kept, undated = slots[is_dated & is_recent].tolist(), slots[~is_dated].tolist()
        if undated and context.past is not None:
            with suppress(HistoryUnavailable):
                history, slots = context.past.history, np.array(undated)
                then = history.at(min(history.position_at(since.utc_ns() // 1_000 - 1), context.position))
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
        for source, id, status, end, successor, revision in read(self._call, changed, *_STATE):
            self._call.context.check()
            mark = Mark(str(id), lapse_of(self._call, status, end, successor), str(revision or ""))
            place = places[mark] = len(self.all_causes)
            self.all_causes.append(Cause(source, mark))
            for slot in dependants(source):
                _, known_lapse, known_revision = marks(slot).get(mark.id, ("", "", ""))
                if mark.lapse == "ended" and successor == item(Element.NODE, slot, "id"):
                    known_lapse = "ended"  # a memory may rest on the one that it replaces
                if mark.revision != known_revision or mark.lapse not in ("", known_lapse):
                    self.stale[slot] = self.stale.get(slot, 0) | 1 << place
        accepted = cache(lambda slot: sum(1 << places[mark] for mark in marks(slot).values() if mark in places))
        spread(self.stale, dependants, accepted)


def on_side(times: Column, bound: DateTime, *, before: bool) -> BoolArray:
    """Return a mask of the times before ``bound``, or else of those from it on. Other values are in neither."""
    limit = bound.utc_ns()
    if isinstance(times, TemporalColumn) and times.kind is TemporalKind.DATETIME:
        found = (times.arrays[0] - (times.arrays[1] < limit % SECOND_NS) < limit // SECOND_NS) == before
        return found if times.mask is None else found & ~times.mask
    return np.array(
        [type(at) is DateTime and (at.utc_ns() < limit) == before for at in paced(times.values())], np.bool_
    )
