"""The sorted hashes by which a large dictionary finds the code of a string.

A *run* covers consecutive codes. Each of its entries has a CRC-32 in its upper half and a code in its lower half.
Codes never change, so a run stays valid for as long as its dictionary. Checkpoints store the runs, which are then
searched in their files. Only the strings that came later are sorted in memory.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final, TypeAlias

import numpy as np
from numpy.typing import NDArray

from ..disk.derived import verified
from ..disk.section import Section
from ..merge_policy import MergePolicy

RUN_STRINGS_MIN: Final = 1 << 16
"""Minimum strings in a stored run. Fewer take half a megabyte, and are sorted in about a millisecond."""

RUN_STRINGS_MAX: Final = 1 << 21
"""Maximum strings in a run, whose file then has 16 MiB. A lookup searches each run, so they should be few."""

RUN_GROWTH: Final = 4
"""A new run takes in the one before it, unless that is over this many times as large."""

BUCKET_ENTRIES: Final = 128
"""The top bits of an entry are its *bucket*. Knowing where each bucket starts leaves a search about seven steps."""

Run: TypeAlias = NDArray[np.uint64]


class StringHashes:
    """The runs of a dictionary's first strings in the latest checkpoint."""

    def __init__(self) -> None:
        self.stored: Sequence[Section] = ()

    def runs(self, parts: Sequence[Section], starts: Sequence[int]) -> list[Run]:
        """Return runs that cover a dictionary's ``parts``. ``starts`` has the first code of each, and the next one.

        A damaged run is forgotten, together with the later ones.
        """
        stored = self.stored
        found: list[Run] = []
        for section in stored:
            if (arrays := verified(section)) is None:
                self.stored = stored[: len(found)]
                break
            found.append(np.require(arrays["entries"], requirements="A"))
        return [*found, *_sorted_runs(parts, starts, sum(map(len, found)))]

    def dump(self, name: str, parts: Sequence[Section], starts: Sequence[int]) -> Iterator[Section]:
        """Yield the stored runs that stay, and then new ones if enough strings are in none."""
        kept = [section for number, section in enumerate(self.stored) if section.name == f"{name}-{number}"]
        sizes = [section.metadata["rows"] for section in kept]
        lacking = starts[-1] - sum(sizes)
        if lacking < RUN_STRINGS_MIN:
            yield from kept
            return
        policy = MergePolicy(0, RUN_GROWTH, RUN_STRINGS_MAX)
        staying = len(kept) - policy.joining(sizes[::-1], lacking)
        yield from kept[:staying]
        for number, run in enumerate(_sorted_runs(parts, starts, sum(sizes[:staying])), staying):
            yield Section(f"{name}-{number}", {"entries": run}, {"rows": len(run)})


def bucket_shift(run: Run) -> int:
    """Return the number of an entry's bits below its bucket. A short run has few buckets, since they take memory."""
    return 63 - (len(run) // (2 * BUCKET_ENTRIES + 1)).bit_length()


def bucket_starts(run: Run) -> NDArray[np.int32]:
    """Return the place at which each bucket of a run starts, and then its length."""
    shift = bucket_shift(run)
    least = np.arange(1 << (64 - shift), dtype=np.uint64) << shift
    return np.append(run.searchsorted(least), len(run)).astype(np.int32)


def _sorted_runs(parts: Sequence[Section], starts: Sequence[int], known: int) -> Iterator[Run]:
    """Yield the runs of all codes from ``known`` on."""
    for first in range(known, starts[-1], RUN_STRINGS_MAX):
        stop = min(first + RUN_STRINGS_MAX, starts[-1])
        run = np.arange(first, stop, dtype=np.uint64)
        for part, start, end in zip(parts, starts, starts[1:], strict=False):
            low, high = max(start, first), min(end, stop)
            if low < high:
                hashes = part.arrays["hashes"][low - start : high - start]
                run[low - first : high - first] |= hashes.astype(np.uint64) << 32
        run.sort()
        yield run
