"""Physical plans by golden files: access paths, order and direction of expansion, barriers, folding."""

import pytest

from tests import campaigns
from tests.golden import DIRECTORY, check
from tests.memql.plan_cases import PlanCases


@campaigns.SAMPLED
@pytest.mark.parametrize(
    "name",
    [
        "access_paths",
        "barriers",
        "cycles",
        "eager_aggregation",
        "expansion_order",
        "factorised",
        "subtraction",
        "node_sets",
        "folding",
        "index_searches",
        "joins",
        "needless_checks",
        "optional_joins",
        "ordered_scans",
        "path_selectors",
        "range_joins",
        "reachability",
        "repetitions",
        "row_by_row",
        "by_names",
        "sharing",
        "subqueries",
        "type_scan",
    ],
)
def test_plans_are_those_of_the_golden_file(name):
    check(DIRECTORY / "plans" / f"{name}.txt", PlanCases(every=3).answer)
