"""Segments: the tokens of consecutive rows in text order, and the inverted lists derived from them.

A token is ``term number * fields + field number``. The text order serves phrases, so postings need no positions.

When dead rows are dropped, later rows get lower numbers. Their segments keep their arrays and files, and only note the
``shift``. So postings must be read through ``Segment.rows_at``.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from functools import cached_property
from typing import Any, Final, TypeAlias

import numpy as np
from msgspec import Struct
from msgspec.structs import asdict, astuple, replace
from numpy.typing import NDArray

from memoradb.core.columnar.columns import BoolArray, IntArray, ragged_positions
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.concurrency.pieces import in_runs
from memoradb.core.numeric.arrays import distinct, run_starts
from memoradb.core.ram.footprint import array_bytes
from memoradb.core.scalars.allocation import require

from ..disk.section import Section
from ..merge_policy import ENTRIES, MergePolicy

Numbers: TypeAlias = NDArray[Any]
"""An array of any numeric type."""

OPEN_SIZE: Final = 4_096
"""Size up to which the newest segment takes more rows. A reader inverts it in about 0.2 ms."""
SIZE_MAX: Final = 1 << 20
"""Maximum size of a merged segment, which limits a merge to about 15 ms."""
GROWTH: Final = 4
"""A segment is merged with the newer ones unless it is over this many times their size."""
TOKEN_BYTES: Final = 4
POSTING_BYTES: Final = 5
KEY_BYTES: Final = 8
"""The sizes in a file of a token, of a row in a token's postings, and of the start of those postings."""


def merge_policy(size_max: int) -> MergePolicy:
    """Return the policy for segments of up to this size."""
    return MergePolicy(ENTRIES.dead_per_live, GROWTH, size_max)


class Inverted(Struct, frozen=True):
    """Postings in CSR form: for each of the sorted ``keys``, the rows with that token and its count in each."""

    keys: Numbers
    offsets: Numbers
    rows: Numbers
    counts: Numbers


class Segment:
    """The immutable contents of rows ``first`` to ``stop``. ``starts`` delimits each row's ``tokens``."""

    def __init__(self, first: int, starts: IntArray, tokens: Numbers | None, inverted: Inverted | None = None) -> None:
        self.first, self.stop = first, first + len(starts) - 1
        self.starts, self._inverted = starts, inverted
        if tokens is not None:
            self.tokens = tokens
        self.size = starts.item(-1) + len(starts)
        self.shift = 0
        """What to add to a row in the postings."""
        self.section: Section | None = None
        """The checkpoint section that the arrays are mapped from."""
        self.first_word = 0
        """The number of the first word that this section adds to the vocabulary."""

    @cached_property
    def tokens(self) -> Numbers:
        """The tokens of each row. If a checkpoint has left them out, they come from the postings, in no text order."""
        lists = self.inverted()
        pairs = lists.rows.astype(np.int64) << 32 | lists.keys.repeat(np.diff(lists.offsets))
        return np.sort(pairs.repeat(lists.counts)).astype(np.int32)

    @staticmethod
    def of(first: int, fields: int, starts: IntArray, terms: Numbers) -> Segment:
        """Return a segment of rows from ``first`` on. ``starts`` delimits the term numbers of each of their fields."""
        if fields > 1:
            terms = terms * fields + np.repeat(np.arange(len(starts) - 1, dtype=np.int32) % fields, np.diff(starts))
        return Segment(first, starts[::fields].copy(), terms)

    @staticmethod
    def mapped(section: Section, first: int, first_word: int) -> Segment:
        """Return the segment whose ``arrays`` a checkpoint holds, and which now begins with the row ``first``."""
        arrays = section.arrays
        inverted = Inverted(*(arrays[name] for name in Inverted.__struct_fields__))
        segment = Segment(first, arrays["starts"], arrays.get("tokens"), inverted)
        segment.shift, segment.section, segment.first_word = first - section.metadata["first"], section, first_word
        return segment

    def arrays(self) -> Mapping[str, Numbers]:
        """Return the arrays for a checkpoint, which needs the ``tokens`` too if their order matters."""
        return {"starts": self.starts, **asdict(self._unshifted())}

    @property
    def memory_bytes(self) -> int:
        """The size of the arrays that are not mapped."""
        tokens = [self.tokens] if "tokens" in vars(self) else []
        return array_bytes(self.starts, *tokens, *(astuple(self._inverted) if self._inverted else ()))

    def file_bytes(self, has_tokens: bool) -> int:
        """Estimate the size of the ``arrays``, and of the tokens if they are stored too."""
        tokens, lists = self.starts.item(-1), self._inverted
        postings, keys = (tokens, tokens) if lists is None else (len(lists.rows), len(lists.keys))
        size = self.starts.nbytes + POSTING_BYTES * postings + KEY_BYTES * keys
        return size + TOKEN_BYTES * tokens if has_tokens else size

    def rows_at(self, places: slice | Numbers) -> Numbers:
        """Return the rows at some places of the postings."""
        rows = self.inverted().rows[places]
        return rows + np.int32(self.shift) if self.shift else rows

    def _unshifted(self) -> Inverted:
        return replace(self.inverted(), rows=self.rows_at(slice(None)))

    def inverted(self) -> Inverted:
        """Return the postings, computing them on first use. Their rows lack the ``shift``."""
        if self._inverted is None:
            pairs = np.arange(self.first, self.stop).repeat(self.starts[1:] - self.starts[:-1])
            pairs |= self.tokens.astype(np.int64) << 32
            pairs.sort()
            runs = _run_edges(pairs)
            counts, pairs = runs[1:] - runs[:-1], pairs[runs[:-1]]
            lists = _run_edges(keys := (pairs >> 32).astype(np.int32))
            self._inverted = Inverted(
                keys[lists[:-1]],
                lists.astype(np.int32),
                pairs.astype(np.int32),
                counts.astype(np.min_scalar_type(counts.max(initial=0))),
            )
        return self._inverted

    def is_consistent(self) -> bool:
        """Return whether the postings are those of the tokens."""
        fresh = Segment(self.first, self.starts, self.tokens)
        return all(map(np.array_equal, astuple(self._unshifted()), astuple(fresh.inverted())))

    def below(self, stop: int) -> Segment:
        """Return the segment without the rows from ``stop`` on."""
        if stop >= self.stop:
            return self
        starts = self.starts[: stop - self.first + 1]
        return Segment(
            self.first, starts, self.tokens[: starts[-1]], self._inverted and _below(self._unshifted(), stop)
        )

    def shifted(self, rows: int) -> Segment:
        """Return the segment with row numbers that are higher by ``rows``. It shares the arrays and the file."""
        if not rows:
            return self
        segment = Segment(self.first + rows, self.starts, vars(self).get("tokens"), self._inverted)
        segment.section, segment.first_word = self.section, self.first_word
        if segment._inverted is not None:  # otherwise they are computed for the new rows
            segment.shift = self.shift + rows
        return segment

    def only(self, kept: BoolArray) -> Segment:
        """Return a segment of the rows that a mask over its own selects."""
        lengths = np.diff(self.starts)
        starts = np.concatenate(([0], lengths[kept].cumsum()))
        return Segment(self.first, starts, self.tokens[kept.repeat(lengths)] if kept.any() else np.zeros(0, np.int32))

    def any_of(self, wanted: Numbers) -> tuple[Numbers, Numbers]:
        """Return the rows that have any of some distinct tokens, ascending, and how many occurrences each has."""
        inverted = self.inverted()
        lists = inverted.keys.searchsorted(wanted)
        lists = lists.compress(lists < inverted.keys.searchsorted(wanted, "right"))
        places = ragged_positions(inverted.offsets, lists)[1]
        counts = np.bincount(self.rows_at(places) - self.first, inverted.counts.take(places))
        rows = np.flatnonzero(counts > 0)
        return rows + self.first, counts.take(rows)

    def within(self, wanted: Numbers, slop: int) -> tuple[Numbers, Numbers]:
        """Return the row of each place where tokens are at most ``slop`` moves from a phrase, and the moves needed.

        As in Lucene, each occurrence of a token implies a start of the phrase, and these may differ by ``slop``.
        """
        rows = self._rows_of_rarest(wanted)
        edges, places = ragged_positions(self.starts, rows - self.first)
        tokens, sequence = self.tokens.take(places), wanted.tolist()
        # A position has its row in the upper half, so that no distance reaches from one row to another.
        positions = (rows.astype(np.int64) << 32).repeat(np.diff(edges)) + places + len(wanted)
        occurrences = {token: positions.compress(tokens == token) for token in in_runs(set(sequence), 1)}
        require(24 * sum(len(occurrences[token]) for token in sequence))
        starts = distinct(np.concatenate([occurrences[token] - offset for offset, token in enumerate(sequence)]))
        moves, taken, previous = np.zeros_like(starts), np.zeros_like(starts), None
        for token, offset in sorted(zip(sequence, range(len(sequence)), strict=True)):
            check_cancelled()
            own = np.append(occurrences[token], np.iinfo(np.int64).max)
            earliest = np.maximum(starts + offset, taken + 1) if token == previous else starts + offset
            taken, previous = own.take(own.searchsorted(earliest)), token
            moves = np.maximum(moves, taken - offset - starts)
            is_near = moves <= slop
            starts, moves, taken = starts[is_near], moves[is_near], taken[is_near]
        return starts >> 32, moves

    def _rows_of_rarest(self, wanted: Numbers) -> Numbers:
        """Return the rows with that token which the fewest rows have."""
        inverted = self.inverted()
        begins, ends = inverted.offsets.take(inverted.keys.searchsorted((wanted, wanted + 1)))
        rarest = int((ends - begins).argmin())
        return self.rows_at(slice(begins[rarest], ends[rarest]))

    def phrase(self, wanted: Numbers, word_ends: WordEnds | None = None) -> IntArray:
        """Return the row of each occurrence of a sequence of tokens, ascending."""
        rows = self._rows_of_rarest(wanted)
        if 16 * len(rows) > len(self.starts):  # comparing all tokens is faster than gathering those of the rows
            places = np.flatnonzero(self.tokens == wanted[0])
        else:
            places = ragged_positions(self.starts, rows - self.first)[1]
            places = places.compress(self.tokens.take(places) == wanted[0])
        for previous, token in enumerate(wanted[1:]):
            if not len(places):
                break
            places = self.following(places if word_ends is None else word_ends(self, previous, places), token)
        return self.starts.searchsorted(places, "right") + (self.first - 1)

    def following(self, places: IntArray, token: int) -> IntArray:
        """Return the places of a token that directly follow some ``places`` in the same row."""
        check_cancelled()
        after = places + 1
        after = after.compress(self.tokens.take(after, mode="clip") == token)
        return after.compress(self.starts.take(self.starts.searchsorted(after)) != after)


WordEnds: TypeAlias = Callable[[Segment, int, IntArray], IntArray]
"""Given the number of a phrase's word and the places of its token, returns the places at which that word may end."""


def extended(segments: Sequence[Segment], new: Segment) -> tuple[Segment, ...]:
    """Return ``segments`` followed by ``new``, with the small ones at the end merged."""
    kept = list(segments)
    if kept and max(kept[-1].size, new.size) < OPEN_SIZE:
        new = joined((kept.pop(), new))
    if new.size < OPEN_SIZE:
        return *kept, new
    new.inverted()
    count = merge_policy(SIZE_MAX).joining([segment.size for segment in reversed(kept)], new.size)
    if not count:
        return *kept, new
    parts = [*kept[-count:], new]
    return *kept[:-count], joined(parts, _merged([part._unshifted() for part in parts]))


def _below(inverted: Inverted, stop: int) -> Inverted:
    """Return the postings of the rows before ``stop``, which is much faster than inverting them again."""
    kept = inverted.rows < stop
    offsets = inverted.offsets - np.flatnonzero(~kept).searchsorted(inverted.offsets).astype(np.int32)
    used = offsets[1:] > offsets[:-1]
    return Inverted(inverted.keys[used], offsets[np.append(used, True)], inverted.rows[kept], inverted.counts[kept])


def _run_edges(ordered: Numbers) -> IntArray:
    return np.concatenate((run_starts(ordered), (len(ordered),)))


def joined(parts: Sequence[Segment], inverted: Inverted | None = None) -> Segment:
    """Return one segment with the rows of several. Its postings are computed on first use, unless they are given."""
    starts, tokens = [parts[0].starts], parts[0].starts[-1]
    for part in parts[1:]:
        starts.append(part.starts[1:] + tokens)
        tokens = tokens + part.starts[-1]
    return Segment(parts[0].first, np.concatenate(starts), np.concatenate([part.tokens for part in parts]), inverted)


def _merged(parts: Sequence[Inverted]) -> Inverted:
    """Merge the postings of consecutive segments in linear time."""
    keys = distinct(np.concatenate([part.keys for part in parts]))
    lists = [(keys.searchsorted(part.keys), np.diff(part.offsets)) for part in parts]
    offsets = np.zeros(len(keys) + 1, np.int32)
    for numbers, sizes in lists:
        offsets[numbers + 1] += sizes
    free = offsets.cumsum(out=offsets).copy()
    rows = np.empty(offsets[-1], np.int32)
    counts = np.empty(len(rows), np.result_type(*(part.counts for part in parts)))
    for part, (numbers, sizes) in zip(parts, lists, strict=True):
        places = np.arange(len(part.rows))
        places += np.repeat(free.take(numbers) - part.offsets[:-1], sizes)
        rows[places], counts[places] = part.rows, part.counts
        free[numbers] += sizes
    return Inverted(keys, offsets, rows, counts)
