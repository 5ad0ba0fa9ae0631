"""Estimates of trails."""

import memoradb
from memoradb.memql.cost.cardinality import TrailEstimator
from memoradb.storage.view import Direction


def test_trails_are_estimated_in_a_graph_without_labels():
    with memoradb.open() as db:
        db.execute("CREATE (a)-[:R]->()-[:R]->()-[:R]->()-[:R]->(a)")
        assert TrailEstimator(db.snapshot().statistics).rows((), ("R",), (), Direction.OUT, 2, 3) == (2, 3)
