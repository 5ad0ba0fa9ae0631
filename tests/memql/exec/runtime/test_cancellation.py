"""Expensive statements check for cancellation between bounded chunks of work, and stop when cancelled.

The tests count checks relative to chunks of ``BOUND`` rows instead of measuring time. ``bench/served/run.py``
measures the latency.
"""

import itertools
import random
import tracemalloc
from collections.abc import Iterator

import pytest

import memoradb
from memoradb.core.clock import ManualClock
from memoradb.core.concurrency.cancellation import Cancellation, StepTimer
from memoradb.core.errors import Cancelled, DeadlineExceeded, QueryMemoryExceeded
from memoradb.core.ram import footprint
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
    monkeypatch.setattr(footprint, "ITEMS", BOUND)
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


@pytest.mark.parametrize(
    "text",
    [
        f"{_ROWS} RETURN x ORDER BY toString(x)",
        f"{_ROWS} RETURN x ORDER BY [x % 7, x] LIMIT 5",
        f"{_ROWS} RETURN DISTINCT [x]",
        f"{_ROWS} RETURN max([x])",
        f"{_ROWS} RETURN x % 2, percentileDisc(CASE x % 3 WHEN 0 THEN x ELSE x + 0.5 END, 0.5)",
        f"{_ROWS} RETURN stDev(CASE x % 3 WHEN 0 THEN x ELSE x + 0.5 END)",
        f"{_ROWS} RETURN toInteger(sqrt(x)), stDev(x)",
        f"{_ROWS} RETURN sum(DISTINCT CASE x % 2 WHEN 0 THEN x ELSE x + 0.5 END)",
        "MATCH (a:Fan) RETURN collect(a)",
        "MATCH (a:Fan)-->(h) SET h += {x: h.x + a.x}",
        "MATCH (a:Fan)-->(h) SET h.x = h.x + a.x",
        "CALL db.changes(null) YIELD kind RETURN count(*)",
    ],
)
def test_work_within_one_batch_can_be_cancelled(text: str, database: memoradb.Database):
    database.query_engine.prepare(text, database.storage.snapshot())  # planning has checks of its own
    with pytest.raises(Cancelled):
        database.execute(text, options=Options(cancellation=Looks(20)))


_BILLIONS = "MATCH (h:Hub)<--() MATCH (h)<--() MATCH (h)<--()"


@pytest.mark.parametrize(
    "text",
    [
        f"{_BILLIONS} RETURN h.x",
        f"{_BILLIONS} RETURN collect(h.x)[0]",
        f"RETURN COLLECT {{ {_BILLIONS} RETURN h.x }}[0]",
        "MATCH (a:Fan) RETURN a",
        "MATCH (a:Fan) RETURN collect(a)",
    ],
)
def test_repeated_rows_and_returned_elements_count_as_memory(text: str, database: memoradb.Database):
    with pytest.raises(QueryMemoryExceeded):
        database.execute(text, options=Options(memory_bytes_max=1 << 20))


def test_an_endless_procedure_meets_both_limits():
    with memoradb.open(None) as database:
        database.register_procedure("endless", [], [("n", "INTEGER")], lambda: ({"n": n} for n in itertools.count()))
        with pytest.raises(QueryMemoryExceeded):
            database.execute("CALL endless()", options=Options(memory_bytes_max=1 << 20))
        with pytest.raises(Cancelled):
            database.execute("CALL endless()", options=Options(cancellation=Looks(50)))


def test_a_kept_error_does_not_keep_the_statements_memory(database: memoradb.Database):
    tracemalloc.start()
    try:
        with pytest.raises(QueryMemoryExceeded) as kept:
            database.execute(f"{_BILLIONS} RETURN collect(h.x)[0]", options=Options(memory_bytes_max=16 << 20))
        assert kept.value and tracemalloc.get_traced_memory()[0] < 4 << 20
    finally:
        tracemalloc.stop()


def test_a_long_collected_list_is_whole_for_all_its_readers(database: memoradb.Database):
    text = "UNWIND range(1, 140000) AS x WITH collect(x) AS a UNWIND a AS y RETURN collect(y + a[-1])"
    assert database.execute(text).rows[0][0] == list(range(140_001, 280_001))


def test_wide_rows_are_expanded_in_smaller_chunks(database: memoradb.Database):
    def checks(width: int) -> int:
        names, looks = [f"c{i}" for i in range(width)], Looks()
        unwinds = " ".join(f"UNWIND [h.x] AS {name}" for name in names)
        query = f"MATCH (h:Hub) {unwinds} WITH * SKIP 0 MATCH (h)<--(a) RETURN a.x, {', '.join(names)}"
        for _ in range(6):  # until the plan is cached and no longer revised
            looks = Looks()
            assert len(database.execute(query, options=Options(batch_rows=BOUND, cancellation=looks)).rows) == ROWS
        return looks.count

    assert checks(16) > 1.5 * checks(14)


class SlowSteps(Cancellation):
    """Reports random times for a statement's steps, so that they get many different sizes."""

    checks = 0
    step_timer = None

    def __init__(self, seed=None):
        super().__init__(None)
        self._random = random.Random(seed)
        self.step_timer = None if seed is None else StepTimer()

    def check(self):
        self.checks += 1
        if self.step_timer is not None:
            self.step_timer.longest_ns = self._random.choice((0, 10**9, 10**9))


@pytest.mark.parametrize(
    "tail",
    [
        "RETURN sum(x)",
        "RETURN x ORDER BY -x SKIP 19990",
        "RETURN x ORDER BY CASE x % 2 WHEN 0 THEN x ELSE toString(x) END SKIP 19990",
        "RETURN x % 5, count(DISTINCT x % 1000), collect(x)[-3..]",
        "RETURN sum(COUNT { UNWIND [x, x] AS y RETURN y })",
        "MATCH (a:N {no: x % 50})-[:R*1..2]->(b) RETURN b.no, count(*) ORDER BY b.no",
        "MERGE (a:N {no: x % 80}) SET a.total = coalesce(a.total, 0) + x RETURN count(DISTINCT a), sum(a.total)",
    ],
)
def test_rows_do_not_depend_on_the_size_of_the_steps(tail):
    def run(token):
        with memoradb.open() as database:
            database.execute("UNWIND range(0, 49) AS no CREATE (:N {no: no})")
            database.execute("MATCH (a:N), (b:N) WHERE (a.no + 1) % 25 = b.no % 25 CREATE (a)-[:R]->(b)")
            text = f"UNWIND range(1, 20000) AS x {tail}"
            return [database.execute(text, options=Options(cancellation=token)).rows for _ in range(3)]

    alone, contended = SlowSteps(), SlowSteps(seed=tail)
    assert run(contended) == run(alone)
    assert contended.checks > alone.checks
