"""Record what each outer row of an inner plan reads and writes, while many rows run together.

A *mark* says that a row has accessed a *thing*. Besides elements, things are the questions whose answers a write can
change: the nodes with an index key or a label, a node's relationships of one type, and those between two nodes. So a
row that found nothing still conflicts with a row that creates what it was looking for.

A row that has an element reads all its labels, and each key that the plan reads anywhere. So a write of such a key is
a write of the whole element. Any other key is a thing of its own.

Things are hashed to integers. A collision only orders two rows needlessly. Reads are taken from the batches that enter
and leave operators, as these declare (``runtime.reads``). One that declares nothing ends the attempt.
"""

from __future__ import annotations

from collections.abc import Collection, Generator, Hashable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from enum import IntEnum
from typing import Final, assert_never

import numpy as np
from msgspec import Struct, field

from memoradb.core.columnar.batch import Batch
from memoradb.core.columnar.columns import Column, IntArray, Kind, TypedColumn
from memoradb.core.numeric.arrays import distinct
from memoradb.core.spaces import SPACE
from memoradb.core.values import Value
from memoradb.storage.view import Direction, Element, IndexDefinition

from ...kernels.compile import compile_expression
from ...plan.expr import Expr, Literal, MapOf
from ...plan.nodes import NewNode, NewRelationship, SetLabelsItem, SetPropertiesItem, SetPropertyItem, UpdateItem
from ..runtime.context import Context
from ..runtime.disjoint_rows import columns_with_elements
from ..runtime.operator import Frame, Operator
from ..runtime.reads import (
    Connection,
    LabelCheck,
    Neighbourhood,
    NodesById,
    NodesByKey,
    NodesInIndex,
    NodesWithLabels,
    Question,
    Reads,
    declared_reads,
)
from ..runtime.traversal import element_slots, with_nodes
from ..scans.index_lookup import spread
from .merge_keys import hashable, zipped
from .update import end_slots, gather_elements

MARKS_PER_ROW_MAX: Final = 512
"""The mean number of marks at which an attempt ends. A row that touches so much loses little by running alone."""

_ANY: Final = ""
"""Stands for every label or type. No name is empty."""
_SIDES: Final = {
    Direction.OUT: (Direction.OUT,),
    Direction.IN: (Direction.IN,),
    Direction.BOTH: (Direction.OUT, Direction.IN),
}


class Access(IntEnum):
    """How a row uses a thing. Two reads do not conflict, and neither do two changes of a set's members."""

    READ = 0
    CHANGE_MEMBERS = 1
    WRITE = 2


class Marks(Struct, frozen=True):
    """Accesses, as parallel arrays."""

    rows: IntArray
    things: IntArray
    accesses: IntArray


class Untraceable(Exception):
    """The reads of the rows cannot be told apart, or are too many."""


class KeyRead(Struct, frozen=True):
    """A read of the property ``key``, or of all properties if that is None."""

    key: str | None
    arguments: frozenset[str] | None
    """If known, the value that is read comes from these arguments, and is an element only if they hold any."""


class BodyReads(Struct, frozen=True):
    """What the planner knows of an inner plan that can run in waves."""

    arguments: tuple[str, ...]
    """The columns that it gets from its outer rows."""
    keys: frozenset[KeyRead]
    """The properties that its expressions read."""
    returned: frozenset[str]
    """The columns that it gives to later clauses, which may read any property of their elements."""


class Learned(Struct):
    """The reads that the attempts of one clause have met. A write is marked only where one of them may see it."""

    searched: set[IndexDefinition | str] = field(default_factory=set)
    """The indexes and labels in which rows have looked for nodes."""
    returns_elements: bool = False


class _Running(Struct):
    """An operator that is computing its next batch."""

    operator: Operator
    reads: Reads
    argument: Batch
    rows: IntArray
    """The outer row of each argument row, or, if the frame ``is_shared``, all the outer rows that it serves."""
    is_shared: bool
    given: Collection[str] = ()
    """The columns of its input."""


class Footprints:
    """The marks of one attempt. Implements ``runtime.context.Trace``."""

    def __init__(self, context: Context, rows: Batch, body: BodyReads, learned: Learned) -> None:
        self._context = context
        self._view = context.overlay or context.view  # looking at the graph here is no read of the transaction
        self._indexes = {index.name: index for index in self._view.indexes()}
        self._body = body
        self._learned = learned
        self._has_written_nodes = False
        self._has_written_unread_keys = False
        self._stack: list[_Running] = []
        self._marks: list[tuple[IntArray, IntArray, Access]] = []
        self._room = MARKS_PER_ROW_MAX * rows.length
        self.is_complete = True
        """False if a read was first seen after a write that it might conflict with. The next attempt will know it."""
        self.wave = np.arange(rows.length)
        """The outer rows that are running."""
        with_elements = columns_with_elements(rows, body.arguments, context)
        self._read_keys = _read_keys(body, with_elements, self._indexes.values())
        for name in with_elements:
            for element, slots, positions in self._elements(rows.columns[name]):
                self._mark(element, slots, positions, Access.READ)

    def marks(self) -> Marks:
        """Return all marks so far."""
        empty = np.zeros(0, np.int64)
        return Marks(
            rows=np.concatenate([empty, *(rows for rows, _, _ in self._marks)]),
            things=np.concatenate([empty, *(things for _, things, _ in self._marks)]),
            accesses=np.repeat(
                np.array([access for _, _, access in self._marks], np.int64),
                [len(rows) for rows, _, _ in self._marks],
            ),
        )

    # --- following the operators

    def batches(self, operator: Operator, frame: Frame) -> Iterator[Batch]:
        """Run an operator, and mark what it finds and what its consumer will look for."""
        reads = declared_reads(operator)
        if reads is None:
            raise Untraceable
        rows, is_shared = self._rows_of(operator, frame)
        return self._followed(_Running(operator, reads, frame.argument, rows, is_shared), frame)

    def _rows_of(self, operator: Operator, frame: Frame) -> tuple[IntArray, bool]:
        if not self._stack:
            return self.wave, False
        caller = self._stack[-1]
        if operator in caller.reads.unchanging:
            return caller.rows[:0], True  # no row depends on when it runs
        if caller.is_shared or frame.argument is caller.argument:
            return caller.rows, caller.is_shared
        if frame.outer_rows is not None:
            return caller.rows.take(frame.outer_rows), False
        if len(caller.rows) == 1:
            return caller.rows.repeat(frame.n), False
        return caller.rows, True  # such as the side of a join that all rows use

    def _followed(self, running: _Running, frame: Frame) -> Iterator[Batch]:
        stack = self._stack
        is_marked = len(running.rows) > 0
        batches: Iterator[Batch] | None = None
        while True:
            stack.append(running)
            try:
                batches = batches or running.operator.run(frame, self._context)
                batch = next(batches, None)
                if batch is None:
                    return
                if is_marked and running.reads.marks_found:
                    self._mark_found(batch, running.given)
            finally:
                stack.pop()
            if not stack:
                self._note_returned(batch)
            elif is_marked and stack[-1].reads.input is running.operator:
                stack[-1].given = tuple(batch.columns)
                for question in stack[-1].reads.questions:
                    self._mark_question(question, batch)
            yield batch

    # --- reads

    def _mark_found(self, batch: Batch, given: Collection[str]) -> None:
        """Mark the elements in the columns that an operator has added to those ``given``."""
        added = [name for name in batch.columns if name not in given]
        for name in columns_with_elements(batch, added, self._context):
            for element, slots, positions in self._elements(batch.columns[name]):
                self._mark(element, slots, batch.rows().take(positions), Access.READ)

    def _mark_question(self, question: Question, batch: Batch) -> None:
        """Mark what an operator will ask for a batch of its input."""
        match question:
            case NodesByKey(index, values, many):
                sought = [self._values(value, many, batch) for value in values]
                rows, _ = sought[0]
                self._note_search(self._indexes[index])
                self._mark(("key", index), _hashes([items for _, items in sought]), rows, Access.READ)
            case NodesById(value, many, ids_of):
                rows, items = self._values(value, many, batch)
                self._mark("id", np.array(ids_of(items), np.int64), rows, Access.READ)
            case NodesInIndex(index):
                self._mark_scan(self._indexes[index].labels[0], batch)
            case NodesWithLabels(labels):
                # The other labels matter only on nodes of the first, and any change to such a node is marked there.
                self._mark_scan(labels[0] if labels else _ANY, batch)
            case LabelCheck(labels):
                for label in (*labels, _ANY) if labels else ():
                    self._mark_whole(("relabelled", label), batch.rows(), Access.READ)
            case Neighbourhood(source, types, direction):
                batch, (sources,) = with_nodes(batch, source)
                for side in _SIDES[direction]:
                    for name in types or (_ANY,):
                        self._mark((side, name), sources, batch.rows(), Access.READ)
            case Connection(source, target):
                batch, (sources, targets) = with_nodes(batch, source, target)
                self._mark("pair", _pairs(sources, targets), batch.rows(), Access.READ)
            case _:
                assert_never(question)

    def _values(self, expr: Expr, is_list: bool, batch: Batch) -> tuple[IntArray, list[Value]]:
        """Return the values that a search looks for, each with its row."""
        values = compile_expression(expr)(batch, self._context).values()
        if not is_list:
            return batch.rows(), values
        positions, items = spread(values)
        return batch.rows().take(positions), items

    def _mark_scan(self, label: str, batch: Batch) -> None:
        self._note_search(label)
        self._mark_whole(("label", label), batch.rows(), Access.READ)

    def _note_search(self, subject: IndexDefinition | str) -> None:
        if subject not in self._learned.searched:
            self._learned.searched.add(subject)
            self.is_complete &= not self._has_written_nodes

    def _note_returned(self, batch: Batch) -> None:
        if not self._learned.returns_elements and columns_with_elements(batch, self._body.returned, self._context):
            self._learned.returns_elements = True
            self.is_complete &= not self._has_written_unread_keys

    # --- writes

    @contextmanager
    def updating(self, batch: Batch, items: Sequence[UpdateItem]) -> Generator[None]:
        """Mark the targets of SET or REMOVE items, with their keys before and after the block."""
        rows = batch.rows()
        nodes: list[tuple[IntArray, IntArray]] = []
        for target in dict.fromkeys(item.target for item in items):
            unread_keys = self._unread_keys(item for item in items if item.target == target)
            for element, slots, positions in self._elements(compile_expression(target)(batch, self._context)):
                if unread_keys is not None:
                    self._mark_unread_keys(element, slots, rows.take(positions), unread_keys)
                    continue
                self._mark(element, slots, rows.take(positions), Access.WRITE)
                if element is Element.NODE:
                    nodes.append((slots, rows.take(positions)))
        for item in items:
            if isinstance(item, SetLabelsItem):
                for label in (_ANY,) if item.dynamic else item.labels:
                    self._mark_whole(("relabelled", label), rows, Access.CHANGE_MEMBERS)
        for slots, its_rows in nodes:
            self._mark_entries(slots, its_rows)
        yield
        for slots, its_rows in nodes:
            self._mark_entries(slots, its_rows)

    def _unread_keys(self, items: Iterable[UpdateItem]) -> set[str] | None:
        """Return the keys that ``items`` write, or None if a row may read anything that they change."""
        if None in self._read_keys or self._learned.returns_elements:
            return None
        keys: set[str] = set()
        for item in items:
            match item:
                case SetPropertyItem(key=Literal(str(key))):
                    keys.add(key)
                case SetPropertiesItem(value=MapOf(entries), merge=True):
                    keys.update(key for key, _ in entries)
                case _:
                    return None
        return keys if keys.isdisjoint(self._read_keys) else None

    def _mark_unread_keys(self, element: Element, slots: IntArray, rows: IntArray, keys: Iterable[str]) -> None:
        """Mark writes that no row reads. They conflict only with writes of the same key, or of the whole element."""
        self._has_written_unread_keys = True
        self._mark(element, slots, rows, Access.READ)
        for key in keys:
            self._mark((element, key), slots, rows, Access.WRITE)

    def created(self, batch: Batch, elements: Iterable[NewNode | NewRelationship]) -> None:
        """Mark the questions that new elements answer. Another row can reach them in no other way."""
        for new in elements:
            column = batch.columns[new.variable]
            if isinstance(new, NewNode):
                self._mark_entries(element_slots(column, Kind.NODE)[0], batch.rows())
                continue
            slots, _ = element_slots(column, Kind.RELATIONSHIP)
            ends = end_slots(batch.columns, new.source), end_slots(batch.columns, new.target)
            self._mark_adjacency(slots, ends, batch.rows())

    def deleting(self, batch: Batch, columns: Iterable[Column]) -> None:
        """Mark the elements that are about to be deleted, with the relationships of the nodes."""
        view = self._view
        for column in columns:
            for element, slots, positions in self._elements(column):
                rows = batch.rows().take(positions)
                self._mark(element, slots, rows, Access.WRITE)
                if element is Element.NODE:
                    slots, rows = self._live(slots, rows)
                    self._mark_entries(slots, rows)
                    self._mark("id", view.ids(Element.NODE, slots), rows, Access.CHANGE_MEMBERS)
                    self._require_room(int(view.degrees(slots, None, Direction.BOTH).sum()))
                    attached = view.expand(slots, None, Direction.BOTH)
                    slots, rows = attached.relationship, rows.take(attached.source_position)
                    self._mark(Element.RELATIONSHIP, slots, rows, Access.WRITE)
                if len(slots):
                    self._mark_adjacency(slots, view.endpoints(slots), rows)

    def _mark_entries(self, slots: IntArray, rows: IntArray) -> None:
        """Mark the labels and index keys under which nodes can be found at the moment."""
        self._has_written_nodes = True
        slots, rows = self._live(slots, rows)
        for subject in self._learned.searched:
            label = subject if isinstance(subject, str) else subject.labels[0]
            members = np.arange(len(slots)) if label == _ANY else np.flatnonzero(self._view.has_label(slots, label))
            if not len(members):
                continue
            if isinstance(subject, str):
                self._mark_whole(("label", label), rows.take(members), Access.CHANGE_MEMBERS)
                continue
            values = [self._view.property(Element.NODE, slots.take(members), key).values() for key in subject.keys]
            self._mark(("key", subject.name), _hashes(values), rows.take(members), Access.CHANGE_MEMBERS)

    def _mark_adjacency(self, slots: IntArray, ends: tuple[IntArray, IntArray], rows: IntArray) -> None:
        """Mark the neighbourhoods that gain or lose these relationships."""
        codes, names = self._view.coded_types(slots)
        for side, nodes in zip(_SIDES[Direction.BOTH], ends, strict=True):
            self._mark((side, _ANY), nodes, rows, Access.CHANGE_MEMBERS)
            salts = np.array([_offset((side, name)) for name in names], np.int64)
            self._add(nodes + salts.take(codes), rows, Access.CHANGE_MEMBERS)
        self._mark("pair", _pairs(*ends), rows, Access.CHANGE_MEMBERS)

    def _live(self, slots: IntArray, rows: IntArray) -> tuple[IntArray, IntArray]:
        if not self._context.writer.counters.nodes_deleted:
            return slots, rows
        is_live = np.fromiter(map(self._view.node_is_live, slots.tolist()), np.bool_, len(slots))
        return slots.compress(is_live), rows.compress(is_live)

    # --- marks

    def _elements(self, column: Column) -> list[tuple[Element, IntArray, IntArray]]:
        """Return the nodes and the relationships in a column, also inside lists and paths, with their positions."""
        if isinstance(column, TypedColumn) and column.kind in (Kind.NODE, Kind.RELATIONSHIP):
            slots, positions = element_slots(column, column.kind)
            element = Element.NODE if column.kind == Kind.NODE else Element.RELATIONSHIP
            return [(element, slots, np.arange(len(slots)) if positions is None else positions)]
        found: dict[Element, list[tuple[int, int]]] = {Element.NODE: [], Element.RELATIONSHIP: []}
        for position, value in enumerate(column.values()):
            nodes, relationships = set[int](), set[int]()
            gather_elements(value, nodes, relationships)
            found[Element.NODE] += ((slot, position) for slot in nodes)
            found[Element.RELATIONSHIP] += ((slot, position) for slot in relationships)
            self._require_room(sum(map(len, found.values())))
        return [(element, *np.array(pairs, np.int64).T) for element, pairs in found.items() if pairs]

    def _mark(self, kind: Hashable, values: IntArray, rows: IntArray, access: Access) -> None:
        self._add(values + _offset(kind), rows, access)

    def _mark_whole(self, thing: Hashable, rows: IntArray, access: Access) -> None:
        self._add(np.full(len(rows), _offset(thing)), rows, access)

    def _add(self, things: IntArray, rows: IntArray, access: Access) -> None:
        """Record marks of ``rows``, which are argument rows of the running operator, or else outer rows."""
        running = self._stack[-1] if self._stack else None
        if running is not None and running.is_shared:
            things = distinct(things)
            self._require_room(len(things) * len(running.rows))
            rows = running.rows.repeat(len(things))
            things = np.tile(things, len(running.rows))
        elif running is not None:
            rows = running.rows.take(rows)
        self._require_room(len(rows))
        self._room -= len(rows)
        self._marks.append((rows, things, access))

    def _require_room(self, count: int) -> None:
        if count > self._room:
            raise Untraceable


def _read_keys(body: BodyReads, with_elements: Collection[str], indexes: Iterable[IndexDefinition]) -> set[str | None]:
    """Return the keys that rows may read, given the arguments that hold elements. None stands for all keys."""
    keys: set[str | None] = {SPACE}  # it decides who may see and write a node
    for index in indexes:  # constraints are among them
        keys.update(index.keys)
    for read in body.keys:
        if read.arguments is None or not read.arguments.isdisjoint(with_elements):
            keys.add(read.key)
    return keys


def _offset(kind: Hashable) -> int:
    """Return where the numbers of one kind of thing begin. A tuple spreads out hashes that are nearby addresses."""
    return hash((kind,))


def _pairs(one: IntArray, other: IntArray) -> IntArray:
    """Return a number for each unordered pair of nodes."""
    return (np.minimum(one, other) << 32) + np.maximum(one, other)


def _hashes(columns: list[list[Value]]) -> IntArray:
    """Return a number for each row of values, which is the same where the values are equal."""
    keys = zipped([hashable(values) for values in columns], len(columns[0]))
    return np.fromiter(map(hash, keys), np.int64, len(keys))
