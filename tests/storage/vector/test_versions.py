"""Vector search sees the right versions: in the past, after a rollback and on replicas."""

from collections.abc import Iterator
from pathlib import Path

import numpy as np
import pytest

import memoradb
from memoradb.core.columnar.vector_columns import vector_column
from memoradb.storage.view import Element
from tests.cluster.replicas import Replicas
from tests.storage.internals import search_mode
from tests.storage.store.builds import finish_builds
from tests.storage.vector.indexes import definition, random_rows, small_graphs

ROWS = random_rows(400, 32, 1).tolist()
NEAREST = "MATCH (n:A) SEARCH n IN (VECTOR INDEX v FOR $q LIMIT 1) RETURN n.i"
CHANGES = (
    "MATCH (n:A {i: 0}) CREATE (:A {i: -1, e: n.e}) DELETE n",
    "MATCH (n:A) WHERE n.i > 0 SET n.e = $rows[400 - n.i]",
)
BEFORE, AFTER = [0, 1, 399], [-1, 399, 1]


@pytest.fixture
def db(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[memoradb.Database]:
    small_graphs(monkeypatch)
    monkeypatch.setattr("memoradb.storage.store.graph_store.RENEW_CHANGES", 1)
    with memoradb.open(tmp_path) as db:
        db.execute("CREATE VECTOR INDEX v FOR (n:A) ON (n.e) OPTIONS {indexConfig: {`vector.dimensions`: 32}}")
        db.execute("UNWIND range(0, 399) AS i CREATE (:A {i: i, e: $rows[i]})", {"rows": ROWS})
        finish_builds(db)
        assert search_mode(db.storage.store.indexes["v"]) == "hnsw"
        yield db


def nearest(reader, prefix: str = "") -> list[int]:
    return [reader.execute(prefix + NEAREST, {"q": ROWS[i]}).value() for i in BEFORE]


@pytest.mark.parametrize("is_checkpointed", [False, True])
def test_as_of_finds_replaced_and_deleted_vectors(db: memoradb.Database, tmp_path: Path, is_checkpointed: bool) -> None:
    then = f"AS OF TRANSACTION {db.execute('CREATE ()').summary.transaction} "
    if is_checkpointed:
        db.storage.checkpoint()
    for change in CHANGES:
        db.execute(change, {"rows": ROWS})
    finish_builds(db)
    assert (nearest(db, then), nearest(db)) == (BEFORE, AFTER)
    db.close()
    with memoradb.open(tmp_path) as reopened:
        assert (nearest(reopened, then), nearest(reopened)) == (BEFORE, AFTER)


@pytest.mark.parametrize("error", [MemoryError, RuntimeError])
def test_a_failing_graph_is_logged_once(db: memoradb.Database, monkeypatch, caplog, error: type[Exception]) -> None:
    def fail(*_: object) -> None:
        raise error

    monkeypatch.setattr("memoradb.storage.vector.segment.Segment.linked", fail)
    for change in (*CHANGES, CHANGES[1]):
        db.execute(change, {"rows": ROWS})
        finish_builds(db)
    assert nearest(db) == AFTER
    assert caplog.text.count("Building the graph of index `v` failed") == 1


def test_a_rollback_leaves_no_trace(db: memoradb.Database) -> None:
    transaction = db.transaction()
    for change in CHANGES:
        transaction.execute(change, {"rows": ROWS})
    assert (nearest(transaction), nearest(db)) == (AFTER, BEFORE)
    transaction.rollback()
    assert nearest(db) == BEFORE
    assert not db.storage.store.indexes["v"].verify(db.storage.store)


@pytest.mark.gate  # reclaiming memory must not change what an open transaction finds
@pytest.mark.usefixtures("manual_jobs")
def test_a_transaction_finds_deleted_vectors_after_memory_was_reclaimed() -> None:
    search = "MATCH (n:A) SEARCH n IN (VECTOR INDEX v FOR $q LIMIT 5) RETURN n.i"
    with memoradb.open() as db:
        db.execute("CREATE VECTOR INDEX v FOR (n:A) ON (n.e)")
        db.execute("UNWIND range(0, 49) AS i CREATE (:A {i: i, e: $rows[i]})", {"rows": ROWS[:50]})
        with db.begin() as reader, db.outside_transaction():
            expected = reader.execute(search, {"q": ROWS[0]}).rows
            assert len(expected) == 5
            db.execute("MATCH (n:A) DELETE n")
            db.storage.reclaimer.run()
            assert reader.execute(search, {"q": ROWS[0]}).rows == expected


def test_replicas_find_only_committed_vectors() -> None:
    def copying(row: int, slot: int):
        return lambda view: view.set_property(Element.NODE, np.array([slot]), "e", vector_column([ROWS[row]]))

    def found() -> list[list[int]]:
        views = [replica.engine.snapshot() for replica in group.up.values()]
        return [[view.vector_search("v", ROWS[i], 1).slots.item() for i in (7, 8)] for view in views]

    group = Replicas()
    group.elect(1).write(lambda view: view.create_index(definition("cosine", 32)))
    group[1].write(lambda view: view.create_nodes(len(ROWS), ["A"], {"e": vector_column(ROWS)}))
    group.settle()
    group.cut = {1}
    group[1].write(copying(7, 0))
    group.settle()
    assert found() == [[7, 8]] * 3
    group.elect(2).write(copying(8, 1))
    group.cut = set()
    group.restart(3)
    group.wait(5)
    assert found() == [[7, 1]] * 3
