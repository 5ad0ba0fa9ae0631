"""Validate and decode the statement text received from a client, before any other processing."""

from __future__ import annotations

from memoradb.core.errors import MemQLSyntaxError, QueryTooComplex, TypeMismatch
from memoradb.core.limits import QUERY_TEXT_MAX
from memoradb.core.spans import Span


def statement_text(text: object) -> str:
    """Return ``text`` as a valid Unicode string within the length limit, decoding bytes as UTF-8.

    Raises:
        TypeMismatch: ``text`` is neither str nor bytes.
        MemQLSyntaxError: it contains invalid UTF-8 or a lone surrogate; the error carries the position.
        QueryTooComplex: it is longer than ``QUERY_TEXT_MAX``.
    """
    if isinstance(text, (bytes, bytearray, memoryview)):
        text = _decoded(bytes(text))
    if not isinstance(text, str):
        raise TypeMismatch(
            f"A statement is a string, not a Python {type(text).__name__}.", hint='Write execute("RETURN 1").'
        )
    if len(text) > QUERY_TEXT_MAX:
        raise QueryTooComplex(
            f"A statement has at most {QUERY_TEXT_MAX:,} characters; this one has {len(text):,}.",
            limit="QUERY_TEXT_MAX",
            value=QUERY_TEXT_MAX,
            hint="Pass data as parameters: UNWIND $rows AS row CREATE (n) SET n = row.",
        )
    if not text.isascii():
        try:
            text.encode()
        except UnicodeEncodeError as error:
            code = ord(text[error.start])
            raise MemQLSyntaxError(
                f"U+{code:04X} is half of a surrogate pair, no character.",
                span=Span(error.start, error.start + 1),
                hint="The text was decoded wrongly before it came here.",
                detail="InvalidUnicodeCharacter",
            ).located(text) from None
    return text


def _decoded(data: bytes) -> str:
    try:
        return data.decode()
    except UnicodeDecodeError as error:
        shown = data[: error.start].decode()
        text = f"{shown}\ufffd{data[error.end :].decode(errors='replace')}"
        raise MemQLSyntaxError(
            f"The byte 0x{data[error.start]:02X} at offset {error.start} is not UTF-8.",
            span=Span(len(shown), len(shown) + 1),
            hint="Send the statement as UTF-8.",
            detail="InvalidUnicodeCharacter",
        ).located(text) from None
