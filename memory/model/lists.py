"""The place of a memory in the lists of an instruction file.

The property ``lists`` has an entry for each list, since equal texts are one memory. An entry has nothing that is
computed from words, and sync carries it with the memory.
"""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Final, NamedTuple

if TYPE_CHECKING:
    from memoradb.storage.view import GraphView

_ENTRY: Final = re.compile(r"(\S+) (\d+) (\d+) (whole|divisible) (-?\d+)")


class ListId(NamedTuple):
    """Identifies a list, and says how it may be given."""

    document: str
    number: int
    first_item: int
    """The position of its first item. The introduction has those from 0, and outer paragraphs negative ones."""
    is_whole: bool

    def entry(self, position: int) -> str:
        """Return the entry of a member."""
        extent = "whole" if self.is_whole else "divisible"
        return f"{self.document} {self.number} {self.first_item} {extent} {position}"


def has_lists(view: GraphView) -> bool:
    """Return whether any memory may be in a list."""
    return "lists" in view.property_keys()


def positions_in(entries: object) -> list[tuple[ListId, int]]:
    """Parse the property ``lists``. Plain MemQL may have written anything there.

    >>> positions_in([ListId("a/b", 3, 1, True).entry(2), 7])
    [(ListId(document='a/b', number=3, first_item=1, is_whole=True), 2)]
    """
    positions: list[tuple[ListId, int]] = []
    for entry in entries if isinstance(entries, list) else ():
        if found := _ENTRY.fullmatch(str(entry)):
            document, number, first_item, extent, position = found.groups()
            positions.append((ListId(document, int(number), int(first_item), extent == "whole"), int(position)))
    return positions
