"""Adjacent assignments to one element are evaluated before any is written; all other SET items take turns."""

import pytest

GRAPH = "UNWIND range(1, 40) AS i CREATE (:N {i: i, x: 1, y: 2, z: 3})-[:R {x: 1, y: 2, z: 3}]->(:M {x: 7})"


@pytest.mark.parametrize("match", ["MATCH (n:N)-->(m)", "MATCH ()-[n]->(m)", "MATCH (n:N)-->(m) SET n.x = 1, n.y = 2"])
@pytest.mark.parametrize(
    ("update", "values"),
    [
        ("SET n.x = n.y, n.y = n.x", (2, 1, 3)),
        ("SET n.x = n.y, n.y = n.z, n.z = n.x", (2, 3, 1)),
        ("SET n['x'] = n.y, n[toLower('Y')] = n.x", (2, 1, 3)),
        ("SET n.x = n.x + 1, n.x = n.x + 1", (2, 2, 3)),
        ("SET n.x = null, n.y = n.x", (None, 1, 3)),
        ("SET n += {x: n.y, y: n.x}", (2, 1, 3)),
        ("FOREACH (i IN [1, 2, 3] | SET n.x = n.y, n.y = n.x + n.y)", (5, 8, 3)),
        ("SET n.x = n.y SET n.y = n.x", (2, 2, 3)),
        ("SET n += {x: 5}, n.y = n.x", (5, 5, 3)),
        ("SET n.x = 5, m.x = n.x, n.y = m.x", (5, 5, 3)),
    ],
)
def test_the_order_of_evaluation(agreed_rows, match, update, values):
    assert agreed_rows(GRAPH, f"{match} {update} RETURN DISTINCT n.x, n.y, n.z", writes=True) == [values]


@pytest.mark.parametrize(
    ("merge", "values"),
    [
        ("MERGE (n:N {i: i}) ON MATCH SET n.x = n.y, n.y = n.x", (2, 1)),
        ("MERGE (n:New {i: i, x: 1}) ON CREATE SET n.x = 2, n.y = n.x", (2, 1)),
        ("CALL (i) { MERGE (n:New {i: i}) ON CREATE SET n.x = 2 SET n.y = n.x RETURN n }", (2, 2)),
    ],
)
def test_the_actions_of_merge(agreed_rows, merge, values):
    assert agreed_rows(GRAPH, f"UNWIND [1, 2] AS i {merge} RETURN DISTINCT n.x, n.y", writes=True) == [values]
