"""A large update stays in blocks, which the limits, validation, history and erasure all know."""

import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

import memoradb
from memoradb.core.columnar.columns import lift
from memoradb.core.errors import DiskFull, MemQLError, SnapshotTooOld, WriteConflict
from memoradb.storage.disk.vfs_memory import Fault, MemoryVfs
from memoradb.storage.index import text_index
from memoradb.storage.properties.undo import RECORD_BYTES
from memoradb.storage.text.settings import Settings
from memoradb.storage.transactions.commit_pipeline import CommitPipeline
from memoradb.storage.view import Element, IndexKind
from tests.storage.reachable import reachable_bytes
from tests.storage.work import calls_to
from tests.storage.workload import commit, index, open_engine, slots

COUNT = 2_000
LOAD = """
    UNWIND range(1, $count) AS i
    CREATE (:A {i: i, v: i, w: i % 7, d: date('2000-01-01') + duration({days: i}), t: 'the text of number ' + i})
"""
INCREMENT = "MATCH (n:A) SET n.v = n.v + 1"
RANGE = "CREATE INDEX FOR (n:A) ON (n.v)"


@pytest.fixture
def db(tmp_path: Path) -> Iterator[memoradb.Database]:
    with memoradb.open(tmp_path / "db", durability="relaxed") as database:
        database.execute(LOAD, {"count": COUNT})
        yield database


def python_calls(count: int, schema: str | None, change: str) -> int:
    calls = 0

    def note(frame: object, event: str, argument: object) -> None:
        nonlocal calls
        calls += event in ("call", "c_call")

    with memoradb.open() as db:
        db.execute(LOAD, {"count": count})
        if schema is not None:
            db.execute(schema)
        db.execute(f"EXPLAIN {change}")
        before = sys.getprofile()
        sys.setprofile(note)
        try:
            db.execute(change)
        finally:
            sys.setprofile(before)
    return calls


@pytest.mark.parametrize(
    ("schema", "change"),
    [
        (None, "MATCH (n:A) SET n.v = n.v + 1, n.d = n.d + duration({days: 1}) SET n.v = n.v * 2"),
        (None, "MATCH (n:A) REMOVE n.v, n.d, n.t"),
        (None, "MATCH (n:A) SET n.v = n.v + n.i % 2, n.d = n.d + duration({days: 0}), n.w = n.w"),
        (RANGE, INCREMENT),
        (RANGE, "MATCH (n:A) REMOVE n:A"),
        (RANGE, "MATCH (n:A) DELETE n"),
        ("CREATE INDEX FOR (n:A) ON (n.w, n.v)", INCREMENT),
        ("CREATE CONSTRAINT FOR (n:A) REQUIRE n.v IS NODE KEY", INCREMENT),
    ],
)
def test_there_is_no_call_for_each_value(schema: str | None, change: str) -> None:
    python_calls(COUNT, schema, change)  # imports modules and fills caches
    fewer = python_calls(COUNT, schema, change)
    assert python_calls(2 * COUNT, schema, change) - fewer < COUNT / 4


@pytest.mark.parametrize("schema", ["TEXT INDEX FOR (n:%s) ON (n.t)", "FULLTEXT INDEX FOR (n:%s) ON EACH [n.t, n.u]"])
@pytest.mark.parametrize(
    ("label", "change"),
    [("A", "SET n.t = n.t + ' more'"), ("A", "SET n.t = n.t + ' more', n.u = n.t"), ("B", "SET n:B")],
)
def test_texts_are_analysed_before_the_writer_lock_is_taken(
    schema: str, label: str, change: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    write = CommitPipeline._write
    analysed = []

    def counting(*arguments: object) -> object:
        results = []
        function = text_index.segments_of if schema.startswith("TEXT") else Settings.rows
        analysed.append(calls_to(function, lambda: results.append(write(*arguments))))
        return results[0]

    with memoradb.open() as db:
        db.execute(LOAD, {"count": COUNT})
        db.execute(f"CREATE {schema % label}")
        monkeypatch.setattr(CommitPipeline, "_write", counting)
        db.execute(f"MATCH (n:A) {change}")
        assert analysed == [0]
        assert not any(found.verify(db.storage.store) for found in db.storage.store.indexes.values())


@pytest.mark.parametrize(("schema", "change"), [(None, INCREMENT), (RANGE, "MATCH (n:A) DELETE n")])
def test_blocks_count_towards_the_undo_budget_and_the_memory(schema: str | None, change: str) -> None:
    with memoradb.open() as db:
        db.execute(LOAD, {"count": COUNT})
        if schema is not None:
            db.execute(schema)
        store = db.storage.store
        old = db.storage.snapshot()
        db.execute(change)
        assert 16 * COUNT <= store.undo.bytes < RECORD_BYTES * COUNT / 4
        assert store.undo.bytes < store.memory_bytes
        assert old.property(Element.NODE, slots(0), "v").values() == [1]
        store.undo._bytes_max = COUNT
        store.prune()
        with pytest.raises(SnapshotTooOld):
            old.property(Element.NODE, slots(0), "v")
        assert store.undo.bytes == 0 and not store.columns[Element.NODE]["v"].overwrites
        assert all(reachable_bytes(found) < 8 * COUNT for found in store.indexes.values())


def test_a_statement_that_writes_the_same_elements_in_a_loop_keeps_only_their_last_values(db) -> None:
    with db.storage.begin(exclusive=True) as transaction:
        view = transaction.view
        everything = slots(*range(COUNT))
        for _ in range(50):
            view.set_property(Element.NODE, everything, "v", view.property(Element.NODE, everything, "w"))
        assert reachable_bytes(view.changes.patches) < 100 * COUNT


def test_a_failed_statement_keeps_the_block_that_it_has_overwritten(db) -> None:
    with db.transaction() as transaction:
        transaction.execute("MATCH (n:A) SET n.v = 1")
        with pytest.raises(MemQLError, match="zero"):
            transaction.execute("MATCH (n:A) SET n.v = 2 WITH count(*) AS count RETURN count / 0")
        assert transaction.execute("MATCH (n:A) RETURN sum(n.v)").value() == COUNT
    assert db.execute("MATCH (n:A) RETURN sum(n.v)").value() == COUNT


@pytest.mark.parametrize(("isolation", "own"), [("snapshot", "SET n.v = 0"), ("serializable", "CREATE ({v: n.v})")])
def test_a_block_conflicts_only_with_the_elements_that_it_has(db, isolation: str, own: str) -> None:
    db.execute("CREATE INDEX FOR (n:A) ON (n.i)")
    inside, outside = (db.transaction(isolation=isolation) for _ in range(2))
    inside.execute(f"MATCH (n:A {{i: 2}}) {own}")
    outside.execute(f"MATCH (n:A {{i: 1}}) {own}")
    db.execute("MATCH (n:A) WHERE n.i % 2 = 0 SET n.v = n.v + 1")
    outside.commit()
    with pytest.raises(WriteConflict):
        inside.commit()


def test_a_full_disk_refuses_the_whole_update() -> None:
    vfs = MemoryVfs()
    engine = open_engine(vfs)
    commit(engine, lambda view: view.create_nodes(COUNT, ["A"], {"v": lift(list(range(COUNT)))}))
    commit(engine, lambda view: view.create_index(index("by_v", IndexKind.UNIQUE, "A", "v")))
    before = engine.store.state_hash()
    vfs.fail_at(vfs.operations, Fault.ENOSPC, persistent=True)
    swapped = lift(list(reversed(range(COUNT))))
    with pytest.raises(DiskFull):
        commit(engine, lambda view: view.set_property(Element.NODE, slots(*range(COUNT)), "v", swapped))
    assert engine.snapshot().index_find("by_v", 0) == [0]
    recovered = open_engine(vfs.image())
    assert recovered.store.state_hash() == engine.store.state_hash() == before
    recovered.close()
    engine.close()


def test_an_erasure_reaches_the_old_values_in_blocks(db, tmp_path: Path) -> None:
    db.execute("CREATE INDEX FOR (n:A) ON (n.t)")
    db.execute("MATCH (n:A {i: 5}) SET n.t = 'a-secret-word'")
    db.storage.checkpoint()
    db.execute("MATCH (n:A) SET n.t = 'public ' + n.i")
    db.execute("MATCH (n:A {i: 5}) CALL db.erase([elementId(n)]) YIELD erasure RETURN erasure")
    db.execute("CALL db.awaitErasures(60)")
    store = db.storage.store
    assert not store.columns[Element.NODE]["t"].overwrites
    assert not any(found._removed_blocks for found in store.indexes.values())
    assert not [path for path in tmp_path.rglob("*") if path.is_file() and b"a-secret-word" in path.read_bytes()]
    assert db.execute("MATCH (n:A) WHERE n.t STARTS WITH 'public' RETURN count(*)").value() == COUNT - 1
