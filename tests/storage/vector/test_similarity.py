"""Which vectors have a point, and the edges of a search."""

from math import inf

import numpy as np
import pytest
from pyroaring import BitMap

from memoradb.core.columnar.columns import ListColumn
from memoradb.storage.vector.segment import kth
from memoradb.storage.vector.similarity import Similarity
from tests.storage.graphs import a_graph
from tests.storage.vector.indexes import definition
from tests.storage.workload import commit


@pytest.mark.parametrize(("name", "expected"), [("cosine", [[0, 1, 0]]), ("euclidean", [[0, 2, 0], [0, 0, 0]])])
def test_only_cosine_similarity_normalizes_and_leaves_out_zero(name, expected):
    similarity = Similarity(definition(name))
    ((_, points),) = similarity.points(ListColumn([[0.0, 2.0, 0.0], [0.0, 0.0, 0.0]]))
    assert points.tolist() == expected
    assert not list(similarity.points(ListColumn(["text", None])))


def test_the_kth_of_too_few_distances_is_infinite():
    assert [kth(np.array([2.0, 1.0]), k) for k in (1, 2, 3)] == [1, 2, inf]


def test_an_empty_index_finds_nothing():
    with a_graph(1) as db:
        commit(db.storage, lambda view: view.create_index(definition("cosine")))
        assert not len(db.storage.snapshot().vector_search("v", [1.0, 0.0, 0.0], 1, BitMap([0])).slots)
