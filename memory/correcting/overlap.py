"""Measure how much of a text the passages of a corpus have, with each term weighted by its rarity."""

from __future__ import annotations

from collections.abc import Collection, Iterable
from itertools import pairwise
from math import fsum
from typing import NamedTuple

import numpy as np

from memoradb.core.columnar.columns import FloatArray, IntArray
from memoradb.core.concurrency.pieces import slices
from memoradb.storage.text.corpus import TERMS_A_STEP

from ..selecting.corpus import Corpus


class _Term(NamedTuple):
    weight: float
    name: str
    rows: IntArray


class TermLists:
    """The passages that have each term of some texts, as the index spells them. They are looked up together."""

    def __init__(self, corpus: Corpus, texts: Iterable[Collection[str]]) -> None:
        index, self._terms = corpus.index, dict[str, _Term]()
        for names in slices(sorted(set[str]().union(*texts)), TERMS_A_STEP):
            places, rows = index.containing(index.bounds(index.tokens(names)))
            bounds = places.searchsorted(np.arange(len(names) + 1))
            lists = (rows[start:stop] for start, stop in pairwise(bounds.tolist()))
            self._terms.update(
                zip(names, map(_Term, corpus.rarity(np.diff(bounds)).tolist(), names, lists), strict=True)
            )

    def documents(self) -> dict[str, int]:
        """Return the number of passages with each term."""
        return {name: len(term.rows) for name, term in self._terms.items()}

    def overlap(self, text: Collection[str]) -> Overlap:
        """Return the measure for some of the terms."""
        return Overlap(sorted(map(self._terms.__getitem__, text), reverse=True))


class Overlap:
    """The terms of one text, rarest first."""

    def __init__(self, terms: list[_Term]) -> None:
        self.weights = {term.name: term.weight for term in terms}
        self._total = fsum(self.weights.values())
        self._terms = [term for term in terms if len(term.rows)]

    def at(self, rows: IntArray, first: int = 0) -> FloatArray:
        """Return the share that each of some passages has, without the ``first`` terms."""
        if not (terms := self._terms[first:]):
            return np.zeros(len(rows))
        rows = rows.astype(terms[0].rows.dtype)
        nearest = np.array([term.rows.take(term.rows.searchsorted(rows), mode="clip") for term in terms])
        return np.array([term.weight / self._total for term in terms]) @ (nearest == rows)

    def reaching(self, least: float = 0.0) -> tuple[IntArray, FloatArray]:
        """Return the passages that have some term and at least a share, ascending, and their shares.

        The commonest terms, which together weigh less than half of that, are only looked for in the best passages.
        """
        shares = np.array([term.weight / self._total for term in self._terms])
        if not (count := int((2 * shares[::-1].cumsum() >= least).sum())):
            return np.zeros(0, np.int64), np.zeros(0)
        lists = [term.rows for term in self._terms[:count]]
        sums = np.bincount(np.concatenate(lists), shares[:count].repeat(list(map(len, lists))))
        rows = np.flatnonzero(sums >= least - shares[count:].sum() if least else sums)
        found = sums.take(rows) + self.at(rows, count)
        return rows.compress(found >= least), found.compress(found >= least)
