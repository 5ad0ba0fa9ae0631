"""Log segments: preallocated files of records, numbered from 1.

The header layout is:

    magic 8 | version 4 | flags 4 | number 8 | database uuid 16 | previous sequence 8 | previous checksum 4 | bytes 8
    group count 4 | each group's state (see ``_GROUP``) and hard state | crc32c 4

``bytes`` is the preallocated size, including the zeros after the last record. Flag 1 means that the records are
compressed into one zstd frame; offsets, checksums and chains refer to the uncompressed bytes. The group states let a
reader start at any segment. A preallocated segment that was never started has zeros in place of the header.
"""

from __future__ import annotations

import re
import struct
import uuid as uuids
from collections.abc import Iterable
from functools import cached_property
from typing import Final

from msgspec import Struct
from msgspec.structs import replace

from memoradb.core.encoding import codec
from memoradb.core.encoding.codec import crc32c
from memoradb.core.errors import CorruptionError, ForeignDirectory

from ..disk.file_format import other_format
from .groups import AUDIT_BYTES, GroupState
from .record import padded, size_at

MAGIC: Final = b"MEMORLOG"
VERSION: Final = 2
COMPRESSED: Final = 1
COMPRESSION_LEVEL: Final = 3

_HEADER: Final = struct.Struct("<8sIIQ16sQIQI")
_GROUP: Final = struct.Struct(f"<HHQQQQQ{AUDIT_BYTES}s")
_CRC: Final = struct.Struct("<I")
_BEGIN: Final = struct.pack("<8sI", MAGIC, VERSION)
_NAME: Final = re.compile(r"wal-(\d{8,})\.log")


class SegmentHeader(Struct, frozen=True, dict=True):
    """The decoded header of a log segment."""

    number: int
    database: str
    sequence: int
    """Sequence number of the last record before this segment."""
    previous: int
    """Checksum of the last record before this segment."""
    bytes: int
    groups: tuple[GroupState, ...] = ()
    compressed: bool = False

    @cached_property
    def seed(self) -> int:
        """The seed of the record checksums in this segment."""
        return segment_seed(self.database, self.number)

    @property
    def size(self) -> int:
        """The header's size in bytes, which is the offset of the first record."""
        table = sum(_GROUP.size + len(state.hard_state) for state in self.groups)
        return padded(_HEADER.size + table + _CRC.size)


HEADER_BYTES: Final = padded(_HEADER.size + _CRC.size)
"""Size in bytes of a header without group states, as in the first segment."""


def segment_seed(database: str, number: int) -> int:
    """Return a segment's checksum seed, which makes records of other databases or segments fail validation."""
    return crc32c(uuids.UUID(database).bytes + struct.pack("<Q", number))


def segment_name(number: int) -> str:
    """Return a segment's file name, such as ``wal-00000001.log``."""
    return f"wal-{number:08d}.log"


def segment_number(name: str) -> int | None:
    """Return the number in a segment's file name, or None for any other name."""
    match = _NAME.fullmatch(name)
    return int(match.group(1)) if match and segment_name(int(match.group(1))) == name else None


def is_segment(name: str) -> bool:
    """Return whether ``name`` is a segment or the temporary file of an interrupted replacement."""
    return segment_number(name.removesuffix(".tmp")) is not None


def segment_numbers(names: Iterable[str]) -> list[int]:
    """Return the numbers of the segments among ``names``, in ascending order."""
    found = map(segment_number, names)
    return sorted(number for number in found if number is not None)


def encode_header(header: SegmentHeader) -> bytes:
    """Encode a segment header, including its checksum and padding."""
    raw = _HEADER.pack(
        MAGIC,
        VERSION,
        COMPRESSED if header.compressed else 0,
        header.number,
        uuids.UUID(header.database).bytes,
        header.sequence,
        header.previous,
        header.bytes,
        len(header.groups),
    )
    for s in header.groups:
        raw += _GROUP.pack(s.group, len(s.hard_state), s.index, s.term, s.transaction, s.time_us, s.committed, s.audit)
        raw += s.hard_state
    return (raw + _CRC.pack(crc32c(raw))).ljust(header.size, b"\0")


def decode_header(data: memoryview, path: str) -> SegmentHeader:
    """Decode the header at the start of a segment.

    Raises:
        ForeignDirectory: the file is not a log segment or has another format version.
        CorruptionError: the header fails its checksum.
    """
    if len(data) < HEADER_BYTES:
        raise CorruptionError(f"{path} is shorter than a segment's header.", file=path)
    magic, version, flags, number, database, sequence, previous, size, count = _HEADER.unpack_from(data)
    if magic != MAGIC:
        raise ForeignDirectory(f"{path} is not a log of MemoraDB.")
    groups: list[GroupState] = []
    at = _HEADER.size
    try:
        for _ in range(count):
            group, held, index, term, transaction, time_us, committed, audit = _GROUP.unpack_from(data, at)
            at += _GROUP.size + held
            state = bytes(data[at - held : at])
            groups.append(GroupState(group, index, term, transaction, time_us, audit, committed, state))
        # Checksum with our own version number, so that a damaged version field is not mistaken for another format.
        is_whole = _CRC.unpack_from(data, at) == (crc32c(_BEGIN + data[len(_BEGIN) : at]),)
    except struct.error:
        is_whole = False  # the group table runs past the end of the file
    if not is_whole and version != VERSION and 0 < version < 1_000:
        raise other_format(path, version, VERSION)
    if not is_whole or version != VERSION or flags > COMPRESSED:
        raise CorruptionError(f"{path} has a damaged header.", file=path)
    return SegmentHeader(
        number, str(uuids.UUID(bytes=database)), sequence, previous, size, tuple(groups), bool(flags & COMPRESSED)
    )


def compress(data: memoryview, header: SegmentHeader, end: int) -> memoryview:
    """Return the compressed form of a sealed segment whose last record ends at ``end``."""
    # Redacted records may be longer than those for which the segment had room.
    prefix = encode_header(replace(header, compressed=True, bytes=max(header.bytes, end)))
    return codec.compress_mapped(prefix, data[header.size : end], COMPRESSION_LEVEL)


def decompress(data: memoryview, header: SegmentHeader, path: str) -> memoryview:
    """Return a segment's uncompressed bytes. The trailing zeros of a compressed segment are not restored.

    Raises:
        CorruptionError: the compressed data is damaged.
    """
    if not header.compressed:
        return data
    try:
        records = codec.decompress(data[header.size :], max(0, header.bytes - header.size))
    except ValueError as error:
        raise CorruptionError(f"{path} is damaged: {error}.", file=path, offset_bytes=header.size) from error
    return memoryview(bytes(data[: header.size]) + records)


def record_end(data: memoryview, header: SegmentHeader, last: int) -> int:
    """Return the end offset of record ``last``, or 0 if it precedes the segment or the lengths lead outside it.

    The records are not verified.
    """
    offset = header.size
    if last <= header.sequence:
        return 0
    try:
        for _ in range(last - header.sequence):
            offset += size_at(data, offset)
    except struct.error:
        return 0
    return offset if offset <= len(data) else 0
