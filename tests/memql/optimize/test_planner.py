"""Planning a statement again, for other estimates or another view."""

from contextlib import closing

import pytest
from msgspec.structs import replace

from memoradb.memql.explain.lines import physical_lines
from tests.memql.small_plans import PEOPLE, SmallPlans

BOUNDED = "MATCH p = (:P)-[:R*1..5]->(b) WHERE length(p) <= $k RETURN b"


@pytest.mark.parametrize(("pinned", "bounds"), [({"k": 2}, "*1..2"), ({}, "*1..5")])
def test_a_replanned_statement_builds_in_only_the_values_that_were_pinned_before(people, pinned, bounds):
    plan = replace(people.plan(BOUNDED, k=2), pinned=pinned)
    again = plan.replanned(people.db.snapshot(), {"k": 3}, {})
    assert any(bounds in line.details for line in physical_lines(again.root))


def test_a_variant_without_facts_is_estimated_from_the_planning_view_and_the_parameters():
    text, values = "MATCH (a:P)-[:IN]->(c:City) UNWIND $list AS i RETURN a, c, i", {"list": [0] * 1_000}
    with closing(SmallPlans(PEOPLE)) as plans:
        one, other = plans.plan(text, list=[]), plans.plan(text, list=[])
        plans.db.execute("CREATE ()-[:IN]->()")
        view = plans.db.snapshot()
        assert one.for_view(view, None, values).root.estimate.rows > 5_000
        with closing(SmallPlans(["CREATE ()-[:IN]->()"])) as tiny:
            assert other.for_view(view, tiny.db.snapshot(), values).root.estimate.rows < 5_000
