"""What an import has made: sets of ids and names of properties, but never a value."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from enum import StrEnum
from typing import Final

import numpy as np
from msgspec import Struct

from memoradb.core.columnar.columns import IntArray
from memoradb.core.encoding.codec import zstd
from memoradb.core.numeric.arrays import is_run
from memoradb.storage.view import Element

from ..mapping.plan import ForeignKey
from ..mapping.rows import NodeRows, RelationshipRows
from ..planning.links import key_names
from ..values.names import plain_name
from .graph import NO_IDS, Graph, joined_ids

_STORED: Final = "<i8"


class Holder(StrEnum):
    """The end of a relationship whose row has it as a foreign key."""

    NEITHER = ""
    START = "start"
    END = "end"


class Kind(Struct, frozen=True, omit_defaults=True, order=True):
    """What the elements of a group have in common."""

    is_node: bool
    names: tuple[str, ...]
    """Their labels or type."""
    space: str = ""
    key: tuple[str, ...] = ()
    """The id space of nodes, and the properties that store their keys, if any do."""
    holder: Holder = Holder.NEITHER

    @property
    def element(self) -> Element:
        return Element.NODE if self.is_node else Element.RELATIONSHIP

    @staticmethod
    def of(rows: NodeRows | RelationshipRows, names: tuple[str, ...]) -> Kind:
        """Return the kind of those rows of a part that have some labels or a type."""
        if isinstance(rows, NodeRows) and rows.keys is None:
            return Kind(True, names, ":".join(names), _named_key(names, rows.columns))
        if isinstance(rows, NodeRows):
            return Kind(True, names, rows.space, rows.key_properties or _named_key(names, rows.columns))
        if isinstance(rows.entry, ForeignKey):
            return Kind(False, names[:1], holder=Holder.END if rows.entry.reverse else Holder.START)
        return Kind(False, names[:1])


def _named_key(labels: Sequence[str], columns: Iterable[str]) -> tuple[str, ...]:
    """Return the column that is named like a key. A table that nothing refers to gets none in its plan."""
    by_plain_name = {plain_name(name): name for name in columns}
    return next(((by_plain_name[name],) for name in map(plain_name, key_names(labels)) if name in by_plain_name), ())


class Group(Struct, frozen=True):
    """The elements of one kind, and the properties that the source has given to some of them."""

    kind: Kind
    properties: tuple[str, ...]
    packed: bytes
    """The differences between the ``bounds``, compressed."""

    def bounds(self) -> IntArray:
        """Return the start and the stop of each run of ids in turn, ascending."""
        return np.frombuffer(zstd.decompress(self.packed), _STORED).cumsum(dtype=np.int64)

    def ids(self) -> IntArray:
        """Return the ids, ascending. Some of their elements may have been deleted."""
        starts, stops = self.bounds().reshape(-1, 2).T
        lengths = stops - starts
        return np.arange(lengths.sum()) + np.repeat(stops - lengths.cumsum(), lengths)


class Ownership(Struct, frozen=True):
    """Groups that share no element."""

    groups: tuple[Group, ...] = ()

    def adding(self, kind: Kind, ids: IntArray, properties: Iterable[str]) -> Ownership:
        """Return the ownership with some more elements.

        >>> kind = Kind(True, ("A",))
        >>> owned = Ownership().adding(kind, np.array([7, 3, 4]), ["x"]).adding(kind, np.array([5]), ["y"])
        >>> owned.groups[0].bounds().tolist(), owned.ids(Element.NODE).tolist(), owned.groups[0].properties
        ([3, 6, 7, 8], [3, 4, 5, 7], ('x', 'y'))
        """
        if not len(ids):
            return self
        if is_run(ids):
            return self._with(kind, np.array([ids[0], ids[-1] + 1]), properties)
        ids = np.sort(ids, kind="stable")  # linear if they mostly ascend
        breaks = np.flatnonzero(np.diff(ids) != 1)
        return self._with(kind, joined_ids([ids[:1], ids[breaks] + 1, ids[breaks + 1], ids[-1:] + 1]), properties)

    def merged(self, other: Ownership) -> Ownership:
        """Return the elements of both."""
        merged = self
        for group in other.groups:
            merged = merged._with(group.kind, group.bounds(), group.properties)
        return merged

    def _with(self, kind: Kind, bounds: IntArray, properties: Iterable[str]) -> Ownership:
        groups = {group.kind: group for group in self.groups}
        if known := groups.get(kind):
            bounds, properties = joined_ids([known.bounds(), bounds]), (*known.properties, *properties)
        values, counts = np.unique(bounds, return_counts=True)  # where two runs meet, they become one
        packed = zstd.compress(np.diff(values[counts == 1], prepend=0).astype(_STORED).tobytes())
        groups[kind] = Group(kind, tuple(sorted(set(properties))), packed)
        return Ownership(tuple(groups[kind] for kind in sorted(groups)))

    def of(self, element: Element) -> list[Group]:
        """Return the groups of nodes, or of relationships."""
        return [group for group in self.groups if group.kind.element is element]

    def ids(self, element: Element) -> IntArray:
        """Return the ids of all nodes, or of all relationships."""
        return joined_ids(group.ids() for group in self.of(element))

    def count(self, graph: Graph) -> tuple[int, int]:
        """Return how many of the elements still exist, and how many there were."""
        exist = [graph.exist(element, self.ids(element)) for element in Element]
        return sum(int(one.sum()) for one in exist), sum(map(len, exist))


def owners(groups: Sequence[Group], ids: IntArray) -> IntArray:
    """Return the position of the group that has each id, or -1. The groups are of one kind of element."""
    runs = [group.bounds().reshape(-1, 2) for group in groups]
    if not runs:
        return np.full(len(ids), -1)
    starts, stops = np.concatenate([NO_IDS.reshape(0, 2), *runs]).T
    numbers = np.repeat(np.arange(len(runs)), [len(one) for one in runs])
    order = starts.argsort()
    run = order.take(starts.take(order).searchsorted(ids, "right") - 1)
    return np.where((ids >= starts.take(run)) & (ids < stops.take(run)), numbers.take(run), -1)
