"""When an EXISTS is answered by one search from the nodes that its conditions select."""

import pytest


@pytest.mark.parametrize(
    ("pattern", "leads_to_anchor"),
    [
        ("(a)-[:R*1..4]->(b {id: 5})", True),
        ("(a)-[:R*1..4]->()-[s:IN]->(b) WHERE s.w IS NULL", True),
        ("(a)-[:R]->(b {id: 5})", False),
        ("(a)-[:R*1..4]->(b)", False),
        ("(a)-[:R*1..4]->(b) WHERE 9 / (b.id + 1) = 1", False),
        ("(a)-[r:R*1..4]->(b {id: 5}) WHERE r <> []", False),
        ("(a)-[:R*1..4]->(b {id: k})", False),
        ("(a)-[:R*1..4]->()<-[:R]-(b {id: 5})", False),
        ("(a)-[r:R*1..4]->(b {id: 5}) WHERE all(x IN r WHERE x.w > a.age)", False),
        ("p = (a)-[:R*1..4]->(b {id: 5}) WHERE all(x IN nodes(p)[1..-1] WHERE x.age > 0)", False),
        ("shortestPath((a)-[:R*1..4]->(b {id: 5}))", False),
    ],
)
def test_a_plain_repetition_that_leads_to_an_anchor_is_also_planned_backwards(people, pattern, leads_to_anchor):
    plan = people.physical(f"UNWIND [4, 5] AS k MATCH (a:P) RETURN a.id, EXISTS {{ MATCH {pattern} }}")
    assert ("NodeScan" in plan.partition("Semijoin")[2]) == leads_to_anchor
