"""Memory accounting: the size in bytes of values, columns, batches, arrays and bitmaps.

Query memory budgets, the database's ``memory_limit`` and the history caches all count with these functions. Arrays are
counted exactly and Python objects with ``sys.getsizeof``. Query intermediates are sampled, so that measuring them costs
less than producing them. Stored values are not: storage keeps running totals, and must subtract exactly what it added.
"""

# Narrowing a Value leaves unknown element types (lists of any values), so strict reports about them are only noise.
# pyright: reportUnknownVariableType=false, reportUnknownArgumentType=false, reportUnknownMemberType=false

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence
from itertools import chain, repeat
from sys import getsizeof
from typing import TYPE_CHECKING, Any, Final

import numpy as np
from numpy.typing import NDArray

from ..columnar.batch import Batch
from ..columnar.columns import (
    CodedLists,
    Column,
    ConstantColumn,
    FinishedColumn,
    ListColumn,
    MapColumn,
    PathColumn,
    RaggedColumn,
    StringColumn,
    TypedColumn,
)
from ..columnar.vector_columns import VectorColumn
from ..concurrency.pieces import ITEMS, in_runs, spend
from ..numeric.arrays import distinct
from ..scalars.allocation import LEDGER
from ..scalars.vectors import Vector
from ..temporal.columns import TemporalColumn
from ..values import NodeRef, RelationshipRef, Value
from .regions import is_region

if TYPE_CHECKING:
    from pyroaring import BitMap

ENTRY_BYTES: Final = 100
"""Estimated size of a dict entry, including an unshared key and an integer value."""

NUMBER_BYTES: Final = 24
"""Size of a boxed Python number."""

_SAMPLE: Final = 256
"""Maximum number of list items measured when sampling."""

_SMALL_MAP: Final = 8
"""Maximum number of entries in a map of numbers that is measured without looking for shared objects."""

_COLUMN_BYTES: Final = 200
"""Fixed overhead of a column: the object and its array headers."""

_REFERENCE_BYTES: Final = 80
"""Size of a node or relationship reference, including its slot number."""

_FIELD_BYTES: Final = 32
"""Size of one component of a temporal value, point or path."""

_NUMBERS: Final = frozenset((int, float, bool, type(None)))
_STRINGS: Final = frozenset((str, type(None)))
_FLAT: Final = _NUMBERS | _STRINGS
_REFERENCES: Final = frozenset((NodeRef, RelationshipRef))


def value_bytes(value: Value, stored: bool = False) -> int:
    """Return the size of a value, including its contents.

    ``stored`` measures a property value on the commit path. A number or null then costs nothing beyond its slot in the
    column, a list is known to hold scalars of one type and is not sampled, and other scalars count at shallow size.
    """
    kind = type(value)
    if kind in _NUMBERS:
        return 0 if stored else getsizeof(value)
    if kind is list:
        if not stored:
            return getsizeof(value) + (items_bytes(value) if value else 0)
        if value and type(value[0]) in _NUMBERS:
            return getsizeof(value) + NUMBER_BYTES * len(value)
        # A generator lets other threads run, without a cancellation check that would break a running total.
        return getsizeof(value) + sum(map(getsizeof, value if len(value) <= ITEMS else (item for item in value)))
    if kind is Vector:
        return getsizeof(value.elements) + NUMBER_BYTES * len(value.elements)
    if stored or kind is str or kind is bytes:
        return getsizeof(value)
    if kind is dict:
        if not value:
            return getsizeof(value)
        if len(value) <= _SMALL_MAP and _NUMBERS.issuperset(map(type, value.values())):
            return sum(map(getsizeof, (value, *value, *value.values())))
        return getsizeof(value) + items_bytes(list(value)) + items_bytes(list(value.values()))
    if kind is NodeRef or kind is RelationshipRef:
        return _REFERENCE_BYTES
    parts = 0
    for name in ("coordinates", "nodes", "relationships"):
        parts += len(getattr(value, name, ()))
    return getsizeof(value) + _FIELD_BYTES * (parts or 4)


def stored_values_bytes(values: Sequence[Value]) -> int:
    """Return the total size of property values, without sampling."""
    kinds = set(map(type, values))
    if kinds == {str}:
        return sum(map(str.__sizeof__, values))  # equal to ``getsizeof``, and several times faster
    if kinds <= _STRINGS:
        return sum(map(getsizeof, values))
    return sum(map(value_bytes, values, repeat(True)))


def items_bytes(items: Sequence[Value]) -> int:
    """Estimate the size of a list's items from an evenly spaced sample. Shared objects count once."""
    count = len(items)
    if not count:
        return 0
    sample = items if count <= _SAMPLE else items[:: -(-count // _SAMPLE)]
    if sample[0] is None and sample.count(None) == len(sample):
        return getsizeof(None)
    if (ledger := LEDGER.get()) is not None:
        spend(len(sample) + 8)  # shared nested values are visited once per path to them
        if ledger.bytes:
            ledger.share(items, sample)
    single = {id(v): v for v in sample}.values()
    kinds = set(map(type, single))
    if kinds == {float}:
        total = NUMBER_BYTES * len(single)
    elif kinds <= _REFERENCES:
        total = _REFERENCE_BYTES * len(single)
    elif kinds == {dict}:
        total = _maps_bytes(single)
    else:
        total = sum(map(str.__sizeof__ if kinds == {str} else getsizeof if kinds <= _FLAT else value_bytes, single))
    # If the sample mostly repeats the same objects, assume that the rest does too and do not extrapolate.
    return total if len(single) < len(sample) // 2 else total * count // len(sample)


def _maps_bytes(maps: Collection[dict[str, Value]]) -> int:
    """Return the size of maps. Flat ones, such as the rows of a load, are measured without a call for each."""
    if (entries_max := max(map(len, maps))) <= _SAMPLE:
        values = list(chain.from_iterable(map(dict.values, maps)))
        kinds = list(map(type, values))
        size = sum(map(getsizeof, maps)) + sum(map(str.__sizeof__, chain.from_iterable(maps)))
        if entries_max <= _SMALL_MAP and set(kinds) <= _NUMBERS | _REFERENCES:
            references = sum(map(kinds.count, _REFERENCES))
            return size + _REFERENCE_BYTES * references + NUMBER_BYTES * (len(kinds) - references)
        ledger = LEDGER.get()
        if set(kinds) <= _FLAT and (ledger is None or not ledger.bytes):  # or it must learn who holds its strings
            spend(len(values))
            return size + sum(map(getsizeof, values))
    return sum(map(value_bytes, maps))


def column_bytes(column: Column, item_bytes: int | None = None) -> int:
    """Return the size of a column, excluding a shared string dictionary.

    If ``item_bytes`` is given, each row that is a Python object is charged that flat amount instead of being measured.
    """
    if type(column) is ListColumn and item_bytes is None:
        return _COLUMN_BYTES + 8 * len(column.items) + items_bytes(column.items)
    if type(column) is FinishedColumn:
        return _COLUMN_BYTES + column.size_bytes
    if isinstance(column, TypedColumn):
        return _COLUMN_BYTES + column.data.nbytes + (0 if column.mask is None else column.mask.nbytes)
    if isinstance(column, StringColumn):
        return _COLUMN_BYTES + 4 * len(column)  # some columns compute their codes only on demand
    if isinstance(column, ConstantColumn):
        if (ledger := LEDGER.get()) is not None and ledger.bytes:
            ledger.share((column.value,), (column.value,))
        return _COLUMN_BYTES + (value_bytes(column.value) if item_bytes is None else item_bytes)
    if isinstance(column, TemporalColumn):
        mask = 0 if column.mask is None else column.mask.nbytes
        return _COLUMN_BYTES + sum(a.nbytes for a in column.arrays) + mask
    if isinstance(column, MapColumn):
        return sum(column_bytes(values, item_bytes) for values in column.entries.values())
    if isinstance(column, CodedLists):  # other batches pay for the entries that only they use
        items, _, lengths = CodedLists(distinct(column.codes), column.entries).spans()
        share = int(lengths.sum()) / max(len(items), 1)
        return _COLUMN_BYTES + column.codes.nbytes + int(share * _entries_bytes(column.entries, item_bytes))
    if isinstance(column, RaggedColumn):
        mask = 0 if column.mask is None else column.mask.nbytes
        return _COLUMN_BYTES + column.offsets.nbytes + column_bytes(column.child, item_bytes) + mask
    if isinstance(column, PathColumn):
        mask = 0 if column.mask is None else column.mask.nbytes
        arrays = column.offsets.nbytes + column.nodes.nbytes + column.relationships.nbytes
        return _COLUMN_BYTES + arrays + mask
    if item_bytes is not None:
        return _COLUMN_BYTES + len(column) * item_bytes
    if isinstance(column, VectorColumn):  # at the size of its values, which the holder may ask for at any time
        return _COLUMN_BYTES + 8 * len(column) + _unpacked_bytes(column) + items_bytes(column.other_values())
    return column_bytes(ListColumn(column.values()))


def _entries_bytes(entries: RaggedColumn, item_bytes: int | None) -> int:
    """Estimate the size of lists that many batches share from a sample, so that each batch pays little for it."""
    items = entries.child
    if len(items) <= _SAMPLE:
        return column_bytes(entries, item_bytes)
    sample = items.take(np.arange(0, len(items), len(items) // _SAMPLE))
    return entries.offsets.nbytes + (column_bytes(sample, item_bytes) - _COLUMN_BYTES) * len(items) // len(sample)


def _unpacked_bytes(column: VectorColumn) -> int:
    """Return the size of a column's distinct vectors as Python values."""
    counts = VectorColumn(column.blocks, distinct(column.references)).layouts()
    return (8 + NUMBER_BYTES) * sum(layout.dimensions * count for layout, count in counts.items())


def batch_bytes(batch: Batch, shared: Collection[str] = ()) -> int:
    """Return the size of a batch: its columns, row numbers and weights.

    The Python objects in the columns ``shared`` are held elsewhere, so only the references to them count.
    """
    total = 0
    for name, column in batch.columns.items():
        total += column_bytes(column, 8 if name in shared else None)
    for array in (batch.row, batch.weight):
        total += 0 if array is None else array.nbytes
    return total


def array_bytes(*arrays: NDArray[Any]) -> int:
    """Return the private memory of the arrays. Arrays mapped from files count as zero."""
    return sum(array.nbytes for array in arrays if _is_own(array))


def _is_own(array: NDArray[Any]) -> bool:
    if array.size and not any(array.strides):
        return False  # a broadcast scalar
    owner: Any = array
    while isinstance(owner.base, np.ndarray):
        owner = owner.base
    return owner.base is None or is_region(array)


def bitmap_bytes(bitmap: BitMap) -> int:
    """Return the size of a roaring bitmap's containers plus a fixed overhead."""
    held = bitmap.get_statistics()
    return 64 + held["n_bytes_array_containers"] + held["n_bytes_run_containers"] + held["n_bytes_bitset_containers"]


STEP_BYTES: Final = 512 << 10
"""Estimated bytes in a step. Hashing or comparing a value takes time in proportion to its size."""

_FEW: Final = 16
"""The number of values that always fit in one step."""


def step_size(values: list[Any]) -> int:
    """Return how many of ``values`` fit in a step, judging by three of them."""
    if len(values) <= _FEW:
        return _FEW
    largest = max(map(value_bytes, (values[0], values[len(values) // 2], values[-1])))
    return max(1, min(ITEMS, STEP_BYTES // largest))


def weighed[T](values: list[T]) -> Iterable[T]:
    """Iterate with checks, which come more often the larger the values are."""
    return values if len(values) <= _FEW else in_runs(values, step_size(values))
