"""Scalar quantisation: a point is about ``centre + step * code``.

The distance between a point and its code is recorded as its *error*. The triangle inequality then bounds true
distances, so a scan of codes loses no neighbour: data that quantises badly only leaves more to compare exactly.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Any, Final

import numpy as np
from msgspec import Struct
from numpy.typing import NDArray

from memoradb.core.columnar.columns import IntArray
from memoradb.core.concurrency.cancellation import check_cancelled

from .kernels import kernels
from .similarity import Points

CODE_MAX: Final = 127

ROUNDING_MARGIN: Final = 1.0001
"""Factor that widens a bound on a distance, so that it holds in spite of float32 rounding."""

SCALED_MAX: Final = 1e16
"""Largest coordinate in steps. Sums of its squares still fit float32."""

STEP_BYTES: Final = 1 << 18
"""Codes gathered at a time, so that they are still in the processor's cache when they are compared."""


def pieces(array: NDArray[Any], rows: int) -> Iterator[NDArray[Any]]:
    """Yield this many ``rows`` of an array at a time, with a check for cancellation before each piece."""
    for start in range(0, len(array), rows):
        check_cancelled()
        yield array[start : start + rows]


def squares(matrix: NDArray[Any]) -> NDArray[Any]:
    """Return the squared length of a vector, or of each row."""
    return np.einsum("...j,...j->...", matrix, matrix)


def signs(matrix: NDArray[Any]) -> NDArray[np.uint64]:
    """Return one bit for each coordinate, with shape (words, rows)."""
    bits = np.packbits(matrix > 0, axis=1)
    padded = np.zeros((len(bits), -(-bits.shape[1] // 8) * 8), np.uint8)
    padded[:, : bits.shape[1]] = bits
    return np.ascontiguousarray(padded.view(np.uint64).T)


def compared(kernel: str, codes: NDArray[Any], numbers: IntArray | None, code: NDArray[Any]) -> NDArray[np.float32]:
    """Apply one of the ``kernels`` to ``code`` and the codes ``numbers``, or all."""
    function = getattr(kernels(), kernel)
    if numbers is not None and 0 < len(numbers) * code.nbytes <= STEP_BYTES:
        return np.asarray(function(codes.take(numbers, axis=0), code), np.float32)
    return _in_steps(lambda some: np.asarray(function(some, code)), (), codes, numbers)


def products(codes: NDArray[np.int8], numbers: IntArray | None, factors: NDArray[Any]) -> NDArray[np.float32]:
    """Return a row for each row of ``factors``, with its dot products with the codes ``numbers``, or with all."""
    function = kernels().dots_packed
    packed = kernels().dots_pack(factors)
    return _in_steps(lambda some: np.asarray(function(some, packed)).T, (len(factors),), codes, numbers)


def _in_steps(
    function: Callable[[NDArray[Any]], NDArray[Any]],
    shape: tuple[int, ...],
    codes: NDArray[Any],
    numbers: IntArray | None,
) -> NDArray[np.float32]:
    """Apply ``function`` to some codes at a time. Its result has ``shape``, and then an axis for the codes."""
    if numbers is not None and 2 * len(numbers) > len(codes):  # gathering a row costs as much as comparing it
        return _in_steps(function, shape, codes, None).take(numbers, axis=-1)
    count = len(codes if numbers is None else numbers)
    step = STEP_BYTES * (4 if numbers is None else 1) // codes.strides[0]
    found = np.empty((*shape, count), np.float32)
    for start in range(0, count, step):
        check_cancelled()
        part = slice(start, start + step)
        found[..., part] = function(codes[part] if numbers is None else codes.take(numbers[part], axis=0))
    return found


def differing_signs(words: NDArray[np.uint64], members: IntArray | None, code: NDArray[Any]) -> NDArray[np.uint16]:
    """Count the ``signs`` in which ``code`` differs from each of ``members``, or from all."""
    if members is not None and 3 * len(members) > words.shape[1]:
        return differing_signs(words, None, code).take(members)
    own = signs(code[None])
    counts = np.zeros(words.shape[1] if members is None else len(members), np.uint16)
    step = max(1, STEP_BYTES // (8 * len(counts)))
    for start in range(0, len(words), step):
        part = slice(start, start + step)
        bits = np.bitwise_count((words[part] if members is None else words[part].take(members, axis=1)) ^ own[part])
        counts += bits[0] if step == 1 else bits.sum(axis=0, dtype=np.uint16)
    return counts


class Quantiser(Struct, frozen=True):
    """Converts points to codes. Float codes are the points themselves."""

    centre: Points
    step: float
    dtype: np.dtype[Any]

    @staticmethod
    def fitted(sample: Points, dtype: np.dtype[Any]) -> Quantiser:
        """Return a quantiser whose range covers ``sample`` except for outliers."""
        if dtype != np.int8:
            return Quantiser(np.zeros(sample.shape[1], np.float32), 1.0, dtype)
        centre = np.sort(sample, axis=0)[len(sample) // 2].copy()
        reaches = np.sort(np.abs(sample - centre.astype(np.float64)).max(axis=1))
        return Quantiser(centre, max(1.1 * reaches.item(len(sample) * 98 // 100) / CODE_MAX, 1e-12), dtype)

    def scaled(self, points: Points) -> Points:
        """Return coordinates in steps from the centre."""
        with np.errstate(over="ignore"):
            scaled = (points - self.centre) / np.float32(self.step)
        return scaled.clip(-SCALED_MAX, SCALED_MAX, out=scaled)

    def rounded(self, scaled: NDArray[Any]) -> tuple[NDArray[Any], NDArray[np.float32]]:
        """Return the codes of scaled points and their errors in steps, which are infinite beyond ``SCALED_MAX``."""
        codes = np.rint(scaled).clip(-CODE_MAX, CODE_MAX) if self.dtype == np.int8 else scaled
        errors = np.where(squares(scaled) < SCALED_MAX**2 / 2, np.sqrt(squares(scaled - codes)), np.float32(np.inf))
        return codes.astype(self.dtype), errors
