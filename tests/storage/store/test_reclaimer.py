"""Every kind of index gives back memory and disk as its entries die, and older readers keep their answers."""

import os
import random
import signal
import sys
import threading
from types import SimpleNamespace

import pytest

import memoradb
from bench.turnover import run as bench
from bench.turnover.workloads import KINDS, WORKLOADS, create, text
from memoradb.core.clock import ManualClock
from memoradb.core.concurrency.cancellation import while_waiting
from memoradb.core.errors import MemoryLimitExceeded
from memoradb.fuzz import thresholds
from memoradb.storage.checkpoint.manifest import FORMAT, newest_manifests, read_manifest
from memoradb.storage.disk.derived import search_index_of
from memoradb.storage.disk.vfs import RealVfs
from memoradb.storage.index.frozen import StringRun
from memoradb.storage.index.range_index import RangeIndex
from memoradb.storage.opening.check import check
from memoradb.storage.opening.integrity import inconsistencies
from memoradb.storage.store.reclaimer import DELAY_SECONDS
from memoradb.storage.vector.table import VectorTable
from tests import campaigns
from tests.storage import documents
from tests.storage.archives import unpack
from tests.storage.reachable import bytes_by_field, reachable_bytes
from tests.storage.vector.indexes import link_from
from tests.waiting import eventually

kinds = pytest.mark.parametrize("kind", KINDS)
COUNT = 2_000
SEARCH = "CALL db.index.fulltext.queryNodes('words', $words) YIELD node, score RETURN node.id, score ORDER BY node.id"


@pytest.fixture(autouse=True)
def small_segments(monkeypatch):
    """A few thousand short items fill several segments of each kind."""
    monkeypatch.setattr("bench.turnover.workloads.text.__defaults__", (20,))
    for name, value in {
        "text.segment.SIZE_MAX": 8_000,
        "text.stream.REWRITTEN_SIZE_MAX": 2_000,
        "index.trigrams.LETTERS_MAX": 50_000,
        "index.rebuilt.SEGMENT_ROWS_MIN": 100,
        "index.ordered.SEGMENT_ROWS_MIN": 100,
        "index.ordered.SEGMENT_ROWS_MAX": 500,
        "checkpoint.indexes.SEGMENT_ROWS_MIN": 100,
    }.items():
        monkeypatch.setattr(f"memoradb.storage.{name}", value)


def fill(db, kind, ids):
    db.execute(KINDS[kind].index)
    for first in range(0, len(ids), 250):
        create(db, KINDS[kind], ids[first : first + 250])


def keep_only(db, ids):
    db.execute("MATCH (n:Item) WHERE NOT n.id IN $ids DELETE n", {"ids": list(ids)})


def index_file_bytes(folder):
    return sum(bench.file_bytes(folder, pattern) for pattern in ("text/*", "vectors/*", "nodes/index-*"))


def string_runs(db):
    [index] = db.storage.store.indexes.values()
    return [run for run in index._frozen.runs if isinstance(run, StringRun)] if isinstance(index, RangeIndex) else []


def index_memory(db):
    return sum(index.memory_bytes for index in db.storage.store.indexes.values())


@kinds
@pytest.mark.parametrize("kept", [range(0, COUNT, 10), range(COUNT - COUNT // 10, COUNT)], ids=["scattered", "newest"])
def test_after_nine_tenths_are_deleted_an_index_is_within_twice_a_fresh_one(kind, kept, tmp_path):
    with bench.opened(tmp_path / "fresh") as db:
        fill(db, kind, kept)
        bench.checkpoint_twice(db)
    with bench.opened(tmp_path / "aged") as db:
        fill(db, kind, range(COUNT))
        db.checkpoint()
        before = db.execute("CREATE ()").summary.transaction
        keep_only(db, kept)
        db.checkpoint()
        db.checkpoint()
        assert index_file_bytes(tmp_path / "aged") <= 2 * index_file_bytes(tmp_path / "fresh")
        assert list(inconsistencies(db.storage.store)) == []
        assert db.execute(f"AS OF TRANSACTION {before} MATCH (n:Item) RETURN count(n.value)").value() == COUNT
        if kind == "full-text":
            assert len(db.execute(f"AS OF TRANSACTION {before} {SEARCH}", {"words": "1"}).rows) == 1
        db.backup(tmp_path / "backup")
    assert check(str(tmp_path / "aged")).problems == []


@kinds
@pytest.mark.parametrize("is_indexed_late", [False, True])
@pytest.mark.parametrize("kept", [range(0), range(0, COUNT, 100)], ids=["none", "one in each segment"])
def test_a_store_without_files_gives_memory_back(kind, kept, is_indexed_late):
    with bench.opened(None) as db:
        if is_indexed_late:  # in one piece, as runs and segments
            create(db, KINDS[kind], range(COUNT))
            db.storage.store.builder.takes = lambda rows: True
            db.execute(KINDS[kind].index)
        else:
            fill(db, kind, range(COUNT))
        bench.checkpoint_twice(db)
        full = reachable_bytes(db.storage.store)
        keep_only(db, kept)
        bench.checkpoint_twice(db)
        assert index_memory(db) <= db.storage.memory.graph_bytes < full / 4
        assert not any(len(run.dictionary) > 200 for run in string_runs(db))
        assert list(inconsistencies(db.storage.store)) == []


# One kind is enough to notice in every run that nothing wakes the reclaimer.
@pytest.mark.parametrize(
    "kind", [pytest.param(kind, marks=pytest.mark.gate) if kind == "range" else kind for kind in KINDS]
)
@pytest.mark.usefixtures("manual_jobs")
def test_a_reader_keeps_its_answers_and_the_memory_returns_when_it_ends(kind):
    read = "MATCH (n:Item) RETURN n.id, n.value ORDER BY n.id"
    with memoradb.open(clock=(clock := ManualClock()), history="1KB") as db:
        fill(db, kind, range(50))
        reader, fresh = db.begin(), db.storage.store.memory_bytes
        expected = reader.execute(read).rows
        for first in range(50, 50 * campaigns.count(sample=100, soak=1_000), 50):
            db.execute("MATCH (n:Item) DELETE n")
            create(db, KINDS[kind], range(first, first + 50))
            db.storage.supervisor.run_due()
        assert reader.execute(read).rows == expected and db.storage.store.memory_bytes > 2 * fresh
        if kind == "full-text":
            assert [id for id, _ in reader.execute(SEARCH, {"words": "7 77"})] == [7]
        reader.rollback()
        for _ in range(2):
            clock.advance(int(DELAY_SECONDS * 1e9))
            db.storage.supervisor.run_due()
        assert db.storage.memory.graph_bytes < 2 * fresh + 20_000
        assert db.storage.reclaimer.job.due_ns is None


@pytest.mark.parametrize("has_files", [False, True])
@pytest.mark.parametrize("is_overwritten", [False, True])
def test_a_small_live_set_never_reaches_the_memory_limit(has_files, is_overwritten, tmp_path):
    with memoradb.open(tmp_path if has_files else None, memory_limit="3MB", durability="relaxed") as db:
        db.execute("CREATE VECTOR INDEX FOR (n:Item) ON (n.v) OPTIONS {indexConfig: {`vector.dimensions`: 4}}")
        for round in range(campaigns.count(sample=30 if is_overwritten else 150, soak=500)):
            if is_overwritten and round:
                db.execute("MATCH (n:Item) SET n.v = vector([1.0, 2.0, n.i, $round])", {"round": round})
            else:
                db.execute("MATCH (n) DELETE n")
                db.execute("UNWIND range(1, 1000) AS i CREATE (:Item {i: i, v: vector([1.0, 2.0, 3.0, i])})")
        assert index_memory(db) < 500_000


@kinds
@pytest.mark.parametrize("has_files", [False, True])
def test_a_store_that_refuses_writes_takes_them_again_after_a_deletion(kind, has_files, tmp_path):
    with memoradb.open(tmp_path if has_files else None, durability="relaxed") as db:
        fill(db, kind, range(COUNT))
        if has_files:
            db.storage.checkpointer.stop()  # it would move the data into files
            db.storage.memory.checkpoint_now = lambda: None
        db.storage.memory.drop_caches()
        db.storage.memory.reclaim_now()
        db.storage.memory.measure(db.storage.store)
        db.storage.memory.limit = db.storage.memory.graph_bytes - 1
        with pytest.raises(MemoryLimitExceeded):
            db.execute("UNWIND range(1, 1000) AS i CREATE (:Other {text: 'more ' + i})")
        keep_only(db, range(0, COUNT, 10))
        create(db, KINDS[kind], range(COUNT, COUNT + 20))


def test_a_write_waits_for_an_index_build_that_keeps_what_was_deleted(monkeypatch):
    def held_step(table, *arguments):
        has_begun.set()
        may_end.wait()
        return build_step(table, *arguments)

    def end_the_step():
        may_end.set()
        while_waiting()

    has_begun, may_end, build_step = threading.Event(), threading.Event(), VectorTable.build_step
    monkeypatch.setattr(VectorTable, "build_step", held_step)
    monkeypatch.setattr("memoradb.storage.store.index_builder.while_waiting", end_the_step)
    with memoradb.open() as db:
        try:
            fill(db, "vector", range(COUNT))
            eventually(has_begun.is_set)
            db.storage.memory.measure(db.storage.store)
            db.storage.memory.limit = db.storage.memory.graph_bytes // 2
            keep_only(db, range(10))
            create(db, KINDS["vector"], range(COUNT, COUNT + 20))
        finally:
            may_end.set()


def test_caches_count_and_are_dropped_before_a_write_is_refused(tmp_path):
    with bench.opened(tmp_path) as db:
        texts = [text(n, 200).encode() for n in range(500)]
        db.execute("UNWIND $texts AS text CREATE (:Item {parts: [text]})", {"texts": texts})
    with bench.opened(tmp_path) as db:
        memory = db.storage.memory
        before = memory.graph_bytes
        db.execute("MATCH (n:Item) RETURN n.parts")
        with_values = memory.graph_bytes
        for user in range(20):
            db.restricted(f"user {user}").execute("MATCH (n:Item) RETURN count(*)")
        assert before + 700_000 < with_values < memory.graph_bytes - 200_000
        memory.limit = memory.graph_bytes
        db.execute("CREATE (:Item {text: $text})", {"text": "x" * 100_000})
        assert memory.graph_bytes < before + 300_000


def test_the_cache_of_a_space_is_charged_at_least_what_it_holds():
    statements = [
        "MATCH (p:P {id: $id}) RETURN p.name",
        "MATCH (p:P)-[k:K]->(q) WHERE k.w > $id RETURN q.id ORDER BY q.id LIMIT 5",
        "MATCH (p:P)-[:K*1..2]-(q) WHERE p.name STARTS WITH 'n' OPTIONAL MATCH (q)<--(z) RETURN collect(z.id)",
    ]
    with memoradb.open() as db:
        db.execute("UNWIND range(0, 99) AS i CREATE (:P {id: i, name: 'n', space: 'u' + i % 4})-[:K {w: i}]->()")
        readings = []
        for user in range(4):
            for statement in 30 * statements:
                db.restricted(f"u{user}").execute(statement, {"id": user})
            readings.append((bytes_by_field({"": db}).total(), db.storage.spaces_cache().statistics.bytes))
        held, charged = (last - first for first, last in zip(readings[0], readings[-1], strict=True))
        assert held <= charged < 3 * held


def test_an_unused_name_keeps_only_the_name_and_can_be_used_again(tmp_path):
    create_names = "UNWIND range(1, 300) AS i CREATE (n:N)-[r:$('T' + i)]->(n) SET n['k' + i] = i, r['k' + i] = i"
    read = "MATCH (n)-[r:T7]->() RETURN n.k7, r.k7, keys(n)"
    for _ in range(2):
        with bench.opened(tmp_path) as db:
            assert db.storage.store.memory_bytes < 900 * 250 + 20_000
            db.execute(create_names)
            reader = db.begin()
            db.execute("MATCH (n) DETACH DELETE n")
            db.checkpoint()
            assert reader.execute(read).rows == [(7, 7, ["k7"])]
            reader.rollback()
            db.execute("CREATE (:N)")
            db.checkpoint()
            assert db.execute(read).rows == [] and db.storage.store.memory_bytes < 900 * 250 + 20_000
            db.execute("CREATE (n {k7: 1})-[:T7 {k7: 2}]->(n)")
            assert db.execute(read).rows == [(1, 2, ["k7"])]
            assert db.execute("MATCH (n) WHERE n.k8 IS NOT NULL OR (n)-[:T8]-() RETURN n").rows == []
            db.execute("MATCH (n) DETACH DELETE n")
    assert check(str(tmp_path)).problems == []


# --- the disk


def new_file_bytes(folder, work):
    before = set(folder.glob("text/*"))
    work()
    return sum(file.stat().st_size for file in set(folder.glob("text/*")) - before if file.suffix == ".bin")


def test_only_the_segments_that_are_mostly_dead_are_written_again(tmp_path):
    def delete(condition):
        db.execute(f"MATCH (n:Item) WHERE {condition} DELETE n")
        db.checkpoint()

    with memoradb.open(tmp_path, durability="relaxed") as db:
        db.execute(KINDS["full-text"].index)
        for first in range(0, 2 * COUNT, 250):
            rows = [{"id": id, "value": text(id % 50)} for id in range(first, first + 250)]
            db.execute("UNWIND $rows AS row CREATE (n:Item) SET n = row", {"rows": rows})
        whole = new_file_bytes(tmp_path, db.checkpoint)
        assert new_file_bytes(tmp_path, lambda: delete("n.id % 3 = 0")) < whole / 20
        assert new_file_bytes(tmp_path, lambda: delete("n.id < 1000")) < whole / 5
        assert new_file_bytes(tmp_path, lambda: delete("n.id = 3001")) < whole / 20
        assert db.storage.store.indexes["words"].reader(db.storage.position).version.count < 3_250
        expected = db.execute(SEARCH, {"words": '"ticket 7" ticket1*'}).rows
    with memoradb.open(tmp_path) as db:
        assert db.execute(SEARCH, {"words": '"ticket 7" ticket1*'}).rows == expected != []


@pytest.mark.usefixtures("manual_jobs")  # a background checkpoint before the first write would replace the old one
@pytest.mark.parametrize("name", ["67932ab-closed", "14e83bd-closed", "5c8d172-closed", "59da1a4-closed"])
def test_a_checkpoint_of_an_earlier_format_loses_its_outgrown_indexes_and_keeps_its_state(name, tmp_path, monkeypatch):
    def search_files():
        manifest = read_manifest(RealVfs(), str(path), old.number)
        return [file for file in manifest.files if search_index_of(file.section)]

    monkeypatch.setattr("memoradb.storage.checkpoint.checkpointer.SPACING_TRANSACTIONS", 1)
    unpack(name, tmp_path)
    [path] = [log.parent for log in tmp_path.rglob("log")]
    old = next(newest_manifests(RealVfs(), str(path)))
    assert old.format < FORMAT and search_files()
    search = "MATCH (n:Note) SEARCH n IN (FULLTEXT INDEX notes FOR 'river') RETURN n.text ORDER BY n.text"
    with memoradb.open(path, history="1GB") as db:
        expected = db.execute(search).rows
        db.execute("MATCH (n) DETACH DELETE n")
        for _ in range(3):
            db.execute("CREATE ()")
            db.checkpoint()
    assert not search_files()
    with memoradb.open(path, history="1GB") as db:
        assert db.execute(f"AS OF TRANSACTION {old.transaction} {search}").rows == expected != []
    assert check(str(path)).ok


# --- beside the writer


@campaigns.seeds(quick=2, long=6, soak=200)
def test_indexes_agree_with_scans_while_writes_interrupt_a_pass(seeds, monkeypatch):
    """A store without files, with old snapshots and spaces. ``test_document_machine`` has files and crashes."""
    link_from(monkeypatch, 16)
    monkeypatch.setattr("memoradb.storage.vector.table.FRESH_ROWS_MAX", 4)
    names = thresholds.under("storage.properties", "storage.index", "storage.text")
    for seed in seeds:
        choice = random.Random(seed)
        with thresholds.tiny([name for name in names if choice.random() < 0.8]), memoradb.open() as db:
            change_and_compare(db, choice, monkeypatch)


def change_and_compare(db, choice, monkeypatch):
    ids, readers = [], []

    def write():
        some = choice.sample(ids, min(len(ids), choice.choice((1, 3, 25))))
        match choice.randrange(3):
            case 0:
                new = range(start := max(ids, default=0) + 1, start + choice.choice((1, 25)))
                db.execute(documents.CREATE, {"rows": [row(id) for id in new]})
                ids.extend(new)
            case 1:
                db.execute(documents.UPDATE, {"rows": [row(id) for id in some]})
            case 2:
                db.execute("MATCH (n) WHERE n.id IN $ids DETACH DELETE n", {"ids": some})
                ids[:] = [id for id in ids if id not in some]

    def row(id):
        return documents.document(id, choice, lengths=(0, 20)) | {"space": f"s{id % 2}"}

    def compare(reader):
        documents.assert_indexes_agree_with_scans(lambda text, given: reader.execute(text, given).rows)

    db.storage.reclaimer.job.cancel()
    db.execute(documents.CREATE, {"rows": [row(id) for id in range(60)]})
    ids += range(60)
    for index in documents.INDEXES.values():
        db.execute(index)
    for _ in range(8):
        for _ in range(4):
            write()
        if choice.random() < 0.3:
            readers = [*readers[-1:], choice.choice((db, db.restricted("s0"))).begin()]
        elif choice.random() < 0.5:
            readers = []
        with monkeypatch.context() as patch:

            def sometimes_write(seconds):
                if not db.storage.writer_lock.is_mine() and choice.random() < 0.05:
                    write()

            patch.setattr("memoradb.storage.store.reclaimer.time", SimpleNamespace(sleep=sometimes_write))
            db.storage.reclaimer.run()
        for reader in (db, db.restricted("s1"), *readers):
            compare(reader)
        db.execute("CALL db.awaitIndexes()")
        assert list(inconsistencies(db.storage.store)) == []


@pytest.mark.skipif(not hasattr(os, "fork"), reason="Windows cannot fork")
@pytest.mark.filterwarnings("ignore:.*fork.*:DeprecationWarning")
def test_a_child_that_is_forked_during_a_pass_can_write():
    with memoradb.open() as db:
        for _ in range(10):
            db.execute("UNWIND range(1, 5000) AS i CREATE (:Item {name: 'item ' + i})")
            db.execute("MATCH (n:Item) WHERE id(n) % 50 > 0 DELETE n")
            if not (child := os.fork()):
                signal.alarm(60)
                db.execute("CREATE (:Item)")
                db.checkpoint()
                os._exit(0)
            assert os.waitpid(child, 0)[1] == 0


@campaigns.SOAK
@pytest.mark.timeout(0)
@pytest.mark.skipif(not campaigns.SOAK_SEED, reason="runs in `make soak`")
@pytest.mark.skipif(sys.platform != "linux", reason="it reads /proc, which Windows and macOS lack")
@pytest.mark.parametrize("place", ["embedded", "in memory", "served"])
@pytest.mark.parametrize("workload", WORKLOADS)
def test_private_memory_stays_flat_through_a_long_turnover(workload, place):
    row = bench.turnovers(workload, place, campaigns.count(sample=bench.LATE, soak=400))
    assert row.measured <= row.reference
