"""The changes that make a graph equal to its source, as columns, and how they are committed.

If one transaction cannot hold them, deletions come first, then changes, then new nodes, then new relationships.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field
from functools import partial
from typing import Final

import numpy as np

from memoradb.core.columnar.columns import Column, ConstantColumn, IntArray
from memoradb.core.errors import EntityNotFound, LimitError
from memoradb.core.scalars.stored_equality import are_same
from memoradb.storage.memory_limit import NODE_BYTES, RELATIONSHIP_BYTES, reservation_for
from memoradb.storage.view import Element

from ..fitting import Fitting
from ..graph import NO_IDS, Graph, MissingElement, Writer, joined_ids
from ..ledger import Ledger, Record
from ..ownership import Kind, Ownership

PROVISIONAL: Final = 1 << 62
"""The ids of new nodes count from here until they are created."""
ID_BYTES: Final = 8


@dataclass(eq=False)
class Step:
    """One kind of change to some elements."""

    element: Element
    ids: IntArray
    columns: Mapping[str, Column] = field(default_factory=dict)

    @property
    def element_bytes(self) -> int:
        """What the graph grows by for each element, besides the ``columns``."""
        return ID_BYTES

    def apply(self, writer: Writer, rows: range, created: IntArray) -> None:
        """Write some of the rows. ``created`` has the real id for each provisional one."""
        raise NotImplementedError

    def _columns(self, rows: range) -> dict[str, Column]:
        return {name: column.slice(rows.start, rows.stop) for name, column in self.columns.items()}


class Deletion(Step):
    """Deletes elements."""

    def apply(self, writer: Writer, rows: range, created: IntArray) -> None:
        writer.delete(self.element, self.ids[rows.start : rows.stop])


@dataclass(eq=False)
class NewValues(Step):
    """Sets one property."""

    is_text: bool = False

    def apply(self, writer: Writer, rows: range, created: IntArray) -> None:
        ((key, values),) = self._columns(rows).items()
        writer.set_values(self.element, self.ids[rows.start : rows.stop], key, values)


@dataclass(eq=False, kw_only=True)
class NewLabel(Step):
    """Adds or removes a label."""

    label: str
    is_present: bool

    def apply(self, writer: Writer, rows: range, created: IntArray) -> None:
        writer.set_label(self.ids[rows.start : rows.stop], self.label, self.is_present)


@dataclass(eq=False, kw_only=True)
class Creation(Step):
    """Creates elements, whose ``ids`` it fills in."""

    kind: Kind


@dataclass(eq=False, kw_only=True)
class NewNodes(Creation):
    """Creates nodes, which have provisional ids until then."""

    first: int
    """The position of its first node among all new ones."""

    @property
    def element_bytes(self) -> int:
        return NODE_BYTES

    def apply(self, writer: Writer, rows: range, created: IntArray) -> None:
        ids = writer.create_nodes(self.kind.names, len(rows), self._columns(rows))
        self.ids[rows.start : rows.stop] = created[self.first + rows.start : self.first + rows.stop] = ids


@dataclass(eq=False, kw_only=True)
class NewRelationships(Creation):
    """Creates relationships, whose ends may be provisional."""

    starts: IntArray
    ends: IntArray

    @property
    def element_bytes(self) -> int:
        return RELATIONSHIP_BYTES

    def apply(self, writer: Writer, rows: range, created: IntArray) -> None:
        starts, ends = (real_ids(ids[rows.start : rows.stop], created) for ids in (self.starts, self.ends))
        made = writer.create_relationships(self.kind.names[0], starts, ends, self._columns(rows))
        self.ids[rows.start : rows.stop] = made


def real_ids(ids: IntArray, created: IntArray) -> IntArray:
    """Replace the provisional ones among some node ids."""
    is_new = ids >= PROVISIONAL
    ids = ids.copy()
    ids[is_new] = created.take(ids[is_new] - PROVISIONAL)
    return ids


class Difference:
    """Collects the steps of an update."""

    def __init__(self, graph: Graph) -> None:
        self._graph = graph
        self.deleted: dict[Element, IntArray] = dict.fromkeys(Element, NO_IDS)
        self.changes: list[NewValues | NewLabel] = []
        self.creations: list[Creation] = []
        self._kept: dict[Kind, tuple[list[IntArray], set[str]]] = {}
        """The elements that exist and that the source owns afterwards, with their properties."""
        self.new_nodes = 0
        self.memory_bytes = 0
        self.created = NO_IDS
        """After the commit, the id of each new node."""

    def _hold(self, step: Step) -> None:
        self.memory_bytes += step.ids.nbytes + sum(map(reservation_for, step.columns.values()))

    def keep(self, kind: Kind, ids: IntArray, properties: Mapping[str, Column] | tuple[str, ...]) -> None:
        """Record that the source goes on owning some elements."""
        kept, names = self._kept.setdefault(kind, ([], set()))
        kept.append(ids)
        names.update(properties)
        self.memory_bytes += ids.nbytes

    def kept(self, element: Element) -> IntArray:
        """Return the ids of those elements."""
        return joined_ids(ids for kind, (kept, _) in self._kept.items() if kind.element is element for ids in kept)

    def add_nodes(self, kind: Kind, count: int, columns: Mapping[str, Column]) -> IntArray:
        """Add new nodes, and return their provisional ids."""
        step = NewNodes(Element.NODE, np.zeros(count, np.int64), columns, kind=kind, first=self.new_nodes)
        self._hold(step)
        self.creations.append(step)
        self.new_nodes += count
        return PROVISIONAL + np.arange(step.first, self.new_nodes)

    def add_relationships(self, kind: Kind, starts: IntArray, ends: IntArray, columns: Mapping[str, Column]) -> None:
        step = NewRelationships(Element.RELATIONSHIP, starts.copy(), columns, kind=kind, starts=starts, ends=ends)
        self._hold(step)
        self.creations.append(step)

    def set_label(self, ids: IntArray, label: str, is_present: bool) -> None:
        if len(ids):
            self.changes.append(NewLabel(Element.NODE, ids, label=label, is_present=is_present))

    def set_values(self, element: Element, ids: IntArray, key: str, values: Column | None) -> NewValues | None:
        """Give some elements a property, or remove it. Return the step for those that have another value now."""
        values = ConstantColumn(None, len(ids)) if values is None else values
        present = self._graph.values(element, ids, key)
        if not len(rows := np.flatnonzero(~are_same(present, values))):
            return None
        is_text = any(type(column.item(int(rows[0]))) is str for column in (present, values))
        step = NewValues(element, ids.take(rows), {key: values.take(rows)}, is_text)
        self._hold(step)
        self.changes.append(step)
        return step

    # --- committing

    def _steps(self) -> Iterator[Step]:
        """Yield the steps in an order that frees unique values before it uses them."""
        for element in (Element.RELATIONSHIP, Element.NODE):
            if len(self.deleted[element]):
                yield Deletion(element, self.deleted[element])
        yield from self.changes
        yield from self.creations

    def ownership(self) -> Ownership:
        """Return what the source owns afterwards, without the elements that are still to be created."""
        owned = Ownership()
        for kind, (kept, properties) in self._kept.items():
            owned = owned.adding(kind, joined_ids(kept), properties)
        return owned

    def commit(
        self, ledger: Ledger, fitting: Fitting, record_of: Callable[[Ownership, int | None, bool], Record]
    ) -> None:
        """Commit all steps in one transaction, or in several if they exceed a limit.

        ``record_of`` takes what is owned, the state that a transaction starts from, and whether it is the last.
        """
        self.created = np.zeros(self.new_nodes, np.int64)
        steps, kept = list(self._steps()), self.ownership()
        if not steps:
            return ledger.save(record_of(kept, ledger.record.since, True))
        # Until the first creation, the old record still knows what is to be deleted or relabelled.
        owned, is_creating = ledger.record.made, False

        def commit(pieces: list[tuple[Step, range]], is_last: bool) -> None:
            nonlocal owned, is_creating
            creations = [(step, rows) for step, rows in pieces if isinstance(step, Creation)]
            after = kept if (creations or is_last) and not is_creating else owned
            with self._graph.begin(ledger.origin) as writer:
                try:
                    for step, rows in pieces:
                        step.apply(writer, rows, self.created)
                except MissingElement:
                    hint = "Run it again."
                    raise EntityNotFound("An element of this source was deleted meanwhile.", hint=hint) from None
                for step, rows in creations:
                    after = after.adding(step.kind, step.ids[rows.start : rows.stop], step.columns)
                ledger.commit(writer, record_of(after, writer.position, is_last))
            owned, is_creating = after, is_creating or bool(creations)

        def commit_piece(step: Step, rows: range) -> None:
            commit([(step, rows)], is_last=step is steps[-1] and rows.stop == len(step.ids))

        try:
            commit([(step, range(len(step.ids))) for step in steps], is_last=True)
        except LimitError:
            for step in steps:
                fitting.write(range(len(step.ids)), step.element_bytes, step.columns, partial(commit_piece, step))
        return None
