"""Expensive statements check for cancellation between bounded chunks of work, and stop when cancelled.

The tests count checks relative to chunks of ``BOUND`` rows instead of measuring time. ``bench/served.py``
measures the latency.
"""

from collections.abc import Iterator

import pytest

import memoradb
from memoradb.core import paced
from memoradb.core.cancellation import Cancellation
from memoradb.core.clock import ManualClock
from memoradb.core.errors import Cancelled, DeadlineExceeded
from memoradb.memql.kernels import compile as compiled
from memoradb.memql.kernels import per_string
from memoradb.memql.session import Options

ROWS = 3_000
BOUND = 50

_LIST = f"WITH range(1, {ROWS}) AS xs"
_ROWS = f"UNWIND range(1, {ROWS}) AS x"

READS = {
    "a long list": f"{_LIST} UNWIND xs AS x RETURN sum(x)",
    "a comprehension": f"{_LIST} RETURN size([x IN xs WHERE x % 2 = 0 | x * 2])",
    "a quantifier": f"{_LIST} RETURN all(x IN xs WHERE x > 0)",
    "quantifiers of two rows": f"UNWIND [1, 2] AS i WITH i, range(i, {ROWS}) AS xs RETURN sum(size(xs)), "
    "collect(all(x IN xs WHERE x > 0))",
    "reduce": f"{_LIST} RETURN reduce(s = 0, x IN xs | s + x)",
    "a sort": f"{_ROWS} RETURN x ORDER BY x * 7 % 101 SKIP {ROWS - 1}",
    "a sort of lists": f"{_ROWS} RETURN x ORDER BY [x % 7, x] SKIP {ROWS - 1}",
    "groups": f"{_ROWS} WITH x % 700 AS k, count(*) AS n RETURN max(n)",
    "distinct": f"{_ROWS} WITH DISTINCT x % 700 AS k RETURN count(k)",
    "collect": f"{_ROWS} WITH x % 7 AS k, collect(x) AS xs RETURN max(size(xs))",
    "functions of strings": f"{_ROWS} RETURN count(toUpper(reverse(toString(x))))",
    "strings of the graph": "MATCH (a:Fan) WHERE a.name CONTAINS '7' RETURN count(*)",
    "a hub": "MATCH (h:Hub)<--(a) WHERE a.x > 0 RETURN count(*)",
    "a hub and back": "MATCH (h:Hub)<-[r]-(a)-[s]->(b) WHERE a.x + b.x >= 0 RETURN count(*)",
    "a join": "MATCH (a:Fan), (b:Fan) WHERE a.x = b.y RETURN count(*)",
    "an optional match": "MATCH (a:Fan) OPTIONAL MATCH (a)-->(b) WHERE a.x = b.x RETURN count(b)",
    "trails": "MATCH (h:Hub)<-[r*1..2]-(a) RETURN max(size(r) + a.x)",
}
WRITES = {
    "create": f"{_ROWS} CREATE (:Made {{x: x}})",
    "merge": f"{_ROWS} MERGE (:Made {{x: x % 500}})",
    "set": "MATCH (a:Fan) SET a.z = a.x",
    "delete": "MATCH (a:Fan) DETACH DELETE a",
}


class Looks(Cancellation):
    """Counts cancellation checks and cancels the statement at check number ``at``."""

    def __init__(self, at: int = 0) -> None:
        super().__init__(ManualClock())
        self.count = 0
        self._at = at

    def check(self) -> None:
        self.count += 1
        if self.count == self._at:
            self.cancel()
        super().check()


@pytest.fixture(scope="module")
def database() -> Iterator[memoradb.Database]:
    with memoradb.open(None) as opened:
        opened.execute(
            f"CREATE (h:Hub {{x: 0}}) WITH h UNWIND range(1, {ROWS}) AS x "
            "CREATE (h)<-[:LIKES]-(:Fan {x: x, y: x * 7, name: 'fan ' + toString(x)})"
        )
        yield opened


@pytest.fixture(autouse=True)
def small_pieces(monkeypatch: pytest.MonkeyPatch) -> None:
    """Shrink the chunk sizes that do not follow the batch size."""
    monkeypatch.setattr(compiled, "CHECKED_ROWS", BOUND)
    monkeypatch.setattr(paced, "STEP_VALUES", BOUND)
    monkeypatch.setattr(per_string, "RUN_STRINGS", BOUND)


@pytest.mark.parametrize("name", READS | WRITES)
def test_a_statement_looks_between_bounded_pieces(name: str, database: memoradb.Database):
    looks = Looks()
    options = Options(batch_rows=BOUND, cancellation=looks)
    with database.storage.begin() as transaction:
        database.query_engine.execute((READS | WRITES)[name], transaction=transaction, options=options)
        transaction.rollback()
    assert looks.count >= ROWS // BOUND


@pytest.mark.parametrize("name", READS | WRITES)
def test_a_statement_ends_at_the_look_that_finds_it_cancelled(name: str, database: memoradb.Database):
    before = database.execute("MATCH (n) RETURN count(n), sum(n.z), count { ()-->() }").rows
    for at in (1, 7, ROWS // BOUND):
        looks = Looks(at)
        with pytest.raises(Cancelled):
            database.execute((READS | WRITES)[name], options=Options(batch_rows=BOUND, cancellation=looks))
        assert looks.count == at, "it went on"
    assert database.execute("MATCH (n) RETURN count(n), sum(n.z), count { ()-->() }").rows == before


def test_a_deadline_ends_a_statement_as_a_cancellation_does(database: memoradb.Database):
    clock = ManualClock()
    cancellation = Cancellation(clock, clock.monotonic_ns() + 1)
    clock.advance(2)
    with pytest.raises(DeadlineExceeded):
        database.execute(READS["a long list"], options=Options(cancellation=cancellation))
