"""What the ways of a vector search cost, in nanoseconds. The index chooses by them, and the optimizer plans by them."""

from __future__ import annotations

from math import inf
from typing import Final, NamedTuple

from memoradb.core.limits import HNSW_ROWS_MIN

EXACT_CANDIDATES_MAX: Final = HNSW_ROWS_MIN
EXACT_FRACTION: Final = 0.05

IMAGE_BYTES_MAX: Final = 30 << 20
"""Maximum size of a graph. The libraries hold the interpreter lock for up to 1 ms per MB to save or load one."""

EF_MIN: Final = 32
"""Minimum number of results fetched from a graph."""


class Ways(NamedTuple):
    """The cost of each way to shortlist candidates; infinite if it does not apply."""

    scan: float
    """Compare the codes of all candidates, which is exact."""
    signs: float
    """Compare one bit per dimension, and then the codes of the best candidates."""
    graph: float
    """Fetch enough from the graph that ``k`` candidates are among the results."""


def unit_costs(dimensions: int) -> tuple[float, float]:
    """Return the cost of one hit from a graph, for which two are fetched, and of one candidate in a scan."""
    return 4_000 + 16 * dimensions, 30 + dimensions / 6


def index_costs(rows: float, dimensions: int) -> tuple[float, float]:
    """Return ``unit_costs`` for a whole index, which fetches every hit from each of its graphs."""
    hit, candidate = unit_costs(dimensions)
    return hit * (1 + rows * dimensions // IMAGE_BYTES_MAX), candidate


def is_exact(rows: float, candidates: float) -> bool:
    """Return whether an index of ``rows`` vectors searches this many candidates exactly."""
    return candidates <= max(EXACT_CANDIDATES_MAX, rows * EXACT_FRACTION)


def fetched(rows: float, candidates: float, k: float, ef: int) -> int:
    """Return the number of results to fetch from a graph that needs ``ef`` to find ten neighbours."""
    return int(max(ef, (ef / 2 + 2 * k) * rows / max(candidates, 1)))


def kept_by_signs(candidates: float, k: float) -> int:
    """Return the number of candidates whose codes are compared after their signs."""
    return int(candidates / 40 + 30 * max(k, 10))


def ways(rows: float, candidates: float, k: float, dimensions: int, ef: int = EF_MIN) -> Ways:
    """Estimate a search for ``k`` of ``candidates`` among ``rows`` vectors. ``ef`` is 0 if there is no graph."""
    hit, candidate = unit_costs(dimensions)
    signs = 80_000 + rows * dimensions / 64 + 5 * candidates + candidate * kept_by_signs(candidates, k)
    graph = fetched(rows, candidates, k, ef) * hit / 2
    return Ways(candidate * min(rows / 2, candidates), signs if dimensions >= 128 else inf, graph if ef else inf)
