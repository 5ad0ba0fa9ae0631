"""The adjacency lists that an intersection reads: those of the graph, or what a condition leaves of them."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Final, TypeAlias

import numpy as np
from msgspec import Struct

from memoradb.core.columnar.columns import IntArray, ragged_positions
from memoradb.storage.view import Direction, Neighbours

from ..runtime.context import Context
from ..runtime.traversal import degree_slices

STEP_NEIGHBOURS: Final = 1 << 16
"""The number of neighbours that are listed or scanned between two checks for cancellation."""

FILTERED_BYTES: Final = 32
"""The memory for each entry of a filtered list, in bytes, with its copy while the parts are joined."""

Condition: TypeAlias = Callable[[IntArray, IntArray, IntArray], IntArray]
"""Takes sources, relationships and far ends, and returns the positions of those that pass."""


class WholeLists(Struct, frozen=True):
    """The relationships of some types in one direction, as the graph has them."""

    types: tuple[str, ...]
    direction: Direction
    context: Context

    def degrees(self, nodes: IntArray) -> IntArray:
        """Return the length of each node's list."""
        return self.context.view.degrees(nodes, self.types or None, self.direction)

    def expand(self, nodes: IntArray) -> Neighbours:
        """Return the lists of ``nodes``, one after the other."""
        return self.context.view.expand(nodes, self.types or None, self.direction)

    def parts(self, nodes: IntArray) -> Iterator[tuple[Neighbours, bool]]:
        """Yield the lists in parts, and whether a part repeats the self-loops of an earlier one.

        An expansion in both directions would merge the two, which costs more than all that is done with them.
        """
        ways = (Direction.OUT, Direction.IN) if self.direction is Direction.BOTH else (self.direction,)
        for way in ways:
            yield self.context.view.expand(nodes, self.types or None, way), way is not ways[0]

    def filtered(self, nodes: IntArray, degrees: IntArray, condition: Condition) -> FilteredLists:
        """Return what passes a condition in the lists of ``nodes``, which are ascending and have ``degrees``."""
        lengths, ends, relationships = np.zeros(len(nodes), np.int64), list[IntArray](), list[IntArray]()
        for start, stop in degree_slices(degrees, STEP_NEIGHBOURS):
            self.context.check()
            found = self.expand(nodes[start:stop])
            kept = condition(nodes[start:stop].take(found.source_position), found.relationship, found.node)
            lengths[start:stop] = np.bincount(found.source_position.take(kept), minlength=stop - start)
            ends.append(found.node.take(kept))
            relationships.append(found.relationship.take(kept))
        return FilteredLists(nodes, np.append(0, lengths.cumsum()), np.concatenate(ends), np.concatenate(relationships))


class FilteredLists(Struct, frozen=True):
    """Compressed sparse rows for the ascending ``nodes``, and for no others. It answers as ``WholeLists`` does."""

    nodes: IntArray
    offsets: IntArray
    ends: IntArray
    relationships: IntArray

    def degrees(self, nodes: IntArray) -> IntArray:
        """Return the length of each node's list."""
        rows = self.nodes.searchsorted(nodes)
        return self.offsets.take(rows + 1) - self.offsets.take(rows)

    def expand(self, nodes: IntArray) -> Neighbours:
        """Return the lists of ``nodes``, one after the other."""
        offsets, entries = ragged_positions(self.offsets, self.nodes.searchsorted(nodes))
        owners = np.arange(len(nodes)).repeat(np.diff(offsets))
        return Neighbours(owners, self.ends.take(entries), self.relationships.take(entries))

    def parts(self, nodes: IntArray) -> Iterator[tuple[Neighbours, bool]]:
        """Yield the lists as one part."""
        yield self.expand(nodes), False


Lists: TypeAlias = WholeLists | FilteredLists
