"""Consistent hashing with virtual nodes (Karger et al. 1997): which server owns a database.

Servers of different releases must agree, so neither the hash nor ``POINTS`` may ever change. The ring balances the
number of databases, not their sizes.

Points are hashed from a server's advertised address, so one that restarts at its address gets its share back.
"""

from __future__ import annotations

from collections.abc import Mapping
from functools import lru_cache
from hashlib import blake2b
from typing import Final

import numpy as np

POINTS: Final = 1024
"""Virtual nodes for each unit of weight. A server's share then deviates by about 3 % from the mean."""

_POSITION: Final = 0xFFFF_FFFF_FFFF_0000
"""The bits of a point that place it. The others number its server, so that one plain sort builds the ring."""


class Ring:
    """An immutable ring of at least one server, given as names and weights."""

    def __init__(self, weights: Mapping[str, int]) -> None:
        self.weights = dict(weights)
        self._names = sorted(weights)
        points = np.frombuffer(b"".join(_points(name, weights[name]) for name in self._names), "<u8")
        numbers = np.arange(len(weights), dtype=np.uint64).repeat([POINTS * weights[name] for name in self._names])
        self._points = np.sort(points & np.uint64(_POSITION) | numbers)

    def owner(self, database: str) -> str:
        """Return the server with the first point at or after the database's."""
        point = int.from_bytes(blake2b(database.encode(), digest_size=8).digest(), "little") & _POSITION
        found = self._points[self._points.searchsorted(np.uint64(point)) % len(self._points)]
        return self._names[int(found) & ~_POSITION]


@lru_cache(maxsize=2048)
def _points(name: str, weight: int) -> bytes:
    """Return a server's points, eight from each digest. Those of a higher weight include those of a lower one."""
    return b"".join(blake2b(f"{name} {number}".encode()).digest() for number in range(POINTS * weight // 8))
