"""Queries in the coordinates of a quantiser, and their squared distances from codes. The unit is one step."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from functools import partial
from math import inf, sqrt
from typing import Any, Final

import numpy as np
from msgspec import Struct
from numpy.typing import NDArray

from memoradb.core.columnar.columns import IntArray
from memoradb.core.numeric.arrays import extremes

from .quantiser import CODE_MAX, SCALED_MAX, compared, products, squares
from .segment import Segment
from .similarity import Points

Distances = NDArray[np.float32]

MULTIPLIED_PROBES: Final = 8
"""Probes that share a pass over the codes. NumKong multiplies four at a time, and more than eight gain nothing."""

MULTIPLIED_ROWS_MIN: Final = 1_024
"""Codes from which the distances of one probe are computed from products."""

CANCELLATION_ERROR: Final = 2e-3
"""Bounds the error of a distance that is computed from float32 squares and products, as a share of their root."""


class Probe(Struct, frozen=True):
    """A query that is rounded to ``scale * code`` for ``segment``."""

    segment: Segment
    code: NDArray[Any]
    clipped: NDArray[Any]
    """The nearest code of scale 1, which a graph needs."""
    error: float
    """A bound on what the rounding changes in the query's distance from a code."""
    square: float = 0.0
    """The squared length, if the codes are bytes."""
    scale: float = 1.0
    """Above 1 only if the query lies outside the quantiser's range."""

    @staticmethod
    def of(segment: Segment, query: Points) -> Probe:
        """Round a query."""
        scaled = (query - segment.wide_centre) * (1 / segment.quantiser.step)
        least, most = extremes(scaled)
        reach = max(-least, most)
        if reach >= SCALED_MAX:
            code = segment.quantiser.rounded(scaled.clip(-SCALED_MAX, SCALED_MAX))[0]
            return Probe(segment, code, code, inf)
        if not segment.has_bytes:
            code = scaled.astype(np.float32)
            return Probe(segment, code, code, 0.0)
        scale = max(1.0, reach / CODE_MAX)
        shrunk = scaled if scale == 1 else scaled / scale
        rounded = np.rint(shrunk)
        lost, code, square = shrunk - rounded, rounded.astype(np.int8), scale**2 * float(rounded.dot(rounded))
        error = scale * sqrt(lost.dot(lost)) + CANCELLATION_ERROR * sqrt(square)
        if scale == 1:
            return Probe(segment, code, code, error, square)
        length = sqrt(scaled.dot(scaled))
        if length > 3 * segment.longest:
            # Rounding a distant query shifts all its distances by nearly the same, which its true square undoes.
            square, error = length**2, error * 2 * segment.longest / (length - segment.longest) + 1e-6 * length
        return Probe(segment, code, segment.quantiser.rounded(scaled)[0], error, square, scale)

    @staticmethod
    def of_each(segment: Segment, queries: Points) -> list[Probe]:
        """Round each row of a matrix."""
        if not segment.has_bytes:
            return [Probe.of(segment, query) for query in queries]
        codes, errors = segment.quantiser.rounded(scaled := segment.quantiser.scaled(queries))
        lengths = squares(codes.astype(np.float32))
        errors += CANCELLATION_ERROR * np.sqrt(lengths)
        probes = [*map(partial(Probe, segment), codes, codes, errors.tolist(), lengths.tolist())]
        for outside in np.flatnonzero(np.abs(scaled).max(axis=1) > CODE_MAX).tolist():
            probes[outside] = Probe.of(segment, queries[outside])
        return probes

    def suits(self, segment: Segment) -> bool:
        """Return whether the probe is valid for ``segment``."""
        return segment is self.segment or (self.scale == 1 and segment.quantiser is self.segment.quantiser)

    def measured(self, segment: Segment, members: IntArray | None) -> Distances:
        """Return the squared distances of the codes of ``members``, or of all members."""
        numbers = segment.code_numbers(members)
        # Products of bytes are a third faster than differences, but need more calls.
        if not segment.has_bytes or (self.scale == 1 and members is not None and len(members) < MULTIPLIED_ROWS_MIN):
            return compared("sqeuclidean", segment.codes, numbers, self.code)
        return self.from_products(compared("dot", segment.codes, numbers, self.code), segment.squares_of(members))

    def from_products(self, products: Distances, lengths: Distances) -> Distances:
        """Turn the products with some codes, which have these squared ``lengths``, into squared distances in place."""
        products *= -2 * self.scale
        products += lengths
        products += self.square
        return np.abs(products, out=products)


def measured_together(probes: Sequence[Probe], segment: Segment, members: IntArray | None) -> Iterator[Distances]:
    """Yield ``Probe.measured`` for each probe. A product of matrices takes less than half the time for each."""
    for start in range(0, len(probes), MULTIPLIED_PROBES):
        some = probes[start : start + MULTIPLIED_PROBES]
        if len(some) < 3 or not segment.has_bytes:
            for probe in some:
                yield probe.measured(segment, members)
            continue
        matrix = products(segment.codes, segment.code_numbers(members), np.array([probe.code for probe in some]))
        lengths = segment.squares_of(members)
        for probe, row in zip(some, matrix, strict=True):
            yield probe.from_products(row, lengths)
