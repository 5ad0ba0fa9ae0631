"""The disk fills, or the machine crashes, at each step of background work. Retention needs no new checkpoint."""

import random
from contextlib import suppress

import numpy as np
import pytest

from memoradb.core.clock import ManualClock
from memoradb.core.columnar.columns import lift
from memoradb.core.errors import DiskFull
from memoradb.storage.checkpoint import checkpointer, thinning
from memoradb.storage.checkpoint.checkpointer import SWEEP_NS
from memoradb.storage.checkpoint.manifest import manifest_numbers, newest_manifests, orphans
from memoradb.storage.disk.vfs_memory import MemoryVfs
from memoradb.storage.engine import Engine
from memoradb.storage.view import Element
from tests.storage.workload import PATH, commit, slots

NODES = np.arange(200)
DAY_NS = 86_400 * 10**9


def opened(vfs: MemoryVfs, history: str = "all", clock: ManualClock | None = None) -> Engine:
    return Engine.open(PATH, vfs=vfs, history=history, clock=clock or ManualClock(), background=False)


def update(engine: Engine) -> None:
    chance = random.Random(engine.position)
    commit(engine, lambda view: view.set_property(Element.NODE, NODES, "x", lift([chance.random() for _ in NODES])))


def fill(vfs: MemoryVfs, free: int) -> None:
    vfs.faults.capacity_bytes = vfs.used_bytes() + free


@pytest.fixture
def disk(monkeypatch: pytest.MonkeyPatch) -> MemoryVfs:
    """Return a store whose next checkpoint also merges relationships, thins and compresses."""
    monkeypatch.setattr("memoradb.storage.log.open_segment.SEGMENT_BYTES", 4_096)
    monkeypatch.setattr(checkpointer, "SPACING_TRANSACTIONS", 1)
    monkeypatch.setattr(checkpointer, "STATE_HASH_ELEMENTS", 0)
    engine = opened(vfs := MemoryVfs())
    commit(engine, lambda view: view.create_nodes(len(NODES), ["A"], {}))
    for _ in range(6):
        for _ in range(4):
            update(engine)
        engine.checkpoint()
    commit(engine, lambda view: view.create_relationships("R", NODES[:20], NODES[20:40], {}))
    update(engine)
    monkeypatch.setattr(thinning, "OLD_MAX", 2)
    return vfs.copy()


def checkpoint_unasked(engine: Engine) -> None:
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("memoradb.core.limits.CHECKPOINT_LOG_RECORDS", 0)
        patch.setattr("memoradb.storage.graph.adjacency.Adjacency.is_due", lambda *_: True)
        engine.checkpointer.touch()


@pytest.mark.parametrize("leaves_reserve", [True, False])
def test_the_disk_fills_at_each_step(disk: MemoryVfs, leaves_reserve: bool) -> None:
    engine = opened(vfs := disk.copy())
    first = vfs.operations
    checkpoint_unasked(engine)
    steps, failures = vfs.operations - first, 0
    assert len(manifest_numbers(vfs, PATH)) == 4
    commit(engine, lambda view: view.delete_nodes(slots(0), detach=True))
    expected = engine.snapshot().state_hash()
    for step in range(1, steps + 1):
        engine = opened(vfs := disk.copy())
        at = vfs.operations + step
        vfs.before = lambda n, vfs=vfs, at=at: n == at and fill(vfs, vfs.used_bytes() // 7 if leaves_reserve else 0)
        checkpoint_unasked(engine)
        failures += engine.metrics()["checkpoint_failures"]
        assert engine.metrics()["checkpoints"] or orphans(vfs, PATH, set()) == []
        commit(engine, lambda view: view.delete_nodes(slots(0), detach=True))
        after = vfs.crash()
        after.faults.capacity_bytes, used = vfs.faults.capacity_bytes, after.used_bytes()
        again = opened(after, "1KB")
        assert again.snapshot().state_hash() == expected and after.used_bytes() < used - 30_000
    assert failures > 5


def test_a_crash_at_each_step_of_thinning_loses_no_state(disk: MemoryVfs) -> None:
    engine, images = opened(disk), []
    expected = {position: engine.history.at(position).state_hash() for position in (2, 6, 10, 14, 18, 27)}
    disk.before = lambda _: images.append(disk.image())
    engine.checkpointer.sweep()
    assert len(images) > 4
    for image in images:
        again = opened(image)
        assert {position: again.history.at(position).state_hash() for position in expected} == expected
        again.checkpointer.sweep()
        assert orphans(image, PATH, set()) == []


def test_the_steps_of_the_manual_recover_from_a_full_disk(disk: MemoryVfs) -> None:
    engine = opened(disk)
    fill(disk, 30_000)
    with suppress(DiskFull):
        while True:
            update(engine)
    commit(engine, lambda view: view.delete_nodes(NODES[199:], detach=True))
    free, seen = engine.space.free(), []
    disk.before = lambda _: seen.append(engine.space.free())
    checkpoint_unasked(engine)
    disk.before = None
    assert min(seen) >= min(free, engine.space.reserve) and engine.space.free() == free
    assert engine.background.is_failing("checkpoint")
    commit(engine, lambda view: view.delete_nodes(NODES[100:199], detach=True))
    with suppress(DiskFull):
        engine.close()
    again = opened(disk, "1KB")
    again.checkpoint()
    again.checkpoint()
    commit(again, lambda view: view.create_nodes(1, ["B"], {}))
    assert again.snapshot().node_count() == 101 and again.space.free() > free + 30_000


def test_a_delete_gets_a_small_segment_if_a_whole_one_does_not_fit() -> None:
    engine = opened(vfs := MemoryVfs())
    commit(engine, lambda view: view.create_nodes(1, ["A"], {"x": lift([random.Random(1).randbytes(900_000).hex()])}))
    fill(vfs, 300_000)
    segments = engine.metrics()["log_segments"]
    commit(engine, lambda view: view.delete_nodes(slots(0), detach=True))
    assert engine.metrics()["log_segments"] == segments + 1


def test_history_expires_without_writes_but_not_because_the_clock_jumps(disk: MemoryVfs) -> None:
    engine = opened(disk, "7d", clock := ManualClock())
    disk.overwrite(orphan := f"{PATH}/nodes/labels-{'0' * 16}.bin", b"left by a crash")
    clock.now_ns = lambda: clock.monotonic_ns() + 365 * DAY_NS
    clock.advance(6 * DAY_NS)
    engine.rest()
    assert engine.history.horizon == 0 and not disk.exists(orphan)
    clock.advance(2 * DAY_NS)
    engine.rest()
    assert engine.history.horizon == engine.position


def test_no_log_goes_that_a_damaged_checkpoint_would_have_to_replace(disk: MemoryVfs) -> None:
    newest, previous, *_ = newest_manifests(disk, PATH)
    path = f"{PATH}/{max(set(newest.files) - set(previous.files), key=lambda file: file.size).path}"
    intact = disk.read(path)
    for damaged in (b"", intact[:-1] + bytes([intact[-1] ^ 1])):
        (vfs := disk.copy()).overwrite(path, damaged)
        engine = opened(vfs, "1KB", clock := ManualClock())
        clock.advance(SWEEP_NS)
        engine.rest()
        assert engine.history.horizon == 0 and engine.background.is_failing("retention") == bool(damaged)
