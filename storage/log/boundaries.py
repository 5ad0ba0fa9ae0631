"""The places between records at which a copy of the log can end. Reading them is safe beside the writer."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator

from msgspec import Struct
from msgspec.structs import replace

from .place import place_of
from .record import Record, RecordKind, decode
from .segment import decode_header, decompress, encode_header


class Boundary(Struct, frozen=True, array_like=True, gc=False):
    """The end of a record or of a segment's header, and the log's last entry at that point."""

    segment: int
    start: int
    """Offset of the record, or 0 for the header."""
    offset: int
    sequence: int
    crc: int
    position: int
    transaction: int
    time_us: int
    committed: int
    restarts: bool = False
    """Whether a checkpoint replaces the log up to here."""


def uncompressed(data: memoryview, path: str) -> memoryview:
    """Return a segment as it was before compression, possibly without its trailing zeros."""
    header = decode_header(data, path)
    if not header.compressed:
        return data
    return memoryview(encode_header(replace(header, compressed=False)) + decompress(data, header, path)[header.size :])


def boundaries(data: memoryview, path: str, start: int = 0) -> Iterator[Boundary]:
    """Yield the boundaries of an uncompressed segment, from the record at ``start`` to the last complete one."""
    header = decode_header(data, path)
    if not start:
        start, state = header.size, place_of(header).group(0)
        entry = state.index, state.transaction, state.time_us, state.committed
        yield Boundary(header.number, 0, start, header.sequence, header.previous, *entry)
    while (record := decode(data, start, header.seed)) is not None:
        yield (found := _after(record, header.number, start))
        start = found.offset


def is_rewritten(data: memoryview, path: str) -> bool:
    """Return whether an uncompressed segment has a record whose payload was replaced."""
    header = decode_header(data, path)
    offset = header.size
    while (record := decode(data, offset, header.seed)) is not None and not record.is_replaced:
        offset += record.size
    return record is not None


def _after(record: Record, segment: int, start: int) -> Boundary:
    entry = record.index, record.transaction, record.time_us, record.committed
    restarts = record.kind is RecordKind.CHECKPOINT
    return Boundary(segment, start, start + record.size, record.sequence, record.crc, *entry, restarts)


def last_boundary(found: Iterable[Boundary], is_wanted: Callable[[Boundary], bool]) -> Boundary | None:
    """Return the last boundary up to some position or time, reading on until no cut can lead back to it."""
    last = None
    for boundary in found:
        if is_wanted(boundary):
            last = boundary
        elif last is not None and boundary.committed > last.position:
            break
    return last
