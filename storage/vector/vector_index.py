"""The vector index as the store sees it. Its rows are in a ``table``, which it replaces to drop the dead ones."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from math import inf
from typing import TYPE_CHECKING, Any

import numpy as np
from pyroaring import BitMap

from memoradb.core.columnar.columns import Column, IntArray
from memoradb.core.columnar.vector_columns import vector_column
from memoradb.core.values import Value

from ..changeset import Changeset
from ..disk.section import Section
from ..index.entries import Entries
from ..index.rebuilt import PROBLEMS_MAX, Rebuild, differences
from ..index.reclaiming import Reclaiming
from ..view import ONLINE, IndexDefinition, IndexState, VectorHits
from .segment import Segment
from .table import ALIVE, VectorTable
from .table import Source as Source

if TYPE_CHECKING:
    from ..store.graph_store import GraphStore


class VectorIndex:
    """A nearest-neighbour index on one label and one key."""

    def __init__(self, definition: IndexDefinition) -> None:
        self.definition = definition
        dimensions = dict(definition.options).get("dimensions")
        self.tables: dict[int, VectorTable] = {} if dimensions is None else {int(dimensions): VectorTable(definition)}
        """By dimension; only a ``mixed`` index has several. Replaced and never changed, since other threads read it."""
        self._dumped: dict[Segment, list[Section]] = {}
        """The sections of each segment in the checkpoint that is being written."""
        self.rebuild: Rebuild | None = None
        """Set this before ``load`` if the sections come from files."""

    @property
    def state(self) -> IndexState:
        """The build state, which is always online."""
        return ONLINE

    @property
    def memory_bytes(self) -> int:
        """Estimated memory use in bytes, including the graphs."""
        return sum(table.memory_bytes for table in self.tables.values())

    @property
    def unsaved_bytes(self) -> int:
        """Estimated size of what the next checkpoint adds."""
        return sum(table.unsaved_bytes for table in self.tables.values())

    @property
    def unsaved_rows(self) -> int:
        """Rows sealed since the last checkpoint."""
        return sum(table.unsaved_rows for table in self.tables.values())

    # --- changes

    def add(self, slots: IntArray, values: Sequence[Column], position: int) -> None:
        (table,) = self.tables.values()
        table.add(slots, values, position)

    def replace(self, slot: int, old: Sequence[Value] | None, new: Sequence[Value] | None, position: int) -> None:
        for table in self.tables.values():
            table.remove(slot, position)
        if new is not None:
            self.add(np.array([slot]), [vector_column(new)], position)

    def replace_all(self, old: Entries, new: Entries, position: int) -> None:
        if len(old):
            for table in self.tables.values():
                table.remove_all(old.slots, position)
        if len(new):
            self.add(new.slots, new.values, position)

    def prepare(self, changeset: Changeset | None, added: Entries | None = None) -> None:
        """Do nothing: no work can be done ahead of a commit."""

    @property
    def has_unused_rows(self) -> bool:
        """Whether ``prune`` has work, unless old snapshots prevent it."""
        return any(table.has_unused_rows for table in self.tables.values())

    def prune(self, oldest: int | None) -> None:
        """Drop the dead rows that ``build_step`` has left out of the segments."""
        if self.has_unused_rows:
            position = ALIVE - 1 if oldest is None else oldest
            self.tables = {length: table.renumbered(position) for length, table in self.tables.items()}

    def reclaim(self, reclaiming: Reclaiming) -> bool:
        """In a store without a builder, take its steps while some segment is wasteful."""
        if reclaiming.store.builder is None:
            with reclaiming.lock:
                head = reclaiming.store.head()
            for table in self.tables.values():
                while table.has_wasteful_segment(head.position):
                    table.build_step(Source(head.property, head.position))
            with reclaiming.lock:
                self.prune(reclaiming.oldest)
        return False

    def seal(self) -> None:
        """Do nothing: graphs are built by ``build_step``."""

    # --- searching and building

    def searches(
        self, queries: Sequence[Sequence[float]], k: int, source: Source, candidates: BitMap | None, effort: float
    ) -> list[VectorHits]:
        """Run ``VectorTable.searches``."""
        (table,) = self.tables.values()
        return table.searches(queries, k, source, candidates, effort)

    def is_due(self, position: int) -> bool:
        """Return whether ``build_step`` has work to do on the rows born by ``position``."""
        return any(table.is_due(position) for table in self.tables.values())

    def build_step(self, source: Source, on_more: Callable[[], None] = lambda: None) -> bool:
        """Run ``VectorTable.build_step`` for a table that is due."""
        due = next((table for table in self.tables.values() if table.is_due(source.position)), None)
        return due is not None and due.build_step(source, on_more)

    # --- checks

    def contents(self) -> dict[Any, Any]:
        """Describe the live vectors, by slot."""
        return {slot: f"a vector of {length}" for length, table in self.tables.items() for slot in table.live_slots()}

    def verify(self, store: GraphStore) -> list[str]:
        """Return the differences between the index and the store's columns."""
        fresh = store.make_index(self.definition)
        store.fill_index(fresh, store.position)
        problems = differences(self.contents(), fresh.contents(), self.definition.name)
        for table in self.tables.values():
            problems += table.wrong_codes(store)
        return problems[:PROBLEMS_MAX]

    # --- checkpoints

    def _prefix_of(self, length: int, prefix: str) -> str:
        return prefix

    def dump(self, prefix: str, position: int | None = None, room_bytes: float = inf) -> list[Section]:
        """Return the index at ``position``, with new segments of up to ``room_bytes``. Opening builds the others."""
        sections: list[Section] = []
        tables, self._dumped = self.tables, {}
        for length, table in tables.items():
            dump = table.dump(self._prefix_of(length, prefix), position, room_bytes / len(tables))
            sections += dump.sections
            self._dumped |= dump.files
        return [*self._head(prefix, list(tables)), *sections]

    def _head(self, prefix: str, lengths: list[int]) -> list[Section]:
        return []

    def installed(self, sections: Mapping[str, Section]) -> None:
        """Note the files of the last ``dump``, so that the next checkpoint need not encode them again."""
        for segment, dumped in self._dumped.items():
            if dumped[0].name in sections:  # a checkpoint has all sections of an index, or none
                segment.saved[:] = [sections[section.name] for section in dumped]  # in place, for a renumbered copy
        self._dumped = {}

    def load(self, sections: dict[str, Section], prefix: str) -> bool:
        (table,) = self.tables.values()
        return table.load(sections, prefix, self.rebuild)

    @property
    def is_settled(self) -> bool:
        """Whether the checkpoint has been loaded."""
        return all(table.is_settled for table in self.tables.values())

    def settle(self) -> None:
        for table in self.tables.values():
            table.settle()
