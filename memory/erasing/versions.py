"""Every version of the memory graph that the history retains, without a copy of the graph.

Most values were written once and are still there, so they are read from the present state, a piece at a time. Only
what the present cannot tell is taken from the history and held: deleted nodes and relationships, and the properties
that were written again. A first pass over the log finds those without decoding any value. A second decodes only the
columns that have them.
"""

from __future__ import annotations

from array import array
from collections import defaultdict
from collections.abc import Collection, Container, Iterable, Iterator, Mapping, Sequence
from functools import cached_property
from itertools import compress, islice
from typing import Any, Final, NamedTuple, TypeAlias, cast

import numpy as np
from pyroaring import BitMap, BitMap64

from memoradb.core.columnar.columns import Column, IntArray, ListColumn
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.errors import HistoryUnavailable
from memoradb.core.numeric.arrays import distinct
from memoradb.memql.past import Commit, History
from memoradb.storage.changeset import Changeset, NewNodes, SetProperties
from memoradb.storage.erasure.receipts import erasures, ids_of
from memoradb.storage.erasure.reused import ErasedIds
from memoradb.storage.overlay.overlay import Overlay
from memoradb.storage.samples import untracked
from memoradb.storage.store.snapshot import Snapshot
from memoradb.storage.view import Direction, Element, GraphView

from ..call import Call
from ..schema import BOOKKEEPING, ITEM, REQUIRED

KINDS: Final = REQUIRED | {ITEM: ("namespace", "key", "value")}
"""The labels whose nodes are read, with the properties that they must have had. The first label of a node counts."""
PIECE_ROWS: Final = 2_048
"""The nodes whose values of one property are Python objects at once. A piece of messages takes about 1 MB."""


class Link(NamedTuple):
    """A relationship that a node has or has had."""

    type: str
    is_outgoing: bool
    end: int
    """The id of the other endpoint."""


class Piece(NamedTuple):
    """Values of one property, each with the id of its node."""

    key: str
    ids: list[int]
    column: Column


class Reason(NamedTuple):
    """The reason of a transaction, and the nodes that it has written."""

    transaction: int
    text: str
    written: BitMap64


_Relationship: TypeAlias = tuple[int, str, int, int]
"""The id, the type, and the ids of the source and the target."""


class _Rows:
    """Finds the rows that have an id, in the order in which they were added."""

    def __init__(self, ids: Sequence[int]) -> None:
        unsorted = np.array(ids, dtype=np.int64)
        self._order = np.argsort(unsorted, kind="stable")
        self._ids = unsorted[self._order]

    def of(self, ids: Sequence[int]) -> list[int]:
        rows: list[int] = []
        starts, stops = self._ids.searchsorted(ids).tolist(), self._ids.searchsorted(ids, "right").tolist()
        for start, stop in zip(starts, stops, strict=True):
            if start < stop:
                rows += self._order[start:stop].tolist()
        return rows


class _Written:
    """All values that were written to one property of the ``owners``, oldest first."""

    def __init__(self, owners: BitMap64) -> None:
        self.owners = owners
        self._ids = array("q")
        self._values: list[Any] = []
        self._first_rows: dict[int, int] = {}
        """For the ids whose earlier rows do not count."""

    def add(self, ids: Sequence[int], column: Column) -> None:
        is_owner = list(map(self.owners.__contains__, ids))
        if any(is_owner):
            self._ids.extend(compress(ids, is_owner))
            self._values += compress(column.values(), is_owner)

    def start_again(self, ids: Iterable[int]) -> None:
        """Disregard what was added under some ids before nodes are created with them."""
        self._first_rows.update(dict.fromkeys(ids, len(self._ids)))

    @cached_property
    def _rows(self) -> _Rows:
        return _Rows(self._ids)

    def of(self, ids: BitMap64) -> tuple[list[int], list[Any]]:
        """Return the ids and values of the rows of some nodes. Nothing can be added afterwards."""
        if not (owners := ids & self.owners):
            return [], []
        rows = self._rows.of(list(owners))
        if self._first_rows:
            rows = [row for row in rows if row >= self._first_rows.get(self._ids[row], 0)]
        return list(map(self._ids.__getitem__, rows)), list(map(self._values.__getitem__, rows))


class _Spans:
    """The ranges of ids that commits have written to."""

    def __init__(self) -> None:
        self._starts = array("q")
        self._stops = array("q")
        self._positions = array("q")

    def add(self, start: int, stop: int, position: int) -> None:
        self._starts.append(start)
        self._stops.append(stop)
        self._positions.append(position)

    def positions_of(self, ids: BitMap64) -> BitMap64:
        """Return the positions of the commits that may have written to one of some ids."""
        return BitMap64(compress(self._positions, map(ids.range_cardinality, self._starts, self._stops)))


class _Survey:
    """The first pass: which elements there have been, and which commits have changed nodes."""

    def __init__(self) -> None:
        self.kinds = {kind: BitMap64() for kind in KINDS}
        self.summaries = BitMap64()
        self.nodes = BitMap64()
        self.relationships = BitMap64()
        self.node_spans = _Spans()
        self.relationship_spans = _Spans()
        self.recreated = BitMap64()
        """The ids that were known before a commit created nodes with them."""
        self.rewritten = defaultdict[str, BitMap64](BitMap64)
        """For each property, the nodes on which it may have been written more than once."""
        self._written = defaultdict[str, BitMap64](BitMap64)
        self._inherited = BitMap64()
        """The nodes that were read from a state, and so may have had any property."""
        self.reasons: list[Reason] = []

    def read_nodes(self, view: GraphView, only: BitMap | None = None) -> BitMap64:
        """Add the nodes of a state, or those with some slots, and return their ids."""
        found = BitMap64()
        for kind, of_kind in self.kinds.items():
            labelled = view.nodes_with_label(kind) if only is None else view.nodes_with_label(kind) & only
            ids = _ids_of(view, Element.NODE, labelled)
            of_kind |= ids - self.nodes
            self.summaries |= _ids_of(view, Element.NODE, labelled & view.nodes_with_label("Summary")) - self.nodes
            self.nodes |= ids
            found |= ids
        self._inherited |= found
        return found

    def read(self, view: GraphView) -> BitMap64:
        """Add the elements of a state, and return the ids of its nodes."""
        self.relationships |= _ids_of(view, Element.RELATIONSHIP, view.relationships())
        return self.read_nodes(view)

    def follow(self, commit: Commit) -> None:
        changes = commit.changeset
        for new in changes.new_nodes:
            if kind := _kind_of(new.labels):
                self._create(new, kind, commit.position)
        for links in changes.new_relationships:
            self.relationships.add_range(links.first_id, links.first_id + links.count)
            self.relationship_spans.add(links.first_id, links.first_id + links.count, commit.position)
        for put in changes.properties:
            if put.element is Element.NODE and put.key not in BOOKKEEPING:
                self._set(put, commit.position)
        if (origin := changes.origin) and origin.reason:
            self.reasons.append(Reason(commit.transaction, origin.reason, _nodes_written(changes)))

    def _create(self, new: NewNodes, kind: str, position: int) -> None:
        start, stop = new.first_id, new.first_id + new.count
        if self.nodes.range_cardinality(start, stop):
            self.recreated.add_range(start, stop)
            for labelled in (*self.kinds.values(), self.summaries):
                labelled.remove_range(start, stop)
        self.nodes.add_range(start, stop)
        self.node_spans.add(start, stop, position)
        self.kinds[kind].add_range(start, stop)
        if "Summary" in new.labels:
            self.summaries.add_range(start, stop)
        for key in new.properties:
            self._written[key].add_range(start, stop)

    def _set(self, put: SetProperties, position: int) -> None:
        named = _bitmap(put.ids)
        if ids := named & self.nodes:
            # An import sets some properties only after it has created the nodes. The present has those values.
            again = ids if len(named) < len(put.ids) else (ids & self._written[put.key]) | (ids & self._inherited)
            if again:
                self.rewritten[put.key] |= again
            self._written[put.key] |= ids
            self.node_spans.add(ids.min(), ids.max() + 1, position)


class Versions:
    """The values and relationships that the nodes of ``KINDS`` have had, up to the start of a transaction.

    The nodes of all spaces are in it. What the transaction writes later is not.
    """

    def __init__(self, call: Call, history: History) -> None:
        view = untracked(call.context.view)
        present = self._present = (view.base if isinstance(view, Overlay) else cast("Snapshot", view)).plain
        horizon, survey = history.horizon, _Survey()
        # If a receipt has the id of a live node, an earlier release may have purged its creation from the log.
        named = present.slots_of_ids(Element.NODE, ids_of(erasures(present.notes))[0])
        reused = survey.read_nodes(present, BitMap(named[named >= 0].tolist()))
        beginning = _beginning(history, horizon, present)
        oldest = BitMap64() if beginning is None else survey.read(beginning)
        erased = ErasedIds(history, call.state.engine.storage.snapshot())
        for commit in history.changes(horizon, present.position, values=False):
            call.context.check()
            erased.follow(commit.changeset)
            survey.follow(commit)

        self.erased = BitMap64(erased.nodes)
        self.kinds = {kind: ids - self.erased for kind, ids in survey.kinds.items()}
        self.summaries = survey.summaries
        self.reasons = [reason for reason in survey.reasons if not reason.written.intersect(self.erased)]
        self._known = survey.nodes
        self.deleted = self._missing(Element.NODE, self._known - self.erased)
        self._rewritten = survey.rewritten
        self._written: dict[str, _Written] = {}
        self._unlinked_ids = self._missing(Element.RELATIONSHIP, survey.relationships)
        self._unlinked: list[_Relationship] = []
        """The deleted relationships of the known nodes."""

        changed = BitMap64.union(self.deleted, *survey.rewritten.values())
        self._read_values(present, reused & changed)
        if beginning is not None:
            self._read_values(beginning, oldest & changed)
            self._read_unlinked(beginning)
        positions = survey.node_spans.positions_of(changed) | survey.relationship_spans.positions_of(self._unlinked_ids)
        if positions:
            for commit in history.changes(positions.min() - 1, positions.max(), values=False, only=positions):
                call.context.check()
                self._read_commit(commit.changeset, changed, survey.recreated)
        self._unlinked_rows = _Rows([end for link in self._unlinked for end in link[2:]])

    def keys(self) -> set[str]:
        """Return the properties that a node may have had."""
        return {*self._present.property_keys(), *self._written} - BOOKKEEPING

    def every_value(self, ids: BitMap64, keys: Collection[str]) -> Iterator[Piece]:
        """Yield all versions of some properties of some nodes, in no order. A value may be repeated, or be null."""
        for some, live, slots in self._pieces(ids):
            for key in keys:
                yield Piece(key, live, self._present.property(Element.NODE, slots, key))
                if key in self._written:
                    owners, values = self._written[key].of(some)
                    yield Piece(key, owners, ListColumn(values))

    def latest(self, ids: BitMap64, key: str) -> Iterator[Piece]:
        """Yield the latest value of a property for each of some nodes, or null."""
        for some, live, slots in self._pieces(ids):
            yield Piece(key, live, self._present.property(Element.NODE, slots, key))
            if deleted := some & self.deleted:
                last = dict.fromkeys(deleted)
                if key in self._written:
                    last.update(zip(*self._written[key].of(deleted), strict=True))
                yield Piece(key, list(last), ListColumn(list(last.values())))

    def values_of(self, ids: BitMap64) -> dict[int, dict[str, list[Any]]]:
        """Return for some nodes all values that each property has had, oldest first."""
        found: dict[int, dict[str, list[Any]]] = {id: {} for id in ids}
        for some, live, slots in self._pieces(ids):
            for key, written in self._written.items():
                for id, value in zip(*written.of(some), strict=True):
                    if value is not None or key in found[id]:
                        found[id].setdefault(key, []).append(value)
            for key, column in self._present.all_properties(Element.NODE, slots).items():
                if key not in BOOKKEEPING:
                    for id, value in zip(live, column.values(), strict=True):
                        if value is not None and key not in found[id]:
                            found[id][key] = [value]
        return found

    def links_of(self, ids: BitMap64) -> dict[int, list[Link]]:
        """Return for some nodes all relationships that each has had, oldest first."""
        present, found = self._present, {id: list[Link]() for id in ids}
        for some, _, slots in self._pieces(ids):
            live = distinct(present.expand(slots, None, Direction.BOTH).relationship)
            unlinked = {self._unlinked[row // 2] for row in self._unlinked_rows.of(list(some))}
            for _, type, source, target in sorted((*unlinked, *_relationships(present, live))):
                if source in some:
                    found[source].append(Link(type, True, target))
                if target in some:
                    found[target].append(Link(type, False, source))
        return found

    def _pieces(self, ids: BitMap64) -> Iterator[tuple[BitMap64, list[int], IntArray]]:
        """Yield some ids in pieces, each with the ids and the slots of its live nodes."""
        for some in _in_pieces(ids):
            slots = self._present.slots_of_ids(Element.NODE, some)
            yield _bitmap(some), some[slots >= 0].tolist(), slots[slots >= 0]

    def _missing(self, element: Element, ids: BitMap64) -> BitMap64:
        """Return those of some ids that the present state lacks."""
        missing = BitMap64()
        for some in _in_pieces(ids):
            missing |= _bitmap(some[self._present.slots_of_ids(element, some) < 0])
        return missing

    # --- the second pass

    def _read_values(self, view: GraphView, ids: BitMap64) -> None:
        for some in _in_pieces(ids):
            self._put(some.tolist(), view.all_properties(Element.NODE, view.slots_of_ids(Element.NODE, some)))

    def _read_unlinked(self, view: GraphView) -> None:
        for some in _in_pieces(self._unlinked_ids):
            slots = view.slots_of_ids(Element.RELATIONSHIP, some)
            self._unlink(_relationships(view, slots[slots >= 0]))

    def _read_commit(self, changes: Changeset, changed: BitMap64, recreated: BitMap64) -> None:
        for new in changes.new_nodes:
            ids = range(new.first_id, new.first_id + new.count)
            if _kind_of(new.labels) and changed.range_cardinality(ids.start, ids.stop):
                if recreated.range_cardinality(ids.start, ids.stop):
                    for written in self._written.values():
                        written.start_again(filter(written.owners.__contains__, ids))
                self._put(ids, new.properties)
        for put in changes.properties:
            if put.element is Element.NODE:
                self._put(put.ids.tolist(), {put.key: put.values})
        for links in changes.new_relationships:
            ids = range(links.first_id, links.first_id + links.count)
            if self._unlinked_ids.range_cardinality(ids.start, ids.stop):
                rows = zip(ids, [links.type] * links.count, links.sources.tolist(), links.targets.tolist(), strict=True)
                self._unlink(compress(rows, map(self._unlinked_ids.__contains__, ids)))

    def _put(self, ids: Sequence[int], columns: Mapping[str, Column]) -> None:
        for key, column in columns.items():
            if key not in BOOKKEEPING and (self.deleted or key in self._rewritten):
                if key not in self._written:
                    self._written[key] = _Written(self.deleted | self._rewritten.get(key, BitMap64()))
                self._written[key].add(ids, column)

    def _unlink(self, relationships: Iterable[_Relationship]) -> None:
        for id, type, source, target in relationships:
            if source in self._known or target in self._known:
                self._unlinked.append((id, type, source, target))


def _relationships(view: GraphView, slots: IntArray) -> Iterator[_Relationship]:
    sources, targets = (view.ids(Element.NODE, ends).tolist() for ends in view.endpoints(slots))
    ids = view.ids(Element.RELATIONSHIP, slots).tolist()
    return zip(ids, view.relationship_type(slots), sources, targets, strict=True)


def _beginning(history: History, horizon: int, present: GraphView) -> GraphView | None:
    """Return the state from which the history starts, or None if that is the empty graph."""
    try:
        return history.at(horizon) if horizon else None
    except HistoryUnavailable:  # a database in memory keeps the latest changes, but no state before them
        return present


def _in_pieces(numbers: Iterable[int]) -> Iterator[IntArray]:
    rest = iter(numbers)
    while len(piece := np.fromiter(islice(rest, PIECE_ROWS), np.int64)):
        check_cancelled()
        yield piece


def _bitmap(ids: IntArray) -> BitMap64:
    return BitMap64(ids.tolist())


def _ids_of(view: GraphView, element: Element, slots: Iterable[int]) -> BitMap64:
    ids = BitMap64()
    for some in _in_pieces(slots):
        ids |= _bitmap(view.ids(element, some))
    return ids


def _kind_of(labels: Container[str]) -> str | None:
    return next((label for label in KINDS if label in labels), None)


def _nodes_written(changes: Changeset) -> BitMap64:
    """Return the ids of the nodes that a transaction created, changed, linked or deleted."""
    written = _bitmap(changes.delete_nodes)
    for new in changes.new_nodes:
        if _kind_of(new.labels):
            written.add_range(new.first_id, new.first_id + new.count)
    for put in changes.properties:
        if put.element is Element.NODE:
            written |= _bitmap(put.ids)
    for links in changes.new_relationships:
        written |= _bitmap(links.sources) | _bitmap(links.targets)
    return written
