"""Opening a data directory: foreign files, interrupted creation and concurrent opens."""

import errno
import json
import os
import subprocess
import sys
from contextlib import suppress
from pathlib import Path

import pytest

import memoradb
from memoradb.core.errors import CorruptionError, DatabaseLocked, DiskFull, ForeignDirectory, StorageError
from memoradb.storage.disk.vfs import Lock, translate
from memoradb.storage.disk.vfs_memory import Crashed, Fault, MemoryVfs
from memoradb.storage.engine import Engine
from memoradb.storage.opening.check import check
from memoradb.storage.opening.directory import (
    FORMAT,
    Seat,
    open_directory,
    read_format,
    read_identity,
    read_seat,
    write_identity,
)
from memoradb.storage.opening.salvage import salvage
from tests.storage.archives import in_memory
from tests.storage.workload import PATH, UUID, commit, open_engine, run_until_failure


def tree(path: Path) -> dict[str, bytes]:
    return {str(p.relative_to(path)): p.read_bytes() for p in path.rglob("*") if p.is_file()}


def test_a_directory_with_anything_else_in_it_is_refused_and_not_touched(tmp_path: Path) -> None:
    (tmp_path / "thesis.txt").write_text("do not lose me")
    before = tree(tmp_path)
    with pytest.raises(ForeignDirectory, match=r"thesis\.txt") as raised:
        Engine.open(str(tmp_path))
    assert raised.value.hint is not None
    assert tree(tmp_path) == before and os.listdir(tmp_path) == ["thesis.txt"]


@pytest.mark.parametrize("where", ["", "log/"])
def test_a_foreign_file_in_the_data_directory_is_refused_and_not_touched(where: str, tmp_path: Path) -> None:
    path = tmp_path / "db"
    with memoradb.open(path) as database:
        database.execute("CREATE (:A)")
    stranger = path / f"{where}notes.txt"
    stranger.write_text("mine")
    before = tree(path)
    with pytest.raises(ForeignDirectory, match=r"notes\.txt"):
        memoradb.open(path)
    after = tree(path)
    assert {k: v for k, v in after.items() if k != "lock"} == {k: v for k, v in before.items() if k != "lock"}
    stranger.unlink()
    with memoradb.open(path) as database:
        assert len(database.execute("MATCH (n) RETURN n").rows) == 1


def test_what_systems_leave_everywhere_is_no_stranger(tmp_path: Path) -> None:
    path = tmp_path / "db"
    memoradb.open(path).close()
    for name in (".DS_Store", "Thumbs.db", "desktop.ini", "log/.DS_Store", "log/.nfs0000000001", "log/Thumbs.db"):
        (path / name).write_text("")
    for name in ("Desktop.ini", "lock.old", *(() if os.name == "nt" else ("Icon\r", "log/Icon\r"))):
        (path / name).write_text("")
    (path / "$RECYCLE.BIN").mkdir()
    with memoradb.open(path) as database:
        database.execute("CREATE (:A)")
    assert check(str(path)).ok


@pytest.mark.parametrize(
    "name",
    ["log/wal-00000001 (conflicted copy).log", "log/wal-00000001 2.log", "superblock-0-LAPTOP.json", "log (1)"],
)
def test_a_conflicting_copy_is_not_to_be_thrown_away(tmp_path: Path, name: str) -> None:
    memoradb.open(tmp_path).close()
    (tmp_path / name).write_text("")
    with pytest.raises(ForeignDirectory, match="may hold another machine's writes: do not delete it"):
        memoradb.open(tmp_path)


def test_a_foreign_file_beside_the_data_files_survives_checkpoints(tmp_path: Path) -> None:
    path = tmp_path / "db"
    for i in range(4):
        with memoradb.open(path) as database:
            database.execute("CREATE (:A {i: $i})", {"i": i})
            (path / "nodes" / "readme.txt").parent.mkdir(exist_ok=True)
            (path / "nodes" / "readme.txt").write_text("mine")
    assert (path / "nodes" / "readme.txt").read_text() == "mine"
    assert len(list((path / "metadata").glob("snapshot-*.json"))) == 2


def test_a_path_without_a_database_is_an_error_where_none_may_be_made(tmp_path: Path) -> None:
    with pytest.raises(ForeignDirectory, match="There is no database"):
        Engine.open(str(tmp_path / "none"), create=False)
    assert not (tmp_path / "none").exists()


def test_a_database_that_was_made_half_is_made_whole() -> None:
    for n in range(1, 12):
        vfs = MemoryVfs(n)
        vfs.faults.crash_at = n
        with pytest.raises(Crashed):
            open_engine(vfs)
        engine = open_engine(vfs.crash())
        assert engine.uuid == UUID and engine.snapshot().node_count() == 0


@pytest.mark.parametrize("fault", [Fault.CRASH, Fault.ENOSPC, Fault.EIO, Fault.SHORT])
def test_a_fault_at_any_step_of_raising_the_format_loses_nothing(fault: Fault) -> None:
    disk = in_memory("5c8d172-aged")  # killed, so that some commits are only in its log
    old_format, intact = read_format(disk, PATH), disk.copy()
    hashed = open_engine(intact).store.state_hash()
    assert f"rename {PATH}/memoradb.json" in intact.history
    formats = set()
    for number in range(1, intact.operations + 1):
        vfs = disk.copy()
        vfs.fail_at(number, fault)
        with suppress(Crashed, StorageError):
            open_engine(vfs)
        for after in (vfs.copy(), vfs.image(), vfs.image()):
            formats.add(found := read_format(after, PATH))
            if found == old_format:  # the earlier release still opens it, so it must have nothing new
                assert disk.files().items() <= after.files().items()
            assert open_engine(after).store.state_hash() == hashed
            assert read_format(after.image(), PATH) == FORMAT
    assert formats == {old_format, FORMAT}


def test_a_directory_whose_format_cannot_be_raised_on_a_full_disk_is_unchanged_and_opens_once_there_is_room() -> None:
    vfs = in_memory("5c8d172-aged")
    before, hashed = vfs.files(), open_engine(vfs.copy()).store.state_hash()
    vfs.faults.capacity_bytes = vfs.used_bytes()
    with pytest.raises(DiskFull, match=r"memoradb\.json"):
        open_engine(vfs)
    assert vfs.files() == before
    vfs.faults.capacity_bytes += len(before[f"{PATH}/memoradb.json"]) + 1
    assert open_engine(vfs).store.state_hash() == hashed and read_format(vfs, PATH) == FORMAT


def test_a_damaged_identity_is_corruption(tmp_path: Path) -> None:
    path = tmp_path / "db"
    memoradb.open(path).close()
    (path / "memoradb.json").write_text('{"format":1,"uuid":"nonsense"}')
    with pytest.raises(CorruptionError) as raised:
        memoradb.open(path)
    assert raised.value.file == f"{path}/memoradb.json"


def test_whatever_bit_of_an_identity_is_wrong_it_is_corruption_and_a_member_mends_it() -> None:
    """A flipped bit in the format field must not be mistaken for a newer version."""
    vfs = MemoryVfs()
    open_engine(vfs).close()
    good = vfs.files()[f"{PATH}/memoradb.json"]
    for bit in range(8 * len(good)):
        bad = bytearray(good)
        bad[bit // 8] ^= 1 << bit % 8
        vfs.overwrite(f"{PATH}/memoradb.json", bytes(bad))
        with suppress(CorruptionError):
            assert read_identity(vfs, PATH) == UUID
    write_identity(vfs, PATH, UUID, seat := Seat("ours", 2))
    whole = vfs.files()
    for path in (f"{PATH}/memoradb.json", f"{PATH}/seat.json"):
        for bit in range(8 * len(whole[path])):
            bad = bytearray(whole[path])
            bad[bit // 8] ^= 1 << bit % 8
            vfs.overwrite(path, bytes(bad))
            assert read_seat(vfs, PATH) == seat
            open_directory(vfs, PATH, False, str, as_member=True)[1].release()
            assert vfs.read(path) == whole[path]


def test_two_openers_in_one_process_exclude_each_other() -> None:
    vfs = MemoryVfs()
    first = open_engine(vfs)
    with pytest.raises(DatabaseLocked):
        open_engine(vfs)
    first.close()
    open_engine(vfs).close()


SECOND = """
import json, sys
from memoradb.core.errors import DatabaseLocked
from memoradb.storage.engine import Engine
try:
    Engine.open(sys.argv[1])
except DatabaseLocked as error:
    print(json.dumps(error.to_dict() | {"hint": error.hint}))
"""


def in_another_process(path: Path) -> dict[str, str]:
    source = str(Path(__file__).parents[3] / "src")
    environment = {**os.environ, "PYTHONPATH": source}
    done = subprocess.run(
        [sys.executable, "-c", SECOND, str(path)], capture_output=True, text=True, env=environment, check=True
    )
    return json.loads(done.stdout)


def test_a_second_process_on_the_directory_is_told_who_has_it(tmp_path: Path) -> None:
    path = tmp_path / "db"
    with memoradb.open(path) as database:
        database.execute("CREATE (:A)")
        error = in_another_process(path)
        assert str(os.getpid()) in error["message"] and error["hint"]
        with pytest.raises(DatabaseLocked):
            check(str(path))
        database.execute("CREATE (:B)")  # the rejected open did no harm
    with memoradb.open(path) as database:
        assert len(database.execute("MATCH (n) RETURN n").rows) == 2


class DeniedVfs(MemoryVfs):
    """A file system on which locking fails once ``denial`` is set to an errno value."""

    denial: int | None = None

    def lock(self, path: str, note: str = "") -> Lock:
        if self.denial is None:
            return super().lock(path, note)
        error = OSError(self.denial, os.strerror(self.denial))
        raise translate(error, path) from error


@pytest.mark.parametrize("denial", [errno.EACCES, errno.EPERM, errno.EROFS])
def test_a_database_that_may_not_be_written_is_not_opened_and_not_called_damaged(denial: int) -> None:
    vfs = DeniedVfs()
    open_engine(vfs).close()
    vfs.denial = denial
    with pytest.raises(StorageError, match="/db/lock: ") as raised:
        open_engine(vfs)
    assert raised.value.code == "Neo.ClientError.Security.Forbidden" and raised.value.hint is not None


def test_a_lock_that_another_process_has_is_never_passed_over(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    """Windows reports a held lock as permission denied."""
    path = str(tmp_path / "db")
    memoradb.open(path).close()

    def held(_: int, shared: bool = False) -> None:
        raise PermissionError(errno.EACCES, "Permission denied")

    monkeypatch.setattr("memoradb.core.lock_file._lock", held)
    monkeypatch.setattr("memoradb.sharing.attach.LOOKS_MAX", 0)
    for use in (memoradb.open, check, lambda source: salvage(source, str(tmp_path / "saved"))):
        with pytest.raises(DatabaseLocked):
            use(path)


def test_a_database_that_may_not_be_written_is_checked_and_saved_without_a_lock_and_that_is_said() -> None:
    vfs = DeniedVfs()
    run_until_failure(vfs)
    assert check(PATH, vfs).is_locked and "lock" not in check(PATH, vfs).text()
    vfs.denial = errno.EROFS
    before = vfs.files()
    report = check(PATH, vfs)
    assert report.ok and not report.is_locked and "without a lock" in report.text()
    saved = salvage(PATH, "/saved", vfs)
    assert saved.ok and not saved.is_locked and "without a lock" in saved.text()
    assert {path: data for path, data in vfs.files().items() if path.startswith(PATH)} == before


def test_engines_of_two_directories_do_not_know_each_other() -> None:
    one, two = MemoryVfs(), MemoryVfs()
    first, second = open_engine(one), open_engine(two)
    commit(first, lambda view: view.create_nodes(1, [], {}))
    assert second.snapshot().node_count() == 0
    assert PATH == first.path == second.path


@pytest.mark.parametrize("name", ["lost+found", ".DS_Store", ".snapshot"])
def test_what_systems_leave_in_any_directory_is_no_stranger(name: str, tmp_path: Path) -> None:
    (tmp_path / name).mkdir()
    for _ in range(2):
        Engine.open(str(tmp_path)).close()
