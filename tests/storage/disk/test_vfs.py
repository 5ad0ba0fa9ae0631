"""The real file system implementation, and that no storage code bypasses ``Vfs``."""

import ast
import errno
import mmap
import os
import sys
from collections.abc import Iterator
from contextlib import closing, nullcontext
from pathlib import Path
from types import SimpleNamespace

import pytest

import memoradb
from memoradb.core.errors import CorruptionError, DatabaseLocked, DiskFull, StorageError
from memoradb.core.ram import mappings
from memoradb.storage.disk import vfs as module
from memoradb.storage.disk.vfs import RealVfs, _mapped_over, _seek_and_write, translate, unless_in_use

ROOT = Path(__file__).parents[3] / "storage"


def test_only_one_module_of_storage_can_reach_the_disk() -> None:
    for path in ROOT.rglob("*.py"):
        if path.name == "vfs.py":
            continue
        for node in ast.walk(ast.parse(path.read_text(encoding="utf-8"))):
            names = [a.name for a in node.names] if isinstance(node, ast.Import) else []
            names += [node.module or ""] if isinstance(node, ast.ImportFrom) and not node.level else []
            assert {"os", "io", "mmap", "tempfile", "shutil", "pathlib"}.isdisjoint(names), path
            called = isinstance(node, ast.Call) and isinstance(node.func, ast.Name) and node.func.id
            assert called != "open", path


def test_appending_syncing_and_truncating(tmp_path: Path) -> None:
    vfs = RealVfs()
    path = str(tmp_path / "file")
    file = vfs.open(path, create=True)
    file.append(b"hello ")
    file.append(b"world")
    file.sync()
    assert file.size() == 11 and vfs.read(path) == b"hello world"
    file.truncate(5)
    file.append(b"!")
    file.close()
    assert vfs.read(path) == b"hello!" and bytes(vfs.map(path)) == b"hello!"
    again = vfs.open(path)
    again.append(b"?")
    again.close()
    assert vfs.read(path) == b"hello!?"


def test_an_empty_file_can_be_mapped_and_a_map_cannot_be_written(tmp_path: Path) -> None:
    vfs = RealVfs()
    (tmp_path / "empty").touch()
    assert len(vfs.map(str(tmp_path / "empty"))) == 0
    (tmp_path / "full").write_bytes(b"x")
    assert vfs.map(str(tmp_path / "full")).readonly


@pytest.mark.skipif(os.name == "nt", reason="Windows has no such limit, and keeps what is mapped open")
def test_a_mapped_file_is_not_an_open_one(tmp_path: Path) -> None:
    (tmp_path / "file").write_bytes(b"x" * 10_000)

    def next_descriptor() -> int:
        number = os.open(tmp_path, os.O_RDONLY)
        os.close(number)
        return number

    before = next_descriptor()
    maps = [RealVfs().map(str(tmp_path / "file")) for _ in range(20)]
    assert next_descriptor() == before
    assert all(bytes(data) == b"x" * 10_000 for data in maps)


def test_an_atomic_write_replaces_the_whole_file_and_leaves_no_temporary_one(tmp_path: Path) -> None:
    vfs = RealVfs()
    path = str(tmp_path / "deep" / "er" / "file")
    vfs.make_directory(os.path.dirname(path))
    vfs.write_atomically(path, b"one")
    vfs.write_atomically(path, b"two")
    assert vfs.read(path) == b"two" and vfs.list(os.path.dirname(path)) == ["file"]
    vfs.remove(path)
    vfs.remove(path)
    assert not vfs.exists(path) and vfs.list(str(tmp_path / "none")) == []


def test_writing_at_an_offset_into_preallocated_zeros(tmp_path: Path) -> None:
    vfs = RealVfs()
    path = str(tmp_path / "file")
    file = vfs.open(path, create=True)
    file.append(b"head")
    file.preallocate(3 << 20)
    file.preallocate(10)  # the file is already longer
    assert file.size() == 3 << 20 == os.path.getsize(path)
    assert os.name == "nt" or os.stat(path).st_blocks * 512 >= 3 << 20  # the blocks are allocated
    file.write_at(4, b"tail")
    file.sync()
    assert file.size() == 3 << 20 and vfs.read(path) == b"headtail" + bytes((3 << 20) - 8)
    file.write_at((3 << 20) - 1, b"ab")
    assert file.size() == (3 << 20) + 1
    file.append(b"c")
    file.close()
    assert vfs.read(path).endswith(b"abc")


def test_a_file_is_written_in_parts_and_nothing_stays_where_that_fails(tmp_path: Path) -> None:
    vfs = RealVfs()
    path = str(tmp_path / "file")
    assert vfs.write_parts(path, iter([b"one ", b"two"])) == 7 and vfs.read(path) == b"one two"

    def broken() -> Iterator[bytes]:
        yield b"half"
        raise ValueError("no more")

    with pytest.raises(ValueError, match="no more"):
        vfs.write_parts(path, broken())
    assert vfs.read(path) == b"one two" and vfs.list(str(tmp_path)) == ["file"]


def test_free_room_is_told_where_it_is_known(tmp_path: Path) -> None:
    free = RealVfs().free_bytes(str(tmp_path))
    assert free is not None and free > 0
    assert RealVfs().free_bytes(str(tmp_path / "none")) is None


@pytest.mark.parametrize(
    ("number", "kind"), [(errno.ENOSPC, DiskFull), (errno.EDQUOT, DiskFull), (errno.EIO, StorageError)]
)
def test_errors_of_the_operating_system_become_ours(number: int, kind: type[StorageError]) -> None:
    error = translate(OSError(number, os.strerror(number)), "some/file")
    assert type(error) is kind and "some/file" in error.message


def test_what_is_missing_is_an_error_of_storage(tmp_path: Path) -> None:
    vfs = RealVfs()
    for use in (vfs.read, vfs.map, vfs.open, vfs.sync_directory):
        with pytest.raises(StorageError):
            use(str(tmp_path / "none"))
    with pytest.raises(StorageError):
        vfs.write_atomically(str(tmp_path / "none" / "file"), b"")


def test_a_lock_is_exclusive_names_its_holder_and_can_be_taken_again(tmp_path: Path) -> None:
    vfs = RealVfs()
    lock = vfs.lock(str(tmp_path / "lock"))
    with pytest.raises(DatabaseLocked, match=str(os.getpid())):
        vfs.lock(str(tmp_path / "lock"))
    lock.release()
    lock.release()
    vfs.lock(str(tmp_path / "lock")).release()


@pytest.mark.parametrize("number", [errno.ENOLCK, errno.ENOSYS, errno.EOPNOTSUPP])
def test_a_disk_without_locks_is_told_from_a_lock_that_is_held(
    number: int, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    def fail(_: int, shared: bool = False) -> None:
        raise OSError(number, os.strerror(number))

    monkeypatch.setattr("memoradb.core.lock_file._lock", fail)
    for use in (lambda: RealVfs().lock(str(tmp_path / "lock")), lambda: memoradb.open(tmp_path / "db")):
        with pytest.raises(StorageError, match="has no locks") as raised:
            use()
        assert not isinstance(raised.value, DatabaseLocked)


@pytest.mark.parametrize("number", [errno.EINVAL, errno.EBADF, errno.EIO])
def test_a_directory_that_cannot_be_synced_is_no_reason_to_stop_but_a_damaged_disk_is(
    number: int, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    def fail(_: int) -> None:
        raise OSError(number, os.strerror(number))

    monkeypatch.setattr("os.fsync", fail)
    if number == errno.EIO:
        with pytest.raises(StorageError):
            RealVfs().sync_directory(str(tmp_path))
    else:
        RealVfs().sync_directory(str(tmp_path))


def test_a_lock_that_a_full_disk_gives_no_room_for_is_a_lock(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    def fail(_: int, data: bytes) -> int:
        raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))

    monkeypatch.setattr("memoradb.core.lock_file.os.write", fail)
    lock = RealVfs().lock(str(tmp_path / "lock"), "more")
    with pytest.raises(DatabaseLocked):
        RealVfs().lock(str(tmp_path / "lock"))
    lock.release()


def test_a_file_size_limit_is_a_full_disk(tmp_path: Path) -> None:
    resource = pytest.importorskip("resource", reason="Windows has no such limit")
    import signal

    before = resource.getrlimit(resource.RLIMIT_FSIZE)
    handler = signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
    file = RealVfs().open(str(tmp_path / "file"), create=True)
    try:
        resource.setrlimit(resource.RLIMIT_FSIZE, (1_000, before[1]))
        with pytest.raises(DiskFull):
            file.append(bytes(2_000))
        assert file.size() == 1_000  # a partial write remains; the log erases it
    finally:
        resource.setrlimit(resource.RLIMIT_FSIZE, before)
        signal.signal(signal.SIGXFSZ, handler)
        file.close()


PAGES = 4 * mmap.PAGESIZE


def a_file_of_pages(tmp_path: Path) -> str:
    path = tmp_path / "pages"
    path.write_bytes(bytes(range(256)) * (PAGES // 256) + b"tail")
    return str(path)


@pytest.mark.parametrize("maps", [True, False])
def test_a_file_takes_the_place_of_memory_and_what_is_written_there_later_stays_in_memory(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, maps: bool
) -> None:
    if not maps:  # simulate a system without fixed mappings
        monkeypatch.setattr("memoradb.storage.disk.vfs._mapped_over", lambda *_: 0)
    path = a_file_of_pages(tmp_path)
    before = Path(path).read_bytes()
    region = mmap.mmap(-1, 2 * PAGES)
    target = memoryview(region)[: PAGES + 4]
    target[:] = b"\1" * len(target)
    RealVfs().map_over(path, 0, target)
    assert target == before
    target[5:9] = b"mine"
    os.remove(path)
    assert target == before[:5] + b"mine" + before[9:]
    assert not any(memoryview(region)[len(target) :])


@pytest.mark.parametrize(("offset", "begin"), [(1, 0), (mmap.PAGESIZE, 1), (mmap.PAGESIZE, 0)])
def test_what_begins_at_no_page_is_copied(tmp_path: Path, offset: int, begin: int) -> None:
    path = a_file_of_pages(tmp_path)
    target = memoryview(mmap.mmap(-1, PAGES))[begin : begin + mmap.PAGESIZE + 3]
    RealVfs().map_over(path, offset, target)
    assert target == Path(path).read_bytes()[offset : offset + len(target)]


def test_a_file_that_is_shorter_than_the_memory_is_damaged(tmp_path: Path) -> None:
    with pytest.raises(CorruptionError, match="cut off"):
        RealVfs().map_over(a_file_of_pages(tmp_path), 4096, memoryview(mmap.mmap(-1, PAGES)))


def test_without_positioned_writes_a_file_is_written_the_same(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("memoradb.storage.disk.vfs._write_at", _seek_and_write)
    file = RealVfs().open(str(tmp_path / "file"), create=True)
    file.append(b"hello world")
    file.write_at(6, b"there")
    file.append(b"!")
    file.close()
    assert (tmp_path / "file").read_bytes() == b"hello there!"


# --- what reaches the disk, and in which order


@pytest.fixture
def steps(monkeypatch, tmp_path):
    """Record each sync with its path and a file's size, and each rename. Paths are relative to ``tmp_path``."""
    recorded, replace = [], os.replace

    def syncing(step):
        def sync(descriptor, **_):
            opened = os.fstat(descriptor)
            (path,) = (path for path in (tmp_path, *tmp_path.rglob("*")) if os.path.samestat(path.stat(), opened))
            recorded.append((step, path.relative_to(tmp_path).as_posix(), None if path.is_dir() else opened.st_size))

        return sync

    def rename(source, target):
        replace(source, target)
        recorded.append("rename")

    monkeypatch.setattr(module, "sync_descriptor", syncing("sync"))
    monkeypatch.setattr(module, "order_writes", syncing("order"))
    monkeypatch.setattr(os, "replace", rename)
    return recorded


WRITES = {
    "write_parts": lambda path, **options: RealVfs().write_parts(path, [b"one ", b"two"], **options),
    "write_atomically": lambda path, **options: RealVfs().write_atomically(path, b"one two", **options),
}


@pytest.mark.parametrize("write", WRITES.values(), ids=WRITES)
@pytest.mark.parametrize("path", ["file", "folder/file"])
def test_a_whole_file_is_synced_then_renamed_and_then_its_directory_is_synced(
    tmp_path, monkeypatch, steps, write, path
):
    (tmp_path / "folder").mkdir()
    monkeypatch.chdir(tmp_path)
    for _ in ("created", "replaced"):
        steps.clear()
        write(path)
        assert steps == [("sync", f"{path}.tmp", 7), "rename", ("sync", os.path.dirname(path) or ".", None)]


@pytest.mark.parametrize("write", WRITES.values(), ids=WRITES)
def test_one_of_many_files_reaches_the_disk_before_its_name_and_leaves_the_directory_to_the_caller(
    tmp_path, steps, write
):
    write(str(tmp_path / "file"), sync_directory=False)
    assert steps == [("order", "file.tmp", 7), "rename"]


def test_each_new_directory_is_made_durable_in_its_parent_and_is_private(tmp_path, steps):
    for _ in ("created", "found"):
        RealVfs().make_directory(str(tmp_path / "a" / "b"))
        assert steps == [("sync", ".", None), ("sync", "a", None)]
    assert os.name == "nt" or {path.stat().st_mode & 0o777 for path in tmp_path.rglob("*")} == {0o700}


def test_a_directory_that_another_process_creates_first_is_no_error_but_a_file_there_is(tmp_path, monkeypatch):
    (tmp_path / "file").touch()
    with pytest.raises(StorageError):
        RealVfs().make_directory(str(tmp_path / "file"))
    make = os.mkdir
    monkeypatch.setattr(os, "mkdir", lambda path, mode: (make(path), make(path)))
    RealVfs().make_directory(str(tmp_path / "raced"))
    assert (tmp_path / "raced").is_dir()


@pytest.fixture
def file(tmp_path):
    opened = RealVfs().open(str(tmp_path / "file"), create=True)
    yield opened
    opened.close()


def failing(number):
    def fail(*_, **__):
        raise OSError(number, os.strerror(number))

    return fail


@pytest.mark.skipif(sys.platform == "darwin", reason="test_full_sync.py has the calls of macOS")
def test_the_log_syncs_only_its_data_and_all_else_is_synced_whole(tmp_path, monkeypatch, file):
    calls = []
    monkeypatch.setattr(os, "fsync", lambda _: calls.append("whole"))
    monkeypatch.setattr(os, "fdatasync", lambda _: calls.append("data"), raising=False)
    file.sync()
    RealVfs().write_atomically(str(tmp_path / "other"), b"", sync_directory=False)
    RealVfs().sync_directory(str(tmp_path))
    assert calls == ["data", "whole", "whole"]


@pytest.mark.parametrize(
    ("call", "use"),
    [
        ("memoradb.storage.disk.vfs.sync_descriptor", lambda file, path: file.sync()),
        ("memoradb.storage.disk.vfs.sync_descriptor", lambda file, path: RealVfs().write_atomically(path, b"")),
        ("os.ftruncate", lambda file, path: file.truncate(0)),
        ("os.remove", lambda file, path: RealVfs().remove(path)),
        ("os.listdir", lambda file, path: RealVfs().list(path)),
        ("os.fstat", lambda file, path: RealVfs().map_over(path, 0, memoryview(bytearray()))),
        ("memoradb.storage.disk.vfs.LockFile", lambda file, path: RealVfs().lock(path)),
    ],
)
def test_a_failure_of_the_disk_is_never_swallowed(tmp_path, monkeypatch, file, call, use):
    with monkeypatch.context() as patch:
        patch.setattr(call, failing(errno.EIO))
        with pytest.raises(StorageError, match=os.strerror(errno.EIO)):
            use(file, str(tmp_path / "file"))
    assert os.listdir(tmp_path) == ["file"]


@pytest.mark.parametrize("number", [errno.EACCES, errno.EIO])
def test_only_windows_may_refuse_to_open_a_directory_for_a_sync(tmp_path, monkeypatch, number):
    is_excused = os.name == "nt" and number == errno.EACCES
    with monkeypatch.context() as patch, nullcontext() if is_excused else pytest.raises(StorageError):
        patch.setattr(os, "open", failing(number))
        RealVfs().sync_directory(str(tmp_path))


@pytest.mark.parametrize("piece", [1, 2, 3, 7])
@pytest.mark.parametrize("offset", [0, 1, 3, 12, 15])
def test_a_write_that_the_system_takes_in_pieces_is_whole(tmp_path, monkeypatch, file, piece, offset):
    expected = bytearray(b"0123456789ab")
    file.append(bytes(expected))
    monkeypatch.setattr(module, "_write_at", lambda descriptor, data, at: _seek_and_write(descriptor, data[:piece], at))
    file.write_at(offset, b"ABCDEFG")
    expected = expected.ljust(offset, b"\0")
    expected[offset : offset + 7] = b"ABCDEFG"
    assert (file.size(), (tmp_path / "file").read_bytes()) == (len(expected), expected)


@pytest.mark.parametrize("number", [errno.EOPNOTSUPP, errno.EINVAL, errno.ENOSPC])
def test_space_is_reserved_by_writing_zeros_if_the_system_has_no_other_way(tmp_path, monkeypatch, file, number):
    file.append(b"head")
    monkeypatch.setattr(os, "posix_fallocate", failing(number), raising=False)
    for size in (3, 4):  # it has these already
        file.preallocate(size)
    with pytest.raises(DiskFull) if number == errno.ENOSPC else nullcontext():
        file.preallocate(9)
    assert (tmp_path / "file").read_bytes() == (b"head" if number == errno.ENOSPC else b"head" + bytes(5))


@pytest.mark.skipif(os.name == "nt", reason="Windows does not let an open file be removed")
@pytest.mark.parametrize(
    ("change", "message"),
    [
        (lambda path: path.unlink(), "deleted"),
        (lambda path: path.rename(path.with_name("moved")), "deleted"),
        (lambda path: (path.unlink(), path.write_bytes(b"log")), "replaced"),
        (lambda path: path.write_bytes(b"lo"), "replaced"),
        (lambda path: path.write_bytes(b"longer"), None),
        (lambda path: None, None),
    ],
)
def test_an_open_file_notices_when_another_program_takes_it_away(tmp_path, file, change, message):
    file.append(b"log")
    change(tmp_path / "file")
    with pytest.raises(StorageError, match=message) if message else nullcontext():
        file.check_in_place()


def test_a_file_that_may_not_be_looked_at_is_not_taken_for_gone(monkeypatch, file):
    with monkeypatch.context() as patch:
        patch.setattr(os, "stat", failing(errno.EACCES))
        assert file.check_in_place() is None


@pytest.mark.parametrize("refusals", [0, 1, 5, 6])
def test_a_replacement_waits_a_while_for_a_reader_of_its_target(tmp_path, monkeypatch, refusals):
    path, pauses, replace = tmp_path / "file", [], os.replace
    path.write_bytes(b"old")
    monkeypatch.setattr(module, "time", SimpleNamespace(sleep=pauses.append))
    monkeypatch.setattr(
        os, "replace", lambda *paths: (failing(errno.EACCES) if len(pauses) < refusals else replace)(*paths)
    )
    with unless_in_use():
        RealVfs().write_atomically(str(path), b"new")
    assert len(pauses) == min(refusals, 5) and os.listdir(tmp_path) == ["file"]
    assert path.read_bytes() == (b"old" if refusals > 5 else b"new")


@pytest.mark.parametrize(
    ("kind", "number", "is_skipped"),
    [
        *((StorageError, number, True) for number in (errno.EACCES, errno.EPERM, errno.EROFS)),
        (StorageError, errno.EIO, False),
        (StorageError, None, False),
        (DatabaseLocked, errno.EACCES, False),
    ],
)
def test_housekeeping_skips_only_a_file_that_is_denied(kind, number, is_skipped):
    with nullcontext() if is_skipped else pytest.raises(kind), unless_in_use():
        raise kind("No.") from (number and OSError(number, "refused"))


def test_only_an_empty_directory_is_removed(tmp_path):
    (tmp_path / "full" / "empty").mkdir(parents=True)
    for name in ("full", "missing", "full/empty"):
        RealVfs().remove_directory(str(tmp_path / name))
    assert list(tmp_path.rglob("*")) == [tmp_path / "full"]


@pytest.mark.parametrize("measure", [RealVfs().free_bytes, RealVfs().total_bytes])
def test_the_room_of_a_disk_is_that_of_the_given_directory_or_else_of_the_working_one(tmp_path, measure):
    assert measure("") > 0 and measure(str(tmp_path / "none")) is None


@pytest.mark.skipif(os.name == "nt", reason="Windows has no such descriptors")
def test_nothing_stays_open(tmp_path):
    def next_descriptor():
        os.close(number := os.open(tmp_path, os.O_RDONLY))
        return number

    before = next_descriptor()
    RealVfs().write_atomically(str(tmp_path / "file"), b"data")
    RealVfs().open(str(tmp_path / "file")).close()
    assert next_descriptor() == before


@pytest.mark.skipif(os.name == "nt", reason="Windows does not let an open file be removed")
@pytest.mark.parametrize("name", ["lock", "voter.lock"])
def test_removing_the_lock_file_admits_no_second_writer(tmp_path, name):
    (tmp_path / "log").mkdir()
    lock = RealVfs().lock(str(tmp_path / name))
    (tmp_path / name).unlink()
    with pytest.raises(DatabaseLocked):
        RealVfs().lock(str(tmp_path / name))
    lock.release()


# --- other systems, and hints to this one


def imitate(monkeypatch, without=(), **different):
    """Give the module an ``os`` of its own."""
    names = {name: value for name, value in vars(os).items() if name not in without}
    monkeypatch.setattr(module, "os", SimpleNamespace(**names | different))


@pytest.mark.parametrize(
    ("number", "is_excused"), [(errno.EACCES, True), (errno.EINVAL, True), (errno.EIO, False), (errno.ENOENT, False)]
)
def test_windows_opens_a_directory_for_writing_and_may_refuse_that(monkeypatch, number, is_excused):
    flags = []
    imitate(monkeypatch, name="nt", open=lambda _, given: (flags.append(given), failing(number)()))
    with nullcontext() if is_excused else pytest.raises(StorageError):
        RealVfs().sync_directory("folder")
    assert flags == [os.O_RDWR | 0x2000]


@pytest.mark.skipif(os.name == "nt", reason="Windows keeps what is mapped open")
@pytest.mark.parametrize("is_blocking", [False, True])
@pytest.mark.parametrize("binary", [0, 1 << 30])
def test_a_file_is_opened_for_no_more_than_is_needed_with_the_flags_that_the_system_has(
    tmp_path, monkeypatch, is_blocking, binary
):
    def opening(path, flags, *mode):
        calls.append((flags, *mode))
        return os.open(path, flags & ~binary, *mode)

    calls, path = [], str(tmp_path / "file")
    imitate(monkeypatch, ("O_CLOEXEC",), open=opening, **({"O_BINARY": binary} if binary else {}))
    monkeypatch.setattr(mappings, "BLOCK_FILES", is_blocking)
    with closing(RealVfs().open(path, create=True)) as file:
        file.append(b"x")
    RealVfs().open(path).close()
    assert RealVfs().map(path) == b"x"
    assert calls == [(os.O_RDWR | os.O_CREAT | binary, 0o644), (os.O_RDWR | binary, 0o644), (os.O_RDONLY | binary,)]


def test_only_the_missing_part_is_reserved_and_a_hint_may_fail(monkeypatch, file):
    def advise(_, *given):
        calls.append(given)
        failing(errno.EINVAL)()

    calls = []
    reserving = {"posix_fallocate": lambda _, *given: calls.append(given)}
    imitate(monkeypatch, posix_fadvise=advise, POSIX_FADV_DONTNEED="write back", **reserving)
    file.append(b"12345")
    file.preallocate(19)
    file.start_writing(2, 3)
    assert calls == [(5, 14), (2, 3, "write back")]


@pytest.mark.skipif(os.name == "nt", reason="Windows has no fixed mappings")
@pytest.mark.parametrize(
    ("offset", "begin", "size", "mapped"),
    [(0, 0, 2.5, 2), (1, 0, 3, 3), (2, 1, 1, 1), (0, 0, 0.5, 0), (0.5, 0, 2, 0), (0, 0.5, 2, 0)],
)
def test_whole_pages_are_mapped_rather_than_copied(tmp_path, offset, begin, size, mapped):
    offset, begin, size, mapped = (int(pages * mmap.PAGESIZE) for pages in (offset, begin, size, mapped))
    target = memoryview(mmap.mmap(-1, PAGES))[begin : begin + size]
    with open(a_file_of_pages(tmp_path), "rb") as file:
        assert _mapped_over(file.fileno(), offset, target) == mapped
        assert target == file.read()[offset : offset + mapped].ljust(size, b"\0")


@pytest.mark.parametrize(("offset", "size"), [(0, 6), (3, 3), (5, 1), (6, 0), (2, 1)])
def test_memory_may_be_filled_up_to_the_last_byte_of_a_file(tmp_path, offset, size):
    (path := tmp_path / "file").write_bytes(b"abcdef")
    RealVfs().map_over(str(path), offset, memoryview(target := bytearray(size)))
    assert target == b"abcdef"[offset : offset + size]
    with pytest.raises(CorruptionError):
        RealVfs().map_over(str(path), offset, memoryview(bytearray(7 - offset)))
