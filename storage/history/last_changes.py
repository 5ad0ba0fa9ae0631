"""When nodes last changed, as far as the newest commits tell. A read of what has not changed needs no replay."""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Callable, Iterable, Iterator
from operator import itemgetter
from typing import Final

from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.concurrency.pieces import checked

from ..changeset import Changeset
from ..view import Element
from .records import Records

READ_RECORDS_MAX: Final = 2_048
READ_BYTES_MAX: Final = 4 << 20
"""The most log that is read at once. Beyond that, a replay from a checkpoint is likely to be faster."""
CHANGES_MAX: Final = 100_000
"""The most changes that are noted."""
_DELETION: Final = -1
"""Stands for all deletions, since the log does not say what a deleted element held."""


class LastChanges:
    """Covers the log from some position to its end, and grows in both directions on demand. Not thread-safe."""

    def __init__(self, records: Records, position_at: Callable[[int], int]) -> None:
        self._records, self._position_at = records, position_at
        self._too_old_us = -1
        """The latest time that was too far back to cover."""
        self._clear(0)

    def _clear(self, position: int) -> None:
        self._start = self._end = position
        self._commits: list[tuple[int, int]] = []
        """The time and position of each covered commit, ascending."""
        self._last: dict[int | str, int] = {}
        """The position of the last change, by node id, property key or label."""

    def is_unchanged(self, watched: Iterable[int | str], time_us: int, position: int) -> bool:
        """See ``History.is_unchanged``."""
        if time_us <= self._too_old_us:
            return False
        if not self._commits or self._end < self._records.horizon or not self._read(self._end, position):
            self._clear(position)
        if not self._commits or time_us < self._commits[0][0]:
            if not self._read(max(self._position_at(time_us) - 1, self._records.horizon), self._start):
                self._too_old_us = time_us
        place = bisect_right(self._commits, time_us, key=itemgetter(0))
        if not place or not self._records.horizon <= (then := self._commits[place - 1][1]) < position:
            return False
        return all(self._last.get(one, 0) <= then for one in checked([_DELETION, *watched]))

    def _read(self, after: int, upto: int) -> bool:
        """Cover an adjacent range of positions, or return False if it is too large."""
        if after >= upto:
            return True
        if upto - after > READ_RECORDS_MAX:
            return False
        commits, last, size = list[tuple[int, int]](), dict[int | str, int](), 0
        for entry in self._records.entries(after, upto):
            check_cancelled()
            size += len(entry.payload) if isinstance(entry.payload, bytes) else 0
            if size > READ_BYTES_MAX:
                return False
            changeset = entry.changeset(values=False)
            if len(self._commits) + len(self._last) + len(last) + changeset.size > CHANGES_MAX:
                return False
            commits.append((entry.time_us, entry.position))
            for some in _changed(changeset):
                last |= dict.fromkeys(some, entry.position)
        if after < self._start:
            self._start, self._commits, self._last = after, commits + self._commits, last | self._last
        else:
            self._end = upto
            self._commits += commits
            self._last |= last
        return True


def _changed(changeset: Changeset) -> Iterator[Iterable[int | str]]:
    """Yield the ids of the nodes that a changeset creates, updates or links, and the names in its updates."""
    for nodes in changeset.new_nodes:
        yield range(nodes.first_id, nodes.first_id + nodes.count)
    for links in changeset.new_relationships:
        yield links.sources.tolist() + links.targets.tolist()
    for put in changeset.properties:
        if put.element is Element.NODE:
            yield put.key, *put.ids.tolist()
    for labelled in changeset.labels:
        yield labelled.label, *labelled.ids.tolist()
    if len(changeset.delete_nodes) or len(changeset.delete_relationships):
        yield (_DELETION,)
