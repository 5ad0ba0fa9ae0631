"""Divide a campaign's seeds among the three tiers of tests.

``make test`` and ``make test-all`` take a fixed count of fixed seeds, so their verdict does not depend on the machine.
``make soak`` takes new ones from ``MEMORADB_CAMPAIGN_SEED`` on; ``MEMORADB_CAMPAIGN_SCALE`` multiplies their count.
"""

import math
import os

import pytest

SOAK_SEED = int(os.environ.get("MEMORADB_CAMPAIGN_SEED", "0"))
SOAK_SCALE = float(os.environ.get("MEMORADB_CAMPAIGN_SCALE", "1"))
SOAK = pytest.mark.soak


def seeds(*, quick: int, long: int = 0, soak: int) -> pytest.MarkDecorator:
    """Call a test with ``seeds``, a range of the given length, in each tier."""
    tiers = [pytest.param(range(quick), id="quick")] if quick else []
    if long:
        tiers.append(pytest.param(range(quick, quick + long), id="long", marks=pytest.mark.slow))
    if SOAK_SEED:
        new = range(SOAK_SEED, SOAK_SEED + max(quick, math.ceil(soak * SOAK_SCALE)))
        tiers = [pytest.param(new, id="soak", marks=SOAK)]
    return pytest.mark.parametrize("seeds", tiers)
