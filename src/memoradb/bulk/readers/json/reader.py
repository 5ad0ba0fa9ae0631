"""Read plain JSON objects as the rows of a table. Unlike in CSV, each row may bring columns of its own."""

from __future__ import annotations

import os
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import cached_property, partial
from itertools import chain, compress, islice, repeat
from typing import Any, Final

from memoradb.core.columnar.columns import Column, ListColumn, lift
from memoradb.core.errors import ArgumentError, MemoraDBError
from memoradb.core.values import Value

from ...files.charsets import find_encoding
from ...files.file_groups import split_object
from ...files.foreign import check_record
from ...files.text_blocks import size_of
from ...hints import Use, Word
from ...values.bad_row import BadRow
from ...values.choices import choice_of, names_in_cell
from ...values.columns import key_fault, named
from ...values.flattening import Note, flat_object
from ...values.ids import Keys
from ...values.options import ValueOptions
from ...values.type_guesses import NULL_MARKERS, Guess, marks_note, see_null
from ..table import PREVIEW_ROWS, WHOLE, Batch, Expectation, Form, Reader, Scan, Selection, SharingTable, Table
from .files import Records, read_records, read_tables
from .records import BadRecord, Record, bad_row, column_runs, parsed, properties_of, rejected

_NESTED: Final = frozenset((dict, list))
_EPOCH_MS: Final = range(10**11, 4 * 10**12)
"""The years 1973 to 2096 as pandas writes them."""
_COLUMNS_MAX: Final = 1_000
"""Columns that a header lists. The others are stored too, but cannot be keys or ends."""
_MEMBERS_MAX: Final = 100
"""Members of the first record that are examined for dates and money."""
_NOTES_MAX: Final = 100
"""Maximum notes on the files of an import; every record could otherwise add some."""


class JsonReader(Reader):
    """Opens files of JSON records, and the arrays in a file that is one object, such as ``shop.json/orders``."""

    has_header = False

    def __init__(self, options: ValueOptions) -> None:
        super().__init__(options)
        self.is_examined = True
        """Whether a table lists the columns of all its rows, which takes a reading, or only those of the first."""
        self.arrays: dict[str, dict[str, list[Records]]] = {}
        """The records of the files that are sets of tables."""
        self._tables: dict[tuple[str, bool], JsonTable] = {}

    def open(self, files: Sequence[Any], expectation: Expectation) -> list[Table]:
        return [self.table(path, is_named=True) for path in files]

    def files_behind(self, given: Sequence[Any]) -> list[str]:
        return list(dict.fromkeys((split_object(path) or (path,))[0] for path in given))

    def table(self, path: str, is_named: bool) -> JsonTable:
        """Open one table. It ``is_named`` if the user has said what its rows are."""
        if (path, is_named) not in self._tables:
            self._tables[path, is_named] = self._open(path, is_named)
        return self._tables[path, is_named]

    def _open(self, path: str, is_named: bool) -> JsonTable:
        if member := split_object(path):
            return self.array(*member, is_named)
        records = partial(read_records, path, self.encoding_of(path), False, partial(self.note_on, path))
        return JsonTable(self, path, path, size_of(path), records, is_named)

    def array(self, file: str, name: str, is_named: bool) -> JsonTable:
        """Open one of the arrays in a file that is a set of tables."""
        if file not in self.arrays:
            self.arrays[file] = read_tables(file, self.encoding_of(file))
        if (parts := self.arrays[file].get(name)) is None:
            raise ArgumentError(f"{file} has no table `{name}`; it has {named(self.arrays[file])}.")
        return JsonTable(self, file, f"{file}{os.sep}{name}", sum(part.bytes for part in parts), parts.copy, is_named)

    def encoding_of(self, path: str) -> str:
        """Return the encoding in which to read a file."""
        return find_encoding(path, self.options.encoding, partial(self.note_on, path))

    def note_on(self, path: str, text: str) -> None:
        """Add a note on a file or table, unless there are many."""
        if len(self._notes) < _NOTES_MAX:
            self.note(f"{path}: {text}")


@dataclass(slots=True)
class _Objects:
    """The records of one part, as flat objects."""

    lines: list[tuple[int, bytes]]
    """The line and the text of each good record."""
    rows: list[dict[str, Value]]
    bad: list[BadRow]


class JsonTable(SharingTable):
    """The objects of a file, or of an array in it."""

    def __init__(
        self,
        reader: JsonReader,
        file: str,
        where: str,
        size: int,
        records: Callable[[], Iterable[Records]],
        is_named: bool,
    ) -> None:
        self._reader = reader
        self._options = reader.options
        self._records = records
        self._is_named = is_named
        self._note = partial(reader.note_on, where)
        self._begun: list[Iterator[Records]] = []
        """The reading that the preview began, until the next one continues it."""
        self.file = file
        self.note = reader.note
        self.where = self.at = where
        self.size = size

    @cached_property
    def columns(self) -> list[str]:  # pyright: ignore[reportIncompatibleVariableOverride] - it takes a reading
        """The members that can be selected. All others are ``Batch.unlisted``."""
        if self._is_named and not self._reader.is_examined:
            return []
        found: dict[str, None] = {}
        for part in self._checked() if self._reader.is_examined else self._preview:
            # What is flattened is told when the rows are stored, since a plan may leave it out.
            found |= dict.fromkeys(chain.from_iterable(self._flatten(parsed(part), lambda _: None).rows))
        return list(islice((name for name in found if key_fault(name) is None), _COLUMNS_MAX))

    def read_together(self, selections: Sequence[Selection], scan: Scan = WHOLE) -> Iterator[tuple[int, Batch]]:
        for part in self._preview if scan.is_preview else self._checked():
            records = parsed(part) if len(selections) == 1 else list(parsed(part))
            for number, selection in enumerate(selections):
                objects = self._flatten(records, self._note, self._unflattened(selection))
                for batch in self._batches(objects, selection, part.bytes):
                    yield number, batch

    def _unflattened(self, selection: Selection) -> set[str]:
        """Return the members that stay nested, because they are wanted like that or not at all."""
        flat = {self.columns[place] for place, wanted in selection.items() if wanted.form in (Form.VALUES, Form.NAMES)}
        return set(self.columns) - flat

    def _batches(self, objects: _Objects, selection: Selection, size: int) -> Iterator[Batch]:
        listed = set(self.columns)
        for first, stop, found in column_runs(objects.rows, 0, len(objects.rows)):
            describe = partial(bad_row, self.file, objects.lines[first:stop])
            batch = Batch(stop - first, describe, size if stop == len(objects.rows) else 0)
            batch.malformed = [] if first else objects.bad
            batch.unlisted = {
                name: self._without_marks(name, column) for name, column in found.items() if name not in listed
            }
            for place, wanted in selection.items():
                column = found.get(self.columns[place])
                if column is None and wanted.form is Form.VALUES:
                    continue  # no object of this part has the member
                column = lift([None] * batch.count) if column is None else column
                if wanted.form is Form.IDS:
                    batch.ids[place] = _keys(column)
                elif wanted.form is Form.NAMES:
                    batch.names[place] = choice_of([names_in_cell(cell, wanted.separator) for cell in column.values()])
                else:
                    batch.values[place] = (
                        column if wanted.is_compared else self._without_marks(self.columns[place], column)
                    )
            yield batch

    def _without_marks(self, name: str, column: Column) -> Column:
        """Make missing values of marks such as NA, in a member whose other values are all numbers."""
        if not isinstance(column, ListColumn) or self._options.guess_types is False:
            return column
        texts = compress(column.items, map(isinstance, column.items, repeat(str)))
        if next(texts, None) not in NULL_MARKERS or name not in self._numeric:
            return column
        self._note(marks_note(name, NULL_MARKERS.intersection(column.items)))
        return lift([None if type(value) is str else value for value in column.items])

    @cached_property
    def _numeric(self) -> set[str]:
        """The members that have numbers, and nothing else but marks. Only a table with a mark is read for this."""
        numeric: set[str] = set()
        others: set[str] = set()
        for part in self._records():
            for row in self._flatten(parsed(part), lambda _: None).rows:
                for name, value in row.items():
                    if value is not None and not (type(value) is str and value in NULL_MARKERS):
                        (numeric if type(value) in (int, float) else others).add(name)
        return numeric - others

    @cached_property
    def _preview(self) -> list[Records]:
        """The first records, as at most one part."""
        rest = iter(self._records())
        first = list(islice(rest, 1))
        self._begun.append(chain(iter(first), rest))  # an iterator releases the part once it is read
        return [replace(part, texts=part.texts[:PREVIEW_ROWS], lines=part.lines[:PREVIEW_ROWS]) for part in first]

    def _checked(self) -> Iterator[Records]:
        """Yield the records, after a look at the first."""
        for number, part in enumerate(self._begun.pop() if self._begun else self._records()):
            first = None if number else next((tree for _, _, tree in parsed(part)), None)
            if type(first) is dict and (remark := check_record(self.file, first, self._is_named)):
                self._note(remark)
            if type(first) is dict and (ways := _conversions(first, self._options)):
                self._note(f"JSON has no dates or money, so these values stay as written: {'; '.join(ways)}")
            if not number:
                records = [tree for _, _, tree in islice(parsed(part), PREVIEW_ROWS) if type(tree) is dict]
                for remark in _possible_nulls(records, self._options):
                    self._note(remark)
            yield part

    def _flatten(self, records: Iterable[Record], note: Note, nested: Collection[str] = ()) -> _Objects:
        """Flatten each record, apart from its ``nested`` members."""
        objects = _Objects([], [], [])
        for line, raw, tree in records:
            try:
                if isinstance(tree, BadRecord):
                    raise tree
                kept: dict[str, Value] = {}
                if not _NESTED.isdisjoint(map(type, tree.values())):
                    tree = flat_object(tree, note, nested, kept)
                row = properties_of(self._options.cleaned_members(tree))
                objects.rows.append(kept | row if kept else row)
                objects.lines.append((line, raw))
            except (BadRecord, MemoraDBError, RecursionError) as error:
                objects.bad.append(rejected(self.file, line, raw, error))
        return objects


def _keys(column: Column) -> Keys:
    """Return the ids in a column. NaN is a missing id, as in pandas."""
    keys = Keys.of_column(column)
    if keys.items is None or "NaN" not in keys.items:
        return keys
    return Keys.of_column(lift([value if value == value else None for value in column.values()]))


def _possible_nulls(records: list[dict[str, Any]], options: ValueOptions) -> Iterator[str]:
    """Yield a note for each member with a text such as `unknown` among its numbers or dates, as for a column of CSV."""
    for name in islice(dict.fromkeys(chain.from_iterable(records)), _MEMBERS_MAX):
        values = [options.cleaned(record.get(name)) for record in records]
        types = set(map(type, values))
        # ``conversion`` reports the members with only texts when it guesses their types.
        if str not in types or (options.guess_types and types.isdisjoint((int, float))):
            continue
        guess = Guess()
        guess.see(str(value) for value in values if type(value) in (str, int, float))
        if text := guess.possible_null:
            yield f"`{name}` has the text {text[:40]!r}; {see_null()}"


def _conversions(record: dict[str, Any], options: ValueOptions) -> list[str]:
    """Say how to convert each member that looks like a date, money or a percentage, unless an option does it."""
    ways: list[str] = []
    for name, value in islice(record.items(), _MEMBERS_MAX):
        stored = f"n.{name}" if name.isidentifier() else "n.`{}`".format(name.replace("`", "``"))
        if type(value) is int and value in _EPOCH_MS and not value % 1000:
            ways.append(f"for `{name}`, use datetime({{epochMillis: {stored}}})")
        if type(value) is not str or options.guess_types:
            continue
        guess = Guess(dates="day-first")
        guess.see([value])
        if guess.has_ordered_dates:
            if not options.dates:
                ways.append(
                    f"for `{name}`, pass {Use('dates', Word('day-first'))} or {Use('dates', Word('month-first'))}"
                )
        elif guess.spelling:
            ways.append(f"for `{name}`, pass {Use('guess_types', True)}")
        elif "date" in (guess.type or ""):  # the types have the names of their functions
            ways.append(f"for `{name}`, use {guess.type}({stored}) or pass {Use('guess_types', True)}")
    return ways
