"""A sparse CSR finds the row of a node by subtraction, in a table or by a search."""

import numpy as np
import pytest

from memoradb.storage.graph.adjacency import Adjacency
from tests.memql.work import peak_bytes
from tests.storage.work import calls_to


def sparse(owners):
    adjacency, nodes = Adjacency(), np.array(owners)
    adjacency.append(nodes, nodes, np.arange(len(nodes)))
    adjacency.fold(10_000_000)
    return adjacency.state.outgoing


def test_nodes_before_between_and_after_the_owners_have_no_relationships():
    csr = sparse([100, 200])
    assert [csr.relationship[csr.row(node)].tolist() for node in (0, 100, 150, 200, 300)] == [[], [0], [], [1], []]


@pytest.mark.parametrize(
    ("owners", "asked", "searches"), [(range(100, 200), 1, 0), ([100, 200], 300, 0), ([100, 200], 1, 1)]
)
def test_rows_are_searched_only_for_few_nodes_among_scattered_owners(owners, asked, searches):
    assert calls_to(np.ndarray.searchsorted, sparse(owners).rows_of, np.arange(asked)) == searches


def test_adjacent_owners_need_no_table():
    csr = sparse(range(10_000))
    assert peak_bytes(lambda: csr.rows_of(np.arange(3))) < 10_000
