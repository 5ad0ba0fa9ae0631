"""Decides when a checkpoint rebuilds a column to free the values that no snapshot can read.

A rebuild costs the column's live values, so it waits until a fixed share of the column is waste.
"""

from __future__ import annotations

from collections.abc import Callable
from contextlib import AbstractContextManager
from typing import Final

from pyroaring import BitMap

from memoradb.core.columns import packed_values
from memoradb.core.footprint import stored_values_bytes

from .column import PropertyColumn, Waste
from .forms import Form
from .layout import in_steps, is_dense

WASTE_SHARE: Final = 4
"""A column is rebuilt once it has lost one value or byte for this many that it has."""

UNUSED_SHARE: Final = 8
"""A dictionary is worth rebuilding once unused strings are one part in this many of its column's files."""


def reclaim(
    column: PropertyColumn,
    dead: BitMap,
    room_bytes: float,
    lock: AbstractContextManager[object],
    rest: Callable[[], None],
) -> bool:
    """Give up the ``dead`` slots, and rebuild the column if it pays. Return whether that calls for a checkpoint.

    Call this without the writer ``lock``. The rebuild waits while the live values need more memory than ``room_bytes``.
    """
    is_upgraded = not column.is_surveyed
    if is_upgraded:
        column.survey(rest, lock)
    if dead and (gone := column.owners & dead):
        is_decided = len(gone) * WASTE_SHARE >= len(column.owners)
        size = 0 if is_decided else _loose_bytes(column, gone, rest)
        with lock:
            column.disown(gone)
            column.waste.rows += len(gone)
            column.waste.bytes += size
            column.waste.may_have_strings = True
    if column.stored is not None and column.waste == Waste():  # leave an unused column undecoded
        return False
    if not _is_wasteful(column) and not _has_unused_strings(column, rest):
        return is_upgraded
    count = len(column.owners)
    if count and column.layout.values.bytes * count / (count + column.waste.rows) > room_bytes:
        return is_upgraded
    column.rebuild(rest, lock)
    return True


def _loose_bytes(column: PropertyColumn, slots: BitMap, rest: Callable[[], None]) -> int:
    """Return the size of some values, unless the column has all in arrays. A few may be most of its size."""
    layout = column.layout
    values = layout.values
    if values.form is not Form.LIST and values.vectors is None and not values.state.misfits:
        return 0
    return sum(stored_values_bytes(packed_values(layout.gather(part))) for part in in_steps(slots, rest))


def _is_wasteful(column: PropertyColumn) -> bool:
    layout, waste, count = column.layout, column.waste, len(column.owners)
    return (
        waste.rows * WASTE_SHARE > count
        or waste.bytes * WASTE_SHARE > layout.values.bytes
        or not is_dense(len(layout.rows), 2 * count)
        or column.is_filled(WASTE_SHARE)
    )


def _has_unused_strings(column: PropertyColumn, rest: Callable[[], None]) -> bool:
    if not column.waste.may_have_strings:
        return False
    column.waste.may_have_strings = False  # first, since the writer may set it again
    layout = column.layout
    if layout.values.form is not Form.STRING:
        return False
    unused = layout.values.unused_string_bytes(map(layout.rows.rows, in_steps(column.owners.copy(), rest)))
    if unused * UNUSED_SHARE <= (layout.values.file_bytes or layout.values.bytes):
        return False
    column.waste.may_have_strings = True  # until the rebuild has succeeded
    return True
