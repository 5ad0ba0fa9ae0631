"""Read CSV files as an import source, one part per block of records.

If pyarrow is installed, it parses blocks that follow RFC 4180 and contain only valid values, without per-row Python
calls. All other blocks go through ``records``, which gives the same result for valid input and reports the line and
column of each error.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import cached_property, partial
from typing import TYPE_CHECKING, Final

from memoradb.core.columns import Column, IntArray, lift
from memoradb.core.csv_records import Dialect, Record, is_plain, records
from memoradb.core.errors import MemoraDBError
from memoradb.core.text_files import not_utf8
from memoradb.core.values import Value

from ... import hints as wording
from ...files import blocks
from ...files.blocks import Block, size_of
from ...files.identity import file_identity
from ...loading.bad_rows import BadRow
from ...mapping.header import ID_ROLES, IGNORED, NO_MAPPING, Field, Header, Role, parse_headers, reader_of
from ...mapping.mapper import Assembly
from ...mapping.rows import NodeRows, RelationshipRows, choice_of
from ...planning.endpoint_names import names_edges
from ...planning.headerless import PREDICATE, Headerless
from ...planning.links import NO_LINKS, Links, type_for
from ...sources.tables import LinkedSource
from ...values.ids import Keys
from ...values.type_guesses import Guess, guessed_note
from .layout import CsvFile, decoded, is_utf8
from .options import CsvOptions

if TYPE_CHECKING:
    from .arrow_blocks import ArrowBlocks

_MULTILINE: Final = "some quoted fields span lines (--no-multiline-fields makes them bad rows)"


@dataclass(frozen=True)
class CsvGroup:
    """The files of one table. ``names`` holds the labels or type common to all rows."""

    files: Sequence[str]
    names: tuple[str, ...]
    relationships: bool
    options: CsvOptions
    has_header_line: bool | None = None
    """None unless a plan says it."""

    def headers(self, links: Links, note: Callable[[str], None]) -> Iterator[Header]:
        """Examine each file and yield its headers."""
        first = CsvFile(self.files[0], self.options, note, None, partial(self._is_edge_list, links, note))
        for file in (first, *(CsvFile(path, self.options, note, first) for path in self.files[1:])):
            columns = [name or f"column_{i}" for i, name in enumerate(file.columns, 1)]
            for header in parse_headers(
                file, first.path, columns, self.names, self.relationships, note, file.header_at
            ):
                header.files, header.has_header_line = self.files, not first.is_headerless
                for i, name in enumerate(file.columns):
                    if not name and not i and first.has_row_numbers:
                        header.fields[0] = IGNORED
                        first.note("column 1 has no name and holds row numbers, so it is left out")
                    elif not name:
                        first.note(f"column {i + 1} has no name; any values in it are stored as `{columns[i]}`")
                yield header

    def _is_edge_list(self, links: Links, note: Callable[[str], None], edges: Headerless) -> bool:
        """Decide whether a first row that seems to be an edge is one, or name the option that says so."""
        if self.has_header_line is not None:
            return not self.has_header_line
        path = self.files[0]
        named = {end.rpartition("=")[2].partition(":")[0] for end in (*links.sources, *links.targets)}
        positions = {str(number) for number, name in enumerate(edges.columns, 1) if name}
        if named.issuperset(edges.first_row[:2]) or named - {"source", "target", *positions}:  # they refer to a header
            return False
        if edges.is_doubtful:  # a header comes first, unless it would leave the relationships without a type
            return self.relationships and not self.names and not named
        if path not in links.undecided:
            return self.relationships
        if (edges.is_typical and len(links.undecided) == 1) or names_edges(os.path.basename(path)):
            return True
        if len(links.undecided) > 1 or not edges.is_complete:  # as relationships, some rows could be left out
            way = "put a header line before it"
        elif PREDICATE in edges.columns:
            way = f"add {wording.option('relationships', path)}"
        else:
            way = f"add {wording.option('relationships', f'{type_for(self.names[0])}={path}')}"
        note(f"{path}: the first row is read as the header; if the file is an edge list without one, {way}")
        return False


def _guess_types(headers: Sequence[Header]) -> None:
    """Read the files of one table, and give its untyped columns the types that fit all their values."""
    guesses: dict[str, Guess] = {}
    options, is_guessing = headers[0].origin.options, any(map(_guessed_columns, headers))
    places = {header: _guessed_columns(header) + _date_columns(header) for header in headers}
    for header, columns in places.items():
        settings = header.origin.dialect.delimiter == ";", bool(options.guess_types), options.dates
        undecided = {i: guesses.setdefault(header.fields[i].name, Guess(*settings)) for i in columns}
        unread = header.origin.blocks()
        while undecided and (block := next(unread, None)):
            fields = [Field(str(i)) if i in undecided else IGNORED for i in range(len(header.fields))]
            _BlockReader(replace(header, fields=fields, relationships=False, mapping=NO_MAPPING)).guess(
                block, undecided
            )
            undecided = {i: guess for i, guess in undecided.items() if not guess.is_text}
    types: dict[str, str] = {}
    for header, columns in places.items():
        guessed = _guessed_columns(header)
        for i in columns:
            one = header.fields[i]
            if i not in guessed and not (guesses[one.name].has_ordered_dates and not one.is_key):
                continue
            spelling = None if one.is_key else guesses[one.name].spelling
            type = spelling.type if spelling else guesses[one.name].type or "string"
            if one.type not in (None, type):
                continue
            # Ids are compared as text, and only these types keep their spelling.
            types[one.name] = type if not one.is_key or type in ("long", "date") else "string"
            header.fields[i] = replace(one, type=types[one.name], spelling=spelling, is_guessed=one.type is None)
    note = headers[0].origin.note
    if types:
        note(guessed_note(types) + (" (--no-guess-types keeps text)" if is_guessing else ""))
    for name, type in types.items():
        if remark := guesses[name].remark(name, type != "string"):
            note(f"`{name}` {remark}")


def _guessed_columns(header: Header) -> list[int]:
    wanted = header.origin.options.guess_types
    return [i for i, one in _scalars(header) if one.type is None and (one.is_guessed if wanted is None else wanted)]


def _date_columns(header: Header) -> list[int]:
    """Return the other columns in which the option ``dates`` may find dates like 3/4/2025."""
    if not header.origin.options.dates:
        return []
    guessed = _guessed_columns(header)
    return [i for i, one in _scalars(header) if one.type in (None, "date", "localdatetime") and i not in guessed]


def _scalars(header: Header) -> Iterator[tuple[int, Field]]:
    """Yield the properties that are neither lists nor vectors, with their positions."""
    for i, one in enumerate(header.fields):
        if one.role is Role.PROPERTY and not one.array and one.name not in header.origin.options.vectors:
            yield i, one


class _BlockReader:
    """Parses the blocks of a file into parts."""

    def __init__(self, header: Header) -> None:
        self._file: CsvFile = header.origin
        self._fields, self._is_reread, self._sample_rows = header.fields, header.is_reread, header.sample_rows
        self._options = options = self._file.options
        self._dialect = self._file.dialect
        self._assembly = Assembly(header, options.id_type, options.id_property)
        self._ids = [i for i, f in enumerate(self._fields) if f.role in ID_ROLES]
        self._parsers: dict[int, Callable[[str], Value]] = {}
        for i, one in enumerate(self._fields):
            if one.role is Role.PROPERTY:
                self._parsers[i] = reader_of(one, options.array_delimiter)
        self._arrow = arrow_blocks(self._fields, self._dialect, options.array_delimiter)

    def _is_regular(self, block: Block) -> bool:
        """Return whether a block follows RFC 4180, and note fields that span lines."""
        is_regular = is_plain(block.data, replace(self._dialect, multiline=False))
        if not is_regular and (is_regular := is_plain(block.data, self._dialect)):
            self._file.note(_MULTILINE)
        return is_regular

    def guess(self, block: Block, guesses: dict[int, Guess]) -> None:
        """Show each guess the texts of its column in one block."""
        if self._is_regular(block) and self._arrow is not None and (texts := self._arrow.texts(block.data)):
            for i, guess in guesses.items():
                guess.see_many(texts[i])
            return
        columns = self._exactly(block).columns
        for i, guess in guesses.items():
            guess.see(columns.pop(self._fields[i].name).values())

    def part(self, block: Block) -> NodeRows | RelationshipRows:
        """Parse one block, with pyarrow if possible."""
        if self._is_regular(block) and self._arrow is not None:
            found = self._arrow.columns(block.data, self._sample_rows)
            if found is not None:
                columns, keys, texts, count = found
                choices = {i: (self._named(i, options), codes) for i, (options, codes) in texts.items()}
                return self._assembly.rows(count, columns, keys, choices, _Lines(block, self._dialect), block.bytes, [])
        return self._exactly(block)

    def _named(self, column: int, options: Sequence[str | None]) -> list[tuple[str, ...]]:
        """Parse each distinct value of a ``:LABEL`` or ``:TYPE`` column into a tuple of names."""
        if self._fields[column].role is Role.TYPE:
            return [(option,) if option else () for option in options]
        split = self._fields[column].options.get("separator", self._options.array_delimiter)
        return [tuple(filter(None, option.split(split))) if option else () for option in options]

    def _exactly(self, block: Block) -> NodeRows | RelationshipRows:
        """Parse a block record by record, collecting every bad row."""
        fields, width = self._fields, len(self._fields)
        table: list[list[Value]] = [[] for _ in fields]
        kept: list[Record] = []
        places: list[int] = []
        bad: list[BadRow] = []
        whole = is_utf8(block.data)
        for place, record in enumerate(records(decoded(block.data), self._dialect, block.line)):
            error = record.error
            if error is None and not whole and not is_utf8(raw := record.text.encode("utf-8", "surrogateescape")):
                error = f"the row is {not_utf8(raw)}; --encoding names another encoding"
            if error is None and len(record.fields) != width:
                error = f"{len(record.fields)} fields where the header has {width}"
            if error is not None and self._is_reread:
                continue  # reported with the nodes
            if "\n" in record.text:
                self._file.note(_MULTILINE)
            if record.error and '\\"' in record.text:
                error = f'{error}; write a quote inside a field as "", not with a backslash'
            if error is None:
                row: list[Value] = []
                for i, text in enumerate(record.fields):
                    parser = self._parsers.get(i)
                    if parser is None or text is None:
                        row.append(text)
                        continue
                    try:
                        row.append(parser(text))
                    except (MemoraDBError, ValueError) as problem:
                        reason = problem.message if isinstance(problem, MemoraDBError) else str(problem)
                        error = f"column {i + 1}, `{fields[i].name}`: {reason.removesuffix('.')}"
                        break
                else:
                    kept.append(record)
                    places.append(place)
                    for column, value in zip(table, row, strict=True):
                        column.append(value)
            if error is not None:
                bad.append(BadRow(block.file, record.line, error, record.text))
        columns: dict[int, Column] = {i: lift(table[i]) for i in self._parsers}
        keys = {i: Keys.of_texts(table[i]) for i in self._ids}
        texts = {i: table[i] for i, f in enumerate(fields) if f.role in (Role.LABEL, Role.TYPE)}
        choices: dict[int, tuple[list[tuple[str, ...]], IntArray]] = {}
        for i, values in texts.items():
            options, codes = _choice_of_texts(values)
            choices[i] = self._named(i, options), codes

        def describe(row: int, reason: str) -> BadRow:
            return BadRow(block.file, kept[row].line, reason, kept[row].text)

        return self._assembly.rows(len(kept), columns, keys, choices, describe, block.bytes, bad, places)


def arrow_blocks(fields: Sequence[Field], dialect: Dialect, array_delimiter: str) -> ArrowBlocks | None:
    """Return the fast block reader, or None if pyarrow is not installed."""
    try:
        from .arrow_blocks import ArrowBlocks
    except ImportError:
        return None
    return ArrowBlocks(fields, dialect, array_delimiter)


def _choice_of_texts(texts: Sequence[str | None]) -> tuple[list[str | None], IntArray]:
    choice = choice_of([(text,) for text in texts])  # pyright: ignore[reportArgumentType]
    assert choice.codes is not None
    return [option[0] for option in choice.options], choice.codes


class _Lines:
    """Maps a block's rows to their lines. It re-parses the block lazily, up to the row that is reported."""

    def __init__(self, block: Block, dialect: Dialect) -> None:
        self._block = block
        self._dialect = dialect
        self._records: list[Record] = []

    @cached_property
    def _unread(self) -> Iterator[Record]:
        return records(decoded(self._block.data), self._dialect, self._block.line)

    def __call__(self, row: int, reason: str) -> BadRow:
        while len(self._records) <= row:
            self._records.append(next(self._unread))
        record = self._records[row]
        return BadRow(self._block.file, record.line, reason, record.text)


class CsvSource(LinkedSource):
    """The import ``Source`` for groups of CSV files. All headers are validated before anything is loaded."""

    def __init__(self, nodes: Sequence[CsvGroup], relationships: Sequence[CsvGroup], links: Links = NO_LINKS) -> None:
        self._groups = (*nodes, *relationships)
        self._notes: dict[str, None] = {}
        self.files = [file for group in self._groups for file in group.files]
        note = self._notes.setdefault
        options = self._groups[0].options if self._groups else CsvOptions()
        headers = [header for group in self._groups for header in group.headers(links, note)]
        super().__init__(headers, links, note, options, options.guess_types is not False)
        self.bytes = sum(size_of(header.origin.path) for header in self._headers)
        tables: dict[object, list[Header]] = {}
        for header in self._headers:
            tables.setdefault((header.names or header.where, header.relationships), []).append(header)
        for headers in tables.values():
            _guess_types(headers)

    @property
    def notes(self) -> list[str]:
        return list(self._notes)

    def identity(self) -> list[object]:
        parts = [[g.relationships, list(g.names), [file_identity(f) for f in g.files]] for g in self._groups]
        options = [group.options.identity() for group in self._groups[:1]]
        return ["csv", blocks.BLOCK_BYTES, *options, *parts, *self._linking]

    def _parts(self, header: Header) -> Iterator[NodeRows | RelationshipRows]:
        return map(_BlockReader(header).part, header.origin.blocks(header.is_preview))
