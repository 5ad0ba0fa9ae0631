"""Read CSV files and the sheets of workbooks, one batch for each block of records.

If pyarrow is installed, it parses blocks that follow RFC 4180 and contain only valid values, without per-row Python
calls. All other blocks go through ``records``, which gives the same result for valid input and reports the line and
column of each error.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from functools import cached_property
from typing import TYPE_CHECKING, Any

import numpy as np

from memoradb.core.columnar.columns import lift
from memoradb.core.errors import MemoraDBError
from memoradb.core.text.csv_records import Dialect, Record, is_plain, records
from memoradb.core.text.text_files import not_utf8
from memoradb.core.values import Value

from ...files.text_blocks import Block, size_of
from ...hints import Use
from ...values.annotations import is_annotated
from ...values.bad_row import BadRow
from ...values.choices import Choice, choice_of
from ...values.column_types import ColumnType, why_unparsable
from ...values.ids import Keys
from ...values.options import ValueOptions
from ...values.type_guesses import Guess, guessed_note, marks_note
from ..counters import Numbered, counts_rows
from ..table import WHOLE, Batch, Expectation, Form, Reader, Scan, Selection, SharingTable, Table, Wanted
from .layout import CsvFile, decoded, is_utf8
from .options import CsvOptions
from .totals import ends_with_sums, named_total

if TYPE_CHECKING:
    from .arrow_blocks import ArrowBlocks


class CsvReader(Reader):
    """Opens CSV files. One without a header takes that of the first file of its group."""

    types_ids = True

    def __init__(self, options: CsvOptions) -> None:
        options.check()
        super().__init__(options)
        self._options = options

    def open(self, files: Sequence[Any], expectation: Expectation) -> list[Table]:
        first = CsvFile(files[0], self._options, self.note, None, expectation.find_no_header)
        others = [CsvFile(path, self._options, self.note, first) for path in files[1:]]
        tables = [CsvTable(file, first, self.note) for file in (first, *others)]
        is_counted = not first.columns[0] and counts_rows(map(_first_column, tables))
        for table in tables:
            table.name_columns(first, is_counted)
        return [*tables]

    @property
    def remaining_options(self) -> ValueOptions:
        """Types are inferred from the texts, which is faster than converting parsed rows."""
        options = self.options
        return ValueOptions(vectors=options.vectors, id_type=options.id_type, id_property=options.id_property)

    def infer_types(self, readings: Sequence[tuple[Table, Selection]], kind: str = "") -> list[Selection]:
        """Read the files, and give each untyped column the type that fits all its values."""
        guesses: dict[str, Guess] = {}
        for table, selection in readings:
            assert isinstance(table, CsvTable)
            settings = table.file.dialect.delimiter == ";", bool(self.options.guess_types), self.options.dates
            examined = {place: selection[place].name for place in self._examined(selection)}
            table.show_texts({place: guesses.setdefault(name, Guess(*settings)) for place, name in examined.items()})
        types: dict[str, str] = {}
        selections: list[Selection] = []
        for _, selection in readings:
            typed = dict(selection)
            for place in self._examined(selection):
                wanted = selection[place]
                if type := self._inferred(wanted, guesses[wanted.name]):
                    if self._is_guessed(wanted):
                        type = self.types.choose(kind, wanted.name, guesses[wanted.name], type)
                    types[wanted.name] = type.name or "string"
                    typed[place] = replace(wanted, type=type)
            selections.append(typed)
        self._note_types(readings, kind, types, guesses)
        return selections

    def _note_types(
        self, readings: Sequence[tuple[Table, Selection]], kind: str, types: dict[str, str], guesses: dict[str, Guess]
    ) -> None:
        first = readings[0][0]
        assert isinstance(first, CsvTable)
        if types:
            is_guessing = any(self._is_guessed(wanted) for _, selection in readings for wanted in selection.values())
            first.file.note(guessed_note(types) + (f" ({Use('guess_types', False)} keeps text)" if is_guessing else ""))
        for name, type in types.items():
            if type != "string" and guesses[name].marks:
                first.file.note(marks_note(name, guesses[name].marks))
            is_guessed = type == guesses[name].column_type.name or not self.types.is_recorded(kind, name)
            if is_guessed and (remark := guesses[name].remark(name, type != "string")):
                first.file.note(f"`{name}` {remark}")

    def _is_scalar(self, wanted: Wanted) -> bool:
        is_value = wanted.form in (Form.VALUES, Form.TREES)
        return is_value and not wanted.type.is_list and wanted.name not in self.options.vectors

    def _is_guessed(self, wanted: Wanted) -> bool:
        is_wanted = wanted.is_plain if self.options.guess_types is None else self.options.guess_types
        return is_wanted and wanted.type.name is None and self._is_scalar(wanted)

    def _examined(self, selection: Selection) -> list[int]:
        """Return the columns whose type is guessed, and then those in which ``dates`` may find dates like 3/4/2025."""
        places = [place for place, wanted in selection.items() if self._is_guessed(wanted)]
        for place, wanted in selection.items() if self.options.dates else ():
            if place not in places and self._is_scalar(wanted) and wanted.type.name in (None, "date", "localdatetime"):
                places.append(place)
        return places

    def _inferred(self, wanted: Wanted, guess: Guess) -> ColumnType | None:
        """Return a column's type, or None if it keeps the one that it has."""
        if not self._is_guessed(wanted) and (wanted.is_compared or not guess.has_ordered_dates):
            return None
        spelling = None if wanted.is_compared else guess.spelling
        name = spelling.type if spelling else guess.type or "string"
        if wanted.type.name not in (None, name):
            return None
        if wanted.is_compared and (guess.marks or name not in ("long", "date")):  # an id must keep its spelling
            name = "string"
        return replace(
            wanted.type, name=name, spelling=spelling, marks=frozenset() if name == "string" else guess.marks
        )


class CsvTable(SharingTable):
    """One file or sheet."""

    has_annotations = True

    def __init__(self, file: CsvFile, first: CsvFile, note: Callable[[str], None]) -> None:
        self.file = file
        self._regular: dict[tuple[int, int], bool] = {}
        """By its first line and its size, whether a block is regular. A table is read several times."""
        self.note = note
        self.where = first.path
        self.at = file.header_at
        self.size = size_of(file.path)
        self.has_header_line = not first.is_headerless
        self.columns = [name or f"column_{number}" for number, name in enumerate(file.columns, 1)]

    def name_columns(self, first: CsvFile, is_counted: bool) -> None:
        """Say what becomes of the columns without a name. The first is left out if it ``is_counted``."""
        for place, name in enumerate(self.file.columns):
            if not name and not place and is_counted:
                self.row_numbers = (0,)
                first.note("column 1 has no name and counts the rows, so it is left out")
            elif not name:
                first.note(f"column {place + 1} has no name; any values in it are stored as `{self.columns[place]}`")

    def read_together(self, selections: Sequence[Selection], scan: Scan = WHOLE) -> Iterator[tuple[int, Batch]]:
        return self._parsed(self._blocks(scan.is_preview), selections, scan)

    def _parsed(
        self, blocks: Iterable[Block], selections: Sequence[Selection], scan: Scan
    ) -> Iterator[tuple[int, Batch]]:
        parsers = [_BlockParser(self.file, selection) for selection in selections]
        for block in blocks:
            is_regular = self._is_regular(block)
            for number, parser in enumerate(parsers):
                batch = parser.with_arrow(block, scan.sample_rows) if is_regular else None
                yield number, batch or parser.record_by_record(block)

    def _blocks(self, is_preview: bool = False) -> Iterator[Block]:
        """Yield the file's blocks, without a last row that is the total of the others."""
        for block in self.file.blocks(is_preview):
            total = named_total(block, self.file.dialect)
            if total and self._total and total.line == self._total.line:
                block = replace(block, data=block.data[: block.data.rstrip().rfind(b"\n") + 1])
            yield block

    @cached_property
    def _total(self) -> Record | None:
        """The last row, if it is named a total and has the sums of the others. Finding out takes three readings."""
        last = deque((block for block in self.file.blocks() if block.data.strip()), maxlen=1)[0]
        total = named_total(last, self.file.dialect)
        if total is None or len(total.fields) > len(self.columns) or is_annotated(self.columns):
            return None
        _, *filled = (place for place, cell in enumerate(total.fields) if cell and cell.strip())
        guesses = {place: Guess(self.file.dialect.delimiter == ";", True, None) for place in filled}
        self.show_texts(guesses, self.file.blocks())
        types = {place: guess.column_type for place, guess in guesses.items()}
        if filled and all(type.name in ("long", "double") for type in types.values()):
            selection = {place: Wanted(Form.VALUES, self.columns[place], type) for place, type in types.items()}
            if ends_with_sums(batch for _, batch in self._parsed(self.file.blocks(), [selection], WHOLE)):
                self.file.note(f"the last row is the total of the others, so it is left out: {total.text[:80]!r}")
                return total
        self.file.note(f"the last row is read as data, since it does not equal the sums: {total.text[:80]!r}")
        return None

    def show_texts(self, guesses: dict[int, Guess], blocks: Iterator[Block] | None = None) -> None:
        """Show each guess the texts of its column, until all have settled on text."""
        unread = blocks or self._blocks()
        while guesses and (block := next(unread, None)):
            parser = _BlockParser(self.file, {place: Wanted(Form.VALUES, self.columns[place]) for place in guesses})
            if self._is_regular(block) and parser.arrow and (texts := parser.arrow.texts(block.data)):
                for place, guess in guesses.items():
                    guess.see_many(texts[place])
            else:
                columns = parser.record_by_record(block).values
                for place, guess in guesses.items():
                    guess.see(columns.pop(place).values())
            guesses = {place: guess for place, guess in guesses.items() if not guess.is_text}

    def _is_regular(self, block: Block) -> bool:
        """Return whether a block follows RFC 4180, and note fields that span lines."""
        key = block.line, len(block.data)
        if key not in self._regular:
            self._regular[key] = is_plain(block.data, replace(self.file.dialect, multiline=False))
            if not self._regular[key] and is_plain(block.data, self.file.dialect):
                self._regular[key] = True
                _note_multiline(self.file)
        return self._regular[key]


def _first_column(table: CsvTable) -> Iterator[Numbered]:
    for batch in table.read({0: Wanted(Form.IDS, table.columns[0])}):
        numbers = batch.ids[0].numbers if batch.count else np.zeros(0, np.int64)
        yield Numbered(numbers, batch.count + len(batch.malformed), batch.positions)


class _BlockParser:
    """Parses the selected columns of a file's blocks."""

    def __init__(self, file: CsvFile, selection: Selection) -> None:
        self._file = file
        self._selection = dict(sorted(selection.items()))
        delimiter = file.options.array_delimiter
        self._parsers = {
            place: wanted.type.parser(delimiter)
            for place, wanted in selection.items()
            if wanted.form in (Form.VALUES, Form.TREES)
        }
        self.arrow = arrow_blocks(self._selection, len(file.columns), file.dialect, delimiter)

    def with_arrow(self, block: Block, sample_rows: int | None) -> Batch | None:
        """Parse a regular block with pyarrow. Return None if that is missing, or gives up."""
        found = self.arrow.columns(block.data, sample_rows) if self.arrow else None
        if found is None:
            return None
        values, ids, texts, count = found
        names = {place: self._names(place, options, codes) for place, (options, codes) in texts.items()}
        return Batch(count, _Lines(block, self._file.dialect), block.bytes, values, ids, names)

    def _names(self, place: int, texts: Sequence[str | None], codes: Any) -> Choice:
        """Split each distinct text of a column into names."""
        if separator := self._selection[place].separator:
            return Choice([tuple(filter(None, (text or "").split(separator))) for text in texts], codes)
        return Choice([(text,) if text else () for text in texts], codes)

    def record_by_record(self, block: Block) -> Batch:
        """Parse any block, and collect every bad row."""
        kept: list[Record] = []

        def describe(row: int, reason: str) -> BadRow:
            return BadRow(block.file, kept[row].line, reason, kept[row].text)

        batch = Batch(0, describe, block.bytes)
        columns: dict[int, list[Any]] = {place: [] for place in self._selection}
        positions: list[int] = []
        is_all_utf8 = is_utf8(block.data)
        whole = decoded(block.data)
        for position, record in enumerate(records(whole, self._file.dialect, block.line)):
            if not record.error and (record.end < len(whole) or whole.endswith("\n")):  # or the file may be cut off
                self._complete(record)
            if "\n" in record.text:
                _note_multiline(self._file)
            if fault := self._fault_of(record, is_all_utf8):
                batch.malformed.append(BadRow(block.file, record.line, fault, record.text))
            elif isinstance(row := self._parsed(record), str):
                batch.unparsable.append(BadRow(block.file, record.line, row, record.text))
            else:
                kept.append(record)
                positions.append(position)
                for column, value in zip(columns.values(), row, strict=True):
                    column.append(value)
        batch.count = len(kept)
        batch.positions = np.array(positions, np.int64)
        for place, cells in columns.items():
            form = self._selection[place].form
            if form is Form.IDS:
                batch.ids[place] = Keys.of_texts(cells)
            elif form is Form.NAMES:
                distinct = choice_of([(text,) for text in cells])
                batch.names[place] = self._names(place, [text for (text,) in distinct.options], distinct.codes)
            else:
                batch.values[place] = lift(cells)
        return batch

    def _complete(self, record: Record) -> None:
        """Give a short row its missing values. Where no field may span lines, it may be the rest of one that does."""
        lacking = len(self._file.columns) - len(record.fields)
        if lacking > 0 and self._file.dialect.multiline:
            self._file.note("some rows have fewer fields than the header; the others are missing values")
            record.fields.extend([None] * lacking)

    def _fault_of(self, record: Record, is_all_utf8: bool) -> str | None:
        """Return why a record is no row of this file."""
        if record.error and '\\"' in record.text:
            return f'{record.error}; write a quote inside a field as "", not with a backslash'
        if record.error:
            return record.error
        if not is_all_utf8 and not is_utf8(raw := record.text.encode("utf-8", "surrogateescape")):
            return f"the row is {not_utf8(raw)}; {Use('encoding')} names another encoding"
        if len(record.fields) != len(self._file.columns):
            return f"{len(record.fields)} fields where the header has {len(self._file.columns)}"
        return None

    def _parsed(self, record: Record) -> list[Value] | str:
        """Return the selected cells of a record, or why one of them cannot be parsed."""
        row: list[Value] = []
        for place, wanted in self._selection.items():
            text = record.fields[place]
            parser = self._parsers.get(place)
            try:
                row.append(text if parser is None or text is None else parser(text))
            except (MemoraDBError, ValueError) as problem:
                return f"column {place + 1}, `{wanted.name}`: {why_unparsable(problem)}"
        return row


def _note_multiline(file: CsvFile) -> None:
    file.note(f"some quoted fields span lines ({Use('multiline_fields', False)} makes them bad rows)")


def arrow_blocks(selection: Selection, width: int, dialect: Dialect, array_delimiter: str) -> ArrowBlocks | None:
    """Return the fast parser of blocks, or None if pyarrow is not installed."""
    try:
        from .arrow_blocks import ArrowBlocks
    except ImportError:
        return None
    return ArrowBlocks(selection, width, dialect, array_delimiter)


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
