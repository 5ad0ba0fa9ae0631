"""Binary encoding primitives: varints, CRC32C, a 128-bit hash and Zstandard."""

# Narrowing a Value to list or dict leaves its element type unknown, which strict mode would report at every use.
# pyright: reportUnknownVariableType=false, reportUnknownArgumentType=false, reportUnknownMemberType=false

from __future__ import annotations

import hashlib
import mmap
from collections.abc import Iterator
from compression import zstd

from fastcrc import crc32

from ..concurrency.greenlets import Yielding
from ..errors import CorruptionError

ZSTD_MAGIC = b"\x28\xb5\x2f\xfd"

_PIECE_BYTES = 16_000
"""Bytes checksummed per call. From 16 KiB the library releases the GIL, which a busy process is slow to give back."""

_BLOCK_BYTES = 1 << 17
"""The size of one step of ``compress_mapped`` or ``decompress_in_pieces``, which is one block of Zstandard."""


def crc32c(data: bytes | bytearray | memoryview, seed: int = 0) -> int:
    """Return the CRC32C (Castagnoli) of ``data``, continuing from ``seed``.

    >>> hex(crc32c(b"123456789"))
    '0xe3069283'
    """
    if len(data) <= _PIECE_BYTES:
        return crc32.iscsi(data, seed)
    view = memoryview(data)
    for start in range(0, len(view), _PIECE_BYTES):
        seed = crc32.iscsi(view[start : start + _PIECE_BYTES], seed)
    return seed


def digest(*parts: bytes | bytearray | memoryview) -> bytes:
    """Return the 16-byte BLAKE2b hash of the concatenated parts."""
    state = hashlib.blake2b(digest_size=16)
    for part in parts:
        state.update(part)
    return state.digest()


def write_varint(out: bytearray, value: int) -> None:
    """Append ``value`` as an unsigned LEB128 varint."""
    while value > 0x7F:
        out.append(value & 0x7F | 0x80)
        value >>= 7
    out.append(value)


def read_varint(data: bytes | memoryview, position: int) -> tuple[int, int]:
    r"""Return the unsigned LEB128 varint at ``position`` and its end; raise CorruptionError if it is malformed.

    >>> read_varint(b"\xac\x02", 0)
    (300, 2)
    """
    value = shift = 0
    while True:
        if position >= len(data) or shift > 63:
            raise CorruptionError("A number in encoded data is cut off or too long.")
        byte = data[position]
        position += 1
        value |= (byte & 0x7F) << shift
        if byte < 0x80:
            return value, position
        shift += 7


def zigzag(value: int) -> int:
    """Map a signed integer to an unsigned one so that small magnitudes give small numbers."""
    return value << 1 if value >= 0 else (-value << 1) - 1


def unzigzag(value: int) -> int:
    """Decode a ``zigzag`` value back to a signed integer."""
    return value >> 1 if not value & 1 else -(value >> 1) - 1


def compress(data: bytes | memoryview, level: int) -> bytes:
    """Return one Zstandard frame with a checksum."""
    return zstd.compress(data, options=_options(level))


def compress_mapped(prefix: bytes, data: memoryview, level: int) -> memoryview:
    """Return ``prefix`` and then such a frame, in memory of their own.

    Megabytes that were freed in the heap would leave a gap, whose pages later allocations would keep in use.
    """
    compressor = zstd.ZstdCompressor(options=_options(level))
    compressor.set_pledged_input_size(len(data))
    # Zstandard adds at most one part in 256, and a header. Pages that are not written take no memory.
    buffer = mmap.mmap(-1, len(prefix) + len(data) + len(data) // 256 + _BLOCK_BYTES)
    buffer.write(prefix)
    yielding = Yielding()
    for start in range(0, len(data), _BLOCK_BYTES):
        yielding.check()
        buffer.write(compressor.compress(data[start : start + _BLOCK_BYTES]))
    buffer.write(compressor.flush())
    return memoryview(buffer)[: buffer.tell()]


def _options(level: int) -> dict[int, int]:
    parameter = zstd.CompressionParameter
    return {parameter.compression_level: level, parameter.checksum_flag: 1}


def decompress(frame: bytes | memoryview, bytes_max: int | None = None) -> bytes:
    """Return the contents of exactly one Zstandard frame. The size in its header is not trusted.

    Raises:
        ValueError: the frame is damaged, or has more than ``bytes_max`` bytes.
    """
    decompressor = zstd.ZstdDecompressor()
    try:
        found = decompressor.decompress(frame, -1 if bytes_max is None else bytes_max + 1)
    except zstd.ZstdError as error:
        raise ValueError(str(error)) from None
    if bytes_max is not None and len(found) > bytes_max:
        raise ValueError("a frame is larger than it was")
    if not decompressor.eof or decompressor.unused_data:
        raise ValueError("a frame does not end with its data")
    return found


def decompress_in_pieces(frame: bytes | memoryview, bytes_max: int) -> Iterator[bytes]:
    """Yield what ``decompress`` returns, a block at a time. Its errors may come after some pieces.

    >>> list(decompress_in_pieces(compress(b"short", 1), 5))
    [b'short']
    """
    decompressor, taken = zstd.ZstdDecompressor(), 0
    while not decompressor.eof:
        block = frame[taken : taken + _BLOCK_BYTES] if decompressor.needs_input else b""
        if decompressor.needs_input and not block:
            break
        taken += len(block)
        try:
            piece = decompressor.decompress(block, _BLOCK_BYTES)
        except zstd.ZstdError as error:
            raise ValueError(str(error)) from None
        bytes_max -= len(piece)
        if bytes_max < 0:
            raise ValueError("a frame is larger than it was")
        yield piece
    if not decompressor.eof or decompressor.unused_data or taken < len(frame):
        raise ValueError("a frame does not end with its data")
