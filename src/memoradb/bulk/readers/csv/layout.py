"""Detect how a CSV file is written, and tidy its blocks so that a strict parser can read them."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import partial
from itertools import islice, pairwise
from typing import Final

import numpy as np

from memoradb.core.errors import ArgumentError
from memoradb.core.numeric.array_sets import is_in
from memoradb.core.text.csv_records import Dialect, after_last_record, records

from ...files.charsets import find_encoding
from ...files.text_blocks import Block, read_blocks
from ...files.workbooks import sheet_at, split_workbook
from ...hints import Use
from ...values.annotations import is_annotated, is_apoc
from ...values.type_guesses import NULL_MARKERS, Guess
from ..table import NoHeader
from .options import AUTO, CsvOptions

_DELIMITERS: Final = ",;\t|"
_SAMPLE_BYTES: Final = 1 << 16
_SAMPLE_ROWS: Final = 30
_TITLE_LINES_MAX: Final = 10
_NUMBER: Final = re.compile(r"\s*-?\d[\d.,:/-]*\s*")
_HAS_DIGIT: Final = re.compile(r"\d").search
_YEAR: Final = re.compile(r"1[6-9]\d\d|2[01]\d\d")


@dataclass(frozen=True, slots=True)
class _Rule:
    """Text to delete outside quoted fields, and the note that says so. ``clue`` is a quick test for it."""

    clue: str
    pattern: str
    note: str
    firsts: str = ""
    """The characters with which a match can begin, if it is a whole line."""


class CsvFile:
    """One file with its encoding, dialect and column names. Explicit options take precedence over detection."""

    def __init__(
        self,
        path: str,
        options: CsvOptions,
        note: Callable[[str], None],
        first: CsvFile | None,
        find_no_header: Callable[[Sequence[str]], NoHeader | str | None] | None = None,
    ) -> None:
        """Examine a file. If it has no header, it takes that of ``first``, the first file of its group.

        ``find_no_header`` decides from the first lines whether the first row is data.

        Raises:
            ArgumentError: the file is not text, or its header is missing or unreadable.
        """
        if sheet := sheet_at(path):
            options = replace(options, delimiter=",", quote='"', encoding="utf-8", multiline=True)
        self.path, self.options = path, options
        self.is_headerless = False
        """Whether its first row is data."""
        self.note: Callable[[str], None] = lambda text: note(f"{path}: {text}")
        self._encoding = "utf-8" if sheet else find_encoding(path, options.encoding, self.note)
        lines = self._sample()
        detected = sheet.header if sheet else _preamble(lines)
        self._skipped = detected if options.skip_lines is None else options.skip_lines
        for remark in sheet.notes if sheet else ():
            self.note(remark)
        above, text = lines[: self._skipped], "\n".join(lines[self._skipped :])
        self.dialect: Dialect = _dialect(text, options, lines[0])
        header = next(records(text, self.dialect), None)
        raw = header.text if header else ""
        self._seen: set[tuple[int, int]] = set()
        """The first line and the size of each block that an earlier reading has examined."""
        self._trims: bool = _is_padded(_encoded(raw), self.dialect) if options.trim is None else options.trim
        text = decoded(_deleted(_encoded(text), self._padding().pattern, self.dialect))
        sample = list(islice(records(text, self.dialect, self._skipped + 1), _SAMPLE_ROWS))
        self.columns: list[str] = [_name(cell or "", raw, self.dialect) for cell in sample[0].fields] if sample else []
        self.header_at = f"{path}:{self._skipped + 1}"
        self._has_rows = len(sample) > 1
        self._is_quoted = raw.startswith('"')
        if first is not None and not _is_header_like(self.columns, first.columns):
            self.columns, self.dialect, self._trims, self._skipped = first.columns, first.dialect, first._trims, 0
            if sample and first._has_rows:  # after a file with only a header, this is what the caller expects
                self.note(f"no header found; it is read with that of {first.path}")
            return
        layout = find_no_header(lines) if find_no_header and options.skip_lines is None else None
        if isinstance(layout, NoHeader):
            self.is_headerless = True
            self.columns, self._skipped = layout.columns, layout.comments
            self.dialect = replace(self.dialect, delimiter=layout.delimiter)
            *names, last = (f"`{name}`" for name in layout.columns if name)
            self.note(
                f"line {layout.comments + 1} is read as data, with the columns {', '.join(names)} and {last}; "
                f"if it is the header, pass {Use('skip_lines', layout.comments)}"
            )
            return
        if not sample:
            raise ArgumentError(f"{path} is empty: its first line names the columns.")
        if fault := sample[0].error or (
            not is_utf8(_encoded(raw)) and f"the header is not UTF-8; pass {Use('encoding')}"
        ):
            raise ArgumentError(f"{path}:{sample[0].line}: {fault}.")
        if first is not None and [c.lower() for c in self.columns] == [c.lower() for c in first.columns]:
            self.columns = first.columns
        self._skipped = sample[0].line + sample[0].text.count("\n")
        if any(map(str.strip, above)):
            self.note(
                f"the header is line {sample[0].line}; the lines above it are skipped ({Use('skip_lines')} sets this)"
            )
        if options.delimiter is None and self.dialect.delimiter != ",":
            self.note(f"the delimiter is {self.dialect.delimiter!r}")
        if options.quote == AUTO and self.dialect.quote == "'":
            self.note("fields are in single quotes")
        if self._trims:
            self.note(self._padding().note)
        self._check_header(raw, {record.line: record.fields for record in sample[1:]}, len(above), layout)

    def _sample(self) -> list[str]:
        """Return the first lines, and detect the line ends."""
        data = b""
        for block in read_blocks(self.path, len, self._encoding, size=_SAMPLE_BYTES):
            data += block.data
            if len(data) > _SAMPLE_BYTES and re.search(rb"[\r\n]", block.data):
                break
        unquoted = re.sub(rb'"[^"]*"?', b"_", data)
        # A CR ends lines if it ends the first one, or if there are whole rows on both sides of it.
        self._has_cr = re.match(rb"[^\r\n]*\r(?!\n)", unquoted) is not None or _has_joined_rows(unquoted)
        if self._has_cr:
            self.note("lines end with a carriage return (CR)")
        return re.split(r"\r\n?|\n" if self._has_cr else "\n", decoded(data))

    def _check_header(self, raw: str, rows: dict[int, list[str | None]], above: int, advice: str | None) -> None:
        """Refuse or note a header that seems to be a title, a row of data, or split at the wrong character."""
        columns, is_plain = self.columns, not is_annotated(self.columns)
        if len(columns) == 1 and not split_workbook(self.path):
            texts = [row[0] or "" for row in rows.values() if row]
            for mark in _DELIMITERS + " ":
                if mark in raw or (is_plain and mark != " " and texts and all(mark in text for text in texts)):
                    self.note(f"read as one column; if {mark!r} separates columns, pass it as {Use('delimiter')}")
                    if (
                        mark not in raw
                        and len({text.count(mark) for text in texts}) == 1
                        and not self.options.delimiter
                    ):
                        rows = {line: [*(row[0] or "").split(mark)] for line, row in rows.items() if row}
        if not is_plain or self.options.skip_lines is not None:
            return
        if _may_be_data(columns, list(rows.values()), self.dialect.delimiter == ";"):
            raise ArgumentError(
                f"{self.header_at}: {raw[:80]!r} looks like the rows below it, and not like a header.",
                hint=f"If it is the header, pass {Use('skip_lines', above)}. Otherwise "
                f"put a header line before it{f'; {advice}' if advice else '.'}",
            )
        if advice:
            self.note(f"the first row is read as the header; {advice}")
        widths = sorted(map(len, rows.values()))
        for line, row in islice(rows.items(), _TITLE_LINES_MAX):
            is_wider = columns[0] and len(row) == widths[len(widths) // 2] >= 2 * sum(map(bool, columns))
            if is_wider and all(cell and not _NUMBER.fullmatch(cell) for cell in row):
                raise ArgumentError(
                    f"{self.path}: {raw[:80]!r} looks like a title, and line {line} like the header.",
                    hint=f"Pass {Use('skip_lines', line - 1)} if so, or else {Use('skip_lines', 0)}.",
                )

    def blocks(self, is_preview: bool = False) -> Iterator[Block]:
        """Yield the blocks below the header. Skipped rows become empty lines, so line numbers stay true."""
        dialect, rules = self.dialect, list(self._rules())
        cut, block_bytes = partial(after_last_record, dialect=dialect), _SAMPLE_BYTES if is_preview else None
        for block in read_blocks(self.path, cut, self._encoding, self._has_cr, block_bytes):
            data, above = block.data, max(0, self._skipped + 1 - block.line)
            if above:
                data = b"".join(data.split(b"\n", above)[above:])
            starts = _line_starts(data)
            for rule in rules:
                if rule.firsts and not any(map(starts.__contains__, _encoded(rule.firsts))):
                    continue
                if re.search(_encoded(rule.clue), b"\n" + data):
                    size, data = len(data), _deleted(data, rule.pattern, dialect)
                    if len(data) < size:
                        self.note(rule.note)
                        starts = _line_starts(data)
            is_new = (block.line, len(data)) not in self._seen
            self._seen.add((block.line, len(data)))
            if is_new and self.options.trim is None and not self._trims and _is_padded(data, dialect):
                self.note(f"some values begin or end with spaces, which texts keep; {Use('trim', True)} removes them")
            yield replace(block, data=data, line=block.line + above)

    def _padding(self) -> _Rule:
        start, end = _edges(self.dialect)
        space = "[" + " \t".replace(self.dialect.delimiter, "") + "]"
        pattern = f"{start}{space}++({_quoted(self.dialect)})?|(?<!{space}){space}++{end}"
        return _Rule(
            space, pattern, f"spaces around names and values are removed ({Use('trim', False)} keeps those of values)"
        )

    def _rules(self) -> Iterator[_Rule]:
        def line(firsts: str, pattern: str, note: str) -> _Rule:
            """Match whole lines. Naming their possible first characters lets the clue reject most lines at once."""
            return _Rule(
                rf"\n[{re.escape(firsts)}](?<=(?=(?:{pattern})\r?(?![^\n])).)",
                rf"(?<![^\n])(?:{pattern})(?=\r?(?![^\n]))",
                note,
                firsts,
            )

        start, end = _edges(self.dialect)
        delimiter, columns = re.escape(self.dialect.delimiter), self.columns
        if self._trims:
            yield self._padding()
        for null in (*self.options.nulls, *([""] if is_apoc(columns) else [])):
            text = f'"{re.escape(null)}"' + (f"|{re.escape(null)}" if null else "")
            yield _Rule(text, f"{start}(?:{text}){end}", f"{null!r} is read as a missing value")
        quoted = '|""' if self._is_quoted and len(columns) > 1 else ""
        yield line(
            self.dialect.delimiter + ' \t\x1a"`', rf"(?:[{delimiter} \t\x1a]{quoted})++|```", "empty rows are skipped"
        )
        # A row may equal a header such as `word` or `a,b` by chance.
        if is_annotated(columns) or (len(columns) > 1 and max(map(len, columns)) > 1):
            names = delimiter.join(f"""[ "']*{re.escape(name)}[ "']*""" for name in columns)
            yield line(
                "\ufeff \"'" + (columns[0][:1] or self.dialect.delimiter),
                f"(?:\ufeff)?{names}",
                "rows that repeat the header are skipped",
            )


def decoded(data: bytes) -> str:
    """Decode UTF-8, keeping invalid bytes as surrogates."""
    return data.decode("utf-8", "surrogateescape")


def _encoded(text: str) -> bytes:
    return text.encode("utf-8", "surrogateescape")


def is_utf8(data: bytes) -> bool:
    """Return whether the bytes are valid UTF-8."""
    return data.isascii() or data.decode("utf-8", "ignore").encode() == data


def _line_starts(data: bytes) -> bytes:
    """Return the first byte of each line."""
    raw = np.frombuffer(data, np.uint8)
    return data[:1] + raw[1:].compress(raw[:-1] == 10).tobytes()


def _edges(dialect: Dialect) -> tuple[str, str]:
    """Return the patterns for the start and the end of a field."""
    delimiter = re.escape(dialect.delimiter)
    return rf"(?<![^\n{delimiter}])", rf"(?![^\r\n{delimiter}])"


def _quoted(dialect: Dialect) -> str:
    quote = re.escape(dialect.quote or "")
    return f"(?:{quote}[^{quote}]*+{quote})++" if quote else "(?!)"


def _deleted(data: bytes, pattern: str, dialect: Dialect) -> bytes:
    """Delete the matches of a pattern outside quoted fields, keeping what its groups capture."""
    pieces = re.split(_encoded(f"{pattern}|{_edges(dialect)[0]}({_quoted(dialect)})"), data)
    return b"".join(filter(None, pieces))


def _is_padded(data: bytes, dialect: Dialect) -> bool:
    """Return whether a field begins or ends with a space outside quotes."""
    if dialect.delimiter == " " or b" " not in data:
        return False
    raw = np.frombuffer(b"\n%b\n" % data, np.uint8)
    is_edge = is_in(np.arange(256), (10, 13, ord(dialect.delimiter)))
    spaces = np.flatnonzero(raw == 32)
    spaces = spaces.compress(is_edge.take(raw.take(spaces - 1)) | is_edge.take(raw.take(spaces + 1)))
    if dialect.quote and len(spaces):
        spaces = spaces[np.searchsorted(np.flatnonzero(raw == ord(dialect.quote)), spaces) % 2 == 0]
    return bool(len(spaces))


def _may_be_data(header: Sequence[str], rows: Sequence[Sequence[str | None]], is_european: bool) -> bool:
    """Return whether a header has a number or date above every column of those. Years may head a wide table."""

    def are_values(texts: Sequence[str | None]) -> bool:
        guess = Guess(is_european, True, "day-first")
        guess.see(texts)
        return guess.column_type.name not in ("string", "boolean")

    if not any(map(_HAS_DIGIT, header)):
        return False
    columns = [[row[place] for row in rows if place < len(row)] for place in range(len(header))]
    # A missing value speaks for neither. An empty first cell is how pandas heads its index.
    places = (place for place, name in enumerate(header) if name not in NULL_MARKERS and (name or not place))
    typed = [place for place in places if are_values(columns[place])]
    if not typed or not all(are_values([header[place]]) for place in typed):
        return False
    if not all(_YEAR.fullmatch(header[place]) for place in typed):
        return True
    steps = {int(header[later]) - int(header[earlier]) for earlier, later in pairwise(typed)}
    are_years_below = all(_YEAR.fullmatch(cell) for place in typed for cell in columns[place] if cell)
    is_ordered = min(steps, default=1) > 0 or max(steps) < 0
    return not (steps in ({1}, {-1}) or (is_ordered and not are_years_below))


def _has_joined_rows(data: bytes) -> bool:
    """Return whether a carriage return stands between two texts with as many delimiters as the header."""
    header, *lines = data.split(b"\n")
    mark = max(_DELIMITERS.encode(), key=header.count)
    return mark in header and any(
        [p.count(mark) for p in line.split(b"\r")].count(header.count(mark)) > 1 for line in lines
    )


def _name(cell: str, header: str, dialect: Dialect) -> str:
    """Remove stray spaces from a column name. A quoted name with a type, as exports write it, is exact."""
    if is_annotated([cell]) and dialect.quote and header.startswith(dialect.quote):
        return cell
    tight = re.sub(r"\s*:\s*(?=[^:]*$)", ":", cell)
    return (tight if is_annotated([tight]) else cell).strip().lstrip("\ufeff")


def _is_header_like(cells: list[str], header: list[str]) -> bool:
    """Return whether a line has at least half of a header's names, and so is no row of data."""
    found, known = ({name.lower() for name in names if name} for names in (cells, header))
    shared = found & known
    return found == known or (
        2 * len(shared) >= len(known)
        and any(len(name) > 1 for name in shared)
        and not any(map(_NUMBER.fullmatch, found - known))
    )


def _preamble(lines: list[str]) -> int:
    """Count the lines above the header: Excel's ``sep=``, comments, and titles that end with an empty row."""

    def cells(line: str) -> list[str]:
        line = re.sub(r'"[^"]*"', lambda found: re.sub(f'["{_DELIMITERS}]', "", found[0]), line)
        return max(([c for c in line.split(mark) if c.strip(_DELIMITERS + " \r")] for mark in _DELIMITERS), key=len)

    rows = [cells(line) for line in lines[:_SAMPLE_ROWS]]
    width = next((len(row) for row in rows if row and not row[0].startswith("#")), 0)
    start = 0
    for row in rows:
        is_comment = row and row[0].startswith("#") and 2 * len(row) <= width and not is_annotated(row)
        if row and not is_comment and not row[0].startswith(("sep=", "```")):
            break
        start += 1
    for i in range(start + 1, min(len(rows), start + _TITLE_LINES_MAX)):
        if is_annotated(rows[i - 1]):
            break
        stands_out = not rows[i - 1] and len(rows[i]) >= 2 * max(map(len, rows[start:i]))
        if (stands_out or any(re.search(r":(START_)?ID\b", cell) for cell in rows[i])) and not any(
            map(_NUMBER.fullmatch, rows[i])
        ):
            return i
    return start


def _dialect(text: str, options: CsvOptions, first_line: str) -> Dialect:
    """Choose the delimiter that splits the header and gives the most rows its width."""
    quote = options.quote
    if quote == AUTO:
        quote = "'" if re.match(rf"'[^'\n]*'(?:[{_DELIMITERS}] ?'[^'\n]*')*\r?\n", text) else '"'

    tight = re.sub(r' +(?=")|(?<=") +', "", text) if ' "' in text or '" ' in text else text

    def fit(dialect: Dialect) -> tuple[int, int]:
        widths = [len(record.fields) for record in islice(records(tight, dialect), _SAMPLE_ROWS)]
        return (widths.count(widths[0]), widths[0]) if widths and widths[0] > 1 else (0, 0)

    declared = re.match(r'"?sep=([\t -~])', first_line)
    marks = options.delimiter or (declared[1] if declared else _DELIMITERS)
    return max((Dialect(mark, quote, options.multiline is not False) for mark in marks if mark != quote), key=fit)
