"""The vector index that names no dimension. Like Neo4j's, it compares a query with the vectors of the same length."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import groupby

from msgspec.structs import replace
from pyroaring import BitMap

from memoradb.core.columnar.columns import Column, IntArray
from memoradb.core.columnar.vector_columns import VectorColumn
from memoradb.core.errors import ArgumentError
from memoradb.core.limits import VECTOR_DIMENSIONS_MAX
from memoradb.core.scalars.vectors import Vector

from ..disk.derived import try_loading
from ..disk.section import Section
from ..view import VectorHits
from .table import Source, VectorTable
from .vector_index import VectorIndex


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
    """An index with a table for each length that it has."""

    def _empty_table(self, dimensions: int) -> VectorTable:
        return VectorTable(replace(self.definition, options=(("dimensions", dimensions), *self.definition.options)))

    def add(self, slots: IntArray, values: Sequence[Column], position: int) -> None:
        for dimensions in sorted(_lengths(values[0])):
            table = self.tables.get(dimensions) or self._empty_table(dimensions)
            table.add(slots, values, position)
            if table.count and dimensions not in self.tables:
                self.tables = {**self.tables, dimensions: table}

    def prune(self, oldest: int | None) -> None:
        super().prune(oldest)
        self.tables = {length: table for length, table in self.tables.items() if table.count or not table.is_settled}

    def searches(
        self, queries: Sequence[Sequence[float]], k: int, source: Source, candidates: BitMap | None, effort: float
    ) -> list[VectorHits]:
        found: list[VectorHits] = []
        for length, run in groupby(queries, len):
            if not 1 <= length <= VECTOR_DIMENSIONS_MAX:
                raise ArgumentError(f"A query vector has 1 to {VECTOR_DIMENSIONS_MAX} dimensions, not {length}.")
            table = self.tables.get(length) or self._empty_table(length)
            found += table.searches(list(run), k, source, candidates, effort)
        return found

    def _prefix_of(self, length: int, prefix: str) -> str:
        return f"{prefix}-{length}"

    def _head(self, prefix: str, lengths: list[int]) -> list[Section]:
        return [Section(prefix, {}, {"dimensions": lengths})]

    def load(self, sections: dict[str, Section], prefix: str) -> bool:
        if prefix not in sections or not try_loading([sections[prefix]]):
            return False
        tables = {length: self._empty_table(length) for length in sections[prefix].metadata["dimensions"]}
        for length, table in tables.items():
            if not table.load(sections, self._prefix_of(length, prefix), self.rebuild):
                return False
        self.tables = tables
        return True
