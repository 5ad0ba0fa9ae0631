"""The vector index that names no dimension. Like Neo4j's, it compares a query with the vectors of the same length."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from itertools import groupby
from typing import TYPE_CHECKING, Any

import numpy as np
from msgspec.structs import replace
from pyroaring import BitMap

from memoradb.core.columns import Column, IntArray
from memoradb.core.errors import ArgumentError
from memoradb.core.limits import VECTOR_DIMENSIONS_MAX
from memoradb.core.values import Value
from memoradb.core.vector_columns import VectorColumn, vector_column
from memoradb.core.vectors import Vector

from ..disk.section import Section
from ..index.rebuilt import PROBLEMS_MAX, differences
from ..view import IndexDefinition, VectorHits
from .vector_index import Source, VectorIndex

if TYPE_CHECKING:
    from ..store.graph_store import GraphStore


def _lengths(column: Column) -> set[int]:
    """Return the lengths of the vectors and lists in a column."""
    if isinstance(column, VectorColumn):
        found = {block.layout.dimensions for block, _, _ in column.by_block()}
        values = [] if column.others is None else column.other_values()
    else:
        found, values = set[int](), column.values()
    found.update(len(value) for value in values if isinstance(value, (list, Vector)))
    return {length for length in found if 1 <= length <= VECTOR_DIMENSIONS_MAX}


class MixedVectorIndex(VectorIndex):
    """An ordinary index for each length that has occurred. It has no rows of its own."""

    def __init__(self, definition: IndexDefinition) -> None:
        super().__init__(definition)
        self._parts: dict[int, VectorIndex] = {}
        """By dimension. Replaced and never changed, because other threads iterate over it."""

    def _empty_part(self, dimensions: int) -> VectorIndex:
        return VectorIndex(replace(self.definition, options=(("dimensions", dimensions), *self.definition.options)))

    @property
    def memory_bytes(self) -> int:
        return sum(part.memory_bytes for part in self._parts.values())

    def add(self, slots: IntArray, values: Sequence[Column], position: int) -> None:
        for dimensions in sorted(_lengths(values[0])):
            part = self._parts.get(dimensions) or self._empty_part(dimensions)
            part.add(slots, values, position)
            if part.count and dimensions not in self._parts:
                self._parts = {**self._parts, dimensions: part}

    def replace(self, slot: int, old: Sequence[Value] | None, new: Sequence[Value] | None, position: int) -> None:
        for part in self._parts.values():
            part.replace(slot, old, None, position)
        if new is not None:
            self.add(np.array([slot]), [vector_column(new)], position)

    def searches(
        self, queries: Sequence[Sequence[float]], k: int, source: Source, candidates: BitMap | None, effort: float
    ) -> list[VectorHits]:
        found: list[VectorHits] = []
        for length, run in groupby(queries, len):
            if not 1 <= length <= VECTOR_DIMENSIONS_MAX:
                raise ArgumentError(f"A query vector has 1 to {VECTOR_DIMENSIONS_MAX} dimensions, not {length}.")
            part = self._parts.get(length) or self._empty_part(length)
            found += part.searches(list(run), k, source, candidates, effort)
        return found

    def is_due(self, position: int) -> bool:
        return any(part.is_due(position) for part in self._parts.values())

    def build_step(self, source: Source, on_more: Callable[[], None] = lambda: None) -> bool:
        due = next((part for part in self._parts.values() if part.is_due(source.position)), None)
        has_linked = due is not None and due.build_step(source, on_more)
        self.unsaved_rows = sum(part.unsaved_rows for part in self._parts.values())
        return has_linked

    def contents(self) -> dict[Any, Any]:
        return {slot: f"a vector of {length}" for length, part in self._parts.items() for slot in part.contents()}

    def verify(self, store: GraphStore) -> list[str]:
        fresh = store.make_index(self.definition)
        store.fill_index(fresh, store.position)
        problems = differences(self.contents(), fresh.contents(), self.definition.name)
        return (problems or [problem for part in self._parts.values() for problem in part.verify(store)])[:PROBLEMS_MAX]

    def dump(self, prefix: str, position: int | None = None) -> list[Section]:
        parts, self.unsaved_rows = self._parts, 0
        dumped = (section for length, part in parts.items() for section in part.dump(f"{prefix}-{length}", position))
        return [Section(prefix, {}, {"dimensions": list(parts)}), *dumped]

    def installed(self, sections: Mapping[str, Section]) -> None:
        for part in self._parts.values():
            part.installed(sections)

    def load(self, sections: dict[str, Section], prefix: str) -> bool:
        lengths = sections[prefix].metadata["dimensions"] if prefix in sections else ()
        parts = {length: self._empty_part(length) for length in lengths}
        if prefix not in sections or not all(part.load(sections, f"{prefix}-{n}") for n, part in parts.items()):
            return False
        self._parts = parts
        return True

    @property
    def is_settled(self) -> bool:
        return all(part.is_settled for part in self._parts.values())

    def settle(self) -> None:
        for part in self._parts.values():
            part.settle()
