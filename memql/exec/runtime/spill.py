"""Spill files: temporary storage for batches that do not fit in a statement's memory.

Sorts, aggregations, DISTINCT and joins spill when ``Held.crowded`` is true. A spill file is anonymous and disappears
when it is closed, the statement ends or the process exits. No other process reads it, so batches are pickled, which
preserves every value exactly. Each batch has a checksum to detect disk corruption.

    with context.spill() as spill:
        place = spill.write(batch)      # writes and reads may interleave
        again = spill.read(place)       # a batch can be read repeatedly

Files come from the ``TemporaryFiles`` interface, so tests can count them and inject failures.
"""

from __future__ import annotations

import os
import pickle
from collections.abc import Iterable, Iterator
from typing import Any, Final, Protocol
from zlib import crc32

from msgspec import Struct

from memoradb.core.columnar.batch import Batch
from memoradb.core.columnar.columns import (
    CodedLists,
    Column,
    ConstantColumn,
    Dictionary,
    ListColumn,
    MapColumn,
    PathColumn,
    RaggedColumn,
    StringColumn,
    TypedColumn,
)
from memoradb.core.columnar.vector_columns import VectorColumn, vector_column
from memoradb.core.errors import CorruptionError, DiskFull, StorageError
from memoradb.core.limits import DISK_RESERVE_BYTES
from memoradb.core.temporal.columns import TemporalColumn
from memoradb.core.temporal.zones import ZoneDictionary

_PROTOCOL: Final = 5
_ROOM_CHECK_BYTES: Final = 16 << 20
"""The number of bytes written between checks of free disk space."""


class TemporaryFile(Protocol):
    """An anonymous, append-only file."""

    def append(self, data: bytes) -> None:
        """Append ``data``. Raise DiskFull if space runs out, possibly after a partial write."""
        ...

    def read(self, offset: int, size: int) -> bytes:
        """Read ``size`` bytes at ``offset``."""
        ...

    def close(self) -> None:
        """Close the file and free its space; idempotent."""
        ...


class TemporaryFiles(Protocol):
    """A factory for temporary files."""

    def create(self) -> TemporaryFile:
        """Create an empty temporary file."""
        ...


class SystemTemporaryFile:
    """An operating-system file that is unlinked as soon as it is open."""

    def __init__(self, directory: str | None) -> None:
        import tempfile

        self._descriptor = -1
        self._size = self._room_checked = 0
        try:
            self._directory = directory or tempfile.gettempdir()
            self._descriptor, path = tempfile.mkstemp(prefix="memoradb-", suffix=".spill", dir=self._directory)
            self._path: str | None = path
            if os.name != "nt":  # Windows cannot unlink an open file, so close() does it there
                os.unlink(path)
                self._path = None
        except OSError as error:
            raise _translated(error) from error

    def append(self, data: bytes) -> None:
        if self._size + len(data) >= self._room_checked:
            self._leave_room()
        view = memoryview(data)
        try:
            os.lseek(self._descriptor, self._size, os.SEEK_SET)
            while view:
                written = os.write(self._descriptor, view)
                self._size += written
                view = view[written:]
        except OSError as error:
            raise _translated(error) from error

    def _leave_room(self) -> None:
        """Raise DiskFull if free space is below the reserve kept for the database's own files."""
        self._room_checked = self._size + _ROOM_CHECK_BYTES
        if not hasattr(os, "fstatvfs"):
            return
        found = os.fstatvfs(self._descriptor)
        reserve = min(DISK_RESERVE_BYTES, found.f_frsize * found.f_blocks // 8)
        if found.f_frsize * found.f_bavail < reserve:
            raise DiskFull(
                f"The statement does not fit into memory, and the disk of {self._directory} has no room for the rest.",
                hint="Free some room there, or sort, group or join fewer rows.",
            )

    def read(self, offset: int, size: int) -> bytes:
        try:
            os.lseek(self._descriptor, offset, os.SEEK_SET)
            parts: list[bytes] = []
            while size:
                part = os.read(self._descriptor, size)
                if not part:
                    raise CorruptionError("A temporary file is cut off.")
                parts.append(part)
                size -= len(part)
        except OSError as error:
            raise _translated(error) from error
        return parts[0] if len(parts) == 1 else b"".join(parts)

    def close(self) -> None:
        descriptor, self._descriptor = self._descriptor, -1
        if descriptor >= 0:
            os.close(descriptor)
            if self._path is not None:
                os.unlink(self._path)

    def __del__(self) -> None:
        self.close()


def _translated(error: OSError) -> StorageError:
    import errno

    if error.errno in (errno.ENOSPC, errno.EDQUOT, errno.EFBIG):
        return DiskFull(
            f"The statement does not fit into memory, and there is no room left for its temporary file: "
            f"{error.strerror}.",
            hint="Free some room, or sort, group or join fewer rows.",
        )
    return StorageError(f"A temporary file failed: {error.strerror or error}.")


class SystemTemporaryFiles(Struct):
    """Creates temporary files in ``directory``, by default the system's (``TMPDIR``)."""

    directory: str | None = None

    def create(self) -> TemporaryFile:
        return SystemTemporaryFile(self.directory)


class EncryptedFile:
    """Encrypts a temporary file under a key of its own. AES-CTR keeps the offsets, and ``Spill`` has the checksums."""

    def __init__(self, file: TemporaryFile) -> None:
        self._file, self._key = file, os.urandom(32)
        self._appending = self._stream(0)

    def _stream(self, offset: int) -> Any:
        from cryptography.hazmat.primitives.ciphers import Cipher, algorithms, modes

        stream = Cipher(algorithms.AES(self._key), modes.CTR((offset // 16).to_bytes(16, "big"))).encryptor()
        stream.update(bytes(offset % 16))
        return stream

    def append(self, data: bytes) -> None:
        self._file.append(self._appending.update(data))

    def read(self, offset: int, size: int) -> bytes:
        return self._stream(offset).update(self._file.read(offset, size))

    def close(self) -> None:
        self._file.close()


class EncryptedFiles(Struct):
    """Creates the temporary files of an encrypted store."""

    files: TemporaryFiles

    def create(self) -> TemporaryFile:
        return EncryptedFile(self.files.create())


SYSTEM_FILES: Final = SystemTemporaryFiles()


class Place(Struct, frozen=True):
    """The byte range, row count and checksum of a batch in a spill file."""

    offset: int
    size: int
    rows: int
    checksum: int


class Disk(Protocol):
    """The part of ``Context`` that a spill file needs: disk accounting and cancellation."""

    def write_to_disk(self, bytes: int) -> None:
        """Charge spill space; raise QueryMemoryExceeded if it exceeds the limit."""
        ...

    def forget_on_disk(self, bytes: int) -> None:
        """Release previously charged spill space."""
        ...

    def check(self) -> None:
        """Raise if the statement was cancelled."""
        ...


class Spill:
    """Stores batches in a temporary file that is created on the first write."""

    def __init__(self, files: TemporaryFiles, disk: Disk) -> None:
        self._files = files
        self._disk = disk
        self._file: TemporaryFile | None = None
        self._shared: list[Dictionary | ZoneDictionary] = []
        """The dictionaries that spilled codes refer to. They belong to the graph and stay in memory."""
        self.bytes = 0

    def __enter__(self) -> Spill:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def write(self, batch: Batch) -> Place:
        """Append ``batch`` and return its location. It is read back whole, so its size must be bounded.

        Raises:
            DiskFull: the disk is out of space.
            QueryMemoryExceeded: the statement has reached its disk limit.
        """
        self._disk.check()
        parts = [(name, self._parts(column)) for name, column in batch.columns.items()]
        data = pickle.dumps((parts, batch.length, batch.row, batch.weight), _PROTOCOL)
        self._disk.write_to_disk(len(data))
        place = Place(self.bytes, len(data), batch.length, crc32(data))
        self.bytes += len(data)
        if self._file is None:
            self._file = self._files.create()
        self._file.append(data)
        return place

    def read(self, place: Place) -> Batch:
        """Read the batch at ``place``; raise CorruptionError on a checksum mismatch."""
        self._disk.check()
        assert self._file is not None
        data = self._file.read(place.offset, place.size)
        if crc32(data) != place.checksum:
            raise CorruptionError("A temporary file does not hold what was written to it.")
        parts, length, row, weight = pickle.loads(data)  # safe: our own checksummed bytes from a private file
        return Batch({name: self._column(form) for name, form in parts}, length, row, weight)

    def read_all(self, places: Iterable[Place]) -> Iterator[Batch]:
        """Read the batches at ``places`` lazily, in order."""
        return map(self.read, places)

    def close(self) -> None:
        """Delete the file and release its charged space; idempotent."""
        if self._file is not None:
            self._file.close()
            self._file = None
        if self.bytes:
            self._disk.forget_on_disk(self.bytes)
            self.bytes = 0

    # --- column serialisation

    def _parts(self, column: Column) -> tuple[Any, ...]:
        if isinstance(column, TypedColumn):
            return (TypedColumn, column.kind, column.data, column.mask)
        if isinstance(column, StringColumn):
            return (StringColumn, column.codes, self._share(column.dictionary))
        if isinstance(column, ConstantColumn):
            return (ConstantColumn, column.value, column.length)
        if isinstance(column, TemporalColumn):
            zones = None if column.zones is None else self._share(column.zones)
            return (TemporalColumn, column.kind, column.arrays, zones, column.mask)
        if isinstance(column, MapColumn):
            return (MapColumn, {key: self._parts(values) for key, values in column.entries.items()})
        if isinstance(column, CodedLists):
            entries, codes = column.used()
            return (CodedLists, codes, self._parts(entries))
        if isinstance(column, RaggedColumn):
            return (RaggedColumn, column.offsets, self._parts(column.child), column.mask)
        if isinstance(column, PathColumn):
            return (PathColumn, column.offsets, column.nodes, column.relationships, column.mask)
        if isinstance(column, VectorColumn):
            return (vector_column, column.packed_values())
        return (ListColumn, column.values())

    def _share(self, dictionary: Dictionary | ZoneDictionary) -> int:
        for number, known in enumerate(self._shared):
            if known is dictionary:
                return number
        self._shared.append(dictionary)
        return len(self._shared) - 1

    def _column(self, parts: tuple[Any, ...]) -> Column:
        form, *fields = parts
        if form is StringColumn:
            fields[1] = self._shared[fields[1]]
        elif form is TemporalColumn and fields[2] is not None:
            fields[2] = self._shared[fields[2]]
        elif form is MapColumn:
            fields[0] = {key: self._column(values) for key, values in fields[0].items()}
        elif form in (RaggedColumn, CodedLists):
            fields[1] = self._column(fields[1])
        return form(*fields)
