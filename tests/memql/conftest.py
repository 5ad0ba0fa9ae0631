"""Fixtures that run a statement on the engine and on the reference interpreter, or plan it on a small graph."""

from contextlib import ExitStack, closing, nullcontext
from functools import cache

import pytest

from memoradb.fuzz.examine import MODES, examine
from memoradb.fuzz.oracles.engine import Bench
from memoradb.fuzz.strategies.queries import Query
from tests.memql.small_plans import PEOPLE, SmallPlans


@pytest.fixture(scope="module")
def agreed_rows():
    """A function that returns the rows of ``text`` on the graph that ``graph`` creates, if the oracles agree.

    The reads of a module share each graph, so that it is built and exported once.
    """
    with ExitStack() as benches:

        @cache
        def shared(graph: str) -> Bench:
            return benches.enter_context(closing(Bench(graph)))

        def rows(graph: str, text: str, writes: bool = False) -> list[tuple]:
            with closing(Bench(graph)) if writes else nullcontext(shared(graph)) as bench:
                finding = examine(bench, Query(text, writes=writes), set(MODES) - {"reopen", "past", "index"})
                assert finding is None, finding.text()
                return [tuple(row) for row in bench.database.execute(text).rows]

        yield rows


@pytest.fixture(scope="module")
def people():
    """Plans statements on the graph ``PEOPLE``, which no test may change."""
    with closing(SmallPlans(PEOPLE)) as plans:
        yield plans
