"""A relationship or list that is already bound matches exactly where a new variable would have had its value."""

import itertools

import pytest

from tests import campaigns

GRAPH = "CREATE ({n: 1})-[:R {k: 1}]->({n: 2})-[:R {k: 2}]->(c:C {n: 3})-[:S {k: 1}]->(c)"
ARROWS = ["-[{}]->", "<-[{}]-", "-[{}]-"]
LISTS = list(itertools.product(ARROWS, ARROWS, ["*2", "*0..1", ":R*", "* {k: 1}"]))


@campaigns.SAMPLED
@pytest.mark.parametrize(("first", "second", "detail"), campaigns.sample(LISTS, every=3))
def test_a_bound_list_matches_like_an_equal_new_one(agreed_rows, first, second, detail):
    start = f"MATCH (x){first.format('r*0..')}() MATCH (a)"
    end = "RETURN x.n, a.n, b.n, size(r) ORDER BY x.n, a.n, b.n, size(r)"
    expected = agreed_rows(GRAPH, f"{start}{second.format('s' + detail)}(b) WHERE s = r {end}")
    assert expected or (detail == "*2" and {first, second} == {"-[{}]->", "<-[{}]-"})
    assert agreed_rows(GRAPH, f"{start}{second.format('r' + detail)}(b) {end}") == expected


def test_a_list_matches_again_against_the_arrows(agreed_rows):
    assert agreed_rows(GRAPH, "MATCH (:C)<-[r:R*2]-() MATCH (c)<-[r*2]-(d) RETURN c.n, d.n") == [(3, 1)]


@pytest.mark.parametrize(("one", "other", "count"), [("r", "s", 6), ("r*", "s", 8), ("r*", "s*", 10)])
def test_bound_relationships_of_one_match_differ(agreed_rows, one, other, count):
    bound = f"MATCH ()-[{one}]->() MATCH ()-[{other}]->()"
    assert agreed_rows(GRAPH, f"{bound} MATCH ()-[{one}]->(), ()-[{other}]->() RETURN count(*)") == [(count,)]
