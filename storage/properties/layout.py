"""A column's latest values together with the map to their rows. A rebuild replaces both at once."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Final

import numpy as np
from msgspec import Struct, field
from pyroaring import BitMap

from memoradb.core.columnar.columns import Column, IntArray, ListColumn, RaggedColumn, TypedColumn, lift, take_or_null
from memoradb.core.columnar.vector_columns import VectorColumn
from memoradb.core.numeric.arrays import is_run, slots_of
from memoradb.core.temporal.columns import TemporalColumn

from .forms import Form, form_for, form_of, started
from .pieces import BULK_BYTES
from .row_map import NO_ROW, RowMap
from .values import Values

SPREAD: Final = 8
"""Maximum rows per value of a new window. It may grow to twice that, so that layouts do not alternate."""

FREE_ROWS: Final = 64
"""Rows that any window may have. They take less memory than an empty column's objects."""

ROWS_A_STEP: Final = 4_096

ROW_BYTES: Final = 24
"""The most that a row without a value costs: an entry in the row map, and a place in a list."""


def is_dense(span: int, count: int) -> bool:
    """Return whether ``count`` values justify a window of ``span`` slots."""
    return span <= SPREAD * count + FREE_ROWS


def in_steps(slots: BitMap, rest: Callable[[], None] = lambda: None) -> Iterator[IntArray]:
    """Yield the slots in ascending batches, and call ``rest`` after each."""
    ordered = slots_of(slots)
    for start in range(0, len(ordered), ROWS_A_STEP):
        yield ordered[start : start + ROWS_A_STEP]
        rest()


def without_nulls(slots: IntArray, values: Column) -> tuple[IntArray, Column]:
    """Return the slots that have a value, and those values."""
    nulls = values.nulls()
    if nulls is None:
        return slots, values
    held = np.flatnonzero(~nulls)
    return slots.take(held), values.take(held)


class Layout(Struct, frozen=True):
    """Values by slot. Single writer; readers take no locks."""

    rows: RowMap = field(default_factory=RowMap)
    values: Values = field(default_factory=Values)

    @staticmethod
    def of(owners: BitMap) -> Layout:
        """Create a layout without values that has a row for each of these slots, in their order."""
        if not owners:
            return Layout()
        stop = owners.max() + 1
        for base in (0, owners.min()):
            if is_dense(stop - base, len(owners)):
                return Layout(RowMap(base, stop - base))
        return Layout(RowMap(0, 0, slots_of(owners), np.arange(len(owners))))

    @property
    def is_bulky(self) -> bool:
        """Whether long values or vectors outweigh all that only a rebuild can free, and exceed ``BULK_BYTES``."""
        size = self.values.long_bytes
        return size > BULK_BYTES and size > self.values.bytes - size + ROW_BYTES * len(self.rows)

    def gather(self, slots: IntArray) -> Column:
        """Return the latest values at ``slots``."""
        rows = self.rows
        if not rows.base and not rows.listed:
            found = self.values.gather(slots)
            if not rows.listed:  # otherwise the rows after the window have just gone to other slots
                return found
        return self.values.gather(rows.rows(slots))

    def covers(self, first: int, stop: int, count: int) -> bool:
        """Extend the window over a range of slots if ``count`` values justify it. Return whether it covers them."""
        rows = self.rows
        if first < rows.base:
            return False
        width = stop - rows.base
        if width > rows.width and not rows.listed and is_dense(width, 2 * count):
            rows.width = width
        return width <= rows.width

    def write(self, slots: IntArray, values: Column, count: int) -> None:
        """Overwrite distinct slots of a column that has ``count`` values. A null gets no new row."""
        rows = self.rows.rows(slots)
        is_new, top = rows == NO_ROW, len(self.rows)
        if is_new.any():
            nulls = values.nulls()
            if nulls is not None:
                is_new &= ~nulls
            if len(new := slots.compress(is_new)):
                is_covered = self.covers(int(new.min()), int(new.max()) + 1, count)
                rows[is_new] = new - self.rows.base if is_covered else self.rows.add_all(new)
            if nulls is not None:
                kept = np.flatnonzero(rows != NO_ROW)
                rows, values = rows.take(kept), values.take(kept)
        if len(rows) > 1 and rows.item(0) >= top and is_run(rows):
            self.values.append(rows.item(0), values)
        elif len(rows):
            self.values.overwrite(rows, values)

    def fill(self, slots: IntArray, values: Column, form: Form) -> None:
        """Copy the next ascending batch from a column of this form into a new layout.

        Only the values themselves are copied: a null may hide a number, and strings and zones bring their dictionary.
        The items of lists get new codes when they are written.
        """
        slots, values = without_nulls(slots, values)
        if not len(slots):
            return
        is_unzoned = isinstance(values, TemporalColumn) and values.zones is None
        if not is_unzoned and not isinstance(values, TypedColumn | VectorColumn | RaggedColumn):
            values = lift(list(values.values()))
        if self.values.form is Form.EMPTY and _has_misfits(values, form):
            self.values.state = started(form)
        rows = self.rows.rows(slots)
        places = np.full(rows[-1] - rows[0] + 1, -1)
        places[rows - rows[0]] = np.arange(len(rows))
        self.values.append(rows.item(0), take_or_null(values, places))


def _has_misfits(values: Column, form: Form) -> bool:
    """Return whether only some of the values fit a typed form. On their own, they would start a list."""
    if form is Form.LIST or not isinstance(values, ListColumn):
        return False
    return form_of(values) is Form.LIST and form in map(form_for, values.items)
