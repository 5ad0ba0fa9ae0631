"""An in-memory file system that injects faults for tests: torn writes, a full disk, failed syncs, lost renames.

Every file and directory has a durable state and a list of changes since its last sync. ``crash`` keeps the durable
state plus a seeded random subset of the changes, as a real disk might. ``disk_image`` describes the model for file
contents; directory changes keep their order for each name.

A call that modifies the disk is an *operation*, and a call that reads contents or names is a *read*. Both are counted
from 1, so a fault can be injected at exactly the n-th of either.
"""

from __future__ import annotations

import posixpath
import random
import threading
from collections.abc import Callable, Iterable
from enum import StrEnum
from typing import Final

from msgspec import Struct, field

from memoradb.core.errors import DatabaseLocked, DiskFull, StorageError

from .disk_image import NOISE_BYTES_MAX, SECTORS, Content, Filler, Image, PowerLoss, Resize, Write, solid
from .vfs import File, Lock


class Crashed(Exception):
    """The simulated machine crashed. This is not a database error, and the engine must not catch it."""


class Fault(StrEnum):
    """The ways in which a disk operation can fail."""

    EIO = "EIO"
    """The operation has no effect and raises an I/O error. A sync also loses pending changes."""
    ENOSPC = "ENOSPC"
    """The operation has no effect and raises DiskFull."""
    SHORT = "short write"
    """A write stops halfway and raises an I/O error. Other operations are unaffected."""
    SYNC = "fsync error"
    """A file sync fails and loses pending changes. Other operations are unaffected."""
    CRASH = "crash"
    """The machine crashes before the operation."""


class Faults(Struct):
    """The schedule of faults to inject."""

    crash_at: int | None = None
    """Number of the operation before which the machine crashes."""
    at: dict[int, Fault] = field(default_factory=dict)
    """One-time faults, keyed by operation number."""
    since: tuple[int, Fault] | None = None
    """An operation number and the fault to inject into every operation from then on."""
    read_at: int | None = None
    """Number of the read that raises an I/O error."""
    fail_syncs: bool = False
    """Whether every file sync fails."""
    capacity_bytes: int | None = None
    """Disk capacity in bytes. A write that exceeds it is cut short and raises DiskFull."""


class MemoryVfs:
    """An in-memory ``Vfs``. ``faults`` may be changed at any time; ``operations`` counts the modifying calls."""

    def __init__(self, seed: int = 0) -> None:
        self.faults = Faults()
        self.operations = 0
        self.reads = 0
        self.history: list[str] = []
        """A description of each operation; operation n is ``history[n - 1]``."""
        self.fired = 0
        """Number of faults injected so far."""
        self.before: Callable[[int], object] | None = None
        """Hook called with the number of each operation before it runs, to take disk images or pause threads."""
        self._random = random.Random(seed)
        self._names: dict[str, Content] = {}
        self._durable_names: dict[str, Content] = {}
        self._name_changes: list[tuple[str, Content | None]] = []
        self._directories = {"", "/"}
        self._locks: dict[str, MemoryLock] = {}
        self._lock = threading.RLock()
        self._dead = False

    # --- faults and crashes

    def fail_at(self, number: int, fault: Fault, *, persistent: bool = False) -> None:
        """Make operation ``number`` fail, and with ``persistent`` all later ones too."""
        if persistent:
            self.faults.since = (number, fault)
        else:
            self.faults.at[number] = fault

    def crash(self, *, sector: int | None = None, filler: Filler | None = None) -> MemoryVfs:
        """Simulate a power failure and return a new, fault-free file system in one possible resulting state.

        Further operations on this instance raise ``Crashed``. ``sector`` and ``filler`` default to random choices.
        """
        after = self.image(sector=sector, filler=filler)
        self._dead = True
        return after

    def image(self, *, sector: int | None = None, filler: Filler | None = None) -> MemoryVfs:
        """Return a possible post-crash state like ``crash``, but keep this instance running."""
        with self._lock:
            after = MemoryVfs(self._random.randrange(1 << 62))
            names = dict(self._durable_names)
            for path, content in self._name_changes:
                if self._random.random() < 0.5:
                    continue
                if content is None:
                    names.pop(path, None)
                else:
                    names[path] = content
            loss = self._power_loss(sector, filler)
            images = {id(content): loss.remains(content) for content in names.values()}
            for path, content in names.items():
                after._names[path] = after._durable_names[path] = solid(images[id(content)].copy())
            after._directories = set(self._directories)
        return after

    def _power_loss(self, sector: int | None = None, filler: Filler | None = None) -> PowerLoss:
        sector = sector or self._random.choice(SECTORS)
        filler = filler or self._random.choice(list(Filler))
        stale = b""
        if filler is Filler.STALE:
            stale = b"".join(bytes(c.visible.data[:NOISE_BYTES_MAX]) for c in self._names.values())
        return PowerLoss(self._random, sector, filler, stale)

    def restart(self) -> MemoryVfs:
        """Simulate a killed process: return a file system in which unsynced writes are visible but not durable.

        Further operations on this instance raise ``Crashed``.
        """
        with self._lock:
            after = MemoryVfs(self._random.randrange(1 << 62))
            copies: dict[int, Content] = {}

            def copied(content: Content) -> Content:
                return copies.setdefault(id(content), content.copy())

            after._names = {path: copied(content) for path, content in self._names.items()}
            after._durable_names = {path: copied(content) for path, content in self._durable_names.items()}
            after._name_changes = [(path, content and copied(content)) for path, content in self._name_changes]
            after._directories = set(self._directories)
            self._dead = True
        return after

    def copy(self) -> MemoryVfs:
        """Return an independent copy in which all currently visible data is durable."""
        with self._lock:
            same = MemoryVfs(self._random.randrange(1 << 62))
            for path, content in self._names.items():
                same._names[path] = same._durable_names[path] = solid(content.visible.copy())
            same._directories = set(self._directories)
        return same

    def files(self) -> dict[str, bytes]:
        """Return the visible contents of every file, keyed by path."""
        with self._lock:
            return {path: content.visible.bytes() for path, content in sorted(self._names.items())}

    def overwrite(self, path: str, data: bytes) -> None:
        """Durably replace a file's contents without counting an operation, to simulate corruption."""
        self._names[path] = self._durable_names[path] = solid(Image(data))

    def used_bytes(self) -> int:
        """Return the total size of all files in bytes."""
        return sum(content.visible.size for content in self._names.values())

    def operation(self, what: str, path: str) -> Fault | None:
        """Count one modifying operation and inject any fault scheduled for it.

        Returns:
            A fault that the caller must simulate itself (a short write or a failed sync), or None.
        """
        if self._dead:
            raise Crashed(f"{what} {path} after the crash")
        if self.before is not None:
            self.before(self.operations + 1)
        self.operations += 1
        self.history.append(f"{what} {path}")
        faults = self.faults
        fault = faults.at.pop(self.operations, None)
        if fault is None and faults.since is not None and self.operations >= faults.since[0]:
            fault = faults.since[1]
        if faults.crash_at == self.operations or fault is Fault.CRASH:
            self._dead = True
            raise Crashed(f"operation {self.operations}: {what} {path}")
        if what == "sync" and (faults.fail_syncs or fault in (Fault.SYNC, Fault.EIO, Fault.ENOSPC)):
            self.fired += 1
            return fault or Fault.SYNC
        if what in _WRITES and fault is Fault.SHORT:
            self.fired += 1
            return fault
        if fault is Fault.EIO or fault is Fault.ENOSPC:
            self.fired += 1
            raise _error(fault, path)
        return None

    def _read(self, path: str) -> None:
        """Count one read and inject a scheduled read error. Reads work after a crash, for inspection."""
        self.reads += 1
        if self.faults.read_at == self.reads:
            self.fired += 1
            raise _error(Fault.EIO, path)

    def room_for(self, size: int) -> int:
        """Return how many of ``size`` additional bytes fit on the disk."""
        capacity = self.faults.capacity_bytes
        return size if capacity is None else max(0, min(size, capacity - self.used_bytes()))

    def _set_name(self, path: str, content: Content | None) -> None:
        if content is None:
            self._names.pop(path, None)
        else:
            self._names[path] = content
        self._name_changes.append((path, content))

    # --- Vfs

    def exists(self, path: str) -> bool:
        return path in self._names or path in self._directories

    def remove_directory(self, path: str) -> None:
        with self._lock:
            if not any(other.startswith(f"{path}/") for other in (*self._names, *self._directories)):
                self._directories.discard(path)

    def resolve(self, path: str) -> str:
        return posixpath.normpath(path)

    def list(self, path: str) -> list[str]:
        with self._lock:
            self._read(path)
            prefix = path.rstrip("/") + "/"
            below = [p[len(prefix) :] for p in (*self._names, *self._directories) if p.startswith(prefix)]
            return sorted({p.split("/", 1)[0] for p in below if p})

    def make_directory(self, path: str) -> None:
        with self._lock:
            if path in self._directories:
                return
            self.operation("mkdir", path)
            parts = path.split("/")
            self._directories.update("/".join(parts[: i + 1]) for i in range(len(parts)))

    def _content(self, path: str) -> Content:
        found = self._names.get(path)
        if found is None:
            raise StorageError(f"{path}: No such file or directory.") from FileNotFoundError(path)
        return found

    def read(self, path: str) -> bytes:
        with self._lock:
            self._read(path)
            return self._content(path).visible.bytes()

    def map(self, path: str) -> memoryview:
        with self._lock:
            self._read(path)
            return memoryview(self._content(path).visible.bytes())

    def map_over(self, path: str, offset: int, target: memoryview) -> None:
        target[:] = self.map(path)[offset : offset + len(target)]

    def open(self, path: str, create: bool = False) -> File:
        with self._lock:
            if create and path not in self._names:
                self.operation("create", path)
                self._set_name(path, Content())
            return MemoryFile(self, path, self._content(path))

    def write_atomically(self, path: str, data: bytes, sync_directory: bool = True) -> None:
        self.write_parts(path, (data,), sync_directory)

    def write_parts(self, path: str, parts: Iterable[bytes | memoryview], sync_directory: bool = True) -> int:
        temporary = path + ".tmp"
        with self._lock:
            self.operation("create", temporary)
            content = Content()
            self._set_name(temporary, content)
        try:
            for part in parts:  # outside the lock, because producing a part may acquire other locks
                with self._lock:
                    self.write(temporary, content, content.visible.size, bytes(part))
            with self._lock:
                self.sync_content(temporary, content)
                self.operation("rename", path)
                self._set_name(temporary, None)
                self._set_name(path, content)
        except StorageError:
            self._remove_failed(temporary)
            raise
        if sync_directory:
            self.sync_directory(path.rpartition("/")[0])
        return content.visible.size

    def _remove_failed(self, path: str) -> None:
        try:
            self.remove(path)
        except StorageError:
            return  # report the original error instead

    def free_bytes(self, path: str) -> int | None:
        capacity = self.faults.capacity_bytes
        return None if capacity is None else max(0, capacity - self.used_bytes())

    def total_bytes(self, path: str) -> int | None:
        return self.faults.capacity_bytes

    def write(self, path: str, content: Content, offset: int, data: bytes, what: str = "write") -> None:
        """Write as much of ``data`` as capacity and faults allow, and raise if that is not all of it."""
        with self._lock:
            fault = self.operation(what, path)
            growth = max(0, offset + len(data) - content.visible.size)
            fits = len(data) - growth + self.room_for(growth)
            content.change(Write(offset, bytes(data[: fits if fault is None else min(fits, len(data) // 2)])))
            if fault is not None:
                raise _error(Fault.EIO, path)
            if fits < len(data):
                raise _error(Fault.ENOSPC, path)

    def preallocate(self, path: str, content: Content, size: int) -> None:
        """Extend a file with zeros as far as capacity and faults allow, and raise if it falls short."""
        with self._lock:
            if size <= content.visible.size:
                return
            fault = self.operation("preallocate", path)
            growth = size - content.visible.size
            fits = self.room_for(growth)
            content.change(Resize(content.visible.size + (fits if fault is None else min(fits, growth // 2))))
            if fault is not None:
                raise _error(Fault.EIO, path)
            if fits < growth:
                raise _error(Fault.ENOSPC, path)

    def truncate(self, path: str, content: Content, size: int) -> None:
        """Truncate a file to ``size`` bytes."""
        with self._lock:
            self.operation("truncate", path)
            content.change(Resize(size))

    def sync_content(self, path: str, content: Content) -> None:
        """Make a file's contents durable. A failed sync loses pending changes, as on Linux."""
        with self._lock:
            fault = self.operation("sync", path)
            if fault is not None:
                content.lose(self._power_loss())
                raise _error(fault, path)
            content.sync()

    def remove(self, path: str) -> None:
        with self._lock:
            if path in self._names:
                self.operation("remove", path)
                self._set_name(path, None)

    def sync_directory(self, path: str) -> None:
        with self._lock:
            self.operation("sync directory", path)
            mine = [change for change in self._name_changes if change[0].rpartition("/")[0] == path]
            self._name_changes = [change for change in self._name_changes if change[0].rpartition("/")[0] != path]
            for name, content in mine:
                if content is None:
                    self._durable_names.pop(name, None)
                else:
                    self._durable_names[name] = content

    def lock(self, path: str, note: str = "") -> Lock:
        with self._lock:
            if path in self._locks:
                raise DatabaseLocked(f"Another process has {path.rpartition('/')[0]} open.")
            held = self._locks[path] = MemoryLock(lambda: self._locks.pop(path, None))
            if path not in self._names:
                self._set_name(path, Content())
            return held


_WRITES: Final = frozenset(("append", "write", "preallocate"))


def _error(fault: Fault, path: str) -> StorageError:
    if fault is Fault.ENOSPC:
        return DiskFull(f"No room left to write {path}: No space left on device.")
    return StorageError(f"{path}: Input/output error.")


class MemoryLock:
    """A lock on a path of one ``MemoryVfs``."""

    is_inherited = False

    def __init__(self, release: Callable[[], object]) -> None:
        self._release = release

    def release(self) -> None:
        self._release()
        self._release = lambda: None


class MemoryFile:
    """An open file of a ``MemoryVfs``."""

    def __init__(self, vfs: MemoryVfs, path: str, content: Content) -> None:
        self._vfs = vfs
        self._path = path
        self._content = content

    def append(self, data: bytes) -> None:
        self._vfs.write(self._path, self._content, self._content.visible.size, data, "append")

    def write_at(self, offset: int, data: bytes) -> None:
        self._vfs.write(self._path, self._content, offset, data)

    def preallocate(self, size: int) -> None:
        self._vfs.preallocate(self._path, self._content, size)

    def check_in_place(self) -> None:
        return None  # no other program shares this disk

    def start_writing(self, offset: int, size: int) -> None:
        return None

    def sync(self) -> None:
        self._vfs.sync_content(self._path, self._content)

    def truncate(self, size: int) -> None:
        self._vfs.truncate(self._path, self._content, size)

    def size(self) -> int:
        return self._content.visible.size

    def close(self) -> None:
        return None
