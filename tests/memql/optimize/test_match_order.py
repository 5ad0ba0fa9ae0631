"""A predicate that may fail sees only complete matches, also when a part of the pattern is folded."""

from contextlib import closing

import pytest

from memoradb.core.errors import DivisionByZero
from tests.memql.small_plans import SmallPlans

GRAPH = (
    "UNWIND range(0, 9) AS y CREATE (:C {y: y})",
    "MATCH (c:C) WHERE c.y > 0 UNWIND range(1, 30) AS i CREATE (c)-[:S]->(:B)-[:T]->()",
)


@pytest.mark.parametrize("start", ["", "UNWIND range(1, 20) AS k", "MATCH (k:C)"])
@pytest.mark.parametrize("condition", ["6 / (c.y - $y) > 0", "c.y < 8 AND 6 / (c.y - $y) > 0 AND 7 / (c.y - $y) > 0"])
def test_a_predicate_fails_only_for_a_node_that_has_the_folded_part(start, condition):
    text = f"{start} MATCH (c:C)-[:S]->(:B)-[:T]->() WHERE {condition} RETURN {'k, ' * bool(start)} c.y, count(*)"
    with closing(SmallPlans(GRAPH)) as plans:
        assert "fold_patterns" in plans.checked(text, y=0).rules
        with pytest.raises(DivisionByZero):
            plans.db.execute(text, {"y": 1})
