"""Find the memories that rest on something that no longer holds.

Staleness is computed when it is read, so expiry and undo need no upkeep. A memory's ``checked`` lists the states of
sources that it has taken into account; see ``sources.Mark``. Any other lapse or revision of a source makes it stale,
along with all that rests on it.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from typing import Any, NamedTuple

import numpy as np

from memoradb.core.columns import IntArray, StringColumn
from memoradb.core.errors import HistoryUnavailable
from memoradb.core.temporal import DateTime
from memoradb.storage.view import Element

from .call import Call
from .derivation import SOURCES, read, spread, walk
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
        self._sets: dict[int, int] = {}
        """The positions in ``_causes`` for each stale memory, as a bit set."""
        reached, near, far = walk(call, slots, SOURCES)
        successors: list[Any] = []
        keys = "id", "status", "valid_to", "ended_by", "revision"
        for slot, id, status, end, successor, revision in read(call, self._changed(reached), *keys):
            if since is None or self._is_since(slot, status, end, revision, since):
                mark = Mark(str(id), lapse_of(call, status, end, successor), str(revision or ""))
                self._causes.append(Cause(slot, mark))
                successors.append(successor)
        if self._causes:
            self._trace(successors, near, far)

    def __contains__(self, slot: int) -> bool:
        return slot in self._sets

    def causes(self, slot: int) -> Iterator[Cause]:
        """Yield the sources that make a memory stale."""
        bits = self._sets.get(slot, 0)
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

    def _is_since(self, slot: int, status: Any, end: Any, revision: Any, since: DateTime) -> bool:
        """Return whether a source ended, or was retracted or corrected, after a time. Without its history, it was."""
        context, node = self._call.context, Element.NODE
        if status != "retracted" and isinstance(end, DateTime) and end.utc_ns() <= context.now_ns:
            return end.utc_ns() >= since.utc_ns()
        assert context.past is not None, "memories are in a database"
        with suppress(HistoryUnavailable):
            history = context.past.history
            then = history.at(min(history.position_at(since.utc_ns() // 1_000 - 1), context.position))
            old = then.slot_of_id(node, int(context.view.ids(node, np.array([slot]))[0]))
            return old < 0 or (then.item(node, old, "status"), then.item(node, old, "revision")) != (status, revision)
        return True

    def _trace(self, successors: list[Any], near: IntArray, far: IntArray) -> None:
        """Assign the causes to their direct dependants, then pass them on along the links from ``far`` to ``near``."""
        call, view = self._call, self._call.context.view
        matters = np.zeros(view.nodes_top, np.bool_)
        matters[[cause.slot for cause in self._causes]] = matters[near] = True
        near, far = near[matters.take(far)], far[matters.take(far)]
        dependants: dict[int, list[int]] = {}
        for (slot, space), (source, other) in zip(read(call, near, "space"), read(call, far, "space"), strict=True):
            if space == other:
                dependants.setdefault(source, []).append(slot)
        checked = {slot: marks_in(marks) for slot, marks in read(call, np.unique(near), "checked") if marks}
        for place, ((source, mark), successor) in enumerate(zip(self._causes, successors, strict=True)):
            for slot in dependants.get(source, ()):
                _, lapse, revision = checked.get(slot, {}).get(mark.id, ("", "", ""))
                if mark.lapse == "ended" and successor == view.item(Element.NODE, slot, "id"):
                    lapse = "ended"  # a memory may rest on the one that it replaces
                if mark.revision != revision or mark.lapse not in ("", lapse):
                    self._sets[slot] = self._sets.get(slot, 0) | 1 << place
        places = {cause.mark: place for place, cause in enumerate(self._causes)}
        ignored = {
            slot: sum(1 << places[mark] for mark in marks.values() if mark in places) for slot, marks in checked.items()
        }
        spread(self._sets, dependants, ignored)
