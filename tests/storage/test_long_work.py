"""Long storage work can be stopped, lets writers go on, and is not repeated by recovery."""

from collections.abc import Iterator
from itertools import count
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from memoradb.core.clock import ManualClock
from memoradb.core.columnar.columns import ListColumn
from memoradb.core.concurrency import sections
from memoradb.core.errors import Cancelled, ConstraintError
from memoradb.database import Database, open_here
from memoradb.memql.options import Options
from memoradb.storage.engine import Engine
from memoradb.storage.index.populating import PopulatingIndex
from memoradb.storage.transactions import commit_pipeline
from memoradb.storage.vector.vector_index import VectorIndex
from memoradb.storage.view import Element, IndexDefinition, IndexKind
from tests.memql.meanwhile import Hook, elsewhere
from tests.storage.commits import write
from tests.storage.killed import copy_as_if_killed
from tests.storage.store.builds import Gate

ADD = "UNWIND range($a, $a + 99) AS i CREATE (:P {a: i, t: 'word ' + i, p: point({x: i, y: 1}), e: [1.0, i / 7.0]})"
CHANGES = [
    "MATCH (n:P {a: 1}) SET n.a = -1, n.t = 'new', n.p = point({x: 0, y: 0}), n.e = [3.0, 1.0]",
    "MATCH (n:P {a: 2}) DELETE n",
    "MATCH (n:P {a: 3}) REMOVE n:P",
    "CREATE (:P)",
]
LARGE_CHANGE = "MATCH (n:P) SET n.a = n.a + 1, n.t = n.t + '!', n.p = point({x: n.a, y: 2}), n.e = [2.0, n.a / 3.0]"
INDEXES = [
    "CREATE INDEX i FOR (n:P) ON (n.a)",
    "CREATE INDEX i FOR (n:P) ON (n.a, n.t)",
    "CREATE TEXT INDEX i FOR (n:P) ON (n.t)",
    "CREATE POINT INDEX i FOR (n:P) ON (n.p)",
    "CREATE FULLTEXT INDEX i FOR (n:P) ON EACH [n.t]",
    "CREATE VECTOR INDEX i FOR (n:P) ON (n.e) OPTIONS {indexConfig: {`vector.dimensions`: 2}}",
]
UNIQUE = "CREATE CONSTRAINT i FOR (n:P) REQUIRE n.t IS UNIQUE"


@pytest.fixture
def db(tmp_path: Path) -> Iterator[Database]:
    with open_here(str(tmp_path / "db"), durability="relaxed", clock=ManualClock()) as database:
        for start in range(0, 1_200, 100):
            database.execute(ADD, {"a": start})
        yield database


def problems(db: Database) -> list[str]:
    index = db.storage.store.indexes["i"]
    assert index.state.is_online
    return index.verify(db.storage.store)


def cancelled_ever_later(db: Database, text: str) -> tuple[int, list[Any]]:
    """Cancel a statement at later and later checks until it ends. Return its number of checks and its rows."""
    checks = limit = 0

    def check() -> None:
        nonlocal checks
        checks += 1
        if checks > limit:
            raise Cancelled("Stop.")

    while True:
        try:
            rows = [list(row) for row in db.execute(text, options=Options(cancellation=Hook(check)))]
            return checks, rows
        except Cancelled:
            checks, limit = 0, limit + 1 + limit // 4


@pytest.mark.parametrize("text", [*INDEXES, UNIQUE])
def test_a_cancelled_build_or_commit_leaves_no_trace(db: Database, text: str) -> None:
    cancelled_ever_later(db, text)
    cancelled_ever_later(db, ADD.replace("$a", "5000"))
    cancelled_ever_later(db, LARGE_CHANGE)
    assert db.storage.failure is None and not problems(db) and db.snapshot().node_count() == 1_300
    assert db.execute("MATCH (n:P) WHERE n.t = 'word ' + (n.a - 1) + '!' RETURN count(*)").value() == 1_300


def test_replay_search_and_checkpoints_can_be_cancelled_and_repeated(db: Database) -> None:
    assert cancelled_ever_later(db, INDEXES[4])[0] > 1_000
    for number in (2, 11, 2, 12):
        assert cancelled_ever_later(db, f"AS OF TRANSACTION {number} MATCH (n) RETURN count(n.t)")[1] == [
            [100 * number]
        ]
    prefixes = " ".join(f"{number}*" for number in (1, *range(100, 200)))
    search = f"CALL db.index.fulltext.queryNodes('i', '{prefixes}') YIELD node RETURN count(*)"
    checks, rows = cancelled_ever_later(db, search)
    assert checks > 311 and rows == [[311]]
    assert cancelled_ever_later(db, "CALL db.checkpoint()")[0] > 0 and not problems(db)


def test_a_paused_replay_blocks_no_other(db: Database) -> None:
    seen: list[int] = []

    def read() -> None:
        if db.storage.history._replays._running:
            seen.append(elsewhere(db.storage.history.at, 3).node_count())

    db.execute("AS OF TRANSACTION 11 MATCH (n) RETURN count(n)", options=Options(cancellation=Hook(read)))
    assert len(seen) > 11 and set(seen) == {300}


@pytest.mark.parametrize("text", [*INDEXES, UNIQUE])
def test_an_index_built_before_its_commit_includes_concurrent_commits(db: Database, text: str) -> None:
    with db.begin() as tx:
        tx.execute(text)
        for change in (*CHANGES, ADD):
            db.execute(change, {"a": 5_000})
    assert not problems(db)


@pytest.mark.parametrize("text", [UNIQUE, "CREATE CONSTRAINT FOR (n:P) REQUIRE n.a IS NOT NULL"])
def test_a_new_constraint_is_checked_against_concurrent_commits(db: Database, text: str) -> None:
    tx = db.begin()
    tx.execute(text)
    db.execute("CREATE (:P {t: 'word 5'})")
    with pytest.raises(ConstraintError):
        tx.commit()


@pytest.mark.parametrize("text", INDEXES)
def test_no_writer_outruns_a_background_build(db: Database, text: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("memoradb.storage.store.index_builder.CATCH_UP", 20)
    gate, catch_up, starts = Gate(db.storage), PopulatingIndex.catch_up, count(10_000, 100)

    def beside_a_writer(index: PopulatingIndex, *arguments: int) -> None:
        sections.outside(db.execute, ADD, {"a": next(starts)})
        catch_up(index, *arguments)

    monkeypatch.setattr(PopulatingIndex, "catch_up", beside_a_writer)
    db.execute(text)
    for change in (ADD, *CHANGES):
        db.execute(change, {"a": 5_000})
    gate.opened.set()
    db.execute("CALL db.awaitIndexes(60)")
    assert next(starts) == 10_600 and not problems(db)


@pytest.mark.parametrize("text", INDEXES)
def test_a_background_build_includes_large_changes(db: Database, text: str, monkeypatch: pytest.MonkeyPatch) -> None:
    gate = Gate(db.storage)
    monkeypatch.setattr("memoradb.storage.index.populating.ROWS", 500)
    db.execute(text)
    assert isinstance(db.storage.store.indexes["i"], PopulatingIndex)
    for change in (LARGE_CHANGE, "MATCH (n:P) WHERE n.a % 3 = 0 DELETE n", *CHANGES):
        db.execute(change)
    gate.opened.set()
    db.execute("CALL db.awaitIndexes(60)")
    assert not problems(db)


@pytest.mark.parametrize("similarity", ["cosine", "euclidean"])
def test_vectors_added_together_equal_those_added_singly(similarity: str) -> None:
    options = (("dimensions", 37), ("similarity", similarity))
    definition = IndexDefinition("i", IndexKind.VECTOR, Element.NODE, ("P",), ("e",), options)
    values = [None, "x", [1.0], [0] * 37, [np.nan] * 37, *np.random.default_rng(1).normal(size=(500, 37)).tolist()]
    together, singly = VectorIndex(definition), VectorIndex(definition)
    together.add(np.arange(len(values)), [ListColumn(values)], 1)
    for slot, value in enumerate(values):
        singly.replace(slot, None, [value], 1)
    assert together.contents() == singly.contents()


def test_a_checkpoint_is_due_by_the_cost_of_replay(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    clock, apply = ManualClock(), commit_pipeline.apply
    monkeypatch.setattr(commit_pipeline, "apply", lambda *arguments: (clock.advance(400_000_000), apply(*arguments)))
    engine = Engine.open(str(tmp_path), clock=clock, background=False)
    for commits in range(1, 8):
        write(engine)
        assert engine.metrics()["checkpoints"] == commits // 3
    assert engine.checkpointer is not None
    engine.checkpoint()
    engine.checkpointer.index_built()
    assert engine.checkpointer.due() and engine.checkpointer.checkpoint() and not engine.checkpointer.due()
    engine.close()


def test_checkpoints_come_early_but_spaced_if_a_takeover_is_expected(tmp_path: Path) -> None:
    clock = ManualClock(10**18)
    engine = Engine.open(str(tmp_path), clock=clock, background=False)
    assert engine.checkpointer is not None
    engine.checkpointer.expect_takeover()
    for seconds in range(20):
        engine.checkpointer.add_replay(60_000_000)
        write(engine)
        assert engine.metrics()["checkpoints"] == 1 + seconds // 9
        clock.advance(10**9)
    engine.close()


def test_recovery_reports_its_progress(db: Database, tmp_path: Path) -> None:
    copy = str(copy_as_if_killed(tmp_path / "db", tmp_path / "copy"))
    reports: list[float] = []
    for _ in range(2):  # the second time, there is nothing to replay
        open_here(copy, progress=lambda done, total: reports.append(done / total)).close()
    assert reports == sorted(reports) and (reports[0], reports[-1], len(reports)) == (0, 1, 13) and reports[-2] > 0.8
