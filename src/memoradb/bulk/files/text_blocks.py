"""Read plain or gzipped text files in blocks of complete records."""

from __future__ import annotations

import codecs
import gzip
import io
import os
import zipfile
import zlib
from collections import deque
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import partial
from typing import IO, Final

from memoradb.core import limits
from memoradb.core.errors import ArgumentError, LimitError
from memoradb.core.text.text_files import decode_leniently

from ..hints import Use
from .archives import open_archive, split_archive
from .workbooks import sheet_at

BLOCK_BYTES = 16 << 20
"""Bytes read per block. Each block is one transaction, so a resumed import must use the same size."""

READ_ERRORS: Final = (OSError, EOFError, zlib.error, zipfile.BadZipFile)
_GZIP_MAGIC: Final = b"\x1f\x8b"


@dataclass(frozen=True, slots=True)
class Block:
    """A run of complete records, as UTF-8 that has not been validated yet."""

    file: str
    data: bytes
    line: int
    """One-based line number of the first record."""
    bytes: int
    """File bytes consumed since the previous block, for progress reporting."""


Cut = Callable[[bytes], int]
"""Returns the offset after the last complete record in a buffer, or 0 if there is none."""


def after_last_line(data: bytes) -> int:
    """Return the offset after the last newline; the ``Cut`` for one record per line."""
    return data.rfind(b"\n") + 1


def read_blocks(
    path: str, cut: Cut = after_last_line, encoding: str = "utf-8", has_cr: bool = False, size: int | None = None
) -> Iterator[Block]:
    """Yield a file in blocks of about ``size`` bytes. With ``has_cr``, carriage returns become newlines.

    Raises:
        ArgumentError: the file is missing, unreadable, damaged or not in ``encoding``.
        LimitError: a record exceeds ``IMPORT_RECORD_BYTES_MAX``.
    """
    with open_file(path) as raw:
        unpacked = _unpacked(path, raw)
        decode = _decoder(path, encoding)
        line, position, rest = 1, 0, b""
        has_mark = encoding == "utf-8-sig"  # its codec would also refuse the file for one bad row
        while True:
            try:
                more = unpacked.read(size or BLOCK_BYTES)
            except READ_ERRORS as error:
                raise ArgumentError(f"{path} is damaged near line {line}: {error}.") from error
            data = rest + decode(more, not more)
            if has_cr:
                data = data.replace(b"\r\n", b"\n").replace(b"\r", b"\n")
            if has_mark:
                data, has_mark = data.removeprefix(codecs.BOM_UTF8), False
            end = len(data) if not more else cut(data)
            if not end and len(data) > limits.IMPORT_RECORD_BYTES_MAX:
                raise LimitError(
                    f"{path}:{line}: a record has more than {limits.IMPORT_RECORD_BYTES_MAX:,} bytes.",
                    limit="IMPORT_RECORD_BYTES_MAX",
                    value=limits.IMPORT_RECORD_BYTES_MAX,
                    hint="Perhaps a quotation mark is never closed.",
                )
            rest = data[end:]
            if end:
                now = raw.tell()
                yield Block(path, data[:end], line, now - position)
                line += data.count(b"\n", 0, end)
                position = now
            if not more:
                return


def read_chunks(path: str, size: int) -> Iterator[bytes]:
    """Yield a file's bytes, unpacked but otherwise as they are. Raise ``ArgumentError`` if it is unreadable."""
    with open_file(path) as raw:
        try:
            yield from iter(partial(_unpacked(path, raw).read, size), b"")
        except READ_ERRORS as error:
            deque(read_blocks(path, len, size=size), maxlen=0)  # fails too, and has counted the lines
            raise ArgumentError(f"{path} is damaged: {error}.") from error


def _unpacked(path: str, raw: IO[bytes]) -> IO[bytes]:
    try:
        packed = raw.read(2) == _GZIP_MAGIC
    except READ_ERRORS as error:
        raise ArgumentError(f"{path} is damaged: {error}.") from error
    raw.seek(0)
    return gzip.GzipFile(fileobj=raw) if packed else raw  # pyright: ignore[reportReturnType]


def _decoder(path: str, encoding: str) -> Callable[[bytes, bool], bytes]:
    """Return an incremental transcoder from ``encoding`` to UTF-8."""
    info = codecs.lookup(encoding)
    if info.name.startswith("utf-8"):
        return lambda data, final: data  # validated later, row by row
    decoder = info.incrementaldecoder()

    def decode(data: bytes, final: bool) -> bytes:
        try:
            return decoder.decode(data, final).encode("utf-8")
        except UnicodeError as error:
            raise ArgumentError(
                f"{path} is not in the encoding {encoding}: {error}.", hint=f"Pass {Use('encoding')}."
            ) from error

    return decode


def peek(path: str, size: int) -> str:
    """Return the start of a file, to tell what it holds. Its reader reports what cannot be decoded."""
    return decode_leniently(next(read_chunks(path, size), b""))


def open_file(path: str) -> IO[bytes]:
    """Open a file for binary reading, or raise ``ArgumentError``."""
    if sheet := sheet_at(path):
        return io.BytesIO(sheet.text)
    if member := split_archive(path):
        with open_archive(member[0]) as archive:
            return archive.open(member[1])
    try:
        return open(path, "rb")
    except FileNotFoundError:
        raise ArgumentError(f"There is no file {path}.") from None
    except OSError as error:
        raise ArgumentError(f"{path} cannot be read: {error.strerror}.") from error


def size_of(path: str) -> int:
    """Return a file's size in bytes, or raise ``ArgumentError``."""
    if sheet := sheet_at(path):
        return len(sheet.text)
    if member := split_archive(path):
        with open_archive(member[0]) as archive:
            return archive.getinfo(member[1]).file_size
    try:
        return os.path.getsize(path)
    except OSError as error:
        raise ArgumentError(f"There is no file {path}." if not os.path.exists(path) else f"{path}: {error}") from None
