"""Find a string in a text by its length and checksum alone, with the rolling hash of Karp and Rabin.

The checksum is the sum of ``byte * BASE ** position`` modulo 2**32. Prefix sums give that of every window at once.
"""

from __future__ import annotations

from collections.abc import Collection
from functools import lru_cache
from typing import Final

import numpy as np
from numpy.typing import NDArray

from memoradb.core.concurrency.cancellation import check_cancelled

BASE: Final = 0x9E3779B5
"""Part of the stored format. It is odd, and so has an inverse."""
STEP_BYTES: Final = 1 << 15
"""The number of windows that are tested together."""


def checksum(data: bytes) -> int:
    """Return the checksum of a string.

    >>> checksum(b"hunter2")
    2678886100
    """
    return _prefix_sums(data).item(-1)


def contains(data: bytes, wanted: Collection[tuple[int, int]]) -> bool:
    """Return whether a text has a string with one of some pairs of length and checksum."""
    by_length: dict[int, list[int]] = {}
    for length, value in wanted:
        if 0 < length <= len(data):
            by_length.setdefault(length, []).append(value)
    if not by_length:
        return False
    inverses = _powers(pow(BASE, -1, 1 << 32), STEP_BYTES)
    for start in range(0, len(data), STEP_BYTES):
        check_cancelled()
        sums = _prefix_sums(data[start : start + STEP_BYTES + max(by_length)])
        for length, values in by_length.items():
            windows = (sums[length:] - sums[:-length])[:STEP_BYTES]
            windows *= inverses[: len(windows)]
            if any(value in windows for value in values):
                return True
    return False


def _prefix_sums(data: bytes) -> NDArray[np.uint32]:
    powers = _powers(BASE, max(2 * STEP_BYTES, len(data)))[: len(data)]
    sums = np.zeros(len(data) + 1, np.uint32)
    np.cumsum(np.frombuffer(data, np.uint8) * powers, dtype=np.uint32, out=sums[1:])
    return sums


@lru_cache(4)
def _powers(base: int, count: int) -> NDArray[np.uint32]:
    factors = np.full(count, base, np.uint32)
    factors[0] = 1
    return factors.cumprod(dtype=np.uint32)
