"""Time zones for columns: dictionary encoding and vectorised offset lookup."""

from __future__ import annotations

from collections.abc import Sequence
from functools import lru_cache
from typing import TYPE_CHECKING, TypeAlias

import numpy as np
from numpy.typing import NDArray

from .calendar import DAY_SECONDS, SECOND_NS, offset_at_instant

if TYPE_CHECKING:
    from ..columnar.columns import IntArray

ZoneEntry: TypeAlias = tuple[int, str | None]
"""An offset in seconds east of UTC and an optional IANA zone name."""


class ZoneDictionary:
    """An append-only dictionary of a column's distinct time zones. Codes never change.

    A new dictionary starts with UTC. It is never empty if the column has rows, so null rows have a valid code too.
    """

    def __init__(self, entries: Sequence[ZoneEntry] = ((0, None),)) -> None:
        self._entries: list[ZoneEntry] = list(entries)
        self._codes: dict[ZoneEntry, int] = {entry: code for code, entry in enumerate(self._entries)}
        self._ranks: IntArray | None = None

    def __len__(self) -> int:
        return len(self._entries)

    def entries(self) -> Sequence[ZoneEntry]:
        """Return all zones, indexed by code."""
        return self._entries

    def intern(self, offset: int, name: str | None) -> int:
        """Return the code of a zone, adding the zone if it is new."""
        entry = (offset, name or None)
        found = self._codes.get(entry)
        if found is None:
            found = len(self._entries)
            self._entries.append(entry)  # append first, so a reader that sees the code also finds the zone
            self._codes[entry] = found
        return found

    def translation(self, codes: NDArray[np.int32], other: ZoneDictionary) -> NDArray[np.int32]:
        """Translate ``codes`` from the dictionary ``other`` to this one, adding zones as needed."""
        if other is self:
            return codes
        table = np.zeros(len(other), np.int32)
        entries = other.entries()
        used: list[int] = np.flatnonzero(np.bincount(codes)).tolist()
        for code in used:
            table[code] = self.intern(*entries[code])
        return table.take(codes)

    def offsets(self) -> IntArray:
        """Return each zone's offset in seconds east of UTC, indexed by code."""
        return np.array([offset for offset, _ in list(self._entries)], np.int64)

    def ranks(self) -> IntArray:
        """Return each zone's rank by offset and name, indexed by code. Ranks break ties between equal instants."""
        found = self._ranks
        if found is None or len(found) != len(self._entries):
            entries = list(self._entries)
            order = sorted(range(len(entries)), key=lambda code: (entries[code][0], entries[code][1] or ""))
            found = np.empty(len(order), np.int64)
            found[np.array(order, np.int64)] = np.arange(len(order))
            self._ranks = found
        return found


def offsets_at_instants(name: str, seconds: IntArray) -> IntArray:
    """Return a zone's UTC offsets in seconds at the given epoch seconds, with lookups per day instead of per row.

    A zone has at most one transition per UTC day (the closest two in the IANA database are a week apart). So a day that
    starts and ends with the same offset has only that offset, and any other day has two.
    """
    days, which = np.unique(seconds // DAY_SECONDS, return_inverse=True)
    first = np.array([_offset_at_midnight(name, day) for day in days.tolist()], np.int64)
    after = np.array([_offset_at_midnight(name, day + 1) for day in days.tolist()], np.int64)
    changes = (days + 1) * DAY_SECONDS
    for i in np.flatnonzero(first != after).tolist():
        changes[i] = _transition(name, int(days[i]))
    which = which.reshape(-1)
    return np.where(seconds < changes.take(which), first.take(which), after.take(which))


@lru_cache(maxsize=1 << 14)  # 45 years of one zone; each batch of a scan asks for the same days
def _offset_at_midnight(name: str, day: int) -> int:
    return offset_at_instant(name, day, 0)


@lru_cache(maxsize=1 << 10)
def _transition(name: str, day: int) -> int:
    """Return the epoch second at which a zone's offset changes, given the UTC day."""
    low, high = 0, DAY_SECONDS  # binary search: low has the old offset, high the new one
    while high - low > 1:
        middle = (low + high) // 2
        if offset_at_instant(name, day, middle * SECOND_NS) == _offset_at_midnight(name, day):
            low = middle
        else:
            high = middle
    return day * DAY_SECONDS + high


def instants_at_local(name: str, local: IntArray, preferred_offsets: IntArray | None) -> IntArray:
    """Convert seconds on a zone's clocks to epoch seconds, resolving gaps and overlaps as ``temporal.at_zone`` does."""
    before = offsets_at_instants(name, local - DAY_SECONDS)
    after = offsets_at_instants(name, local + DAY_SECONDS)
    seconds = local - before
    near = np.flatnonzero(before != after)
    if len(near):
        local, before, after = local.take(near), before.take(near), after.take(near)
        wants_later = offsets_at_instants(name, local - before) != before
        if preferred_offsets is not None:
            wants_later |= preferred_offsets.take(near) == after
        is_later = wants_later & (offsets_at_instants(name, local - after) == after)
        seconds[near] = local - np.where(is_later, after, before)
    return seconds
