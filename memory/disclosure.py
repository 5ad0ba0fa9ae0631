"""Keep memories and credentials out of the schema's examples and out of notifications.

Opening a database loads this module, so the rest of the memory layer is imported at first use.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from memoradb.core.columnar.columns import BoolArray, IntArray
from memoradb.memql.disclosure import Disclosure
from memoradb.storage.view import Element, GraphView

_ALWAYS_PRIVATE: Final = ("Memory", "MemorySettings", "MemoryPolicy", "LangGraphItem")
"""Labels whose nodes are private whichever properties they have."""

_EXAMINED_MAX: Final = 2_000
"""Characters of a string that are searched for secrets. Far fewer are shown."""


class MemoryDisclosure(Disclosure):
    """Withholds the nodes of the memory layer, their relationships, and secrets."""

    def public(self, view: GraphView, element: Element, slots: IntArray) -> IntArray:
        if element is Element.NODE:
            return slots.compress(~_are_private(view, slots))
        starts, ends = view.endpoints(slots)
        return slots.compress(~(_are_private(view, starts) | _are_private(view, ends)))

    def is_secret(self, key: str, text: str = "") -> bool:
        from .text.secrets import names_secret, without_secrets

        return names_secret(key) or without_secrets(text[:_EXAMINED_MAX])[1] > 0


def _are_private(view: GraphView, nodes: IntArray) -> BoolArray:
    """Mark the memory layer's nodes. A graph of the user's own may also have a label such as ``Entity``."""
    from .schema import REQUIRED

    private = np.zeros(len(nodes), np.bool_)
    for label, keys in (REQUIRED | dict.fromkeys(_ALWAYS_PRIVATE, ())).items():
        if not view.nodes_with_label(label):
            continue
        rows = np.flatnonzero(view.has_label(nodes, label))
        for key in keys:
            if len(rows) and (nulls := view.property(Element.NODE, nodes.take(rows), key).nulls()) is not None:
                rows = rows.compress(~nulls)
        private[rows] = True
    return private
