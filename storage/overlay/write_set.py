"""The write set of a transaction, used to detect write-write conflicts at commit.

Creating a relationship acts like a shared lock on its endpoints, and deleting a node like an exclusive one. Concurrent
transactions may connect to a node while another updates it, but none may delete it. Two updates of the same element
conflict at every isolation level, which prevents lost updates.
"""

from __future__ import annotations

from msgspec import Struct
from pyroaring import BitMap

from ..view import Element


class WriteSet(Struct, frozen=True):
    """The slots of the existing elements that a transaction wrote."""

    changed: BitMap
    """Nodes whose properties or labels were updated."""
    deleted: BitMap
    """Nodes that were deleted."""
    connected: BitMap
    """Endpoints of new relationships."""
    relationships: BitMap
    """Relationships that were updated or deleted."""

    def written(self) -> dict[Element, BitMap]:
        """Return the slots that were updated or deleted, by kind."""
        return {Element.NODE: self.changed | self.deleted, Element.RELATIONSHIP: self.relationships}

    def conflict_with(self, other: WriteSet) -> Element | None:
        """Return the kind of element on which two concurrent write sets conflict, or None."""
        written, theirs = self.changed | self.deleted, other.changed | other.deleted
        if (
            written.intersect(theirs)
            or self.deleted.intersect(other.connected)
            or self.connected.intersect(other.deleted)
        ):
            return Element.NODE
        return Element.RELATIONSHIP if self.relationships.intersect(other.relationships) else None
