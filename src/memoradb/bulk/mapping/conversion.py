"""Give the properties of any source the types that the options ask for, and note options that found nothing to do."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from functools import partial
from itertools import chain, islice
from typing import Final, TypeAlias

from memoradb.core.columnar.columns import Column, ListColumn, StringColumn, lift
from memoradb.core.columnar.text_column import TextColumn
from memoradb.core.scalars.vectors import Vector, as_floats
from memoradb.core.values import Value

from ..hints import Use, counted_rows, no_effect
from ..readers.table import PREVIEW_ROWS
from ..values.column_types import convert_column
from ..values.options import ValueOptions
from ..values.recorded_types import RecordedTypes
from ..values.text_values import Parser, dimensions_of, parse_vector
from ..values.type_guesses import NULL_MARKERS, Guess, guessed_note, marks_note
from .rows import NodeRows, RelationshipRows, Source, without

_Table: TypeAlias = tuple[bool, tuple[str, ...]]
"""Whether the rows are nodes, and their labels or type if all rows of a part have the same."""
_COLUMNS_SHOWN_MAX: Final = 10
"""Columns that a note names."""


class Converted:
    """A ``Source`` that applies ``guess_types``, ``dates``, ``vectors`` and ``id_type`` to the parts of another."""

    def __init__(self, source: Source, options: ValueOptions, types: RecordedTypes) -> None:
        """Wrap a source. To guess types, read it once, since a type must fit all values of a column."""
        self._source, self._options, self._types = source, options, types
        self.bytes, self.files = source.bytes, source.files
        self._notes: dict[str, None] = {}
        self._parsers: dict[_Table, dict[str, Parser]] = {}
        self._examined: set[tuple[_Table, str]] = set()
        self._markers: dict[tuple[str, str], Counter[str]] = {}
        """For a file and a text such as NULL, the number of rows that have it in each column."""
        self._vectors_found: set[str] = set()
        self._id_properties: set[str] = set()
        self._is_id_type_used = False
        if options.guess_types or options.dates:
            self._guess_types()

    def identity(self) -> list[object]:
        return [*self._source.identity(), *self._options.row_identity()]

    @property
    def notes(self) -> Sequence[str]:
        return [*self._source.notes, *self._notes, *self._marker_notes(), *self._unused_options()]

    def nodes(self) -> Iterator[NodeRows]:
        for rows in self._source.nodes():
            self._convert_ids(rows)
            yield self._converted(rows)

    def relationships(self) -> Iterator[RelationshipRows]:
        return map(self._converted, self._source.relationships())

    def _unused_options(self) -> Iterator[str]:
        options = self._options
        for name in options.vectors:
            if name not in self._vectors_found:
                yield no_effect(Use("vectors", name), "no column with that name is stored")
        if options.id_property and options.id_property not in self._id_properties:
            yield no_effect(
                Use("id_property"), f"no table has a key (see {Use('key')}), or a column has that name already"
            )
        if options.id_type and not self._is_id_type_used:
            yield no_effect(
                Use("id_type"),
                f"no ids are stored (see {Use('key')} and {Use('id_property')}), or headers give their type",
            )

    # --- guessed types

    def _guess_types(self) -> None:
        options = self._options
        guesses: dict[_Table, dict[str, Guess]] = {}
        files: dict[_Table, str] = {}
        for rows in chain(self._source.nodes(), self._source.relationships()):
            table, ids = _table_of(rows), rows.id_properties if isinstance(rows, NodeRows) else ()
            for name, column in rows.columns.items():
                if name in rows.declared or name in options.vectors or (options.id_type and name in ids):
                    continue
                if texts := list(_texts_in(column)):
                    guess = guesses.setdefault(table, {}).setdefault(name, Guess(dates=options.dates))
                    guess.see(texts)
                    files[table] = files.get(table) or rows.describe(0, "").file
        for table, columns in guesses.items():
            self._choose_parsers(table, columns, files[table])

    def _choose_parsers(self, table: _Table, guesses: dict[str, Guess], file: str) -> None:
        types: dict[str, str] = {}
        remarks: list[str] = []
        for name, guess in guesses.items():
            if not (self._options.guess_types or guess.has_ordered_dates):
                continue
            chosen = self._types.choose(":".join(table[1]), name, guess, guess.column_type)
            type = chosen.name or "string"
            if type != "string":
                types[name] = type
                parser = chosen.parser(self._options.array_delimiter)
                self._parsers.setdefault(table, {})[name] = parser
                if guess.marks:
                    remarks.append(marks_note(name, guess.marks))
            if type == guess.column_type.name and (remark := guess.remark(name, name in types)):
                remarks.append(f"`{name}` {remark}")
        for text in (guessed_note(types), *remarks) if types else remarks:
            self._notes[f"{file}: {text}"] = None

    # --- parts

    def _converted[R: (NodeRows, RelationshipRows)](self, rows: R) -> R:
        table = _table_of(rows)
        wrong: dict[int, str] = {}
        for name, column in rows.columns.items():
            if name in self._options.vectors:
                self._vectors_found.add(name)
                rows.columns[name] = convert_column(name, column, _as_vector, wrong)
            elif parser := self._parsers.get(table, {}).get(name):
                rows.columns[name] = convert_column(name, column, partial(_parsed_if_text, parser), wrong)
            elif (table, name) not in self._examined and name not in rows.declared:
                self._advise_vectors(rows, name)
        self._count_markers(rows)
        return without(rows, wrong)

    def _count_markers(self, rows: NodeRows | RelationshipRows) -> None:
        for name, column in rows.columns.items():
            for marker, count in Counter(filter(NULL_MARKERS.__contains__, _texts_in(column))).items():
                self._markers.setdefault((rows.describe(0, "").file, marker), Counter())[name] += count

    def _marker_notes(self) -> Iterator[str]:
        for (file, marker), counts in self._markers.items():
            columns = [f"`{name}` ({counted_rows(count)})" for name, count in counts.most_common(_COLUMNS_SHOWN_MAX)]
            more = f" and {len(counts) - len(columns):,} more" if len(counts) > len(columns) else ""
            way = f"{Use('null', marker)} makes it a missing value"
            yield f"{file}: {marker!r} is stored as text in {', '.join(columns)}{more}; {way}"

    def _advise_vectors(self, rows: NodeRows | RelationshipRows, name: str) -> None:
        """Name the option for a column whose first values are equally long lists of numbers, written as text."""
        texts = list(islice(_texts_in(rows.columns[name]), PREVIEW_ROWS))
        if not texts:
            return
        self._examined.add((_table_of(rows), name))
        dimensions = dimensions_of(texts[0])
        if dimensions < 2 or any(dimensions_of(text) != dimensions for text in texts):
            return
        # Lists of whole numbers are more often ids or counts.
        way = "to store vectors, add " if any("." in text for text in texts) else "if they are vectors, add "
        holds = f"`{name}` holds lists of {dimensions:,} numbers, which stay text"
        self._notes[f"{rows.describe(0, '').file}: {holds}; {way}{Use('vectors', name)}"] = None

    def _convert_ids(self, rows: NodeRows) -> None:
        """Store ids in the type that was asked for. Those that are no integers stay as they are, with a note."""
        self._id_properties.update(rows.id_properties)
        if not self._options.id_type or rows.keys is None:
            return
        for name in set(rows.id_properties) - rows.declared:
            self._is_id_type_used = True
            if self._options.id_type.lower() == "string":
                rows.columns[name] = ListColumn(list(rows.keys.texts()))
                continue
            keys, values = rows.keys.listed(), rows.columns[name].values()
            integers = [key if type(key) is int else value for key, value in zip(keys, values, strict=True)]
            rows.columns[name] = lift(integers)
            if str in map(type, keys):
                self._notes[f"{Use('id_type')} does not apply to the ids in `{name}` that are no integers"] = None


def _table_of(rows: NodeRows | RelationshipRows) -> _Table:
    names = rows.labels if isinstance(rows, NodeRows) else rows.types
    return isinstance(rows, NodeRows), names.options[0] if names.codes is None else ()


def _texts_in(column: Column) -> Iterator[str]:
    if isinstance(column, TextColumn):
        return filter(None, column.items)
    values = column.values() if isinstance(column, ListColumn | StringColumn) else ()
    return (value for value in values if type(value) is str and value)


def _parsed_if_text(parser: Parser, value: Value) -> Value:
    return parser(value) if type(value) is str else value


def _as_vector(value: Value) -> Value:
    if type(value) is str:
        return parse_vector(value) if value.strip() else None
    return value if isinstance(value, Vector) else Vector(tuple(as_floats(value, "A vector")))
