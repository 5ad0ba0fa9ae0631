"""Preparing a recovered log for new writes: zero the torn tail and make the valid records durable."""

from __future__ import annotations

from collections.abc import Callable

from ..disk.vfs import File, Vfs
from .reader import LogReader
from .segment import record_end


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
