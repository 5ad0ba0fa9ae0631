"""A MERGE narrows what it has read only if its lookups cover its whole match."""

from unittest.mock import Mock

import pytest

from memoradb.core.columnar.batch import Batch
from memoradb.memql.exec.writes import merge_reads
from memoradb.memql.exec.writes.merge_reads import looking_up, lookups_of
from memoradb.memql.plan.expr import Call, Literal, MapOf, Property, Subquery, SubqueryKind, Variable
from memoradb.memql.plan.nodes import Argument, NewNode, NewRelationship
from tests.memql.exec.simple_graph import a_context

LINK = NewRelationship("r", "a", "b", "T")


def node_with(value):
    return NewNode("b", (), MapOf((("k", value),)))


def test_a_relationship_is_looked_up_from_its_bound_end():
    (lookup,) = lookups_of([node_with(Literal(1))], [LINK], undirected=False)
    assert (lookup.near, lookup.far, len(lookup.values)) == ("a", "b", 1)


@pytest.mark.parametrize(
    "nodes",
    [
        [NewNode("a", ()), NewNode("b", ())],
        [NewNode("b", (), dynamic=Variable("label"))],
        [NewNode("b", (), Variable("map"))],
        [node_with(Call("rand", ()))],
        [node_with(Property(Variable("r"), "k"))],
        [node_with(Subquery(SubqueryKind.COUNT, Argument(()), ()))],
    ],
)
def test_there_is_no_lookup_unless_an_end_and_all_values_are_known_beforehand(nodes):
    assert lookups_of(nodes, [LINK], undirected=False) == []


def test_without_lookups_the_expansions_of_the_match_are_recorded(monkeypatch):
    reads = Mock()
    monkeypatch.setattr(merge_reads, "reads_of", lambda view: reads)
    looking_up([], Batch({}, 1), a_context(None))
    assert not reads.covered.called
