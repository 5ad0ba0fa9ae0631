"""Detect the character encoding of a text file."""

from __future__ import annotations

import codecs
import re
from collections.abc import Callable
from typing import Final

from memoradb.core.errors import ArgumentError

from .blocks import read_blocks

_SAMPLE_BYTES: Final = 1 << 20
_WIDE: Final = {
    rb"\xff\xfe\0\0|\0\0\xfe\xff": "utf-32",
    rb"\xff\xfe|\xfe\xff": "utf-16",
    rb"[^\0]\0\0\0": "utf-32-le",
    rb"\0\0\0[^\0]": "utf-32-be",
    rb"[^\0]\0[^\0]\0": "utf-16-le",
    rb"\0[^\0]\0[^\0]": "utf-16-be",
}
_BINARY: Final = re.compile(rb"PK\x03\x04|\xd0\xcf\x11\xe0|PAR1\x15|BZh\d1AY|\x28\xb5\x2f\xfd|[^\r\n\x22]{0,40}\0")
_NOT_WESTERN: Final = re.compile(r"\ufffd|[^\0-\x7f]{4}|[ƒ‚†‡ˆ‰˜¹³¾¼¥¤¦¨¯¸£][^\W\d]|[a-z][ŽŠŸŒ‚¿]")  # noqa: RUF001
"""What other encodings look like when they are read as Windows-1252."""
_OTHERS: Final = ("cp1252", "cp1250", "cp1251", "mac-roman", "cp850", "cp932", "gbk", "cp949")


def detect_encoding(path: str, note: Callable[[str], None]) -> str:
    """Return a file's encoding, and note any but UTF-8. UTF-8 with some damaged rows counts as UTF-8.

    Raises:
        ArgumentError: the file is binary, or in a code page that cannot be told from its bytes.
    """
    decoder = codecs.getincrementaldecoder("utf-8")("surrogateescape")
    for number, block in enumerate(read_blocks(path, len, size=_SAMPLE_BYTES)):
        if not number:
            if wide := next((name for start, name in _WIDE.items() if re.match(start, block.data)), None):
                note(f"the encoding is {wide.upper()}")
                return wide
            if _BINARY.match(block.data):
                raise ArgumentError(
                    f"{path} is not text in a known encoding; it may be a spreadsheet or an archive.",
                    hint="Unpack it or save it as text, or pass --encoding. Gzip and .zip files are read as they are.",
                )
        if not block.data.isascii():
            text = decoder.decode(block.data, len(block.data) < _SAMPLE_BYTES - len(codecs.BOM_UTF8))
            words = re.findall(r"[^\0-\x7f]+", text)
            if 2 * sum(not re.search("[\udc80-\udcff]", word) for word in words) >= len(words):
                break
            return _code_page(path, block.data, note)
    return "utf-8"


def _code_page(path: str, data: bytes, note: Callable[[str], None]) -> str:
    words = [word for word in re.findall(rb"[A-Za-z\x80-\xff]+", data) if not word.isascii()]
    odd = [word for word in words if _NOT_WESTERN.search(word.decode("cp1252", "replace"))]
    if 20 * len(odd) > len(words):
        readings = ", ".join(f"{name} gives {odd[0][:20].decode(name, 'replace')!r}" for name in _OTHERS)
        raise ArgumentError(f"{path} is not UTF-8, and its encoding is unclear.", hint=f"Pass --encoding: {readings}.")
    example = words[0][:40].decode("cp1252", "replace")
    note(f"not UTF-8, so it is read as Windows-1252 (cp1252); if {example!r} is wrong, pass --encoding")
    return "cp1252"
