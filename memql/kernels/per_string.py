"""Evaluates string functions once per distinct string instead of once per row.

Dictionary-encoded columns repeat the same strings across batches. Results are cached by dictionary code until the
statement ends, which is safe because codes never change.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from itertools import islice
from typing import Any, Final, TypeAlias

import numpy as np
from numpy.typing import NDArray

from memoradb.core.arrays import distinct
from memoradb.core.columns import Dictionary, IntArray, StringColumn


def _go_on() -> None:
    """Do nothing; the default cancellation check."""


class Memo(dict[Any, Any]):
    """A per-statement cache for kernels. Keys keep their objects alive, so that object ids are not reused."""

    __slots__ = ("check", "evictable")

    def __init__(self) -> None:
        self.check: Callable[[], None] = _go_on
        """The cancellation check, called between chunks of work."""
        self.evictable: dict[object, Any] = {}
        """The entries of ``remembered``. Operators keep state in the memo itself, which must never be evicted."""


ENTRIES_MAX: Final = 64
"""The number of entries at which the memo is cleared, so that arguments varying by row cannot fill memory."""

KEPT_MAX: Final = 1 << 20
"""The largest dictionary, in entries, whose results (1 to 8 bytes each) are cached; larger ones rarely hit."""

SCATTER_MAX: Final = 16
"""The maximum dictionary entries per row for deduplicating codes with a mask instead of by sorting."""

FEW_STRINGS: Final = 256
"""The dictionary size, in entries, up to which all results are computed on first use."""

FEW_ROWS: Final = 64
"""The batch size, in rows, below which strings from a large dictionary are evaluated without caching."""

SPARSE_SHARE: Final = 512
"""The dictionary entries per row above which a cache costs more to allocate than it saves."""

ALL_SHARE: Final = 4
"""Compute all uncached strings once a batch needs 1/4 of them.

Later batches are likely to need the rest, and a single pass is fastest.
"""

RUN_STRINGS: Final = 8_192
"""The number of strings evaluated between cancellation checks."""

Compute: TypeAlias = Callable[[Sequence[str]], NDArray[Any]]
"""A function that maps each string to one result. It must report failures as values instead of raising."""


class Identity:
    """Wraps an unhashable object as a dict key that compares by identity and keeps the object alive."""

    __slots__ = ("item",)

    def __init__(self, item: object) -> None:
        self.item = item

    def __hash__(self) -> int:
        return id(self.item)

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Identity) and other.item is self.item


class Results:
    """A function's cached results, indexed by dictionary code. The last entry is for null, whose code is -1."""

    __slots__ = ("_compute", "_dictionary", "_known", "_null", "_open", "_values")

    def __init__(self, dictionary: Dictionary, compute: Compute, null: bool | int) -> None:
        self._dictionary = dictionary
        self._compute = compute
        self._null = null
        self._known = np.ones(1, np.bool_)
        self._values = np.array([null])
        self._open = 0
        """The number of strings whose result has not been computed yet."""

    def of(self, codes: NDArray[np.int32], check: Callable[[], None] = _go_on) -> NDArray[Any]:
        """Return the result for each code, computing those that are not cached."""
        size = len(self._dictionary)
        if size >= len(self._known):
            self._grow(size)
        if self._open:
            known = self._known.take(codes)
            if not known.all():
                self._find(codes.compress(~known), check)
        return self._values.take(codes)

    def _grow(self, size: int) -> None:
        if size <= FEW_STRINGS:
            new = self._compute(self._dictionary.strings()[len(self._known) - 1 : size])
            self._values = np.concatenate([self._values[:-1], new, self._values[-1:]])
            self._known = np.ones(size + 1, np.bool_)
            return
        more = size + 1 - len(self._known)
        self._known = np.concatenate([self._known[:-1], np.zeros(more, np.bool_), self._known[-1:]])
        self._values = np.concatenate([self._values[:-1], np.zeros(more, self._values.dtype), self._values[-1:]])
        self._open += more

    def _find(self, codes: NDArray[np.int32], check: Callable[[], None]) -> None:
        if len(self._known) <= SCATTER_MAX * len(codes):
            shown = np.zeros(len(self._known), np.bool_)
            shown[codes] = True
            missing: NDArray[Any] = np.flatnonzero(shown)
        else:
            missing = distinct(codes)
        if len(missing) * ALL_SHARE >= self._open:
            missing = np.flatnonzero(~self._known)
        are_all = len(missing) == len(self._dictionary)
        strings = self._dictionary.strings() if are_all else []
        every = iter(strings)
        for start in range(0, len(missing), RUN_STRINGS):
            check()
            run = missing[start : start + RUN_STRINGS]
            if are_all:
                places = slice(start, start + len(run))
                found = strings[places] if isinstance(strings, list) else list(islice(every, len(run)))
            else:
                places, found = run, self._dictionary.decode(run.tolist())
            self._values[places] = self._compute(found)
            self._known[places] = True
            self._open -= len(run)


def remembered(memo: Memo | None, key: object, make: Callable[[], Any]) -> Any:
    """Return ``memo[key]``, calling ``make`` on a miss. If ``memo`` is None, always call ``make``."""
    if memo is None:
        return make()
    entries = memo.evictable
    found = entries.get(key)
    if found is None:
        if len(entries) >= ENTRIES_MAX:
            entries.clear()
        found = entries[key] = make()
    return found


def per_string(
    column: StringColumn, key: object, compute: Compute, null: bool | int, memo: Memo | None
) -> NDArray[Any]:
    """Apply ``compute`` to a column, using ``null`` for nulls. ``key`` identifies the function and constants."""
    size = len(column.dictionary)
    if len(column) < FEW_ROWS and size > FEW_STRINGS:
        return _of_few(column, compute, null)
    if size > KEPT_MAX or 0 < len(column) * SPARSE_SHARE < size:
        return _of_batch(column, compute, null)
    results = remembered(memo, (key, column.dictionary), lambda: Results(column.dictionary, compute, null))
    return results.of(column.codes) if memo is None else results.of(column.codes, memo.check)


def _of_few(column: StringColumn, compute: Compute, null: bool | int) -> NDArray[Any]:
    """Apply ``compute`` to every non-null row, without deduplicating or caching."""
    codes = column.codes.tolist()
    texts = column.dictionary.decode([code for code in codes if code >= 0])
    if len(texts) == len(codes):
        return compute(texts)
    found = np.array([null] * len(codes))
    if texts:
        found[column.codes >= 0] = compute(texts)
    return found


def _of_batch(column: StringColumn, compute: Compute, null: bool | int) -> NDArray[Any]:
    """Apply ``compute`` to the distinct strings of one batch, without caching."""
    shown = distinct(column.codes)
    texts = column.dictionary.decode(shown.compress(shown >= 0).tolist())
    found = compute(texts) if texts else np.array([null])[:0]
    if len(texts) < len(shown):  # null has code -1, which sorts first
        found = np.concatenate([np.array([null], found.dtype), found])
    return found.take(np.searchsorted(shown, column.codes))


class DerivedDictionary:
    """An append-only ``core.columns.Dictionary`` for the results of a string function."""

    def __init__(self, strings: Sequence[str] = ()) -> None:
        self._strings = list(strings)
        self._codes = {s: i for i, s in enumerate(self._strings)}

    def __len__(self) -> int:
        return len(self._strings)

    def intern_all(self, strings: Sequence[str]) -> IntArray:
        """Return the codes of ``strings``, adding those that are new."""
        codes, known = self._codes, self._strings
        fresh = [s for s in dict.fromkeys(strings) if s not in codes]
        codes.update(zip(fresh, range(len(known), len(known) + len(fresh)), strict=True))
        known += fresh
        return np.fromiter(map(codes.__getitem__, strings), np.int64, len(strings))

    def string(self, code: int) -> str:
        """Return the string with the given code."""
        return self._strings[code]

    def strings(self) -> Sequence[str]:
        """Return all strings in code order."""
        return self._strings

    def decode(self, codes: list[int]) -> list[str]:
        """Return the string for each code."""
        strings = self._strings
        return [strings[code] for code in codes]

    def pieces(self, codes: NDArray[Any], as_bytes: bool) -> Iterator[list[str]]:
        """Yield the strings of the codes in pieces, which are never encoded."""
        for start in range(0, len(codes), RUN_STRINGS):
            yield self.decode(codes[start : start + RUN_STRINGS].tolist())

    def code(self, string: str) -> int:
        """Return the code of ``string``, or -1 if it is absent."""
        return self._codes.get(string, -1)

    def ranks(self) -> IntArray:
        """Return each string's rank in sort order, indexed by code."""
        order = sorted(range(len(self._strings)), key=self._strings.__getitem__)
        ranks = np.empty(len(order), np.int64)
        ranks[order] = np.arange(len(order))
        return ranks

    def ranking_work(self) -> int:
        """Return the number of strings, all of which ``ranks`` sorts."""
        return len(self._strings)


class Translation:
    """A string-to-string function, precomputed for a small dictionary as a mapping between codes."""

    __slots__ = ("_codes", "_convert", "_strings")

    def __init__(self, convert: Callable[[str], str]) -> None:
        self._convert = convert
        self._strings = DerivedDictionary()
        self._codes = np.array([-1], np.int32)
        """The output code for each input code. The last entry is for null, whose code is -1."""

    def of(self, column: StringColumn) -> StringColumn:
        """Apply the function to ``column``, first extending the mapping if the dictionary has grown."""
        size = len(self._codes) - 1
        if len(column.dictionary) > size:
            fresh = self._strings.intern_all(list(map(self._convert, column.dictionary.strings()[size:])))
            self._codes = np.array([*self._codes[:-1].tolist(), *fresh.tolist(), -1], np.int32)
        return StringColumn(self._codes.take(column.codes), self._strings)
