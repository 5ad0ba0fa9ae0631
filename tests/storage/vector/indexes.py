"""Definitions, rows and thresholds for small vector indexes."""

import numpy as np
import pytest

from memoradb.core.values import Value
from memoradb.storage.vector_costs import Ways
from memoradb.storage.view import Element, IndexDefinition, IndexKind


def definition(similarity: str, dimensions: int = 3) -> IndexDefinition:
    options: tuple[tuple[str, Value], ...] = (("dimensions", dimensions), ("similarity", similarity))
    return IndexDefinition("v", IndexKind.VECTOR, Element.NODE, ("A",), ("e",), options)


def random_rows(count: int, dimensions: int, seed: int) -> np.ndarray:
    return np.random.default_rng(seed).normal(size=(count, dimensions))


def link_from(patch: pytest.MonkeyPatch, rows: int) -> None:
    """Give an index of this many rows a graph, although a scan would be cheaper."""
    patch.setattr("memoradb.storage.vector.vector_index.HNSW_ROWS_MIN", rows)
    patch.setattr("memoradb.storage.vector.sealing.ways", lambda *_: Ways(2, 1, 0))


def small_graphs(patch: pytest.MonkeyPatch, graph_ns: int = 0) -> None:
    """Lower the thresholds, so that HNSW graphs are built and used for few rows."""
    link_from(patch, 300)
    patch.setattr("memoradb.storage.vector_costs.EXACT_CANDIDATES_MAX", 50)
    patch.setattr(
        "memoradb.storage.vector.segment.ways", lambda *a: Ways(2, 1 if a[3] >= 128 else 3, graph_ns if a[4] else 3)
    )
