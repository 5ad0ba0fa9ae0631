"""The form of typed lists: which lists go to its ``Items``, which to its side table, and when the form ends.

Each function takes the ``State`` of a column in that form, unless it says otherwise.
"""

from __future__ import annotations

from operator import length_hint
from typing import Any, Final

from msgspec.structs import replace
from numpy.typing import NDArray

from memoradb.core.columnar.columns import Column, IntArray, StringColumn
from memoradb.core.columnar.list_columns import ITEMS_MAX, TypedLists
from memoradb.core.ram.footprint import NUMBER_BYTES
from memoradb.core.values import Value

from .forms import State, fits
from .items import LENGTH_MASK
from .pieces import BULK_BYTES

ITEMS_MEAN_MAX: Final = 64
"""Mean items above which lists are no longer typed. Long values are freed and erased file by file, not by a rebuild."""

ITEMS_FREE: Final = 1 << 16
"""The items that a column may have beyond that mean, so that its first few lists do not decide."""

STRING_BYTES_FREE: Final = 1 << 16
"""The size of a dictionary from which long strings end the form. Untyped lists can leave memory, and it cannot."""

LIST_MISFITS_MAX: Final = 256
"""The most misfits among typed lists. Each makes its batch Python objects, so that more would leave no gain."""

SIDE_ITEMS_MIN: Final = 32
"""The items from which a list that is overwritten singly waits in the side table.

It is likely to change again, and each version would be converted, and leave its items behind.
"""

SIDE_LISTS_MAX: Final = 16
"""The values in the side table from which no further list waits there."""


def list_at(state: State, slot: int) -> Value:
    """Return the value of a slot below the column's length."""
    assert state.items is not None
    return state.items.item(state.data.item(slot)) if state.present[slot] else state.misfits.get(slot)


def codes_in(state: State, data: NDArray[Any]) -> NDArray[Any]:
    """Return the codes of the strings that some entries of ``data`` stand for, in any form that has a dictionary."""
    if state.items is None:
        return data
    return state.items.of(data) if state.items.are_strings else data[:0]


def write_lists(state: State, rows: IntArray | slice, values: Column) -> bool:
    """Try to write typed lists at once to a column of any form, and return whether it takes them."""
    if state.items is None or not isinstance(values, TypedLists):
        return False
    if len(values.child) and not state.items.takes(are_strings=isinstance(values.child, StringColumn)):
        return False
    state.data[rows] = state.items.add_all(values)
    state.present[rows] = True if values.mask is None else ~values.mask
    return True


def may_wait(state: State, slot: int, value: Value) -> bool:
    """Return whether a single new value should go to the side table, even if it fits."""
    is_long = type(value) is list and SIDE_ITEMS_MIN <= len(value) <= ITEMS_MAX  # pyright: ignore[reportUnknownArgumentType]
    return is_long and (slot in state.misfits or len(state.misfits) < SIDE_LISTS_MAX)


def settled(state: State, slots: list[int]) -> State:
    """Write some lists of the side table to the arrays, and return a state whose table lacks them.

    No value changes, so there is no undo. A reader that has found a slot without a span still has the old table.
    """
    assert state.items is not None
    misfits = state.misfits.copy()
    for slot in slots:
        state.data[slot] = state.items.add(misfits.pop(slot))
        state.present[slot] = True
    return replace(state, misfits=misfits)


def waiting(state: State) -> list[int]:
    """Return the slots of the lists in the side table that can go to the arrays together."""
    slots = [slot for slot, value in state.misfits.items() if fits(state, value)]
    # While there are no items, lists of strings and of integers both fit.
    kinds = {slot: type(value[0]) for slot in slots if (value := state.misfits[slot])}
    first = next(iter(kinds.values()), None)
    return [slot for slot in slots if kinds.get(slot, first) is first]


def are_few(misfits: dict[int, Value]) -> bool:
    """Return whether the form may have these values in its side table."""
    return len(misfits) <= LIST_MISFITS_MAX and misfit_bytes(misfits) <= BULK_BYTES


def misfit_bytes(misfits: dict[int, Value]) -> int:
    """Estimate the size of values by their lengths, without reading the items of long lists."""
    return sum((8 + NUMBER_BYTES if type(value) is list else 1) * length_hint(value) for value in misfits.values())


def are_long(spans: IntArray, rows: int) -> bool:
    """Return whether a column with these lists in so many rows should give the form up."""
    return bool((spans & LENGTH_MASK).sum() > ITEMS_MEAN_MAX * rows + ITEMS_FREE)
