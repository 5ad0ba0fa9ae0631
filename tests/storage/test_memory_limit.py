"""Memory accounting is roughly accurate, and a write over the limit changes nothing."""

from contextlib import nullcontext

import numpy as np
import pytest

import memoradb
from memoradb.core.columnar.columns import ConstantColumn, ListColumn, lift
from memoradb.core.errors import ConfigurationError, MemoryLimitExceeded, QueryMemoryExceeded
from memoradb.storage.disk.vfs_memory import MemoryVfs
from memoradb.storage.engine import Engine
from memoradb.storage.memory_limit import MemoryPool, parse_limit, reservation_for
from memoradb.storage.view import Element
from tests.storage.workload import PATH, UUID, commit

MIB = 1 << 20


def a_database(limit: int | None, vfs: MemoryVfs | None = None) -> Engine:
    path = None if vfs is None else PATH
    return Engine.open(path, vfs=vfs, new_uuid=lambda: UUID, background=False, memory_limit=limit)


def test_a_column_takes_what_its_values_take() -> None:
    assert reservation_for(lift(list(range(1_000)))) == 16_000
    assert reservation_for(ConstantColumn(1, 10)) == 160
    texts = ["x" * 1_000] * 1_000
    assert 1_000_000 < reservation_for(ListColumn(texts)) < 1_100_000
    one_long = ["x" * 1_000_000, *("x" for _ in range(10_000))]
    assert 1_000_000 < reservation_for(ListColumn(one_long)) < 2_000_000


def test_the_graph_takes_what_it_is_measured_to_take_and_a_transaction_gives_back_what_it_took() -> None:
    engine = a_database(None)
    empty = engine.memory.graph_bytes
    with engine.begin() as transaction:
        transaction.view.create_nodes(10_000, ["A"], {"s": lift([f"text {i}" for i in range(10_000)])})
        assert engine.memory.transaction_bytes > 1_000_000
        transaction.commit()
    assert engine.memory.transaction_bytes == 0
    estimated = engine.memory.graph_bytes - empty
    engine.memory.measure(engine.store)
    measured = engine.memory.graph_bytes
    assert 0.3 < measured / estimated < 3
    with engine.begin() as transaction:
        transaction.view.create_nodes(10_000, ["A"], {})
    del transaction
    assert engine.memory.transaction_bytes == 0 and engine.memory.graph_bytes == measured


def test_a_statement_that_is_rolled_back_gives_back_its_part() -> None:
    engine = a_database(None)
    with engine.begin() as transaction:
        view = transaction.view
        view.create_nodes(10, ["A"], {})
        before = engine.memory.transaction_bytes
        mark = view.savepoint()
        view.create_nodes(1_000, ["A"], {})
        view.rollback_to(mark)
        assert engine.memory.transaction_bytes == before > 0


@pytest.mark.parametrize("vfs", [None, MemoryVfs()])
def test_a_write_that_does_not_fit_fails_whole_and_deletes_make_room(vfs: MemoryVfs | None) -> None:
    engine = a_database(8 * MIB, vfs)

    def add(part: int) -> None:
        texts = lift([f"{part} {i}".ljust(1_000) for i in range(1_000)])
        commit(engine, lambda view: view.create_nodes(1_000, ["A"], {"text": texts}))

    for part in range(20):
        before = engine.store.state_hash(), engine.snapshot().node_count()
        try:
            add(part)
        except MemoryLimitExceeded as error:
            failed = error
            break
    else:
        pytest.fail("20 MB fit into 8")
    assert (engine.store.state_hash(), engine.snapshot().node_count()) == before
    assert 0 < before[1] <= 8_000
    assert failed.to_dict()["limit"] == "memory_limit" and failed.hint is not None
    assert failed.code == "Neo.TransientError.General.MemoryPoolOutOfMemoryError"
    some = np.arange(500, dtype=np.int64)
    # Updates reserve memory; removals and deletes do not.
    with pytest.raises(MemoryLimitExceeded):
        commit(engine, lambda view: view.set_property(Element.NODE, some, "y", ListColumn(["y" * 4_000] * 500)))
    commit(engine, lambda view: view.set_property(Element.NODE, some, "text", ListColumn([None] * 500)))
    commit(engine, lambda view: view.delete_nodes(np.arange(500, before[1], dtype=np.int64), detach=True))
    if vfs is not None:
        engine.checkpoint()
        for part in range(3):  # freed memory is available without reopening
            add(part)
    engine.close()


def test_a_limit_holds_for_several_open_transactions_together() -> None:
    engine = a_database(4 * MIB)
    column = {"text": lift(["x" * 1_000] * 700)}
    with engine.begin() as one, engine.begin() as two:
        one.view.create_nodes(700, ["A"], column)
        one.view.create_nodes(700, ["A"], column)
        with pytest.raises(MemoryLimitExceeded):
            two.view.create_nodes(700, ["B"], column)
        one.commit()
    assert engine.snapshot().node_count() == 1_400


@pytest.mark.parametrize(
    ("limit", "expected"),
    [
        (None, None),
        (1_000, 1_000),
        ("4GB", 4_000_000_000),
        ("1.5 kib", 1_536),
        ("80%", 800),
        ("100", 100),
    ],
)
def test_a_limit_is_a_number_of_bytes_a_size_or_a_part_of_the_machine(
    limit: int | str | None, expected: int | None
) -> None:
    assert parse_limit(limit, 1_000) == expected
    assert parse_limit("80%", None) is None


@pytest.mark.parametrize("limit", [0, -1, "much", "0GB", "120%", "4 XB", True, 1.5])
def test_what_is_no_limit_is_refused_with_a_hint(limit: object) -> None:
    with pytest.raises(ConfigurationError) as raised:
        parse_limit(limit, 1_000)  # pyright: ignore[reportArgumentType]
    assert raised.value.hint is not None


def test_the_door_takes_a_limit_and_a_statement_beyond_it_changes_nothing() -> None:
    with memoradb.open(None, memory_limit="20MB") as database:
        database.execute("UNWIND range(1, 1000) AS i CREATE (:N {i: i})")
        with pytest.raises(MemoryLimitExceeded):
            database.execute("UNWIND range(1, 1000000) AS i CREATE (:N {i: i, text: toString(i)})")
        assert database.execute("MATCH (n) RETURN count(n)").value() == 1_000
        with database.transaction() as transaction:
            with pytest.raises(MemoryLimitExceeded):
                transaction.execute("UNWIND range(1, 1000000) AS i CREATE (:N {i: i})")
            transaction.execute("CREATE (:N)")  # the transaction is still usable
        database.execute("MATCH (n:N) DETACH DELETE n")
        assert database.execute("MATCH (n) RETURN count(n)").value() == 0


def test_operators_of_all_statements_share_what_the_graph_leaves():
    pool = MemoryPool(100 * MIB, measure_now=lambda: None, reclaim_now=lambda: None)
    first, second = pool.working(), pool.working()
    room = second.room_bytes
    first.resize(30 * MIB)
    assert (first.room_bytes, second.room_bytes) == (room, room - 30 * MIB)
    pool.take(100 * MIB)  # a write does not notice them
    del first
    assert second.room_bytes == room - 100 * MIB


@pytest.mark.parametrize("tail", ["RETURN i ORDER BY -i", "RETURN DISTINCT i", "RETURN i, count(*)"])
def test_a_statement_spills_when_the_database_has_little_memory_left(tail, monkeypatch):
    monkeypatch.setattr("memoradb.core.limits.SPILL_BYTES_MIN", 100_000)
    monkeypatch.setattr("memoradb.storage.memory_limit.RESULT_OVERHEAD_BYTES", 0)
    answers = []
    for limit, spills in [(None, False), (MIB, True)]:
        with memoradb.open(memory_limit=limit) as database:
            result = database.execute(f"PROFILE UNWIND range(1, 60000) AS n WITH n * 7919 AS i {tail}")
            assert ("in temporary files" in result.summary.plan) == spills
            answers.append(sorted(result.rows))
    assert answers[0] == answers[1]


UNSPILLABLE = [
    "RETURN size([i IN range(1, $n / 100) | apoc.text.repeat(toString(i), 10000)][0])",
    "UNWIND range(1, $n) AS i RETURN size(collect({i: i, text: 'value ' + i}))",
    "UNWIND range(1, $n) AS i RETURN {i: i, text: 'value ' + i} AS entry",
    "WITH [i IN range(1, $n / 100) | range(i, i + 1000)] AS lists RETURN size(reverse(lists + [[0]])[1])",
]


@pytest.mark.parametrize("text", UNSPILLABLE)
@pytest.mark.parametrize("used", [None, 10**9, 0])
def test_values_that_cannot_spill_count_against_the_limit_unless_the_system_knows_better(monkeypatch, text, used):
    monkeypatch.setattr("memoradb.core.limits.STATEMENT_ALLOWANCE_BYTES", 1 << 20)
    monkeypatch.setattr("memoradb.storage.memory_limit.private_bytes", lambda: used)
    with memoradb.open(None, memory_limit="12MB") as db:
        with pytest.raises(QueryMemoryExceeded, match="leave of 12,000,000") if used != 0 else nullcontext():
            db.execute(text, {"n": 80_000})
        assert db.storage.memory._total.statement_bytes == 0
        assert db.execute(text, {"n": 10_000}).rows


def test_statements_share_the_limit_and_make_sorts_spill_earlier(monkeypatch):
    monkeypatch.setattr("memoradb.storage.memory_limit.private_bytes", lambda: None)
    pool = MemoryPool(100, measure_now=lambda: None, reclaim_now=lambda: None)
    first, second, room = pool.statement(), pool.statement(), pool.working().room_bytes
    first.grow(60, 0)
    assert pool.working().room_bytes == room - 60
    with pytest.raises(QueryMemoryExceeded):
        second.grow(60, 0)
    del first
    second.grow(100, 0)


def test_small_reads_deletes_export_and_erasure_work_at_the_limit(tmp_path):
    with memoradb.open(tmp_path / "data") as db:
        db.execute("UNWIND range(1, 5000) AS i CREATE (:Item {i: i})")
        secret = db.memory.store("The safe opens with 4711.")
        db.storage.memory.limit = 1
        assert db.execute("MATCH (n:Item) RETURN size(collect(n))").value() == 5000
        db.export_jsonl(tmp_path / "graph.jsonl")
        db.execute("MATCH (n:Item) DELETE n")
        db.memory.erase(secret.id)
        assert db.execute("MATCH (n:Item|Memory) RETURN count(n)").value() == 0
