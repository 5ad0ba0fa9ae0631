"""Divide a campaign's seeds among the three tiers of tests.

The quick and the long tier take a fixed count of fixed seeds, so their verdict does not depend on the machine.
``make soak`` takes new ones from ``MEMORADB_CAMPAIGN_SEED`` on; ``MEMORADB_CAMPAIGN_SCALE`` multiplies their count,
but never to fewer than another tier takes, since tests also judge shares of their cases.
A test whose cases are not seeds is ``SAMPLED``: the soak takes all of them, and ``make test-all`` a fixed part.
A shortened soak takes a part too, which depends on its seed.
"""

import math
import os
from collections.abc import Sequence

import pytest

SOAK_SEED = int(os.environ.get("MEMORADB_CAMPAIGN_SEED", "0"))
SOAK_SCALE = float(os.environ.get("MEMORADB_CAMPAIGN_SCALE", "1"))
SOAK = pytest.mark.soak
SAMPLED = SOAK if SOAK_SEED else pytest.mark.sampled
"""The mark of a test that takes all of its cases only in the soak."""

DEVIATIONS_MAX = 4
"""Standard deviations by which a count may fall short by chance. About one sample in 30,000 falls shorter."""
VARIANCE_FACTOR = 2
"""Variance of a count, relative to that of independent cases. Queries that share a graph were measured at up to 2."""


def seeds(*, quick: int, long: int = 0, soak: int, is_gate: bool = False) -> pytest.MarkDecorator:
    """Call a test with ``seeds``, a range of the given length, in each tier. Of a gate, only the long tier rotates."""
    tiers = [pytest.param(range(quick), id="quick", marks=[pytest.mark.gate] * is_gate)] if quick else []
    if long:
        tiers.append(pytest.param(range(quick, quick + long), id="long"))
    if SOAK_SEED:
        new = range(SOAK_SEED, SOAK_SEED + count(sample=max(quick, long), soak=soak))
        tiers = [pytest.param(new, id="soak", marks=SOAK)]
    return pytest.mark.parametrize("seeds", tiers)


def count(*, sample: int, soak: int) -> int:
    """Return how many cases a test with the mark ``SAMPLED`` takes."""
    return max(sample, math.ceil(soak * SOAK_SCALE)) if SOAK_SEED else sample


def count_min(total: int, *, share: float, usual_share: float) -> float:
    """Return how many of ``total`` cases must have a property that ``usual_share`` of all cases have.

    That is ``share`` of them, unless the seeds are new and so few that chance alone could give less.
    """
    if not SOAK_SEED:
        return share * total
    deviation = math.sqrt(VARIANCE_FACTOR * total * usual_share * (1 - usual_share))
    return min(share * total, usual_share * total - DEVIATIONS_MAX * deviation)


def stride(every: int) -> int:
    """Return the distance between the cases that are taken: 1 in a full soak, and ``every`` at most."""
    return min(every, math.ceil(1 / SOAK_SCALE)) if SOAK_SEED else every


def sample[Case](cases: Sequence[Case], *, every: int, start: int = 0) -> Sequence[Case]:
    """Return the cases that a test with the mark ``SAMPLED`` takes: all in the soak, and otherwise one of ``every``."""
    step = stride(every)
    return cases[(start + SOAK_SEED) % step :: step]
