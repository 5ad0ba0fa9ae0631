"""count(DISTINCT) does not depend on its batches, on how it keeps its pairs, or on being partitioned."""

import random

import numpy as np
import pytest

from memoradb.core.columnar.columns import lift
from memoradb.core.values import NodeRef
from memoradb.memql.aggregates import distinct, sorted_set
from memoradb.memql.aggregates.factory import aggregator

SPARSE = [number * 10**6 for number in range(30)]
POOLS = [SPARSE] * 8 + [[0, 1, 2], [-1, 2**38, 2**63 - 1], [0.0, "a"], [NodeRef(0), NodeRef(10**6)], []]


@pytest.mark.parametrize("step_keys", [2, 16, sorted_set.STEP_KEYS])
@pytest.mark.parametrize("groups", [1, 7])
def test_the_counts_are_those_of_sets(monkeypatch, step_keys, groups):
    monkeypatch.setattr(sorted_set, "STEP_KEYS", step_keys)
    monkeypatch.setattr(distinct, "SORTED_MAX", 40)
    rng = random.Random(groups)
    for _ in range(60):
        state, expected = aggregator("count", True), [set() for _ in range(groups)]
        state.grow(groups)
        for _ in range(rng.randint(0, 6)):
            values = rng.choices([*rng.choice(POOLS), None], k=rng.randint(1, 50))
            codes = rng.choices(range(groups), k=len(values))
            state.update(np.array(codes) if groups > 1 else None, [lift(values)], None, len(values))
            for code, value in zip(codes, values, strict=True):
                expected[code] |= {value} - {None}
        assert state.result().values() == list(map(len, expected))
        assert state.part(np.arange(groups)[::-2]).result().values() == list(map(len, expected[::-2]))
