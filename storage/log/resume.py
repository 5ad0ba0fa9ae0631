"""Preparing a recovered log for new writes: zero the torn tail and make the valid records durable."""

from __future__ import annotations

import struct
from collections.abc import Callable
from typing import Final

from ..disk.vfs import File, Vfs
from .reader import LogReader
from .record import HEADER_BYTES, padded
from .segment import SegmentHeader

_LENGTH: Final = struct.Struct("<I")
_LENGTH_AT: Final = 8


def resume(vfs: Vfs, directory: str, reader: LogReader, sync: Callable[[File], None]) -> File | None:
    """Make everything that was read durable, and return the last segment's file, or None if there is none.

    Args:
        vfs: the file system.
        directory: the directory of the segments.
        reader: a reader that has reached the end of the log.
        sync: makes a file durable.
    """
    for path in reader.unbegun:
        vfs.remove(path)
    if reader.unbegun:
        vfs.sync_directory(directory)
    end = reader.end
    if end is None:
        return None
    file = vfs.open(end.path)
    is_whole = True
    if not end.header.compressed:
        if end.written > end.size:
            file.write_at(end.size, bytes(end.written - end.size))
            is_whole = False
        if end.length < end.header.bytes:
            file.preallocate(end.header.bytes)
            is_whole = False
    if is_whole and reader.sequence <= reader.durable:
        return file
    # After a process crash, records may be visible but not durable. After a failed sync their pages are even marked
    # clean, so rewrite them to make the next sync flush them.
    if not end.header.compressed:
        data = vfs.map(end.path)
        start = record_end(data[: end.size], end.header, max(reader.durable, reader.claimed))
        file.write_at(start, bytes(data[start : end.size]))
    sync(file)
    return file


def record_end(data: memoryview, header: SegmentHeader, last: int) -> int:
    """Return the end offset of record ``last``, or 0 if it precedes the segment or the lengths lead outside it.

    Records before a checkpoint have not been verified.
    """
    offset = header.size
    if last <= header.sequence:
        return 0
    for _ in range(last - header.sequence):
        if offset + HEADER_BYTES > len(data):
            return 0
        (length,) = _LENGTH.unpack_from(data, offset + _LENGTH_AT)
        offset += padded(HEADER_BYTES + length)
    return offset if offset <= len(data) else 0
