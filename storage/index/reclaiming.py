"""What an index is given to free its dead entries beside the writer."""

from __future__ import annotations

from contextlib import AbstractContextManager
from typing import TYPE_CHECKING, Final

from msgspec import Struct
from pyroaring import BitMap

from ..properties.budget import Budget
from ..view import IndexDefinition
from .segments import Source

if TYPE_CHECKING:
    from ..store.graph_store import GraphStore

_NEWEST: Final = 1 << 62
"""A position beyond every commit."""


class Reclaiming(Struct, frozen=True):
    """One pass over the indexes of a store. No checkpoint and no other pass runs meanwhile."""

    store: GraphStore
    oldest: int
    """The position of the oldest snapshot that can still be read."""
    lock: AbstractContextManager[object]
    """The writer lock."""
    budget: Budget
    has_files: bool

    def source(self, definition: IndexDefinition, pending: BitMap | None = None) -> Source:
        """Return a reader of an index's latest values. The caller must disregard the elements that change meanwhile."""
        return Source(self.store, definition, BitMap() if pending is None else pending, _NEWEST)
