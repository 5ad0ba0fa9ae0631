"""Immutable posting lists of trigrams, as arrays that a checkpoint can map.

Strings are padded with two markers at each end, so even a one-character prefix or suffix has a trigram. A trigram keeps
16 bits of each code point, so that it fits into one sort key with its string's number. That can only add candidates.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from itertools import pairwise
from typing import Any, Final

import numpy as np
from numpy.typing import NDArray

from memoradb.core.columnar.columns import BoolArray, IntArray
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.numeric.arrays import run_starts
from memoradb.core.values import Value

from .segments import Arrays, Segment

START: Final = "\x02\x02"
END: Final = "\x03\x03"

LETTERS_MAX: Final = 2_000_000
"""Characters at which a segment is full. Building it takes about 20 bytes for each, and its file about two."""

_BITS: Final = 16
_STRINGS_MAX: Final = 1 << _BITS


def _letters(text: str) -> NDArray[np.uint16]:
    return np.frombuffer(text.encode("utf-32-le", "surrogatepass"), "<u4").astype(np.uint16)


def trigrams(text: str) -> IntArray:
    """Return the packed trigram at each offset of a text."""
    letters = _letters(text)
    grams = letters[:-2].astype(np.int64)
    for following in (letters[1:-1], letters[2:]):
        grams <<= _BITS
        grams |= following
    return grams


def starting_with(grams: IntArray, text: str) -> BoolArray:
    """Return a mask of the trigrams that start with at most two characters. Each character of a string starts one."""
    unused_bits = _BITS * (3 - len(text))
    return grams >> unused_bits == trigrams(text.ljust(3))[0] >> unused_bits


def segments_of(slots: IntArray, batches: Iterable[Sequence[Value]]) -> Iterator[Segment]:
    """Index the values of ``slots``, which arrive in batches. Values other than strings have no trigrams."""
    padded: list[str] = []
    letters = done = 0
    for batch in batches:
        for value in batch:
            text = f"{START}{value}{END}" if type(value) is str else ""
            padded.append(text)
            letters += len(text)
            done += 1
            is_full = letters >= LETTERS_MAX or len(padded) == _STRINGS_MAX
            if is_full or done == len(slots):
                own = slots[done - len(padded) : done]
                yield Segment.of(own, _inverted(own, padded), is_full)
                padded, letters = [], 0


def _inverted(slots: IntArray, padded: list[str]) -> Arrays:
    """Return sorted ``grams``, and for each a range, from ``starts``, of ``rows``, which are places in ``slots``."""
    check_cancelled()
    lengths = np.fromiter(map(len, padded), np.int64, len(padded))
    slots, lengths = slots.compress(lengths > 0), lengths.compress(lengths > 0)
    rows = np.repeat(np.arange(len(slots)).astype(np.uint16), lengths)
    keys = trigrams("".join(padded)).view(np.uint64)
    keys <<= _BITS
    keys |= rows[2:]
    keys = keys[rows[:-2] == rows[2:]]
    keys.sort()
    is_first = np.ones(len(keys), np.bool_)
    is_first[1:] = keys[1:] != keys[:-1]
    keys = keys[is_first]
    rows = keys.astype(np.uint16)
    keys >>= _BITS
    starts = run_starts(keys)
    return {
        "grams": keys.take(starts).view(np.int64),
        "starts": np.append(starts, len(rows)).astype(np.uint32),
        "rows": rows,
        "slots": slots.astype(np.uint32),
    }


def posting_lists(arrays: Arrays) -> Iterator[tuple[int, NDArray[Any]]]:
    """Yield each trigram of a segment with its slots."""
    slots = arrays["slots"].take(arrays["rows"])
    for gram, (start, stop) in zip(arrays["grams"].tolist(), pairwise(arrays["starts"].tolist()), strict=True):
        yield gram, slots[start:stop]


def with_all(arrays: Arrays, wanted: IntArray) -> NDArray[Any]:
    """Return the slots in a segment that have all ``wanted`` trigrams."""
    grams, rows, slots = arrays["grams"], arrays["rows"], arrays["slots"]
    places = grams.searchsorted(wanted)
    if not len(grams) or (grams.take(places, mode="clip") != wanted).any():
        return slots[:0]
    bounds = zip(arrays["starts"].take(places).tolist(), arrays["starts"].take(places + 1).tolist(), strict=True)
    found, *longer = sorted((rows[start:stop] for start, stop in bounds), key=len)
    for other in longer:
        if not len(found) or len(other) == len(slots):
            break
        found = found[other.take(other.searchsorted(found), mode="clip") == found]
    return slots.take(found)


def with_short(arrays: Arrays, text: str) -> NDArray[Any]:
    """Return the slots in a segment that contain a text of at most two characters."""
    places = np.flatnonzero(starting_with(arrays["grams"], text))
    is_found = np.zeros(len(arrays["slots"]), np.bool_)
    if len(places):
        is_found[arrays["rows"][arrays["starts"][places[0]] : arrays["starts"][places[-1] + 1]]] = True
    return arrays["slots"].compress(is_found)
