"""The one cache for all that is kept for sets of spaces, so that the number of callers does not decide its size.

Sizes are estimates, and a single entry that exceeds the bound is kept.
"""

from __future__ import annotations

from collections.abc import Hashable
from typing import Any

from memoradb.core import limits
from memoradb.core.ram.cache import Cache, LruPolicy


class SpacesCache(Cache[tuple[type, Hashable], Any]):
    """A key is the class that owns the entry, and the caller's rights. Owners ``resize`` the entries that grow."""

    def __init__(self) -> None:
        super().__init__(LruPolicy(limits.SPACES_CACHE_BYTES))
        self._unused: set[tuple[type, Hashable]] = set()
        """The keys that nobody has asked for since ``remove_unused`` last ran."""

    def get(self, key: tuple[type, Hashable]) -> Any:
        if self._unused:
            self._unused.discard(key)
        return super().get(key)

    def remove_unused(self) -> None:
        """Remove the entries that nobody has asked for since the previous call, such as those of departed users."""
        unused, self._unused = self._unused, set()
        for key in unused.copy():
            self.remove(key)
        self._unused = set(self.keys())

    def _put(self, key: tuple[type, Hashable], value: Any, size: int) -> None:
        # One entry may exceed the bound, beside little else. A very large caller would otherwise cache nothing at all.
        super()._put(key, value, min(size, limits.SPACES_CACHE_BYTES * 3 // 4))

    def remove_all(self, owner: type) -> None:
        """Remove the entries of one owner."""
        for key in self.keys():
            if key[0] is owner:
                self.remove(key)
