"""The log record format: a checksummed header followed by the payload.

    crc32c       4  over the header after the flags, seeded by database and segment
    flags        1  2: the payload was replaced; its own length and checksum follow the header
    kind         1  changeset | empty | membership | hard state | cut | checkpoint
    group        2  the consensus group that owns the record; 0 if there is only one
    length       4  payload size in bytes
    payload      4  crc32c of the payload
    sequence     8  consecutive position in the stream that all groups share
    index        8  position in the group's log
    term         8  the leader's term; 0 with the local sequencer
    time         8  append time in microseconds since 1970; never decreases within a group
    transaction  8  the group's latest transaction number, counted separately from the index
    durable      8  the durable sequence number when this record was written
    committed    8  the group's commit index when this record was written
    digest      16  BLAKE2b-128 of the payload
    previous     4  crc32c of the previous record in the stream

Records are zero-padded to a multiple of 8 bytes. The header checksum, checksum chain and audit chain cover the
payload's digest rather than the payload, so they stay valid if it is replaced. A replacing payload begins with the
original's digest, and therefore also keeps the audit chain of a member that appends it. An invalid record is corruption
if a later record shows that it was durable; otherwise it is an unacknowledged torn tail.
"""

from __future__ import annotations

import struct
from enum import IntEnum
from hashlib import blake2b
from typing import Final, cast

import msgspec

from memoradb.core.encoding.codec import crc32c
from memoradb.core.encoding.payloads import CONTENTS_AT, REPLACES
from memoradb.core.limits import RECORD_BYTES_MAX

_BODY: Final = struct.Struct("<BHIIQQQQQQQ16sI")
_BODY_AT: Final = 5
OUTLINE: Final = struct.Struct("<4xBBHI4xQQ")
"""A record's flags, kind, group, original length, sequence number and index."""
HEADER_BYTES: Final = _BODY_AT + _BODY.size
ALIGNMENT: Final = 8
SEQUENCE_WORD: Final = 2
"""Index of the 8-byte word of a record that holds its sequence number."""
DURABLE_WORD: Final = 7
REPLACED: Final = 2
_REPLACEMENT: Final = struct.Struct("<II")
"""The length and checksum of a replacing payload."""


class RecordKind(IntEnum):
    """The record types. Only CHANGESET, EMPTY and MEMBERSHIP are log entries and consume an index."""

    CHANGESET = 1
    EMPTY = 2
    MEMBERSHIP = 3
    HARD_STATE = 4
    """A group's persistent Raft state (term and vote). The latest record wins."""
    CUT = 5
    """Truncates the group's log after ``index``. The fields describe that entry; the payload is its audit hash."""
    CHECKPOINT = 6
    """Replaces the group's log with another member's checkpoint at ``index``. Fields and payload are as for CUT."""


ENTRIES: Final = frozenset((RecordKind.CHANGESET, RecordKind.EMPTY, RecordKind.MEMBERSHIP))
KINDS: Final[dict[int, RecordKind]] = {int(kind): kind for kind in RecordKind}
"""Record kinds keyed by their stored number."""


class Record(msgspec.Struct, frozen=True, gc=False):
    """A decoded record. ``crc`` is its own checksum and ``previous`` that of the preceding record."""

    kind: RecordKind
    index: int
    payload: bytes
    transaction: int = 0
    durable: int = 0
    term: int = 0
    group: int = 0
    previous: int = 0
    crc: int = 0
    time_us: int = 0
    sequence: int = 0
    committed: int = 0
    digest: bytes = b""
    is_replaced: bool = False

    @property
    def size(self) -> int:
        """The encoded size in bytes, including padding."""
        return padded(HEADER_BYTES + self.is_replaced * _REPLACEMENT.size + len(self.payload))

    @property
    def is_entry(self) -> bool:
        """Whether the record is an entry of its group's log rather than a control record."""
        return self.kind in ENTRIES


_PADDING: Final = tuple(bytes(-rest % ALIGNMENT) for rest in range(ALIGNMENT))


def padded(size: int) -> int:
    """Round ``size`` up to a multiple of 8."""
    return -(-size // ALIGNMENT) * ALIGNMENT


def encode(
    seed: int,
    payload: bytes,
    digest: bytes,
    kind: int,
    group: int,
    sequence: int,
    index: int,
    term: int,
    time_us: int,
    transaction: int,
    durable: int,
    committed: int,
    previous: int,
) -> tuple[tuple[bytes, ...], int]:
    """Encode a record with the segment's checksum ``seed``; return its bytes in parts, and its checksum."""
    length = len(payload)
    body = _BODY.pack(
        kind,
        group,
        length,
        crc32c(payload, seed),
        sequence,
        index,
        term,
        time_us,
        transaction,
        durable,
        committed,
        digest,
        previous,
    )
    crc = crc32c(body, seed)
    padding = _PADDING[(HEADER_BYTES + length) % ALIGNMENT]
    return (crc.to_bytes(4, "little"), b"\0", body, payload, padding), crc


def payload_digest(payload: bytes) -> bytes:
    """Return the BLAKE2b-128 digest that a record header stores for ``payload``."""
    if payload[: len(REPLACES)] == REPLACES:
        return payload[len(REPLACES) : CONTENTS_AT]
    return blake2b(payload, digest_size=16).digest()


def replacing(record: Record, new_contents: bytes) -> bytes:
    """Return a payload that has other contents than a record's, and the same digest."""
    return b"".join((REPLACES, record.digest, new_contents))


def encode_replaced(header: memoryview, payload: bytes, seed: int) -> bytes:
    """Encode a record from its original header and the result of ``replacing``."""
    about = _REPLACEMENT.pack(len(payload), crc32c(payload, seed))
    padding = _PADDING[(HEADER_BYTES + len(about) + len(payload)) % ALIGNMENT]
    return b"".join((header[:4], bytes((REPLACED,)), header[_BODY_AT:HEADER_BYTES], about, payload, padding))


def size_at(data: memoryview, offset: int) -> int:
    """Return the size of the record at ``offset`` without verifying it. Raises struct.error beyond the end."""
    flags, _, _, length, _, _ = OUTLINE.unpack_from(data, offset)
    if flags == REPLACED:
        length = _REPLACEMENT.size + _REPLACEMENT.unpack_from(data, offset + HEADER_BYTES)[0]
    return padded(HEADER_BYTES + length)


def decode(data: memoryview, offset: int, seed: int, *, verify: bool = False, borrows: bool = False) -> Record | None:
    """Decode the record at ``offset``, or return None if it is invalid. Lengths are checked before use.

    Args:
        data: a whole segment.
        offset: the start of the record.
        seed: the segment's checksum seed.
        verify: check the payload's digest as well as its checksum.
        borrows: give the record a view of ``data`` as its payload, for a caller that only checks it.
    """
    after = offset + HEADER_BYTES
    if after > len(data):
        return None
    fields = _BODY.unpack_from(data, offset + _BODY_AT)
    (
        kind,
        group,
        length,
        payload_crc,
        sequence,
        index,
        term,
        time,
        transaction,
        durable,
        committed,
        hashed,
        previous,
    ) = fields
    known, start = KINDS.get(kind), after
    if flags := data[offset + 4]:
        start += _REPLACEMENT.size
        if flags != REPLACED or start > len(data):
            return None
        length, payload_crc = _REPLACEMENT.unpack_from(data, after)
    # The padding must be present too, or the next record would be written at an offset that readers skip.
    if known is None or length > RECORD_BYTES_MAX or start + length + -(HEADER_BYTES + length) % ALIGNMENT > len(data):
        return None
    crc = int.from_bytes(data[offset : offset + 4], "little")
    if crc32c(data[offset + _BODY_AT : after], seed) != crc:
        return None
    view = data[start : start + length]
    payload = cast("bytes", view) if borrows else bytes(view)
    if crc32c(payload, seed) != payload_crc or ((verify or flags) and payload_digest(payload) != hashed):
        return None
    return Record(
        known,
        index,
        payload,
        transaction,
        durable,
        term,
        group,
        previous,
        crc,
        time,
        sequence,
        committed,
        hashed,
        bool(flags),
    )
