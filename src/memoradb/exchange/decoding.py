"""Find a file's encoding from its first bytes, and decode it in pieces."""

from __future__ import annotations

import codecs
import json
import re
from collections.abc import Iterator
from itertools import chain
from typing import Final

from .report import Report

HEAD_BYTES: Final = 1 << 20
"""Number of bytes that decide the encoding."""

_NOT_WESTERN: Final = re.compile(rb"[\x81\x8d\x8f\x90\x9d]|[\xa1-\xff]{4}|(?:[\x80-\xff][^ ]){4}")
"""Bytes that Windows-1252 lacks, or more accents in a row than its languages have."""

# A lone surrogate marks undecodable bytes, so that they are replaced and reported along with those of JSON escapes.
codecs.register_error("memoradb.mark", lambda error: ("\udcff", getattr(error, "end", 0)))


def decode(chunks: Iterator[bytes], fallback: str | None, name: str, report: Report) -> Iterator[str]:
    """Yield a file's text. The first piece covers ``HEAD_BYTES``, and is yielded even if it is empty.

    Raises:
        UnicodeError: the file is binary, or its encoding is unclear and there is no ``fallback``.
    """
    head = bytearray()
    while len(head) < HEAD_BYTES and (chunk := next(chunks, None)) is not None:
        head += chunk
    encoding = _unicode_encoding(bytes(head)) or fallback
    if encoding is None:
        if b"\0" in head or _NOT_WESTERN.search(head):
            raise UnicodeError(name)
        encoding = "cp1252"
        report.warnings.add("files read as Windows-1252; if that is wrong, give --encoding", name)
    yield from map(codecs.getincrementaldecoder(encoding)("memoradb.mark").decode, chain([head], chunks))


def _unicode_encoding(head: bytes) -> str | None:
    encoding = json.detect_encoding(head)  # by byte order mark, or by the zeros of a first ASCII character
    text = head.decode(encoding, "replace").rstrip("\0")  # a crash can leave zeros at the end
    if "\0" in text[:1000]:
        return None
    if encoding != "utf-8":
        return encoding
    whole = head.decode(errors="ignore")
    invalid_bytes, multibyte = len(head) - len(whole.encode()), len(whole) - len(whole.encode("ascii", "ignore"))
    return encoding if invalid_bytes <= multibyte else None
