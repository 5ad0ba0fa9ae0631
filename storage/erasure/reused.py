"""Tell erased elements from later ones that have the same ids.

An element that is created and erased in one transaction never enters the log. Releases up to 0.3.0 gave its id out
again after a purge or a restart, so their receipts can name an element that nobody has erased. A receipt therefore
covers only what existed when it was committed.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from typing import Protocol

from memoradb.core.errors import HistoryUnavailable
from memoradb.core.numeric.array_sets import intersection_of
from memoradb.core.values import Value

from ..changeset import Changeset
from ..view import Element, Erased, GraphView
from .receipts import NONE_ERASED, Erasure, erasures, ids_of, recorded_in


class _Commit(Protocol):
    @property
    def changeset(self) -> Changeset: ...


class History(Protocol):
    """What this module reads of a history. The compiler knows the storage only by such views."""

    @property
    def horizon(self) -> int: ...
    def at(self, position: int) -> GraphView: ...
    def changes(self, after: int, upto: int | None = None, *, values: bool = True) -> Iterator[_Commit]: ...


class Snapshot(GraphView, Protocol):
    """A committed state."""

    @property
    def notes(self) -> Mapping[str, Value]: ...


class ErasedIds:
    """The ids of the erased elements of a state. Pass it each changeset from the history's horizon up to that state."""

    def __init__(self, history: History, state: Snapshot) -> None:
        named = ids_of(erasures(state.notes))
        beginning: GraphView = state
        if history.horizon and any(map(len, named)):
            with suppress(HistoryUnavailable):  # a database in memory keeps the latest changes, but no state before
                beginning = history.at(history.horizon)
        self.nodes, self.relationships = (
            set(ids[beginning.slots_of_ids(element, ids) < 0].tolist())
            for element, ids in zip(Element, named, strict=True)
        )

    def follow(self, changeset: Changeset) -> None:
        """Take the next changeset into account."""
        for ids, created in ((self.nodes, changeset.new_nodes), (self.relationships, changeset.new_relationships)):
            for new in created if ids else ():
                ids.difference_update(range(new.first_id, new.first_id + new.count))
        for erasure in recorded_in(changeset.notes):
            self.nodes.update(erasure.nodes.tolist())
            self.relationships.update(erasure.relationships.tolist())


def reused_among(history: History, state: Snapshot, wanted: Erasure, check: Callable[[], None]) -> Erased:
    """Return the elements that a receipt names although they came later. Usually it reads no history."""
    nodes, relationships = ids_of(erasures(state.notes))
    named_nodes = frozenset(intersection_of(wanted.nodes, nodes).tolist())
    named_relationships = frozenset(intersection_of(wanted.relationships, relationships).tolist())
    if not (named_nodes or named_relationships):
        return NONE_ERASED
    erased = ErasedIds(history, state)
    for commit in history.changes(history.horizon, values=False):
        check()
        erased.follow(commit.changeset)
    return Erased(named_nodes - erased.nodes, named_relationships - erased.relationships)
