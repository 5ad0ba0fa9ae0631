"""When the least length of all trails is the length of one shortest path."""

import pytest

RULE = "min_length_to_shortest"
PATH = "MATCH p = (a:P {id: 0})-[r:R*1..4]->(b)"
LEAST = "RETURN b.id, min(length(p))"


@pytest.mark.parametrize(
    "text",
    [
        f"{PATH} {LEAST}",
        f"{PATH} {LEAST}, max(b.age), min(a.id)",
        f"{PATH}-[:IN]->() {LEAST}",
        f"{PATH} WITH b.id + 1 AS next, length(p) AS hops RETURN next, min(hops)",
        f"{PATH} WHERE all(x IN r WHERE 9 / x.w < 4) {LEAST}",
        f"MATCH (a:P {{id: 0}}) OPTIONAL MATCH p = (a)-[:R*2..4]->(b) {LEAST}",
    ],
)
def test_the_rule_fires_once_if_only_the_least_length_is_read(people, text):
    assert people.checked(text).rules.count(RULE) == 1


@pytest.mark.parametrize(
    "text",
    [
        f"{PATH} {LEAST}, count(*)",
        f"{PATH} {LEAST}, max(length(p))",
        f"{PATH} RETURN min(b.id)",
        f"{PATH} RETURN r[0].w, min(length(p))",
        f"{PATH} WHERE r[0].w = 2 {LEAST}",
        f"{PATH} WHERE length(p) <> 2 {LEAST}",
        f"{PATH} WITH b, p WHERE rand() < 1 {LEAST}",
        f"{PATH} CALL (r) {{ UNWIND r AS x RETURN sum(x.w) AS total }} RETURN total, min(length(p))",
        f"{PATH} CALL () {{ CREATE (n:Log) RETURN n }} {LEAST}",
        f"{PATH}<-[:R]-() {LEAST}",
        f"MATCH p = (a:P {{id: 0}})-[:IN*33..]->(b) {LEAST}",
        f"MATCH p = (a:P {{id: 0}})-[r:R*2..4]->(b) WHERE all(x IN r WHERE 9 / x.w < 4) {LEAST}",
    ],
)
def test_all_trails_are_kept_if_more_depends_on_them(people, text):
    assert RULE not in people.checked(text).rules
