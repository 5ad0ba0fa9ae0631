"""Definitions, rows and thresholds for small vector indexes."""

import numpy as np
import pytest

from memoradb.core.columnar.columns import ListColumn
from memoradb.core.values import Value
from memoradb.storage.checkpoint.container import decode_section
from memoradb.storage.disk.section import Section
from memoradb.storage.vector.vector_index import Source, VectorIndex
from memoradb.storage.vector_costs import Ways, has_signs
from memoradb.storage.view import Element, IndexDefinition, IndexKind, Scored
from tests.storage.internals import encode_section


def definition(similarity: str, dimensions: int = 3) -> IndexDefinition:
    options: tuple[tuple[str, Value], ...] = (("dimensions", dimensions), ("similarity", similarity))
    return IndexDefinition("v", IndexKind.VECTOR, Element.NODE, ("A",), ("e",), options)


def random_rows(count: int, dimensions: int, seed: int) -> np.ndarray:
    return np.random.default_rng(seed).normal(size=(count, dimensions))


def link_from(patch: pytest.MonkeyPatch, rows: int) -> None:
    """Give an index of this many rows a graph, although a scan would be cheaper."""
    patch.setattr("memoradb.storage.vector.table.HNSW_ROWS_MIN", rows)
    patch.setattr("memoradb.storage.vector.sealing.ways", lambda *_: Ways(2, 1, 0))


def small_graphs(patch: pytest.MonkeyPatch, graph_ns: int = 0) -> None:
    """Lower the thresholds, so that HNSW graphs are built and used for few rows."""
    link_from(patch, 300)
    patch.setattr("memoradb.storage.vector_costs.EXACT_CANDIDATES_MAX", 50)

    def ways(rows, candidates, k, dimensions, ef, *_):
        return Ways(2, 1 if has_signs(dimensions) else 3, graph_ns if ef else 3)

    patch.setattr("memoradb.storage.vector.segment.ways", ways)


class Stored(VectorIndex):
    """An index together with the versioned column that it reads."""

    def __init__(self, definition: IndexDefinition) -> None:
        super().__init__(definition)
        self.versions: dict[int, dict[int, Value]] = {}
        self.position = self.reads = 0

    def add(self, slots, values, position) -> None:
        self.position = position
        for slot, value in zip(slots.tolist(), values[0].values(), strict=True):
            self.versions.setdefault(slot, {})[position] = value
        super().add(slots, values, position)

    def at(self, position: int) -> Source:
        def read(element, slots, key) -> ListColumn:
            self.reads += len(slots)
            held = map(self.versions.__getitem__, slots.tolist())
            return ListColumn([values[max(p for p in values if p <= position)] for values in held])

        return Source(read, position)

    def search(self, query, k, position, candidates=None) -> Scored:
        return self.searches([query], k, self.at(position), candidates, 1)[0]

    def seal(self) -> None:
        while self.is_due(self.position):
            self.build_step(self.at(self.position))

    def reloaded(self, sections: list[Section]) -> Stored:
        loaded = Stored(self.definition)
        loaded.versions, loaded.position = self.versions, self.position
        assert loaded.load({s.name: decode_section(memoryview(encode_section(s)), "f") for s in sections}, "v")
        return loaded


def an_index(rows: list[list[float]], similarity: str, position: int = 1) -> Stored:
    index = Stored(definition(similarity, len(rows[0]) if rows else 3))
    index.add(np.arange(len(rows)), [ListColumn(list(rows))], position)
    return index
