"""Few pairs are compared at once, unless that would read a hub for each of them."""

from unittest.mock import Mock

import numpy as np
import pytest

import memoradb
from memoradb.memql.exec.paths.connecting_relationships import between
from memoradb.storage.view import Direction
from tests.memql.exec.simple_graph import Watched, a_context, linked


def lookup(graph, pairs, types=("T",)):
    """Find the relationships from node 0 to node 1. Return the uses of the view, and the nodes that were expanded."""
    view = Watched(graph)
    view.expand = Mock(wraps=graph.expand)
    chunks = between(np.full(pairs, 0), np.full(pairs, 1), types, Direction.OUT, a_context(view))
    assert {pair for found, _ in chunks for pair in found.tolist()} == set(range(pairs))
    return view.uses, [node for call in view.expand.call_args_list for node in call.args[0].tolist()]


@pytest.mark.parametrize(("types", "near"), [(("T",), 0), ((), 1)])
def test_a_known_low_degree_chooses_the_side_without_counting(types, near):
    graph = linked((0, 1))
    graph.edges += [("U", 0, 2)] * 200
    out_degrees = {("T",): 1, None: 201}
    graph.degree_max = lambda types, direction: out_degrees[types] if direction is Direction.OUT else 1
    uses, expanded = lookup(graph, 10, types)
    assert expanded == [near] * 10 and not uses["degrees"]


@pytest.mark.parametrize(("pairs", "expansions"), [(3, 3), (120, 1), (130, 1)])
def test_a_node_is_expanded_for_each_pair_only_if_that_reads_little(pairs, expansions):
    _, expanded = lookup(linked(*[(0, 1)] * 10), pairs)
    assert len(expanded) == expansions


@pytest.mark.parametrize(("types", "relationships"), [(("T",), 1), ((), 2)])
def test_a_transaction_finds_the_relationships_of_the_given_types_or_of_all(types, relationships):
    with memoradb.open() as db:
        db.execute("CREATE (a)-[:T]->(b), (a)-[:U]->(b)")
        transaction = db.query_engine.begin()
        chunks = between(np.array([0]), np.array([1]), types, Direction.BOTH, a_context(transaction.overlay))
        assert sum(len(found) for _, found in chunks) == relationships
        transaction.rollback()


def test_a_transaction_that_records_its_reads_finds_the_relationships_of_bound_pairs():
    with memoradb.open() as db, db.begin() as transaction:
        transaction.execute("CREATE (a)-[:T]->(b), (a)-[:U]->(b)")
        assert (
            transaction.execute("PROFILE MATCH (a), (b) WITH a, b LIMIT 9 MATCH (a)-->(b) RETURN count(*)").value() == 2
        )
