"""Apply the SET items of several clauses for many rows, in the order in which row-by-row execution applies them.

An edge list sets ``a.name`` and then ``b.name``, and one row's ``b`` is another's ``a``. Both items have the *shape*
``target.name = value``, so their rows are interleaved and written as one column. Shapes that conflict take turns.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from itertools import repeat
from operator import contains, eq
from typing import Any, Final

import numpy as np
from msgspec import Struct

from memoradb.core.columnar.batch import Batch, concat_batches
from memoradb.core.columnar.columns import BoolArray, Column, IntArray, concat
from memoradb.core.values import Value
from memoradb.storage.view import Element

from ...kernels.compile import Evaluator
from ...plan.expr import Literal, MapOf, Variable
from ...plan.nodes import SetLabelsItem, SetPropertiesItem, SetPropertyItem, UpdateItem
from ..runtime.context import Context
from ..runtime.disjoint_rows import holds_elements, mixed_turns
from .maps import as_maps, by_key
from .update import WRITE_ROWS, Effect, apply_items, by_element, in_pieces, update_turns

TARGET: Final = "0"
"""The column that a shape updates. Its other operands are numbered from 1."""

_VALUE: Final = "1"


class Shape(Struct, frozen=True, eq=False):
    """Items with one target, in which columns replace all operands that no update can change."""

    items: tuple[UpdateItem, ...]
    effects: tuple[Effect, ...]
    subjects: tuple[str, ...]
    """The columns through which the items may read what any shape writes."""


class Guard(Struct, frozen=True):
    """A property or label that other clauses have read before the updates run, on elements with all of ``labels``."""

    name: str
    element: Element | None
    labels: frozenset[str]
    is_label: bool = False


class DeferredUpdate(Struct, frozen=True):
    """One use of a shape by a clause."""

    shape: Shape
    operands: tuple[Evaluator, ...]
    guards: tuple[Guard, ...]

    def evaluated(self, batch: Batch, context: Context) -> Batch:
        """Return the input of the shape for the clause's rows."""
        columns = {str(number): evaluate(batch, context) for number, evaluate in enumerate(self.operands)}
        return Batch(columns, batch.length)

    def violations(self, operands: Batch, context: Context) -> BoolArray:
        """Return a mask of the rows that may change what a guard protects."""
        found = np.zeros(operands.length, np.bool_)
        for element, slots, positions in by_element(operands.columns[TARGET]):
            for guard in self.guards:
                if guard.element not in (None, element):
                    continue
                is_guarded = np.ones(len(slots), np.bool_)
                for label in sorted(guard.labels):
                    is_guarded &= context.view.has_label(slots, label)
                if not is_guarded.any():
                    continue
                rows = np.flatnonzero(is_guarded) if positions is None else positions.compress(is_guarded)
                if guard.is_label:
                    found |= _may_set_label(self.shape.items[0], guard.name, operands)
                    continue
                stored = context.view.property(element, slots.compress(is_guarded), guard.name).values()
                for item in self.shape.items:
                    found[rows] |= ~_keeps(item, guard.name, stored, operands.take(rows))
        return found


def _may_set_label(item: UpdateItem, label: str, operands: Batch) -> BoolArray:
    match item:
        case SetLabelsItem(_, labels, _, Variable(name)) if label not in labels:
            lists: list[Any] = operands.columns[name].values()
            return np.fromiter(map(contains, lists, repeat(label)), np.bool_, operands.length)
        case _:
            return np.ones(operands.length, np.bool_)


def _keeps(item: UpdateItem, key: str, stored: list[Value], operands: Batch) -> BoolArray:
    """Return a mask of the rows in which ``item`` is certain to leave ``key`` at its ``stored`` value."""
    match item:
        case SetPropertyItem(_, Literal(written), Variable(name)) if written == key:
            return _identical(operands.columns[name].values(), stored)
        case SetPropertyItem(_, Literal(written)):
            return np.full(len(stored), written != key)
        case SetPropertyItem(_, Variable(name)):
            return ~_identical(operands.columns[name].values(), [key] * len(stored))
        case SetPropertiesItem(_, MapOf(entries), True):
            return np.full(len(stored), key not in dict(entries))
        case SetPropertiesItem(_, Variable(name), merge):
            maps: list[Any] = operands.columns[name].values()
            if set(map(type, maps)) == {dict}:
                return _identical(list(map(dict.get, maps, repeat(key), stored if merge else repeat(None))), stored)
        case _:
            pass
    return np.zeros(len(stored), np.bool_)


def _identical(left: list[Value], right: list[Value]) -> BoolArray:
    same = np.fromiter(map(eq, left, right), np.bool_, len(left))
    if not {int, str, type(None)}.issuperset(map(type, (*left, *right))):  # 1 equals 1.0, also inside a list
        same &= np.fromiter(map(eq, map(repr, left), map(repr, right)), np.bool_, len(left))
    return same


class PendingRows(Struct, frozen=True):
    """The operands of a ``DeferredUpdate``, and the rank of each row in row-by-row execution."""

    shape: Shape
    operands: Batch
    ranks: IntArray


def apply_in_order(pending: Sequence[PendingRows], context: Context) -> None:
    """Apply updates so that each element sees them by rank, and those of one rank in the order of ``pending``."""
    if all(map(_is_blind, pending)):
        _write_by_property(pending, context)
        return
    for shape, batch in _scheduled(pending):
        for piece in in_pieces(iter((batch,)), context):
            for turn in update_turns(piece, shape.items, shape.subjects, context):
                apply_items(turn, shape.effects, context)


def _is_blind(part: PendingRows) -> bool:
    """Return whether an update writes values that are already known, and leaves all other properties alone."""
    match part.shape.items:
        case (SetPropertyItem(_, Literal(), Variable(name)),):
            return name == _VALUE
        case (SetPropertiesItem(_, Variable(name), True),):
            return name == _VALUE and set(map(type, part.operands.columns[name].values())) <= {dict}
        case _:
            return False


def _write_by_property(pending: Sequence[PendingRows], context: Context) -> None:
    """Write each property of blind updates as one column. Unlike turns, this costs no more at a hub."""
    writes: defaultdict[tuple[Element, str], list[tuple[IntArray, Column, IntArray]]] = defaultdict(list)
    for part in pending:
        for element, slots, positions in by_element(part.operands.columns[TARGET]):
            values, ranks = part.operands.columns[_VALUE], part.ranks
            if positions is not None:
                values, ranks = values.take(positions), ranks.take(positions)
            match part.shape.items[0]:
                case SetPropertyItem(_, Literal(str(key))):
                    writes[element, key].append((slots, values, ranks))
                case _:
                    for key, rows, column in by_key(as_maps(values.values(), context), context):
                        chosen = slice(None) if rows is None else rows
                        writes[element, key].append((slots[chosen], column, ranks[chosen]))
    for (element, key), parts in writes.items():
        slots, values, ranks = zip(*parts, strict=True)
        slots, values, order = np.concatenate(slots), concat(values), np.concatenate(ranks).argsort(kind="stable")
        for start in range(0, len(order), WRITE_ROWS):
            context.check()
            rows = order[start : start + WRITE_ROWS]
            context.writer.set_property(element, slots.take(rows), key, values.take(rows))


def _scheduled(pending: Sequence[PendingRows]) -> Iterator[tuple[Shape, Batch]]:
    shapes = list(dict.fromkeys(part.shape for part in pending))
    batches = [concat_batches([part.operands for part in pending if part.shape is shape]) for shape in shapes]
    order = np.concatenate([part.ranks for part in pending]).argsort(kind="stable")
    if len(shapes) == 1:
        yield shapes[0], batches[0].take(order)
        return
    numbers = np.repeat([shapes.index(part.shape) for part in pending], [len(part.ranks) for part in pending])
    positions = np.empty(len(numbers), np.int64)  # of each row in the batch of its shape
    for number, batch in enumerate(batches):
        positions[numbers == number] = np.arange(batch.length)
    numbers, positions = numbers.take(order), positions.take(order)
    for turn in mixed_turns([codes.take(order) for codes in _touched(pending)], numbers):
        number = numbers.item(turn.item(0))
        yield shapes[number], batches[number].take(positions.take(turn))


def _touched(pending: Sequence[PendingRows]) -> list[IntArray]:
    """Return the codes of the elements that each row uses, by column."""
    parts: list[list[IntArray]] = []
    for part in pending:
        columns = part.operands.columns
        read = [name for name in part.shape.subjects if name != TARGET and holds_elements(columns[name])]
        parts.append([element_codes(columns[name]) for name in (TARGET, *read)])
    return padded_columns(parts)


def padded_columns(parts: Sequence[Sequence[IntArray]]) -> list[IntArray]:
    """Concatenate tables by column. A table with fewer columns repeats its last."""
    width = max(map(len, parts))
    return [np.concatenate([part[min(place, len(part) - 1)] for part in parts]) for place in range(width)]


def element_codes(column: Column) -> IntArray:
    """Number nodes and relationships together. Nulls are negative, and other values raise TypeMismatch."""
    codes = -1 - np.arange(len(column))
    for element, slots, positions in by_element(column):
        codes[slice(None) if positions is None else positions] = 2 * slots + (element is Element.NODE)
    return codes
