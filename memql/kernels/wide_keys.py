"""Number encoded keys that do not fit into one integer: datetimes, floats, paths, short lists, or many columns.

Rows are numbered by a hash of their arrays, and then compared with the first row of that number.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from itertools import chain, zip_longest
from operator import is_
from typing import Final

import numpy as np

from memoradb.core.columns import Column, IntArray, Kind, StringColumn, TypedColumn
from memoradb.core.temporal_columns import TemporalColumn

from .grouping import float_codes, sequence_words
from .integer_table import MIX, IntegerTable

_HALF: Final = np.uint64(32)


class WideKeys:
    """Assigns consecutive numbers to rows, in order of first appearance. After a refusal it cannot be used again."""

    def __init__(self, check: Callable[[], None]) -> None:
        self._table = IntegerTable(check=check)
        self._forms: list[object] = []
        self._firsts: IntArray = np.zeros((0, 0), np.int64)
        """The first row of each number, shaped (arrays, room for numbers)."""

    @property
    def bytes(self) -> int:
        """The memory used, in bytes."""
        return self._table.bytes + self._firsts.nbytes

    def assign(self, columns: Sequence[Column], row: IntArray | None) -> tuple[IntArray, IntArray] | None:
        """Work like ``IntegerTable.assign``. Refuse other encodings than before, and two keys with one hash."""
        if (words := self._words(columns, row)) is None:
            return None
        known = self._table.count
        numbers, fresh = self._table.assign(_hashed(words))
        if self._table.count > self._firsts.shape[1]:
            grown = np.empty((len(words), max(self._table.count, 2 * known)), np.int64)
            grown[: len(self._firsts), :known] = self._firsts[:, :known]
            self._firsts = grown
        self._firsts[:, known : self._table.count] = words.take(fresh, axis=1)
        return (numbers, fresh) if np.array_equal(self._firsts.take(numbers, axis=1), words) else None

    def find(self, columns: Sequence[Column], row: IntArray | None) -> IntArray | None:
        """Return each row's number, or -1. Refuse other encodings than before."""
        if (words := self._words(columns, row)) is None:
            return None
        numbers = self._table.find(_hashed(words))
        return np.where((self._firsts.take(numbers, axis=1) == words).all(axis=0), numbers, -1)

    def _words(self, columns: Sequence[Column], row: IntArray | None) -> IntArray | None:
        """Return arrays in which two rows are equal exactly if their keys are equivalent."""
        if len(columns) >= 64:
            return None
        nulls = np.zeros(len(columns[0]), np.int64)  # one bit for each column
        words, forms = [nulls] if row is None else [nulls, row], list[object]()
        sequences: list[list[IntArray]] = []
        for place, column in enumerate(columns):
            if isinstance(column, StringColumn):
                forms.append(column.dictionary)
                words.append(column.codes.astype(np.int64))
                continue
            if (encoded := sequence_words(column)) is not None:
                forms += list, encoded[0]
                sequences.append(encoded[1])
                continue
            if isinstance(column, TemporalColumn):
                forms += column.kind, column.zones
                arrays = column.arrays
            elif isinstance(column, TypedColumn):
                forms.append(column.kind)
                arrays = (float_codes(column.data) if column.kind == Kind.FLOAT else column.data,)
            else:
                return None
            if column.mask is not None:
                nulls |= column.mask.astype(np.int64) << place
                arrays = tuple(np.where(column.mask, 0, array) for array in arrays)
            words += arrays
        self._forms = self._forms or forms
        if not all(map(is_, forms, self._forms)):
            return None
        if sequences:
            # The items come last, by position, so that a longer list only appends words. Earlier keys have zeros there.
            zeros = np.zeros_like(nulls)
            words += chain.from_iterable(zip_longest(*sequences, fillvalue=zeros))
            words += [zeros] * (len(self._firsts) - len(words))
            if added := len(words) - len(self._firsts):
                self._firsts = np.vstack([self._firsts, np.zeros((added, self._firsts.shape[1]), np.int64)])
        return np.array(words, np.int64)


def _hashed(words: IntArray) -> IntArray:
    hashes = np.zeros(words.shape[1], np.uint64)
    for word in words.view(np.uint64)[::-1]:  # from the last, so that trailing zeros change no hash
        hashes ^= word
        hashes ^= hashes >> _HALF
        hashes *= MIX
        hashes ^= hashes >> _HALF
    return hashes.view(np.int64)
