"""Decode a file in pieces, in the encoding that ``bulk.charsets`` finds in its first bytes."""

from __future__ import annotations

import codecs
from collections.abc import Iterator
from itertools import chain

from memoradb.bulk.charsets import SAMPLE_BYTES, is_utf8, non_western_word, wide_encoding

from .report import Report

# A lone surrogate marks undecodable bytes, so that they are replaced and reported along with those of JSON escapes.
codecs.register_error("memoradb.mark", lambda error: ("\udcff", getattr(error, "end", 0)))


def decode(chunks: Iterator[bytes], fallback: str | None, name: str, report: Report) -> Iterator[str]:
    """Yield a file's text. The first piece covers ``SAMPLE_BYTES``, and is yielded even if it is empty.

    Raises:
        UnicodeError: the file is binary, or its encoding is unclear and there is no ``fallback``.
    """
    head = bytearray()
    while len(head) < SAMPLE_BYTES and (chunk := next(chunks, None)) is not None:
        head += chunk
    encoding = _unicode_encoding(bytes(head)) or fallback
    if encoding is None:
        if b"\0" in head or non_western_word(bytes(head)):
            raise UnicodeError(name)
        encoding = "cp1252"
        report.warnings.add("files read as Windows-1252; if that is wrong, give --encoding", name)
    yield from map(codecs.getincrementaldecoder(encoding)("memoradb.mark").decode, chain([head], chunks))


def _unicode_encoding(head: bytes) -> str | None:
    encoding = wide_encoding(head) or ("utf-8-sig" if head.startswith(codecs.BOM_UTF8) else "utf-8")
    if "\0" in head.decode(encoding, "replace").rstrip("\0")[:1000]:  # a crash can leave zeros at the end
        return None
    return encoding if encoding != "utf-8" or is_utf8(head, is_last=len(head) < SAMPLE_BYTES) else None
