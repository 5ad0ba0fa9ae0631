"""Salvage copies all verifiable data and reports exactly what was lost."""

from pathlib import Path

import pytest
from msgspec.structs import replace

from memoradb.core.columnar.columns import lift
from memoradb.core.errors import CorruptionError, DatabaseLocked, DiskFull, ForeignDirectory
from memoradb.storage.checkpoint.manifest import manifest_numbers, read_manifest, write_manifest
from memoradb.storage.disk.vfs import RealVfs
from memoradb.storage.disk.vfs_memory import MemoryVfs
from memoradb.storage.log.place import START
from memoradb.storage.log.segment import HEADER_BYTES
from memoradb.storage.opening.check import check
from memoradb.storage.opening.salvage import salvage
from tests.storage.workload import PATH, commit, open_engine, run_until_failure, states

TARGET = "/saved"


@pytest.fixture(autouse=True)
def small_segments(monkeypatch: pytest.MonkeyPatch) -> None:
    """Use 2 KiB segments, so that a few commits fill several."""
    monkeypatch.setattr("memoradb.storage.log.open_segment.SEGMENT_BYTES", 2_048)
    monkeypatch.setattr("memoradb.storage.log.open_segment.SEGMENT_BYTES_FIRST", 2_048)


def a_database(commits: int = 60) -> tuple[MemoryVfs, list[bytes]]:
    """Return a database with a checkpoint in the middle of its log, and its state after each commit."""
    vfs = MemoryVfs()
    engine = open_engine(vfs)
    found = [engine.store.state_hash()]
    for i in range(commits):
        commit(engine, lambda view, i=i: view.create_nodes(1, ["N"], {"i": lift([i]), "text": lift(["x" * 100])}))
        found.append(engine.store.state_hash())
        if i == commits // 2:
            engine.checkpoint()
    engine.maintenance._idle = None
    engine._sequencer.close()  # like a crash while idle: a superblock but no final checkpoint
    assert engine._lock is not None
    engine._lock.release()
    return vfs, found


def flip(vfs: MemoryVfs, path: str, offset: int) -> None:
    data = bytearray(vfs.read(path))
    data[offset] ^= 0x20
    vfs.overwrite(path, bytes(data))


def segments(vfs: MemoryVfs) -> list[str]:
    return [path for path in vfs.files() if "/db/log/" in path]


def test_a_sound_database_is_copied_whole_with_its_history() -> None:
    vfs = MemoryVfs()
    run_until_failure(vfs)
    before = vfs.files()
    found = salvage(PATH, TARGET, vfs)
    assert found.ok and found.damage == [] and found.horizon == 0 and found.checkpoints >= 1
    assert {path: data for path, data in vfs.files().items() if path.startswith(PATH)} == before
    assert check(TARGET, vfs).ok
    engine = open_engine(vfs, path=TARGET)
    assert engine.store.state_hash() == states()[-1]
    assert engine.uuid == open_engine(vfs).uuid  # element ids are preserved


def test_damage_in_the_newest_log_saves_everything_before_it_and_says_what_is_lost() -> None:
    vfs, found = a_database()
    path = segments(vfs)[-3]
    flip(vfs, path, 700)
    with pytest.raises(CorruptionError) as raised:
        open_engine(vfs)
    assert raised.value.file == path and raised.value.offset_bytes > 0
    assert raised.value.hint is not None and "--salvage" in raised.value.hint and path in raised.value.hint
    before = vfs.files()
    saved = salvage(PATH, TARGET, vfs)
    assert {path: data for path, data in vfs.files().items() if path.startswith(PATH)} == before
    assert 30 < saved.position < 60 and not saved.ok
    assert (
        saved.lost_known is not None and saved.lost_known == 60 - saved.position and 0 < saved.behind < saved.lost_known
    )
    assert saved.behind_transactions is not None and saved.behind_transactions[1] == 60
    assert len(saved.damage) == 1 and path in saved.damage[0]
    assert check(TARGET, vfs).ok
    engine = open_engine(vfs, path=TARGET)
    assert engine.store.state_hash() == found[saved.position]
    commit(engine, lambda view: view.create_nodes(1, ["Later"], {}))
    engine.close()
    assert check(TARGET, vfs).ok
    assert "lost: " in saved.text() and saved.to_dict()["ok"] is False


def test_damage_before_a_checkpoint_costs_history_alone() -> None:
    vfs, found = a_database()
    flip(vfs, segments(vfs)[1], 700)
    saved = salvage(PATH, TARGET, vfs)
    assert saved.ok and saved.position == 60 and saved.horizon == 31 and saved.damage
    assert check(TARGET, vfs).ok
    assert open_engine(vfs, path=TARGET).store.state_hash() == found[-1]


def test_a_damaged_checkpoint_is_left_behind_and_the_log_tells_the_same() -> None:
    vfs, found = a_database()
    data_files = [path for path in vfs.files() if path.endswith(".bin")]
    flip(vfs, data_files[0], len(vfs.read(data_files[0])) - 1)
    saved = salvage(PATH, TARGET, vfs)
    assert saved.ok and saved.checkpoints == 0 and saved.damage
    assert check(TARGET, vfs).ok
    assert open_engine(vfs, path=TARGET).store.state_hash() == found[-1]


def test_a_lost_identity_and_lost_superblocks_are_no_obstacle() -> None:
    vfs, found = a_database()
    vfs.overwrite("/db/memoradb.json", b"")
    for name in ("superblock-0.json", "superblock-1.json"):
        vfs.overwrite(f"/db/{name}", b"not one")
    saved = salvage(PATH, TARGET, vfs)
    assert saved.position == 60 and saved.lost_known is None and len(saved.damage) == 3
    assert open_engine(vfs, path=TARGET).store.state_hash() == found[-1]


def test_where_nothing_can_be_proven_that_is_said_and_nothing_is_written() -> None:
    vfs, _ = a_database()
    for path in vfs.files():
        if "/log/" in path or "/metadata/" in path:
            vfs.overwrite(path, b"\1" * 2_048)
    with pytest.raises(CorruptionError):
        salvage(PATH, TARGET, vfs)
    assert not any(path.startswith(TARGET) for path in vfs.files())


def test_an_open_source_and_a_full_target_are_refused() -> None:
    vfs, _ = a_database(2)
    vfs.write_atomically("/full/file", b"")
    with pytest.raises(ForeignDirectory, match="not empty"):
        salvage(PATH, "/full", vfs)
    with pytest.raises(ForeignDirectory, match="no database"):
        salvage("/nowhere", TARGET, vfs)
    engine = open_engine(vfs)
    with pytest.raises(DatabaseLocked):
        salvage(PATH, TARGET, vfs)
    engine.close()


def checkpointed(vfs: MemoryVfs) -> str:
    """Checkpoint the whole log and return the path of its last segment."""
    engine = open_engine(vfs)
    engine.checkpoint()
    engine.close()
    return segments(vfs)[-1]


@pytest.mark.parametrize("left", [None, 0, HEADER_BYTES, 1_000], ids=["gone", "empty", "header", "half"])
def test_without_its_newest_log_a_whole_checkpoint_is_saved_and_can_be_built_on(left: int | None) -> None:
    vfs, found = a_database()
    newest = checkpointed(vfs)
    data = vfs.read(newest)
    vfs.remove(newest)
    if left is not None:
        vfs.overwrite(newest, data[:left])
    with pytest.raises(CorruptionError):
        open_engine(vfs)
    saved = salvage(PATH, TARGET, vfs)
    assert saved.ok and saved.position == saved.horizon == 60 and saved.checkpoints == 1
    assert newest in "".join(saved.damage) and TARGET not in "".join(saved.damage)
    assert check(TARGET, vfs).ok
    for _ in range(2):
        engine = open_engine(vfs, path=TARGET)
        assert engine.store.state_hash() == found[-1] and engine.history.horizon == 60
        engine.close()
    engine = open_engine(vfs, path=TARGET)
    commit(engine, lambda view: view.create_nodes(1, ["Later"], {}))
    engine.close()
    assert check(TARGET, vfs).ok


def test_opening_names_the_byte_at_which_the_log_was_cut_off() -> None:
    vfs, _ = a_database()
    newest = checkpointed(vfs)
    vfs.overwrite(newest, vfs.read(newest)[:500])
    with pytest.raises(CorruptionError, match="ends at byte 500") as raised:
        open_engine(vfs)
    assert (raised.value.file, raised.value.offset_bytes) == (newest, 500)


def test_a_checkpoint_is_saved_where_others_ordered_the_log_and_it_does_not_lead_up_to_it() -> None:
    """In a replicated log, a checkpoint's replay start lies before its own position."""
    vfs, found = a_database()
    number = manifest_numbers(vfs, PATH)[-1]
    manifest = read_manifest(vfs, PATH, number)
    write_manifest(vfs, PATH, replace(manifest, place=START, at=manifest.place.group(0)))
    for path in segments(vfs)[1:]:
        vfs.remove(path)
    saved = salvage(PATH, TARGET, vfs)
    assert not saved.ok and saved.position == saved.horizon == 31
    engine = open_engine(vfs, path=TARGET)
    assert engine.store.state_hash() == found[31]
    commit(engine, lambda view: view.create_nodes(1, ["Later"], {}))
    engine.close()
    assert check(TARGET, vfs).ok and open_engine(vfs, path=TARGET).snapshot().node_count() == 32


def test_damage_before_a_checkpoint_in_the_same_segment_is_not_copied(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("memoradb.storage.log.open_segment.SEGMENT_BYTES", 1 << 16)
    monkeypatch.setattr("memoradb.storage.log.open_segment.SEGMENT_BYTES_FIRST", 1 << 16)
    vfs, found = a_database()
    flip(vfs, segments(vfs)[0], 700)
    saved = salvage(PATH, TARGET, vfs)
    assert saved.ok and saved.position == 60 and saved.horizon == 31 and saved.damage
    assert check(TARGET, vfs).ok
    engine = open_engine(vfs, path=TARGET)
    assert engine.store.state_hash() == found[-1] and engine.history.horizon == 31
    assert engine.history.at(45).node_count() == 45


def test_a_log_that_is_gone_without_any_checkpoint_leaves_nothing_to_save() -> None:
    vfs, _ = a_database()
    for path in vfs.files():
        if "/log/" in path or "/metadata/" in path:
            vfs.remove(path)
    vfs.overwrite(f"{PATH}/log/wal-00000001.log", bytes(2_048))
    with pytest.raises(CorruptionError, match=r"Neither .* nor"):
        salvage(PATH, TARGET, vfs)


def test_a_salvage_that_fails_leaves_no_target_behind(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    vfs, _ = a_database()
    vfs.faults.capacity_bytes = vfs.used_bytes() + 10_000
    with pytest.raises(DiskFull):
        salvage(PATH, TARGET, vfs)
    assert not any(path.startswith(TARGET) for path in vfs.files())
    open_engine(RealVfs(), path=str(tmp_path / "db")).close()  # type: ignore[arg-type]

    def fail(*_: object) -> None:
        raise DiskFull("No room.")

    monkeypatch.setattr("memoradb.storage.opening.salvage.write_superblock", fail)
    (tmp_path / "made").mkdir()
    for target in ("new", "made"):
        with pytest.raises(DiskFull):
            salvage(str(tmp_path / "db"), str(tmp_path / target))
    assert sorted(path.name for path in tmp_path.iterdir()) == ["db", "made"]
    assert not any((tmp_path / "made").iterdir())


@pytest.mark.parametrize("target", [PATH, f"{PATH}/inside", "/other/../db/log/deeper"])
def test_a_target_inside_the_source_is_refused_before_anything_is_written(target: str) -> None:
    vfs, _ = a_database(2)
    before = vfs.files()
    with pytest.raises(ForeignDirectory, match="inside"):
        salvage(PATH, target, vfs)
    assert vfs.files() == before


def test_damage_of_the_very_last_record_is_told_though_a_checkpoint_has_it() -> None:
    vfs, found = a_database()
    newest = checkpointed(vfs)
    flip(vfs, newest, len(vfs.read(newest).rstrip(b"\0")) - 9)
    saved = salvage(PATH, TARGET, vfs)
    assert saved.ok and saved.position == 60 and newest in "".join(saved.damage)
    assert check(TARGET, vfs).ok and open_engine(vfs, path=TARGET).store.state_hash() == found[-1]
