"""The protocol that every index implements.

The writer calls ``add`` for a batch of new elements and ``replace_all`` for a batch of changed or deleted ones, and
``replace`` for a single one. A lookup returns candidates for a log position, which may include newer entries. Entries
removed by later commits are kept until ``prune`` reports that no snapshot can see them.

The log holds only an index's definition, so followers build the contents themselves.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any, Protocol

from memoradb.core.columnar.columns import Column, IntArray
from memoradb.core.values import Value

from ..changeset import Changeset
from ..disk.section import Section
from ..view import IndexDefinition, IndexState
from .entries import Entries
from .reclaiming import Reclaiming

if TYPE_CHECKING:
    from ..store.graph_store import GraphStore


class Index(Protocol):
    """A secondary index. ``values`` are in the definition's key order; elements without any are not indexed."""

    definition: IndexDefinition

    @property
    def state(self) -> IndexState:
        """The build state: online, populating or failed."""
        ...

    @property
    def memory_bytes(self) -> int:
        """Estimated memory use in bytes, computed without visiting each entry."""
        ...

    @property
    def unsaved_bytes(self) -> int:
        """Estimated size of what the next checkpoint adds for this index."""
        ...

    @property
    def is_settled(self) -> bool:
        """Whether ``settle`` has nothing left to do."""
        ...

    def settle(self) -> None:
        """Finish any deferred loading or building. Must be called before the indexed data changes."""
        ...

    def prepare(self, changeset: Changeset | None, added: Entries | None = None) -> None:
        """Work ahead on what this thread will commit, before it takes the writer lock. None discards that work.

        ``added`` foretells the new entries of ``replace_all`` to an index of texts. It may turn out to be wrong.
        """
        ...

    def add(self, slots: IntArray, values: Sequence[Column], position: int) -> None:
        """Add elements that are not in the index yet."""
        ...

    def replace(self, slot: int, old: Sequence[Value] | None, new: Sequence[Value] | None, position: int) -> None:
        """Update one element's entry. ``old`` or ``new`` is None if the element was or is not indexed."""
        ...

    def replace_all(self, old: Entries, new: Entries, position: int) -> None:
        """Remove the ``old`` entries, and add the ``new`` ones. Each entry has a value for some key."""
        ...

    def contents(self) -> dict[Any, Any]:
        """Return the entries in a canonical form that is independent of update history."""
        ...

    def verify(self, store: GraphStore) -> list[str]:
        """Return the differences from an index rebuilt from the columns. The store must not change meanwhile."""
        ...

    def prune(self, oldest: int | None) -> None:
        """Drop entries that only snapshots before ``oldest`` need. None means that there are no snapshots."""
        ...

    def reclaim(self, reclaiming: Reclaiming) -> bool:
        """Free the dead entries that take too long for ``prune``, and return whether that calls for a checkpoint.

        Call this without the writer lock.
        """
        ...

    def seal(self) -> None:
        """Optimise the index for later lookups. Called after bulk loads and before checkpoints."""
        ...

    def dump(self, prefix: str, position: int | None = None) -> list[Section]:
        """Return the sections to store in a checkpoint. An index that returns none is rebuilt on load."""
        ...

    def load(self, sections: dict[str, Section], prefix: str) -> bool:
        """Attach the index's checkpoint sections for lazy loading; return whether any were found."""
        ...
