"""What a pattern graph says about its relationships."""

import pytest

from memoradb.memql.plan.expr import ListOf, Variable
from memoradb.memql.plan.pattern import Length, PatternGraph, PatternRelationship, hop_ends


def test_only_a_low_upper_bound_is_short():
    assert [Length(1, high).is_short for high in (2, 3, None)] == [True, False, False]


@pytest.mark.parametrize(
    ("one", "other", "groups", "compete"),
    [
        ("R", "RS", ["rs"], True),
        ("R", "S", ["rs"], False),
        ("", "S", ["rs"], True),
        ("R", "", ["rs"], True),
        ("R", "R", ["rx", "sy"], False),
    ],
)
def test_rivals_come_from_one_match_and_can_share_a_type(one, other, groups, compete):
    r, s = PatternRelationship("r", "a", "b", tuple(one)), PatternRelationship("s", "b", "c", tuple(other))
    graph = PatternGraph((), (r, s), uniqueness=tuple(map(frozenset, groups)))
    assert graph.rivals(r) == ([s] if compete else [])


def test_the_reads_of_a_hop_leave_out_its_own_variables():
    test = ListOf(tuple(map(Variable, ("hop", *hop_ends("hop"), "outer"))))
    assert PatternRelationship("r", "a", "b", hop_variable="hop", hop_predicate=test).hop_reads == {"outer"}
    assert not PatternRelationship("r", "a", "b", hop_variable="hop").hop_reads
