"""List and read the files of a folder or zip archive, without unpacking anything to disk."""

from __future__ import annotations

import gzip
import io
import mmap
import os
import re
import struct
import zipfile
import zlib
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from functools import partial
from pathlib import Path, PurePosixPath
from typing import Any, Final
from unicodedata import normalize

from msgspec import Struct

from .report import Report

CHUNK_BYTES: Final = 1 << 16
READ_ERRORS: Final = (OSError, EOFError, zlib.error, zipfile.BadZipFile, RuntimeError)
"""What reading a file can raise. ``zipfile`` raises ``RuntimeError`` for encryption and unknown compression."""

_ZIP: Final = b"PK\x03\x04"
_ZIP_HEADER: Final = struct.Struct("<8xH8xI4xHH")
"""A member's compression method, compressed size, and the lengths of its name and extra field."""


class File(Struct, frozen=True):
    """A file on disk or in an archive."""

    name: PurePosixPath
    """The path below the imported folder or archive."""
    origin: str
    """The absolute path, which tells apart files of the same name."""
    size_bytes: int
    modified: float | str | None
    chunks: Callable[[], Iterator[bytes]]
    is_named: bool = False
    """Whether the user named this very file."""


def files_of(path: Path, stack: ExitStack, report: Report) -> list[File]:
    """List the visible files at a path. An archive stays open until ``stack`` closes."""
    if path.is_dir():
        return list(_walk(path, report))
    if path.is_file():  # a pipe can be read only once
        file = stack.enter_context(path.open("rb"))
        if file.read(len(_ZIP)) == _ZIP:
            try:
                members = _members(path, stack.enter_context(zipfile.ZipFile(file)))
            except zipfile.BadZipFile:
                report.failed.add("archives that are cut off; download them again", path.name)
                members = _salvage(path, stack.enter_context(mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_READ)))
            return sorted((one for one in members if all(map(_is_visible, one.name.parts))), key=lambda one: one.name)
    return [_on_disk(path, path.name, is_named=True)]


def _is_visible(name: str) -> bool:
    return not name.startswith(".") and name not in ("__MACOSX", "node_modules")


def _name(text: str) -> PurePosixPath:
    return PurePosixPath(normalize("NFC", text.replace("\\", "/")))  # macOS decomposes accents


def _on_disk(path: Path, name: str, is_named: bool = False) -> File:
    stat, chunks = path.stat(), partial(_chunks, partial(path.open, "rb"))
    name = os.fsencode(name).decode(errors="surrogateescape")  # whatever the locale
    return File(_name(name), str(path.resolve()), stat.st_size, stat.st_mtime, chunks, is_named)


def _walk(root: Path, report: Report) -> Iterator[File]:
    for folder, folders, names in os.walk(root, onerror=lambda e: report.failed.add("unreadable folders", str(e))):
        folders[:] = sorted(filter(_is_visible, folders))
        for name in (*sorted(filter(_is_visible, names)), *folders):
            path = Path(folder, name)
            if os.path.isfile(path):
                yield _on_disk(path, str(path.relative_to(root)))
            elif name not in folders or os.path.islink(path):
                report.skipped.add("linked folders, broken links and special files", name)


def _chunks(opener: Callable[[], Any]) -> Iterator[bytes]:
    with opener() as file:
        stream: io.BufferedIOBase = gzip.GzipFile(fileobj=file) if file.peek(2)[:2] == b"\x1f\x8b" else file
        while chunk := stream.read1(CHUNK_BYTES):
            yield chunk


def _members(path: Path, archive: zipfile.ZipFile) -> Iterator[File]:
    for one in archive.infolist():
        if not one.is_dir():
            name, modified = one.filename, "{}-{:02}-{:02}T{:02}:{:02}".format(*one.date_time)
            if not one.flag_bits & 0x800:  # macOS writes UTF-8 without setting this flag
                name = name if "\ufffd" in (utf8 := name.encode("cp437", "replace").decode(errors="replace")) else utf8
            chunks = partial(_chunks, partial(archive.open, one))
            yield File(_name(name), f"{path.resolve()}/{name}", one.file_size, modified, chunks)


def _salvage(path: Path, data: mmap.mmap) -> Iterator[File]:
    """Find the plain files of an archive that has lost its directory, by the header before each."""
    for header in [found.start() for found in re.finditer(_ZIP, data)]:
        if (start := header + _ZIP_HEADER.size) <= len(data):
            method, size, name_bytes, extra_bytes = _ZIP_HEADER.unpack_from(data, header)
            name = data[start : start + name_bytes].decode(errors="replace")
            if method in (zipfile.ZIP_STORED, zipfile.ZIP_DEFLATED) and not name.endswith(("/", ".gz")):
                chunks = partial(_salvaged_chunks, data, start + name_bytes + extra_bytes, None if method else size)
                yield File(_name(name), f"{path.resolve()}/{name}", size, None, chunks)


def _salvaged_chunks(data: mmap.mmap, start: int, stored_bytes: int | None) -> Iterator[bytes]:
    inflater = zlib.decompressobj(-zlib.MAX_WBITS)
    end = len(data) if stored_bytes is None else start + stored_bytes
    for offset in range(start, min(end, len(data)), CHUNK_BYTES):
        chunk = data[offset : min(offset + CHUNK_BYTES, end)]
        yield inflater.decompress(chunk) if stored_bytes is None else chunk
        if inflater.eof:
            return
    if stored_bytes is None or end > len(data):
        raise EOFError("the archive ends within this file")
