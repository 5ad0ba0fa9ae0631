"""Kernels for subscripts, slices and ``range``. Their lists are ragged, so loops over them stay on arrays."""

from __future__ import annotations

from operator import length_hint
from typing import Final

import numpy as np

from memoradb.core.columnar.columns import (
    BoolArray,
    Column,
    ConstantColumn,
    IntArray,
    Kind,
    ListColumn,
    RaggedColumn,
    TypedColumn,
    take_or_null,
)
from memoradb.core.limits import LIST_LENGTH_MAX
from memoradb.core.scalars.allocation import SHORT_LIST
from memoradb.core.values import INTEGER_MAX

from .operands import any_null, integers

_RANGE_MAX: Final = 1 << 61
"""The largest magnitude of an argument of ``range`` for which no difference overflows."""


def _item(lists: Column, index: Column) -> Column | None:
    """Compute ``list[index]``."""
    positions = integers(index)
    if positions is None:
        return None
    if isinstance(lists, RaggedColumn):
        items, starts, sizes = lists.spans()
        positions = _inside(positions, sizes, index.nulls())
        return take_or_null(items, np.where(positions < 0, -1, starts + positions))
    if isinstance(lists, ConstantColumn) and type(lists.value) is list:
        return take_or_null(ListColumn(lists.value), _inside(positions, len(lists.value), index.nulls()))
    if isinstance(lists, ListColumn) and {list, type(None)}.issuperset(map(type, lists.items)):
        sizes = np.fromiter(map(length_hint, lists.items), np.int64, len(lists))  # 0 for null
        positions = _inside(positions, sizes, index.nulls()).tolist()
        return ListColumn([None if at < 0 else items[at] for items, at in zip(lists.items, positions, strict=True)])
    return None


def _inside(positions: IntArray, sizes: IntArray | int, nulls: BoolArray | None) -> IntArray:
    """Count negative positions from the end. Return -1 for nulls and for positions outside their list."""
    positions = positions + (positions < 0) * sizes
    is_missing = (positions < 0) | (positions >= sizes)
    return np.where(is_missing if nulls is None else is_missing | nulls, -1, positions)


def _runs(
    starts: IntArray, counts: IntArray, steps: IntArray | None, nulls: BoolArray | None, room: int = 0
) -> tuple[IntArray, IntArray] | None:
    """Return the offsets and items of one arithmetic sequence for each row.

    Return None for long lists: the scalar functions count those against the limits, and spend little on each item.
    ``room`` is the number of items that are counted already.
    """
    counts = np.maximum(counts, 0)
    if nulls is not None:
        counts[nulls] = 0
    if counts.max() > LIST_LENGTH_MAX or counts.sum() > max(room, SHORT_LIST * len(counts)):
        return None
    offsets = np.zeros(len(counts) + 1, np.int64)
    np.cumsum(counts, out=offsets[1:])
    if steps is None:
        return offsets, np.arange(offsets[-1]) + (starts - offsets[:-1]).repeat(counts)
    places = np.arange(offsets[-1]) - offsets[:-1].repeat(counts)
    return offsets, starts.repeat(counts) + places * steps.repeat(counts)


def _slice(lists: Column, low: Column, high: Column) -> Column | None:
    """Compute ``list[low..high]``."""
    if not isinstance(lists, RaggedColumn) or (start := integers(low)) is None or (stop := integers(high)) is None:
        return None
    items, starts, sizes = lists.spans()
    nulls = any_null((lists, low, high))
    start, stop = (np.clip(bound + (bound < 0) * sizes, 0, sizes) for bound in (start, stop))
    found = _runs(starts + start, stop - start, None, nulls, len(items))
    if found is None:
        return None
    offsets, positions = found
    return RaggedColumn(offsets, items.take(positions), nulls)


def _slice_from(lists: Column, low: Column) -> Column | None:
    return _slice(lists, low, ConstantColumn(INTEGER_MAX, len(lists)))


def _range(*columns: Column) -> Column | None:
    """Compute ``range(start, end)`` or ``range(start, end, step)``."""
    nulls = any_null(columns)
    arguments: list[IntArray] = []
    for column in columns:
        numbers = integers(column)
        if numbers is None or numbers.min() < -_RANGE_MAX or numbers.max() > _RANGE_MAX:
            return None
        arguments.append(numbers if nulls is None else np.where(nulls, 1, numbers))
    start, end = arguments[:2]
    step = arguments[2] if len(arguments) > 2 else None
    if step is not None and not step.all():
        return None
    found = _runs(start, (end - start) // (1 if step is None else step) + 1, step, nulls)
    if found is None:
        return None
    offsets, items = found
    return RaggedColumn(offsets, TypedColumn(Kind.INTEGER, items), nulls)


ITEM: Final = {
    "index": _item,
    "head": lambda lists: _item(lists, ConstantColumn(0, len(lists))),
    "last": lambda lists: _item(lists, ConstantColumn(-1, len(lists))),
}
SLICE: Final = {
    "slice": _slice,
    "slice from": _slice_from,
    "slice to": lambda lists, high: _slice(lists, ConstantColumn(0, len(lists)), high),
    "tail": lambda lists: _slice_from(lists, ConstantColumn(1, len(lists))),
}
RANGE: Final = {"range": _range}
