"""Number encoded keys that do not fit into one integer: datetimes, floats, paths, lists, or many columns.

Rows are numbered by a hash of their arrays, and then compared with the first row of that number. A list or a path adds
its length and a hash of its items to those arrays. Unless that hash is exact, its items are compared separately.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from operator import is_
from typing import Any, Final, TypeAlias

import numpy as np
from msgspec import Struct
from numpy.typing import NDArray

from memoradb.core.columnar.columns import (
    SHARED_ITEMS_MIN,
    BoolArray,
    CodedLists,
    Column,
    IntArray,
    Kind,
    PathColumn,
    RaggedColumn,
    StringColumn,
    TypedColumn,
)
from memoradb.core.numeric.arrays import item_positions, largest, offsets_of, true_positions
from memoradb.core.numeric.growth import grown
from memoradb.core.temporal.columns import TemporalColumn

from .grouping import float_codes
from .integer_table import MIX, IntegerTable
from .ragged import flattened, true_counts

ITEMS_MAX: Final = 1 << 21
"""The most items of a column's lists in one batch. They are hashed in one step, with 32 bytes of arrays for each."""

ROWS_PER_LIST_MAX: Final = 32
"""The rows for each shared list above which the dict is quicker: it takes 2 microseconds for a list, and hashing takes
60 nanoseconds for a row."""

_HALF: Final = np.uint64(32)


class _Lists(Struct, frozen=True):
    """The lists of one column in a batch. Two ``items`` are equal exactly if they are equivalent."""

    offsets: IntArray
    items: NDArray[Any]

    @property
    def bytes(self) -> int:
        return self.offsets.nbytes + self.items.nbytes

    def take(self, rows: IntArray) -> _Lists:
        """Return the lists of some distinct ascending rows."""
        if len(rows) == len(self.offsets) - 1:
            return self
        if not len(self.items):
            return _Lists(self.offsets[: len(rows) + 1], self.items)
        starts = self.offsets.take(rows)
        offsets = offsets_of(self.offsets[1:].take(rows) - starts)
        return _Lists(offsets, self.items.take(item_positions(starts, offsets)))


_Keys: TypeAlias = tuple[list[IntArray], list[_Lists]]


class _FirstLists:
    """The list of each number's first row, for one column."""

    def __init__(self, dtype: np.dtype[Any]) -> None:
        self._offsets: IntArray = np.zeros(1, np.int64)
        self._items: NDArray[Any] = np.zeros(0, dtype)

    @property
    def bytes(self) -> int:
        return self._offsets.nbytes + self._items.nbytes

    def add(self, known: int, lists: _Lists) -> None:
        """Append lists to the ``known`` ones."""
        offsets, items = lists.offsets, lists.items
        start = self._offsets.item(known)
        self._offsets = grown(self._offsets, known + len(offsets), known + 1)
        self._offsets[known : known + len(offsets)] = offsets + start
        self._items = grown(self._items, start + len(items), start)
        self._items[start : start + len(items)] = items

    def differing(self, numbers: IntArray, lists: _Lists, asked: BoolArray) -> IntArray:
        """Return the ``asked`` rows whose items differ from the ones of their number. The lengths must be equal."""
        rows = true_positions(asked)
        some = lists.take(rows)
        differs = self._items.take(item_positions(self._offsets.take(numbers.take(rows)), some.offsets)) != some.items
        return rows.take(some.offsets[1:].searchsorted(true_positions(differs), "right"))


class _Hasher:
    """Hashes lists as polynomials modulo 2^64. One running sum serves all, as in Karp and Rabin's search.

    The base exceeds the items of the first batch. A short list of such items is thus a number with those digits, which
    no other list of that length shares: its hash is *exact*.
    """

    def __init__(self, items: NDArray[Any]) -> None:
        self._base = min(max(int(items.max(initial=0)), 16) * 3 // 2 | 1, int(MIX))  # odd, so that it has an inverse
        self._digits = next(count for count in range(64) if self._base ** (count + 1) > 1 << 64)
        self.powers = np.zeros((2, 0), np.uint64)
        """The powers of the base and of its inverse."""

    def hashed(self, lists: _Lists) -> tuple[IntArray, IntArray, _Lists]:
        """Return the hashes, the lengths with the sign flipped where a hash is not exact, and only those lists."""
        offsets, items = lists.offsets, lists.items
        lengths, terms = offsets[1:] - offsets[:-1], items.astype(np.int64).view(np.uint64)
        if largest(lengths) <= self._digits and terms.max(initial=0) < self._base:
            return self._sums(terms, offsets), lengths, _Lists(np.zeros(len(offsets), np.int64), items[:0])
        is_digit = terms < self._base
        is_exact = (lengths <= self._digits) & (true_counts(is_digit, offsets) == lengths)
        terms = np.where(is_digit, terms, _folded(terms.view(np.int64)) * MIX)
        rest = _Lists(offsets_of(np.where(is_exact, 0, lengths)), items.compress(~is_exact.repeat(lengths)))
        return self._sums(terms, offsets), np.where(is_exact, lengths, -lengths), rest

    def _sums(self, terms: NDArray[np.uint64], offsets: IntArray) -> IntArray:
        count = len(terms)
        if count >= self.powers.shape[1]:
            factors = np.array([[self._base], [pow(self._base, -1, 1 << 64)]], np.uint64)
            self.powers = factors.repeat(count + 1 + count // 4, axis=1).cumprod(axis=1)
        terms *= self.powers[0, :count]
        sums = np.zeros(count + 1, np.uint64)
        terms.cumsum(out=sums[1:])
        ends = sums.take(offsets)
        return ((ends[1:] - ends[:-1]) * self.powers[1].take(offsets[:-1])).view(np.int64)


class WideKeys:
    """Assigns consecutive numbers to rows, in order of first appearance. After a refusal it cannot be used again."""

    def __init__(self, check: Callable[[], None]) -> None:
        self._check = check
        self._table = IntegerTable(check=check)
        self._forms: list[object] = []
        self._firsts: list[IntArray] = []
        """For each array of the keys, its value in the first row of each number."""
        self._first_lists: list[_FirstLists] = []
        self._waiting: list[_Keys] = []
        """First rows that follow those. Copying them takes a third of the time, so it waits until a key repeats."""
        self._waiting_bytes = 0
        self._stored = 0
        self._hashers: dict[int, _Hasher] = {}
        """By the place of a column of lists."""

    @property
    def bytes(self) -> int:
        """The memory used, in bytes."""
        firsts = sum(array.nbytes for array in self._firsts) + sum(lists.bytes for lists in self._first_lists)
        return (
            self._table.bytes + firsts + self._waiting_bytes + sum(one.powers.nbytes for one in self._hashers.values())
        )

    def assign(self, columns: Sequence[Column], row: IntArray | None) -> tuple[IntArray, IntArray] | None:
        """Work like ``IntegerTable.assign``. Refuse other encodings than before, and two keys with one hash."""
        if (encoded := self._encoded(columns, row)) is None:
            return None
        words, lists = encoded
        numbers, fresh = self._table.assign(_hashed(words))
        if len(fresh):
            some = [word if len(fresh) == len(word) else word.take(fresh) for word in words]
            self._waiting.append((some, [each.take(fresh) for each in lists]))
            self._waiting_bytes += sum(word.nbytes for word in some) + sum(each.bytes for each in self._waiting[-1][1])
        is_old = np.ones(len(numbers), np.bool_)
        is_old[fresh] = False
        return (numbers, fresh) if np.array_equal(self._matching(numbers, words, lists, is_old), is_old) else None

    def find(self, columns: Sequence[Column], row: IntArray | None) -> IntArray | None:
        """Return each row's number, or -1. Refuse other encodings than before."""
        if (encoded := self._encoded(columns, row)) is None:
            return None
        words, lists = encoded
        numbers = self._table.find(_hashed(words))
        return np.where(self._matching(numbers, words, lists, numbers >= 0), numbers, -1)

    def _matching(self, numbers: IntArray, words: list[IntArray], lists: list[_Lists], asked: BoolArray) -> BoolArray:
        """Return a mask of the ``asked`` rows that equal the first row of their number."""
        matches = asked.copy()
        if not matches.any():
            return matches
        self._store_waiting()
        for firsts, word in zip(self._firsts, words, strict=True):
            matches &= firsts.take(numbers) == word
        for first_lists, some in zip(self._first_lists, lists, strict=True):
            if len(some.items):
                matches[first_lists.differing(numbers, some, matches)] = False
        return matches

    def _store_waiting(self) -> None:
        for words, lists in self._waiting:
            self._check()
            known = self._stored
            self._stored += len(words[0])
            for place, word in enumerate(words):
                self._firsts[place] = grown(self._firsts[place], self._table.count, known)
                self._firsts[place][known : self._stored] = word
            for first_lists, some in zip(self._first_lists, lists, strict=True):
                first_lists.add(known, some)
        self._waiting = []
        self._waiting_bytes = 0

    def _encoded(self, columns: Sequence[Column], row: IntArray | None) -> _Keys | None:
        """Return arrays and lists, in all of which two rows are equal exactly if their keys are equivalent."""
        if len(columns) >= 64:
            return None
        nulls = np.zeros(len(columns[0]), np.int64)  # one bit for each column
        words: list[IntArray] = [nulls] if row is None else [nulls, row]
        forms: list[object] = []
        lists: list[_Lists] = []
        for place, column in enumerate(columns):
            if isinstance(column, StringColumn):
                forms.append(column.dictionary)
                words.append(column.codes.astype(np.int64))
                continue
            if isinstance(column, TemporalColumn):
                forms += column.kind, column.zones
                arrays = column.arrays
            elif isinstance(column, TypedColumn):
                forms.append(column.kind)
                arrays = (float_codes(column.data) if column.kind == Kind.FLOAT else column.data,)
            elif isinstance(column, (RaggedColumn, PathColumn)) and (found := self._lists_of(column)) is not None:
                form, some = found
                forms += list, form
                hasher = self._hashers.get(place) or self._hashers.setdefault(place, _Hasher(some.items))
                hashes, lengths, rest = hasher.hashed(some)
                lists.append(rest)
                arrays = hashes, lengths
                if isinstance(column, PathColumn):  # its first node and its relationships decide the other nodes
                    arrays += (column.nodes.take(column.offsets[:-1] + np.arange(len(column))),)
            else:
                return None
            if column.mask is not None:
                nulls |= column.mask.astype(np.int64) << place
                arrays = tuple(np.where(column.mask, 0, array) for array in arrays)
            words += [array.astype(np.int64, copy=False) for array in arrays]
        if not self._forms:
            self._forms = forms
            self._firsts = [np.zeros(0, np.int64) for _ in words]
            self._first_lists = [_FirstLists(some.items.dtype) for some in lists]
        return (words, lists) if all(map(is_, forms, self._forms)) else None

    def _lists_of(self, column: RaggedColumn | PathColumn) -> tuple[object, _Lists] | None:
        """Return the kind or dictionary of the items, and the lists. Return None if the dict is the better way."""
        is_path = isinstance(column, PathColumn)
        if is_path:
            column = RaggedColumn(column.offsets, TypedColumn(Kind.RELATIONSHIP, column.relationships), column.mask)
        if not isinstance(column, CodedLists):
            count = column.offsets[-1] - column.offsets[0]
        else:  # the dict reads a shared list once, not for each row
            count = column.lengths().sum()
            has_few_lists = len(column) > ROWS_PER_LIST_MAX * len(column.entries)
            if count > SHARED_ITEMS_MIN * len(column) or (has_few_lists and not self._forms):
                return None
        if count > ITEMS_MAX:
            return None
        offsets, items = flattened(column)
        if isinstance(items, StringColumn):
            return items.dictionary, _Lists(offsets, items.codes.astype(np.int32, copy=False))
        if not isinstance(items, TypedColumn) or (items.mask is not None and items.mask.any()):
            return None
        data = float_codes(items.data) if items.kind == Kind.FLOAT else items.data.astype(np.int64, copy=False)
        return PathColumn if is_path else items.kind, _Lists(offsets, data)


def _hashed(words: Sequence[IntArray]) -> IntArray:
    """Hash each row as a polynomial in ``MIX``."""
    hashes = np.zeros(len(words[0]), np.uint64)
    for power, word in enumerate(words, 1):
        if np.count_nonzero(word):  # the nulls usually have only zeros
            hashes += _folded(word) * np.uint64(pow(int(MIX), power, 1 << 64))
    return hashes.view(np.int64)


def _folded(numbers: IntArray) -> NDArray[np.uint64]:
    """Mix the upper bits into the lower ones. A product would lose most of them, and floats differ only there."""
    folded = numbers.view(np.uint64) >> _HALF
    folded ^= numbers.view(np.uint64)
    return folded
