"""Segments: immutable runs of quantised vectors, called members, with or without a graph.

A segment shortlists the members that may be nearest to a query, in the cheapest of the ways in ``vector_costs``. The
two approximate ways check their own result, and leave a doubtful one to the next way.
"""

from __future__ import annotations

import threading
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import Any, Final

import numpy as np
from numpy.typing import NDArray

from memoradb.core.arrays import all_true
from memoradb.core.cancellation import before_wait, check_cancelled
from memoradb.core.columns import BoolArray, FloatArray, IntArray
from memoradb.core.footprint import array_bytes
from memoradb.core.hnsw import HEADER_BYTES, LIBRARIES, Graph, Image, Settings, image_of
from memoradb.core.regions import allocate

from ..disk.section import Section, place
from ..vector_costs import EF_MIN, fetched, kept_by_signs, ways
from .quantiser import CODE_MAX, ROUNDING_MARGIN, Quantiser, compared, signs, squares
from .similarity import Points

FILE_BYTES: Final = 2 << 20
"""Bytes of an image per checkpoint file. A graph that has grown shares the files of its older codes."""

LINKED_ROWS: Final = 64
"""Members inserted into a graph in one call, which takes some 20 ms."""

PROBES: Final = 32
"""Number of searches that measure the recall of a new graph."""


@dataclass(eq=False)
class Segment:
    """The codes of some rows of an index. Distances and errors are in steps of the quantiser."""

    rows: IntArray
    """The ascending row numbers of the members."""
    quantiser: Quantiser
    image: Image
    errors: NDArray[np.float32]
    squares: NDArray[np.float32]
    """The squared length of each code."""
    signs: NDArray[np.uint64]
    graph: Graph | None = None
    ef: int = 0
    """The search width at which the graph has enough recall; 0 if there is none."""
    saved: list[Section] = field(default_factory=list, init=False)
    """The checkpoint files that hold this segment."""
    _searching: threading.Lock = field(default_factory=threading.Lock, init=False)

    @cached_property
    def error_max(self) -> float:
        """The greatest error of a member."""
        return float(self.errors.max())

    @cached_property
    def likely_share(self) -> float:
        """The share of a rounding error that may affect a distance: three standard deviations of a random direction."""
        return 3 / len(self.quantiser.centre) ** 0.5

    @cached_property
    def likely_errors(self) -> NDArray[np.float32]:
        """The errors that an approximate search allows for. Those of clipping are not random, so they count fully."""
        is_rounding = self.errors < len(self.quantiser.centre) ** 0.5 / 2
        return np.where(is_rounding, self.errors * self.likely_share, self.errors)

    @cached_property
    def codes(self) -> NDArray[Any]:
        """The matrix of codes, as a view of the image."""
        return np.ndarray((len(self.rows), len(self.quantiser.centre)), self.quantiser.dtype, self.image, HEADER_BYTES)

    @property
    def memory_bytes(self) -> int:
        """Estimated memory use in bytes."""
        private = 0 if self.graph is None else 16 * len(self.rows) + self.graph.copy_bytes * self.codes.size
        private += self.errors.nbytes  # for ``likely_errors``
        return private + self.image.nbytes + array_bytes(self.rows, self.errors, self.squares, self.signs)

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

    def joined(self, later: Segment) -> Segment:
        """Return a segment without a graph that has the members of both. They must share their quantiser."""
        return Segment(
            np.concatenate([self.rows, later.rows]),
            self.quantiser,
            image_of([self.codes, later.codes]),
            np.concatenate([self.errors, later.errors]),
            np.concatenate([self.squares, later.squares]),
            np.concatenate([self.signs, later.signs], axis=1),
        )

    def linked(self, library: type[Graph], settings: Settings, base: Segment | None) -> Segment:
        """Return this segment with a graph, which continues that of ``base``."""
        codes, known = self.codes, len(base.rows) if base else 0
        graph = library(settings, base.image if base else None, len(codes) - known)
        for start in range(known, len(codes), LINKED_ROWS):
            check_cancelled()
            graph.add(codes[start : start + LINKED_ROWS])
        ef = self._sufficient_ef(graph)
        image = graph.image(codes)
        return replace(self, image=image, graph=library(settings, image), ef=ef)

    def _sufficient_ef(self, graph: Graph) -> int:
        """Return the search width that finds 98 % of ten neighbours, or 0 if the data does not suit a graph."""
        codes, everything, probes = self.codes, np.arange(len(self.rows)), []
        chosen = codes[:: max(1, len(codes) // PROBES)]
        # Members themselves would be too easy, because they are linked to their neighbours.
        for code in (0.75 * chosen + 0.25 * np.roll(chosen, 1, axis=0)).astype(codes.dtype):
            check_cancelled()
            distances = compared("sqeuclidean", codes, everything, code)
            probes.append((code, distances <= kth(distances, 10)))
        for ef in (EF_MIN, 2 * EF_MIN, 5 * EF_MIN):
            check_cancelled()
            if sum(near.take(graph.search(code, ef)[:10]).sum() for code, near in probes) >= 9.8 * len(probes):
                return ef
        return 0

    # --- searching

    def shortlist(
        self, query: Points, k: int, allowed: BoolArray, is_exact: bool, radius: float
    ) -> tuple[IntArray, tuple[FloatArray, FloatArray] | None]:
        """Return rows that include the ``k`` nearest allowed members, with both bounds on their distances.

        Members that are certainly farther away than ``radius`` may be left out. If at most ``k`` remain, the bounds
        are None: they would cost more than scoring those rows.
        """
        probe, found = _Probe(self, query), None
        if not is_exact:
            count = int(np.count_nonzero(allowed))
            costs = ways(len(allowed), count, k, len(query), self.ef)
            if costs.graph == min(costs):
                found = self._by_graph(probe, k, allowed, fetched(len(allowed), count, k, self.ef))
            if found is None and costs.signs < costs.scan and hasattr(np, "bitwise_count"):  # new in NumPy 2
                found = self._by_signs(probe, k, allowed.nonzero()[0])
        members, squared = found or probe.within(allowed.nonzero()[0], radius)
        return self.rows.take(members), None if len(members) <= k else probe.bounds(members, squared, is_exact)

    def _by_graph(self, probe: _Probe, k: int, allowed: BoolArray, ef: int) -> tuple[IntArray, FloatArray] | None:
        """Return near members and their squared distances, unless too few are allowed or their codes are too alike."""
        assert self.graph is not None
        if self._searching.locked():
            before_wait()
        with self._searching:
            members = self.graph.search(probe.code, ef)
        if not all_true(is_allowed := allowed.take(members)):
            members = members.compress(is_allowed)
        if len(members) < 2 * k:
            return None
        members, squared = probe.measured(members)
        noise = (probe.error + self.errors.item(members.item(k - 1))) / len(probe.code) ** 0.5
        return (members, squared) if squared.item(-1) ** 0.5 - squared.item(k - 1) ** 0.5 >= 3 * noise else None

    def _by_signs(self, probe: _Probe, k: int, members: IntArray) -> tuple[IntArray, FloatArray] | None:
        """Return near members and their squared distances, unless signs predict distances badly."""
        words = self.signs.take(members, axis=1)
        words ^= signs(probe.scaled[None])
        differing = np.bitwise_count(words).sum(axis=0, dtype=np.uint16)
        ranks = np.bincount(differing).cumsum()
        count = kept_by_signs(len(members), k)
        while 3 * count < len(members):
            kept = (differing <= int(ranks.searchsorted(count))).nonzero()[0]
            found, squared = probe.measured(members.take(kept))
            best = kept.compress(squared <= kth(squared, max(k, 50)))
            # If the worse half by signs holds few of the best, then fewer still were left out.
            if 10 * np.count_nonzero(differing.take(best) > ranks.searchsorted(count // 2)) <= len(best):
                return found, squared
            count *= 5
        return None

    # --- checkpoints

    def dump(self, name: str) -> list[Section]:
        """Return the segment as sections, without its row numbers."""
        if self.saved and self.saved[0].name == name:
            return self.saved
        arrays = {"centre": self.quantiser.centre, "errors": self.errors, "squares": self.squares, "signs": self.signs}
        library = self.graph.name if self.graph else ""
        about = {"step": self.quantiser.step, "bytes": len(self.image), "library": library, "ef": self.ef}
        return [Section(name, arrays, about), *(Section(n, {"image": part}) for n, part in _files(name, self.image))]

    @staticmethod
    def load(sections: Mapping[str, Section], name: str, first_row: int, settings: Settings) -> Segment:
        """Map the output of ``dump``. A graph that no installed library can read is left out."""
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
        if not about["library"]:
            return segment
        try:
            segment.graph, segment.ef = LIBRARIES[about["library"]](settings, image), about["ef"]
        except (LookupError, ImportError, RuntimeError, ValueError) as error:
            warn_of_scans(f"The vector graph {name} cannot be read", error)
        return segment


class _Probe:
    """A query in the coordinates of one segment."""

    def __init__(self, segment: Segment, query: Points) -> None:
        self._segment = segment
        scaled, reach = segment.quantiser.scaled_with_reach(query)
        self.scaled, dtype = scaled, segment.quantiser.dtype
        self._factor = None
        """The query rounded with a step of its own, if it lies outside the quantiser's range."""
        if reach <= CODE_MAX and dtype == np.int8:
            rounded = np.rint(scaled)
            lost = scaled - rounded
            self.code, self.error = rounded.astype(dtype), float(lost.dot(lost)) ** 0.5
            return
        self.code, error = segment.quantiser.rounded(scaled)
        self.error = float(error)
        if dtype == np.int8:
            self._square, self._step = float(scaled.dot(scaled)), reach / CODE_MAX
            self._factor = np.rint(scaled / self._step)

    def measured(self, members: IntArray) -> tuple[IntArray, FloatArray]:
        """Return ``members`` and the approximate squared distances of their codes."""
        segment = self._segment
        if self._factor is None:
            return members, compared("sqeuclidean", segment.codes, members, self.code)
        products = compared("dot", segment.codes, members, self._factor.astype(np.int8))
        return members, np.abs(self._square - 2 * self._step * products + segment.squares.take(members))

    def within(self, members: IntArray, radius: float) -> tuple[IntArray, FloatArray]:
        """Like ``measured``, but drop members beyond a true distance of ``radius``, which saves their ``bounds``."""
        members, squared = self.measured(members)
        if radius == np.inf or self._factor is not None:
            return members, squared
        segment = self._segment
        steps = ROUNDING_MARGIN * (radius / segment.quantiser.step + segment.error_max + self.error)
        near = (squared <= steps * steps).nonzero()[0]
        return members.take(near), squared.take(near)

    def bounds(self, members: IntArray, squared: FloatArray, is_exact: bool) -> tuple[NDArray[Any], NDArray[Any]]:
        """Return the least and the greatest true distances that agree with the result of ``measured``."""
        segment, share = self._segment, ROUNDING_MARGIN
        step = segment.quantiser.step
        if is_exact:
            errors = segment.errors.take(members) * share
        else:
            errors, share = segment.likely_errors.take(members), segment.likely_share
        if self._factor is None or self.error == np.inf:
            least = most = np.sqrt(squared)
            errors += self.error * share
        else:
            lost = self.scaled - self._step * self._factor
            longest = float(segment.squares.take(members).max())
            slack = share * (2 * (longest * float(lost.dot(lost))) ** 0.5 + 1e-5 * (longest + self._square))
            least, most = np.sqrt(np.maximum(squared - slack, 0)), np.sqrt(squared + slack)
        return (least - errors) * step, (most + errors) * step


def warn_of_scans(problem: str, error: Exception) -> None:
    """Log why some vectors have no graph."""
    import logging  # imported lazily: it is slow to load

    logging.getLogger(__name__).warning("%s, so searches scan until it is built again: %r", problem, error)


def kth(numbers: FloatArray, k: int) -> float:
    """Return the ``k``-th smallest number, or infinity if there are fewer."""
    if k > len(numbers):
        return np.inf
    ordered = numbers.copy()
    ordered.partition(k - 1)
    return ordered.item(k - 1)


def _files(name: str, image: Image) -> list[tuple[str, Image]]:
    return [(f"{name}-{at // FILE_BYTES}", image[at : at + FILE_BYTES]) for at in range(0, len(image), FILE_BYTES)]
