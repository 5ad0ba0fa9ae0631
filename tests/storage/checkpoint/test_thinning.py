"""Old checkpoints stay few and small beside the log, and every past state stays readable."""

import random
from itertools import pairwise
from unittest.mock import Mock

import pytest

import memoradb
from bench.small.aged_history import single_updates
from memoradb.backup.folder import Folder
from memoradb.backup.restore import restore
from memoradb.core.clock import ManualClock
from memoradb.core.temporal.calendar import DAY_NS
from memoradb.storage.checkpoint import checkpointer, inventory, thinning
from memoradb.storage.checkpoint.manifest import KEPT, manifest_numbers, readable_manifests
from memoradb.storage.checkpoint.retention import Retention
from memoradb.storage.checkpoint.thinning import HISTORY_STEPS, LOG_SHARE, OLD_MAX, Summary, thinned
from memoradb.storage.disk.vfs import RealVfs
from memoradb.storage.disk.vfs_memory import MemoryVfs
from tests.storage.workload import PATH, commit, open_engine

MB = 10**6


def survivors(count: int, size: int, retention: Retention, every: int = 1) -> list[Summary]:
    """Write checkpoints that share no file, 7 MB of log apart, and thin them after ``every`` of them."""
    kept: list[Summary] = []
    for n in range(1, count + 1):
        kept.append(Summary(n, n, n, n, n * 7 * MB, paths=[str(n)], sizes=[size]))
        if n % every == 0:
            numbers = thinned(kept, 0, retention, lambda earlier, later: later.position - earlier.position)
            kept = [checkpoint for checkpoint in kept if checkpoint.number in numbers]
    return kept


@pytest.mark.parametrize("every", [1, 1_500])
@pytest.mark.parametrize("size", [1, 22 * MB, 900 * MB])
def test_number_bytes_and_replay_are_bounded(size: int, every: int) -> None:
    kept = survivors(1_500, size, Retention(), every)
    end = kept[-1].log_bytes
    assert len(kept) <= OLD_MAX + KEPT and size * (len(kept) - KEPT) <= LOG_SHARE * end
    for earlier, later in pairwise([Summary(), *kept]):
        assert later.log_bytes - earlier.log_bytes <= max(size / LOG_SHARE + 7 * MB, 2 * (end - later.log_bytes))


@pytest.mark.parametrize("size", [1, 9_000 * MB])
@pytest.mark.parametrize("retention", [Retention(duration_us=800), Retention(bytes=800 * 7 * MB)])
def test_a_limited_history_keeps_checkpoints_at_which_it_can_end(retention: Retention, size: int) -> None:
    positions = [0, *(checkpoint.position for checkpoint in survivors(800, size, retention))]
    assert max(later - earlier for earlier, later in pairwise(positions)) <= 800 / HISTORY_STEPS


@pytest.mark.parametrize("days_apart", [1, 3, 10])
def test_a_duration_expires_however_little_is_written_between_checkpoints(days_apart, tmp_path) -> None:
    clock, days = ManualClock(20_000 * DAY_NS), []
    with memoradb.open(tmp_path, clock=clock, history="16d") as db:
        for _ in range(40 // days_apart):
            db.execute("CREATE (:Note)")
            db.checkpoint()
            days.append(clock.now_ns() // DAY_NS)
            clock.advance(days_apart * DAY_NS)
        oldest = readable_manifests(RealVfs(), str(tmp_path))[0]
    assert 16 - days_apart <= days[-1] - oldest.time_us * 1_000 // DAY_NS <= 18 + days_apart


def test_single_updates_leave_few_copies_of_their_column(tmp_path, monkeypatch) -> None:
    monkeypatch.setattr(checkpointer, "SPACING_TRANSACTIONS", 100)
    monkeypatch.setattr(thinning, "SMALL_BYTES", 0)
    (row,) = single_updates(tmp_path, 1 / 500)
    assert row.ratio <= 2 and KEPT < len(list(tmp_path.glob("store/metadata/snapshot-*"))) < 8


def test_a_checkpoint_parses_only_its_own_manifest(monkeypatch) -> None:
    monkeypatch.setattr(checkpointer, "SPACING_TRANSACTIONS", 1)
    monkeypatch.setattr(inventory, "decode_manifest", decode := Mock(wraps=inventory.decode_manifest))
    engine = open_engine(vfs := MemoryVfs())
    for _ in range(50):
        commit(engine, lambda view: view.create_nodes(1, ["A"], {}))
        engine.checkpoint()
    assert decode.call_count == 50 and len(manifest_numbers(vfs, PATH)) == OLD_MAX + KEPT


def test_readers_and_restores_do_without_the_checkpoints_that_are_gone(tmp_path, monkeypatch) -> None:
    monkeypatch.setattr(checkpointer, "SPACING_TRANSACTIONS", 1)
    with memoradb.open(tmp_path / "db", durability="relaxed") as db:
        hashes = {}
        for i in range(10):
            db.execute("CREATE (:A {i: $i})", {"i": i})
            db.checkpoint()
            hashes[db.storage.position] = db.storage.snapshot().state_hash()
        unread = db.storage.history.at(3)
        monkeypatch.setattr(thinning, "OLD_MAX", 0)
        db.storage.checkpointer.sweep()
        assert unread.state_hash() == hashes[3] and len(manifest_numbers(db.storage.vfs, db.storage.path)) == KEPT
        db.storage.history.forget()
        for position in random.Random(1).sample(sorted(hashes), len(hashes)):
            assert db.storage.history.at(position).state_hash() == hashes[position]
        db.backup(tmp_path / "backup")
    restore(Folder(str(tmp_path / "backup")), str(tmp_path / "restored"), to=4)
    with memoradb.open(tmp_path / "restored") as restored:
        assert restored.storage.snapshot().state_hash() == hashes[4]
