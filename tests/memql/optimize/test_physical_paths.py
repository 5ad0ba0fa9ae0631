"""The operator that a repeated relationship gets, and the columns that it binds."""

import pytest

START = "(a:P {id: 0})"
PAIRS = "(()-[r:R]->()-[:R]->())"
ENDS = "MATCH (a:P {id: 0}), (b:P {id: 5})"


@pytest.mark.parametrize(
    ("text", "name", "target"),
    [
        (f"MATCH {START}-[:R*1..4]->(b) RETURN b", "VarLengthExpand", "b"),
        (f"MATCH {START}-[:R*1..4]->(b) RETURN a", "VarLengthExpand", None),
        (f"MATCH {START}-[:R*1..7]->(a) RETURN 1", "VarLengthExpand", "a"),
        (f"MATCH {START}-[:R*1..4]->(b) RETURN DISTINCT b", "Reach", "b"),
        (f"MATCH {START}-[:R*1..4]->(b) RETURN DISTINCT a", "Reach", None),
        (f"MATCH {START}-[r:R*1..4]->(b) RETURN DISTINCT size(r)", "Reach", "b"),
        (f"MATCH ANY SHORTEST {START}-[:R]->+(b) RETURN a", "Reach", "b"),
    ],
)
def test_a_repetition_binds_its_target_only_if_that_tells_rows_apart(people, text, name, target):
    assert people.operator(name, text).target == target
    assert ("reachability" in people.checked(text).rules) == ("DISTINCT" in text)


def test_a_repetition_lists_its_hops_if_a_later_one_must_avoid_them(people):
    plan = people.physical(f"MATCH {START}-[:R*1..3]->(b)<-[:R*1..3]-(c) RETURN DISTINCT b, c")
    assert "VarLengthExpand" in plan and "Reach" in plan


@pytest.mark.parametrize(
    ("condition", "ids"),
    [
        ("", [0, 2, 4]),
        ("WHERE r.w <> 3", [0, 1, 3, 4]),
    ],
)
def test_a_shortest_path_that_is_read_is_searched_with_its_hop_condition(people, condition, ids):
    text = (
        f"MATCH {START}, (b:P {{id: 4}}) MATCH p = ANY SHORTEST (a)-[r:R {condition}]->+(b) "
        "RETURN [n IN nodes(p) | n.id]"
    )
    assert people.db.execute(text).rows == [(ids,)]


@pytest.mark.parametrize(
    ("match", "disabled", "is_bidirectional"),
    [
        (ENDS, (), True),
        (ENDS, ("bidirectional_selector",), False),
        (f"MATCH {START}", (), False),
    ],
)
def test_a_search_starts_at_both_ends_if_they_are_known(people, match, disabled, is_bidirectional):
    text = f"{match} MATCH p = ANY SHORTEST (a)-[:R]->+(b) RETURN p"
    assert people.operator("PathSearch", text, disabled).bidirectional == is_bidirectional


@pytest.mark.parametrize(
    ("pattern", "item", "suffices"),
    [
        (f"{START}{PAIRS}{{1,3}}(b)", "b", True),
        (f"{START}{PAIRS}{{1,2}}(b)", "b", False),
        (f"{START}{PAIRS}{{1,3}}(b)", "b, r", False),
        (f"SHORTEST 2 {START}{PAIRS}{{1,3}}(b)", "b", False),
        (f"({START}{PAIRS}{{1,3}}(b) WHERE size(r) <> 2)", "b", False),
    ],
)
def test_one_path_to_each_end_suffices_for_a_long_search_that_is_read_as_a_set(people, pattern, item, suffices):
    assert ("reachability" in people.checked(f"MATCH {pattern} RETURN DISTINCT {item}").rules) == suffices
