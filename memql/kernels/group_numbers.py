"""Assigns dense group numbers to keys across batches, in order of first appearance.

Keys made of slots, integers, booleans, string codes and dates are packed into one mixed-radix integer. Each column's
digit covers null and the range of values seen so far, and that range doubles as needed. The packed key indexes an array
directly (a perfect hash) if the key space is not much larger than the row count, and otherwise goes into an
``IntegerTable``. Encoded keys that cannot be packed are ``WideKeys``. Other types, mixed types and very small inputs
use a dict of equivalence keys. Existing groups migrate to the dict if a later batch does not fit.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any, Final, TypeAlias

import numpy as np
from msgspec import Struct

from memoradb.core.columnar.columns import (
    BoolArray,
    Column,
    ConstantColumn,
    Dictionary,
    IntArray,
    Kind,
    StringColumn,
    TypedColumn,
    concat,
    lift,
    lists_like,
)
from memoradb.core.limits import BATCH_ROWS, GROUPING_ROWS_MIN, SORT_RUN_ROWS
from memoradb.core.numeric.arrays import all_true, ascending, extremes, long_runs, true_positions
from memoradb.core.ram.footprint import column_bytes, weighed
from memoradb.core.ram.garbage import FREED_AT_ONCE, free_gradually
from memoradb.core.temporal.columns import TemporalColumn, TemporalKind
from memoradb.core.values import Value

from .grouping import ROOM_MAX, LongLists, dense_room, keyed_groups, row_keys
from .integer_table import IntegerTable
from .wide_keys import WideKeys

_ENTRY_BYTES: Final = 180
"""The estimated size of one dict entry, including its key tuple, in bytes."""

_UPGRADE_GROUPS_MAX: Final = 4_096
"""The maximum number of groups that are migrated from the dict to packed keys when a large batch arrives."""


class _OneList(Struct):
    """The form of a column that has the same list in every row, as if it were a dictionary with one entry."""

    items: list[Value]

    def __len__(self) -> int:
        return 1


Form: TypeAlias = Kind | TemporalKind | Dictionary | _OneList
"""The type or string dictionary needed to decode a key column's integers."""


def _form(column: Column) -> Form | None:
    if isinstance(column, TypedColumn) and column.kind != Kind.FLOAT:
        return column.kind
    if isinstance(column, StringColumn):
        return column.dictionary
    if isinstance(column, TemporalColumn) and len(column.arrays) == 1:
        return column.kind
    return None


def _list_form(column: Column, known: Form | None) -> _OneList | None:
    if not isinstance(column, ConstantColumn) or type(column.value) is not list:
        return None
    return known if isinstance(known, _OneList) and known.items is column.value else _OneList(column.value)


def _integers(column: Column) -> tuple[IntArray, BoolArray | None]:
    if isinstance(column, ConstantColumn):
        return np.zeros(len(column), np.int64), None
    if isinstance(column, StringColumn):
        return column.codes.astype(np.int64), None  # null has code -1, which maps to cell 0 without a mask
    if isinstance(column, TemporalColumn):
        return column.arrays[0].astype(np.int64, copy=False), column.mask
    assert isinstance(column, TypedColumn)
    return column.data.astype(np.int64, copy=False), column.mask


def _constant(column: ConstantColumn, form: Form | None) -> Column:
    """Convert a constant to the key column's encoding if possible."""
    if isinstance(form, _OneList):
        return column
    if form is not None and not isinstance(form, (Kind, TemporalKind)):
        code = -1 if column.value is None else form.code(column.value) if type(column.value) is str else -2
        if code > -2 and (code >= 0 or column.value is None):
            return StringColumn(np.full(column.length, code, np.int32), form)
        return column
    if column.value is None and isinstance(form, Kind):
        return TypedColumn(form, np.zeros(column.length, np.int64), np.ones(column.length, np.bool_))
    one = lift([column.value])
    return one.take(np.zeros(column.length, np.int64)) if _form(one) is not None else column


class _Part(Struct):
    """The encoding of one key column: cell 0 is null and cell i is the value ``low + i - 1``."""

    form: Form | None
    low: int
    high: int

    @property
    def cells(self) -> int:
        return self.high - self.low + 2

    def decoded(self, cells: IntArray) -> Column:
        data = cells + (self.low - 1)
        nulls = None if all_true(cells != 0) else cells == 0
        if nulls is not None:
            data[nulls] = 0
        form = self.form
        if isinstance(form, TemporalKind):
            return TemporalColumn(form, (data,), None, nulls)
        if isinstance(form, Kind):
            return TypedColumn(form, data.astype(np.bool_) if form == Kind.BOOLEAN else data, nulls)
        if isinstance(form, _OneList):
            return ConstantColumn(form.items, len(cells))
        assert form is not None
        return StringColumn((cells - 1).astype(np.int32), form)


class GroupNumbers:
    """A hash table that maps multi-column keys to dense group numbers."""

    def __init__(
        self,
        per_row: int | None = None,
        rows_min: int = GROUPING_ROWS_MIN,
        check: Callable[[], None] = lambda: None,
    ) -> None:
        """Create an empty table.

        Args:
            per_row: the number of argument rows, if each has its own groups.
            rows_min: the minimum batch size at which keys start to be packed.
            check: the cancellation check, called periodically during rebuilds.
        """
        self._check = check
        self.count = 0
        self._rows_min = rows_min
        self._per_row = per_row
        self._rows_seen = 0
        self._parts: list[_Part] | None = None
        """The layout of packed keys, or None while the ``_numbers`` dict is in use."""
        self._keys: IntArray = np.empty(0, np.int64)
        self._dense: IntArray | None = None
        self._table: IntegerTable | None = None
        self._numbers: dict[tuple[Any, ...], int] = {}
        self._wide: WideKeys | None = None
        """Takes the place of the dict."""
        self._may_be_wide = True
        self._lists = LongLists()
        self._kept: list[list[Column]] = []
        self._kept_rows: list[IntArray] = []
        self._kept_bytes = 0

    def __del__(self) -> None:
        if len(self._numbers) > FREED_AT_ONCE:
            free_gradually(self._numbers)
            while self._kept:
                self._kept.pop()

    # --- accessors

    @property
    def bytes(self) -> int:
        """The memory used by the table, in bytes."""
        total = self._keys.nbytes + self._kept_bytes + _ENTRY_BYTES * len(self._numbers)
        total += 0 if self._dense is None else self._dense.nbytes
        total += 0 if self._wide is None else self._wide.bytes
        return total + (0 if self._table is None else self._table.bytes)

    def key_columns(self, start: int = 0, stop: int | None = None) -> list[Column]:
        """Return the keys of groups ``start`` to ``stop``. Of equivalent values, the first one seen is used."""
        if self._parts is not None:
            parts = self._parts if self._per_row is None else self._parts[1:]
            cells = self._cells(start, stop)
            cells = cells if self._per_row is None else cells[1:]
            return [part.decoded(c) for part, c in zip(parts, cells, strict=True)]
        if not self._kept:
            return []
        if len(self._kept) > 1:
            self._kept = [[concat(list(pieces)) for pieces in zip(*self._kept, strict=True)]]
        columns = self._kept[0]
        return columns if stop is None else [column.slice(start, stop) for column in columns]

    def rows(self) -> IntArray:
        """Return the argument row of each group."""
        if self._per_row is None:
            return np.zeros(self.count, np.int64)
        if self._parts is not None:
            return self._cells()[0] - 1
        return np.concatenate(self._kept_rows) if self._kept_rows else np.zeros(0, np.int64)

    def _cells(self, start: int = 0, stop: int | None = None) -> list[IntArray]:
        """Unpack the keys of a range of groups into one array of cells per column."""
        assert self._parts is not None
        rest, out = self._keys[start : self.count if stop is None else min(stop, self.count)], []
        for part in reversed(self._parts[1:]):
            rest, cell = np.divmod(rest, part.cells)
            out.append(cell)
        return [rest, *reversed(out)]

    # --- numbering

    def assign(self, columns: Sequence[Column], row: IntArray | None, length: int) -> tuple[IntArray, IntArray]:
        """Insert the keys; return each row's group and the ascending positions of the rows that began a group."""
        self._rows_seen += length
        starts = _key_runs(columns) if row is None else None
        if starts is None:
            return self._assign_rows(columns, row, length)
        numbers, fresh = self._assign_rows([columns[0].take(starts)], None, len(starts))
        return numbers.repeat(np.diff(starts, append=length)), starts.take(fresh)

    def _assign_rows(self, columns: Sequence[Column], row: IntArray | None, length: int) -> tuple[IntArray, IntArray]:
        columns = self._like_kept(columns)
        packed = self._packed(columns, row, length)
        if packed is not None:
            return self._assign_packed(packed)
        if (found := self._assign_wide(columns, row, length)) is not None:
            return found
        codes, first, keys = self._keyed_groups(columns, row, length)
        table = self._numbers
        numbers = np.array([table.setdefault(key, len(table)) for key in weighed(keys)], np.int64)
        # A new number first occurs where it is the largest so far.
        positions = first.take(np.maximum.accumulate(numbers).searchsorted(np.arange(self.count, len(table))))
        if len(positions):
            self.count = len(table)
            self._keep([c.take(positions) for c in columns], None if row is None else row.take(positions))
        return numbers.take(codes), positions

    def find(self, columns: Sequence[Column], row: IntArray | None, length: int) -> IntArray:
        """Return each row's group, or -1 for an unknown key, without creating groups."""
        packed = self._packed(columns, row, length)
        if packed is not None:
            if self._dense is not None:
                return self._dense.take(packed) - 1
            assert self._table is not None
            return self._table.find(packed)
        if self._wide is not None:
            if (found := self._wide.find(self._like_kept(columns), row)) is not None:
                return found
            self._leave_wide()
        codes, _, keys = self._keyed_groups(columns, row, length)
        known = [self._numbers.get(key, -1) for key in keys]
        return np.array(known, np.int64).take(codes)

    def _assign_wide(
        self, columns: Sequence[Column], row: IntArray | None, length: int
    ) -> tuple[IntArray, IntArray] | None:
        """Implement ``assign`` for keys that cannot be packed, or return None if they need the dict."""
        if self._may_be_wide and columns and length and self._may_begin(length):
            self._may_be_wide, wide = False, WideKeys(self._check)
            if self.count:
                self._kept = [list(map(lists_like, columns, self.key_columns()))]
            if not self.count or wide.assign(self.key_columns(), self._kept_row()) is not None:
                self._wide, self._numbers = wide, {}
        if self._wide is None or not length:
            return None
        if (found := self._wide.assign(columns, row)) is None:
            self._leave_wide()
        elif len(fresh := found[1]):
            self.count += len(fresh)
            if len(fresh) < length:
                columns = [column.take(fresh) for column in columns]
            self._keep(list(columns), None if row is None else row.take(fresh))
        return found

    def _like_kept(self, columns: Sequence[Column]) -> Sequence[Column]:
        """Encode lists like the wide keys so far. A short batch has Python lists, and must not end that encoding."""
        if self._wide is None or not self._kept:
            return columns
        return list(map(lists_like, self._kept[0], columns))

    def _kept_row(self) -> IntArray | None:
        return np.concatenate(self._kept_rows) if self._kept_rows else None

    def _leave_wide(self) -> None:
        self._wide = None
        self._fill_dict(self.key_columns(), self._kept_row())

    def _fill_dict(self, columns: Sequence[Column], row: IntArray | None) -> None:
        for start in range(0, self.count, BATCH_ROWS):
            positions = np.arange(start, min(start + BATCH_ROWS, self.count))
            keys = row_keys(columns, positions, row, self._lists.key)
            self._numbers.update(zip(keys, positions.tolist(), strict=True))

    def _keyed_groups(
        self, columns: Sequence[Column], row: IntArray | None, length: int
    ) -> tuple[IntArray, IntArray, list[tuple[Any, ...]]]:
        self._lists.next_batch()
        return keyed_groups(columns, row, length, self._lists.key)

    def _keep(self, columns: list[Column], rows: IntArray | None) -> None:
        self._kept.append(columns)
        self._kept_bytes += sum(map(column_bytes, columns))
        if rows is not None:
            self._kept_rows.append(rows)
            self._kept_bytes += rows.nbytes

    def _assign_packed(self, keys: IntArray) -> tuple[IntArray, IntArray]:
        table = self._table
        if table is not None:
            numbers, fresh = table.assign(keys)
            self._keys, self.count = table.keys, table.count
            return numbers, fresh
        dense = self._dense
        assert dense is not None
        if not self.count:
            return self._insert_dense(dense, keys)
        numbers = dense.take(keys)
        if numbers.all():
            numbers -= 1
            return numbers, np.zeros(0, np.int64)
        missing = true_positions(numbers == 0)
        numbers -= 1
        numbers[missing], chosen = self._insert_dense(dense, keys.take(missing))
        return numbers, missing.take(chosen)

    def _insert_dense(self, dense: IntArray, keys: IntArray) -> tuple[IntArray, IntArray]:
        """Like ``assign``, for packed keys of which none is in the direct-address array yet."""
        marks = ascending(0, len(keys))
        dense[keys[::-1]] = marks[::-1]  # written in reverse, so the first row wins
        chosen = true_positions(dense.take(keys) == marks)
        new = keys.take(chosen)
        dense[new] = ascending(self.count + 1, self.count + len(new) + 1)
        self._append(new)
        return dense.take(keys) - 1, chosen

    def _append(self, keys: IntArray) -> None:
        count = self.count + len(keys)
        if count > len(self._keys):
            grown = np.empty(max(count, 2 * len(self._keys), 64), np.int64)
            grown[: self.count] = self._keys[: self.count]
            self._keys = grown
        self._keys[self.count : count] = keys
        self.count = count

    # --- packing

    def _packed(self, columns: Sequence[Column], row: IntArray | None, length: int) -> IntArray | None:
        """Return each row's packed key, or switch to the dict and return None if the batch cannot be packed."""
        if not length or not columns:
            return None if self._parts is None else np.zeros(0, np.int64)
        if self._parts is None and not self._may_begin(length):
            return None
        known = self._parts if self._per_row is None or self._parts is None else self._parts[1:]
        forms = [None] * len(columns) if known is None else [p.form for p in known]
        columns = [_constant(c, f) if isinstance(c, ConstantColumn) else c for c, f in zip(columns, forms, strict=True)]
        found = [_list_form(c, f) or _form(c) for c, f in zip(columns, forms, strict=True)]
        if any(f is None for f in found) or (
            known is not None and any(a is not b for a, b in zip(found, forms, strict=True))
        ):
            self._leave()
            return None
        if known is None and not self._begin(found, columns):
            return None
        assert self._parts is not None
        arrays = [_integers(c) for c in columns]
        if self._per_row is not None:
            assert row is not None
            arrays.insert(0, (row, None))
        keys = self._pack(arrays)
        if keys is None:
            self._leave()
        return keys

    def _may_begin(self, length: int) -> bool:
        return self._wide is None and length >= self._rows_min and self.count <= _UPGRADE_GROUPS_MAX

    def _begin(self, forms: list[Form | None], columns: Sequence[Column]) -> bool:
        """Switch from the dict to packed keys; return False if the existing groups cannot be packed."""
        kept = self.key_columns()
        rows = self.rows()
        if kept and any(_form(c) is not f for c, f in zip(kept, forms, strict=True)):
            return False
        parts = [] if self._per_row is None else [_Part(None, 0, self._per_row - 1)]
        for form in forms:
            high = -1 if form is None or isinstance(form, (Kind, TemporalKind)) else len(form) - 1
            parts.append(_Part(form, 0, 1 if form == Kind.BOOLEAN else high))
        self._parts = parts
        self._table = self._dense = None
        if not kept:
            return True
        arrays = [_integers(c) for c in kept]
        if self._per_row is not None:
            arrays.insert(0, (rows, None))
        count, self.count = self.count, 0
        keys = self._pack(arrays)
        if keys is None:
            self._parts, self.count = None, count
            return False
        self._keys, self.count = keys, count
        self._dense = self._table = None
        self._index()
        self._numbers, self._kept, self._kept_rows, self._kept_bytes = {}, [], [], 0
        return True

    def _pack(self, arrays: Sequence[tuple[IntArray, BoolArray | None]]) -> IntArray | None:
        """Pack keys, widening the layout as needed; return None if they do not fit in one integer."""
        assert self._parts is not None
        wanted = [_reaching(p, *a) for p, a in zip(self._parts, arrays, strict=True)]
        if any(a is not b for a, b in zip(wanted, self._parts, strict=True)):
            if _room(wanted) >= ROOM_MAX or any(p.low < -ROOM_MAX or p.high > ROOM_MAX for p in wanted):
                return None
            old, moved = self._parts, np.empty(self.count, np.int64)
            for start in range(0, self.count, SORT_RUN_ROWS):
                self._check()
                self._parts = old
                cells = self._cells(start, start + SORT_RUN_ROWS)
                self._parts = wanted
                moved[start : start + SORT_RUN_ROWS] = self._combined(
                    [np.where(c == 0, 0, c + (p.low - q.low)) for c, p, q in zip(cells, old, wanted, strict=True)]
                )
            self._parts = wanted
            self._keys = moved
            self._dense = self._table = None
        packed = []
        for part, (data, mask) in zip(self._parts, arrays, strict=True):
            cells = data - (part.low - 1) if part.low != 1 else data
            packed.append(cells if mask is None else np.where(mask, 0, cells))
        self._index()
        return self._combined(packed)

    def _combined(self, cells: Sequence[IntArray]) -> IntArray:
        assert self._parts is not None
        keys = cells[0]
        for part, cell in zip(self._parts[1:], cells[1:], strict=True):
            keys = keys * part.cells + cell
        return keys

    def _index(self) -> None:
        """Build the lookup structure: a direct-address array if the key space is small, else a hash table."""
        assert self._parts is not None
        if self._dense is not None:
            return
        room = _room(self._parts)
        if room <= dense_room(self._rows_seen):
            # Store number + 1 so that 0 means empty: the OS allocates zeroed pages lazily.
            self._dense = np.zeros(room, np.int64)
            for start in range(0, self.count, SORT_RUN_ROWS):
                self._check()
                keys = self._keys[start : min(start + SORT_RUN_ROWS, self.count)]
                self._dense[keys] = np.arange(start + 1, start + len(keys) + 1)
            self._table = None
        elif self._table is None:
            self._table = IntegerTable(self._keys[: self.count].copy() if self.count else None, self._check)
            self._keys = self._table.keys

    def _leave(self) -> None:
        """Migrate all groups from packed keys to the dict."""
        if self._parts is None:
            return
        columns, rows = self.key_columns(), self.rows()
        self._parts = self._dense = self._table = None
        self._keys = np.empty(0, np.int64)
        if not self.count:
            return
        per_row = None if self._per_row is None else rows
        self._fill_dict(columns, per_row)
        self._keep(columns, per_row)


def _key_runs(columns: Sequence[Column]) -> IntArray | None:
    """Return the starts of the runs of a single key, if they are long, as for the source of an expansion."""
    column = columns[0] if len(columns) == 1 else None
    if not isinstance(column, TypedColumn) or column.mask is not None or column.kind is Kind.FLOAT:
        return None
    return long_runs(column.data)


def _room(parts: Sequence[_Part]) -> int:
    room = 1
    for part in parts:
        room *= part.cells
    return room


def _reaching(part: _Part, data: IntArray, mask: BoolArray | None) -> _Part:
    """Return ``part``, widened if needed to cover ``data``. The range doubles to keep repacking rare."""
    form = part.form
    if form is not None and not isinstance(form, (Kind, TemporalKind)):
        return part if part.high >= len(form) - 1 else _Part(form, 0, 2 * len(form))
    if mask is not None:
        data = data.compress(~mask)
    if not len(data):
        return part
    least, most = map(int, extremes(data))
    if part.low <= least and most <= part.high:
        return part
    if part.high < part.low:  # empty range: start at 0 for small values, otherwise at the minimum
        low = 0 if least >= 0 and most < 4 * len(data) + 1024 else least
        return _Part(part.form, low, max(most, low))
    low, high = min(part.low, least), max(part.high, most)
    width = high - low
    return _Part(part.form, low - width if least < part.low else low, high + width if most > part.high else high)
