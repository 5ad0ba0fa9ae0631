"""Statements that run in a transaction with other spaces than it began with.

Such a *guest* gets an overlay of its own, on its own guarded snapshot, which shares the transaction's ``changes``.
While its statement runs, what the transaction has written outside its spaces counts as deleted. The commit can no
longer tell who wrote what, so each guest's writes are checked as it makes them.
"""

from __future__ import annotations

from collections.abc import Generator, Mapping, Sequence
from contextlib import contextmanager

import numpy as np
from pyroaring import BitMap

from memoradb.core.columnar.columns import Column, IntArray
from memoradb.core.errors import TransactionError
from memoradb.core.numeric.arrays import slots_of
from memoradb.core.spaces import ALL, SPACE, Spaces
from memoradb.core.values import Value

from ..graph.bitmaps import below, bitmap_of, contained
from ..store.hidden import global_nodes, inside
from ..view import Direction, Element
from .guarded import GuardedOverlay
from .overlay import Overlay

_NODE, _RELATIONSHIP = Element.NODE, Element.RELATIONSHIP


class Guests:
    """Gives each statement of one transaction the overlay for its spaces. Not thread-safe."""

    def __init__(self, own: Overlay) -> None:
        """Take over from the transaction's own overlay. From now on, every statement must use ``visit``.

        Raises:
            MemQLError: the transaction has written outside its spaces, so that it could not commit.
        """
        self.host = own
        """The overlay without a guard, from which the transaction commits."""
        if own.spaces is not None:
            own.changeset()
            self.host = Overlay(own.base.plain)
            self.host.changes = own.changes
            self.host.memory = own.memory
            self._detach(own.changes.dead_nodes)
        self._latest: Overlay = own
        self._rollbacks = -1

    @contextmanager
    def visit(self, spaces: Spaces | None) -> Generator[Overlay]:
        """Yield the overlay for one statement.

        Raises:
            MemQLError: the statement has written outside its spaces, and has no effect.
        """
        changes, overlay = self.host.changes, self._latest
        if spaces != overlay.spaces or changes.rollbacks != self._rollbacks:
            changes.rollbacks += 1  # each overlay then builds its private indexes again
            overlay = self._latest = self.host if spaces is None else _Guest(self.host, spaces)
        try:
            if isinstance(overlay, _Guest):
                with self._masked(overlay):
                    yield overlay
            else:
                yield overlay
        finally:
            self._rollbacks = changes.rollbacks

    @contextmanager
    def _masked(self, guest: _Guest) -> Generator[None]:
        changes = self.host.changes
        savepoint = self.host.savepoint()
        dead = dict(changes.dead)
        masked = {element: (dead[element] - guest.uncounted[element]) | guest.foreign[element] for element in Element}
        first_new = changes.nodes.top
        guest.written = BitMap()
        try:
            for element in Element:
                changes.bury(element, masked[element])
            yield
            guest.check_writable((guest.written | BitMap(range(first_new, changes.nodes.top))) - changes.dead_nodes)
            deleted = {element: changes.dead[element] - masked[element] for element in Element}
            for element in Element:
                changes.bury(element, dead[element] | deleted[element])
            self._detach(deleted[_NODE])
        except BaseException:
            self.host.rollback_to(savepoint)
            raise

    def _detach(self, nodes: BitMap) -> None:
        """Let deleted nodes take with them the relationships that their deleter could not see."""
        if nodes:
            self.host.delete_relationships(self.host.expand(slots_of(nodes), None, Direction.BOTH).relationship)


class _Guest(GuardedOverlay):
    """Valid until another caller writes, since its own statements cannot make anything that it may not see."""

    def __init__(self, host: Overlay, spaces: Spaces) -> None:
        super().__init__(host.base.guarded(spaces), spaces)
        self.changes = host.changes
        self.memory = host.memory
        self.written = BitMap()
        """The nodes that the running statement has changed."""
        self._is_detaching = False
        hidden_nodes = self.base.deleted_nodes - host.base.deleted_nodes
        hidden_relationships = self.base.deleted_relationships - host.base.deleted_relationships
        self.uncounted = {_NODE: BitMap(), _RELATIONSHIP: hidden_relationships}
        """Elements that must not be among the deleted ones, since counts would then subtract them twice."""
        foreign_nodes = self._foreign_nodes(host, hidden_nodes)
        attached = bitmap_of(host.expand(slots_of(foreign_nodes - hidden_nodes), None, Direction.BOTH).relationship)
        created = np.arange(self.changes.relationships.base, self.changes.relationships.top)
        starts, ends = host.endpoints(created)
        attached |= bitmap_of(created.compress(contained(starts, hidden_nodes) | contained(ends, hidden_nodes)))
        self.foreign = {_NODE: foreign_nodes, _RELATIONSHIP: attached - hidden_relationships}
        """What the transaction has written, and this caller may not see."""

    def _foreign_nodes(self, host: Overlay, hidden: BitMap) -> BitMap:
        changes = self.changes
        placed = BitMap(range(changes.nodes.base, changes.nodes.top)) | changes.written(_NODE, SPACE)
        slots = slots_of(placed - changes.dead_nodes)
        readable = bitmap_of(slots.compress(inside(host.property(_NODE, slots, SPACE), self._spaces.read)))
        if readable.intersect(hidden):
            raise TransactionError(
                "The transaction has moved a node into the spaces of this restricted database, which cannot join it.",
                hint="Commit the move first.",
            )
        changed = BitMap().union(*changes.labels_added.values(), below(placed, changes.nodes.base))
        for element, key in changes.patches:
            if element is _NODE:
                changed |= changes.written(_NODE, key)
        return (bitmap_of(slots) - readable - global_nodes(host)) | (changed & hidden)

    def check_writable(self, nodes: BitMap) -> None:
        """Raise unless this caller may write some live nodes as they are now."""
        if nodes and self._spaces.write != ALL:
            self._check_nodes(self, nodes)

    def _will_write(self, element: Element, slots: IntArray) -> None:
        nodes = slots if element is _NODE else self.endpoints(slots)[0]
        first_time = bitmap_of(nodes) - self.written - self.changes.dead_nodes
        self.check_writable(first_time)
        self.written |= first_time

    def create_relationship(self, type: str, source: int, target: int, properties: Mapping[str, Value]) -> int:
        self._will_write(_NODE, np.array([source]))
        return super().create_relationship(type, source, target, properties)

    def create_relationships(
        self, type: str, sources: IntArray, targets: IntArray, properties: Mapping[str, Column]
    ) -> IntArray:
        self._will_write(_NODE, sources)
        return super().create_relationships(type, sources, targets, properties)

    def set_item(self, element: Element, slot: int, key: str, value: Value) -> None:
        self._will_write(element, np.array([slot]))
        super().set_item(element, slot, key, value)

    def set_property(self, element: Element, slots: IntArray, key: str, values: Column) -> None:
        self._will_write(element, slots)
        super().set_property(element, slots, key, values)

    def add_labels(self, slots: IntArray, labels: Sequence[str]) -> None:
        self._will_write(_NODE, slots)
        super().add_labels(slots, labels)

    def remove_labels(self, slots: IntArray, labels: Sequence[str]) -> None:
        self._will_write(_NODE, slots)
        super().remove_labels(slots, labels)

    def delete_relationships(self, slots: IntArray) -> None:
        if not self._is_detaching:  # a relationship goes with either of its ends
            _, ends = self.endpoints(slots)
            self._will_write(_RELATIONSHIP, slots.compress(~contained(ends, self.changes.dead_nodes)))
        super().delete_relationships(slots)

    def delete_nodes(self, slots: IntArray, detach: bool) -> None:
        self._will_write(_NODE, slots)
        try:
            self._is_detaching = True
            super().delete_nodes(slots, detach)
        finally:
            self._is_detaching = False
