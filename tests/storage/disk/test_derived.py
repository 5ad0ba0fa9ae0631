"""Damaged full-text and vector indexes, beyond what ``test_every_file`` does to a small store of one process."""

from pathlib import Path

import pytest

import memoradb
from memoradb.backup.repository import Damaged, Repository
from memoradb.core.columnar.columns import lift
from memoradb.core.encoding.keys import KeySource
from memoradb.storage.checkpoint.manifest import newest_manifests
from memoradb.storage.disk.derived import search_index_of
from memoradb.storage.disk.vfs import RealVfs
from memoradb.storage.opening.check import check
from memoradb.storage.opening.encrypting import encrypt
from memoradb.storage.view import IndexKind
from tests.bucket.buckets import Servers
from tests.cluster.replicas import Replicas
from tests.storage.internals import search_mode
from tests.storage.workload import PATH, index

NODES = 600
"""So many that a missing full-text index is built in the background."""
CREATE = """UNWIND range(1, $n) AS i
    CREATE (:N {i: i, text: 'word' + substring('abcdefghij', i % 10, 1), v: vector([i, i % 7, 1.0])})"""
WORDS = "CALL db.index.fulltext.queryNodes('words', 'wordd') YIELD node RETURN count(*)"
NEAR = "CALL db.index.vector.queryNodes('near', 1, [20.0, 6.0, 1.0]) YIELD node RETURN node.i"


def fill(db):
    db.execute("CREATE FULLTEXT INDEX words FOR (n:N) ON EACH [n.text]")
    db.execute("CREATE VECTOR INDEX near FOR (n:N) ON n.v OPTIONS {indexConfig: {`vector.dimensions`: 3}}")
    db.execute(CREATE, {"n": NODES})


def flipped(content):
    content = bytearray(content)
    content[len(content.rstrip(b"\0")) - 1] ^= 1
    return bytes(content)


def flip(file):
    file.write_bytes(flipped(file.read_bytes()))


def largest(path, folder):
    return max((path / folder).iterdir(), key=lambda file: file.stat().st_size)


def latest_indexes(path):
    return {search_index_of(file.path) for file in next(newest_manifests(RealVfs(), str(path))).files} - {None}


@pytest.fixture
def path(tmp_path):
    with memoradb.open(tmp_path / "db") as db:
        fill(db)
        db.execute("CALL db.awaitIndexes(60)")
    return tmp_path / "db"


def flip_the_padding(file):
    content = file.read_bytes()
    assert content.endswith(b"\0\0\0\0")
    file.write_bytes(content[:-1] + b"\1")


@pytest.mark.parametrize("damage", [flip, flip_the_padding, Path.unlink])
@pytest.mark.parametrize("folder", ["text", "vectors"])
def test_a_program_that_only_searches_leaves_the_index_repaired(path, folder, damage, caplog):
    damage(file := largest(path, folder))
    for _ in range(2):
        with memoradb.open(path) as db:
            assert (db.execute(WORDS).value(), db.execute(NEAR).value()) == (NODES // 10, 20)
            db.execute("CALL db.awaitIndexes(60)")
        assert check(str(path)).ok and len(latest_indexes(path)) == 2
    assert [file.relative_to(path).as_posix() in line for line in caplog.messages] == [True]


def test_a_rebuilt_vector_index_gets_its_graph_without_a_commit(tmp_path, monkeypatch, manual_jobs):
    monkeypatch.setattr("memoradb.storage.vector.table.HNSW_ROWS_MIN", 200)
    with memoradb.open(tmp_path) as db:
        fill(db)
        db.storage.supervisor.run_due()
        mode = search_mode(db.storage.store.indexes["near"])
    flip(largest(tmp_path, "vectors"))
    with memoradb.open(tmp_path) as db:
        assert db.execute(NEAR).value() == 20
        assert db.storage.store.builder.is_building("near")
        db.storage.supervisor.run_due()
        assert search_mode(db.storage.store.indexes["near"]) == mode


@pytest.mark.parametrize("is_large", [False, True])
def test_what_a_backup_finds_leaves_the_next_checkpoint_with_its_whole_index(path, is_large, tmp_path, monkeypatch):
    if is_large:  # closing could then leave the latest checkpoint as it is
        monkeypatch.setattr("memoradb.storage.checkpoint.checkpointer.LARGE_STORE_NODES", 1)
    flip(largest(path, "text"))
    with memoradb.open(path) as db:
        db.backup(str(tmp_path / "backup"))
    assert latest_indexes(path) == {"vectors/index-1"} and check(str(path)).ok


def test_a_file_that_is_whole_again_stays_in_the_checkpoint(path, tmp_path):
    content = (file := largest(path, "text")).read_bytes()
    flip(file)
    with memoradb.open(path) as db:
        db.backup(str(tmp_path / "backup"))
        with file.open("r+b") as opened:
            opened.write(content)
    assert len(latest_indexes(path)) == 2


def test_a_store_with_a_damaged_index_can_be_encrypted(path, monkeypatch):
    monkeypatch.setenv("MEMORADB_KEY", "a long key for this test only")
    flip(largest(path, "vectors"))
    largest(path, "text").unlink()
    assert encrypt(RealVfs(), str(path), KeySource())
    assert check(str(path)).ok
    with memoradb.open(path) as db:
        assert (db.execute(WORDS).value(), db.execute(NEAR).value()) == (NODES // 10, 20)


def test_a_past_state_does_without_an_index_that_its_object_store_has_lost(tmp_path, monkeypatch, caplog):
    with Servers(tmp_path) as servers:
        options = {"history": "1h", "clock": servers.clock}
        fill(first := servers.open(create=True, **options))
        for _ in range(9):  # until the history begins at a checkpoint with index files of its own
            servers.clock.advance(20 * 60 * 10**9)
            first.execute(CREATE, {"n": 4 * NODES})
            first.engine.checkpoint()
        second, fetch = servers.open(**options), Repository._fetch

        def without_text(repository, name, piece):
            if name.startswith("text/"):
                raise Damaged(f"{name} is missing.")
            return fetch(repository, name, piece)

        monkeypatch.setattr(Repository, "_fetch", without_text)
        past = second.engine.history.at(second.engine.history.horizon)
        assert len(past.text_search("words", "wordd").slots) == past.node_count() // 10 > 0
        assert "rebuilt from the data" in caplog.text


def test_a_member_sends_its_checkpoint_without_a_damaged_index():
    group = Replicas()
    leader, group.cut = group.elect(1), {3}
    leader.write(lambda view: view.create_index(index("words", IndexKind.FULLTEXT, "Note", "text")))
    for _ in range(4):
        leader.write(lambda view: view.create_nodes(200, ["Note"], {"text": lift(["a word"] * 200)}))
        group.wait(5)
        group[1].engine.checkpoint()
        group[2].engine.checkpoint()
    for name, content in group.disks[1].files().items():
        if name.startswith(f"{PATH}/text/"):
            group.disks[1].overwrite(name, flipped(content))
    group.cut = set()
    group.wait(30)
    assert any(manifest.is_foreign for manifest in newest_manifests(group.disks[3], PATH))
    assert len(group[3].engine.snapshot().text_search("words", "word").slots) == 800
