"""Online index builds do not block writers, miss no change, and are not queried until complete."""

from __future__ import annotations

import threading
from collections.abc import Iterator
from pathlib import Path

import numpy as np
import pytest

import memoradb
from memoradb.core.columnar.columns import ListColumn
from memoradb.core.concurrency import sections
from memoradb.core.errors import DeadlineExceeded, SchemaError
from memoradb.core.numeric.hnsw import Usearch
from memoradb.storage.disk.vfs_memory import MemoryVfs
from memoradb.storage.engine import Engine
from memoradb.storage.index.condition import Keys, TextMatch
from memoradb.storage.index.populating import PopulatingIndex
from memoradb.storage.vector.vector_index import VectorIndex
from memoradb.storage.view import Element, IndexDefinition, IndexKind
from tests.storage.internals import search_mode, segments_of
from tests.storage.killed import copy_as_if_killed
from tests.storage.store.builds import Gate, finish_builds
from tests.storage.vector.indexes import link_from

COUNT = 10_000


@pytest.fixture
def database() -> Iterator[memoradb.Database]:
    database = memoradb.open(None)
    database.execute(f"UNWIND range(1, {COUNT}) AS i CREATE (:P {{a: i, t: 'number ' + toString(i)}})")
    yield database
    database.close()


def rows(database: memoradb.Database, text: str) -> list[list[object]]:
    return [list(row) for row in database.execute(text)]


def state(database: memoradb.Database) -> list[list[object]]:
    return rows(database, "SHOW INDEXES YIELD name, state, populationPercent RETURN name, state, populationPercent")


def test_writers_go_on_while_an_index_is_built_and_what_they_write_is_in_it(database: memoradb.Database) -> None:
    gate = Gate(database.storage)
    for statement in (
        "CREATE INDEX plain FOR (n:P) ON (n.a)",
        "CREATE INDEX both FOR (n:P) ON (n.a, n.t)",
        "CREATE TEXT INDEX letters FOR (n:P) ON (n.t)",
        "CREATE FULLTEXT INDEX words FOR (n:P) ON EACH [n.t]",
    ):
        database.execute(statement)
    assert gate.reached.wait(30)
    assert {name for name, *_ in state(database)} == {"plain", "both", "letters", "words"}
    assert {s for _, s, _ in state(database)} == {"POPULATING"}
    plan = database.query_engine.prepare("MATCH (n:P {a: 7}) RETURN n", database.storage.snapshot()).plan
    assert "Index" not in repr(plan.root)
    database.execute("MATCH (n:P {a: 7}) SET n.a = -7, n.t = 'renamed'")
    database.execute("CREATE (:P {a: -8, t: 'came later'})")
    database.execute("MATCH (n:P {a: 9}) DELETE n")
    database.execute("MATCH (n:P {a: 10}) REMOVE n:P")
    with pytest.raises(SchemaError, match="still being built"):
        database.execute("CALL db.index.fulltext.queryNodes('words', 'renamed')")
    with pytest.raises(DeadlineExceeded, match="`plain` is still being built"):
        database.execute("CALL db.awaitIndex('plain', 0)")
    gate.opened.set()
    database.execute("CALL db.awaitIndexes(60)")
    assert {(s, p) for _, s, p in state(database)} == {("ONLINE", 100.0)}
    engine = database.storage
    for index in engine.store.indexes.values():
        assert index.verify(engine.store) == []
    assert rows(database, "MATCH (n:P {a: -7}) RETURN n.t") == [["renamed"]]
    assert rows(database, "MATCH (n:P) WHERE n.a IN [7, 9, 10, -8] RETURN n.t") == [["came later"]]
    assert rows(database, "MATCH (n:P) WHERE n.t CONTAINS 'ame' RETURN count(*)") == [[2]]
    assert rows(database, "CALL db.index.fulltext.queryNodes('words', 'renamed') YIELD node RETURN node.a") == [[-7]]


def test_a_snapshot_from_before_never_meets_the_index_and_one_from_after_does(database: memoradb.Database) -> None:
    gate = Gate(database.storage)
    database.execute("CREATE INDEX plain FOR (n:P) ON (n.a)")
    before = database.storage.snapshot()
    gate.opened.set()
    database.execute("CALL db.awaitIndexes()")
    assert not before.index_state("plain").is_online
    after = database.storage.snapshot()
    assert after.index_state("plain").is_online and after.schema_version > before.schema_version
    assert len(after.index_search("plain", Keys((5,)))) == 1


def test_a_worn_vector_graph_is_renewed_while_others_write(monkeypatch: pytest.MonkeyPatch) -> None:
    link_from(monkeypatch, 1_000)
    with memoradb.open(None) as db:
        db.execute("UNWIND range(1, 1500) AS i CREATE (:M {i: i, e: [sin(i), cos(i), i % 7]})")
        db.execute("CREATE VECTOR INDEX v FOR (m:M) ON (m.e) OPTIONS {indexConfig: {`vector.dimensions`: 3}}")
        finish_builds(db)
        index = db.storage.store.indexes["v"]
        assert isinstance(index, VectorIndex) and search_mode(index) == "hnsw"
        (worn,) = segments_of(index)
        db.execute("MATCH (m:M) SET m.e = [cos(m.i), m.i % 5, sin(m.i)]")
        finish_builds(db)
        (renewed,) = segments_of(index)
        assert search_mode(index) == "hnsw" and renewed.graph is not worn.graph and len(renewed.rows) == 1_500


VECTOR_INDEX = "CREATE VECTOR INDEX v FOR (n:P) ON (n.e) OPTIONS {indexConfig: {`vector.dimensions`: 3}}"
NEAREST = "CALL db.index.vector.queryNodes('v', 1, [sin($i), cos($i), $i % 7]) YIELD node RETURN node.i"
CREATE = "UNWIND $all AS i CREATE (:P {i: i, t: toString(i), e: [sin(i), cos(i), i % 7]})"


def test_single_vectors_get_a_graph_that_is_kept(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    link_from(monkeypatch, 200)
    with memoradb.open(tmp_path) as db:
        db.execute(VECTOR_INDEX)
        for i in range(520):
            db.execute(CREATE, {"all": [i]})
        finish_builds(db)
    monkeypatch.delattr(Usearch, "add")
    with memoradb.open(tmp_path) as db:
        index = db.storage.store.indexes["v"]
        assert isinstance(index, VectorIndex) and search_mode(index) == "hnsw"
        assert db.execute(NEAREST, {"i": 77}).value() == 77 and index.verify(db.storage.store) == []


def test_nothing_waits_for_a_graph(monkeypatch: pytest.MonkeyPatch) -> None:
    link_from(monkeypatch, 200)
    with memoradb.open(None) as db:
        builder, reached, calls = db.storage.store.builder, threading.Event(), []
        assert builder is not None
        monkeypatch.setattr(Usearch, "add", lambda *_: (reached.set(), calls.append(builder._stopping.wait(30))))
        db.execute(VECTOR_INDEX)
        db.execute(CREATE, {"all": list(range(600))})
        assert reached.wait(30)
        db.execute(CREATE, {"all": list(range(600, 900))})
        db.execute("CALL db.awaitIndexes(0)")
        assert [db.execute(NEAREST, {"i": i}).value() for i in (5, 899)] == [5, 899]
    assert calls == [True]


@pytest.mark.parametrize("is_checkpointed", [False, True])
def test_opening_after_a_kill_builds_nothing_and_only_searches_wait(
    is_checkpointed: bool, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("memoradb.storage.store.graph_store.ONLINE_ROWS_MIN", 100)
    with memoradb.open(tmp_path / "live") as db:
        db.execute(CREATE, {"all": list(range(300))})
        gate = Gate(db.storage)
        db.execute(VECTOR_INDEX)
        db.execute("CREATE FULLTEXT INDEX words FOR (n:P) ON EACH [n.t]")
        db.execute("CREATE INDEX plain FOR (n:P) ON (n.i)")
        if is_checkpointed:
            db.storage.checkpoint()
        db.execute(CREATE, {"all": [300]})
        copy_as_if_killed(tmp_path / "live", tmp_path / "killed")
        gate.opened.set()
    opened, fill = threading.Event(), PopulatingIndex.fill
    monkeypatch.setattr(PopulatingIndex, "fill", lambda *arguments: opened.wait(30) and fill(*arguments))
    with memoradb.open(tmp_path / "killed") as db:
        store = db.storage.store
        assert [type(store.indexes[name]) for name in ("v", "words")] == [PopulatingIndex] * 2
        assert not store.indexes["plain"].is_settled
        db.execute(CREATE, {"all": [301]})
        before = db.storage.snapshot()
        db.execute(CREATE, {"all": [302]})
        opened.set()
        assert db.execute(NEAREST, {"i": 302}).value() == 302
        assert len(before.text_search("words", "1 300 301 302").slots) == 3
        assert len(before.vector_search("v", [1.0, 1.0, 1.0], 999).slots) == 302
        finish_builds(db)
        assert not any(index.verify(store) for index in store.indexes.values())


def test_recovery_leaves_even_a_small_full_text_index_to_the_background(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    with memoradb.open(tmp_path / "live") as db:
        monkeypatch.setattr(db.storage.checkpointer, "due", lambda: False)
        db.execute("UNWIND range(1, 300) AS i CREATE (:Memory {id: toString(i), content: 'note'})")
        db.memory.store("Ada likes green tea")
        copy_as_if_killed(tmp_path / "live", tmp_path / "killed")
    opened, fill = threading.Event(), PopulatingIndex.fill
    monkeypatch.setattr(PopulatingIndex, "fill", lambda *arguments: opened.wait(30) and fill(*arguments))
    with memoradb.open(tmp_path / "killed") as db:
        assert isinstance(db.storage.store.indexes["memory_text"], PopulatingIndex)
        with db.storage.writer_lock:  # keeps the placeholder in place
            opened.set()
            assert sections.outside(db.memory.recall, "tea")[0].content == "Ada likes green tea"
            sections.outside(db.memory.store, "Ada likes black tea")
        assert db.memory.recall("black")[0].content == "Ada likes black tea"


def test_an_index_that_is_dropped_while_it_is_built_is_gone(database: memoradb.Database) -> None:
    gate = Gate(database.storage)
    database.execute("CREATE INDEX plain FOR (n:P) ON (n.a)")
    assert gate.reached.wait(30)
    database.execute("DROP INDEX plain")
    gate.opened.set()
    database.execute("CALL db.awaitIndexes(60)")
    assert state(database) == []


def test_a_snapshot_that_becomes_too_old_is_no_end_of_the_build(database: memoradb.Database) -> None:
    gate = Gate(database.storage)
    engine = database.storage
    database.execute("CREATE TEXT INDEX letters FOR (n:P) ON (n.t)")
    assert gate.reached.wait(30)
    database.execute("MATCH (n:P) WHERE n.a > 5000 SET n.t = 'changed'")
    engine.store.undo.horizon = engine.store.position  # simulate an exhausted undo budget
    gate.opened.set()
    database.execute("CALL db.awaitIndexes(60)")
    assert engine.store.indexes["letters"].verify(engine.store) == []
    assert len(engine.snapshot().index_search("letters", TextMatch("CONTAINS", "changed"))) == COUNT - 5000


def test_a_build_that_is_cut_off_by_the_end_of_the_program_is_completed_when_it_opens_again() -> None:
    vfs = MemoryVfs()
    engine = Engine.open("/db", vfs=vfs, background=False)
    definition = IndexDefinition("plain", IndexKind.RANGE, Element.NODE, ("P",), ("a",))
    with engine.begin(exclusive=True) as transaction:
        transaction.overlay.create_nodes(COUNT, ["P"], {"a": ListColumn(list(range(COUNT)))})
        transaction.commit()
    gate = Gate(engine)
    with engine.begin(exclusive=True) as transaction:
        transaction.overlay.create_index(definition)
        transaction.commit()
    assert gate.reached.wait(30) and engine.snapshot().index_state("plain").name == "POPULATING"
    engine.checkpoint()
    threading.Timer(0.05, gate.opened.set).start()
    engine.close()
    engine = Engine.open("/db", vfs=vfs, background=False)
    assert engine.snapshot().index_state("plain").is_online
    assert engine.snapshot().index_search("plain", Keys((77,))).tolist() == [77]
    assert engine.store.indexes["plain"].verify(engine.store) == []
    engine.close()


def test_without_a_background_an_index_is_there_at_once() -> None:
    engine = Engine.open("/db", vfs=MemoryVfs(), background=False)
    with engine.begin(exclusive=True) as transaction:
        transaction.overlay.create_nodes(30_000, ["P"], {"a": ListColumn(list(range(30_000)))})
        transaction.overlay.create_index(IndexDefinition("plain", IndexKind.RANGE, Element.NODE, ("P",), ("a",)))
        transaction.commit()
    assert engine.snapshot().index_state("plain").is_online and engine.maintenance.await_indexes(None, 0)
    assert np.array_equal(engine.snapshot().index_search("plain", Keys((77,))), [77])
    engine.close()


def test_a_build_that_ends_with_an_error_says_so(database: memoradb.Database) -> None:
    gate = Gate(database.storage)
    gate.opened.set()

    def fail(rows: int) -> None:
        raise MemoryError("no room")

    assert database.storage.store.builder is not None
    database.storage.store.builder.pace = fail
    database.execute("CREATE FULLTEXT INDEX words FOR (n:P) ON EACH [n.t]")
    with pytest.raises(SchemaError, match="could not be built: MemoryError"):
        database.execute("CALL db.awaitIndex('words', 20)")
    shown = rows(database, "SHOW INDEXES YIELD state, failureMessage")
    assert shown == [["FAILED", "MemoryError('no room')"]]
    with pytest.raises(SchemaError, match="could not be built"):
        database.execute("CALL db.index.fulltext.queryNodes('words', 'x')")
    database.execute("DROP INDEX words")
    database.execute("CALL db.awaitIndexes(20)")


def test_a_search_ends_the_delay_of_a_resumed_build(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("memoradb.storage.store.index_builder.RESUME_SECONDS", 3_600)
    with memoradb.open(tmp_path / "live") as database:
        database.execute("UNWIND range(1, 300) AS i CREATE (:P {t: 'word'})")
        database.execute("CREATE FULLTEXT INDEX words FOR (n:P) ON EACH [n.t]")
        copy_as_if_killed(tmp_path / "live", tmp_path / "killed")
    with memoradb.open(tmp_path / "killed") as database:
        database.execute("CREATE (:P {t: 'word'})")
        index = database.storage.store.indexes["words"]
        assert isinstance(index, PopulatingIndex) and index.total == 0
        assert len(rows(database, "CALL db.index.fulltext.queryNodes('words', 'word')")) == 301
