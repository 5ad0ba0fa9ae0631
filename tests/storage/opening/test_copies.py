"""A held checkpoint and its log survive retention, and are a whole database."""

import errno
import subprocess
import sys

import pytest

from memoradb.core.errors import HistoryUnavailable
from memoradb.memql.session import QueryEngine
from memoradb.storage.checkpoint.manifest import newest_manifests, write_manifest
from memoradb.storage.disk.holds import Hold, first_safe_segment, held_files
from memoradb.storage.disk.vfs import RealVfs, translate
from memoradb.storage.disk.vfs_memory import MemoryVfs
from memoradb.storage.engine import Engine
from memoradb.storage.opening.copies import hold_checkpoint


def churn(engine, rounds):
    for _ in range(rounds):
        QueryEngine(engine).execute("CREATE ({text: $text, n: rand()})", {"text": "x" * 3_000})
        engine.checkpoint()
        engine.rest()


@pytest.fixture
def engine(monkeypatch):
    monkeypatch.setattr("memoradb.storage.log.open_segment.SEGMENT_BYTES", 2_048)
    engine = Engine.open("/d", vfs=MemoryVfs(), history="1KB", background=False)
    churn(engine, 3)
    return engine


def test_a_copy_made_long_after_the_hold_opens_with_the_latest_state(engine):
    vfs = engine.vfs
    with hold_checkpoint(vfs, "/d", next(newest_manifests(vfs, "/d"))) as held:
        churn(engine, 6)
        assert engine.metrics()["log_archived_bytes"]
        for name in (parts := ["memoradb.json", *held.files, *(f"log/{name}" for name in vfs.list("/d/log"))]):
            content = b""
            while piece := held.read(name, len(content), 1_000)[0]:
                content += piece
            vfs.make_directory(f"/copy/{name}".rpartition("/")[0])
            vfs.write_atomically(f"/copy/{name}", content)
        write_manifest(vfs, "/copy", held.manifest)
    copy = Engine.open("/copy", vfs=vfs, background=False)
    assert copy.store.state_hash() == engine.store.state_hash()
    churn(copy, 1)
    churn(engine, 1)
    assert {name.partition("/")[0] for name in parts if not vfs.exists(f"/d/{name}")} >= {"log", "nodes"}
    with pytest.raises(HistoryUnavailable):
        hold_checkpoint(vfs, "/d", held.manifest)


def test_a_hold_passes_over_the_lock_file_of_another_user(tmp_path):
    class Denying(RealVfs):
        def lock(self, path, note=""):
            if path.endswith("hold-1"):
                raise translate(error := OSError(errno.EACCES, ""), path) from error
            return super().lock(path, note)

    Hold(RealVfs(), str(tmp_path)).release()
    with Hold(Denying(), str(tmp_path), ["a"]):
        assert held_files(Denying(), str(tmp_path)) == {"a"}


def test_a_file_is_held_while_it_is_received(engine):
    name = "nodes/labels-0123456789abcdef.bin"
    with Hold(engine.vfs, "/d", [name]):
        engine.vfs.write_atomically(f"/d/{name}.tmp", b"half")
        churn(engine, 1)
        assert engine.vfs.exists(f"/d/{name}.tmp")


def test_a_hold_ends_with_its_process(tmp_path):
    code = (
        "import sys; from memoradb.storage.disk import holds, vfs;"
        "held = holds.Hold(vfs.RealVfs(), sys.argv[1], ['a']); print(flush=True); input()"
    )
    with subprocess.Popen(
        [sys.executable, "-c", code, tmp_path], stdin=subprocess.PIPE, stdout=subprocess.PIPE
    ) as child:
        child.stdout.readline()
        with Hold(RealVfs(), str(tmp_path), ["b"]):
            assert held_files(RealVfs(), str(tmp_path)) == {"a", "b"}
        child.kill()
    assert held_files(RealVfs(), str(tmp_path)) == set()


def test_a_hold_never_loses_to_a_removal_under_way(engine, monkeypatch):
    archive, refused = engine._log.archive, []
    remove = archive._remove

    def hold_and_remove(number):
        assert first_safe_segment(engine.vfs, "/d") == number + 1
        refused.append(number)
        remove(number)

    monkeypatch.setattr(archive, "_remove", hold_and_remove)
    churn(engine, 2)
    assert refused
