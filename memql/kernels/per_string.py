"""Evaluates string functions once per distinct string instead of once per row.

Dictionary-encoded columns repeat the same strings across batches. Results are cached by dictionary code until the
statement ends, which is safe because codes never change.
"""

from __future__ import annotations

import weakref
from collections.abc import Callable, Iterator, Sequence
from typing import Any, Final, TypeAlias

import numpy as np
from msgspec import Struct
from msgspec.structs import replace
from numpy.typing import NDArray

from memoradb.core.columnar.columns import BoolArray, Column, Dictionary, IntArray, StringColumn
from memoradb.core.columnar.derived_dictionary import DerivedDictionary
from memoradb.core.columnar.encoded_strings import EncodedStrings
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.numeric.arrays import all_true, as_index, distinct, distinct_places
from memoradb.core.values import Value

from .byte_search import Convert, Screen, stripped


def _go_on() -> None:
    """Do nothing; the default cancellation check."""


class Memo(dict[Any, Any]):
    """A per-statement cache for kernels. Keys keep their objects alive, so that object ids are not reused."""

    __slots__ = ("__weakref__", "check", "evictable")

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

FUSED_MAX: Final = 8
"""The number of functions that each convert a column themselves. Further ones share a converted copy."""

Compute: TypeAlias = Callable[[Sequence[str]], NDArray[Any]]
"""A function that maps each string to one result. It must report failures as values instead of raising."""


class Conversion(Struct, frozen=True):
    """A change of case, a removal of white space at both ends, or both. Their order makes no difference."""

    recase: Convert | None = None
    trims: bool = False

    def then(self, other: Conversion) -> Conversion | None:
        """Return the conversion that does this and ``other``, or None if both change the case."""
        if self.recase is not None and other.recase is not None:
            return None
        return Conversion(self.recase or other.recase, self.trims or other.trims)

    def of(self, strings: Sequence[str]) -> list[str]:
        """Convert each string."""
        trimmed = map(str.strip, strings) if self.trims else strings
        return list(trimmed if self.recase is None else map(self.recase, trimmed))


class StringFunction(Struct, frozen=True):
    """A function of one string, whose result for null is ``null``. ``convert`` is applied to the string first."""

    compute: Compute
    null: bool | int
    screen: Screen | None = None
    convert: Conversion | None = None

    def of_strings(self, strings: Sequence[str]) -> NDArray[Any]:
        """Return the result for each string."""
        return self.compute(strings if self.convert is None else self.convert.of(strings))

    def screened(self, strings: EncodedStrings) -> tuple[NDArray[Any], BoolArray]:
        """Return the screen's results, and a mask of the strings that it leaves undecided."""
        assert self.screen is not None
        convert = self.convert or Conversion()
        if not convert.trims:
            return self.screen(strings, convert.recase)
        trimmed, inexact = stripped(strings)
        if inexact.any():  # a screen may keep what it has seen, so it gets only exact strings
            found, undecided, exact = np.zeros(len(strings), np.bool_), inexact, ~inexact
            if exact.any():
                found[exact], undecided[exact] = self.screen(trimmed.take(exact), convert.recase)
            return found, undecided
        return self.screen(trimmed, convert.recase)

    def of_codes(self, dictionary: Dictionary, codes: NDArray[Any], check: Callable[[], None]) -> NDArray[Any]:
        """Return the results for distinct ascending codes. Only what the screen leaves undecided is decoded."""
        parts = [np.array([self.null])[:0]]
        for piece in dictionary.pieces(codes, as_bytes=self.screen is not None):
            if isinstance(piece, list) or self.screen is None:
                parts += self._in_runs(piece if isinstance(piece, list) else piece.decoded(), check)
                continue
            check()
            found, undecided = self.screened(piece)
            if len(rows := np.flatnonzero(undecided)):
                rest = codes.take(rows + sum(map(len, parts)))
                found[rows] = replace(self, screen=None).of_codes(dictionary, rest, check)
            parts.append(found)
        return np.concatenate(parts)

    def _in_runs(self, strings: list[str], check: Callable[[], None]) -> Iterator[NDArray[Any]]:
        for start in range(0, len(strings), RUN_STRINGS):
            check()
            yield self.of_strings(strings if len(strings) <= RUN_STRINGS else strings[start : start + RUN_STRINGS])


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

    __slots__ = ("_dictionary", "_function", "_known", "_open", "_values")

    def __init__(self, dictionary: Dictionary, function: StringFunction) -> None:
        self._dictionary = dictionary
        self._function = function
        self._known = np.ones(1, np.bool_)
        self._values = np.array([function.null])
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
                self._find(codes.compress(~known) if known.any() else codes, check)
        return self._values.take(codes)

    def _grow(self, size: int) -> None:
        if size <= FEW_STRINGS:
            new = self._function.of_strings(self._dictionary.strings()[len(self._known) - 1 : size])
            self._values = np.concatenate([self._values[:-1], new, self._values[-1:]])
            self._known = np.ones(size + 1, np.bool_)
            return
        more = size + 1 - len(self._known)
        self._known = np.concatenate([self._known[:-1], np.zeros(more, np.bool_), self._known[-1:]])
        self._values = np.concatenate([self._values[:-1], np.zeros(more, self._values.dtype), self._values[-1:]])
        self._open += more

    def _find(self, codes: NDArray[np.int32], check: Callable[[], None]) -> None:
        if all_true(codes[1:] > codes[:-1]):
            missing: NDArray[Any] = codes
        elif len(self._known) <= SCATTER_MAX * len(codes):
            shown = np.zeros(len(self._known), np.bool_)
            shown[codes] = True
            missing = np.flatnonzero(shown)
        else:
            missing = distinct(codes)
        if len(missing) * ALL_SHARE >= self._open:
            missing = np.flatnonzero(~self._known)
        places = as_index(missing)
        self._values[places] = self._function.of_codes(self._dictionary, missing, check)
        self._known[places] = True
        self._open -= len(missing)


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
    column: StringColumn,
    key: object,
    compute: Compute,
    null: bool | int,
    memo: Memo | None,
    screen: Screen | None = None,
) -> NDArray[Any]:
    """Apply ``compute`` to a column, using ``null`` for nulls. ``key`` identifies the function and constants."""
    column, convert = unconverted(column, key)
    function, dictionary = StringFunction(compute, null, screen, convert), column.dictionary
    size = len(dictionary)
    if len(column) < FEW_ROWS and size > FEW_STRINGS:
        return _of_few(column, function)
    if size > KEPT_MAX or 0 < len(column) * SPARSE_SHARE < size:
        return of_batch(column, function)
    results = remembered(memo, (key, convert, dictionary), lambda: Results(dictionary, function))
    return results.of(column.codes) if memo is None else results.of(column.codes, memo.check)


def _of_few(column: StringColumn, function: StringFunction) -> NDArray[Any]:
    """Apply a function to every non-null row, without deduplicating or caching."""
    codes = column.codes.tolist()
    texts = column.dictionary.decode([code for code in codes if code >= 0])
    if len(texts) == len(codes):
        return function.of_strings(texts)
    found = np.array([function.null] * len(codes))
    if texts:
        found[column.codes >= 0] = function.of_strings(texts)
    return found


def of_batch(column: StringColumn, function: StringFunction) -> NDArray[Any]:
    """Apply a function to the distinct strings of one batch, without caching."""
    codes, places = distinct_places(column.codes)
    has_null = len(codes) > 0 and codes[0] < 0
    found = function.of_codes(column.dictionary, codes[1:] if has_null else codes, check_cancelled)
    if has_null:
        found = np.append(function.null, found)
    return found if places is None else found.take(places)


class Converted:
    """A conversion for one dictionary, with the strings that a statement has needed of it."""

    def __init__(self, convert: Conversion) -> None:
        self.convert = convert
        self.dictionary = DerivedDictionary()
        self.fused: set[object] = set()
        """The keys of the functions that read the original strings instead."""

    def codes(self, strings: Sequence[str]) -> IntArray:
        """Return the codes of the converted strings."""
        return self.dictionary.intern_all(self.convert.of(strings))


class ConvertedColumn(StringColumn):
    """The result of a ``Conversion``. Conditions read ``source``; other readers compute it on demand."""

    def __init__(self, source: StringColumn, converted: Converted, memo: Memo | None) -> None:  # pyright: ignore[reportMissingSuperCall]
        self.source, self.converted = source, converted
        self._memo = None if memo is None else weakref.ref(memo)  # the memo may hold this column
        self._codes: NDArray[np.int32] | None = None

    @property
    def memo(self) -> Memo | None:
        """The statement's cache, while it exists."""
        return None if self._memo is None else self._memo()

    @property
    def is_computed(self) -> bool:
        """Whether the converted strings exist."""
        return self._codes is not None

    @property
    def codes(self) -> NDArray[np.int32]:  # pyright: ignore[reportIncompatibleVariableOverride]
        if self._codes is None:
            self._codes = per_string(self.source, self.converted, self.converted.codes, -1, self.memo).astype(np.int32)
        return self._codes

    @property
    def dictionary(self) -> Dictionary:  # pyright: ignore[reportIncompatibleVariableOverride]
        _ = self.codes  # fills the dictionary
        return self.converted.dictionary

    def trimmed_values(self) -> list[Value] | None:
        """Return the values if the conversion only trims, which takes less time than finding their codes."""
        if self.is_computed or self.converted.convert.recase is not None:
            return None
        return [text.strip() if isinstance(text, str) else None for text in self.source.values()]

    def __len__(self) -> int:
        return len(self.source)

    def take(self, positions: IntArray) -> Column:
        if self.is_computed or len(positions) > len(self):
            return super().take(positions)
        source = StringColumn(self.source.codes.take(positions), self.source.dictionary)
        return ConvertedColumn(source, self.converted, self.memo)


def unconverted(column: StringColumn, key: object = None) -> tuple[StringColumn, Conversion | None]:
    """Return the column that the function ``key`` should read, and the conversion that is left to it."""
    if not isinstance(column, ConvertedColumn) or column.is_computed:
        return column, None
    fused = column.converted.fused
    if len(fused) < FUSED_MAX:
        fused.add(key)
    return (column.source, column.converted.convert) if key in fused else (column, None)
