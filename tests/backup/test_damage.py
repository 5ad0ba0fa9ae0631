"""A backup that reports success restores, whatever happened to its target before."""

import errno
import os
import re
from contextlib import closing
from pathlib import Path
from unittest.mock import patch

import pytest

import memoradb
from memoradb.backup import repository
from memoradb.backup.encryption import Encrypted, unlock
from memoradb.backup.folder import Folder
from memoradb.backup.follower import Follower
from memoradb.backup.object_store import ObjectStore
from memoradb.backup.repository import Repository
from memoradb.backup.restore import restore
from memoradb.backup.scrub import TRUST_NS
from memoradb.backup.sender import back_up
from memoradb.backup.verify import verify
from memoradb.core.errors import BackupError
from memoradb.fuzz.processes.store import environment
from memoradb.memql.session import QueryEngine
from memoradb.storage.engine import Engine
from memoradb.storage.opening.check import check
from tests.backup.sites import Site, Store
from tests.backup.stores import FaultyStore, running

DAMAGES = {
    "emptied": lambda data: b"",
    "cut": lambda data: data[:-2],
    "grown": lambda data: data + b"!",
    "flipped": lambda data: data[: len(data) // 2] + bytes([data[len(data) // 2] ^ 1]) + data[len(data) // 2 + 1 :],
    "missing": lambda data: None,
}


@pytest.fixture(autouse=True)
def quick(monkeypatch):
    monkeypatch.setattr("memoradb.backup.work.REST_SECONDS", 0)
    monkeypatch.setattr("memoradb.storage.disk.vfs.sync_descriptor", lambda *_, **__: None)
    monkeypatch.setattr("memoradb.backup.encryption.stretched", lambda key, salt: (key + salt * 2)[:32])


@pytest.fixture
def short_segments(monkeypatch):
    monkeypatch.setattr("memoradb.storage.log.open_segment.SEGMENT_BYTES", 2_048)


def damage(objects, names, kind="flipped"):
    for name in list(names):
        if (data := DAMAGES[kind](objects.pop(name))) is not None:
            objects[name] = data


def objects_of(store, part):
    return [stored for stored, (name, _) in Repository.open(store).objects().items() if part in name]


def assert_restores(site, target, root, position=None, **options):
    path = restore(target, f"{root}/{len(os.listdir(root))}", **options).directory
    report = check(path)
    assert (report.problems, report.state_hash) == ([], site.hashes[position or site.engine.position].hex())
    return path


@pytest.mark.parametrize("kind", DAMAGES)
@pytest.mark.parametrize("key", [None, b"key"])
@pytest.mark.parametrize("is_continuous", [False, True])
def test_the_next_backup_mends_any_one_object(kind, key, is_continuous, tmp_path):
    site = Site().write(2, True)
    site.back_up(unlock(site.store, key, create=True))
    site.write().back_up(target := unlock(site.store, key, create=True))
    follower = Follower("/d", lambda: target, vfs=site.vfs, clock=site.clock)
    for name in [*site.store.objects]:
        if is_continuous:
            follower.step()
        damage(site.store.objects, [name], kind)
        if not is_continuous:
            site.back_up(unlock(site.store, key, create=True))
        else:
            site.clock.advance(TRUST_NS + 1 if kind == "flipped" else 0)
            follower.step()
            assert follower.status().error is None
        found = Repository.open(unlock(site.store, key, create=False))
        assert all(found.has_piece(*piece) for piece in found.objects().values())
        assert found.catalog.newest.end.position == 3
        unlock(site.store, key, create=True)
    assert verify(target).problems == []
    assert_restores(site, target, tmp_path)


@pytest.mark.parametrize("kind", DAMAGES)
def test_a_backup_in_an_object_store_is_mended(kind, tmp_path):
    with running(FaultyStore()) as store, patch.dict(os.environ, environment(store.server_port), clear=True):
        target = ObjectStore("s3://bucket/notes")
        (site := Site().write(2)).back_up(unlock(target, b"key", create=True))
        damage(store.objects, [name for name in store.objects if not name.endswith(("copy", "probe"))], kind)
        site.write().back_up(unlock(target, b"key", create=True))
        damage(store.objects, [name for name in store.objects if name.endswith("copy")], kind)
        assert_restores(site, unlock(target, b"key", create=False), tmp_path)


@pytest.mark.parametrize("key", [None, b"key"])
def test_a_continuous_backup_notices_what_is_rewritten_in_its_folder(key, tmp_path):
    site, vault = Site().write(), tmp_path / "vault"
    follower = Follower("/d", lambda: unlock(Folder(str(vault)), key, create=True), vfs=site.vfs, clock=site.clock)
    follower.step()
    for path in set(vault.glob("*/*")) - set(vault.glob("manifests/*.copy")):
        path.write_bytes(DAMAGES["flipped"](path.read_bytes()))
        os.utime(path, (1, 1))
    site.write()
    follower.step()
    assert follower.status().error is None
    assert_restores(site, unlock(Folder(str(vault)), key, create=False), tmp_path)


def test_a_continuous_backup_reads_back_before_it_stops(tmp_path):
    site = Site().write()
    follower = Follower("/d", lambda: site.store, lambda: site.engine.position, vfs=site.vfs, clock=site.clock)
    follower.step()
    damage(site.store.objects, site.store.list("objects"))
    follower.stop()
    assert_restores(site, site.store, tmp_path)


def test_a_continuous_backup_does_not_write_its_key_over_that_of_another_backup(tmp_path):
    first = unlock(folder := Folder(str(tmp_path)), b"key", create=True)
    folder.delete(folder.list("keys"))
    unlock(folder, b"other", create=True).create("manifests/000000000001", b"data")
    os.utime(tmp_path / "keys/00000001", (1, 1))
    with pytest.raises(memoradb.MemoraDBError, match="wrong key"):
        first.create("manifests/000000000002", b"data")
    assert isinstance(unlock(folder, b"other", create=False), Encrypted)


def test_a_bad_sector_is_damage(tmp_path):
    (site := Site().write()).back_up(folder := Folder(f"{tmp_path}/vault"))
    bad = Path(folder.location, folder.list("objects")[0])
    inode = bad.stat().st_ino

    def failing(path, mode):
        if os.stat(path).st_ino == inode:
            raise OSError(errno.EIO, "Input/output error")
        return open(path, mode)

    with patch("memoradb.backup.folder.open", failing, create=True):
        assert site.back_up(folder).sent_objects == 1


def test_what_an_interrupted_backup_has_left_is_not_trusted(tmp_path):
    (site := Site().write(2, True)).back_up()
    site.store.delete(site.store.list("manifests"))
    damage(site.store.objects, site.store.list("objects"))
    site.back_up()
    assert_restores(site, site.store, tmp_path)


@pytest.mark.usefixtures("short_segments")
def test_a_slow_target_gets_all_sizes_compared_and_the_latest_state_read(tmp_path):
    (site := Site().write(12, True)).back_up()
    reads = []
    slow = Store(
        site.store.objects, lambda *call: call[0] == "read" and (reads.append(call[1]), site.clock.advance(10**10))
    )
    found = Repository.open(site.store)
    latest = {stored for stored, (name, _) in found.objects().items() if name in found.latest()}
    old = found.objects().keys() - latest
    site.back_up(slow, gentle=True)
    assert latest <= set(reads) and len(old.intersection(reads)) <= 1 < len(old)
    for kind in ("cut", "grown"):
        damage(site.store.objects, [min(old)], kind)
        reads.clear()
        site.back_up(slow, gentle=True)
        assert min(old) in reads
    assert_restores(site, site.store, tmp_path)


def test_an_old_checkpoint_that_both_have_lost_is_dropped_without_losing_a_moment(tmp_path):
    (site := Site().write(2, True)).back_up()
    site.write(1, True).write(1, True).write(1, True)
    damage(site.store.objects, objects_of(site.store, "/metadata/"), "emptied")
    site.back_up()
    assert site.store.ranges == [(0, 5)] and verify(site.store).problems == []
    assert_restores(site, site.store, tmp_path, 2, to=2)


@pytest.mark.usefixtures("short_segments")
@pytest.mark.parametrize("segment", ["wal-00000001", "wal-00000003"])
def test_only_a_repair_drops_history_that_both_have_lost(segment, tmp_path):
    (site := Site(history="1KB").write()).back_up()
    for _ in range(12):
        site.write(2, True).back_up()
    damage(site.store.objects, objects_of(site.store, segment))
    with pytest.raises(BackupError, match=r"(?s)no longer has.*backup repair"):
        site.write().back_up()
    assert_restores(site, site.store, tmp_path, salvage=True)
    before = site.store.ranges
    site.back_up(repair=True)
    assert site.store.ranges != before
    site.write().back_up()
    assert verify(site.store).problems == []
    assert_restores(site, site.store, tmp_path)


@pytest.mark.usefixtures("short_segments")
def test_a_repair_starts_over_if_no_checkpoint_is_left(tmp_path):
    (site := Site(history="1KB").write(3, True).write(3, True).write(3, True)).back_up()
    site.write(1, True).back_up()
    site.write(1, True).back_up()
    damage(site.store.objects, site.store.list("objects"))
    site.back_up(repair=True)
    assert verify(site.store).problems == []
    assert_restores(site, site.store, tmp_path)


def three_runs():
    site = Site()
    for _ in range(3):
        site.write().back_up()
    return site


@pytest.mark.parametrize("kind", DAMAGES)
def test_one_copy_of_each_manifest_is_enough(kind, tmp_path):
    site = three_runs()
    damage(
        site.store.objects,
        [f"manifests/{name}" for name in ("000000000001", "000000000002.copy", "000000000003")],
        kind,
    )
    assert_restores(site, site.store, tmp_path)
    assert any("manifests/000000000001 " in problem for problem in verify(site.store).problems)


@pytest.mark.parametrize("numbers", [[1], [2], [3], [1, 2, 3]])
def test_a_repair_writes_a_new_catalog_and_no_advice_leads_back(numbers, tmp_path):
    site = three_runs()
    damage(site.store.objects, [name for number in numbers for name in repository.manifest_names(number)])
    with pytest.raises(BackupError, match="backup repair"):
        site.back_up()
    if numbers[0] == 1:
        with pytest.raises(BackupError, match="needs the database") as caught:
            restore(site.store, f"{tmp_path}/no", salvage=True)
        assert "salvage" not in str(caught.value)
    else:
        assert_restores(site, site.store, tmp_path, numbers[0] - 1, salvage=True)
    site.back_up(repair=True)
    site.write().back_up()
    assert site.store.ranges == [(0, 4)] and verify(site.store).problems == []
    assert_restores(site, site.store, tmp_path)


@pytest.mark.parametrize("number", [1, 2])
def test_a_repair_does_not_replace_the_catalog_of_another_database_or_a_later_state(number):
    (site := Site().write()).back_up()
    old = site.vfs.copy()
    site.write().back_up()
    site.write().back_up()
    damage(site.store.objects, repository.manifest_names(number))
    before = dict(site.store.objects)
    with pytest.raises(BackupError, match="another database"):
        Site().write(4).back_up(site.store, repair=True)
    with pytest.raises(BackupError, match="changes that this database lacks"):
        site.back_up(vfs=old, repair=True)
    assert site.store.objects == before


@pytest.mark.parametrize("segment_bytes", [1 << 17, 6_000])
def test_salvage_gives_the_latest_state_or_names_the_latest_that_is_left(segment_bytes, tmp_path, monkeypatch):
    monkeypatch.setattr("memoradb.storage.log.open_segment.SEGMENT_BYTES", segment_bytes)
    monkeypatch.setattr("memoradb.backup.plan.SPACING_BYTES_MIN", 1)
    site = Site()
    for checkpoints in (False, False, False, False, True, False, False):
        site.write(3 if site.engine.position < 9 else 1, checkpoints).back_up()
    reached = []
    for stored in objects_of(site.store, "/log/"):
        store = Store(site.store.objects | {stored: b""})
        try:
            path = assert_restores(site, store, tmp_path, salvage=True)
        except BackupError as error:
            reached.append(position := int(re.findall(r"--salvage --to (\d+)", str(error))[0]))
            path = assert_restores(site, store, tmp_path, position, salvage=True, to=position)
        with closing(Engine.open(path, background=False)) as copy:
            QueryEngine(copy).execute("CREATE ()")
        back_up(path, other := Store())
        assert verify(other, path).problems == []
    assert reached == [11, 12]
    damage(site.store.objects, site.store.list("objects"))
    with pytest.raises(BackupError, match="no intact state"):
        restore(site.store, f"{tmp_path}/no", salvage=True)


def test_no_piece_of_the_log_costs_a_personal_store_its_memories(tmp_path):
    store, data = Store(), f"{tmp_path}/data"
    for run in range(4):
        with memoradb.open(data) as db:
            for number in range(10):
                db.memory.store(f"Order {number} of day {run} went to customer {number * 37}")
        back_up(data, store)
    for number, stored in enumerate(objects_of(store, "/log/")):
        restored = restore(Store(store.objects | {stored: b""}), f"{tmp_path}/{number}", salvage=True)
        assert (restored.position, check(restored.directory).state_hash) == (40, check(data).state_hash)


@pytest.mark.parametrize("repair", [False, True])
def test_an_encrypted_backup_that_lost_its_keys_is_not_replaced_by_a_plain_one(repair, tmp_path):
    with memoradb.open(tmp_path / "db") as db:
        db.execute("CREATE ()")
        db.backup(memoradb.Backup(tmp_path / "vault", key="a key"))
    (tmp_path / "vault/keys").rename(tmp_path / "keys")
    with pytest.raises(memoradb.MemoraDBError, match="`keys` folder is lost"):
        memoradb.Backup(tmp_path / "vault").update(tmp_path / "db", repair=repair)
    (tmp_path / "keys").rename(tmp_path / "vault/keys")
    assert memoradb.Backup(tmp_path / "vault", key="a key").verify().ok


def test_a_salvage_counts_what_it_leaves_behind_a_lost_manifest(tmp_path):
    backup = memoradb.Backup(tmp_path / "vault")
    with memoradb.open(tmp_path / "db") as db:
        for _ in range(3):
            db.execute("CREATE ()")
            db.backup(backup)
    for lost in (tmp_path / "vault/manifests").glob("000000000002*"):
        lost.unlink()
    restored = backup.restore(tmp_path / "restored", salvage=True)
    assert (restored.position, restored.lost_positions) == (1, 2)
