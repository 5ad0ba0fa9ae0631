"""Segments: immutable runs of quantised vectors, called members, with or without a graph."""

from __future__ import annotations

import threading
from collections.abc import Iterable, Iterator, Mapping
from copy import copy
from dataclasses import dataclass, field, replace
from functools import cache, cached_property
from math import inf
from typing import Any, Final

import numpy as np
from msgspec import Struct
from numpy.typing import NDArray

from memoradb.core.columnar.columns import BoolArray, FloatArray, IntArray
from memoradb.core.concurrency.cancellation import before_wait, check_cancelled
from memoradb.core.numeric.hnsw import (
    HEADER_BYTES,
    LIBRARIES,
    Graph,
    Image,
    Neighbours,
    Settings,
    Usearch,
    image_of,
    is_installed,
)
from memoradb.core.ram.footprint import array_bytes
from memoradb.core.ram.regions import allocate

from ..disk.section import Section, place
from ..vector_costs import COMPARED_SHARE, Ways, ways
from .copies import Copies, originals
from .quantiser import Quantiser, pieces, signs, squares
from .similarity import Points

FILE_BYTES: Final = 2 << 20
"""Bytes of an image per checkpoint file. A graph that has grown shares the files of its older codes."""

LINKED_ROWS: Final = 64
"""Members inserted into a graph in one call, which takes some 20 ms."""

WALKED_RESULTS: Final = 4_096
"""Results fetched from a graph in one call, which takes some 20 ms."""

JUDGED_RANK: Final = 10
"""The neighbour by whose distance a search is judged, whatever its ``k``. That of the first varies too much."""

SAMPLED_MEMBERS: Final = 48
"""Members that stand for a segment. Walking to them delays one search by some 10 ms."""


class Usual(Struct, frozen=True):
    """What holds for the walks to three in four members of a graph."""

    tenth: float
    """The tenth result is at most this many steps away."""
    contrast: float
    """The last result is at least this many times as far away as the tenth."""


class Allowed(Struct):
    """The members of a segment that a search may return."""

    count: int
    mask: BoolArray | None
    """None if all are allowed, or if they are ``listed``."""
    listed: IntArray | None = None
    """The members, if they are so few that the search is exact."""
    costs: tuple[tuple[int, float, int], Ways] | None = None
    """The latest arguments and result of ``Segment.costs``."""

    @staticmethod
    def of(mask: BoolArray) -> Allowed:
        """Return the members that are set in ``mask``."""
        count = int(np.count_nonzero(mask))
        return Allowed(count, None if count == len(mask) else mask)

    def members(self) -> IntArray | None:
        """Return the members, or None if all are allowed."""
        return self.listed if self.mask is None else self.mask.nonzero()[0]


@dataclass(eq=False)
class Segment:
    """The codes of some rows of an index. Distances and errors are in steps of the quantiser."""

    rows: IntArray
    """The ascending row numbers of the members."""
    quantiser: Quantiser
    image: Image
    errors: NDArray[np.float32]
    squares: NDArray[np.float32]
    """The squared length of each member's code."""
    signs: NDArray[np.uint64]
    copies: Copies | None = None
    """None if each member has a code of its own."""
    graph: Graph | None = None
    ef: int = 0
    """The width at which the graph has enough recall, or the least that a graph would need; 0 until it is sealed."""
    compared_share: float = COMPARED_SHARE
    """The share of the codes that a search by signs compares."""
    saved: list[Section] = field(default_factory=list, init=False)
    """The checkpoint files that hold this segment."""
    living: tuple[int, Allowed] | None = field(default=None, init=False)
    """A number of deaths in the index, and the members that survived them. Searches without a filter share it."""
    _usual: Usual | None = field(default=None, init=False)
    _searching: threading.Lock = field(default_factory=threading.Lock, init=False)

    @property
    def is_sealed(self) -> bool:
        """Whether the builder has decided on its graph. Only the builder extends it then."""
        return self.ef > 0

    @cached_property
    def has_bytes(self) -> bool:
        """Whether the codes are bytes, and not the points themselves."""
        return self.quantiser.dtype == np.int8

    @cached_property
    def longest(self) -> float:
        """The greatest length of a code."""
        return float(self.squares.max()) ** 0.5

    @cached_property
    def sample(self) -> IntArray:
        """Some members. Multiples of the golden ratio do not resonate with periodic data."""
        members = np.arange(len(self.rows)) if self.copies is None else self.copies.first_members
        return members[(np.arange(SAMPLED_MEMBERS) * (5**0.5 - 1) / 2 % 1 * len(members)).astype(np.int64)]

    @cached_property
    def error_mean(self) -> float:
        """The mean error of the members."""
        return float(self.errors.mean())

    @cached_property
    def wide_centre(self) -> FloatArray:
        """The quantiser's centre as float64, in which no query overflows when it is scaled."""
        return self.quantiser.centre.astype(np.float64)

    @cached_property
    def likely_share(self) -> float:
        """The share of a rounding error that may affect a distance: two standard deviations of a random direction.

        A comparison of two distances allows for four such errors, which makes four standard deviations of their sum.
        """
        return 2 / len(self.quantiser.centre) ** 0.5

    @cached_property
    def likely_errors(self) -> NDArray[np.float32]:
        """The errors that an approximate search allows for. Those of clipping are not random, so they count fully."""
        is_rounding = self.errors < len(self.quantiser.centre) ** 0.5 / 2
        return np.where(is_rounding, self.errors * self.likely_share, self.errors)

    @cached_property
    def codes(self) -> NDArray[Any]:
        """The matrix of codes, as a view of the image."""
        shape = self.image[:HEADER_BYTES].view(np.uint32).item(0), len(self.quantiser.centre)
        return np.ndarray(shape, self.quantiser.dtype, self.image, HEADER_BYTES)

    def code_numbers(self, members: IntArray | None) -> IntArray | None:
        """Return the row of ``codes`` for each of ``members``. None stands for all, in both cases."""
        if self.copies is None:
            return members
        return self.copies.code_of if members is None else self.copies.code_of[members]

    def squares_of(self, members: IntArray | None) -> NDArray[np.float32]:
        """Return the ``squares`` of ``members``, or all."""
        return self.squares if members is None else self.squares[members]

    @property
    def memory_bytes(self) -> int:
        """Estimated memory use in bytes."""
        private = 0 if self.graph is None else 16 * len(self.rows) + self.graph.copy_bytes * self.codes.size
        private += self.errors.nbytes + len(self.rows)  # for ``likely_errors`` and ``living``
        private += 0 if self.copies is None else self.copies.memory_bytes
        return private + self.image.nbytes + array_bytes(self.rows, self.errors, self.squares, self.signs)

    @property
    def file_bytes(self) -> int:
        """The size of the sections of ``dump``."""
        return self.image.nbytes + self.errors.nbytes + self.squares.nbytes + self.signs.nbytes

    def with_rows(self, rows: IntArray) -> Segment:
        """Return the segment with other row numbers. It shares all else, including the list of files and the lock."""
        segment = copy(self)
        segment.rows, segment.living = rows, None
        return segment

    def members_of(self, rows: IntArray) -> IntArray:
        """Return the members for ascending ``rows``, all of which the segment holds."""
        first = self.rows.item(0)
        return rows - first if self.rows.item(-1) - first + 1 == len(self.rows) else self.rows.searchsorted(rows)

    def of_members(self, by_row: NDArray[Any]) -> NDArray[Any]:
        """Return the members' items of an array that is indexed by row."""
        span = by_row[self.rows.item(0) : self.rows.item(-1) + 1]
        return span if len(span) == len(self.rows) else by_row.take(self.rows)

    # --- building

    @staticmethod
    def encoded(quantiser: Quantiser, pieces: Iterable[tuple[IntArray, Points]]) -> Segment | None:
        """Make a segment without a graph from rows and their points. Return None if there are none."""
        parts = []
        for rows, points in pieces:
            codes, errors = quantiser.rounded(quantiser.scaled(points))
            parts.append((rows, codes, errors, squares(codes.astype(np.float32))))
        if not parts:
            return None
        rows, codes, errors, squared = map(np.concatenate, zip(*parts, strict=True))
        return Segment(rows, quantiser, image_of([codes]), errors, squared, signs(codes))

    def is_as_precise(self, other: Segment) -> bool:
        """Return whether the quantiser of ``other``, which made these codes too, suits them about as well."""
        return self.error_mean <= 2 * other.error_mean

    def joined(self, later: Segment) -> Segment:
        """Return an unsealed segment with the members of both. ``later`` has the same quantiser, and no copies."""
        copies = self.copies
        if copies is not None:
            added = np.arange(len(later.rows)) + len(self.codes)
            copies = Copies(np.concatenate([copies.code_of, added]))
        return Segment(
            np.concatenate([self.rows, later.rows]),
            self.quantiser,
            image_of([self.codes, later.codes]),
            np.concatenate([self.errors, later.errors]),
            np.concatenate([self.squares, later.squares]),
            np.concatenate([self.signs, later.signs], axis=1),
            copies,
        )

    def folded(self, fixed: int) -> Segment:
        """Return this segment with equal codes stored once. The first ``fixed`` stay, as a graph may have them."""
        first = originals(self.codes)
        first[:fixed] = np.arange(fixed)
        is_kept = first == np.arange(len(first))
        if is_kept.all():
            return self
        numbers = (is_kept.cumsum() - 1)[first]
        copies = Copies(numbers if self.copies is None else numbers[self.copies.code_of])
        return replace(self, image=image_of([self.codes[is_kept]]), copies=copies)

    def linked(self, library: type[Graph], settings: Settings, base: Segment | None) -> Segment:
        """Return this segment with a graph, which continues that of ``base``."""
        codes, known = self.codes, len(base.codes) if base else 0
        if base and known == len(codes):
            return replace(self, image=base.image, graph=library(settings, base.image))
        graph = library(settings, base.image if base else None, len(codes) - known)
        for start in range(known, len(codes), LINKED_ROWS):
            check_cancelled()
            graph.add(codes[start : start + LINKED_ROWS])
        image = graph.image(codes)
        return replace(self, image=image, graph=library(settings, image))

    # --- searching

    def costs(self, allowed: Allowed, k: int, effort: float, queries: int) -> Ways:
        """Estimate the ways for one of several ``queries`` that are searched together."""
        if (known := allowed.costs) is None or known[0] != (k, effort, queries):
            ef = 0 if self.graph is None else self.ef
            rows, dimensions = len(self.rows), len(self.quantiser.centre)
            costs = ways(rows, allowed.count, k, dimensions, ef, self.compared_share, effort, queries)
            known = allowed.costs = (k, effort, queries), costs
        return known[1]

    def walks(self, codes: NDArray[Any], width: int) -> Iterator[Neighbours]:
        """Yield the numbers of up to ``width`` codes that the graph finds near each of ``codes``."""
        assert self.graph is not None
        for some in pieces(codes, max(1, WALKED_RESULTS // width)):
            if self._searching.locked():
                before_wait()
            with self._searching:
                found = self.graph.search(some, min(width, len(self.codes)))
            yield from found

    @property
    def usual(self) -> Usual:
        """What is usual for a walk of the graph. It is measured on first use, so stored graphs need not have it."""
        if self._usual is None:
            before_wait()
            tenths, contrasts = [], []
            for _, squared in self.walks(self.codes[self.code_numbers(self.sample)], self.ef):
                is_stuck = len(squared) <= JUDGED_RANK or not squared[JUDGED_RANK]
                tenths.append(0.0 if is_stuck else squared.item(JUDGED_RANK) ** 0.5)  # the first is the member itself
                contrasts.append(inf if is_stuck else squared.item(-1) ** 0.5 / tenths[-1])
            self._usual = Usual(sorted(tenths)[len(tenths) * 3 // 4], sorted(contrasts)[len(contrasts) // 4])
        return self._usual

    # --- checkpoints

    def dump(self, name: str) -> list[Section]:
        """Return the segment as sections, without its row numbers."""
        if self.saved and self.saved[0].name == name:
            return self.saved.copy()
        arrays = {"centre": self.quantiser.centre, "errors": self.errors, "squares": self.squares, "signs": self.signs}
        if self.copies is not None:
            arrays["code_of"] = self.copies.code_of.astype(np.int32)
        library = self.graph.name if self.graph else ""
        about = {"step": self.quantiser.step, "bytes": len(self.image), "library": library, "ef": self.ef}
        about["compared"] = self.compared_share
        return [Section(name, arrays, about), *(Section(n, {"image": part}) for n, part in _files(name, self.image))]

    @staticmethod
    def load(sections: Mapping[str, Section], name: str, first_row: int, settings: Settings) -> Segment:
        """Map the output of ``dump``. A graph that no installed library can read, or without a width, is left out."""
        arrays, about = sections[name].arrays, sections[name].metadata
        image, saved = allocate(about["bytes"], np.uint8), [sections[name]]
        for file, part in _files(name, image):
            check_cancelled()
            place(sections[file], "image", part)
            saved.append(sections[file])
        rows = np.arange(len(arrays["errors"])) + first_row
        quantiser = Quantiser(arrays["centre"], about["step"], settings.dtype)
        segment = Segment(rows, quantiser, image, arrays["errors"], arrays["squares"], arrays["signs"])
        segment.saved = saved
        segment.copies = Copies(arrays["code_of"].astype(np.int64)) if "code_of" in arrays else None
        segment.compared_share = about.get("compared", COMPARED_SHARE)
        if not about["library"] or not about["ef"]:
            segment.ef = about["ef"]
            return segment
        if about["library"] == Usearch.name and not is_installed(Usearch.name):
            return segment  # its files keep the graph for another installation, and the first search gives a notice
        try:
            segment.graph, segment.ef = LIBRARIES[about["library"]](settings, image), about["ef"]
        except (LookupError, ImportError, RuntimeError, ValueError) as error:
            warn_of_scans(f"The vector graph {name} cannot be read", error)
        return segment


def warn_of_scans(problem: str, error: Exception) -> None:
    """Log why some vectors have no graph."""
    import logging  # imported lazily: it is slow to load

    logging.getLogger(__name__).warning("%s, so searches scan until it is built again: %r", problem, error)


@cache
def warn_of_missing_usearch() -> None:
    """Log once in a process that this installation has no graphs."""
    import logging

    logging.getLogger(__name__).warning(
        "Vector searches scan all vectors, because usearch is not installed. For large indexes, install it with "
        "`pip install usearch`, which may need a C compiler."
    )


def kth(numbers: NDArray[Any], k: int) -> float:
    """Return the ``k``-th smallest number, or infinity if there are fewer."""
    if k > len(numbers):
        return inf
    ordered = numbers.copy()
    ordered.partition(k - 1)
    return ordered.item(k - 1)


def _files(name: str, image: Image) -> list[tuple[str, Image]]:
    return [(f"{name}-{at // FILE_BYTES}", image[at : at + FILE_BYTES]) for at in range(0, len(image), FILE_BYTES)]
