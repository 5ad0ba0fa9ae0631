"""The file format of a section: a header followed by arrays that are aligned for mapping.

magic 8 | version 4 | header length 4 | crc32c of those and the header 4 | header (JSON) | padding to 64 | arrays

Arrays start at multiples of 64 bytes. Large ones are aligned to the largest page size, so that they can be mapped over
existing memory.

The header holds each array's checksum, which is verified on first access. Opening a database therefore does not read
unused arrays, yet damaged data is never used.
"""

from __future__ import annotations

import hashlib
import struct
from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import TYPE_CHECKING, Any, TypeAlias, cast

import msgspec
import numpy as np
from numpy.typing import NDArray

from memoradb.core.encoding.codec import crc32c
from memoradb.core.encoding.serde import decode, encode
from memoradb.core.errors import CorruptionError, StorageError
from memoradb.core.ram.regions import PAGE_BYTES, is_region

from ..disk.data_file import DataFile
from ..disk.file_format import other_format
from ..disk.section import PlacedArrays, Section
from .packed import PackedBytes

if TYPE_CHECKING:
    from ..disk.cipher import SealedBytes

MAGIC = b"MEMORSEC"
SEALED_MAGIC = b"MEMORENC"
"""Begins a file that ``disk.cipher`` has encrypted. That module is not imported for plain stores."""
VERSION = 2
ALIGNMENT = 64
PIECE_BYTES = 1 << 18
"""Bytes processed per encoding step."""

Bytes: TypeAlias = bytes | memoryview

Data: TypeAlias = "memoryview | PackedBytes | SealedBytes"
"""A file's contents: mapped, or decompressed or decrypted on access."""

MapOver: TypeAlias = Callable[[str, int, memoryview], None]
"""The signature of ``Vfs.map_over``."""

_FIXED = struct.Struct("<8sII")
_CHECKSUM = struct.Struct("<I")
_HEADER_AT = _FIXED.size + _CHECKSUM.size


class _ArrayHeader(msgspec.Struct, frozen=True, array_like=True):
    """Describes one array; ``offset`` is relative to the end of the padded header."""

    name: str
    dtype: str
    shape: tuple[int, ...]
    offset: int
    size: int
    crc32c: int


class _Header(msgspec.Struct, frozen=True):
    name: str
    arrays: list[_ArrayHeader]
    metadata: str
    """The serialised metadata map, in hexadecimal."""


def _aligned(size: int, alignment: int = ALIGNMENT) -> int:
    return -(-size // alignment) * alignment


def _alignment(size: int) -> int:
    return PAGE_BYTES if size >= PAGE_BYTES else ALIGNMENT


class EncodedSection:
    """A section encoded as a file, with its size and hash. Equal sections give equal bytes.

    Each step processes at most ``PIECE_BYTES``, so that other threads can run in between.
    """

    def __init__(self, section: Section, rest: Callable[[], None] = lambda: None, hashes: bool = True) -> None:
        self._arrays = {name: np.ascontiguousarray(section.arrays[name]) for name in sorted(section.arrays)}
        headers: list[_ArrayHeader] = []
        offset = 0
        for name, array in self._arrays.items():
            offset = _aligned(offset, _alignment(array.nbytes))
            checksum = 0
            for piece in _pieces(array):
                checksum = crc32c(piece, checksum)
                rest()
            headers.append(_ArrayHeader(name, array.dtype.str, array.shape, offset, array.nbytes, checksum))
            offset += array.nbytes
        self._headers = headers
        self._end = _aligned(offset)
        header = msgspec.json.encode(_Header(section.name, headers, encode(dict(section.metadata)).hex()))
        fixed = _FIXED.pack(MAGIC, VERSION, len(header))
        head = fixed + _CHECKSUM.pack(crc32c(fixed + header)) + header
        self._head = head + bytes(_start_of(len(header), headers) - len(head))
        hashed = hashlib.blake2b(digest_size=16)
        self.size = 0
        for part in self.parts() if hashes else ():
            hashed.update(part)
            self.size += len(part)
            rest()
        self.hash = hashed.hexdigest()

    def blocks(self) -> Iterator[Bytes]:
        """Return the file's bytes in blocks for writing. A small file is a single block."""
        return iter([b"".join(self.parts())]) if self.size <= PIECE_BYTES else self.parts()

    def parts(self) -> Iterator[Bytes]:
        """Yield the header, padding and array data in file order."""
        yield self._head
        at = 0
        for header, array in zip(self._headers, self._arrays.values(), strict=True):
            yield bytes(header.offset - at)
            yield from _pieces(array)
            at = header.offset + header.size
        yield bytes(self._end - at)


def _start_of(header_bytes: int, headers: Iterable[_ArrayHeader]) -> int:
    """Return the offset of the first array, which is page-aligned if any array is large."""
    return _aligned(_HEADER_AT + header_bytes, max((_alignment(h.size) for h in headers), default=ALIGNMENT))


def _pieces(array: NDArray[Any]) -> Iterator[memoryview]:
    raw = array.reshape(-1).view(np.uint8).data
    for start in range(0, len(raw), PIECE_BYTES):
        yield raw[start : start + PIECE_BYTES]


class MappedArrays(PlacedArrays):
    """A file's arrays, each verified on first access. Those of a compressed file are rebuilt on every access."""

    def __init__(
        self, data: Data, start: int, headers: list[_ArrayHeader], path: str, map_over: MapOver | None = None
    ) -> None:
        self._data = data
        self._map_over = map_over
        self._start = start
        self._headers = {header.name: header for header in headers}
        self._path = path
        self._verified: dict[str, NDArray[Any]] = {}
        self._placed: set[str] = set()
        """The arrays that were verified when they were placed."""
        self._is_whole = False
        """Whether every byte of the file is known to be right."""

    def __getitem__(self, name: str) -> NDArray[Any]:
        found = self._verified.get(name)
        if found is None:
            self._verify(self._headers[name], self._part(name))
            found = self._array(name)
            if isinstance(self._data, memoryview):
                self._verified[name] = found
        return found

    def _part(self, name: str) -> memoryview:
        header = self._headers[name]
        begin = self._start + header.offset
        return self._data[begin : begin + header.size]

    def _array(self, name: str) -> NDArray[Any]:
        header = self._headers[name]
        return np.frombuffer(self._part(name), np.dtype(header.dtype)).reshape(header.shape)

    def unverified(self, name: str) -> NDArray[Any]:
        return self._array(name)

    def place(self, name: str, target: NDArray[Any], trusted: bool = False) -> None:
        header = self._headers[name]
        if target.dtype.str != header.dtype or target.shape != header.shape:
            raise CorruptionError(f"{self._path} holds another `{name}` than was asked for.", file=self._path)
        begin = self._start + header.offset
        if self._map_over is None or not is_region(target):  # cannot map, so copy
            target[:] = self[name]
            return
        raw = target.view(np.uint8).data
        try:
            self._map_over(self._path, begin, raw)
        except CorruptionError:
            raise
        except StorageError:  # the file was removed or compressed since opening; copy from the old mapping
            target[:] = self[name]
            return
        if not trusted:
            self._verify(header, raw)
            self._placed.add(name)

    def verify_rest(self) -> None:
        """If any array has been read, verify all other bytes of the file too."""
        if not self._is_whole and (self._verified or self._placed):
            self._verify_unread()
            self._is_whole = True

    def _verify_unread(self) -> None:
        for name, header in self._headers.items():
            if name not in self._verified and name not in self._placed:
                self._verify(header, self._part(name))
        self.verify_padding()

    def verify_padding(self) -> None:
        if self._is_whole or not isinstance(self._data, memoryview):
            return
        end = _HEADER_AT + _FIXED.unpack_from(self._data)[2]
        for header in self._headers.values():
            self._verify_zeros(end, self._start + header.offset)
            end = self._start + header.offset + header.size
        self._verify_zeros(end, len(self._data))

    def _verify_zeros(self, start: int, stop: int) -> None:
        if start < stop and bytes(self._data[start:stop]) != bytes(stop - start):
            raise CorruptionError(f"{self._path} is damaged between its arrays.", file=self._path, offset_bytes=start)

    def _verify(self, header: _ArrayHeader, part: memoryview) -> None:
        if crc32c(part) != header.crc32c:
            raise CorruptionError(
                f"{self._path} is damaged: its array `{header.name}` fails its checksum.",
                file=self._path,
                offset_bytes=self._start + header.offset,
            )

    def trust(self) -> None:
        """Mark all arrays as verified, because the file was just written."""
        for name in self._headers:
            self._verified.setdefault(name, self._array(name))
        self._is_whole = True

    def __iter__(self) -> Iterator[str]:
        return iter(self._headers)

    def __len__(self) -> int:
        return len(self._headers)


class DecryptedArrays(MappedArrays):
    """The arrays of an encrypted file. Each is decrypted on first access, which also verifies it."""

    def __init__(self, data: SealedBytes, start: int, headers: list[_ArrayHeader], path: str) -> None:
        super().__init__(data, start, headers, path)
        self._cipher = data.cipher
        self._sealed = data

    def __getitem__(self, name: str) -> NDArray[Any]:
        if (found := self._verified.get(name)) is None:
            found = self._verified.setdefault(name, self._array(name))
            self._cipher.count(found)
        return found

    def unverified(self, name: str) -> NDArray[Any]:
        return self[name]

    def place(self, name: str, target: NDArray[Any], trusted: bool = False) -> None:
        is_kept = name in self._verified
        super().place(name, target, trusted)
        if not is_kept:
            self._verified.pop(name, None)
            self._placed.add(name)
        if is_region(target):  # its owner takes it for mapped
            self._cipher.count(target)

    def trust(self) -> None:
        """Leave the arrays encrypted until they are needed."""
        self._is_whole = True

    def _verify_unread(self) -> None:
        self._sealed.verify()


class EncodedMap(Mapping[str, Any]):
    """A section's metadata, decoded on first access since most of it is never needed."""

    __slots__ = ("_decoded", "_digits")

    def __init__(self, digits: str) -> None:
        self._digits = digits
        self._decoded: dict[str, Any] | None = None

    def _map(self) -> dict[str, Any]:
        found = self._decoded
        if found is None:
            found = self._decoded = cast("dict[str, Any]", decode(bytes.fromhex(self._digits)))
        return found

    def __getitem__(self, name: str) -> Any:
        return self._map()[name]

    def __iter__(self) -> Iterator[str]:
        return iter(self._map())

    def __len__(self) -> int:
        return len(self._map())


def decode_section(data: Data, path: str, file: DataFile | None = None, map_over: MapOver | None = None) -> Section:
    """Decode a section file. Its arrays are views of ``data`` unless the file is compressed or encrypted.

    Raises:
        CorruptionError: the file is truncated or its header is damaged.
        ForeignDirectory: the file has another format version.
    """
    if len(data) < _HEADER_AT:
        raise CorruptionError(f"{path} is too short.", file=path)
    head, sealed = bytes(data[:_HEADER_AT]), None
    if head.startswith(SEALED_MAGIC):
        from ..disk.cipher import SealedBytes

        data = sealed = SealedBytes(data[:], path)
        head = bytes(data[:_HEADER_AT])
    magic, version, length = _FIXED.unpack_from(head, 0)
    if magic != MAGIC:
        raise CorruptionError(f"{path} does not begin as a data file of MemoraDB does.", file=path)
    raw = bytes(data[_HEADER_AT : _HEADER_AT + length])
    if (crc32c(head[: _FIXED.size] + raw),) != _CHECKSUM.unpack_from(head, _FIXED.size):
        raise CorruptionError(f"{path} has a damaged header.", file=path)
    if version != VERSION:
        raise other_format(path, version, VERSION)
    try:
        header = msgspec.json.decode(raw, type=_Header)
    except msgspec.MsgspecError as error:
        raise CorruptionError(f"{path} has an unknown header: {error}.", file=path) from error
    start = _start_of(length, header.arrays)
    for array in header.arrays:
        if start + array.offset + array.size > len(data):
            raise CorruptionError(f"{path} is cut off.", file=path, offset_bytes=len(data))
    if sealed is None:
        arrays = MappedArrays(data, start, header.arrays, path, map_over)
    else:
        arrays = DecryptedArrays(sealed, start, header.arrays, path)
    return Section(header.name, arrays, EncodedMap(header.metadata), file)
