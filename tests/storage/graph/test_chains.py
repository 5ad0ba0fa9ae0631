"""The heads of the delta's lists are a dictionary or an array, whichever suits their number."""

import numpy as np
import pytest

from memoradb.core.numeric.array_sets import is_in
from memoradb.storage.graph.chains import Chains
from tests.storage.work import calls_to


def test_the_heads_stay_an_array_until_a_node_is_far_beyond_it():
    chains, nodes, forms = Chains(100), [1_599, 1_600, 3_200, 0, 1_000_000], []
    for edge, node in enumerate(nodes):
        chains.link(np.array([node], np.int32), edge)
        forms.append(type(chains.head))
    assert forms == [np.ndarray] * 4 + [dict]
    assert [chains.newest_of(node) for node in (*nodes, 7)] == [0, 1, 2, 3, 4, -1]


@pytest.mark.parametrize(("count", "tables"), [(10, 0), (5_000, 1)])
def test_only_many_nodes_are_filtered_before_they_are_looked_up(count, tables):
    chains = Chains(0)
    chains.link_one(1_000, 0)
    assert calls_to(is_in, chains.newest, np.arange(count)) == tables
