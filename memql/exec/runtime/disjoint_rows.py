"""Split a batch into *turns*: sets of rows that share no element, and so can be updated together.

A row's turn follows those of all earlier rows that share an element with it. Each element therefore sees its updates
in row order.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence, Set
from itertools import chain, islice
from typing import Final

import numpy as np

from memoradb.core.columnar.batch import Batch
from memoradb.core.columnar.columns import (
    CodedLists,
    Column,
    ConstantColumn,
    IntArray,
    Kind,
    MapColumn,
    RaggedColumn,
    StringColumn,
    TypedColumn,
)
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.concurrency.pieces import ITEMS
from memoradb.core.numeric.array_sets import is_in
from memoradb.core.values import NodeRef, PathRef, RelationshipRef, Value

from .context import Context

_ELEMENTS: Final = frozenset((NodeRef, RelationshipRef, PathRef))


def single_rows(batch: Batch) -> Iterable[Batch]:
    """Give each row a turn of its own."""
    return (batch.slice(i, i + 1) for i in range(batch.length))


def turns(batch: Batch, written: Set[str], read: Set[str]) -> Iterable[Batch]:
    """Split ``batch``, whose rows touch only the elements in the columns ``written`` and ``read``."""
    parts: list[IntArray] = []
    for name in (*written, *(read - written)):
        column = batch.columns[name]
        if not isinstance(column, TypedColumn) or not holds_elements(column):
            return single_rows(batch)
        codes = 2 * column.data + (column.kind == Kind.NODE)
        if column.mask is not None:
            codes = np.where(column.mask, -1 - np.arange(batch.length), codes)
        if name in written or is_in(codes, parts[: len(written)]).any():
            parts.append(codes)
    if np.diff(np.sort(np.concatenate(parts))).all():
        return (batch,)
    numbers = occurrences(parts[0]) if len(parts) == 1 else _turn_numbers(parts)
    return map(batch.take, np.split(np.argsort(numbers, kind="stable"), np.cumsum(np.bincount(numbers))[:-1]))


def mixed_turns(parts: Sequence[IntArray], kinds: IntArray) -> list[IntArray]:
    """Return the rows of each turn for updates of several ``kinds``, which touch the elements coded in ``parts``.

    A turn has one kind. It may hold consecutive updates of one element, which the caller keeps in order.
    """
    if len(parts) == 1:
        order = np.argsort(parts[0], kind="stable")
        ordered, numbers = parts[0].take(order), np.empty(len(order), np.int64)
        switches = np.cumsum(np.diff(kinds.take(order), prepend=0) != 0)
        numbers[order] = switches - switches.take(ordered.searchsorted(ordered))
    else:
        numbers = _turn_numbers(parts)
    numbers = numbers * (kinds.max() + 1) + kinds
    order = np.argsort(numbers, kind="stable")
    return np.split(order, np.flatnonzero(np.diff(numbers.take(order))) + 1)


def occurrences(codes: IntArray) -> IntArray:
    """Count the earlier occurrences of each code."""
    order = np.argsort(codes, kind="stable")
    ordered, counts = codes.take(order), np.empty(len(codes), np.int64)
    counts[order] = np.arange(len(codes)) - ordered.searchsorted(ordered)
    return counts


def _turn_numbers(parts: Sequence[IntArray]) -> IntArray:
    free = dict.fromkeys(np.concatenate(parts).tolist(), 0)  # each element's first free turn
    numbers: list[int] = []
    for row in zip(*(part.tolist() for part in parts), strict=True):
        numbers.append(number := max(map(free.__getitem__, row)))
        for code in row:
            free[code] = number + 1
    return np.array(numbers, np.int64)


def columns_with_elements(batch: Batch, names: Iterable[str], context: Context) -> list[str]:
    """Return those of the columns ``names`` that contain a graph element."""
    return [name for name in names if name not in context.parameter_columns and holds_elements(batch.columns[name])]


def holds_elements(column: Column) -> bool:
    """Return whether ``column`` contains a node, relationship or path, including inside lists and maps."""
    if isinstance(column, TypedColumn):
        return column.kind in (Kind.NODE, Kind.RELATIONSHIP)
    if isinstance(column, StringColumn):
        return False
    if isinstance(column, MapColumn):
        return any(map(holds_elements, column.entries.values()))
    if isinstance(column, RaggedColumn):
        return holds_elements((column.used()[0] if isinstance(column, CodedLists) else column).child)
    return _any_element([column.value] if isinstance(column, ConstantColumn) else column.values())


def _any_element(values: list[Value]) -> bool:
    """Search ``values`` one level of nesting at a time."""
    kinds = set(map(type, values))
    if not kinds.isdisjoint(_ELEMENTS):
        return True
    for kind in kinds & {dict, list}:
        holders = values if len(kinds) == 1 else [value for value in values if type(value) is kind]
        items = chain.from_iterable(map(dict.values, holders) if kind is dict else holders)
        while some := list(islice(items, ITEMS)):
            check_cancelled()
            if _any_element(some):
                return True
    return False
