"""Bounds contain the scalar function's score."""

import numpy as np
import pytest

from memoradb.memql.functions.registry import lookup
from memoradb.memql.kernels.score_bounds import _METRICS, SCORES, Pairs

CALLS = [*((name, ()) for name in SCORES), *(("vector_distance", (metric,)) for metric in _METRICS)]


@pytest.mark.parametrize(("name", "metric"), CALLS)
def test_finite_bounds_contain_the_score(name, metric):
    formula = _METRICS[metric[0]] if metric else SCORES[name]
    rng, bounded = np.random.default_rng(0), 0
    for _ in range(150):
        size = rng.choice([1, 2, 8, 100, 4_096], p=[0.2, 0.2, 0.3, 0.25, 0.05])
        # Equal terms add up their rounding errors, and a common offset cancels.
        numbers = rng.normal(size=(4, size)) * rng.choice([0, 1e-7, 1e-2, 1]) + rng.choice([0, 0.1, 1_000])
        numbers *= 10.0 ** rng.choice([-44, -22, -10, 0, 0, 0, 0, 11, 19, 34], (rng.choice([1, 4]), 1))
        stored, query = numbers[1:].astype(rng.choice(["f4", "f8"])), numbers[:1]
        with np.errstate(all="ignore"):
            low, high = formula(Pairs.of(stored, query))
        for row in np.flatnonzero(np.isfinite(low) & np.isfinite(high)):
            for numbers in (stored[row], stored[row].astype("f4")):  # the second as after vector()
                assert low[row] <= lookup(name).evaluate(numbers.tolist(), query[0].tolist(), *metric) <= high[row]
            bounded += 1
    assert bounded > 30
