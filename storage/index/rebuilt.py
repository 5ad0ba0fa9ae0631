"""The base class of indexes that are rebuilt from the columns on first use instead of being checkpointed."""

from __future__ import annotations

import threading
from collections.abc import Callable, Mapping, Sequence
from operator import call
from typing import TYPE_CHECKING, Any

from memoradb.core.cancellation import uninterrupted
from memoradb.core.columns import Column, IntArray

from ..changeset import Changeset
from ..disk.section import Section
from ..view import ONLINE, IndexDefinition, IndexState
from .condition import Condition
from .removals import Removals

if TYPE_CHECKING:
    from ..store.graph_store import GraphStore

PROBLEMS_MAX = 10
"""Maximum number of differences reported per index."""

REMOVAL_BYTES = 150
"""Estimated bytes per removed entry that is kept for older readers."""

Fill = Callable[[], tuple[IntArray, Sequence[Column]]]
"""A function that returns the slots an index covers and one column of values per key."""

RunBuild = Callable[[Callable[[], None]], None]
"""A function that runs a deferred build and waits for it; see ``GraphStore.run_build``."""


def differences(found: Mapping[Any, Any], expected: Mapping[Any, Any], name: str) -> list[str]:
    """Describe up to ``PROBLEMS_MAX`` differences between an index's actual and expected contents."""
    problems: list[str] = []
    for key in [*expected, *(key for key in found if key not in expected)]:
        has, wants = found.get(key), expected.get(key)
        if has != wants:
            problems.append(f"Index `{name}` has {has!r:.60} for {key!r:.60}, and should have {wants!r:.60}.")
            if len(problems) == PROBLEMS_MAX:
                break
    return problems


class RebuiltIndex:
    """Base class of range, text and point indexes, providing lazy building and tracking of removals."""

    def __init__(self, definition: IndexDefinition) -> None:
        self.definition = definition
        self.removals = Removals()
        self.is_settled = True
        """Whether the index has been built. Every commit asks every index."""
        self._fill: Fill | None = None
        self._run_build: RunBuild = call
        self._filling = threading.Lock()

    @property
    def state(self) -> IndexState:
        """The build state, which is always online."""
        return ONLINE

    @property
    def last_change(self) -> int:
        """Position of the newest change other than the addition of new elements."""
        return self.removals.last_change

    @property
    def memory_bytes(self) -> int:
        """Estimated bytes used by the removed entries. Subclasses add their own structures."""
        return REMOVAL_BYTES * len(self.removals)

    def fill_later(self, fill: Fill, run: RunBuild = call) -> None:
        """Defer building the index until first use, when ``fill`` supplies the data."""
        self._fill, self._run_build = fill, run
        self.is_settled = False

    def settle(self) -> None:
        """Run the deferred build, if any. The writer calls this before changing the indexed data."""
        if self._fill is not None:
            self._run_build(self._build)

    def _build(self) -> None:
        with uninterrupted(), self._filling:
            if self._fill is not None:
                self.add(*self._fill(), 0)
                self._fill, self.is_settled = None, True

    def add(self, slots: IntArray, values: Sequence[Column], position: int) -> None:
        """Add elements that are not in the index yet."""
        raise NotImplementedError

    def candidates(self, condition: Condition, position: int) -> IntArray:
        """Return a sorted, duplicate-free superset of the slots that satisfy ``condition`` at ``position``."""
        raise NotImplementedError

    def is_exact(self, condition: Condition) -> bool:
        """Return whether all candidates for the latest state satisfy ``condition``, so no recheck is needed."""
        return False

    def verify(self, store: GraphStore) -> list[str]:
        """Return the differences from an index rebuilt from the columns. The store must not change meanwhile."""
        self.settle()
        fresh = store.make_index(self.definition)
        store.fill_index(fresh, store.position)
        return differences(self.contents(), fresh.contents(), self.definition.name)

    def contents(self) -> dict[Any, Any]:
        """Return the entries in a canonical form that is independent of update history."""
        raise NotImplementedError

    def prepare(self, changeset: Changeset | None) -> None:
        """Do nothing: no work can be done ahead of a commit."""

    def prune(self, oldest: int | None) -> None:
        """Drop the removed entries that only snapshots before ``oldest`` need."""
        self.removals.prune(oldest)

    def seal(self) -> None:
        """Do nothing: these indexes need no optimisation step."""
        return None

    def dump(self, prefix: str, position: int | None = None) -> list[Section]:
        """Return no sections: rebuilding from the columns is as fast as reading a file."""
        return []

    def load(self, sections: dict[str, Section], prefix: str) -> bool:
        """Return False: checkpoints hold no data for this index."""
        return False
