"""Detect the character encoding of a text file, for imports of graphs and of memories."""

from __future__ import annotations

import codecs
import json
import re
from collections.abc import Callable
from typing import Final

from memoradb.core.errors import ArgumentError

from .blocks import read_blocks

SAMPLE_BYTES: Final = 1 << 20
"""Number of bytes that decide the encoding."""

_BINARY: Final = re.compile(rb"PK\x03\x04|\xd0\xcf\x11\xe0|PAR1\x15|BZh\d1AY|\x28\xb5\x2f\xfd|[^\r\n\x22]{0,40}\0")
_NOT_WESTERN: Final = re.compile(r"\ufffd|[^\0-\x7f]{4}|[ƒ‚†‡ˆ‰˜¹³¾¼¥¤¦¨¯¸£][^\W\d]|[a-z][ŽŠŸŒ‚¿]")  # noqa: RUF001
"""What other encodings look like when they are read as Windows-1252."""
_OTHERS: Final = ("cp1252", "cp1250", "cp1251", "mac-roman", "cp850", "cp932", "gbk", "cp949")


def wide_encoding(head: bytes) -> str | None:
    """Return the kind of UTF-16 or UTF-32 that a file starts with, if any."""
    encoding = json.detect_encoding(head)  # by byte order mark, or by the zeros of a first ASCII character
    if encoding.startswith("utf-8") or "\0" in head[:4_000].decode(encoding, "replace").rstrip("\0")[:20]:
        return None
    return encoding


def is_utf8(sample: bytes, *, is_last: bool) -> bool:
    """Return whether at least half of the runs of non-ASCII bytes are valid UTF-8, so that some damage is allowed."""
    text = codecs.getincrementaldecoder("utf-8")("surrogateescape").decode(sample, is_last)
    runs = re.findall(r"[^\0-\x7f]+", text)
    return 2 * sum(not re.search("[\udc80-\udcff]", run) for run in runs) >= len(runs)


def non_western_word(sample: bytes) -> bytes | None:
    """Return a word that shows that ``sample`` is not Windows-1252, unless fewer than one in twenty do."""
    words = _accented_words(sample)
    odd = [word for word in words if _NOT_WESTERN.search(word.decode("cp1252", "replace"))]
    return odd[0] if 20 * len(odd) > len(words) else None


def _accented_words(sample: bytes) -> list[bytes]:
    return [word for word in re.findall(rb"[A-Za-z\x80-\xff]+", sample) if not word.isascii()]


def detect_encoding(path: str, note: Callable[[str], None]) -> str:
    """Return a file's encoding, and note any but UTF-8. UTF-8 with some damaged rows counts as UTF-8.

    Raises:
        ArgumentError: the file is binary, or in a code page that cannot be told from its bytes.
    """
    for number, block in enumerate(read_blocks(path, len, size=SAMPLE_BYTES)):
        if not number:
            if wide := wide_encoding(block.data):
                note(f"the encoding is {wide.upper()}")
                return wide
            if _BINARY.match(block.data):
                raise ArgumentError(
                    f"{path} is not text in a known encoding; it may be a spreadsheet or an archive.",
                    hint="Unpack it or save it as text, or pass --encoding. Gzip and .zip files are read as they are.",
                )
        if not block.data.isascii():
            if is_utf8(block.data, is_last=len(block.data) < SAMPLE_BYTES - len(codecs.BOM_UTF8)):
                break
            return _code_page(path, block.data, note)
    return "utf-8"


def _code_page(path: str, data: bytes, note: Callable[[str], None]) -> str:
    if odd := non_western_word(data):
        readings = ", ".join(f"{name} gives {odd[:20].decode(name, 'replace')!r}" for name in _OTHERS)
        raise ArgumentError(f"{path} is not UTF-8, and its encoding is unclear.", hint=f"Pass --encoding: {readings}.")
    example = _accented_words(data)[0][:40].decode("cp1252", "replace")
    note(f"not UTF-8, so it is read as Windows-1252 (cp1252); if {example!r} is wrong, pass --encoding")
    return "cp1252"
