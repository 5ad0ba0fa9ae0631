"""The conditions under which the relationships of a pattern cannot coincide."""

import pytest

from memoradb.memql.optimize.uniqueness import Uniqueness
from memoradb.memql.plan.pattern import PatternGraph, PatternNode, PatternRelationship


@pytest.mark.parametrize(("other_type", "partners"), [("R", {"r": "s", "s": "r"}), ("IN", {})])
def test_only_rivals_that_share_a_node_are_corrected_as_a_pair(people, other_type, partners):
    hops = (PatternRelationship("r", "a", "b", ("R",)), PatternRelationship("s", "a", "c", (other_type,)))
    graph = PatternGraph(tuple(map(PatternNode, "abc")), hops, uniqueness=(frozenset("rs"),))
    assert Uniqueness(graph, people.catalog()).guard()[1] == partners
