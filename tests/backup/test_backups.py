"""Backups restore every moment that they hold, whatever happens beside them."""

import errno
import json
import os
import subprocess
import sys
from itertools import count
from pathlib import Path
from unittest.mock import patch

import pytest

import memoradb
from memoradb.backup.follower import Follower
from memoradb.backup.repository import Repository
from memoradb.backup.restore import restore
from memoradb.backup.sender import back_up
from memoradb.backup.verify import verify
from memoradb.core.clock import ManualClock
from memoradb.core.errors import (
    BackupError,
    ConfigurationError,
    CorruptionError,
    DiskFull,
    ForeignDirectory,
    HistoryUnavailable,
    TargetUnavailable,
)
from memoradb.memql.session import QueryEngine
from memoradb.storage.disk.vfs import translate
from memoradb.storage.engine import Engine
from memoradb.storage.opening.check import check
from memoradb.storage.opening.directory import Seat, write_identity
from tests.backup.sites import Site, Store
from tests.cluster.replicas import GRAPH, PATH, Replicas, joined, values


@pytest.fixture(autouse=True)
def small(monkeypatch):
    monkeypatch.setattr("memoradb.storage.log.open_segment.SEGMENT_BYTES", 2_048)
    monkeypatch.setattr("memoradb.backup.work.REST_SECONDS", 0)
    monkeypatch.setattr("memoradb.storage.disk.vfs.sync_descriptor", lambda *_, **__: None)


def fail(*_):
    raise DiskFull("The store is full.")


def assert_sound(site):
    found = verify(site.store, "/d", vfs=site.vfs)
    assert found.problems == []
    assert found.state_hash == found.source_hash == site.engine.store.state_hash().hex()


def test_every_position_and_time_comes_back_with_its_history(tmp_path, monkeypatch):
    monkeypatch.setattr("memoradb.storage.checkpoint.checkpointer.SPACING_TRANSACTIONS", 1)
    site = Site().write(2, True).write(2, True).write(2, True)
    assert any(name.endswith(".zst") for name in site.vfs.files())
    site.back_up()
    site.write(3, True).back_up()
    assert_sound(site)
    for position, state in site.hashes.items():
        with site.store.restored(tmp_path, position if position % 2 else f"1970-01-01T01:00:0{position}.5+01") as copy:
            assert (copy.store.state_hash(), copy.history.at(1).state_hash()) == (state, site.hashes[1])
            QueryEngine(copy).execute("CREATE ()")
        assert check(copy.path).ok
    for to in (10, "1969-01-01", "1970-01-01T00:00:00.5"):
        with pytest.raises(HistoryUnavailable, match="to position 9"):
            restore(site.store, f"{tmp_path}/no", to=to)
    for to in (-1, True, 1.5, "", "yesterday"):
        with pytest.raises(ConfigurationError):
            restore(site.store, f"{tmp_path}/no", to=to)


def test_an_empty_database_comes_back(tmp_path):
    (site := Site()).back_up()
    assert_sound(site)
    with site.store.restored(tmp_path) as copy:
        assert (copy.uuid, copy.position) == (site.engine.uuid, 0)


def test_ten_memories_cost_about_their_log_and_questions_come_back(tmp_path):
    store, path = Store(), f"{tmp_path}/d"
    with memoradb.open(path) as db:
        stored = db.memory.store("Ada likes tea")
        Path(path, "questions").mkdir(exist_ok=True)
        asked = Path(path, "questions/000000000001.jsonl")
        asked.write_bytes(early := b'\n{"time_us":1}')
        first, before = back_up(path, store), db.storage.metrics()["log_bytes"]
        for number in range(10):
            db.memory.store(f"Order {number} went to customer {number * 37}")
        grown = db.storage.metrics()["log_bytes"] - before
    asked.write_bytes(early + b'\n{"time_us":9999999999999999}')
    assert back_up(path, store).sent_bytes <= 1.5 * grown
    assert back_up(path, store).sent_bytes == 0
    for to, expected in ((None, asked.read_bytes()), (first.position, early)):
        with store.restored(tmp_path, to) as copy:
            assert Path(copy.path, "questions", asked.name).read_bytes() == expected
    with memoradb.open(copy.path) as db:
        assert db.memory.recall("tea")
        db.memory.undo(stored.transaction)
        assert not db.memory.recall("tea")


def test_a_backup_that_fails_at_any_step_resumes_without_sending_twice():
    site = Site().write(3, True)
    for step in count():
        site.store = Store()
        try:
            site.back_up(site.store.at_step(step, fail))
            break
        except DiskFull:
            had = len(site.store.objects)
        assert site.back_up().sent_objects == len(site.store.objects) - had
        assert_sound(site)


@pytest.mark.parametrize("keep", [None, 1])
def test_keep_is_safe_at_every_step_of_another_backup(keep):
    for step in count():
        (site := Site().write(3, True)).back_up()
        overtaken = site.store.at_step(step, lambda site=site: site.write(3, True).back_up(keep=1))
        site.write(3, True).back_up(overtaken, keep=keep, gentle=True)
        assert_sound(site)
        if not overtaken.fired:
            break


@pytest.mark.parametrize("keep", [2, "3s"])
def test_keep_drops_only_what_is_old_even_if_the_clock_jumps(keep, tmp_path):
    site, sizes = Site(), []
    for now in [0, 0] + [10**18] * 8:
        site.write(3, True).back_up(keep=keep, clock=ManualClock(now))
        sizes.append(len(site.store.objects))
    assert sizes[-1] <= sizes[5] and 20 < site.store.ranges[0][0] <= 27
    with site.store.restored(tmp_path, 27) as copy:
        assert copy.store.state_hash() == site.hashes[27]
    for bad in (0, -1, "10GB", True, "soon"):
        with pytest.raises(ConfigurationError):
            site.back_up(keep=bad)


@pytest.mark.parametrize("has_checkpoint", [False, True])
@pytest.mark.parametrize("is_corrected", [False, True])
def test_one_backup_under_a_wrong_clock_drops_nothing(has_checkpoint, is_corrected, caplog):
    day_ns, site = 86_400 * 10**9, Site()
    for _ in range(4):
        site.clock.advance(day_ns)
        site.write(3, True).back_up(keep="30d")
    right_clock = ManualClock(site.clock.now_ns())
    site.clock.advance(365 * day_ns)
    site.write(3, has_checkpoint).back_up(keep="30d")
    assert site.store.ranges == [(0, 15)]
    assert caplog.text.count("If the clock is wrong") == 1
    clock = right_clock if is_corrected else site.clock
    clock.advance(day_ns)
    site.back_up(keep="30d", clock=clock)
    assert (site.store.ranges[0][0] == 0) == is_corrected


def test_commits_after_the_clock_went_back_are_the_latest(tmp_path):
    (site := Site().write(5)).back_up()
    site.clock.now_ns = lambda: 0
    site.write(3, True).back_up(keep="1s")
    assert site.store.ranges == [(0, 8)]
    assert_sound(site)


def test_a_power_failure_takes_nothing_back_that_the_backup_has():
    (site := Site(durability="relaxed").write(2)).back_up()
    assert {Engine.open("/d", vfs=site.vfs.image(), background=False).position for _ in range(8)} == {2}


def test_only_a_copy_of_the_end_may_continue_a_backup(tmp_path):
    (site := Site().write(4, True)).back_up()
    before = dict(site.store.objects)
    with site.store.restored(tmp_path, 3) as copy:
        for _ in range(3):
            QueryEngine(copy).execute("CREATE ()")
            with pytest.raises(BackupError, match="changes that this database lacks"):
                back_up(copy.path, site.store, keep=1)
        assert "the backup has the state" in verify(site.store, copy.path).problems[0]
    with pytest.raises(BackupError, match="another database"):
        Site().write().back_up(site.store)
    assert site.store.objects == before
    with site.store.restored(tmp_path) as copy:
        QueryEngine(copy).execute("CREATE ()")
        assert back_up(copy.path, site.store).sent_objects == 3  # the log, a manifest and its copy
    with pytest.raises(BackupError, match="changes that this database lacks"):
        site.write(3).back_up()


def test_any_lost_or_damaged_object_is_reported_and_nothing_is_half_restored(tmp_path):
    (site := Site().write(3, True)).back_up()
    site.write(2, True).back_up()
    for name in site.store.list("objects"):
        data = site.store.objects[name]
        for damaged in (data[:-6], data[:-9] + bytes([data[-9] ^ 1]) + data[-8:], None):
            site.store.objects[name] = damaged
            with pytest.raises(BackupError, match="is damaged"):
                restore(site.store, f"{tmp_path}/copy")
            assert not os.listdir(tmp_path)
            assert (site.back_up(repair=True).sent_objects, site.store.objects[name]) == (1, data)
        del site.store.objects[name]
        assert name in verify(site.store).problems[0]
        assert (site.back_up().sent_objects, site.store.objects[name]) == (1, data)


@pytest.mark.parametrize("part", ["/log/wal-00000001", "/nodes/"])
def test_damage_in_the_database_is_not_copied(part):
    (site := Site().write(3)).engine.checkpoint()
    path = next(path for path in site.vfs.files() if part in path)
    site.vfs.overwrite(path, (data := site.vfs.files()[path])[:100] + b"!!" + data[102:])
    with pytest.raises(CorruptionError):
        site.back_up()


def test_a_restore_refuses_data_an_empty_store_and_a_newer_version(tmp_path, monkeypatch):
    site = Site().write()
    with pytest.raises(BackupError, match="no backup"):
        restore(site.store, str(tmp_path))
    site.back_up()
    (tmp_path / "log").mkdir()
    with pytest.raises(ForeignDirectory, match="not empty"):
        restore(site.store, str(tmp_path))
    monkeypatch.setattr("memoradb.backup.repository.FORMAT", 0)
    for attempt in (site.back_up, lambda: verify(site.store), lambda: restore(site.store, f"{tmp_path}/copy")):
        with pytest.raises(BackupError, match="newer version"):
            attempt()
    assert os.listdir(tmp_path) == ["log"]


@pytest.mark.parametrize("error", [KeyboardInterrupt, TargetUnavailable, BackupError])
def test_an_interrupted_restore_keeps_what_it_has_fetched(tmp_path, error):
    def interrupt(done, total):
        if done == total:
            raise error("Stopped.")

    (site := Site().write(5)).back_up()
    with pytest.raises(error):
        restore(site.store, f"{tmp_path}/copy", progress=interrupt)
    assert not (tmp_path / "copy").exists()
    site.store.delete(site.store.list("objects"))
    assert check(restore(site.store, f"{tmp_path}/copy").directory).state_hash == site.hashes[5].hex()


def test_salvage_needs_only_the_latest_log(tmp_path):
    (site := Site().write(6, True)).back_up()
    site.write().back_up()
    objects = Repository.open(site.store).objects()
    latest = sorted({name for name, _ in objects.values() if "/log/" in name})[-2:]
    for stored in site.store.objects:
        try:
            with Store(site.store.objects | {stored: b"!"}).restored(tmp_path, salvage=True) as copy:
                assert copy.store.state_hash() == site.hashes[7]
            assert check(copy.path).problems == []
        except BackupError:
            assert objects[stored][0] in latest


def test_damage_spares_the_earlier_moments_of_its_segment(tmp_path, monkeypatch):
    monkeypatch.setattr("memoradb.storage.log.open_segment.SEGMENT_BYTES", 1 << 17)
    (site := Site().write(5)).back_up()
    early = set(site.store.list("objects"))
    site.write().back_up()
    site.store.delete(set(site.store.list("objects")) - early)
    with site.store.restored(tmp_path, 3) as copy:
        assert copy.store.state_hash() == site.hashes[3]
    with pytest.raises(BackupError, match="is damaged"):
        restore(site.store, f"{tmp_path}/no", to=6)


def test_a_repair_finishes_beside_a_continuous_backup():
    (site := Site().write()).back_up()
    site.store.objects[damaged := site.store.list("objects")[0]] = b"!"
    busy = Store(site.store.objects, lambda *call: call == ("read", damaged) and site.write().back_up())
    site.back_up(busy, repair=True, gentle=True)
    assert_sound(site)


def test_a_loss_that_cannot_be_repaired_does_not_stop_new_commits(tmp_path):
    (site := Site(history="1KB").write(2)).back_up()
    site.store.delete(site.store.list("objects"))
    site.write(4, True).write(4, True).write(4, True)
    with pytest.raises(BackupError, match="no longer has"):
        site.back_up()
    with site.store.restored(tmp_path) as copy:
        assert copy.store.state_hash() == site.hashes[14]


def test_an_old_copy_of_the_directory_cannot_continue_an_older_stretch():
    (site := Site(history="1KB").write()).back_up()
    old = Engine.open("/d", vfs=site.vfs.copy(), background=False)
    site.write(4, True).write(4, True).write(4, True).back_up()
    assert len(site.store.ranges) == 2
    for _ in range(14):
        QueryEngine(old).execute("CREATE ()")
        with pytest.raises(BackupError, match="changes that this database lacks"):
            site.back_up(vfs=old.vfs)


@pytest.mark.parametrize("part", ["/log/wal-00000002", ".zst"])
def test_a_later_backup_does_not_rely_on_a_damaged_compressed_file(part, monkeypatch):
    for module in ("storage.checkpoint.checkpointer", "backup.plan"):
        monkeypatch.setattr(f"memoradb.{module}.SPACING_TRANSACTIONS", 1)
    (site := Site().write()).back_up()
    site.write(4, True).write(4, True).write(4, True).write(4, True)
    path, data = next(file for file in site.vfs.files().items() if part in file[0])
    site.vfs.overwrite(path, data[:-40] + b"!!" + data[-38:])
    with pytest.raises(CorruptionError):
        site.back_up()


@pytest.mark.parametrize("number", [errno.EROFS, errno.ENOSPC])
def test_a_read_only_or_full_directory_is_backed_up(number, monkeypatch):
    def refuse(_vfs, path, *_, **__):
        raise translate(error := OSError(number, ""), path) from error

    site = Site().write(3, True)
    for method in ("lock", "open", "write_atomically"):
        monkeypatch.setattr(type(site.vfs), method, refuse)
    site.back_up()
    monkeypatch.undo()
    assert_sound(site)


def test_an_export_outlives_the_files_of_its_checkpoint(tmp_path):
    with memoradb.open(tmp_path / "d") as db:
        db.execute("UNWIND range(1, 300) AS i CREATE ({text: 'old' + toString(i)})")
        db.checkpoint()
    files = list(tmp_path.glob("d/nodes/*"))
    with memoradb.open(tmp_path / "d", history="1KB") as db:
        snapshot = db.storage.snapshot()
        for _ in range(4):
            db.execute("MATCH (n) SET n.text = toString(rand())")
            db.checkpoint()
        assert not all(file.exists() for file in files)
        with patch.object(db.storage, "snapshot", return_value=snapshot):
            db.export_jsonl(tmp_path / "out.jsonl")
    assert (tmp_path / "out.jsonl").read_text().count('"old') == 300


def test_the_history_that_a_member_fetches_later_comes_back(tmp_path):
    group, store = joined(), Store()
    write_identity(group.disks[2], PATH, GRAPH, Seat("cluster", 2))
    for _ in range(3):
        done = back_up(PATH, store, vfs=group.disks[2], committed=lambda: group[2].engine.position)
        group.wait(100)
    assert done.sent_bytes == 0
    for _ in range(2):  # the restored database passes it on
        assert verify(store).problems == []
        with store.restored(tmp_path) as copy:
            assert values(copy.history.at(3)) == [0, 1, 2] and len(list(copy.history.changes(0))) == 21
            back_up(copy.path, store := Store())
        assert check(copy.path).problems == []


def following(site):
    return Follower("/d", lambda: site.store, lambda: site.engine.position, vfs=site.vfs, clock=site.clock)


def test_a_follower_keeps_few_objects_and_a_restore_survives_their_merging(tmp_path, monkeypatch):
    monkeypatch.setattr("memoradb.storage.log.open_segment.SEGMENT_BYTES", 1 << 17)
    monkeypatch.setattr("memoradb.backup.repository.EPOCH_MANIFESTS", 4)
    follower = following(site := Site())

    def follow(done=0, _total=0):
        for _ in range(0 if done else 30):
            site.write()
            follower.step()
            assert follower.status().behind_positions == 0 and len(site.store.list("objects")) <= 5
            assert len(site.store.list("manifests")) <= 2 * 5

    follow()
    assert check(restore(site.store, str(tmp_path), progress=follow).directory).state_hash == site.hashes[30].hex()
    site.write()
    follower.stop()
    assert_sound(site)


def test_a_follower_holds_the_log_through_a_short_outage_only(monkeypatch, caplog):
    monkeypatch.setattr("memoradb.backup.follower.HELD_SEGMENTS_MAX", 8)
    follower = following(site := Site(history="1KB").write())
    follower.step()
    for rounds, stretches in ((4, 1), (12, 2)):
        site.store.before = fail
        for _ in range(rounds):
            site.write(2, True)
            follower.step()
        status = follower.status()
        assert (status.error, status.behind_seconds, status.holds_log) == ("The store is full.", 2 * rounds, rounds < 8)
        assert len(site.vfs.list("/d/log")) < 8
        site.store.before = Store().before
        follower.step()
        assert (follower.status().error, len(site.store.ranges)) == (None, stretches)
        assert_sound(site)
    assert "no longer held" in caplog.text


def test_a_follower_of_an_earlier_state_asks_for_a_new_target(tmp_path, caplog):
    (site := Site().write(4)).back_up()
    with site.store.restored(tmp_path, 3) as copy:
        follower = Follower(copy.path, lambda: site.store, lambda: copy.position)
        follower.step()
        follower.stop()
    failed, stopped = caplog.messages
    assert "to a new target" in failed and "to a new target" in stopped and "next backup" not in stopped


def test_a_follower_connects_again_and_refills_an_emptied_target():
    site, connections = Site().write(), []
    follower = Follower("/d", lambda: connections.append(1) or site.store, vfs=site.vfs)
    follower.step()
    site.store.objects.clear()
    follower.step()
    assert "removed" in follower.status().error
    follower.stop()
    assert len(connections) == 2
    assert_sound(site)


def members(**settings):
    group, store = Replicas(**settings), Store()
    for id, disk in group.disks.items():
        write_identity(disk, PATH, GRAPH, Seat("cluster", id))
    group.elect(1)
    return (
        group,
        store,
        lambda id: back_up(PATH, store, vfs=group.disks[id], committed=lambda: group[id].engine.position),
    )


def test_members_send_only_what_is_committed_and_may_share_a_target(tmp_path):
    group, store, send = members()
    group.write(1, 1, 2)
    group.cut = {1}
    group.write(1, *range(100, 130))
    first = send(1).position
    group.elect(2)
    group.write(2, 3, 4)
    group.cut = set()
    group.wait(20)
    last = send(1).position
    assert send(3).sent_bytes == 0
    group.write(2, 5)
    send(2)
    assert verify(store, PATH, vfs=group.disks[3]).problems == []
    for to, top in ((first, 2), (first + 1, 2), (last - 1, 3), (last, 4), (None, 5)):
        with store.restored(tmp_path, to) as copy:
            assert values(copy.snapshot()) == list(range(1, top + 1))
            QueryEngine(copy).execute("CREATE ()")
            if to is None:
                back_up(copy.path, store)
        assert check(copy.path).problems == []
    assert verify(store, copy.path).problems == []


def test_a_member_that_adopts_a_checkpoint_starts_another_stretch(tmp_path):
    group, store, send = members()
    group.write(1, 0)
    first = send(3).position
    group.cut = {3}
    for value in range(1, 91, 30):
        group.write(1, *range(value, value + 30))
        group.wait(5)
        group[1].engine.checkpoint()
    group.cut = set()
    group.wait(20)
    send(3)
    assert len(store.ranges) == 2 and verify(store, PATH, vfs=group.disks[1]).problems == []
    for to, size in ((first, 1), (None, 91)):
        with store.restored(tmp_path, to) as copy:
            assert values(copy.snapshot()) == list(range(size))
            QueryEngine(copy).execute("CREATE ()")
        assert check(copy.path).problems == []
    with pytest.raises(HistoryUnavailable):
        restore(store, f"{tmp_path}/no", to=first + 5)


@pytest.mark.skipif(not hasattr(os, "fork"), reason="Windows has no fork")
def test_a_sample_of_the_campaign():
    command = [sys.executable, "-m", "bench", "copies", "campaign", "8", "3"]
    done = subprocess.run(command, cwd=Path(__file__).parents[2], capture_output=True, text=True, timeout=300)
    assert json.loads(done.stdout)["equal"] == 8, done.stderr
