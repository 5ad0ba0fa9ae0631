"""Find the encoding in which to read the blocks of a text file."""

from __future__ import annotations

import codecs
from collections.abc import Callable
from typing import Final

from memoradb.core.text.text_files import Decoder

from ..hints import Use, no_effect
from .text_blocks import read_chunks

_SCAN_BYTES: Final = 1 << 16
"""Bytes decoded at a time."""


def find_encoding(path: str, named: str | None, note: Callable[[str], None] = lambda _: None) -> str:
    """Return a file's kind of Unicode, or else the ``named`` encoding. Note what the person may not expect.

    The file is read up to its first character beyond ASCII, so that one in a code page is refused before any row is
    stored. Later rows that are not UTF-8 are bad rows.

    Raises:
        ArgumentError: the file is binary, or is not Unicode and has no ``named`` encoding.
    """
    decoder = Decoder(path, named or None, errors="replace" if named else "strict", naming=f"pass {Use('encoding')}")
    for text in decoder.pieces(read_chunks(path, _SCAN_BYTES)):
        if not text.isascii():
            break
    found = _plain_name(decoder.encoding)
    if named and found != _plain_name(named):
        note(no_effect(Use("encoding"), f"the file is {found}"))
    elif not named and found != "UTF-8":
        note(f"the encoding is {found}")
    return decoder.encoding


def _plain_name(encoding: str) -> str:
    return codecs.lookup(encoding).name.removesuffix("-sig").upper()
