"""Keys that cannot be packed get the numbers that a dict would give them, even if their hashes collide."""

import math
import random

import numpy as np
import pytest

from memoradb.core.columnar.columns import ListColumn, lift
from memoradb.core.semantics import equivalence_key
from memoradb.core.temporal.datetimes import at_instant
from memoradb.memql.kernels import wide_keys
from memoradb.memql.kernels.group_numbers import GroupNumbers

POOLS = [
    lift([0.0, -0.0, 1.5, math.nan, -math.nan, None]),
    lift([0, 2**63 - 1, -(2**63), None]),
    lift([None, *(at_instant(ns, zone) for ns in (0, 1, 10**9) for zone in (0, 3600, "Europe/Paris"))]),
]


@pytest.mark.parametrize("hash_bits", [64, 4])
@pytest.mark.parametrize("per_row", [None, 2])
def test_the_numbers_are_those_of_first_appearance(monkeypatch, hash_bits, per_row):
    hashed, rng, wide_batches = wide_keys._hashed, random.Random(hash_bits), 0
    monkeypatch.setattr(wide_keys, "_hashed", lambda words: hashed(words) >> (64 - hash_bits))
    for _ in range(60):
        table, expected, pools = GroupNumbers(per_row, rows_min=4), {}, rng.sample(POOLS, rng.randint(1, 3))
        for length in rng.choices(range(1, 12), k=5):
            columns = [pool.take(np.array(rng.choices(range(len(pool)), k=length))) for pool in pools]
            if rng.random() < 0.1:
                columns[0] = ListColumn(columns[0].values())
            rows = rng.choices(range(per_row or 1), k=length)
            keys = list(zip(rows, *(map(equivalence_key, column.values()) for column in columns), strict=True))
            batch = columns, np.array(rows) if per_row else None, length
            assert table.find(*batch).tolist() == [expected.get(key, -1) for key in keys]
            assert table.assign(*batch)[0].tolist() == [expected.setdefault(key, len(expected)) for key in keys]
            wide_batches += table._wide is not None
        kept = (map(equivalence_key, column.values()) for column in table.key_columns())
        assert list(zip(table.rows().tolist(), *kept, strict=True)) == list(expected)
    assert wide_batches
