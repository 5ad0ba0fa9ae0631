"""List and read the files of a folder or archive, and of the archives within it."""

from __future__ import annotations

import gzip
import io
import mmap
import os
import re
import struct
import tarfile
import zipfile
import zlib
from collections import deque
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from functools import cache, lru_cache, partial
from itertools import chain, pairwise
from pathlib import Path, PurePosixPath
from tempfile import NamedTemporaryFile, TemporaryDirectory
from typing import IO, Any, Final, TypeAlias
from unicodedata import normalize

from msgspec import Struct

from memoradb.core.encoding.codec import zstd

from .report import Report

CHUNK_BYTES: Final = 1 << 16
READ_ERRORS: Final = (OSError, EOFError, zlib.error, zstd.ZstdError, zipfile.BadZipFile, RuntimeError)
"""What reading a file can raise. ``zipfile`` raises ``RuntimeError`` for encryption and unknown compression."""
DEPTH_MAX: Final = 5
"""Number of archives that may be around a file."""
UNPACKED_BYTES_FREE: Final = 32 << 20
UNPACKED_RATIO_MAX: Final = 200
"""Beyond the free bytes, an archive or a file may unpack to this multiple of its size. Exports stay below 50."""

_FILE_BYTES_MIN: Final = 4096
"""What a file in an archive counts as at least, which limits their number."""
_TOO_MUCH: Final = f"over {UNPACKED_RATIO_MAX} times its size; if you trust it, unpack it first"
_BOMBS: Final = f"files of an archive that unpacks to {_TOO_MUCH}"
_CUT_OFF: Final = "archives that are cut off; download them again"
_JANUARY_2_1980: Final = 315_619_200
_TARS: Final = (".tar", ".tgz", ".tar.gz")
_DOCUMENTS: Final = (".docx", ".xlsx", ".pptx", ".odt", ".ods", ".odp", ".epub")
"""Zip archives that are one document."""
_GZIP: Final = b"\x1f\x8b"
_ZSTD: Final = b"\x28\xb5\x2f\xfd"
_ZIP: Final = b"PK\x03\x04"
_ZIP_HEADER: Final = struct.Struct("<8xH8xI4xHH")
"""A member's compression method, compressed size, and the lengths of its name and extra field."""

_Member: TypeAlias = tuple[str, int, float | str | None, Callable[[], Iterator[bytes]]]
"""The name, size, time and chunks of a file in an archive."""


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
    """List the visible files at a path, with archives replaced by their files. They last until ``stack`` closes."""
    archives = _Archives(stack, report)
    if path.is_dir():
        each = (archives.files(one) if _is_archive(one) else [one] for one in _walk(path, report))
        return list(chain.from_iterable(each))
    file = on_disk(path, path.name, is_named=True)
    # A pipe can be read only once.
    if path.is_file() and (_is_archive(file) or (not path.name.lower().endswith(_DOCUMENTS) and _is_zip(path))):
        return archives.files(file)
    return [file]


def start_of(chunks: Iterator[bytes], size_bytes: int) -> bytes:
    """Take chunks until they have at least a size."""
    start = bytearray()
    while len(start) < size_bytes and (chunk := next(chunks, None)) is not None:
        start += chunk
    return bytes(start)


def _known(modified: float | str | None) -> float | str | None:
    """Drop the "no time" of zip and tar, the start of 1980 or 1970, which unpacked files keep in any zone."""
    if isinstance(modified, str):
        return modified if modified >= "1980-01-02" else None
    return modified if modified and modified >= _JANUARY_2_1980 else None


def _is_archive(file: File) -> bool:
    return file.name.name.lower().endswith((".zip", ".bear2bk", ".textpack", *_TARS))


def _is_zip(path: Path) -> bool:
    with path.open("rb") as file:
        return file.read(len(_ZIP)) == _ZIP


def _is_visible(name: str) -> bool:
    return not name.startswith(".") and name not in ("__MACOSX", "node_modules")


def _name(text: str) -> PurePosixPath:
    return PurePosixPath(normalize("NFC", text.replace("\\", "/")))  # macOS decomposes accents


def on_disk(path: Path, name: str, is_named: bool = False) -> File:
    """Describe a file that is in no archive."""
    stat = path.stat()
    chunks = partial(_chunks, partial(path.open, "rb"), stat.st_size)
    name = os.fsencode(name).decode(errors="surrogateescape")  # whatever the locale
    return File(_name(name), str(path.resolve()), stat.st_size, _known(stat.st_mtime), chunks, is_named)


def _walk(root: Path, report: Report) -> Iterator[File]:
    for folder, folders, names in os.walk(root, onerror=lambda e: report.failed.add("unreadable folders", str(e))):
        folders[:] = sorted(filter(_is_visible, folders))
        for name in (*sorted(filter(_is_visible, names)), *folders):
            path = Path(folder, name)
            if os.path.isfile(path):
                yield on_disk(path, str(path.relative_to(root)))
            elif name not in folders or os.path.islink(path):
                report.skipped.add("linked folders, broken links and special files", name)


def _chunks(opener: Callable[[], Any], packed_bytes: int) -> Iterator[bytes]:
    with opener() as file:
        start = file.peek(len(_ZSTD))
        is_packed = start.startswith((_GZIP, _ZSTD))
        stream: io.BufferedIOBase = file
        if is_packed:
            stream = gzip.GzipFile(fileobj=file) if start.startswith(_GZIP) else zstd.ZstdFile(file)
        chunks = iter(partial(stream.read1, CHUNK_BYTES), b"")
        yield from _limited(chunks, packed_bytes) if is_packed and packed_bytes else chunks  # a pipe has no size


def _allowance(packed_bytes: int) -> int:
    return UNPACKED_BYTES_FREE + UNPACKED_RATIO_MAX * packed_bytes


def _limited(chunks: Iterator[bytes], packed_bytes: int) -> Iterator[bytes]:
    left = _allowance(packed_bytes)
    for chunk in chunks:
        if (left := left - len(chunk)) < 0:
            raise OSError(f"it unpacks to {_TOO_MUCH}")
        yield chunk


class _Archives:
    """Lists archives. One inside another is copied to a temporary folder, because reading it needs to seek."""

    def __init__(self, stack: ExitStack, report: Report) -> None:
        self._stack, self._report = stack, report
        self._folder = cache(lambda: stack.enter_context(TemporaryDirectory(ignore_cleanup_errors=True)))
        self._zip = lru_cache(1)(zipfile.ZipFile)  # a folder may have more archives than a process can keep open
        stack.callback(self._zip.cache_clear)

    def files(self, outermost: File) -> list[File]:
        """List the files of an archive on disk and of those within it, which share its allowance."""
        found, left, waiting = list[File](), _allowance(outermost.size_bytes), deque([(outermost, 1)])
        while waiting:
            archive, depth = waiting.popleft()
            members = list[File]()
            try:
                members.extend(self._members(archive, is_on_disk=depth == 1))
            except (*READ_ERRORS, tarfile.TarError, ValueError) as error:
                self._report.failed.add("unreadable archives", f"{archive.name}: {error}")
            for one in sorted(members, key=lambda one: one.size_bytes):  # so that a large file crowds out no other
                if not all(map(_is_visible, one.name.parts)):
                    continue
                if (cost := max(one.size_bytes, _FILE_BYTES_MIN)) > left:
                    self._report.failed.add(_BOMBS, str(one.name))
                    continue
                left -= cost
                if not _is_archive(one):
                    found.append(one)
                elif depth < DEPTH_MAX:
                    waiting.append((one, depth + 1))
                else:
                    self._report.failed.add(f"archives nested more than {DEPTH_MAX} deep", str(one.name))
        return sorted(found, key=lambda one: one.name)

    def _members(self, archive: File, is_on_disk: bool) -> Iterator[File]:
        is_tar, path = archive.name.name.lower().endswith(_TARS), Path(archive.origin)
        if is_tar or not is_on_disk:
            with NamedTemporaryFile(dir=self._folder(), delete=False) as copy:
                path = Path(copy.name)
                try:
                    copy.writelines(archive.chunks())
                except EOFError:
                    self._report.failed.add(_CUT_OFF, str(archive.name))
        above = "" if archive.is_named else f"{archive.name}/"
        for name, size, modified, chunks in _in_tar(path) if is_tar else self._in_zip(path, archive):
            yield File(_name(above + name), f"{archive.origin}/{name}", size, _known(modified), chunks)

    def _in_zip(self, path: Path, archive: File) -> Iterator[_Member]:
        try:
            listed = self._zip(path).infolist()
        except zipfile.BadZipFile:
            if not _is_zip(path):
                raise
            self._report.failed.add(_CUT_OFF, str(archive.name))
            with path.open("rb") as file:
                data = self._stack.enter_context(mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_READ))
            yield from _salvage(data)
            return
        for one in listed:
            name, modified = one.filename, "{}-{:02}-{:02}T{:02}:{:02}".format(*one.date_time)
            if not one.flag_bits & 0x800:  # macOS writes UTF-8 without setting this flag
                name = name if "\ufffd" in (utf8 := name.encode("cp437", "replace").decode(errors="replace")) else utf8
            if one.file_size > _allowance(one.compress_size):
                self._report.failed.add(_BOMBS, f"{archive.name}/{name}")
            elif not name.endswith("/"):
                yield name, one.file_size, modified, partial(_chunks, partial(self._open, path, one), one.compress_size)

    def _open(self, path: Path, member: zipfile.ZipInfo) -> IO[bytes]:
        if member.compress_type in (zipfile.ZIP_BZIP2, zipfile.ZIP_LZMA):  # zipfile unpacks these without a limit
            raise OSError("it is packed with bzip2 or LZMA; unpack the archive first")
        return self._zip(path).open(member)


def _in_tar(path: Path) -> Iterator[_Member]:
    with tarfile.open(path, "r:") as archive:
        for one in archive:
            if one.isfile() and not one.issparse():
                yield one.name, one.size, one.mtime, partial(_tar_chunks, path, one)


def _tar_chunks(path: Path, member: tarfile.TarInfo) -> Iterator[bytes]:
    try:
        with tarfile.open(path, "r:") as archive:
            yield from _chunks(partial(archive.extractfile, member), member.size)
    except tarfile.TarError as error:
        raise EOFError(error) from None


def _salvage(data: mmap.mmap) -> Iterator[_Member]:
    """Find the plain files of an archive that has lost its directory, by the header before each."""
    headers, end = [found.start() for found in re.finditer(_ZIP, data)], 0
    for header, following in pairwise([*headers, len(data)]):
        if end <= header and (start := header + _ZIP_HEADER.size) <= len(data):
            method, size, name_bytes, extra_bytes = _ZIP_HEADER.unpack_from(data, header)
            name = data[start : start + name_bytes].decode(errors="replace")
            if method in (zipfile.ZIP_STORED, zipfile.ZIP_DEFLATED) and not name.endswith(("/", ".gz")):
                start += name_bytes + extra_bytes
                end = start + size  # the headers of an archive within this one are not its own
                chunks = partial(_salvaged_chunks, data, start, None if method else size)
                packed = min(size or following - start, len(data))
                yield name, packed, None, lambda chunks=chunks, packed=packed: _limited(chunks(), packed)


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
