"""Segments: immutable runs of quantised vectors, called members, with or without a graph.

A segment shortlists the members that may be nearest to a query, in the cheapest of the ways in ``vector_costs``. The
two approximate ways check their own result, and leave a doubtful one to the next way.
"""

from __future__ import annotations

import threading
from bisect import bisect_right
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace
from functools import cached_property
from math import inf, log
from typing import Any, Final

import numpy as np
from msgspec import Struct
from numpy.typing import NDArray

from memoradb.core.arrays import extremes
from memoradb.core.cancellation import before_wait, check_cancelled
from memoradb.core.columns import BoolArray, FloatArray, IntArray
from memoradb.core.footprint import array_bytes
from memoradb.core.hnsw import HEADER_BYTES, LIBRARIES, Graph, Image, Settings, image_of
from memoradb.core.regions import allocate

from ..disk.section import Section, place
from ..vector_costs import EF_MIN, fetched, kept_by_signs, ways
from .quantiser import CODE_MAX, ROUNDING_MARGIN, SCALED_MAX, Quantiser, compared, signs, squares
from .similarity import Points

FILE_BYTES: Final = 2 << 20
"""Bytes of an image per checkpoint file. A graph that has grown shares the files of its older codes."""

LINKED_ROWS: Final = 64
"""Members inserted into a graph in one call, which takes some 20 ms."""

PROBES: Final = 128
"""Number of searches that measure the recall of a graph. Among 32, one that goes astray would decide the result."""

MEASURED_GROWTH: Final = 1.2
"""A growing graph's recall is measured again whenever its size passes a power of this factor."""


class Allowed(Struct):
    """The members of a segment that a search may return."""

    count: int
    mask: BoolArray | None
    """None if all are allowed."""
    choice: tuple[int, int, bool] = (0, 0, False)
    """The latest ``k``, the results to fetch from the graph for it (or 0), and whether signs beat a scan."""

    @staticmethod
    def of(mask: BoolArray) -> Allowed:
        """Return the members that are set in ``mask``."""
        count = int(np.count_nonzero(mask))
        return Allowed(count, None if count == len(mask) else mask)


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
    living: tuple[int, Allowed] | None = field(default=None, init=False)
    """A number of deaths in the index, and the members that survived them. Searches without a filter share it."""
    _searching: threading.Lock = field(default_factory=threading.Lock, init=False)

    @cached_property
    def error_max(self) -> float:
        """The greatest error of a member."""
        return float(self.errors.max())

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
        private += self.errors.nbytes + len(self.rows)  # for ``likely_errors`` and ``living``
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

    def is_as_precise(self, other: Segment) -> bool:
        """Return whether the quantiser of ``other``, which made these codes too, suits them about as well."""
        return self.error_mean <= 2 * other.error_mean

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
        if base and int(log(known, MEASURED_GROWTH)) == int(log(len(codes), MEASURED_GROWTH)):
            ef = base.ef
        else:
            ef = self._sufficient_ef(graph)
        image = graph.image(codes)
        return replace(self, image=image, graph=library(settings, image), ef=ef)

    def _sufficient_ef(self, graph: Graph) -> int:
        """Return the search width that finds 98 % of ten neighbours, or 0 if the data does not suit a graph."""
        codes, probes = self.codes, []
        chosen = codes[:: max(1, len(codes) // PROBES)]
        # Members themselves would be too easy, because they are linked to their neighbours.
        for code in (0.75 * chosen + 0.25 * np.roll(chosen, 1, axis=0)).astype(codes.dtype):
            check_cancelled()
            probes.append((code, ROUNDING_MARGIN * kth(compared("sqeuclidean", codes, None, code), 10)))
        for ef in (EF_MIN, 2 * EF_MIN, 5 * EF_MIN):
            found = 0
            for code, tenth in probes:
                check_cancelled()
                found += np.count_nonzero(graph.search(code, ef)[1][:10] <= tenth)
            if found >= 9.8 * len(probes):
                return ef
        return 0

    # --- searching

    def shortlist(
        self, probe: Probe, k: int, allowed: Allowed, is_exact: bool, radius: float
    ) -> tuple[IntArray, tuple[FloatArray, FloatArray] | float]:
        """Return rows that include the ``k`` nearest allowed members, with both bounds on their distances.

        Members that are certainly farther away than ``radius`` may be left out. If few remain, their bounds would
        cost more than scoring them. A distance that includes ``k`` members, or infinity, is then returned instead.
        """
        found, mask = None, allowed.mask
        if not is_exact:
            if (choice := allowed.choice)[0] != k:
                choice = allowed.choice = self._cheapest(k, allowed.count)
            _, ef, uses_signs = choice
            if ef:
                found = self._by_graph(probe, k, allowed, ef)
                if found and probe.factor is None:
                    return self._nearest_of_sorted(probe, k, *found, radius)
            if found is None and uses_signs:
                found = self._by_signs(probe, k, np.arange(allowed.count) if mask is None else mask.nonzero()[0])
        members, squared = found or probe.within(self, None if mask is None else mask.nonzero()[0], radius)
        return self.rows[members], inf if len(members) <= k else probe.bounds(self, members, squared, is_exact)

    def _nearest_of_sorted(
        self, probe: Probe, k: int, members: IntArray, squared: FloatArray, radius: float
    ) -> tuple[IntArray, float]:
        """Return the ``shortlist`` of a graph's results. They are sorted, so this needs no arithmetic on arrays."""
        step, own_error = self.quantiser.step, probe.error * self.likely_share
        errors, distances = self.likely_errors[members].tolist(), squared.tolist()
        radius = min(radius, (distances[k - 1] ** 0.5 + max(errors[:k]) + own_error) * step)
        reach = ROUNDING_MARGIN * radius / step + own_error
        count = bisect_right(distances, (reach + max(errors)) ** 2)
        while count and distances[count - 1] ** 0.5 - errors[count - 1] > reach:
            count -= 1
        return self.rows[members[:count]], radius

    def _cheapest(self, k: int, count: int) -> tuple[int, int, bool]:
        """Return the ``Allowed.choice`` for ``k`` of ``count`` members."""
        costs = ways(len(self.rows), count, k, len(self.quantiser.centre), self.ef)
        ef = fetched(len(self.rows), count, k, self.ef) if costs.graph == min(costs) else 0
        return k, ef, costs.signs < costs.scan and hasattr(np, "bitwise_count")  # new in NumPy 2

    def _by_graph(self, probe: Probe, k: int, allowed: Allowed, ef: int) -> tuple[IntArray, FloatArray] | None:
        """Return near members and their squared distances, unless too few are allowed or their codes are too alike."""
        assert self.graph is not None
        if self._searching.locked():
            before_wait()
        with self._searching:
            members, squared = self.graph.search(probe.code, ef)
        if allowed.mask is not None:
            is_allowed = allowed.mask.take(members)
            members, squared = members[is_allowed], squared[is_allowed]
        if len(members) < 2 * k:
            return None
        if probe.factor is not None:
            squared = probe.measured(self, members)
        noise = (probe.error + self.errors.item(members.item(k - 1))) / len(probe.code) ** 0.5
        return (members, squared) if squared.item(-1) ** 0.5 - squared.item(k - 1) ** 0.5 >= 3 * noise else None

    def _by_signs(self, probe: Probe, k: int, members: IntArray) -> tuple[IntArray, FloatArray] | None:
        """Return near members and their squared distances, unless signs predict distances badly."""
        words = self.signs.take(members, axis=1)
        words ^= signs(probe.scaled[None])
        differing = np.bitwise_count(words).sum(axis=0, dtype=np.uint16)
        ranks = np.bincount(differing).cumsum()
        count = kept_by_signs(len(members), k)
        while 3 * count < len(members):
            kept = (differing <= int(ranks.searchsorted(count))).nonzero()[0]
            squared = probe.measured(self, found := members.take(kept))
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


class Probe:
    """A query in the coordinates of one quantiser. It serves all segments that share that."""

    def __init__(self, segment: Segment, query: Points) -> None:
        self.factor = None
        """The query rounded with a step of its own, if it lies outside the quantiser's range."""
        self.quantiser = quantiser = segment.quantiser
        self.scaled = scaled = (query - segment.wide_centre) / quantiser.step
        least, most = extremes(scaled)
        has_bytes = quantiser.dtype.itemsize == 1
        if has_bytes and least >= -CODE_MAX and most <= CODE_MAX:
            rounded = np.rint(scaled)
            lost = scaled - rounded
            self.code, self.error = rounded.astype(quantiser.dtype), float(lost.dot(lost)) ** 0.5
            return
        self.scaled = scaled = quantiser.scaled(query)
        self.code, error = quantiser.rounded(scaled)
        self.error = float(error)
        if has_bytes:
            self._square, self._step = float(scaled.dot(scaled)), min(max(-least, most), SCALED_MAX) / CODE_MAX
            self.factor = np.rint(scaled / self._step)

    def measured(self, segment: Segment, members: IntArray | None) -> FloatArray:
        """Return the approximate squared distances of the codes of ``members``, or of all."""
        if self.factor is None:
            return compared("sqeuclidean", segment.codes, members, self.code)
        products = compared("dot", segment.codes, members, self.factor.astype(np.int8))
        lengths = segment.squares if members is None else segment.squares.take(members)
        return np.abs(self._square - 2 * self._step * products + lengths)

    def within(self, segment: Segment, members: IntArray | None, radius: float) -> tuple[IntArray, FloatArray]:
        """Return members and their ``measured`` distances. Dropping those beyond ``radius`` saves their ``bounds``."""
        squared = self.measured(segment, members)
        if radius == inf or self.factor is not None:
            return np.arange(len(squared)) if members is None else members, squared
        steps = ROUNDING_MARGIN * (radius / segment.quantiser.step + segment.error_max + self.error)
        near = (squared <= steps * steps).nonzero()[0]
        return near if members is None else members[near], squared[near]

    def bounds(
        self, segment: Segment, members: IntArray, squared: FloatArray, is_exact: bool
    ) -> tuple[NDArray[Any], NDArray[Any]]:
        """Return the least and the greatest true distances that agree with the result of ``measured``."""
        share = ROUNDING_MARGIN
        step = segment.quantiser.step
        if is_exact:
            errors = segment.errors.take(members) * share
        else:
            errors, share = segment.likely_errors[members], segment.likely_share
        if self.factor is None or self.error == inf:
            least = most = np.sqrt(squared)
            errors += self.error * share
        else:
            lost = self.scaled - self._step * self.factor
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
        return inf
    ordered = numbers.copy()
    ordered.partition(k - 1)
    return ordered.item(k - 1)


def _files(name: str, image: Image) -> list[tuple[str, Image]]:
    return [(f"{name}-{at // FILE_BYTES}", image[at : at + FILE_BYTES]) for at in range(0, len(image), FILE_BYTES)]
