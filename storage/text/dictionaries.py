"""The append-only dictionaries of a full-text index. Readers need no lock."""

from __future__ import annotations

import re
from bisect import bisect_left, bisect_right
from collections.abc import Collection, Hashable, Iterable, Sequence
from itertools import count, filterfalse
from typing import TYPE_CHECKING, Final

import numpy as np

from memoradb.core.columnar.columns import IntArray
from memoradb.core.concurrency.builds import build_shared
from memoradb.core.concurrency.locks import SectionLock
from memoradb.core.concurrency.pieces import ITEMS, paced, paced_sorted, slices
from memoradb.core.ram.footprint import ENTRY_BYTES, value_bytes
from memoradb.core.semantics import equivalence_key
from memoradb.core.values import Value

from .letters import Letters, edits_within, extended

if TYPE_CHECKING:
    from .automaton import Automaton

UNSORTED_MAX: Final = 2_048
"""Number of new terms that a prefix search scans before it sorts the vocabulary again."""

_FIRST_TAIL: Final = re.compile(r"(['._]*[^'._]+['._]+)[^'._]")
"""Matches a compound. The group is its first part, and its longest tail follows."""


class Vocabulary(dict[str, int]):
    """Numbers the terms in order of first use. Subscripting adds a term, in any thread; readers call ``get``."""

    def __init__(self, terms: Sequence[str] = ()) -> None:
        self.terms: list[str] = []
        self._bytes = 0
        self.has_tags = False
        """Whether any term may be tagged with a language, as ``haus/g`` is."""
        self._sorted: list[str] = []
        self._letters: tuple[Letters, ...] = ()
        self._by_tail: dict[str, set[int]] = {}
        self._tails_known = 0
        """The number of terms that ``_by_tail`` covers."""
        self._adding = SectionLock()
        for some in slices(terms):
            self._add(some)

    @property
    def memory_bytes(self) -> int:
        """Estimated memory use in bytes."""
        tails = 3 * ENTRY_BYTES * len(self._by_tail)
        return self._bytes + tails + sum(block.memory_bytes for block in self._letters)

    def __missing__(self, term: str) -> int:
        with self._adding:
            if term not in self:
                self.terms.append(term)
                self._bytes += ENTRY_BYTES + len(term)
                self.has_tags |= "/" in term
                self[term] = len(self)
        return self[term]

    def add_all(self, terms: Iterable[str]) -> None:
        """Add those of some terms that are new, which is faster than subscripting with each."""
        with self._adding:
            self._add(dict.fromkeys(filterfalse(self.__contains__, terms)))

    def _add(self, new: Collection[str]) -> None:
        self.terms += new  # first, since a reader that finds a number may look up its term
        self._bytes += ENTRY_BYTES * len(new) + len(joined := "".join(new))
        self.has_tags |= "/" in joined
        self.update(zip(new, count(len(self))))

    def with_prefix(self, prefix: str) -> list[str]:
        """Return the terms that start with ``prefix``."""
        if len(self.terms) - len(self._sorted) > UNSORTED_MAX:
            build_shared(self._sort, len(self.terms))
        known = self._sorted
        found = known[bisect_left(known, prefix) : bisect_right(known, prefix, key=lambda term: term[: len(prefix)])]
        return found + [term for term in self.terms[len(known) : len(self)] if term.startswith(prefix)]

    def _sort(self) -> None:
        known = self._sorted
        self._sorted = paced_sorted(known + self.terms[len(known) : len(self)], str, ITEMS)

    def with_tail(self, tail: str) -> IntArray:
        """Return the numbers of the compounds that are ``tail`` with one more part before it."""
        if self._tails_known < len(self):
            for numbers in slices(range(self._tails_known, len(self))):  # readers that race add the same numbers
                for found in filter(None, map(_FIRST_TAIL.match, self.terms[numbers.start : numbers.stop])):
                    self._by_tail.setdefault(found.string[found.end(1) :], set()).add(self[found.string])
                self._tails_known = numbers.stop
        return np.array(list(self._by_tail.get(tail, ())), np.int64)

    def near(self, words: Iterable[str], edits_max: int) -> dict[str, int]:
        """Return the terms within some edits of a word, with their number. Swapping two neighbours is one edit."""
        found: dict[str, int] = {}
        for word in words:
            for number, edits in edits_within(word, edits_max, self._all_letters()):
                found[self.terms[number]] = min(found.get(self.terms[number], edits), edits)
        return found

    def accepted_by(self, automaton: Automaton) -> IntArray:
        """Return the numbers of the terms that an automaton accepts."""
        return np.concatenate([np.zeros(0, np.int64), *map(automaton.accepted, self._all_letters())])

    def numbers(self, terms: Sequence[str]) -> IntArray:
        """Return the numbers of known terms."""
        return np.fromiter(map(self.get, paced(terms)), np.int64, len(terms))

    def _all_letters(self) -> tuple[Letters, ...]:
        """Return the letters of all terms. A cancelled reader leaves the blocks that it has built to the next."""
        blocks, size = self._letters, len(self)
        while (blocks[-1].stop if blocks else 0) < size:
            blocks = self._letters = extended(blocks, self.terms, size)
        return blocks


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
