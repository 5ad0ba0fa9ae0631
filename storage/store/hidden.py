"""Which elements of a snapshot are hidden from a caller who is restricted to spaces.

The result for one snapshot is extended to the next, so a commit costs a reader about as much as it added.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, Any, Final, Protocol

import numpy as np
from msgspec import Struct, field
from pyroaring import BitMap

from memoradb.core.columnar.columns import BoolArray, Column, ConstantColumn, IntArray, StringColumn
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.limits import BATCH_ROWS
from memoradb.core.numeric.array_sets import is_in
from memoradb.core.numeric.arrays import counted, slots_of
from memoradb.core.spaces import ALL, DEFAULT_SPACE, GLOBAL_LABELS, SPACE, WITHHELD, Spaces, SpaceSet
from memoradb.core.values import Value

from ..graph.bitmaps import below, bitmap_of, contained, slots_except
from ..view import Element, GraphView

if TYPE_CHECKING:
    from .snapshot import Snapshot

_DEFAULT: Final = SpaceSet.of(DEFAULT_SPACE)
_NONE: Final = BitMap()


class Denial(Protocol):
    """What one snapshot hides from models."""

    nodes: BitMap
    deleted: IntArray
    """The sorted ids of deleted nodes that stay hidden in the history."""

    @property
    def is_empty(self) -> bool:
        """Whether a model needs no guard, for earlier states either."""
        ...

    def denies(self, properties: Mapping[str, Value], spaces: SpaceSet) -> bool:
        """Return whether values from the history are kept from a model that reads some spaces."""
        ...


class Lineage(Protocol):
    """Knows which nodes come of others, and must be hidden with them. The layer that writes such nodes provides it."""

    def denied(self, view: Snapshot, flagged: BitMap, earlier: Denial | None, present: Denial | None) -> Denial:
        """Return what no model may read, including the ``flagged`` nodes. Only a past state has a ``present``."""
        ...

    def with_foreign(self, view: GraphView, foreign: BitMap) -> BitMap:
        """Return the nodes of the default space that are hidden because some nodes of other spaces are."""
        ...


class Hidden(Struct):
    """The hidden elements that are not deleted. Do not modify its bitmaps."""

    stamp: object = None
    """The ``property_stamp`` of the properties that decide."""
    deletions: int = 0
    """The number of deleted nodes and relationships."""
    nodes_top: int = 0
    relationships_top: int = 0
    foreign: BitMap = field(default_factory=BitMap)
    """The nodes of other spaces."""
    flagged: BitMap = field(default_factory=BitMap)
    """The nodes with ``withheld: true``, if these are hidden."""
    nodes: BitMap = field(default_factory=BitMap)
    relationships: BitMap = field(default_factory=BitMap)
    counts: Counter[str] = field(default_factory=Counter)
    """The number of those relationships by type."""
    family: object = field(default_factory=object)
    """Shared by all results that agree on the elements that they have in common."""
    users: dict[tuple[Element, str], tuple[int, Any, bool]] = field(default_factory=dict)
    """For each property key, where the latest search for a visible user stopped, the key's stamp, and its result."""
    denial: Denial | None = None
    border: BitMap = field(default_factory=BitMap)
    """The visible nodes that have a hidden relationship, or had one."""


def inside(column: Column, spaces: SpaceSet) -> BoolArray:
    """Return a mask of the values of the property ``space`` that are in a set."""
    if isinstance(column, ConstantColumn):
        return np.full(len(column), column.value in spaces)
    if isinstance(column, StringColumn) and len(spaces.names) < len(column):  # look up whichever are fewer
        listed = [code for code in map(column.dictionary.code, spaces.names) if code >= 0]
        if DEFAULT_SPACE in spaces.names:
            listed.append(-1)
        return is_in(column.codes.astype(np.int64), np.array(listed, np.int64)) != spaces.is_all_but
    return np.fromiter(map(spaces.__contains__, column.values()), np.bool_, len(column))


def global_nodes(view: GraphView) -> BitMap:
    """Return the nodes that have the label of a setting."""
    return BitMap.union(_NONE, *map(view.nodes_with_label, GLOBAL_LABELS))


def hidden_in(
    plain: Snapshot,
    spaces: Spaces,
    lineage: Lineage | None,
    known: Hidden | None,
    also: BitMap = _NONE,
    present: Denial | None = None,
) -> Hidden:
    """Return what is hidden, including the nodes in ``also``. ``known`` is the result for another snapshot."""
    denial = known.denial if known is not None and _precedes(known, plain) else None
    stamp = plain.property_stamp((SPACE, WITHHELD) if spaces.hides_withheld else (SPACE,))
    if known is None or stamp is None or stamp != known.stamp or not _precedes(known, plain):
        known = Hidden()
    deleted = plain.deleted_nodes
    foreign, flagged = known.foreign - deleted, known.flagged - deleted
    for slots in _batches(deleted, known.nodes_top, plain.nodes_top):
        if spaces.read != ALL:
            foreign |= bitmap_of(slots.compress(~inside(plain.property(Element.NODE, slots, SPACE), spaces.read)))
        if spaces.hides_withheld:
            flagged |= bitmap_of(_withheld(plain, slots))
    settings = slots_of(global_nodes(plain) & foreign)
    settings = settings.compress(inside(plain.property(Element.NODE, settings, SPACE), _DEFAULT))
    nodes = (foreign - bitmap_of(settings)) | also
    if spaces.hides_withheld and lineage is not None:
        denial = lineage.denied(plain, flagged, denial, present)
    nodes |= flagged if denial is None else denial.nodes
    if foreign and DEFAULT_SPACE in spaces.read and lineage is not None:
        nodes |= lineage.with_foreign(plain, foreign)
    nodes -= deleted
    if below(nodes, known.nodes_top) != known.nodes - deleted:
        known = Hidden()
    deleted = plain.deleted_relationships
    relationships, border = known.relationships - deleted, known.border
    for slots in _batches(deleted, known.relationships_top, plain.relationships_top) if nodes else ():
        starts, ends = plain.endpoints(slots)
        from_hidden, to_hidden = contained(starts, nodes), contained(ends, nodes)
        relationships |= bitmap_of(slots.compress(from_hidden | to_hidden))
        if np.count_nonzero(crosses := from_hidden != to_hidden):
            border = border | bitmap_of(np.where(from_hidden, ends, starts).compress(crosses))
    extent, counts = (_deletions(plain), plain.nodes_top, plain.relationships_top), _counts(plain, relationships, known)
    users = known.users.copy()
    return Hidden(stamp, *extent, foreign, flagged, nodes, relationships, counts, known.family, users, denial, border)


def _counts(plain: Snapshot, relationships: BitMap, known: Hidden) -> Counter[str]:
    """Count some relationships by type, from how they differ from those that ``known`` has counted."""
    if relationships == known.relationships:
        return known.counts
    counts = known.counts.copy()
    for sign, slots in ((1, relationships - known.relationships), (-1, known.relationships - relationships)):
        for code, count in counted(plain.type_codes(slots_of(slots))):
            counts[plain.store.types[code]] += sign * count
    return +counts  # without the types that have none


def _withheld(plain: Snapshot, slots: IntArray) -> IntArray:
    if (nulls := plain.property(Element.NODE, slots, WITHHELD).nulls()) is not None:
        slots = slots.compress(~nulls)
    flags = plain.property(Element.NODE, slots, WITHHELD).values()
    return slots.compress(np.array([flag is True for flag in flags], np.bool_))


def _deletions(plain: Snapshot) -> int:
    return len(plain.deleted_nodes) + len(plain.deleted_relationships)


def _precedes(known: Hidden, plain: Snapshot) -> bool:
    if known.deletions > _deletions(plain):  # the snapshot still sees elements that ``known`` has left out
        return False
    return known.nodes_top <= plain.nodes_top and known.relationships_top <= plain.relationships_top


def _batches(deleted: BitMap, start: int, stop: int) -> Iterator[IntArray]:
    """Yield the live slots of a range."""
    slots = slots_except(deleted, start, stop)
    for first in range(0, len(slots), 16 * BATCH_ROWS):
        check_cancelled()
        yield slots[first : first + 16 * BATCH_ROWS]
