"""Count the imported values that existing indexes leave out, for the report of an import."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from typing import Final

import numpy as np

from memoradb.core.columnar.columns import Column, IntArray
from memoradb.core.values import Value
from memoradb.memql.exec.scans.index_contents import left_out_sentence, restricts_values, unsuitable
from memoradb.storage.view import Element, IndexDefinition

from ..mapping.rows import NodeRows, RelationshipRows

_CHUNK_ROWS: Final = 256
"""Rows that are converted to Python values at once, since long vectors take much more memory in that form."""


class UnindexedValues:
    """Examines every imported value that an index covers, and none that the database had before."""

    def __init__(self, indexes: Sequence[IndexDefinition]) -> None:
        self._indexes = [index for index in indexes if restricts_values(index)]
        self._covered: Counter[str] = Counter()
        self._left_out: Counter[str] = Counter()
        self._examples: dict[str, dict[str, Value]] = {}
        """For each index, one value for each reason why it leaves values out."""

    def see(self, rows: NodeRows | RelationshipRows) -> None:
        """Count the values of a part that has been loaded."""
        if not self._indexes:
            return
        element, choice = (
            (Element.NODE, rows.labels) if isinstance(rows, NodeRows) else (Element.RELATIONSHIP, rows.types)
        )
        for names, at in choice.groups(rows.count):
            for index in self._indexes:
                if index.element is element and not set(index.labels).isdisjoint(names):
                    for key in rows.columns.keys() & index.fields:
                        self._count(index, rows.columns[key], np.arange(rows.count) if at is None else at)

    def _count(self, index: IndexDefinition, column: Column, at: IntArray) -> None:
        for start in range(0, len(at), _CHUNK_ROWS):
            values = [value for value in column.take(at[start : start + _CHUNK_ROWS]).values() if value is not None]
            self._covered[index.name] += len(values)
            for value in values:
                if (reason := unsuitable(index, value)) is not None:
                    self._left_out[index.name] += 1
                    self._examples.setdefault(index.name, {}).setdefault(reason, value)

    def notes(self) -> Iterator[str]:
        """Yield a line for each index that leaves values out."""
        for index in self._indexes:
            if examples := self._examples.get(index.name):
                counted = f"{self._left_out[index.name]:,} of {self._covered[index.name]:,} imported values"
                yield left_out_sentence(index, f"The index `{index.name}`", counted, list(examples.values()))
