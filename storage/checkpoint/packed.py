"""Compressed data files with random access.

A file uses zstd's seekable format, which any zstd tool can unpack: a series of frames, then a skippable frame with a
table of their sizes. The first frame is small, because opening a file reads only its header. Decompressed frames are
kept in a size-bounded cache.

table: magic 0x184D2A5E, size | per frame: bytes packed, bytes unpacked | frames 4, flags 1, magic 0x8F92EAB1
"""

from __future__ import annotations

import bisect
import itertools
import struct
from collections.abc import Callable
from typing import Final, TypeAlias

from memoradb.core.encoding.codec import compress, decompress
from memoradb.core.errors import CorruptionError
from memoradb.core.limits import COLD_CACHE_BYTES
from memoradb.core.ram.cache import Cache, TinyLfuPolicy

LEVEL: Final = 3
FIRST_BYTES: Final = 1 << 12
"""Uncompressed bytes in the first frame, enough for most headers."""
FRAME_BYTES: Final = 1 << 20
"""Uncompressed bytes in each later frame."""

_SKIPPABLE: Final = struct.Struct("<II")
_ENTRY: Final = struct.Struct("<II")
_FOOTER: Final = struct.Struct("<IBI")
_SKIPPABLE_MAGIC: Final = 0x184D2A5E
_SEEKABLE_MAGIC: Final = 0x8F92EAB1

ColdCache: TypeAlias = Cache[tuple[str, int], bytes]
"""A cache of decompressed frames, keyed by the content-addressed path and the frame number."""


def cold_cache(bytes_max: int = COLD_CACHE_BYTES) -> ColdCache:
    """Create a scan-resistant cache for decompressed frames."""
    return Cache(TinyLfuPolicy(bytes_max))


def pack(data: memoryview, rest: Callable[[], None] = lambda: None) -> bytes:
    """Compress ``data`` into the seekable format. ``rest`` is called after each frame."""
    edges = [0, *range(FIRST_BYTES, len(data), FRAME_BYTES), len(data)] if len(data) > FIRST_BYTES else [0, len(data)]
    frames: list[bytes] = []
    table = bytearray()
    for start, stop in itertools.pairwise(edges):
        frames.append(compress(data[start:stop], LEVEL))
        table += _ENTRY.pack(len(frames[-1]), stop - start)
        rest()
    footer = _FOOTER.pack(len(frames), 0, _SEEKABLE_MAGIC)
    return b"".join([*frames, _SKIPPABLE.pack(_SKIPPABLE_MAGIC, len(table) + len(footer)), bytes(table), footer])


class PackedBytes:
    """A sliceable view of a compressed file. Slicing decompresses the frames it needs and returns a copy."""

    def __init__(self, data: memoryview, path: str, cache: ColdCache) -> None:
        """Read the seek table of the mapped file ``data``.

        Raises:
            CorruptionError: the table is missing or does not match the file.
        """
        self._data = data
        self._path = path
        self._cache = cache
        sizes = self._table()
        self._packed = [0, *itertools.accumulate(packed for packed, _ in sizes)]
        self._starts = [0, *itertools.accumulate(size for _, size in sizes)]
        if self._packed[-1] + _SKIPPABLE.size + len(sizes) * _ENTRY.size + _FOOTER.size != len(data):
            raise self._damaged("its table tells of other frames", len(data))

    def _table(self) -> list[tuple[int, int]]:
        data = self._data
        at = len(data) - _FOOTER.size
        if at < 0:
            raise self._damaged("it is too short", len(data))
        count, flags, magic = _FOOTER.unpack_from(data, at)
        start = at - count * _ENTRY.size
        if magic != _SEEKABLE_MAGIC or flags or start < _SKIPPABLE.size:
            raise self._damaged("there is no table at its end", at)
        if _SKIPPABLE.unpack_from(data, start - _SKIPPABLE.size) != (_SKIPPABLE_MAGIC, len(data) - start):
            raise self._damaged("the table at its end is cut off", start)
        return list(_ENTRY.iter_unpack(data[start:at]))

    def _damaged(self, what: str, offset: int) -> CorruptionError:
        return CorruptionError(f"{self._path} cannot be decompressed: {what}.", file=self._path, offset_bytes=offset)

    def __len__(self) -> int:
        return self._starts[-1]

    def __getitem__(self, part: slice) -> memoryview:
        start, stop, _ = part.indices(len(self))
        found = bytearray()
        frame = bisect.bisect_right(self._starts, start) - 1
        while start < stop:
            begin, end = self._starts[frame], min(stop, self._starts[frame + 1])
            found += memoryview(self._frame(frame))[start - begin : end - begin]
            start = end
            frame += 1
        return memoryview(found)

    def _frame(self, number: int) -> bytes:
        return self._cache.get_or_load((self._path, number), lambda: self._decompressed(number))

    def _decompressed(self, number: int) -> tuple[bytes, int]:
        start, stop = self._packed[number : number + 2]
        size = self._starts[number + 1] - self._starts[number]
        try:
            found = decompress(self._data[start:stop], size)
        except ValueError as error:
            raise self._damaged(str(error), start) from error
        if len(found) != size:
            raise self._damaged(f"a frame has {len(found)} bytes and its table says {size}", start)
        return found, size
