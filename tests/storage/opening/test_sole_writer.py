"""Whatever is done to the file ``lock``, a directory has one writer."""

from __future__ import annotations

import os
import shutil
from collections.abc import Callable
from pathlib import Path

import pytest

import memoradb
from memoradb.core.errors import DatabaseLocked, ReadOnlyDatabase
from memoradb.core.lock_file import LockFile, read_holder
from memoradb.database import Database, open_here
from memoradb.sharing import attach, listener
from memoradb.storage.disk.vfs import RealVfs
from memoradb.storage.opening.check import check
from tests.sharing.elsewhere import open_elsewhere

pytestmark = pytest.mark.skipif(os.name == "nt", reason="Windows removes no file that is open")


def replace(lock: Path) -> None:
    shutil.copy2(lock, lock.parents[1] / "copy")
    (lock.parents[1] / "copy").replace(lock)


def link(lock: Path) -> None:
    (lock.parents[1] / "letter").write_text("Dear Bo")
    lock.unlink()
    lock.symlink_to(lock.parents[1] / "letter")


LOSSES: dict[str, Callable[[Path], object]] = {
    "removed": Path.unlink,
    "emptied": lambda lock: (lock.unlink(), lock.touch()),
    "replaced": replace,
    "renamed": lambda lock: lock.rename(lock.parents[1] / "moved"),
    "linked": link,
}
ACCIDENTS = LOSSES | {"truncated": lambda lock: lock.write_text(""), "exposed": lambda lock: lock.chmod(0o666)}


@pytest.fixture
def store(tmp_path: Path) -> Path:
    memoradb.open(tmp_path / "store").close()
    return tmp_path / "store"


def write(database: Database, name: str) -> None:
    database.execute("CREATE (:N {by: $name})", {"name": name})


def written(store: Path) -> list[str]:
    assert not check(str(store)).problems
    with memoradb.open(store) as database:
        return database.execute("MATCH (n:N) RETURN n.by AS by ORDER BY id(n)").column("by")


def as_earlier_release(store: Path) -> Database:
    """Open a database as release 0.1 does, which locks only the file."""
    return open_here(str(store), lock=LockFile(str(store / "lock")))


@pytest.mark.parametrize("accident", ACCIDENTS)
def test_a_second_process_still_joins_the_first(store: Path, accident: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(listener, "KEEPING_SECONDS", 0.01)
    monkeypatch.setattr(attach, "LOOKS_MAX", 10_000)
    with memoradb.open(store) as first:
        write(first, "first")
        ACCIDENTS[accident](store / "lock")
        with open_elsewhere(store) as second:
            assert second.backend.role == "joined"
            write(second, "second")
        write(first, "first again")
        assert (store / "lock").lstat().st_mode & 0o777 == 0o600
    assert written(store) == ["first", "second", "first again"]
    assert accident != "linked" or (store.parent / "letter").read_text() == "Dear Bo"


@pytest.mark.parametrize("loss", LOSSES)
def test_nothing_else_gets_in_before_the_holder_notices(
    store: Path, loss: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(attach, "LOOKS_MAX", 2)
    with open_here(str(store)):  # it has no thread that restores the file, like a suspended holder
        LOSSES[loss](store / "lock")
        with pytest.raises(DatabaseLocked, match=r"(?s)`lock`.*removed or changed.*may be stopped"):
            memoradb.open(store)
        with pytest.raises(DatabaseLocked):
            check(str(store))
    assert read_holder(str(store / "lock")) is None


def test_a_voter_keeps_its_log_without_its_lock_file(store: Path) -> None:
    lock = RealVfs().lock(f"{store}/voter.lock")
    (store / "voter.lock").unlink()
    with pytest.raises(DatabaseLocked):
        RealVfs().lock(f"{store}/voter.lock")
    lock.release()
    RealVfs().lock(f"{store}/voter.lock").release()


@pytest.mark.parametrize("durability", ["strict", "relaxed"])
@pytest.mark.parametrize("then", ["stays", "leaves", "leaves no lock", "begins a segment"])
def test_an_earlier_release_that_came_second_is_not_overwritten(store: Path, then: str, durability: str) -> None:
    with open_here(str(store), durability=durability) as first:
        write(first, "first")
        (store / "lock").unlink()
        with as_earlier_release(store) as second:
            second.execute("CREATE (:N {by: 'second', text: $text})", {"text": "x" * 300_000 * ("segment" in then)})
            if then != "stays":
                second.close()
            if then == "leaves no lock":
                (store / "lock").unlink()
            assert first.storage.failure and not first.storage.keep_lock()
            with pytest.raises(ReadOnlyDatabase, match="another process has opened"):
                write(first, "first again")
        assert written(store) == ["first", "second"]


def test_a_commit_looks_at_the_lock_before_it_writes(store: Path) -> None:
    with open_here(str(store)) as first:
        (store / "lock").unlink()
        with as_earlier_release(store) as second:
            write(second, "second")
        with pytest.raises(ReadOnlyDatabase, match="another process has opened"):
            write(first, "first")
    assert written(store) == ["second"]


def test_an_undisturbed_log_is_not_copied(store: Path) -> None:
    before = (store / "log/wal-00000001.log").stat()
    memoradb.open(store).close()
    assert os.path.samestat(before, (store / "log/wal-00000001.log").stat())
