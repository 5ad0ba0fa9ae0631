r"""A strict RFC 4180 parser that tracks line numbers and reports errors per record.

LOAD CSV always uses it. The bulk import uses it when pyarrow is missing or a block contains anything unusual.
The rules are:

- A record ends with ``\r\n`` or ``\n``. Empty lines are skipped.
- A field that starts with a quote must end with one, followed by the delimiter or the end of the record. Inside it, a
  doubled quote means one quote.
- A quote inside an unquoted field is literal.
- A line break inside quotes is part of the field if ``multiline`` is set, and an error otherwise.
- An empty field is null, whereas ``""`` is the empty string.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Final

import numpy as np

NEVER_CLOSED: Final = "a quoted field is never closed"
"""The error of a record that may continue in the next block."""


@dataclass(frozen=True, slots=True)
class Dialect:
    """The syntax of a CSV file. A ``quote`` of None disables quoting."""

    delimiter: str = ","
    quote: str | None = '"'
    multiline: bool = False


@dataclass(frozen=True, slots=True)
class Record:
    """A record's fields or its error. ``end`` is the offset just after it in the text."""

    line: int
    end: int
    fields: list[str | None]
    error: str | None = None
    text: str = ""


def records(text: str, dialect: Dialect, line: int = 1) -> Iterator[Record]:
    """Yield the records of ``text``, numbering its lines from ``line``."""
    delimiter, quote = dialect.delimiter, dialect.quote
    position, length = 0, len(text)
    while position < length:
        stop = text.find("\n", position)
        stop = length if stop < 0 else stop
        content = text[position:stop].removesuffix("\r")
        if not content:
            position, line = stop + 1, line + 1
            continue
        if quote is None or quote not in content:
            fields: list[str | None] = [field or None for field in content.split(delimiter)]
            position = min(stop + 1, length)
            yield Record(line, position, fields, text=content)
            line += 1
            continue
        found = _quoted_record(text, position, dialect)
        if isinstance(found, str):
            position = min(stop + 1, length)
            yield Record(line, position, [], found, content)
            line += 1
        else:
            fields, end = found
            raw = text[position:end]
            yield Record(line, end, fields, text=raw.removesuffix("\n").removesuffix("\r"))
            line += raw.count("\n")
            position = end


def _quoted_record(text: str, position: int, dialect: Dialect) -> tuple[list[str | None], int] | str:
    """Parse a record that contains quotes. Return its fields and end offset, or an error message."""
    delimiter, quote = dialect.delimiter, dialect.quote
    assert quote is not None
    fields: list[str | None] = []
    length = len(text)
    while True:
        if text.startswith(quote, position):
            start = position + 1
            place = text.find(quote, start)
            while place >= 0 and text.startswith(quote, place + 1):
                place = text.find(quote, place + 2)
            if place < 0:
                return NEVER_CLOSED
            value = text[start:place].replace(quote * 2, quote)
            if not dialect.multiline and "\n" in value:
                return "a quoted field does not end on its line (are multi-line fields allowed?)"
            fields.append(value)
            position = place + 1
        else:
            ends = [e for e in (text.find(delimiter, position), text.find("\n", position)) if e >= 0]
            place = min(ends, default=length)
            value = text[position:place]
            if not text.startswith(delimiter, place):
                value = value.removesuffix("\r")
                place = position + len(value)
            fields.append(value or None)
            position = place
        if text.startswith(delimiter, position):
            position += 1
        elif position >= length:
            return fields, length
        elif text.startswith("\n", position):
            return fields, position + 1
        elif text.startswith("\r\n", position):
            return fields, position + 2
        elif text.startswith("\r", position) and position + 1 == length:
            return fields, length
        else:
            return f"text follows the closing quote of field {len(fields)}"


def is_plain(data: bytes, dialect: Dialect) -> bool:
    """Return whether all quotes and line breaks in ``data`` are well formed for the dialect.

    If so, every RFC 4180 reader finds the same records. Data that ends inside a quoted field is not plain.
    """
    if b"\r" in data and data.count(b"\r") != data.count(b"\r\n"):
        return False
    if dialect.quote is None or dialect.quote.encode() not in data:
        return True
    raw = np.frombuffer(data, np.uint8)
    mark, delimiter = ord(dialect.quote), ord(dialect.delimiter)
    quotes = np.flatnonzero(raw == mark)
    if len(quotes) % 2:
        return False
    opening, closing = quotes[::2], quotes[1::2]
    before = raw.take(opening - 1, mode="clip")
    after = raw.take(closing + 1, mode="clip")
    opens = (before == delimiter) | (before == 10) | (before == mark) | (opening == 0)
    closes = (after == delimiter) | (after == 10) | (after == 13) | (after == mark) | (closing == len(raw) - 1)
    if not opens.all() or not closes.all():
        return False
    if not dialect.multiline:
        ends = np.flatnonzero(raw == 10)
        return not (np.searchsorted(quotes, ends) % 2).any()
    return True


def after_last_record(data: bytes, dialect: Dialect) -> int:
    """Return the offset after the last complete record, or 0 if there is none."""
    if not dialect.multiline or dialect.quote is None or dialect.quote.encode() not in data:
        return data.rfind(b"\n") + 1
    raw = np.frombuffer(data, np.uint8)
    quotes = np.flatnonzero(raw == ord(dialect.quote))
    ends = np.flatnonzero(raw == 10)
    outside = ends.compress(np.searchsorted(quotes, ends) % 2 == 0)
    if len(outside):
        end = int(outside[-1]) + 1
        if is_plain(data[:end], dialect):
            return end
    # Stray quotes require parsing record by record. The last record may continue in the next block.
    text = data.decode("utf-8", "surrogateescape")
    last = 0
    for record in records(text, dialect):
        if record.error == NEVER_CLOSED:
            break
        if record.end < len(text) or text.endswith("\n"):
            last = record.end
    return len(text[:last].encode("utf-8", "surrogateescape"))
