"""The vector index: an HNSW graph over older vectors, plus an exact scan of newer ones.

Each stored vector is a row that is visible from its ``born`` log position until its ``died`` position. An update ends
one row and appends another. ``seal`` builds the graph over the live rows once there are enough. Newer rows are scanned
exactly, so an insert is searchable immediately.

A search with few candidates (up to 5,000, or 5% of the rows) is exact. Otherwise it over-fetches from the graph until
``k`` visible rows remain. It falls back to a scan if that would be cheaper or the graph reaches too few rows.
"""

from __future__ import annotations

import threading
from collections.abc import Callable, Sequence
from itertools import compress
from typing import TYPE_CHECKING, Any

import numpy as np
from msgspec import Struct
from numpy.typing import NDArray
from pyroaring import BitMap

from memoradb.core.cancellation import check_cancelled
from memoradb.core.columns import Column, FloatArray, IntArray
from memoradb.core.errors import ArgumentError
from memoradb.core.footprint import ENTRY_BYTES, array_bytes
from memoradb.core.growth import grown
from memoradb.core.limits import HNSW_ROWS_MIN
from memoradb.core.values import Value
from memoradb.core.vectors import Vector

from ..disk.section import Section
from ..index.rebuilt import differences
from ..view import ONLINE, IndexDefinition, IndexState, Scored
from .hnsw import HnswGraph, available

if TYPE_CHECKING:
    from ..store.graph_store import GraphStore

ALIVE = np.iinfo(np.int64).max
EXACT_CANDIDATES_MAX = 5_000
EXACT_FRACTION = 0.05
SCANNED_A_HIT = 100
"""Cost of one graph result in scanned rows; measured at 90 to 110 for both 128 and 384 dimensions."""

ADDED_NUMBERS = 1 << 16
"""Vector components converted per step."""

SCORED_NUMBERS = 1 << 21
"""Vector components scored between cancellation checks."""


class _Graph(Struct, frozen=True):
    """An HNSW graph and the range of rows that it covers."""

    hnsw: HnswGraph
    top: int
    """The graph contains all rows below this number, except those already deleted when it was built."""
    since: int = 0
    """Position of the latest deletion before the build. Older snapshots cannot use the graph."""


class VectorIndex:
    """A nearest-neighbour index on one label and one key."""

    def __init__(self, definition: IndexDefinition) -> None:
        options = dict(definition.options)
        self.definition = definition
        self.dimensions = int(options.get("dimensions", 0))
        self.similarity = str(options.get("similarity", "cosine"))
        self._m = int(options.get("m", 16))
        self._ef_construction = int(options.get("ef_construction", 100))
        self.count = 0
        self._matrix: NDArray[np.float32] = np.zeros((0, self.dimensions), np.float32)
        self._slots: IntArray = np.zeros(0, np.int64)
        self._born: IntArray = np.zeros(0, np.int64)
        self._died: IntArray = np.zeros(0, np.int64)
        self._row: dict[int, int] = {}
        self._graph: _Graph | None = None
        self._sealing = threading.Lock()
        self._pending: Section | None = None
        """The checkpoint section that is still to be loaded."""
        self._origin: Section | None = None
        """The checkpoint section, kept until the index changes so that the next checkpoint can reuse it."""
        self._pending_lock = threading.Lock()

    @property
    def state(self) -> IndexState:
        """The build state, which is always online."""
        return ONLINE

    @property
    def memory_bytes(self) -> int:
        """Estimated memory use in bytes, including the HNSW graph."""
        count, graph = self.count, self._graph
        rows = array_bytes(*(array[:count] for array in (self._matrix, self._slots, self._born, self._died)))
        return rows + ENTRY_BYTES * len(self._row) + (0 if graph is None else graph.hnsw.memory_bytes)

    # --- changes

    def _vector(self, value: Value) -> NDArray[np.float32] | None:
        """Convert a value to a float32 row, normalised for cosine; return None if it cannot be indexed."""
        items: Any = value.elements if isinstance(value, Vector) else value
        if not isinstance(items, (list, tuple)) or len(items) != self.dimensions:
            return None
        try:
            vector = np.array(items, np.float64)
        except (TypeError, ValueError):
            return None
        if vector.dtype != np.float64 or not np.isfinite(vector).all():
            return None
        if self.similarity == "cosine":
            norm = float(np.sqrt(vector @ vector))
            if norm == 0.0:
                return None  # cosine similarity is undefined for a zero vector
            vector = vector / norm
        return vector.astype(np.float32)

    def add(self, slots: IntArray, values: Sequence[Column], position: int) -> None:
        self._read_pending()
        items, step = values[0].values(), max(1, ADDED_NUMBERS // max(1, self.dimensions))
        for start in range(0, len(slots), step):
            check_cancelled()
            part = slots[start : start + step], items[start : start + step]
            if not self._add_together(*part, position):
                self._add_singly(*part, position)

    def _add_together(self, slots: IntArray, values: Sequence[Value], position: int) -> bool:
        """Add values as one matrix, with the same rows as ``_vector`` gives. Return False if they form none."""
        if len(values) == 1:
            return False
        items = [value.elements if isinstance(value, Vector) else value for value in values]
        fits = [isinstance(item, (list, tuple)) and len(item) == self.dimensions for item in items]
        try:
            matrix = np.array(list(compress(items, fits)), np.float64)
        except (TypeError, ValueError):
            return False
        if matrix.ndim != 2:
            return False
        good = np.isfinite(matrix).all(axis=1)
        matrix, slots = matrix[good], slots.compress(fits)[good]
        if self.similarity == "cosine":
            norms = np.sqrt(matrix[:, None, :] @ matrix[:, :, None])[:, 0]
            good = norms[:, 0] != 0.0
            matrix, slots = matrix[good] / norms[good], slots[good]
        if len(slots):
            self._append(matrix.astype(np.float32), slots.tolist(), position)
        return True

    def _add_singly(self, slots: IntArray, values: Sequence[Value], position: int) -> None:
        rows: list[NDArray[np.float32]] = []
        kept: list[int] = []
        for slot, value in zip(slots.tolist(), values, strict=True):
            if value is None:
                continue
            vector = self._vector(value)
            if vector is not None:
                rows.append(vector)
                kept.append(slot)
        if rows:
            self._append(np.stack(rows), kept, position)

    def _append(self, rows: NDArray[np.float32], slots: list[int], position: int) -> None:
        first, count = self.count, len(slots)
        self._origin = None
        self._matrix = grown(self._matrix, first + count, first)
        self._slots = grown(self._slots, first + count, first)
        self._born = grown(self._born, first + count, first)
        self._died = grown(self._died, first + count, first)
        self._matrix[first : first + count] = rows
        self._slots[first : first + count] = slots
        self._born[first : first + count] = position
        self._died[first : first + count] = ALIVE
        for i, slot in enumerate(slots):
            self._row[slot] = first + i
        self.count = first + count

    def replace(self, slot: int, old: Sequence[Value] | None, new: Sequence[Value] | None, position: int) -> None:
        self._read_pending()
        row = self._row.pop(slot, None)
        if row is not None:
            self._origin = None
            self._died[row] = position
        vector = None if new is None or new[0] is None else self._vector(new[0])
        if vector is not None:
            self._append(vector[None, :], [slot], position)

    def prune(self, oldest: int | None) -> None:
        return None

    def seal(self, is_wanted: Callable[[], bool] = lambda: True) -> None:
        """Build the graph if there are enough rows and it lacks a quarter of them or is mostly deleted rows.

        Any thread may call this concurrently with the writer. The build stops when ``is_wanted`` returns False.
        """
        with self._sealing:
            if self._origin is not None or not available() or len(self._row) < HNSW_ROWS_MIN:
                return
            count = self.count  # read first, so that the arrays have at least this many rows
            matrix, died = self._matrix, self._died[:count].copy()
            living = np.flatnonzero(died == ALIVE)
            graph = self._graph
            if graph is not None and not self.is_worn:
                if int(np.searchsorted(living, graph.top)) * 4 > len(living) * 3:
                    return
            hnsw = HnswGraph.build(matrix, living, self.similarity, self._m, self._ef_construction, is_wanted)
            if hnsw is not None:
                self._graph = _Graph(hnsw, count, int(died.compress(died != ALIVE).max(initial=0)))

    @property
    def is_worn(self) -> bool:
        """Whether more than half of the HNSW graph's rows have been deleted."""
        graph = self._graph
        return graph is not None and int((self._died[: graph.top] == ALIVE).sum()) * 2 < graph.hnsw.count

    def contents(self) -> dict[Any, Any]:
        """Return the bytes of every live vector, keyed by slot."""
        return dict(self.vectors(ALIVE - 1))

    def verify(self, store: GraphStore) -> list[str]:
        """Return the differences from an index rebuilt from the store's columns."""
        fresh = store.make_index(self.definition)
        store.fill_index(fresh, store.position)
        return differences(self.contents(), fresh.contents(), self.definition.name)

    # --- search

    def search(self, query: Sequence[float], k: int, position: int, candidates: BitMap | None = None) -> Scored:
        """Return the ``k`` most similar elements visible at ``position``, breaking ties by slot.

        Raises:
            ArgumentError: the query has the wrong dimension, is not finite, or is zero under cosine similarity.
        """
        self._read_pending()
        if len(query) != self.dimensions:
            raise ArgumentError(
                f"Index `{self.definition.name}` has {self.dimensions} dimensions, the query {len(query)}."
            )
        vector = self._vector(list(query))
        if vector is None:
            raise ArgumentError("A query vector must be finite and, for cosine, not all zeros.")
        graph = self._graph  # read before the count, so that the count covers all rows of the graph
        count = self.count
        visible = (self._born[:count] <= position) & (self._died[:count] > position)
        if candidates is not None:
            wanted = np.asarray(candidates.to_array(), np.int64)
            visible &= np.isin(self._slots[:count], wanted)
        total = int(visible.sum())
        few = total <= max(EXACT_CANDIDATES_MAX, int(count * EXACT_FRACTION))
        if k <= 0 or not total:
            return Scored(np.zeros(0, np.int64), np.zeros(0))
        rows = None if graph is None or few or position < graph.since else _found(graph, vector, k, visible)
        return self._ranked(np.flatnonzero(visible) if rows is None else rows, vector, k)

    def _ranked(self, rows: IntArray, vector: NDArray[np.float32], k: int) -> Scored:
        """Score ``rows`` exactly and return the best ``k``."""
        whole = len(rows) == self.count  # all rows in order: no need to copy them
        scores, step = np.empty(len(rows)), max(1, SCORED_NUMBERS // max(1, self.dimensions))
        for start in range(0, len(rows), step):
            check_cancelled()
            part = slice(start, min(start + step, len(rows)))
            scores[part] = self._scores(self._matrix[part] if whole else self._matrix.take(rows[part], axis=0), vector)
        if len(rows) > 4 * k:
            part = np.argpartition(-scores, k - 1)
            edge = scores[part[k - 1]]
            keep = np.flatnonzero(scores >= edge)
            rows, scores = rows.take(keep), scores.take(keep)
        slots = self._slots.take(rows)
        order = np.lexsort((slots, -scores))[:k]
        return Scored(slots.take(order), scores.take(order))

    def _scores(self, matrix: NDArray[np.float32], vector: NDArray[np.float32]) -> FloatArray:
        if self.similarity == "cosine":
            # Not ``matrix @ vector``: BLAS starts a thread for each core, and on a busy machine waits for all of them
            # (16 ms against 0.3 ms for 8,000 vectors of 256 dimensions, two cores, ten runnable processes).
            return (1.0 + np.einsum("ij,j->i", matrix, vector).astype(np.float64)) / 2.0
        difference = (matrix - vector).astype(np.float64)
        return 1.0 / (1.0 + np.einsum("ij,ij->i", difference, difference))

    def scorer(self, query: Sequence[float]) -> Callable[[Value], float | None]:
        """Return a function that scores any value against ``query``, giving None if it is not a valid vector."""
        vector = self._vector(list(query))

        def score(value: Value) -> float | None:
            other = self._vector(value)
            return None if vector is None or other is None else float(self._scores(other[np.newaxis], vector)[0])

        return score

    # --- checkpoints

    def vectors(self, position: int) -> dict[int, bytes]:
        """Return the bytes of each vector visible at ``position``, by slot. Scans the whole index; for checks."""
        self._read_pending()
        rows = np.flatnonzero((self._born[: self.count] <= position) & (self._died[: self.count] > position))
        return {int(self._slots[row]): self._matrix[row].tobytes() for row in rows.tolist()}

    def dump(self, prefix: str, position: int | None = None) -> list[Section]:
        """Return the rows visible at ``position`` (default: latest), with the graph if no row is omitted."""
        origin = self._origin
        if origin is not None and origin.name == prefix:
            return [origin]
        self._read_pending()
        graph = self._graph
        count, at = self.count, ALIVE - 1 if position is None else position
        alive = (self._born[:count] <= at) & (self._died[:count] > at)
        whole = bool(alive.all())
        rows = np.flatnonzero(alive)
        arrays: dict[str, NDArray[Any]] = {
            "matrix": self._matrix[:count] if whole else self._matrix.take(rows, axis=0),
            "slots": self._slots[:count].take(rows),
        }
        metadata: dict[str, Value] = {}
        if graph is not None and whole and graph.since <= at:  # the graph's row numbers must stay valid
            parts, settings = graph.hnsw.dump()
            arrays |= {f"graph-{name}": part for name, part in parts.items()}
            metadata["graph"] = settings
        return [Section(prefix, arrays, metadata)]

    def load(self, sections: dict[str, Section], prefix: str) -> bool:
        self._pending = self._origin = sections.get(prefix)
        return self._pending is not None

    @property
    def is_settled(self) -> bool:
        """Always true: lazy loading does not depend on the store's columns."""
        return True

    def settle(self) -> None:
        return None  # the checkpoint section is immutable, so loading can wait until first use

    def _read_pending(self) -> None:
        if self._pending is None:
            return
        with self._pending_lock:
            if self._pending is not None:
                self._read(self._pending)
                self._pending = None

    def _read(self, section: Section) -> None:
        arrays, settings = section.arrays, section.metadata.get("graph")
        self._matrix, self._slots = arrays["matrix"], arrays["slots"]
        self._born = np.zeros(len(self._slots), np.int64)
        self._died = np.full(len(self._slots), ALIVE)
        self._row = {slot: i for i, slot in enumerate(self._slots.tolist())}
        if isinstance(settings, dict) and available():
            parts = {name.removeprefix("graph-"): arrays[name] for name in arrays if name.startswith("graph-")}
            hnsw = HnswGraph.load(parts, settings)
            self._graph = None if hnsw is None else _Graph(hnsw, hnsw.count)
        self.count = len(self._slots)


def _found(graph: _Graph, vector: NDArray[np.float32], k: int, visible: NDArray[np.bool_]) -> IntArray | None:
    """Return at least ``k`` visible rows from the graph plus all newer ones, or None to request a full scan.

    The number of rows fetched from the graph doubles until ``k`` of them are visible.
    """
    living = int(np.count_nonzero(visible[: graph.top]))
    fetch = int(k * 1.5 * graph.hnsw.count / max(living, 1)) + 10
    while fetch * SCANNED_A_HIT < living:
        check_cancelled()
        found = graph.hnsw.search(vector, fetch, max(2 * fetch, 40))
        if found is None:
            return None
        rows = found.compress(visible.take(found))
        if len(rows) >= k:
            return np.concatenate([rows, np.flatnonzero(visible[graph.top :]) + graph.top])
        fetch *= 2
    return None
