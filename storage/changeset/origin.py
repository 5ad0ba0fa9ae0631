"""The optional prefixes of a changeset in a log payload: a salt, and the transaction's origin (provenance).

    marker (1 byte) | salt (16 bytes) | marker (1 byte) | origin length (3 bytes) | origin in MessagePack | changeset

The changeset's own encoding is the same with or without them. Erasure drops the salt, so that the digest in the
record's header cannot confirm a guess at what was erased.
"""

from __future__ import annotations

from typing import Final

import msgspec

from memoradb.core.encoding.payloads import contents
from memoradb.core.errors import CorruptionError, MemoraDBError
from memoradb.core.limits import ANSWER_BYTES_MAX
from memoradb.core.origin import Origin

MARK: Final = 0x4F
"""First byte of a payload with an origin. Neither changeset form starts with it."""
_HEAD: Final = 4
_SALTED: Final = b"S"
_SEALED: Final = b"E"
"""First byte of a payload that ``disk.cipher`` has encrypted. That module is not imported for plain stores."""
SALT_BYTES: Final = 16

_encode: Final = msgspec.msgpack.Encoder().encode
_decode: Final = msgspec.msgpack.Decoder(tuple[str | None, str | None, str | None, str | None, bytes | None]).decode


def encode_origin(origin: Origin | None) -> bytes:
    """Encode an origin, omitting an oversized answer. None encodes as empty bytes."""
    if origin is None:
        return b""
    answer = origin.answer
    if answer is not None and len(answer) > ANSWER_BYTES_MAX:
        answer = None
    return _encode((origin.principal, origin.tool, origin.reason, origin.request, answer))


def join(origin: bytes, changeset: bytes) -> bytes:
    """Combine an encoded origin and changeset into a log payload."""
    return b"".join(((MARK | len(origin) << 8).to_bytes(_HEAD, "little"), origin, changeset))


def salt_prefix(salt: bytes) -> bytes:
    """Return what puts ``SALT_BYTES`` random bytes before a payload."""
    return _SALTED + salt


def split(payload: bytes) -> tuple[bytes, bytes]:
    """Split a log payload into (encoded origin, encoded changeset). The origin may be empty.

    Raises:
        CorruptionError: the payload is truncated.
    """
    payload = contents(payload)
    if payload[:1] == _SEALED:
        from ..disk.cipher import unsealed

        payload = unsealed(payload)
    start = 1 + SALT_BYTES if payload[:1] == _SALTED else 0
    if len(payload) <= start or payload[start] != MARK:
        return b"", payload[start:]
    end = start + _HEAD + int.from_bytes(payload[start + 1 : start + _HEAD], "little")
    if end >= len(payload):
        raise CorruptionError("The origin of a changeset is cut off.")
    return payload[start + _HEAD : end], payload[end:]


def request_of(raw: bytes) -> str | None:
    """Return only the request id of an encoded origin, which is several times faster than ``decode_origin``."""
    try:
        return _decode(raw)[3]
    except (msgspec.MsgspecError, UnicodeDecodeError) as error:
        raise _malformed(error) from error


def decode_origin(raw: bytes) -> Origin | None:
    """Decode an origin returned by ``split``, or return None if it is empty.

    Raises:
        CorruptionError: the origin is malformed.
    """
    if not raw:
        return None
    try:
        return Origin(*_decode(raw))
    except (msgspec.MsgspecError, UnicodeDecodeError, MemoraDBError) as error:
        raise _malformed(error) from error


def _malformed(error: Exception) -> CorruptionError:
    return CorruptionError(f"The origin of a changeset cannot be understood: {error}.")
