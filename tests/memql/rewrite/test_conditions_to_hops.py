"""Which conditions on the elements of a path move into its search, and which are tested again afterwards."""

import pytest

PATH = "MATCH p = (a:P {id: 0})-[r:R*1..3]->(b)"
ACYCLIC = "MATCH p = ACYCLIC (a:P {id: 0})-[r:R]->{1,3}(b)"
HOPS = "all(x IN relationships(p) WHERE x.w > 2)"
FAILING = "all(x IN relationships(p) WHERE 9 / x.w < 4)"
INNER = "all(x IN nodes(p)[1..-1] WHERE x.age > 0)"


@pytest.mark.parametrize(
    ("match", "is_rechecked"),
    [
        (f"{PATH} WHERE {HOPS}", False),
        (f"{PATH} WHERE {FAILING}", True),
        (f"{PATH} WHERE {INNER}", True),
        (f"MATCH p = (a:P)-[:R*1..3]->(b:P {{id: 6}}) WHERE {INNER}", True),
        (f"{PATH} WHERE length(p) <> 2 AND {HOPS}", False),
        (f"{PATH} WHERE all(x IN nodes(p) WHERE x.age > 0)", False),
        (f"{PATH} WHERE all(x IN tail(nodes(p)) WHERE x.age > a.age)", False),
        (f"{PATH} WHERE b.age = 1 AND all(x IN r WHERE x.w > 2)", False),
        (f"{PATH}-[:R]->() WHERE {HOPS}", False),
        (f"{PATH}-[:R]->() WHERE {FAILING}", True),
        (f"{PATH}-[:R*1..2]->() WHERE {HOPS}", False),
        (f"MATCH p = (a:P)-[:R]->(b) WHERE {HOPS}", False),
        (f"{ACYCLIC} WHERE {HOPS}", False),
        (f"{ACYCLIC} WHERE all(x IN nodes(p) WHERE x.age < 2)", False),
    ],
)
def test_a_condition_on_each_element_moves_into_the_search(people, match, is_rechecked):
    text = f"{match} RETURN b.id"
    assert "conditions_to_hops" in people.plan(text).rules
    assert ("all(" in people.physical(text)) == is_rechecked


@pytest.mark.parametrize(
    "match",
    [
        f"{PATH} WHERE any(x IN nodes(p) WHERE x.age = 1)",
        f"{PATH} WHERE all(x IN r WHERE x.w > rand())",
        f"{PATH} WHERE all(x IN [a, b] WHERE x.age < 2)",
        # Not known before the search.
        f"{PATH} WHERE all(x IN nodes(p) WHERE x.age <= b.age)",
        f"{PATH}-[s:R {{w: 5}}]->() WHERE all(x IN r WHERE x.w < s.w)",
        f"{ACYCLIC} WHERE all(x IN nodes(p) WHERE x.age <= b.age)",
        f"MATCH p = (a:P)-[:R*1..3]->(b) WHERE {INNER}",
        # Would need a recheck that has no place.
        f"{PATH} WHERE length(p) <> 2 AND {FAILING}",
        f"{PATH}-[:R*1..2]->() WHERE {FAILING}",
        f"{PATH}-[:R]->() WHERE {INNER}",
        f"{ACYCLIC} WHERE {FAILING}",
        f"{ACYCLIC} WHERE {INNER}",
        # About another path.
        f"MATCH q = (:P {{id: 1}})-[:R]->() {ACYCLIC} WHERE all(x IN nodes(coalesce(q, p)) WHERE x.id > 0)",
        # Applies after the selector.
        f"MATCH p = ANY SHORTEST (a:P {{id: 0}})-[:R]->{{1,3}}(b:P {{id: 4}}) WHERE {HOPS}",
        f"MATCH p = SHORTEST 2 GROUPS (a:P {{id: 0}})-[:R]->{{1,3}}(b) WHERE {HOPS}",
    ],
)
def test_other_conditions_stay_after_the_search(people, match):
    assert "conditions_to_hops" not in people.checked(f"{match} RETURN b.id").rules
