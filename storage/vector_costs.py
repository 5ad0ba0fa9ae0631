"""What the ways of a vector search cost, in nanoseconds. The index chooses by them, and the optimizer plans by them.

The constants are fitted to segments of 8,000 to 100,000 vectors with 64 to 1,536 dimensions, for 10 and 100 hits, and
with filters that pass all, a third and a tenth. Both graph libraries take about the same time.
"""

from __future__ import annotations

from math import inf, sqrt
from typing import Final, NamedTuple

import numpy as np

from memoradb.core.limits import HNSW_ROWS_MIN

EXACT_CANDIDATES_MAX: Final = HNSW_ROWS_MIN
EXACT_FRACTION: Final = 0.05

IMAGE_BYTES_MAX: Final = 30 << 20
"""Maximum size of a graph. The libraries hold the interpreter lock for up to 1 ms per MB to save or load one."""

EF_MIN: Final = 32
"""Minimum number of results fetched from a graph."""

COMPARED_SHARE: Final = 0.08
"""The share of the codes that a search by signs compares, until it is measured. This is usual for real text."""


class Ways(NamedTuple):
    """The cost of each way to shortlist candidates; infinite if it does not apply."""

    scan: float
    """Compare the codes of all candidates."""
    signs: float
    """Compare one bit per dimension, and then the codes of the best candidates."""
    graph: float
    """Fetch enough from the graph that ``k`` candidates are among the results."""


def _result_ns(dimensions: int) -> float:
    """Return the cost of one result from a graph."""
    return 3_000 + 8 * dimensions


def _gathered_ns(dimensions: int) -> float:
    """Return the cost of comparing one chosen code."""
    return 50 + dimensions / 3.5


def index_costs(rows: float, dimensions: int) -> tuple[float, float]:
    """Return the cost of one hit, for which two results are fetched from each graph, and of one candidate in a scan."""
    graphs = 1 + rows * dimensions // IMAGE_BYTES_MAX
    return 2 * _result_ns(dimensions) * graphs, _gathered_ns(dimensions)


def is_exact(rows: float, candidates: float) -> bool:
    """Return whether an index of ``rows`` vectors searches this many candidates exactly."""
    return candidates <= max(EXACT_CANDIDATES_MAX, rows * EXACT_FRACTION)


def fetched(rows: float, candidates: float, k: float, ef: int) -> int:
    """Return the number of results to fetch from a graph that needs ``ef`` to find ten neighbours."""
    return int(max(ef, (ef / 2 + 2 * k) * rows / max(candidates, 1)))


def has_signs(dimensions: int) -> bool:
    """Return whether signs can be compared, which needs NumPy 2, and are enough to rule out most members."""
    return dimensions >= 128 and hasattr(np, "bitwise_count")


def kept_by_signs(candidates: float, k: float) -> int:
    """Return the least number of candidates whose codes are compared after their signs."""
    return int(candidates / 100 + 200 + 10 * k)


def ways(
    rows: float,
    candidates: float,
    k: float,
    dimensions: int,
    ef: int,
    compared_share: float,
    effort: float = 1,
    queries: int = 1,
) -> Ways:
    """Estimate a search for ``k`` of ``candidates`` among ``rows`` vectors, which is one of several ``queries``.

    ``ef`` is 0 if there is no graph. ``compared_share`` is that of ``Segment``.
    """
    gathered = _gathered_ns(dimensions)
    scan = min(rows * (35 + dimensions / 7), candidates * gathered)
    if queries >= 4 and dimensions >= 32:  # a product of matrices of bytes
        scan /= 2.4
    compared = max(effort * kept_by_signs(candidates, k), compared_share * sqrt(rows * candidates * max(k / 10, 1)))
    signs = 230_000 + min(rows, 3 * candidates) * (3 + dimensions / 30) + gathered * compared
    graph = effort * fetched(rows, candidates, k, ef) * _result_ns(dimensions)
    return Ways(scan, signs if has_signs(dimensions) else inf, graph if ef else inf)
