"""Find nodes by keys that need not be unique."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Final

import numpy as np

from memoradb.core.columnar.columns import Column, IntArray
from memoradb.storage.view import Element

from ..values.ids import IdMap, Keys, NestedKeys, combined
from .graph import Graph

SEVERAL: Final = -2
"""Stands in place of a node id for a key that several nodes have."""


def keys_in(columns: Mapping[str, Column], properties: Sequence[str]) -> Keys:
    """Return the keys that some properties store."""
    return combined([Keys.of_column(columns[name]) for name in properties])


class KeyIndex:
    """Maps keys to node ids. A node may lack a key, share it, or have a list of them."""

    def __init__(self) -> None:
        self.first = IdMap()
        self._repeated = IdMap()

    @staticmethod
    def of(graph: Graph, ids: IntArray, properties: Sequence[str]) -> KeyIndex:
        """Index some nodes of the graph by the keys that they store."""
        index = KeyIndex()
        index.add_stored(graph, ids, properties)
        return index

    def add_stored(self, graph: Graph, ids: IntArray, properties: Sequence[str]) -> None:
        """Add some nodes of the graph."""
        if len(ids):
            self.add(keys_in({name: graph.values(Element.NODE, ids, name) for name in properties}, properties), ids)

    def __len__(self) -> int:
        return len(self.first) + len(self._repeated)

    @property
    def memory_bytes(self) -> int:
        return self.first.memory_bytes + self._repeated.memory_bytes

    def add(self, keys: Keys, ids: IntArray) -> None:
        """Add some nodes."""
        if isinstance(keys, NestedKeys):
            keys, ids = keys.members, ids.take(keys.rows_of_members())
        if (is_blank := keys.missing()).any():
            present = np.flatnonzero(~is_blank)
            keys, ids = keys.take(present), ids.take(present)
        if len(repeated := self.first.repeated(keys)):
            self._repeated.add(keys.take(repeated), ids.take(repeated))
            first = np.delete(np.arange(len(keys)), repeated)
            keys, ids = keys.take(first), ids.take(first)
        self.first.add(keys, ids)

    def find(self, keys: Keys) -> IntArray:
        """Return the node id for each key, or else -1 or ``SEVERAL``."""
        found = self.first.find(keys)
        return np.where(self._repeated.find(keys) >= 0, SEVERAL, found) if len(self._repeated) else found
