"""The graph as an import sees it: columns of elements that are named by their ids.

``engine_graph`` has it for a database in this process, and ``statement_graph`` for one in another. Nothing else in an
import knows where the database is.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import AbstractContextManager
from typing import Final, Protocol

import numpy as np

from memoradb.core.columnar.columns import BoolArray, Column, IntArray
from memoradb.core.origin import Origin
from memoradb.core.values import Value
from memoradb.storage.history.edits import Edit
from memoradb.storage.view import Element, IndexDefinition

from .endpoint_keys import NodeKey
from .fitting import Fitting
from .keys import KeyLookup

NO_IDS: Final[IntArray] = np.zeros(0, np.int64)


def joined_ids(arrays: Iterable[IntArray]) -> IntArray:
    """Concatenate any number of arrays of ids."""
    return np.concatenate([NO_IDS, *arrays])


class MissingElement(Exception):
    """A write names an element that does not exist."""

    def __init__(self, row: int, id: int) -> None:
        super().__init__(row, id)
        self.row, self.id = row, id


class Writer(Protocol):
    """One transaction. Its methods raise ``MissingElement`` for an id that is unknown."""

    @property
    def position(self) -> int:
        """The log position of the state that it starts from."""
        ...

    def create_nodes(self, labels: Sequence[str], count: int, columns: Mapping[str, Column]) -> IntArray: ...

    def create_relationships(
        self, type: str, starts: IntArray, ends: IntArray, columns: Mapping[str, Column]
    ) -> IntArray: ...

    def set_values(self, element: Element, ids: IntArray, key: str, values: Column) -> None:
        """Set one property. Null removes it."""
        ...

    def set_label(self, ids: IntArray, label: str, is_present: bool) -> None: ...

    def delete(self, element: Element, ids: IntArray) -> None:
        """Delete those elements that still exist. Raise ``DeleteConnectedNode`` if a node has relationships."""
        ...

    def swap_note(self, name: str, before: Value, after: str | None) -> None:
        """Replace or delete a note. Raise ``WriteConflict``, now or in the commit, unless it was ``before``."""
        ...

    def commit(self) -> None: ...


class Graph(Protocol):
    """A database. Each read sees its latest state, in which an element may have been deleted since the last read."""

    def notes(self) -> Mapping[str, Value]:
        """Return at least the notes of imports."""
        ...

    def node_count(self) -> int: ...

    def exist(self, element: Element, ids: IntArray) -> BoolArray: ...

    def labelled(self, label: str) -> IntArray:
        """Return the ids of the nodes with a label."""
        ...

    def have_label(self, ids: IntArray, label: str) -> BoolArray: ...

    def typed(self, type: str) -> IntArray:
        """Return the ids of the relationships of a type."""
        ...

    def ends(self, ids: IntArray) -> tuple[IntArray, IntArray, IntArray]:
        """Return those of some relationships that exist, with the ids of their starts and ends."""
        ...

    def attached(self, ids: IntArray) -> IntArray:
        """Return the distinct relationships of some nodes."""
        ...

    def values(self, element: Element, ids: IntArray, key: str) -> Column:
        """Return one property of each element, or null."""
        ...

    def vector_counts(self, ids: IntArray) -> dict[str, int]:
        """Count, for each property, those of some nodes in which it is a vector or a list of floats."""
        ...

    def lookup(self, key: NodeKey, wanted: Sequence[Column] | None) -> KeyLookup:
        """Return a lookup for at least the ``wanted`` values, or for all."""
        ...

    def edits(self, since: int, source: str) -> list[Edit] | None:
        """Return ``edits_since``, or None if the history no longer has them."""
        ...

    def indexes(self) -> Sequence[IndexDefinition]:
        """Return the indexes whose contents the report may judge."""
        ...

    def unindexed(self, keys: Sequence[NodeKey]) -> list[NodeKey]:
        """Return the keys that have no index for lookups."""
        ...

    def create_indexes(self, keys: Sequence[NodeKey]) -> None: ...

    def create_constraint(self, key: NodeKey) -> str | None:
        """Create a uniqueness constraint and return its name, unless there is one."""
        ...

    def begin(self, origin: Origin | None = None) -> AbstractContextManager[Writer]:
        """Begin a transaction, which is rolled back unless it was committed."""
        ...

    def fitting(self, all_key_bytes: Callable[[], int] = int) -> Fitting:
        """Return what keeps one import within the memory limit."""
        ...

    def settle(self) -> None:
        """Finish a load."""
        ...
