"""Background maintenance of the log, driven by a manual clock."""

from pathlib import Path

import pytest

from memoradb.core.clock import ManualClock
from memoradb.core.columnar.columns import lift
from memoradb.core.errors import CorruptionError, ReadOnlyDatabase
from memoradb.storage.background.supervisor import Supervisor
from memoradb.storage.disk.vfs import RealVfs
from memoradb.storage.disk.vfs_memory import MemoryVfs
from memoradb.storage.engine import Engine
from memoradb.storage.log.maintenance import IDLE_NS, SEGMENTS_WAITING_MAX, IdleWatch
from memoradb.storage.log.place import segments
from memoradb.storage.log.reader import LogReader
from memoradb.storage.log.superblock import read_superblock
from memoradb.storage.log.writer import LogWriter
from tests.storage.workload import PATH, UUID, commit, open_engine
from tests.waiting import eventually


@pytest.fixture
def small_segments():
    """Override the folder's fixture: finishing a small segment would sync the log early."""


def an_engine(vfs: MemoryVfs, clock: ManualClock, durability: str = "strict") -> Engine:
    return Engine.open(PATH, vfs=vfs, clock=clock, durability=durability, new_uuid=lambda: UUID, background=False)


def test_after_a_moment_of_idleness_the_superblock_says_what_is_durable() -> None:
    vfs, clock = MemoryVfs(), ManualClock()
    engine = an_engine(vfs, clock)
    commit(engine, lambda view: view.create_nodes(1, [], {}))
    engine.rest()
    assert read_superblock(vfs, PATH).durable == 0
    clock.advance(IDLE_NS)
    engine.rest()
    assert read_superblock(vfs, PATH).durable == 1
    operations = vfs.operations
    engine.rest()
    assert vfs.operations == operations  # the superblock is already up to date
    # Now losing the record is damage, not a torn tail.
    (segment,) = vfs.list(f"{PATH}/log")
    damaged = vfs.crash()
    raw = damaged.read(f"{PATH}/log/{segment}")
    damaged.overwrite(f"{PATH}/log/{segment}", raw.rstrip(b"\0")[:-1].ljust(len(raw), b"\0"))
    with pytest.raises(CorruptionError):
        open_engine(damaged)


def test_with_relaxed_durability_rest_makes_durable_what_was_acknowledged() -> None:
    vfs, clock = MemoryVfs(3), ManualClock()
    engine = an_engine(vfs, clock, "relaxed")
    for _ in range(5):
        commit(engine, lambda view: view.create_nodes(1, [], {}))
    assert engine.metrics()["durable_position"] == 0 and engine.snapshot().node_count() == 5
    engine.rest()
    assert engine.metrics()["durable_position"] == 5
    assert open_engine(vfs.crash()).snapshot().node_count() == 5


@pytest.mark.usefixtures("manual_jobs")
def test_the_job_rests_when_the_log_is_idle_and_then_waits_for_a_commit(tmp_path: Path) -> None:
    engine = Engine.open(str(tmp_path / "db"), clock=(clock := ManualClock()))
    commit(engine, lambda view: view.create_nodes(1, [], {}))
    for elapsed_ns, durable in ((IDLE_NS - 1, 0), (1, 1)):
        clock.advance(elapsed_ns)
        engine.supervisor.run_due()
        assert read_superblock(RealVfs(), str(tmp_path / "db")).durable == durable
    assert engine._idle.job.due_ns is None
    engine.close()


def a_watch(durability: str = "strict") -> tuple[MemoryVfs, ManualClock, LogWriter, IdleWatch]:
    vfs, clock = MemoryVfs(), ManualClock()
    vfs.make_directory("/log")
    reader = LogReader(vfs, "/log", UUID)
    list(reader.records())
    writer = LogWriter(vfs, "/log", UUID, reader, durability, "/super")
    return vfs, clock, writer, IdleWatch(writer, clock, Supervisor())


def test_segments_are_set_aside_and_compressed_without_waiting_for_idleness(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("memoradb.storage.log.open_segment.SEGMENT_BYTES", 4_096)
    vfs, _, writer, watch = a_watch()
    while writer.place.segment < 3:
        writer.append(b"text " * 100)
    watch.touch()
    assert not watch.rest()
    headers = [header for header, _ in segments(vfs, "/log")]
    assert [header.compressed for header in headers] == [True, True, False]


def test_while_there_are_commits_the_newest_full_segments_wait_for_an_idle_moment(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr("memoradb.storage.log.open_segment.SEGMENT_BYTES", 4_096)
    vfs, clock, writer, watch = a_watch()
    while writer.place.segment < SEGMENTS_WAITING_MAX + 3:
        writer.append(b"text " * 100)
    watch.touch()
    assert not watch.rest(patient=True)
    assert [header.compressed for header, _ in segments(vfs, "/log")].count(True) == 2
    clock.advance(IDLE_NS)
    assert watch.rest(patient=True)
    assert [header.compressed for header, _ in segments(vfs, "/log")].count(False) == 1


def test_what_fails_in_the_background_is_counted_and_tried_again(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("memoradb.storage.log.open_segment.SEGMENT_BYTES", 4_096)
    vfs, _, writer, watch = a_watch()
    while writer.place.segment < 3:
        writer.append(b"text " * 100)
    vfs.faults.capacity_bytes = vfs.used_bytes()
    watch.rest()
    assert watch.job.failure.attempts == 1 and not any(header.compressed for header, _ in segments(vfs, "/log"))
    vfs.faults.capacity_bytes = None
    watch.rest()
    assert watch.job.failure.attempts == 1 and writer.archive.compressed_bytes


def test_a_sync_that_fails_in_the_background_stops_the_writer() -> None:
    vfs, _, writer, watch = a_watch("relaxed")
    writer.wait(writer.append(b"x"))
    vfs.faults.fail_syncs = True
    with pytest.raises(ReadOnlyDatabase):
        watch.rest()
    with pytest.raises(ReadOnlyDatabase, match="stopped"):
        writer.append(b"y")


def test_a_thread_is_woken_when_a_segment_is_half_full(tmp_path: Path) -> None:
    engine = Engine.open(str(tmp_path / "db"), durability="relaxed")
    text = "many words of no importance " * 2_000
    while engine.metrics()["log_segments"] < 3:
        commit(engine, lambda view: view.create_nodes(1, [], {"text": lift([text])}))
    eventually(lambda: engine.metrics()["log_archived_bytes"])
    position = engine.position
    engine.close()
    again = Engine.open(str(tmp_path / "db"))
    assert again.position == position and again.metrics()["transactions"] == position
    again.close()
