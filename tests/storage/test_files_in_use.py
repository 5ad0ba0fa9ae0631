"""Windows' rule, imitated on Linux: a file that is open or mapped can be neither removed nor replaced nor moved."""

import errno
import gc
import os
import shutil
import sys
from contextlib import closing, suppress
from pathlib import Path

import pytest

import memoradb
from memoradb.backup.repository import Repository
from memoradb.cli.serve import fill
from memoradb.core.errors import BackupError, DatabaseClosed
from memoradb.memql.session import QueryEngine
from memoradb.storage.checkpoint.manifest import FOLDERS, readable_manifests
from memoradb.storage.disk.vfs import RealVfs
from memoradb.storage.engine import Engine
from memoradb.storage.log.place import segments
from memoradb.storage.opening.check import check
from memoradb.storage.store.state_hash import state_hash
from tests.cli.command import memoradb as command
from tests.docs.doc_memory import EXAMPLES
from tests.sharing.elsewhere import open_elsewhere
from tests.traces import traces

pytestmark = pytest.mark.skipif(
    sys.platform != "linux", reason="Windows has the rule itself; the imitation needs /proc"
)
vfs = RealVfs()
MARKER = "quokkazebra"


def in_use(prefix):
    """Return the files that this process has mapped or open, among those whose path starts with ``prefix``."""
    mappings = Path("/proc/self/maps").read_text().splitlines()
    found = {line.split(maxsplit=5)[-1] for line in mappings if prefix in line}
    for number in os.listdir("/proc/self/fd"):
        with suppress(OSError):
            found.add(os.readlink(f"/proc/self/fd/{number}"))
    return {path for path in found if path.startswith(prefix) and not os.path.isdir(path)}


@pytest.fixture(autouse=True)
def refused(monkeypatch, tmp_path):
    """Apply the rule to the test's folder, and collect the paths that it refuses."""
    found = []

    def guarded(function):
        def call(*paths, dir_fd=None):
            folder = "" if dir_fd is None else os.readlink(f"/proc/self/fd/{dir_fd}")
            for path in (os.path.realpath(os.path.join(folder, path)) for path in paths):
                if path.startswith(str(tmp_path)) and any(f"{used}/".startswith(f"{path}/") for used in in_use(path)):
                    found.append(path)
                    raise PermissionError(errno.EACCES, "The file is being used by another process", path)
            return function(*(os.path.join(folder, path) for path in paths))

        return call

    with monkeypatch.context() as patch:
        for name in ("remove", "unlink", "replace", "rename"):
            patch.setattr(os, name, guarded(getattr(os, name)))
        patch.setattr("memoradb.storage.disk.vfs._REPLACE_PAUSES_SECONDS", (0,))
        patch.setattr("memoradb.storage.disk.vfs.sync_descriptor", lambda *_, **__: None)
        patch.setattr("memoradb.core.ram.mappings.BLOCK_FILES", True)
        gc.disable()  # a collection by chance would hide a mapping that is left
        yield found
    gc.enable()


def write(engine, times=1):
    for _ in range(times):
        QueryEngine(engine).execute("MERGE (n:N) SET n.text = $text", {"text": f"{engine.position:01500}"})
        engine.checkpoint()
        engine.rest()


@pytest.fixture
def short_segments(monkeypatch):
    monkeypatch.setattr("memoradb.storage.log.open_segment.SEGMENT_BYTES", 2_048)


def test_a_store_opens_and_closes_again_and_again(tmp_path, refused):
    for number in range(5):
        with memoradb.open(tmp_path) as db:
            db.execute("MERGE (n:N) SET n.text = $text CREATE (n)-[:R]->(:M {i: 1})", {"text": f"{number:09000}"})
    assert refused == [] and check(str(tmp_path)).problems == []


def test_a_damaged_file_of_an_index_prevents_no_checkpoint(tmp_path, refused, monkeypatch):
    monkeypatch.setattr("memoradb.storage.index.range_index.STORED_RUN_ROWS_MIN", 1 << 13)
    with memoradb.open(tmp_path) as db:
        db.execute("UNWIND range(1, 20000) AS i CREATE (:P {key: i * 7919 % 1000003})")
        db.execute("CREATE CONSTRAINT FOR (p:P) REQUIRE p.key IS UNIQUE")
    for file in tmp_path.glob("nodes/index-segment-*.bin"):
        content = bytearray(file.read_bytes())
        content[len(content) // 2] ^= 1
        file.unlink()
        file.write_bytes(content)
    for key in (-1, -2):
        with memoradb.open(tmp_path) as db:
            db.execute("CREATE (:P {key: $key})", {"key": key})
            assert db.execute("MATCH (p:P {key: 7919}) RETURN count(p)").value() == 1
    assert refused and check(str(tmp_path), latest=True).problems == []


def test_closing_compresses_a_mostly_empty_segment(tmp_path):
    with memoradb.open(tmp_path) as db:
        for size in (2 << 20, 1):
            db.execute("CREATE ({text: $text})", {"text": "a" * size})
    *_, (full, _), (last, _) = segments(vfs, f"{tmp_path}/log")
    assert full.compressed and last.sequence == 2


@pytest.mark.usefixtures("short_segments")
@pytest.mark.parametrize("history", ["all", "1KB"])
def test_what_a_reader_has_mapped_is_compressed_and_removed_later(tmp_path, history, monkeypatch):
    monkeypatch.setattr("memoradb.storage.checkpoint.checkpointer.SPACING_TRANSACTIONS", 2)
    with closing(Engine.open(path := str(tmp_path), background=False, history=history)) as engine:
        write(engine, 2)
        mapped = [vfs.map(str(file)) for file in tmp_path.glob("*/*")]
        write(engine, 4)
        assert not all(header.compressed for header, _ in segments(vfs, f"{path}/log")[:-1])
        mapped.clear()
        gc.collect()
        write(engine, 2)
        *full, _ = (header for header, _ in segments(vfs, f"{path}/log"))
        assert all(header.compressed for header in full) and (tmp_path / "log/wal-00000001.log").exists() == (
            history == "all"
        )
        named = {file.path for manifest in readable_manifests(vfs, path) for file in manifest.files}
        found = [f"{folder}/{name}" for folder in FOLDERS for name in vfs.list(f"{path}/{folder}")]
        assert sorted(name.removesuffix(".zst") for name in found) == sorted(named)
    assert check(path).problems == []


@pytest.mark.usefixtures("short_segments")
def test_a_checkpoint_whose_manifest_is_being_read_keeps_its_files(tmp_path):
    with closing(Engine.open(path := str(tmp_path), background=False)) as engine:
        write(engine)
        with open(tmp_path / "metadata/snapshot-000001.json"):
            write(engine, 4)
    assert len(readable_manifests(vfs, path)) == 3 and check(path).problems == []


def test_a_replacement_waits_for_a_reader(tmp_path, monkeypatch):
    (path := tmp_path / "superblock").write_bytes(b"old")
    with open(path) as reader:
        monkeypatch.setattr("time.sleep", lambda seconds: reader.close())
        vfs.write_atomically(str(path), b"new")
    assert path.read_bytes() == b"new"


@pytest.mark.usefixtures("short_segments")
@pytest.mark.parametrize("exists", [False, True])
def test_backups_and_restores_work(tmp_path, exists):
    backup, copy = memoradb.Backup(tmp_path / "vault"), tmp_path / "copy"
    with closing(Engine.open(path := f"{tmp_path}/data", background=False)) as engine:
        write(engine, 2)
        backup.update(path, progress=lambda done, _: write(engine, 0 if done else 2))
        with open(tmp_path / "vault/manifests/000000000001"):
            backup.update(path, keep=1)
            write(engine, 2)
            position = backup.update(path, keep=1).position
    assert backup.restore(tmp_path / "whole").position == position
    for stored, (name, _) in Repository.open(backup.connect()).objects().items():
        if "/log/" in name:
            (tmp_path / "vault" / stored).unlink()
    if exists:
        copy.mkdir()
    with pytest.raises(BackupError, match="is damaged"):
        backup.restore(copy)
    assert not [*tmp_path.glob(".*"), *copy.glob("*")]
    with pytest.raises(BackupError, match="--to") as caught:
        backup.restore(copy, salvage=True)
    position = int(str(caught.value).partition("--to ")[2].partition("`")[0])
    assert backup.restore(copy, salvage=True, to=position).position == position and check(str(copy)).problems == []


READS = (
    "MATCH (n:N) RETURN n.i, n.text, n.kind, n.list, n.vector, n.day",
    "MATCH (n:N {i: 4})-[r]->(m) RETURN n, r, m",
    "MATCH (n:N)<-[r]-() RETURN n.kind, sum(r.weight)",
    "MATCH ()-[r:R]->() RETURN r.weight, id(r)",
    "CALL db.index.vector.queryNodes('near', 2, [x IN range(1, 32) | 1.0 * x])",
    "CALL gds.graph.project('copy', '*', '*')",
    "AS OF TRANSACTION 2 MATCH (n:N) RETURN n.i, n.text",
)


@pytest.fixture(scope="module")
def original(tmp_path_factory):
    """A closed store with each kind of column and index, and enough rows for results to stay arrays."""
    with memoradb.open(path := tmp_path_factory.mktemp("original")) as db:
        db.execute(
            """UNWIND range(1, 1100) AS i
            CREATE (:N {i: i, text: 'text ' + i, kind: 'kind ' + i % 3, list: [i, i], day: date('2020-01-02'),
                        vector: [x IN range(1, 32) | 0.5 * x + i]})-[:R {weight: i}]->(:M)"""
        )
        db.execute("CREATE INDEX FOR (n:N) ON (n.i)")
        db.execute("CREATE VECTOR INDEX near FOR (n:N) ON (n.vector) OPTIONS {indexConfig: {`vector.dimensions`: 32}}")
        db.memory.store(f"The safe word is {MARKER}", about="Ada")
        db.memory.store("Ada likes tea", about="Ada")
    return path


@pytest.fixture
def store(original, tmp_path):
    return shutil.copytree(original, tmp_path / "store")


def use(db):
    """Fill the caches, and return results that have not been read yet."""
    results = [db.execute(query) for query in READS]
    db.execute("MATCH (n:N {i: 2}) SET n.text = 'changed'")  # its undo refers to a mapped column
    db.memory.store("Bo likes coffee", about="Bo")
    assert "tea" in str(db.memory.recall("What does Ada like?"))
    return results


@pytest.mark.parametrize(("history", "is_used"), [("all", True), ("1KB", False)])
def test_an_erasure_is_purged_by_the_process_that_has_mapped_the_files(store, history, is_used, monkeypatch):
    monkeypatch.setattr("memoradb.storage.erasure.purger.Purger.start", lambda _: None)  # the waiting call purges
    assert traces(store, [MARKER])
    with memoradb.open(store, history=history) as db:
        results = use(db) if is_used else []
        db.memory.erase(text=MARKER)
        with open_elsewhere(store) as joined:
            joined.execute("CALL db.awaitErasures(60)")  # which must not keep them mapped itself
        assert traces(store, [MARKER]) == []
    assert not is_used or results[0].column("n.text")[-1] == "text 1100"


def test_a_round_of_sync_purges_the_erasure_that_it_receives(tmp_path, monkeypatch):
    monkeypatch.setenv("MEMORADB_SYNC", "manual")
    monkeypatch.setattr("memoradb.storage.erasure.purger.Purger.start", lambda _: None)
    target = {"target": str(tmp_path / "target")}
    with memoradb.open(tmp_path / "desk") as desk, memoradb.open(tmp_path / "laptop") as laptop:
        desk.memory.store(f"The safe word is {MARKER}")
        desk.memory.store("Ada likes tea")
        desk.execute("CALL sync.init($target, {name: 'desk'})", target)
        laptop.execute("CALL sync.join($target, {name: 'laptop'})", target)
        laptop.checkpoint()
        desk.memory.erase(text=MARKER)
        desk.execute("CALL sync.run()")
        laptop.execute("CALL sync.run()")
        assert traces(tmp_path / "laptop", [MARKER]) == [] and "tea" in str(laptop.memory.recall("Ada"))


def test_a_reader_delays_the_purge_and_is_not_disturbed(store, monkeypatch):
    monkeypatch.setattr("memoradb.storage.erasure.purger.Purger.start", lambda _: None)
    monkeypatch.setattr("memoradb.core.tuning._is_allowed", True)
    with memoradb.open(store) as db:
        reader, purger = db.storage.snapshot(), db.storage.purger
        expected = state_hash(reader)
        db.memory.erase(text=MARKER)
        assert not purger.attempt() and "in this process" in purger.failure
        assert state_hash(reader) == expected
        gc.freeze()  # as a server does
        del reader
        assert purger.attempt() and traces(store, [MARKER]) == []


def test_encrypting_succeeds_the_first_time(store, tmp_path, monkeypatch):
    for name in ("HOME", "XDG_CONFIG_HOME", "XDG_DATA_HOME"):  # where the key's source is noted
        monkeypatch.setenv(name, str(tmp_path))
    (key := tmp_path / "key").write_text("correct horse battery staple")
    done = command("encrypt", "--data", str(store), "--key-file", str(key))
    assert done.exit_code == 0, done.exception
    assert traces(store, [MARKER]) == []
    shutil.rmtree(store)


def test_a_closed_store_can_be_deleted_while_its_results_and_transactions_exist(store):
    with memoradb.open(store) as db:
        assert in_use(f"{store}/nodes/property"), "the graph is not read at once"
        results, position = use(db), db.storage.position
        transaction = db.transaction()
        transaction.execute("MATCH (n:N {i: 1}) SET n.text = 'never'")
    assert check(str(store)).problems == []
    shutil.rmtree(store)
    assert results[0].column("n.text")[-1] == "text 1100" and db.storage.position == position
    with pytest.raises(DatabaseClosed):
        transaction.commit()


def test_no_operation_of_the_memory_leaves_a_cache_that_keeps_files_mapped(tmp_path):
    examples = [example for name, example in EXAMPLES.items() if name != "erase"]  # a purge would drop the caches
    for session in (examples[:3], examples[3:]):
        with memoradb.open(tmp_path / "store") as db:
            for example in session:
                db.execute(example)
    shutil.rmtree(tmp_path / "store")


def test_a_reader_outlasts_the_closing(store):
    with closing(Engine.open(str(store))) as engine:
        expected = state_hash(engine.snapshot())
    with closing(Engine.open(str(store))) as engine:
        reader = engine.snapshot()
    assert state_hash(reader) == expected


def test_a_sample_is_moved_into_place(tmp_path, monkeypatch):
    monkeypatch.setattr("memoradb.cli.serve.load_sample", lambda db, name: db.execute("CREATE (:N {a: 1})-[:R]->()"))
    fill(f"{tmp_path}/data", "people")
    assert os.listdir(tmp_path) == ["data"] and check(f"{tmp_path}/data").problems == []
