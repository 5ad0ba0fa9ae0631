"""The append-only dictionaries of a full-text index. Readers need no lock."""

from __future__ import annotations

import threading
from bisect import bisect_left, bisect_right
from collections.abc import Hashable, Iterable, Sequence
from itertools import compress
from typing import Final

import numpy as np
from numpy.typing import NDArray

from memoradb.core.builds import build_shared
from memoradb.core.footprint import ENTRY_BYTES, value_bytes
from memoradb.core.pieces import ITEMS, paced_sorted, slices
from memoradb.core.semantics import equivalence_key
from memoradb.core.values import Value

UNSORTED_MAX: Final = 2_048
"""Number of new terms that a prefix search scans before it sorts the vocabulary again."""


class Vocabulary(dict[str, int]):
    """Numbers the terms in order of first use. Subscripting adds a term, in any thread; readers call ``get``."""

    def __init__(self, terms: Sequence[str] = ()) -> None:
        self.terms = list(terms)
        self.memory_bytes = 0
        self.has_tags = False
        """Whether any term may be tagged with a language, as ``haus/g`` is."""
        self._sorted: list[str] = []
        self._adding = threading.Lock()
        for some in slices(self.terms):
            self.update(zip(some, range(len(self), len(self.terms)), strict=False))
            self.memory_bytes += ENTRY_BYTES * len(some) + len(joined := "".join(some))
            self.has_tags |= "/" in joined

    def __missing__(self, term: str) -> int:
        with self._adding:
            if term not in self:
                self.terms.append(term)
                self.memory_bytes += ENTRY_BYTES + len(term)
                self.has_tags |= "/" in term
                self[term] = len(self)
        return self[term]

    def with_prefix(self, prefix: str) -> list[str]:
        """Return the terms that start with ``prefix``."""
        if len(self.terms) - len(self._sorted) > UNSORTED_MAX:
            build_shared(self._sort, len(self.terms))
        known = self._sorted
        found = known[bisect_left(known, prefix) : bisect_right(known, prefix, key=lambda term: term[: len(prefix)])]
        return found + [term for term in self.terms[len(known) :] if term.startswith(prefix)]

    def _sort(self) -> None:
        known = self._sorted
        self._sorted = paced_sorted(known + self.terms[len(known) :], str, ITEMS)

    def near(self, words: Iterable[str], edits_max: int) -> dict[str, int]:
        """Return the terms within some edits of a word, with their number. Swapping two neighbours is one edit."""
        found: dict[str, int] = {}
        for word, some in ((word, some) for word in words for some in slices(self.terms)):
            lengths = np.fromiter(map(len, some), np.int64, len(some))
            fits = abs(lengths - len(word)) <= edits_max
            terms = list(compress(some, fits.tolist()))
            edits = _edits(word, np.array(terms, f"U{len(word) + edits_max}"), lengths[fits])
            for place in np.flatnonzero(edits <= edits_max).tolist():
                found[terms[place]] = min(found.get(terms[place], edits_max), edits.item(place))
        return found


def _edits(word: str, terms: NDArray[np.str_], lengths: NDArray[np.int64]) -> NDArray[np.int64]:
    """Return the optimal string alignment distance from a word to each term."""
    codes = terms.view(np.uint32).reshape(len(terms), terms.itemsize // 4)
    steps = np.arange(codes.shape[1] + 1)
    earlier = last = np.tile(steps, (len(terms), 1))
    for i, code in enumerate(map(ord, word)):
        row = last + 1
        row[:, 1:] = np.minimum(row[:, 1:], last[:, :-1] + (codes != code))
        if i:
            is_swap = (codes[:, :-1] == code) & (codes[:, 1:] == ord(word[i - 1]))
            np.minimum(row[:, 2:], earlier[:, :-2] + 1, out=row[:, 2:], where=is_swap)
        earlier, last = last, np.minimum.accumulate(row - steps, axis=1) + steps
    return last[np.arange(len(terms)), lengths]


class Groups:
    """Numbers the *groups*: the distinct combinations of a partition value and the stored values that follow it."""

    def __init__(self, groups: Iterable[Sequence[Value]] = ()) -> None:
        self.values: list[Sequence[Value]] = []
        self.partitions: dict[Hashable, list[int]] = {}
        """The groups of each partition, by equivalence key. A partition has the number of its first group."""
        self.memory_bytes = 0
        self._numbers: dict[Hashable, tuple[int, int]] = {}
        for values in groups:
            self.numbers(values)

    def numbers(self, values: Sequence[Value]) -> tuple[int, int]:
        """Return the numbers of a group and of its partition, adding them if they are new."""
        key = tuple(map(equivalence_key, values))
        found = self._numbers.get(key)
        if found is None:
            self.values.append(values)
            self.memory_bytes += 3 * ENTRY_BYTES + sum(map(value_bytes, values))
            partition = self.partitions.setdefault(key[0], [])
            partition.append(len(self._numbers))
            found = self._numbers[key] = partition[-1], partition[0]
        return found

    def of_partition(self, value: Value) -> tuple[int, ...]:
        """Return the groups of the partition with this value."""
        return tuple(self.partitions.get(equivalence_key(value), ()))
