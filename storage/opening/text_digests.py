"""Digests of a full-text index's elements, by which ``check`` compares two indexes without decoding their rows.

A digest depends on an element's passages, groups, terms and written words. It does not depend on the index's history,
which decides the numbers of rows and words. Python's string hashes are used, so digests hold within one process only.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterable
from typing import Any, TypeAlias

import numpy as np
from msgspec import Struct
from numpy.typing import NDArray

from memoradb.core.columnar.columns import IntArray
from memoradb.core.numeric.arrays import run_starts
from memoradb.core.semantics import equivalence_key

from ..text.fulltext import FulltextIndex
from ..text.stream import Stream
from ..text.table import LATEST

Hashes: TypeAlias = NDArray[np.uint64]


class TextDigests(Struct, frozen=True):
    """The live elements of an index in ascending order, with a 64-bit digest for each."""

    slots: IntArray
    digests: Hashes

    def first_difference(self, other: TextDigests) -> int | None:
        """Return the lowest slot that only one side has, or whose digests differ."""
        shared = min(len(self.slots), len(other.slots))
        differs = (self.slots[:shared] != other.slots[:shared]) | (self.digests[:shared] != other.digests[:shared])
        place = int(differs.argmax()) if differs.any() else shared
        return min((int(side.slots[place]) for side in (self, other) if place < len(side.slots)), default=None)


def text_digests(index: FulltextIndex) -> TextDigests:
    """Compute the digests of the latest state."""
    version = index.reader(LATEST).version
    groups = _hashes(tuple(map(equivalence_key, values)) for values in version.groups.values)
    hashes = _row_hashes([version.terms], version.count, is_ordered=True)
    hashes = _combined(hashes, _row_hashes(version.written.streams, version.count, is_ordered=False))
    hashes = _combined(hashes, groups.take(version.columns["group"][:]))
    for name in ("part", "field", "start", "stop"):
        hashes = _combined(hashes, version.columns[name][:])

    rows = np.flatnonzero(version.alive())
    rows = rows.take(version.slots.take(rows).argsort(kind="stable"))
    slots = version.slots.take(rows)
    if not len(rows):
        return TextDigests(slots, hashes[:0])
    # An element's passages must also be in order.
    starts = run_starts(slots)
    edges = np.append(starts, len(rows))
    return TextDigests(slots.take(starts), _sums(_combined(hashes.take(rows), _places(edges)), edges))


def _row_hashes(streams: Iterable[Stream], count: int, is_ordered: bool) -> Hashes:
    """Hash the words of the first ``count`` rows, one segment at a time."""
    found = np.zeros(count, np.uint64)
    for stream in streams:
        vocabulary = _hashes(stream.vocabulary.terms)
        for segment in stream.below(count):
            words, fields = np.divmod(segment.tokens, stream.fields)
            hashes = _combined(vocabulary.take(words), fields)
            if is_ordered:
                hashes = _combined(hashes, _places(segment.starts))
            found[segment.first : segment.stop] += _sums(hashes, segment.starts)
    return found


def _hashes(values: Iterable[Hashable]) -> Hashes:
    return np.fromiter(map(hash, values), np.int64).view(np.uint64)


def _places(edges: IntArray) -> IntArray:
    """Return each item's position within its run, for the runs that ``edges`` delimit."""
    return np.arange(edges[-1]) - edges[:-1].repeat(np.diff(edges))


def _sums(hashes: Hashes, edges: IntArray) -> Hashes:
    """Add up each run modulo 2**64. Unlike ``reduceat``, this gives 0 for an empty run."""
    totals = np.zeros(len(hashes) + 1, np.uint64)
    hashes.cumsum(out=totals[1:])
    return np.diff(totals.take(edges))


def _combined(hashes: Hashes, numbers: NDArray[Any]) -> Hashes:
    """Mix a number into each hash, by a step of SplitMix64 (Steele, Lea and Flood 2014)."""
    mixed = hashes + (numbers.astype(np.uint64) + np.uint64(1)) * np.uint64(0x9E3779B97F4A7C15)
    mixed = (mixed ^ (mixed >> np.uint64(30))) * np.uint64(0xBF58476D1CE4E5B9)
    mixed = (mixed ^ (mixed >> np.uint64(27))) * np.uint64(0x94D049BB133111EB)
    return mixed ^ (mixed >> np.uint64(31))
