"""Queries in the coordinates of a quantiser, and their squared distances from codes. The unit is one step."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from math import inf
from typing import Final

import numpy as np
from numpy.typing import NDArray

from memoradb.core.arrays import largest
from memoradb.core.columns import IntArray
from memoradb.core.pieces import slices

from .quantiser import CODE_MAX, SCALED_MAX, compared, products
from .segment import Segment
from .similarity import Points

Distances = NDArray[np.float32]

MULTIPLIED_PROBES: Final = 8
"""Probes that share a pass over the codes. NumKong multiplies four at a time, and more than eight gain nothing."""

MULTIPLIED_ROWS_MIN: Final = 1_024
"""Codes from which the distances of one probe are computed from products."""

CANCELLATION_ERROR: Final = 2e-3
"""Bounds the error of a distance that is computed from float32 squares and products, as a share of their root."""


class Probe:
    """A query that is rounded to ``scale * code``. The ``error`` bounds what that changes in its distance from a code.

    The scale is 1 unless the query lies outside the quantiser's range.
    """

    __slots__ = ("_quantiser", "_segment", "clipped", "code", "error", "scale", "square")

    def __init__(self, segment: Segment, query: Points) -> None:
        self._segment, self._quantiser = segment, segment.quantiser
        scaled = (query - segment.wide_centre) / segment.quantiser.step
        reach = largest(np.abs(scaled))
        self.scale, self.square, self.error = 1.0, 0.0, 0.0
        if reach >= SCALED_MAX:
            scaled, reach, self.error = scaled.clip(-SCALED_MAX, SCALED_MAX), SCALED_MAX, inf
        if not segment.has_bytes:
            self.code = self.clipped = scaled.astype(np.float32)
            return
        if reach > CODE_MAX:
            self.scale = float(reach) / CODE_MAX
            scaled /= self.scale
        rounded = np.rint(scaled)
        lost = scaled - rounded
        self.code = self.clipped = rounded.astype(np.int8)
        """The code, and the nearest one of scale 1, which a graph needs."""
        self.square = self.scale**2 * float(rounded.dot(rounded))
        error = self.scale * float(lost.dot(lost)) ** 0.5 + CANCELLATION_ERROR * self.square**0.5
        if self.scale > 1:
            scaled *= self.scale
            self.clipped = np.rint(scaled).clip(-CODE_MAX, CODE_MAX).astype(np.int8)
            length = float(scaled.dot(scaled)) ** 0.5
            if length > 3 * segment.longest:
                # Rounding a distant query shifts all its distances by nearly the same, which its true square undoes.
                self.square = length**2
                error = error * 2 * segment.longest / (length - segment.longest) + 1e-6 * length
        self.error += error

    def suits(self, segment: Segment) -> bool:
        """Return whether the probe is valid for ``segment``."""
        return segment is self._segment or (self.scale == 1 and segment.quantiser is self._quantiser)

    def measured(self, segment: Segment, members: IntArray | None) -> Distances:
        """Return the squared distances of the codes of ``members``, or of all members."""
        numbers = segment.code_numbers(members)
        # Products of bytes are a third faster than differences, but need more calls.
        if not segment.has_bytes or (self.scale == 1 and members is not None and len(members) < MULTIPLIED_ROWS_MIN):
            return compared("sqeuclidean", segment.codes, numbers, self.code)
        return self.from_products(compared("dot", segment.codes, numbers, self.code), segment.squares_of(members))

    def from_products(self, products: Distances, squares: Distances) -> Distances:
        """Turn the products with some codes, whose squared lengths are ``squares``, into squared distances in place."""
        products *= -2 * self.scale
        products += squares
        products += self.square
        return np.abs(products, out=products)


def measured_together(probes: Sequence[Probe], segment: Segment, members: IntArray | None) -> Iterator[Distances]:
    """Yield ``Probe.measured`` for each probe. A product of matrices takes less than half the time for each."""
    for some in slices(probes, MULTIPLIED_PROBES):
        if len(some) < 3 or not segment.has_bytes:
            for probe in some:
                yield probe.measured(segment, members)
            continue
        matrix = products(segment.codes, segment.code_numbers(members), np.array([probe.code for probe in some]))
        squares = segment.squares_of(members)
        for probe, row in zip(some, matrix, strict=True):
            yield probe.from_products(row, squares)
