"""Find the items of the LangGraph store that an erasure takes. They are no memories, but hold what users said too.

An item's namespace is treated like a space: it selects its items only if one of its labels is the name or the text.
"""

from __future__ import annotations

from pyroaring import BitMap64

from ..schema import ITEM
from ..text.whole_words import Words
from .past import Node, Past


def in_namespace(past: Past, among: BitMap64, name: Words) -> BitMap64:
    """Return those of some items whose namespace has a label that is a name."""
    items = among & past.ids(ITEM)
    return past.search(items, lambda namespace: any(map(name.are_all_of, namespace.split("."))), "namespace")


def items_about(past: Past, name: str) -> BitMap64:
    """Return the items that are filed under a name, by their namespace or their key."""
    items, words = past.ids(ITEM), Words(name)
    return in_namespace(past, items, words) | past.search(items, words.are_all_of, "key")


def vectors_of(past: Past, nodes: list[Node]) -> set[int]:
    """Return the ids of all vectors that the items among some nodes have had."""
    return {id for node in nodes if node.kind == ITEM for id in past.outside_ends(node.id, "EMBEDDED_AS")}
