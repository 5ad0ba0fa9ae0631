"""Schema entries that hold no data: lookup indexes, existence and type constraints, and failed indexes."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any, Final

from memoradb.core.columnar.columns import Column, IntArray
from memoradb.core.errors import MemoraDBError
from memoradb.core.values import Value

from ..changeset import Changeset
from ..disk.section import Section
from ..graph.bitmaps import bitmap_of
from ..view import ONLINE, IndexDefinition, IndexState
from .entries import Entries
from .reclaiming import Reclaiming
from .segments import Segments

if TYPE_CHECKING:
    from ..store.graph_store import GraphStore

POSTPONED: Final = IndexState("POPULATING", 0.0)
"""The state of a large index during recovery, which leaves its build to ``IndexBuilder.resume``."""


def failed(definition: IndexDefinition, error: Exception) -> Declared:
    """Return a placeholder for an index that could not be built. It can be listed and dropped, but not queried."""
    reason = error.message if isinstance(error, MemoraDBError) else repr(error)
    return Declared(definition, IndexState("FAILED", 0.0, reason))


class Declared:
    """An ``Index`` that has a definition but stores nothing."""

    def __init__(self, definition: IndexDefinition, state: IndexState = ONLINE) -> None:
        self.definition = definition
        self.state = state

    @property
    def memory_bytes(self) -> int:
        return 0

    @property
    def unsaved_bytes(self) -> int:
        return 0

    @property
    def is_settled(self) -> bool:
        return True

    def settle(self) -> None: ...

    def add(self, slots: IntArray, values: Sequence[Column], position: int) -> None: ...

    def replace(self, slot: int, old: Sequence[Value] | None, new: Sequence[Value] | None, position: int) -> None: ...

    def replace_all(self, old: Entries, new: Entries, position: int) -> None: ...

    def contents(self) -> dict[Any, Any]:
        return {}

    def verify(self, store: GraphStore) -> list[str]:
        if not self.definition.kind.is_constraint:
            return []
        from ..store.constraints import violations

        return violations(store, self.definition)

    def prepare(self, changeset: Changeset | None, added: Entries | None = None) -> None:
        """Do nothing."""

    def prune(self, oldest: int | None) -> None: ...

    def reclaim(self, reclaiming: Reclaiming) -> bool:
        return False

    def seal(self) -> None: ...

    def dump(self, prefix: str, position: int | None = None) -> list[Section]:
        return []

    def load(self, sections: dict[str, Section], prefix: str) -> bool:
        return True


class Postponed(Declared):
    """Stands in for a large index during recovery, and only notes which members of its segments change."""

    def __init__(self, definition: IndexDefinition) -> None:
        super().__init__(definition, POSTPONED)
        self.segments = Segments()

    def replace(self, slot: int, old: Sequence[Value] | None, new: Sequence[Value] | None, position: int) -> None:
        self.segments.changed.add(slot)

    def replace_all(self, old: Entries, new: Entries, position: int) -> None:
        self.segments.changed.update(bitmap_of(old.slots), bitmap_of(new.slots))
