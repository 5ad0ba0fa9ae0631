"""Which stored values may be shown to a caller who has not asked for them, as examples or in a notification."""

from __future__ import annotations

from memoradb.core.columnar.columns import IntArray
from memoradb.storage.view import Element, GraphView


class Disclosure:
    """Allows all that a view shows. A database uses the subclass of the memory layer, which knows what is private."""

    def public(self, view: GraphView, element: Element, slots: IntArray) -> IntArray:
        """Return those of the elements whose values may be shown."""
        return slots

    def is_secret(self, key: str, text: str = "") -> bool:
        """Return whether a property's name, or a string in it, looks like a credential."""
        return False
