"""The overlay of a caller who is restricted to spaces. Its writes are checked once, when they become a changeset."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

import numpy as np
from msgspec.structs import replace
from pyroaring import BitMap

from memoradb.core.caller import outside_spaces
from memoradb.core.columnar.columns import Column, ConstantColumn, IntArray, lift
from memoradb.core.errors import MemQLError
from memoradb.core.numeric.array_sets import union_of
from memoradb.core.numeric.arrays import slots_of
from memoradb.core.spaces import ALL, SPACE, Spaces
from memoradb.core.values import Value

from ..changeset import Changeset
from ..graph.bitmaps import below, bitmap_of, contained
from ..store.hidden import global_nodes, inside
from ..store.snapshot import Snapshot
from ..view import Direction, Element, GraphView
from .overlay import Overlay


class GuardedOverlay(Overlay):
    """A node may be written if its space may, before and after. A relationship belongs to its start node."""

    def __init__(self, snapshot: Snapshot, spaces: Spaces) -> None:
        super().__init__(snapshot)
        self._spaces = spaces

    def _placed(self, space: Value) -> Value:
        """Return the property for a node that names this space. The default space is its absence."""
        space = self._spaces.home if space is None else space
        return None if space == "" else space

    def create_node(self, labels: Sequence[str], properties: Mapping[str, Value]) -> int:
        return super().create_node(labels, {**properties, SPACE: self._placed(properties.get(SPACE))})

    def create_nodes(self, count: int, labels: Sequence[str], properties: Mapping[str, Column]) -> IntArray:
        given = properties.get(SPACE, ConstantColumn(None, count))
        if isinstance(given, ConstantColumn):
            given = ConstantColumn(self._placed(given.value), count)
        elif given.nulls() is not None or "" in given.values():
            given = lift(list(map(self._placed, given.values())))
        return super().create_nodes(count, labels, {**properties, SPACE: given})

    def replace_properties(self, element: Element, slot: int, properties: Mapping[str, Value]) -> None:
        if element is Element.NODE and properties.get(SPACE) is None:  # or `SET n = $map` would move the node
            properties = {**properties, SPACE: self.item(element, slot, SPACE)}
        super().replace_properties(element, slot, properties)

    def changeset(self) -> Changeset:
        """Build the changeset, in which a deleted node takes its hidden relationships with it.

        Raises:
            MemQLError: the transaction has written outside its spaces.
        """
        changeset, plain = super().changeset(), self.base.plain
        if self._spaces.write != ALL:
            self._check_spaces()
        deleted = slots_of(below(self.changes.dead_nodes, plain.nodes_top))
        hidden = bitmap_of(plain.expand(deleted, None, Direction.BOTH).relationship) & self.base.deleted_relationships
        if not hidden:
            return changeset
        ids = union_of(changeset.delete_relationships, plain.ids(Element.RELATIONSHIP, slots_of(hidden)))
        return replace(changeset, delete_relationships=ids)

    def _check_spaces(self) -> None:
        changes, written = self.changes, self.write_set()
        dead = changes.dead_nodes
        starts, ends = self.base.endpoints(slots_of(written.relationships))
        starts = starts.compress(~contained(ends, dead))  # a relationship goes with either of its ends
        owners = [starts, *(chunk.sources for chunk in changes.relationships.items)]
        touched = written.changed | written.deleted | bitmap_of(np.concatenate(owners))
        touched |= BitMap(range(changes.nodes.base, changes.nodes.top))
        self._check_nodes(self.base, below(touched, changes.nodes.base))
        self._check_nodes(self, touched - dead)

    def _check_nodes(self, view: GraphView, nodes: BitMap) -> None:
        if nodes.intersect(global_nodes(view)):
            raise _refusal("change the settings of the whole store")
        spaces = view.property(Element.NODE, slots_of(nodes), SPACE)
        if not (allowed := inside(spaces, self._spaces.write)).all():
            space = spaces.item(int(allowed.argmin()))
            raise _refusal(f"write in the space {space!r:.80}" if space else "write in the default space")


def _refusal(what: str) -> MemQLError:
    return outside_spaces(what, "Nothing was written. CALL db.spaces() shows what it may read and write.")
