"""Finds the entries in a composite index's dictionary by their leading keys, without sorting it."""

from __future__ import annotations

import sys
from collections.abc import Iterator, Sequence
from typing import Any, Final

from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.concurrency.locks import SectionLock
from memoradb.core.ram.footprint import ENTRY_BYTES

from .postings import Held, Postings

_GROUP_BYTES: Final = sys.getsizeof({(): None}) + sys.getsizeof((0, 0))


class PrefixTable:
    """Groups a dictionary's keys by their first ``width`` parts. Readers keep it up to date, so writes cost no more."""

    def __init__(self, entries: Postings, width: int) -> None:
        self._entries, self._width = entries, width
        self._keys: dict[Any, dict[Any, None]] = {}
        self._known = 0
        """The number of the dictionary's insertions that ``_keys`` has."""
        self._lock = SectionLock()

    @property
    def memory_bytes(self) -> int:
        """Estimated memory use in bytes."""
        return (ENTRY_BYTES + _GROUP_BYTES) * len(self._keys) + ENTRY_BYTES * min(self._known, len(self._entries.held))

    def find(self, prefixes: Sequence[Any]) -> Iterator[tuple[int, Held]]:
        """Yield the slots of each key that begins with one of ``prefixes``, with that prefix's position."""
        while self._catch_up():
            check_cancelled()  # outside the lock, since the statement may be paused here
        held = self._entries.held
        for row, keys in enumerate(map(self._keys.get, prefixes)):
            if not keys:
                continue
            for key in keys.copy():
                if (slots := held.get(key)) is not None:
                    yield row, slots
                    continue
                with self._lock:
                    if key not in held:  # if it returns, it is inserted again
                        keys.pop(key, None)

    def _catch_up(self) -> bool:
        with self._lock:
            added = self._entries.added_since(self._known)
            for key in filter(self._entries.held.__contains__, added):
                self._keys.setdefault(key[: self._width], {})[key] = None
            self._known += len(added)
        return bool(added)
