"""The order of a dictionary's strings, which ORDER BY, comparisons and range indexes share.

Codes never change, so an order of the first strings stays valid, and later strings are merged into it.
"""

from __future__ import annotations

from operator import lt
from typing import TYPE_CHECKING, Any, Final

import numpy as np
from numpy.typing import DTypeLike, NDArray

from memoradb.core.columnar.columns import IntArray, StringColumn
from memoradb.core.columnar.encoded_order import DECODED_MAX, sorted_positions
from memoradb.core.columnar.encoded_strings import EncodedStrings
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.concurrency.pieces import ITEMS, paced_sorted, slices
from memoradb.core.numeric.arrays import distinct

from ..disk.derived import verified
from ..disk.loads import LOADS
from ..disk.section import Section

if TYPE_CHECKING:
    from .dictionary import StringDictionary

SEARCHED_SHARE: Final = 32
"""New strings are placed by binary search if they are at most one in this many. Otherwise sorting all is faster."""


class StringOrder:
    """The ranks of a dictionary's first strings. If threads race, each result is valid for its length."""

    def __init__(self) -> None:
        self.ranks: IntArray = np.zeros(0, np.int64)
        self.stored: Section | None = None
        """The order in the latest checkpoint, which is read on first use."""
        self.spent = 0
        """The work that statements have done without complete ranks. It is approximate if threads race."""

    def extend(self, dictionary: StringDictionary) -> None:
        """Rank all strings of the dictionary."""
        stored = None if len(self.ranks) else self.stored_codes()
        codes = inverse(self.ranks) if stored is None else stored
        known, count = len(codes), len(dictionary)
        if (count - known) * SEARCHED_SHARE > known:
            codes = _sorted(dictionary, np.arange(count))
        elif count > known:
            new = _sorted_decoded(dictionary, np.arange(known, count))
            places = [_places(dictionary, codes, dictionary.decode(part)) for part in slices(new.tolist(), ITEMS)]
            codes = np.insert(codes, np.concatenate(places), new)
        self.ranks, self.spent = inverse(codes), 0
        LOADS.note(self.ranks.nbytes)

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
    """Sort codes by their strings."""
    if len(codes) <= DECODED_MAX:
        return _sorted_decoded(dictionary, codes)
    return codes.take(sorted_positions(EncodedStrings.at(*StringColumn(codes.astype(np.int32), dictionary).utf8())))
