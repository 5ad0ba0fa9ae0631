"""Run a statement on the engine, in all its variants, and on the reference interpreter."""

from contextlib import closing

from memoradb.fuzz.examine import MODES, examine
from memoradb.fuzz.oracles.engine import Bench
from memoradb.fuzz.strategies.queries import Query


def agreed_rows(graph: str, text: str, writes: bool = False) -> list[tuple]:
    """Return the rows of ``text`` on the graph that ``graph`` creates, after checking that the oracles agree."""
    query = Query(text, writes=writes)
    with closing(Bench(graph)) as bench:
        finding = examine(bench, query, set(MODES) - {"reopen", "past", "index"})
        assert finding is None, finding.text()
        return [tuple(row) for row in bench.database.execute(text).rows]
