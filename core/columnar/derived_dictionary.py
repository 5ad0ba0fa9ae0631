"""The dictionary of strings that a statement has computed, or that an import or a changeset brings."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from functools import cached_property
from typing import Any, Final

import numpy as np
from numpy.typing import NDArray

from .columns import IntArray, ListColumn, StringColumn

PIECE_STRINGS: Final = 8_192
"""The most strings in a piece, after which a reader checks for cancellation."""


class DerivedDictionary:
    """An append-only ``core.columnar.columns.Dictionary`` in memory. The first ``strings`` must be distinct."""

    def __init__(self, strings: Sequence[str] = ()) -> None:
        self._strings = list(strings)
        self._ranks: IntArray = np.zeros(0, np.int64)

    @cached_property
    def _codes(self) -> dict[str, int]:
        return {string: code for code, string in enumerate(self._strings)}

    def __len__(self) -> int:
        return len(self._strings)

    def intern_all(self, strings: Sequence[str]) -> IntArray:
        """Return the codes of ``strings``, adding those that are new."""
        codes, known = self._codes, self._strings
        fresh = [s for s in dict.fromkeys(strings) if s not in codes]
        codes.update(zip(fresh, range(len(known), len(known) + len(fresh)), strict=True))
        known += fresh
        return np.fromiter(map(codes.__getitem__, strings), np.int64, len(strings))

    def encode(self, values: Sequence[Any]) -> StringColumn:
        """Return strings and nulls as a column of this dictionary, adding the strings that are new.

        >>> DerivedDictionary(["a"]).encode(["b", None, "a"]).codes.tolist()
        [1, -1, 0]
        """
        nulls = ListColumn(list(values)).nulls()
        if nulls is None:
            return StringColumn(self.intern_all(values).astype(np.int32), self)
        codes = np.full(len(values), -1, np.int32)
        codes[~nulls] = self.intern_all([value for value in values if value is not None])
        return StringColumn(codes, self)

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
        for start in range(0, len(codes), PIECE_STRINGS):
            yield self.decode(codes[start : start + PIECE_STRINGS].tolist())

    def code(self, string: str) -> int:
        """Return the code of ``string``, or -1 if it is absent."""
        return self._codes.get(string, -1)

    def ranks(self) -> IntArray:
        """Return each string's rank in sort order, indexed by code."""
        if self.ranking_work():
            order = sorted(range(len(self._strings)), key=self._strings.__getitem__)
            ranks = np.empty(len(order), np.int64)
            ranks[order] = np.arange(len(order))
            self._ranks = ranks
        return self._ranks

    def ranking_work(self) -> int:
        """Return the number of strings that ``ranks`` would sort: all of them, unless none was added since."""
        return 0 if len(self._ranks) == len(self._strings) else len(self._strings)

    def spend_unranked(self, work: int) -> int:
        """Return zero, because ranks are not kept for later statements."""
        return 0
