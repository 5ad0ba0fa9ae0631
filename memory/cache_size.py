"""Estimate the size of any of the layer's caches, so that a new cache is counted without declaring its size."""

from __future__ import annotations

from gc import get_referents
from sys import getsizeof
from typing import Final

import numpy as np
from pyroaring import BitMap

from memoradb.core.ram.footprint import bitmap_bytes

WHOLE_MAX: Final = 16
"""Up to this many parts of an object are all measured. More are mostly entries of one kind, and are sampled."""
SAMPLE: Final = 4
DEPTH_MAX: Final = 8

_FLAT: Final = frozenset((str, bytes, int, float, bool, type(None)))
_OWNED: Final = ("builtins", "collections", "memoradb.memory.", "memoradb.core.", "memoradb.storage.text.")
"""The modules of the objects that a cache owns. Others, such as a snapshot or the history, belong to the database."""


def cache_bytes(cache: object) -> int:
    """Return the approximate memory that only this cache keeps."""
    return _size(cache, DEPTH_MAX, set())


def _size(item: object, depth: int, seen: set[int]) -> int:
    kind = type(item)
    if kind in _FLAT:
        return getsizeof(item)
    if id(item) in seen:
        return 0
    seen.add(id(item))
    if isinstance(item, np.ndarray):
        return _size(item.base, depth, seen) if isinstance(item.base, np.ndarray) else item.nbytes
    if isinstance(item, BitMap):
        return bitmap_bytes(item)
    if not depth or callable(item) or not kind.__module__.startswith(_OWNED):
        return 0
    total = getsizeof(item)
    for parts in _parts(item):
        sample = parts if len(parts) <= WHOLE_MAX else parts[:: len(parts) // SAMPLE]
        if sample:
            total += sum([_size(part, depth - 1, seen) for part in sample]) * len(parts) // len(sample)
    return total


def _parts(item: object) -> list[list[object]]:
    """List what an object refers to, by kind. Each list is copied in one step, since other threads may add to it."""
    if isinstance(item, dict):
        return [list(item), list(item.values())]
    return [get_referents(item) or [getattr(item, name) for name in getattr(item, "__struct_fields__", ())]]
