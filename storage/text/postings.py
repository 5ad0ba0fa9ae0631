"""The inverted lists of one field: for each term, the documents, frequencies and token positions (``places``).

Postings consist of an immutable *base* of arrays loaded from a checkpoint, plus lists of later additions. Documents are
identified by their row in the index, and every list is in row order.
"""

from __future__ import annotations

import bisect
from collections.abc import Mapping
from typing import Any

import numpy as np
from msgspec import Struct
from numpy.typing import NDArray

from memoradb.core.cancellation import check_cancelled
from memoradb.core.columns import FloatArray, IntArray, ListColumn, ragged_positions
from memoradb.core.footprint import ENTRY_BYTES, array_bytes
from memoradb.core.pieces import checked
from memoradb.core.serde import decode_column, encode_column

TERM_BYTES = 600
"""Estimated bytes per term added since the base was loaded."""

POSTING_BYTES = 50
"""Estimated bytes per posting added since the base was loaded, excluding token positions."""


class _Base(Struct, frozen=True):
    """Immutable postings in CSR form: ``offsets`` delimits each term's postings, ``starts`` each posting's places."""

    numbers: dict[str, int]
    offsets: IntArray
    rows: NDArray[np.int32]
    frequencies: NDArray[np.int32]
    starts: IntArray
    places: NDArray[np.int32]

    def part(self, term: str) -> slice:
        """Return the range of a term's postings, which is empty for an unknown term."""
        number = self.numbers.get(term)
        return slice(0, 0) if number is None else slice(int(self.offsets[number]), int(self.offsets[number + 1]))


_NONE = np.zeros(0, np.int32)
_EMPTY = _Base({}, np.zeros(1, np.int64), _NONE, _NONE, np.zeros(1, np.int64), _NONE)


class _Fresh:
    """The postings added for one term since the base was loaded."""

    __slots__ = ("_arrays", "places", "rows")

    def __init__(self) -> None:
        self.rows: list[int] = []
        self.places: list[tuple[int, ...]] = []
        self._arrays: tuple[IntArray, FloatArray] = (np.zeros(0, np.int64), np.zeros(0))

    def append(self, row: int, places: list[int]) -> None:
        self.places.append(tuple(places))
        self.rows.append(row)  # append last, so a reader that sees the row also sees its positions

    def arrays(self) -> tuple[IntArray, FloatArray]:
        """Return rows and frequencies as arrays, cached until more postings are added."""
        found = self._arrays
        count = len(self.rows)
        if len(found[0]) != count:
            frequencies = np.array([len(p) for p in self.places[:count]], np.float64)
            found = self._arrays = (np.array(self.rows[:count], np.int64), frequencies)
        return found


class FieldPostings:
    """The postings of one field. Supports one writer and concurrent readers, which must ignore newer rows."""

    def __init__(self) -> None:
        self._base = _EMPTY
        self._fresh: dict[str, _Fresh] = {}
        self._sorted: list[str] = []
        """The sorted keys of ``_fresh``; up to date if the lengths match."""
        self._base_sorted: list[str] | None = None
        self._fresh_bytes = 0

    @property
    def memory_bytes(self) -> int:
        """Estimated memory use in bytes."""
        base = self._base
        arrays = array_bytes(base.offsets, base.rows, base.frequencies, base.starts, base.places)
        return self._fresh_bytes + arrays + ENTRY_BYTES * len(base.numbers)

    def add(self, row: int, terms: list[str]) -> None:
        """Index a document, given its terms in text order."""
        places: dict[str, list[int]] = {}
        for place, term in enumerate(terms):
            places.setdefault(term, []).append(place)
        for term, found in places.items():
            held = self._fresh.get(term)
            if held is None:
                held = self._fresh[term] = _Fresh()
                self._fresh_bytes += TERM_BYTES
            held.append(row, found)
            self._fresh_bytes += POSTING_BYTES + 8 * len(found)

    def find(self, term: str) -> tuple[IntArray, FloatArray]:
        """Return the rows that contain ``term`` and its frequency in each."""
        base, fresh = self._base, self._fresh.get(term)
        part = base.part(term)
        rows, frequencies = base.rows[part].astype(np.int64), base.frequencies[part].astype(np.float64)
        if fresh is None:
            return rows, frequencies
        more_rows, more = fresh.arrays()
        return np.concatenate([rows, more_rows]), np.concatenate([frequencies, more])

    def places(self, term: str) -> dict[int, tuple[int, ...]]:
        """Return the token positions of ``term``, keyed by row."""
        base, fresh = self._base, self._fresh.get(term)
        part = base.part(term)
        check_cancelled()
        found: dict[int, tuple[int, ...]] = {}
        for row, at, stop in zip(
            checked(base.rows[part].tolist()),
            base.starts[part].tolist(),
            base.starts[part.start + 1 : part.stop + 1].tolist(),
            strict=True,
        ):
            found[row] = tuple(base.places[at:stop].tolist())
        if fresh is not None:
            found.update(zip(checked(list(fresh.rows)), fresh.places, strict=False))
        return found

    def terms_with_prefix(self, prefix: str) -> list[str]:
        """Return the sorted terms that start with ``prefix``."""
        if len(self._sorted) != len(self._fresh):
            self._sorted = sorted(self._fresh)
        if self._base_sorted is None:
            self._base_sorted = sorted(self._base.numbers)
        found = {*_with_prefix(self._base_sorted, prefix), *_with_prefix(self._sorted, prefix)}
        return sorted(found)

    # --- dump and load

    def dump(self, rank: IntArray) -> dict[str, NDArray[Any]]:
        """Return all postings as arrays. ``rank`` maps each row to its new number, or to -1 to omit it."""
        base = self._base
        # Capture the lengths now, because the writer may keep appending.
        since = [(term, fresh, len(fresh.rows)) for term, fresh in self._fresh.copy().items()]
        terms = sorted({*base.numbers, *(term for term, _, _ in since)})
        numbers = {term: number for number, term in enumerate(terms)}
        renumbered = np.array([numbers[term] for term in base.numbers], np.int64)
        term_of = [np.repeat(renumbered, np.diff(base.offsets))]
        rows: list[NDArray[Any]] = [base.rows]
        counts: list[NDArray[Any]] = [base.frequencies]
        places: list[NDArray[Any]] = [base.places]
        for term, fresh, count in since:
            found = fresh.places[:count]
            term_of.append(np.full(count, numbers[term]))
            rows.append(np.array(fresh.rows[:count], np.int64))
            counts.append(np.array([len(p) for p in found], np.int64))
            places.append(np.array([place for p in found for place in p], np.int32))
        all_terms, all_rows, all_counts = np.concatenate(term_of), np.concatenate(rows), np.concatenate(counts)
        known = all_rows < len(rank)
        new_rows = np.full(len(all_rows), -1, np.int64)
        new_rows[known] = rank.take(all_rows.compress(known).astype(np.int64))
        kept = np.flatnonzero(new_rows >= 0)
        order = kept.take(np.lexsort((new_rows.take(kept), all_terms.take(kept))))
        starts = _offsets(all_counts)
        _, place_positions = ragged_positions(starts, order)
        used, sizes = np.unique(all_terms.take(order), return_counts=True)
        return {
            "terms": np.frombuffer(encode_column(ListColumn([terms[n] for n in used.tolist()])), np.uint8),
            "sizes": sizes.astype(np.int32),
            "rows": new_rows.take(order).astype(np.int32),
            "frequencies": all_counts.take(order).astype(np.int32),
            "places": np.concatenate(places).take(place_positions).astype(np.int32),
        }

    @staticmethod
    def load(arrays: Mapping[str, NDArray[Any]]) -> FieldPostings:
        """Build postings from the arrays that ``dump`` returned."""
        postings = FieldPostings()
        terms = decode_column(arrays["terms"].data).values()
        frequencies = arrays["frequencies"]
        postings._base = _Base(
            dict(zip(terms, range(len(terms)), strict=True)),
            _offsets(arrays["sizes"]),
            arrays["rows"],
            frequencies,
            _offsets(frequencies),
            arrays["places"],
        )
        return postings


def _offsets(sizes: NDArray[Any]) -> IntArray:
    offsets = np.zeros(len(sizes) + 1, np.int64)
    np.cumsum(sizes, out=offsets[1:])
    return offsets


def _with_prefix(terms: list[str], prefix: str) -> list[str]:
    start = bisect.bisect_left(terms, prefix)
    stop = start
    while stop < len(terms) and terms[stop].startswith(prefix):
        stop += 1
    return terms[start:stop]
