"""HNSW graphs (Malkov and Yashunin 2018). This is the only module that imports hnswlib.

A graph is built once and never extended, because hnswlib cannot insert during a search. Searches take a lock because
``ef`` is index-wide state. If hnswlib is not ``available``, vectors are scanned exactly. Checkpoints store a graph's
pickle state as arrays, so it needs no file of its own.
"""

from __future__ import annotations

import threading
from collections.abc import Callable
from functools import lru_cache
from typing import Any, Final

import numpy as np
from numpy.typing import NDArray

from memoradb.core.cancellation import check_cancelled
from memoradb.core.values import Value

SEED = 100
"""A fixed random seed, so that the same vectors in the same order give the same graph."""

PIECE_ROWS: Final = 256
"""Rows inserted between cancellation checks, about a quarter of a second of work."""


@lru_cache(maxsize=1)
def available() -> bool:
    """Return whether hnswlib is installed."""
    try:
        import hnswlib
    except ImportError:
        return False
    return hnswlib is not None


class HnswGraph:
    """An immutable HNSW graph over some rows of a matrix, labelled by row number."""

    def __init__(self, index: Any, count: int) -> None:
        self._index = index
        self.count = count
        self._lock = threading.Lock()

    @staticmethod
    def build(
        matrix: NDArray[np.float32],
        rows: NDArray[np.int64],
        similarity: str,
        m: int,
        ef_construction: int,
        is_wanted: Callable[[], bool] = lambda: True,
    ) -> HnswGraph | None:
        """Build a graph over ``rows``. Return None if ``is_wanted`` becomes false or memory runs out.

        Other threads can run during the build. Cosine vectors are normalised, so their inner product is their cosine.
        """
        import hnswlib

        index: Any = hnswlib.Index(space="ip" if similarity == "cosine" else "l2", dim=matrix.shape[1])
        try:
            index.init_index(max_elements=len(rows), ef_construction=ef_construction, M=m, random_seed=SEED)
            for start in range(0, len(rows), PIECE_ROWS):
                check_cancelled()
                if not is_wanted():
                    return None
                part = rows[start : start + PIECE_ROWS]
                index.add_items(matrix.take(part, axis=0), part, num_threads=1)
        except (MemoryError, RuntimeError):  # hnswlib raises RuntimeError when out of memory
            return None
        return HnswGraph(index, len(rows))

    def search(self, query: NDArray[np.float32], k: int, ef: int) -> NDArray[np.int64] | None:
        """Return the approximate ``k`` nearest rows, nearest first, or None if fewer are reachable.

        HNSW does not guarantee that every row is reachable, especially if many vectors are equal.
        """
        with self._lock:
            self._index.set_ef(max(ef, k))
            try:
                labels, _ = self._index.knn_query(query[None, :], k=k, num_threads=1)
            except RuntimeError:  # hnswlib found fewer than k rows
                return None
        return labels[0].astype(np.int64)

    @property
    def memory_bytes(self) -> int:
        """The graph's size in bytes, including its own copy of the vectors."""
        return self._index.index_file_size()

    def dump(self) -> tuple[dict[str, NDArray[Any]], dict[str, Value]]:
        """Return the graph's state as arrays and scalar settings."""
        (state,) = self._index.__getstate__()
        arrays = {name: part for name, part in state.items() if isinstance(part, np.ndarray)}
        return arrays, {name: part for name, part in state.items() if name not in arrays}

    @staticmethod
    def load(arrays: dict[str, NDArray[Any]], settings: dict[str, Value]) -> HnswGraph | None:
        """Restore a graph from the output of ``dump``; return None if this hnswlib version cannot read it."""
        import hnswlib

        index: Any = hnswlib.Index.__new__(hnswlib.Index)  # as in unpickling, __setstate__ initialises it
        try:
            index.__setstate__(({**settings, **arrays},))
            return HnswGraph(index, settings["cur_element_count"])
        except (RuntimeError, LookupError, TypeError, ValueError):
            return None
