"""The ids of memories, which sort by the time at which they were stored."""

from __future__ import annotations

import struct
from collections import deque
from collections.abc import Iterable
from typing import Final

from memoradb.core.rng import Random
from memoradb.core.temporal.datetimes import DateTime, at_instant

_DIGITS: Final = "0123456789abcdefghjkmnpqrstvwxyz"
"""Base-32 alphabet of ids, in byte order and without letters that resemble digits."""
_TO_BASE_32: Final = str.maketrans(_DIGITS, "0123456789abcdefghijklmnopqrstuv")
_PAIRS: Final = [first + second for first in _DIGITS for second in _DIGITS]


def _is_generated(id: str) -> bool:
    return len(id) == 16 and not id.strip(_DIGITS) and id[0] == "0"


def time_of_id(id: str) -> DateTime | None:
    """Return the millisecond at which ``Ids`` generated an id, or None for an id of another form."""
    if not _is_generated(id):
        return None
    return at_instant((int(id.translate(_TO_BASE_32), 32) >> 32) * 1_000_000, 0)


class Ids:
    """Generates sortable 16-character ids: a millisecond timestamp, then a number that increases within it.

    >>> from memoradb.core.rng import SeededRandom
    >>> ids, chance = Ids(), SeededRandom(1)
    >>> first, second, later = ids.next(10**18, chance), ids.next(10**18, chance), ids.next(10**18 + 10**6, chance)
    >>> len(first), first < second < later
    (16, True)
    """

    def __init__(self) -> None:
        self._newest = self._own = 0
        self._drawn = deque[int]()
        """Random numbers of 32 bits for the next ids."""

    def prepare(self, count: int, random: Random) -> None:
        """Draw the random numbers for so many ids at once, since each draw is a system call."""
        if (lacking := count - len(self._drawn)) > 0:
            self._drawn.extend(struct.unpack(f">{lacking}I", random.bytes(4 * lacking)))

    def next(self, now_ns: int, random: Random) -> str:
        """Return an id greater than all that this generator returned before."""
        try:
            chance = self._drawn.popleft() >> 1
        except IndexError:
            chance = int.from_bytes(random.bytes(4), "big") >> 1
        step = 1 if self._newest == self._own else 1 + chance  # other stores continue after the same id
        self._newest = self._own = number = max(now_ns // 1_000_000 << 32 | chance, self._newest + step)
        return _spelled(number)

    def continue_after(self, ids: Iterable[str]) -> None:
        """Make later ids greater than these, which a faster clock may have generated."""
        if newest := max((id for id in ids if _is_generated(id)), default=None):
            self._newest = max(self._newest, int(newest.translate(_TO_BASE_32), 32))


def _spelled(number: int) -> str:
    return "".join([_PAIRS[number >> shift & 1023] for shift in range(70, -1, -10)])


def first_id_at(time_ns: int) -> str:
    """Return the least id that is generated at a time or later."""
    return _spelled(time_ns // 1_000_000 << 32)
