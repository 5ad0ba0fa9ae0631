"""Small batches are joined, but only up to the bound."""

import numpy as np

from memoradb.core.columnar.batch import Batch
from memoradb.core.columnar.columns import RaggedColumn, node_column, relationship_column
from memoradb.memql.exec.paths.gathering import coalesced
from memoradb.memql.exec.paths.trails import CHUNK_HOPS


def test_coalesced_batches_stay_within_the_bound():
    batches = (Batch({"n": node_column(np.arange(3))}, 3) for _ in range(14))
    assert [batch.length for batch in coalesced(batches, 20)] == [18, 18, 6]


def test_a_large_batch_is_not_copied_to_join_a_small_one():
    batches = (Batch({"n": node_column(np.arange(length))}, length) for length in (1, 15))
    assert [batch.length for batch in coalesced(batches, 20)] == [1, 15]


def test_empty_batches_are_dropped_and_none_is_made():
    assert [batch.length for batch in coalesced((Batch({}, length) for length in (0, 15, 0)), 20)] == [15]


def test_few_rows_with_very_long_paths_are_not_joined():
    path = RaggedColumn(np.array([0, CHUNK_HOPS + 1]), relationship_column(np.arange(CHUNK_HOPS + 1)))
    assert [batch.length for batch in coalesced(iter([Batch({"r": path}, 1)] * 2), 20)] == [1, 1]
