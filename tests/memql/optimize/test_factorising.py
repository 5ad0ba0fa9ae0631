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
