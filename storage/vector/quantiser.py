"""Scalar quantisation: a point is about ``centre + step * code``.

The distance between a point and its code is recorded as its *error*. The triangle inequality then bounds true
distances, so a scan of codes loses no neighbour: data that quantises badly only leaves more to compare exactly.
"""

from __future__ import annotations

from functools import cache
from importlib import import_module
from typing import Any, Final

import numpy as np
from msgspec import Struct
from numpy.typing import NDArray

from memoradb.core.cancellation import check_cancelled
from memoradb.core.columns import IntArray

from .similarity import Points

CODE_MAX: Final = 127

ROUNDING_MARGIN: Final = 1.0001
"""Factor that widens a bound on a distance, so that it holds in spite of float32 rounding."""

SCALED_MAX: Final = 1e16
"""Largest coordinate in steps. Sums of its squares still fit float32."""

STEP_BYTES: Final = 1 << 18
"""Codes gathered at a time, so that they are still in the processor's cache when they are compared."""


def squares(matrix: NDArray[Any]) -> NDArray[Any]:
    """Return the squared length of a vector, or of each row."""
    return np.einsum("...j,...j->...", matrix, matrix)


def signs(matrix: NDArray[Any]) -> NDArray[np.uint64]:
    """Return one bit for each coordinate, with shape (words, rows)."""
    bits = np.packbits(matrix > 0, axis=1)
    padded = np.zeros((len(bits), -(-bits.shape[1] // 8) * 8), np.uint8)
    padded[:, : bits.shape[1]] = bits
    return np.ascontiguousarray(padded.view(np.uint64).T)


@cache
def _kernel(name: str) -> Any:
    return getattr(import_module("numkong"), name)


def compared(kernel: str, codes: NDArray[Any], members: IntArray | None, code: NDArray[Any]) -> NDArray[np.float64]:
    """Apply a NumKong kernel to ``code`` and the codes of ``members``, or all. NumPy has no fast product of bytes."""
    if members is not None and 2 * len(members) > len(codes):  # gathering a row costs as much as comparing it
        return compared(kernel, codes, None, code).take(members)
    function = _kernel(kernel)
    step = STEP_BYTES * (16 if members is None else 1) // code.nbytes
    if members is None and len(codes) <= step:
        check_cancelled()
        return np.asarray(function(codes, code), np.float64)
    found = np.empty(len(codes if members is None else members))
    for start in range(0, len(found), step):
        check_cancelled()
        part = slice(start, start + step)
        found[part] = function(codes[part] if members is None else codes.take(members[part], axis=0), code)
    return found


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

    def rounded(self, scaled: Points) -> tuple[NDArray[Any], NDArray[np.float32]]:
        """Return the codes of scaled points and their errors in steps, which are infinite beyond ``SCALED_MAX``."""
        codes = np.rint(scaled).clip(-CODE_MAX, CODE_MAX) if self.dtype == np.int8 else scaled
        errors = np.where(squares(scaled) < SCALED_MAX**2 / 2, np.sqrt(squares(scaled - codes)), np.float32(np.inf))
        return codes.astype(self.dtype), errors
