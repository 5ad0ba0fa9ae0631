"""Read plain JSON objects as the rows of a table. Unlike in CSV, each row may bring columns of its own."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator
from dataclasses import dataclass, field, replace
from functools import cached_property, partial
from itertools import chain, islice
from typing import Any, Final

from memoradb.core.columns import Column, lift
from memoradb.core.errors import MemoraDBError
from memoradb.core.values import Value

from ...files.foreign import check_record
from ...loading.bad_rows import BadRow
from ...loading.storable import key_fault
from ...mapping.header import PREVIEW_ROWS, Field, Header, Role
from ...mapping.mapper import Assembly
from ...mapping.rows import NodeRows, RelationshipRows, choice_of
from ...values.flattening import Note, flat_object
from ...values.ids import Keys
from ...values.options import ValueOptions
from ...values.type_guesses import NULL_MARKERS, SEE_NULL, Guess
from .files import Records
from .records import BadRecord, bad_row, column_runs, parsed, properties_of, rejected

_NESTED: Final = frozenset((dict, list))
_EPOCH_MS: Final = range(10**11, 4 * 10**12)
"""The years 1973 to 2096 as pandas writes them."""
_COLUMNS_MAX: Final = 1_000
"""Columns that a header lists. The others are stored too, but cannot be keys or ends."""
_MEMBERS_MAX: Final = 100
"""Members of the first record that are examined for dates and money."""


@dataclass(frozen=True)
class JsonTable:
    """The objects of a file, or of an array in it. ``where`` names the table, and ``records`` reads it."""

    file: str
    where: str
    bytes: int
    records: Callable[[], Iterable[Records]]
    has_label: bool
    """Whether the caller gave the label."""
    note: Note
    options: ValueOptions
    _begun: list[Iterator[Records]] = field(default_factory=list)
    """The reading that the preview began, until the next one continues it."""

    def header(self, names: tuple[str, ...], relationships: bool, is_linked: bool) -> Header:
        """Return the header. Unless the table ``is_linked``, it has only the first rows' columns, to save a reading."""
        if self.has_label and not is_linked:
            return Header(self, self.where, [], [], names, relationships, self.where)
        # What is flattened is told when the rows are stored, since a plan may leave it out.
        parts = (self._rows(part, lambda _: None) for part in (self._checked() if is_linked else self._preview))
        found = dict.fromkeys(name for _, rows, _ in parts for row in rows for name in row)
        columns = list(islice((name for name in found if key_fault(name) is None), _COLUMNS_MAX))
        fields = [Field(name, is_guessed=is_linked) for name in columns]
        return Header(self, self.where, columns, fields, names, relationships, self.where)

    def parts(self, header: Header) -> Iterator[NodeRows | RelationshipRows]:
        """Yield the parts."""
        listed, id_property = set(header.columns), self.options.id_property
        assembly = Assembly(header, id_property=None if id_property in listed else id_property)
        fields = zip(header.columns, header.fields, strict=True)
        nested = {name for name, one in fields if one.keeps_nesting or one.role is Role.IGNORE}
        for part in self._preview if header.is_preview else self._checked():
            lines, rows, bad = self._rows(part, self.note, nested)
            for first, stop, found in column_runs(rows, 0, len(rows)):
                columns, keys, choices = {}, {}, {}
                for i, (name, one) in enumerate(zip(header.columns, header.fields, strict=True)):
                    if one.role is Role.IGNORE or (
                        name not in found and one.role is Role.PROPERTY and one.key_of is None
                    ):
                        continue
                    column = found[name] if name in found else lift([None] * (stop - first))
                    if one.role is Role.PROPERTY:
                        columns[i] = column
                    elif one.role is Role.TYPE:
                        types = choice_of([(str(type),) if type else () for type in column.values()])
                        choices[i] = types.options, types.codes
                    else:
                        keys[i] = _keys(column)
                describe = partial(bad_row, self.file, lines[first:stop])
                size, left_out = part.bytes * (stop == len(rows)), bad * (not first and not header.is_reread)
                unlisted = {name: column for name, column in found.items() if name not in listed}
                if header.is_reread:
                    unlisted = {}
                yield assembly.rows(stop - first, columns, keys, choices, describe, size, left_out, unlisted=unlisted)

    @cached_property
    def _preview(self) -> list[Records]:
        """The first records, as at most one part."""
        rest = iter(self.records())
        first = list(islice(rest, 1))
        self._begun.append(chain(iter(first), rest))  # an iterator releases the part once it is read
        return [replace(part, texts=part.texts[:PREVIEW_ROWS], lines=part.lines[:PREVIEW_ROWS]) for part in first]

    def _checked(self) -> Iterator[Records]:
        """Yield the records, after a look at the first."""
        for number, part in enumerate(self._begun.pop() if self._begun else self.records()):
            first = None if number else next((tree for _, _, tree in parsed(part)), None)
            if type(first) is dict and (remark := check_record(self.file, first, self.has_label)):
                self.note(remark)
            if type(first) is dict and (ways := _conversions(first, self.options)):
                self.note(f"JSON has no dates or money, so these values stay as written: {'; '.join(ways)}")
            if not number:
                records = [tree for _, _, tree in islice(parsed(part), PREVIEW_ROWS) if type(tree) is dict]
                for remark in _possible_nulls(records, self.options):
                    self.note(remark)
            yield part

    def _rows(
        self, part: Records, note: Note, nested: Collection[str] = ()
    ) -> tuple[list[tuple[int, bytes]], list[dict[str, Value]], list[BadRow]]:
        """Return the line and text of each good record, its properties, and the bad records.

        The ``nested`` members are not flattened.
        """
        lines: list[tuple[int, bytes]] = []
        rows: list[dict[str, Value]] = []
        bad: list[BadRow] = []
        for line, raw, tree in parsed(part):
            try:
                if isinstance(tree, BadRecord):
                    raise tree
                kept = None
                if not _NESTED.isdisjoint(map(type, tree.values())):
                    kept = dict.fromkeys(nested) if nested else None
                    tree = flat_object(tree, note, kept)
                row = properties_of(self.options.cleaned_members(tree))
                rows.append(row if kept is None else kept | row)
                lines.append((line, raw))
            except (BadRecord, MemoraDBError, RecursionError) as error:
                bad.append(rejected(self.file, line, raw, error))
        return lines, rows, bad


def _keys(column: Column) -> Keys:
    """Return the ids in a column. NaN is a missing id, as in pandas."""
    keys = Keys.of_column(column)
    if keys.items is None or "NaN" not in keys.items:
        return keys
    return Keys.of_column(lift([value if value == value else None for value in column.values()]))


def _possible_nulls(records: list[dict[str, Any]], options: ValueOptions) -> Iterator[str]:
    """Yield a note for each member with a text such as NULL among its numbers or dates, as for a column of CSV."""
    for name in islice(dict.fromkeys(chain.from_iterable(records)), _MEMBERS_MAX):
        values = [options.cleaned(record.get(name)) for record in records]
        types = set(map(type, values))
        # ``conversion`` reports the members with only texts when it guesses their types.
        if str not in types or (options.guess_types and types.isdisjoint((int, float))):
            continue
        guess = Guess()
        guess.see(str(value) for value in values if type(value) in (str, int, float))
        if text := guess.possible_null:
            # ``conversion`` names the option for a usual marker.
            ending = " among numbers or dates" if text in NULL_MARKERS else f"; {SEE_NULL}"
            yield f"`{name}` has the text {text[:40]!r}{ending}"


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
                ways.append(f"for `{name}`, pass --dates day-first or --dates month-first")
        elif guess.spelling:
            ways.append(f"for `{name}`, pass --guess-types")
        elif "date" in (guess.type or ""):  # the types have the names of their functions
            ways.append(f"for `{name}`, use {guess.type}({stored}) or pass --guess-types")
    return ways
