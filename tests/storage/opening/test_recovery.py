"""If opening fails, its error names the file that is at fault."""

import pytest
from msgspec.structs import replace

from memoradb.core.errors import CorruptionError
from memoradb.storage.checkpoint.manifest import manifest_name, newest_manifests, write_manifest
from memoradb.storage.disk.vfs_memory import MemoryVfs
from memoradb.storage.engine import Engine
from memoradb.storage.log.reader import LogReader
from memoradb.storage.log.superblock import read_superblock
from memoradb.storage.log.writer import LogWriter
from memoradb.storage.opening.salvage import salvage
from tests.cluster.replicas import adding, values
from tests.storage.workload import PATH, UUID, commit, open_engine


def with_short_history():
    """Return a disk whose log begins with the newest checkpoint, and after the one before it."""
    vfs = MemoryVfs()
    engine = Engine.open(PATH, vfs=vfs, history="1B", background=False)
    for value in range(4):
        commit(engine, adding(value))
        engine._log.end_segment()
        commit(engine, adding(value))
        engine.checkpoint()
    engine.close()
    return vfs


def test_a_damaged_checkpoint_is_named_and_not_the_log_that_has_expired():
    vfs = with_short_history()
    for file in next(newest_manifests(vfs, PATH)).files:
        (copy := vfs.copy()).remove(path := f"{PATH}/{file.path}")
        with pytest.raises(CorruptionError) as raised:
            open_engine(copy)
        assert raised.value.file == path


def test_a_lost_manifest_is_named_as_a_possible_cause():
    vfs = with_short_history()
    newest = next(newest_manifests(vfs, PATH))
    vfs.remove(path := f"{PATH}/metadata/{manifest_name(newest.number)}")
    with pytest.raises(CorruptionError, match=path):
        open_engine(vfs)


@pytest.mark.parametrize("later", [0, 1])
def test_a_log_that_goes_on_from_a_received_checkpoint_is_not_replayed_without_it(later):
    source = MemoryVfs()
    engine = open_engine(source)
    for value in range(3):
        commit(engine, adding(value))
    engine.close()
    received = next(newest_manifests(source, PATH))
    vfs = MemoryVfs()
    open_engine(vfs).close()
    for file in received.files:
        vfs.write_atomically(f"{PATH}/{file.path}", source.read(f"{PATH}/{file.path}"))
    reader = LogReader(vfs, f"{PATH}/log", UUID, read_superblock(vfs, PATH))
    list(reader.stream())
    writer = LogWriter(vfs, f"{PATH}/log", UUID, reader)
    manifest = write_manifest(vfs, PATH, replace(received, place=writer.place, at=received.state, is_foreign=True))
    writer.restart(received.state)
    writer.close()
    engine = open_engine(vfs)
    for value in range(later):
        commit(engine, adding(value))
    assert values(engine.snapshot()) == [0, 1, 2, *range(later)]
    killed = vfs.copy()
    killed.remove(f"{PATH}/metadata/{manifest_name(manifest.number)}")
    with pytest.raises(CorruptionError, match="checkpoint at position 3"):
        open_engine(killed)
    damaged = vfs.copy()
    damaged.remove(next(f"{PATH}/{file.path}" for file in received.files if file.section == "nodes/indexes"))
    assert salvage(PATH, "/saved", damaged).lost_parts == ["the indexes and constraints"]
    assert values(open_engine(damaged, path="/saved").snapshot()) == [0, 1, 2, *range(later)]
