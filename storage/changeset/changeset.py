"""The changeset: a transaction's effect as resolved ids, labels and values, independent of slots, plans and clocks.

The log stores changesets, and recovery, replicas and history apply them. They are columnar: 100,000 new nodes are one
``NewNodes`` with a column per property.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

import msgspec
import numpy as np

from memoradb.core.columnar.columns import Column, IntArray
from memoradb.core.origin import Origin
from memoradb.core.values import Value

from ..view import Element, IndexDefinition

_NO_IDS: Final = np.zeros(0, np.int64)


class NewNodes(msgspec.Struct, frozen=True):
    """Nodes with consecutive ids and the same labels."""

    first_id: int
    count: int
    labels: tuple[str, ...]
    properties: Mapping[str, Column]


class NewRelationships(msgspec.Struct, frozen=True):
    """Relationships with consecutive ids and one type. Endpoints are node ids."""

    first_id: int
    type: str
    sources: IntArray
    targets: IntArray
    properties: Mapping[str, Column]

    @property
    def count(self) -> int:
        """The number of relationships."""
        return len(self.sources)


class SetProperties(msgspec.Struct, frozen=True):
    """Sets one property on the elements with the given ids. Null removes it."""

    element: Element
    key: str
    ids: IntArray
    values: Column
    is_unchanged: bool = False
    """Whether the elements have these values already. Such writes count for conflicts, but are no changes."""


class SetLabels(msgspec.Struct, frozen=True):
    """Adds a label to, or removes it from, the nodes with the given ids."""

    label: str
    ids: IntArray
    remove: bool
    is_unchanged: bool = False
    """Whether the transaction has only put back what the nodes had."""


class Changeset(msgspec.Struct, frozen=True):
    """One transaction's effect; applied in the order of the fields."""

    drop_indexes: tuple[str, ...] = ()
    new_nodes: tuple[NewNodes, ...] = ()
    new_relationships: tuple[NewRelationships, ...] = ()
    properties: tuple[SetProperties, ...] = ()
    """Those that are ``is_unchanged`` come last, as among ``labels``."""
    labels: tuple[SetLabels, ...] = ()
    delete_relationships: IntArray = _NO_IDS
    delete_nodes: IntArray = _NO_IDS
    create_indexes: tuple[IndexDefinition, ...] = ()
    notes: tuple[tuple[str, Value], ...] = ()
    """Updates to the metadata in ``GraphStore.notes``. None deletes an entry."""
    origin: Origin | None = None
    """The transaction's provenance. It is logged but does not affect the graph."""

    @property
    def is_empty(self) -> bool:
        """Whether there is nothing to log: no changes and no request id."""
        return not (
            self.drop_indexes
            or self.new_nodes
            or self.new_relationships
            or self.properties
            or self.labels
            or len(self.delete_relationships)
            or len(self.delete_nodes)
            or self.create_indexes
            or self.notes
            or (self.origin is not None and self.origin.request is not None)
        )

    @property
    def size(self) -> int:
        """The total number of element creations, updates and deletions."""
        total = len(self.delete_nodes) + len(self.delete_relationships)
        for new in (*self.new_nodes, *self.new_relationships):
            total += new.count
        for change in (*self.properties, *self.labels):
            total += len(change.ids)
        return total
