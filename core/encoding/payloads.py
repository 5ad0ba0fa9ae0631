"""Log payloads that replace another, after erasure or encryption. They begin with the original's digest."""

from __future__ import annotations

from typing import Final

REPLACES: Final = b"Replaces"
"""The start of a replacing payload. It is long because some payloads are hashes, which may start with any byte."""
CONTENTS_AT: Final = len(REPLACES) + 16


def contents(payload: bytes) -> bytes:
    """Return a payload without the mark and the digest of a replacement."""
    return payload[CONTENTS_AT:] if payload.startswith(REPLACES) else payload
