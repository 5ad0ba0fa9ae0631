"""The store's size estimate is close to a full object traversal, without performing one."""

import sys
from collections.abc import Iterator
from contextlib import contextmanager

import numpy as np
import pytest

import memoradb
from memoradb.core.columnar.columns import ListColumn, lift
from memoradb.core.errors import MemoryLimitExceeded
from memoradb.core.ram.footprint import array_bytes, value_bytes
from memoradb.core.ram.regions import CHUNK_ROWS, allocate
from memoradb.core.scalars.vectors import Vector
from memoradb.core.values import Value
from memoradb.storage.disk.vfs_memory import MemoryVfs
from memoradb.storage.engine import Engine
from memoradb.storage.opening.check import check
from memoradb.storage.view import Element
from tests.storage.reachable import reachable_bytes
from tests.storage.workload import PATH, UUID, commit, open_engine, slots

maps_files = pytest.mark.skipif(sys.platform == "win32", reason="files cannot stand in for memory on Windows")


def test_an_array_takes_memory_where_it_is_the_process_that_has_it() -> None:
    assert array_bytes(np.zeros(100, np.int64), np.zeros(100, np.int64)[10:20]) == 880
    assert array_bytes(np.frombuffer(memoryview(bytes(800)), np.int64)) == 0
    assert array_bytes(np.broadcast_to(np.True_, 1_000)) == 0
    assert array_bytes(allocate(1 << 20, np.int64)[:1_000]) == 8_000


def test_a_value_takes_what_its_objects_take() -> None:
    numbers = [i + 0.5 for i in range(100)]
    assert value_bytes(numbers, stored=True) == reachable_bytes(numbers)
    assert value_bytes(Vector(tuple(numbers)), stored=True) == reachable_bytes(tuple(numbers))
    assert value_bytes(["one", "two"], stored=True) == reachable_bytes(["one", "two"])
    assert value_bytes("text", stored=True) == sys.getsizeof("text")
    assert value_bytes(5, stored=True) == value_bytes(None, stored=True) == 0


CREATE = "UNWIND range(1, 1000) AS i CREATE (n:N {i: i, s: 'text ' + toString(i * 7919 % 1001), b: i % 7})"
GRAPHS = {
    "numbers and strings": ([], [CREATE]),
    "long strings": ([], ["UNWIND range(1, 5000) AS i CREATE (:N {s: toString(i) + $long})"]),
    "vectors": ([], ["UNWIND range(1, 400) AS i CREATE (:N {e: [x IN range(1, 64) | x * 0.37 + i]})"]),
    "relationships": ([], ["UNWIND range(1, 1500) AS i CREATE (:N {i: i})-[:R {x: i}]->(:M)"]),
    "range": (["CREATE INDEX FOR (n:N) ON (n.s)", "CREATE INDEX FOR (n:N) ON (n.i, n.b)"], [CREATE]),
    "text": (["CREATE TEXT INDEX FOR (n:N) ON (n.s)"], [CREATE]),
    "full text": (["CREATE FULLTEXT INDEX FOR (n:N) ON EACH [n.s]"], [CREATE]),
    "vector index": (
        ["CREATE VECTOR INDEX FOR (n:N) ON (n.e) OPTIONS {indexConfig: {`vector.dimensions`: 64}}"],
        ["UNWIND range(1, 400) AS i CREATE (:N {e: [x IN range(1, 64) | x * 0.37 + i]})"],
    ),
    "overwritten": ([], [CREATE, "MATCH (n:N) SET n.s = 'other ' + n.s, n.i = toString(n.i)"]),
}


@pytest.mark.parametrize("graph", GRAPHS)
def test_the_account_is_about_what_a_walk_over_all_objects_finds(graph: str) -> None:
    indexes, statements = GRAPHS[graph]
    with memoradb.open(None) as db:
        store = db.storage.store
        for statement in indexes:
            db.execute(statement)
        before = store.memory_bytes, reachable_bytes(store)
        for statement in statements:
            db.execute(statement, {"long": "x" * 500} if "$long" in statement else {})
        told, walked = store.memory_bytes - before[0], reachable_bytes(store) - before[1]
        assert 0.5 < told / walked < 2


def test_a_column_without_values_takes_nothing() -> None:
    engine = Engine.open(None, background=False)
    commit(engine, lambda view: view.create_nodes(2, ["N"], {"i": lift([1, 2]), "none": ListColumn([None, None])}))
    commit(engine, lambda view: view.set_property(Element.NODE, slots(0), "gone", ListColumn([None])))
    assert {key: column.memory_bytes > 0 for key, column in engine.store.columns[Element.NODE].items()}["i"]
    assert engine.store.column(Element.NODE, "gone").memory_bytes == 0
    assert engine.store.memory_bytes > 0


@contextmanager
def calls() -> Iterator[list[int]]:
    """Count Python and C function calls."""
    count = [0]

    def note(frame: object, event: str, argument: object) -> None:
        count[0] += event in ("call", "c_call")

    sys.setprofile(note)
    try:
        yield count
    finally:
        sys.setprofile(None)


def test_a_commit_costs_the_same_however_many_values_are_there(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("memoradb.storage.memory_limit.MEASURE_BYTES_MIN", 0)  # measure at every commit
    monkeypatch.setattr("memoradb.storage.memory_limit.MEASURE_FRACTION", 0)
    engine = Engine.open(None, background=False)
    rows = [[float(x) for x in range(i, i + 16)] for i in range(2_000)]

    def add(count: int) -> int:
        columns = {"e": ListColumn(rows[:count]), "s": lift([f"{i}" for i in range(count)])}
        with calls() as found:
            commit(engine, lambda view: view.create_nodes(count, ["N"], columns))
        return found[0]

    add(1)
    few = add(1)
    add(2_000)
    assert add(1) < 1.5 * few


@maps_files
def test_what_a_checkpoint_has_in_files_is_given_back_until_it_is_written_to() -> None:
    engine = open_engine(MemoryVfs())
    count = 2 * CHUNK_ROWS
    commit(engine, lambda view: view.create_nodes(count, ["N"], {"i": lift(list(range(count)))}))
    column = engine.store.column(Element.NODE, "i")
    full = column.memory_bytes
    assert full >= 8 * count
    engine.checkpoint()
    assert column.memory_bytes < full / 8
    for _ in range(2):
        commit(engine, lambda view: view.set_property(Element.NODE, slots(5), "i", lift([7])))
        assert full / 3 < column.memory_bytes < full
        engine.checkpoint()
        assert column.memory_bytes < full / 8
    assert engine.snapshot().item(Element.NODE, 5, "i") == 7


def test_values_that_were_overwritten_are_given_back_once_nobody_can_ask_for_them() -> None:
    engine = Engine.open(None, background=False)
    some = np.arange(2_000, dtype=np.int64)
    commit(engine, lambda view: view.create_nodes(2_000, ["N"], {"e": ListColumn([[1.5] * 800] * 2_000)}))
    before = engine.store.memory_bytes
    commit(engine, lambda view: view.set_property(Element.NODE, some, "e", ListColumn([[1.5]] * 2_000)))
    assert engine.store.memory_bytes > before  # undo still holds the old values
    engine.store.prune_if_due()
    assert engine.store.memory_bytes < before / 5


@pytest.mark.parametrize("checkpointed", [False, True])
def test_where_memory_is_short_a_checkpoint_takes_lists_and_long_strings_out_of_it(checkpointed: bool) -> None:
    vfs = MemoryVfs()
    engine = Engine.open(PATH, vfs=vfs, new_uuid=lambda: UUID, background=False, memory_limit=5 << 20)
    texts: list[Value] = [[f"{i}".ljust(1_000), "end"] for i in range(4_096)]
    commit(engine, lambda view: view.create_nodes(1_024, ["N"], {"t": ListColumn(texts[:1_024])}))
    older = engine.snapshot()
    for start in (1_024, 2_048, 3_072):
        column = ListColumn(texts[start : start + 1_024])
        if checkpointed:
            engine.checkpoint()  # leaves nothing new for the next checkpoint
        try:
            commit(engine, lambda view, column=column: view.create_nodes(1_024, ["N"], {"t": column}))
        except MemoryLimitExceeded:
            engine.checkpoint()
            commit(engine, lambda view, column=column: view.create_nodes(1_024, ["N"], {"t": column}))
    for view, count in ((older, 1_024), (engine.snapshot(), 4_096)):
        assert view.property(Element.NODE, np.arange(count), "t").values() == texts[:count]
    engine.close()
    assert check(PATH, vfs).problems == []
