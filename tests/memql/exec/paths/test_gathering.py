"""Small batches are joined, but only up to the bound."""

import numpy as np

from memoradb.core.batch import Batch
from memoradb.core.columns import node_column
from memoradb.memql.exec.paths.gathering import coalesced


def test_coalesced_batches_stay_within_the_bound():
    batches = (Batch({"n": node_column(np.arange(3))}, 3) for _ in range(14))
    assert [batch.length for batch in coalesced(batches, 20)] == [18, 18, 6]


def test_a_large_batch_is_not_copied_to_join_a_small_one():
    batches = (Batch({"n": node_column(np.arange(length))}, length) for length in (1, 15))
    assert [batch.length for batch in coalesced(batches, 20)] == [1, 15]
