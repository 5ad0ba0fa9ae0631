"""Which repetitions a factorised aggregation can count."""

from contextlib import closing

import pytest

from memoradb.fuzz.oracles.metamorphic import EAGER_COSTS
from tests.memql.small_plans import PEOPLE, SmallPlans


@pytest.fixture(scope="module")
def plans():
    with closing(SmallPlans(PEOPLE, EAGER_COSTS)) as plans:
        yield plans


@pytest.mark.parametrize(
    ("pattern", "item", "is_factorised"),
    [
        ("(a:P)-[:R*1..2]->(b)", "sum(b.id)", True),
        ("(a:P)-[:R*1..2 {w: 3}]->(b)", "sum(b.id)", False),
        ("ANY SHORTEST (a:P)-[:R]->{1,2}(b)", "sum(b.id)", False),
        ("(a:P)-[r:R*1..2]->(b)", "sum(size(r))", False),
    ],
)
def test_only_a_short_repetition_of_unconditional_unread_hops_is_factorised(plans, pattern, item, is_factorised):
    assert ("factorised_aggregation" in plans.checked(f"MATCH {pattern} RETURN a.age, {item}").rules) == is_factorised


@pytest.mark.parametrize("others", [0, 500])
def test_the_relationships_of_other_labels_do_not_count_as_those_of_the_selected_nodes(others):
    setup = (
        """UNWIND range(0, 1) AS id CREATE (country:Country {id: id})
        WITH country UNWIND range(1, 200) AS id CREATE (city:City {id: id})-[:IN]->(country)
        WITH city UNWIND range(1, 100) AS age CREATE (:Person {age: age})-[:LIVES_IN]->(city)""",
        f"UNWIND range(1, {others}) AS i CREATE (n:Other) WITH n UNWIND range(1, 500) AS j CREATE (n)-[:R]->(n)",
    )
    text = "MATCH (p:Person)-[:LIVES_IN]->(c:City)-[*1..2]->(:Country {id: 0}) RETURN c.id, avg(p.age)"
    with closing(SmallPlans(setup)) as plans:
        assert "factorised_aggregation" in plans.plan(text).rules
