"""A planner for which eager aggregation pays even on a tiny graph."""

from contextlib import closing

import pytest

from memoradb.fuzz.oracles.metamorphic import EAGER_COSTS, EAGER_RIVALS
from tests.memql.small_plans import PEOPLE, SmallPlans


@pytest.fixture(scope="module")
def eager():
    with closing(
        SmallPlans(
            PEOPLE, EAGER_COSTS, (*EAGER_RIVALS, "hash_join", "shared_hops", "memoize", "outer_join", "fold_patterns")
        )
    ) as plans:
        yield plans
