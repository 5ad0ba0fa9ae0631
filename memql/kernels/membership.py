"""The kernels for ``IN`` against lists that many rows share: a set lookup, whatever the types."""

from __future__ import annotations

from collections.abc import Sequence
from functools import cached_property
from itertools import accumulate, chain, repeat
from operator import countOf, is_, length_hint
from typing import Any, Final

import numpy as np
from numpy.typing import NDArray

from memoradb.core.columnar.columns import (
    BoolArray,
    CodedLists,
    Column,
    ConstantColumn,
    IntArray,
    Kind,
    ListColumn,
    RaggedColumn,
    RepeatedColumn,
    StringColumn,
    TypedColumn,
    concat,
    lift,
)
from memoradb.core.concurrency.pieces import ITEMS, checked, paced, slices
from memoradb.core.numeric.arrays import all_true, extremes, first_places
from memoradb.core.scalars.allocation import SHORT_LIST, counted
from memoradb.core.semantics import Truth, equals, equivalence_key, in_list
from memoradb.core.temporal.columns import TemporalColumn
from memoradb.core.values import INTEGER_MAX, INTEGER_MIN, NodeRef, RelationshipRef, Value

from . import temporal
from .grouping import rows_by_code
from .per_string import ENTRIES_MAX, Identity, Memo, per_string, remembered
from .strings import string_nulls

TABLE_MIN, TABLE_SHARE = 1 << 16, 16
"""The size limit of a membership table, in bytes: the larger of a fixed and a per-member allowance."""

_OWN_KEYS: Final = frozenset((int, str, NodeRef, RelationshipRef))
"""The types whose values equal themselves and are their own set keys."""

_COMPARISONS_MIN: Final = 128
"""The mean number of comparisons per distinct list at which sets are faster than searching for each row."""

_ROWS_PER_LIST: Final = 256
"""The mean number of rows for a list from which it gets arrays of its own."""

_ITEMS_PER_ROW: Final = 8
"""The items of all lists, for each row, up to which they are converted anew for each batch."""

_NUMBERED: Final = (Kind.NODE, Kind.RELATIONSHIP, Kind.INTEGER)

_SET_MAX: Final = 300_000
"""Maximum keys per set. A set holds the interpreter lock while it grows."""


def shared_list(column: Column) -> list[Value] | None:
    """Return the list that all rows of ``column`` refer to, or None if there is no such list."""
    if isinstance(column, ConstantColumn):
        return column.value if type(column.value) is list else None
    if isinstance(column, CodedLists):
        return column.item(0) if len(column) and all_true(column.codes == column.codes[0]) else None
    if isinstance(column, RepeatedColumn):
        items = shared_list(column.entries)
        return shared_list(column.used()[0]) if items is None else items
    if isinstance(column, ListColumn) and column.items and type(first := column.items[0]) is list:
        return first if all(map(is_, column.items, repeat(first))) else None
    return None


def is_repeated(column: Column, site: object, memo: Memo) -> bool:
    """Return whether ``site`` saw the same long list in its last batch, so that a set pays off even for few rows."""
    items = shared_list(column)
    if items is None or len(items) <= SHORT_LIST:
        return False
    before, memo[site] = memo.get(site), items
    return before is items


def in_constant(a: Column, b: Column, memo: Memo | None = None) -> Column | None:
    """Compute ``a IN b`` if all rows of ``b`` share one list."""
    items = shared_list(b)
    if not items:
        return None if items is None else TypedColumn(Kind.BOOLEAN, np.zeros(len(a), np.bool_))
    if isinstance(a, TemporalColumn) and len(items) <= min(len(a), ITEMS):
        if (column := temporal.in_values(a, items)) is not None:
            return column
    members: ValueSet = remembered(memo, ("IN", Identity(items)), lambda: ValueSet(items))
    if isinstance(a, ConstantColumn):
        return ConstantColumn(members.contains(a.value), len(a))
    if isinstance(a, StringColumn):
        found, nulls = per_string(a, members, members.contain_keys, False, memo), string_nulls(a)
    elif isinstance(a, TypedColumn) and a.kind in (Kind.INTEGER, Kind.FLOAT):
        found, nulls = (members.integers if a.kind == Kind.INTEGER else members.floats).contain(a.data), a.mask
    elif isinstance(a, TypedColumn) and a.kind in (Kind.NODE, Kind.RELATIONSHIP):
        found, nulls = (members.nodes if a.kind == Kind.NODE else members.relationships).contain(a.data), a.mask
    elif (kinds := set(map(type, values := a.values()))) <= {*_OWN_KEYS, float, type(None)}:
        found, nulls = members.contain_keys(values), a.nulls() if type(None) in kinds else None
    else:
        return ListColumn(list(map(members.contains, paced(values))))
    if type(None) in members.kinds:
        nulls = ~found if nulls is None else nulls | ~found
    return TypedColumn(Kind.BOOLEAN, found, nulls)


def in_coded(a: Column, b: CodedLists, memo: Memo | None = None) -> Column | None:
    """Compute ``a IN b`` for lists that an expansion or a join has repeated, such as those collected per group."""
    pairs: Pairs = remembered(memo, ("IN", b.entries), lambda: Pairs(b.entries))
    if (found := pairs.contain(b.codes, a)) is not None:
        return found
    lists = b.as_repeated()
    found = in_constant(a, lists, memo)
    return in_shared(a, lists, memo) if found is None else found


def in_shared(a: Column, b: Column, memo: Memo | None = None) -> Column | None:
    """Compute ``a IN b`` for each distinct Python list in ``b``. Stored lists have no codes, only their identity."""
    if not isinstance(b, ListColumn) or not len(b):
        return None
    entries = b.entries if isinstance(b, RepeatedColumn) else b
    identities = np.fromiter(map(id, entries.items), np.int64, len(entries))
    if isinstance(b, RepeatedColumn):
        identities = identities.take(b.codes)
    known, firsts = first_places(identities)
    count = len(known)
    if isinstance(a, TypedColumn) and a.kind in _NUMBERED and len(a) < _ROWS_PER_LIST * count:
        lists = _ragged(b.take(firsts).values(), _ITEMS_PER_ROW * len(a))
        if lists is not None and (found := Pairs(lists).contain(known.searchsorted(identities), a)) is not None:
            return found
    sample = b.items[:: len(b) >> 6 | 1]
    if sum(map(length_hint, sample)) * len(b) < _COMPARISONS_MIN * count * len(sample):
        return None
    groups, places = rows_by_code(identities)
    if count > ENTRIES_MAX // 4:  # their sets would evict each other
        memo = None
    if isinstance(a, StringColumn) or len(a) < _ROWS_PER_LIST * count:
        a = ListColumn(a.values())
    parts: list[Column] = []
    for rows in checked(groups):
        items = b.items[rows[0]]
        part = in_constant(a.take(rows), ConstantColumn(items, len(rows)), memo)
        if part is None and items is not None:
            return None
        parts.append(ConstantColumn(None, len(rows)) if part is None else part)
    return concat(parts).take(places)


def _ragged(lists: list[Value], items_max: int) -> RaggedColumn | None:
    """Convert Python lists to a column, unless another value is among them or they have too many items."""
    if countOf(map(type, lists), list) < len(lists):
        return None
    offsets = np.fromiter(accumulate(map(len, lists), initial=0), np.int64, len(lists) + 1)
    return RaggedColumn(offsets, lift(list(chain.from_iterable(lists)))) if offsets[-1] <= items_max else None


def _numbers(column: Column) -> tuple[object, IntArray] | None:
    """Return a kind or a dictionary, and integers that are equal exactly if the values of that origin are."""
    if isinstance(column, StringColumn):
        return column.dictionary, column.codes.astype(np.int64)
    return (column.kind, column.data) if isinstance(column, TypedColumn) and column.kind in _NUMBERED else None


class Pairs:
    """All pairs of a list's position and one of its items, as a set of integers."""

    def __init__(self, lists: RaggedColumn) -> None:
        self._lists = lists
        self._origin: object = None
        numbers = _numbers(lists.child)
        if numbers is None or not len(lists.child) or lists.child.nulls() is not None:
            return
        self._low, self._high = extremes(numbers[1])
        if (self._high - self._low + 1) * len(lists) <= INTEGER_MAX:
            self._origin, self._items = numbers

    @cached_property
    def _members(self) -> Members:
        offsets = self._lists.offsets
        owners = np.arange(len(self._lists)).repeat(np.diff(offsets))
        pairs = np.sort(self._paired(owners, self._items[offsets[0] : offsets[-1]]))
        return counted(Members(pairs), pairs.nbytes)

    def _paired(self, owners: IntArray, items: IntArray) -> IntArray:
        return owners * (self._high - self._low + 1) + (items - self._low)

    def contain(self, owners: IntArray, column: Column) -> Column | None:
        """Look each row up in the list at its position in ``owners``. Return None unless it has the items' origin."""
        if self._origin is None or (numbers := _numbers(column)) is None or numbers[0] is not self._origin:
            return None
        clipped = np.clip(numbers[1], self._low, self._high)
        found = (clipped == numbers[1]) & self._members.contain(self._paired(owners, clipped))
        lists = CodedLists(owners, self._lists)
        nulls = column.nulls()
        if nulls is not None:
            nulls = nulls & (lists.lengths() > 0)  # nothing is in an empty list
        if lists.mask is not None:
            nulls = lists.mask if nulls is None else nulls | lists.mask
        return TypedColumn(Kind.BOOLEAN, found, nulls if nulls is not None and nulls.any() else None)


class ValueSet:
    """The elements of a list, indexed on demand for each kind of column."""

    def __init__(self, items: list[Value]) -> None:
        self._items = items
        self.kinds = set(map(type, paced(items)))

    @cached_property
    def integers(self) -> Members:
        """The elements that equal an integer."""
        return self._numbers(int, np.int64)

    @cached_property
    def floats(self) -> Members:
        """The elements that equal a float."""
        return self._numbers(float, np.float64)

    @cached_property
    def nodes(self) -> Members:
        """The slots of the nodes in the list."""
        return self._slots(NodeRef)

    @cached_property
    def relationships(self) -> Members:
        """The slots of the relationships in the list."""
        return self._slots(RelationshipRef)

    def _slots(self, kind: type[NodeRef | RelationshipRef]) -> Members:
        parts = [np.array([v.slot for v in some if type(v) is kind], np.int64) for some in slices(self._items)]
        return Members(np.sort(np.concatenate(parts)))

    def _numbers(self, kind: type, dtype: type) -> Members:
        def converts(v: Value) -> bool:
            return type(v) in (int, float) and INTEGER_MIN <= v <= INTEGER_MAX and kind(v) == v

        parts = [
            np.array(some if self.kinds == {kind} else [kind(v) for v in some if type(v) is kind or converts(v)], dtype)
            for some in slices(self._items)
        ]
        return Members(np.sort(np.concatenate(parts)))

    @cached_property
    def _keyed(self) -> tuple[list[set[Any]], list[Value]]:
        """The keys of the elements that equal themselves, and the other elements (those with a null or NaN)."""
        sets: list[set[Any]] = [set()]
        others: list[Value] = []
        for some in slices(self._items):
            if len(sets[-1]) > _SET_MAX:
                sets.append(counted(set(), 64 * _SET_MAX))
            if self.kinds <= _OWN_KEYS:
                sets[-1].update(some)
                continue
            for item in some:
                if equals(item, item):
                    sets[-1].add(equivalence_key(item))
                else:
                    others.append(item)
        return sets, others

    def contain_keys(self, keys: Sequence[Any]) -> BoolArray:
        """Return a mask of the strings, numbers, nodes or relationships that are in the list."""
        found = np.zeros(len(keys), np.bool_)
        for known in self._keyed[0]:
            found |= np.fromiter(map(known.__contains__, keys), np.bool_, len(keys))
        return found

    def contains(self, value: Value) -> Truth:
        """Evaluate ``value IN items``."""
        if value is None:
            return None
        sets, others = self._keyed
        key = equivalence_key(value)
        for known in sets:
            if key in known:
                return True
        if type(value) in (list, dict):
            return in_list(value, others if equals(value, value) else self._items)
        return None if type(None) in self.kinds else False


class Members:
    """A set of numbers for vectorised lookups: a direct-address table if dense, otherwise a sorted array."""

    __slots__ = ("_low", "_sorted", "_table")

    def __init__(self, members: NDArray[Any]) -> None:
        self._sorted = members
        self._table: BoolArray | None = None
        if not len(members) or members.dtype != np.int64:
            return
        self._low = int(members[0])
        extent = int(members[-1]) - self._low + 1
        if extent <= max(TABLE_MIN, TABLE_SHARE * len(members)):
            self._table = np.zeros(extent + 1, np.bool_)  # the last entry stands for all values outside
            self._table[members - self._low] = True

    def contain(self, values: NDArray[Any]) -> BoolArray:
        """Return a mask of the ``values`` that are in the set."""
        if not len(self._sorted):
            return np.zeros(len(values), np.bool_)
        if self._table is None:
            places = np.minimum(np.searchsorted(self._sorted, values), len(self._sorted) - 1)
            return self._sorted.take(places) == values
        # Without a sign, the distance of a smaller value is a very large one.
        distances = (values.astype(np.int64, copy=False) - self._low).view(np.uint64)
        return self._table.take(np.minimum(distances, np.uint64(len(self._table) - 1), out=distances).view(np.int64))
