"""Which patterns stay apart from the next one."""

import pytest


@pytest.mark.parametrize(
    ("first", "merges"),
    [
        ("(a:P {id: 0})-[:R*1..3]->(b)", True),
        ("shortestPath((a:P {id: 0})-[:R*1..3]->(b))", False),
        ("(a:P {id: 0})-[:R]->(b) WHERE rand() < 1", False),
    ],
)
def test_a_shortest_or_volatile_pattern_is_not_merged_with_the_next(people, first, merges):
    assert ("merge_matches" in people.checked(f"MATCH {first} MATCH (b)-[:R]->(c) RETURN c.id").rules) == merges
