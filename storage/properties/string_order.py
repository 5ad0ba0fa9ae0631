"""The order of a dictionary's strings, which ORDER BY, comparisons and range indexes share.

Codes never change, so an order of the first strings stays valid, and later strings are merged into it. UTF-8 sorts like
code points, which lets many strings be sorted without decoding them.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from operator import lt
from typing import TYPE_CHECKING, Any, Final

import numpy as np
from numpy.typing import DTypeLike, NDArray

from memoradb.core.arrays import distinct
from memoradb.core.cancellation import check_cancelled
from memoradb.core.columns import IntArray
from memoradb.core.pieces import ITEMS, paced_sorted, slices

from ..disk.derived import verified
from ..disk.section import Section

if TYPE_CHECKING:
    from .dictionary import StringDictionary

SEARCHED_SHARE: Final = 32
"""New strings are placed by binary search if they are at most one in this many. Otherwise sorting all is faster."""

DECODED_MAX: Final = 256
"""Number of strings that Python sorts in about the fixed time of one pass over arrays."""

_STEP_BYTES: Final = 7
"""Bytes compared in one pass. The eighth byte of the key says how many of them the string has."""


class StringOrder:
    """The ranks of a dictionary's first strings. If threads race, each result is valid for its length."""

    def __init__(self) -> None:
        self.ranks: IntArray = np.zeros(0, np.int64)
        self.stored: Section | None = None
        """The order in the latest checkpoint, which is read on first use."""

    def extend(self, dictionary: StringDictionary) -> None:
        """Rank all strings of the dictionary."""
        stored = None if len(self.ranks) else self.stored_codes()
        codes = inverse(self.ranks) if stored is None else stored
        known, count = len(codes), len(dictionary)
        if (count - known) * SEARCHED_SHARE > known:
            codes = _sorted(dictionary, np.concatenate([codes, np.arange(known, count)]))
        elif count > known:
            new = _sorted_decoded(dictionary, np.arange(known, count))
            places = [_places(dictionary, codes, dictionary.decode(part)) for part in slices(new.tolist(), ITEMS)]
            codes = np.insert(codes, np.concatenate(places), new)
        self.ranks = inverse(codes)

    def work(self, count: int) -> int:
        """Estimate the work of extending the order to ``count`` strings, in strings sorted."""
        known, stored = len(self.ranks), self.stored
        if known >= count:
            return 0
        if not known and stored is not None:
            known = stored.metadata["rows"]
        return min(count, (count - known) * SEARCHED_SHARE + count // SEARCHED_SHARE)

    def stored_codes(self) -> NDArray[Any] | None:
        """Return the codes in the stored order, if there is one. A damaged one is forgotten."""
        if (stored := self.stored) is None:
            return None
        if (arrays := verified(stored)) is None:
            self.stored = None
            return None
        return arrays["codes"]


def inverse(permutation: NDArray[Any], dtype: DTypeLike = np.int64) -> NDArray[Any]:
    """Convert ranks by code to codes by rank, or the reverse.

    >>> inverse(np.array([2, 0, 1])).tolist()
    [1, 2, 0]
    """
    inverted = np.empty(len(permutation), dtype)
    inverted[permutation] = np.arange(len(permutation), dtype=np.int32)
    return inverted


def _places(dictionary: StringDictionary, codes: NDArray[Any], strings: list[str]) -> IntArray:
    """Count the sorted ``codes`` before each of ``strings``, by one binary search for all."""
    places = np.zeros(len(strings), np.int64)
    for bit in reversed(range(len(codes).bit_length())):
        check_cancelled()
        further = np.minimum(places + (1 << bit), len(codes))
        probes = distinct(further)  # neighbours share most of theirs
        decoded = dictionary.decode(codes.take(probes - 1).tolist())
        passed = map(decoded.__getitem__, probes.searchsorted(further).tolist())
        places = np.where(np.fromiter(map(lt, passed, strings), np.bool_, len(strings)), further, places)
    return places


def _sorted_decoded(dictionary: StringDictionary, codes: IntArray) -> IntArray:
    strings = dictionary.decode(codes.tolist())
    return codes.take(np.array(paced_sorted(list(range(len(strings))), strings.__getitem__, ITEMS), np.int64))


def _sorted(dictionary: StringDictionary, codes: IntArray) -> IntArray:
    """Sort a permutation of the first codes in place, by a radix sort from the left. Sorted stretches cost little."""
    if len(codes) <= DECODED_MAX:
        return _sorted_decoded(dictionary, codes)
    words, offsets = _words(dictionary.encoded(len(codes)))
    tied, groups, depth = np.arange(len(codes)), np.zeros(len(codes), np.int64), 0
    while len(tied) > DECODED_MAX:
        check_cancelled()
        unsorted = codes.take(tied)
        starts = offsets.take(unsorted) + depth
        lengths = np.minimum(offsets.take(unsorted + 1) - starts, _STEP_BYTES).astype(np.uint8)
        beyond = 8 * (8 - lengths)
        keys = words[starts] >> beyond << beyond | lengths
        is_same_group = groups[1:] == groups[:-1]
        if (is_same_group & (keys[1:] < keys[:-1])).any():
            order = np.lexsort((keys, groups))
            codes[tied], keys, lengths = unsorted.take(order), keys.take(order), lengths.take(order)
        continues = np.append(False, is_same_group & (keys[1:] == keys[:-1]) & (lengths[1:] == _STEP_BYTES))
        is_tied = continues | np.append(continues[1:], False)
        tied, groups = tied.compress(is_tied), np.cumsum(~continues).compress(is_tied)
        depth += _STEP_BYTES
    codes[tied] = _sorted_decoded(dictionary, codes.take(tied))
    return codes


def _words(parts: Iterable[Mapping[str, NDArray[Any]]]) -> tuple[NDArray[Any], IntArray]:
    """Join encoded strings. Return the eight bytes from each offset as a number, and the offsets of the strings."""
    texts, offsets = list[NDArray[Any]](), [np.zeros(1, np.int64)]
    for part in parts:
        check_cancelled()
        texts.append(part["text"])
        offsets.append(part["offsets"][1:] + offsets[-1][-1])
    text = np.concatenate([*texts, np.zeros(8, np.uint8)])
    return np.ndarray((len(text) - 7,), ">u8", text, strides=(1,)), np.concatenate(offsets)
