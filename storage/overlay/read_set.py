"""The read set of a serializable transaction, validated at commit.

``Recorder`` adds every read here, and ``transactions.validation`` compares the set with the writes committed since the
transaction's snapshot. This is precision locking (Jordan, Banerjee and Batman 1981) over undo records, as in HyPer
(Neumann, Mühlbauer and Kemper 2015). Reads are tracked by slot and by property key, label or direction. To catch
phantoms, scans record their label, type or index predicate. Statistics affect only plans and are not tracked.

Every ``GraphView`` method that reads mutable data needs a wrapper in ``Recorder`` that calls one of these:

- ``property``, ``whole``, ``existence``, ``label``, ``labels_of`` for specific elements;
- ``label_scan``, ``node_scan``, ``relationship_scan`` for scans;
- ``expansion`` for the relationships of nodes, or ``link_lookup`` for those with a given end or properties;
- ``index_keys``, ``index_test``, ``index_scan`` for index keys, index predicates or a whole index;
- ``index_nulls`` for the elements that lack an indexed property;
- ``schema``, ``names_of`` for the lists of indexes, labels, types or keys.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Generator, Iterator, Sequence
from contextlib import contextmanager
from functools import cached_property
from typing import Any, Final, Literal, TypeAlias

import numpy as np
from msgspec import Struct, field
from pyroaring import BitMap

from memoradb.core.columnar.columns import Column, IntArray
from memoradb.core.numeric.arrays import is_run
from memoradb.core.semantics import equivalence_key, is_equal_to_itself
from memoradb.core.values import Value

from ..graph.bitmaps import bitmap_of
from ..view import Direction, Element, Fact, HasTypes, IndexDefinition, LinkShape

Place: TypeAlias = tuple[Element, tuple[str, ...], tuple[str, ...]]
"""The data that an index covers: (element kind, labels or relationship types, property keys)."""

Test: TypeAlias = Callable[[Sequence[Value]], bool]
"""A search predicate over an element's indexed values, one per key. Values may be null."""

Names: TypeAlias = Literal["labels", "relationship_types", "property_keys"]

RUN_ROWS_MIN: Final = 1_024
"""Minimum batch size at which slots are tested for contiguity and then stored as one range."""

TESTS_MAX: Final = 256
"""Maximum number of predicates tracked per index. Beyond it, the whole index counts as read."""


PENDING_ROWS_MAX: Final = 1 << 20
"""Maximum number of slots buffered before conversion to a bitmap (8 MB)."""

PENDING_PARTS_MAX: Final = 1_024
"""Maximum number of buffered batches, which bounds transactions with many small statements."""

LINK_KEYS_MAX: Final = 1 << 14
"""Maximum lookups tracked per ``LinkShape`` (2 MB). Further ones count as reads of all relationships of the node."""


def link_keys(near: IntArray, far: IntArray | None, values: Sequence[Column]) -> Iterator[tuple[object, ...]]:
    """Return a hashable key for each row of a lookup of relationships."""
    ends = [near.tolist()] if far is None else [near.tolist(), far.tolist()]
    return zip(*ends, *(map(equivalence_key, column.values()) for column in values), strict=True)


class IndexReads(Struct):
    """The keys and predicates that a transaction looked up in one index."""

    keys: set[Any] = field(default_factory=set)
    """Equivalence keys of the values looked up; tuples for a composite index."""
    tests: list[Test] = field(default_factory=list)
    nulls: bool = False
    everything: bool = False


class SlotSet:
    """A set of slots whose bitmap is built lazily, since uncontended transactions never query it."""

    __slots__ = ("_parts", "_rows", "_set", "add_one")

    def __init__(self) -> None:
        self._parts: list[IntArray] = []
        self._rows = 0
        self._set = BitMap()
        self.add_one = self._set.add
        """Adds a single slot, without a Python call."""

    def add_few(self, slots: list[int]) -> None:
        """Add slots that are too few to be worth an array."""
        for slot in slots:
            self.add_one(slot)

    def add(self, slots: IntArray) -> None:
        """Add slots, in any order."""
        if len(slots) >= RUN_ROWS_MIN and is_run(slots):
            self._set.add_range(int(slots[0]), int(slots[-1]) + 1)
            return
        self._parts.append(slots)
        self._rows += len(slots)
        if self._rows > PENDING_ROWS_MAX or len(self._parts) > PENDING_PARTS_MAX:
            self._fold()

    def meets(self, slots: BitMap) -> bool:
        """Return whether this set intersects ``slots``."""
        if not slots:
            return False
        self._fold()
        return self._set.intersect(slots)

    def among(self, slots: BitMap) -> BitMap:
        """Return the intersection with ``slots``."""
        return self._set & slots if self.meets(slots) else BitMap()

    def _fold(self) -> None:
        if self._parts:
            self._set.update(bitmap_of(np.concatenate(self._parts)))
            self._parts, self._rows = [], 0


class ReadSet:
    """The reads of one transaction. It may include its own new elements, which validation ignores."""

    def __init__(self) -> None:
        self.properties: defaultdict[tuple[Element, str], SlotSet] = defaultdict(SlotSet)
        self.elements: defaultdict[Element, BitMap] = defaultdict(BitMap)
        """Elements whose entire property map was read."""
        self.seen: defaultdict[Element, BitMap] = defaultdict(BitMap)
        """Elements whose existence was checked."""
        self.absent: defaultdict[Element, set[int]] = defaultdict(set)
        """Ids that were looked up and not found."""
        self.labels: defaultdict[str, SlotSet] = defaultdict(SlotSet)
        """Maps each label to the nodes that were tested for it."""
        self.all_labels = BitMap()
        """Nodes whose entire label set was read."""
        self.scanned_labels: set[str] = set()
        self.scanned_types: set[str | None] = set()
        """Relationship types that were scanned. None stands for all types."""
        self.all_nodes = False
        self.expanded: defaultdict[tuple[str | None, bool], SlotSet] = defaultdict(SlotSet)
        """Expanded nodes, keyed by (type or None for any, outgoing)."""
        self.links: defaultdict[LinkShape, set[tuple[object, ...]]] = defaultdict(set)
        """The ``link_keys`` of the relationships that were looked up."""
        self._is_covered = False
        self.indexes: dict[Place, IndexReads] = {}
        self.facts: set[Fact] = set()
        self.names: set[Names] = set()
        self.schema_read = False

    @cached_property
    def linked(self) -> SlotSet:
        """The given nodes of the lookups in ``links``."""
        return SlotSet()

    # --- specific elements

    def property(self, element: Element, slots: IntArray, key: str) -> None:
        """Record a read of one property, even if it was null."""
        self.properties[element, key].add(slots)

    def whole(self, element: Element, slot: int) -> None:
        """Record a read of all properties of an element."""
        self.elements[element].add(slot)

    def all_properties(self, element: Element, slots: IntArray) -> None:
        """Record a read of the existence and all properties of these elements."""
        self.existence(element, slots)
        self.elements[element] |= bitmap_of(slots)

    def existence(self, element: Element, slots: IntArray) -> None:
        """Record that the existence of these elements was checked."""
        self.seen[element] |= bitmap_of(slots)

    def missing(self, element: Element, ids: IntArray) -> None:
        """Record that these ids were not found."""
        self.absent[element].update(ids.tolist())

    def label(self, slots: IntArray, label: str) -> None:
        """Record a label test on these nodes."""
        self.labels[label].add(slots)

    def labels_of(self, slot: int) -> None:
        """Record a read of all labels of a node."""
        self.all_labels.add(slot)

    def label_sets(self, slots: IntArray) -> None:
        """Record a read of all labels of these nodes."""
        self.all_labels |= bitmap_of(slots)

    # --- scans and expansions

    def node_scan(self) -> None:
        """Record a scan of all nodes."""
        self.all_nodes = True

    def label_scan(self, label: str) -> None:
        """Record a scan of the nodes with a label."""
        self.scanned_labels.add(label)

    def relationship_scan(self, types: Sequence[str] | None) -> None:
        """Record a scan of the relationships of these types (None means any)."""
        self.scanned_types.update((None,) if types is None else types)

    def expansion(self, sources: IntArray, types: Sequence[str] | None, direction: Direction) -> None:
        """Record an expansion from these nodes over these types (None means any)."""
        for nodes in self.expansion_sets(types, direction):
            nodes.add(sources)

    def expansion_sets(self, types: Sequence[str] | None, direction: Direction) -> list[SlotSet]:
        """Return the sets in which the nodes of such an expansion must be recorded."""
        found: list[SlotSet] = []
        if self._is_covered:
            return found
        for type in (None,) if types is None else types:
            for outgoing in (True, False):
                if direction is not (Direction.IN if outgoing else Direction.OUT):
                    found.append(self.expanded[type, outgoing])
        return found

    def link_lookup(
        self, shape: LinkShape, near: IntArray, far: IntArray | None, values: Sequence[Column] = ()
    ) -> None:
        """Record a lookup of the relationships from each ``near`` node that have its row's far end and values.

        It covers their creation and deletion. Reads of the properties of existing elements are recorded as usual.
        """
        if self._is_covered:
            return
        keys = self.links[shape]
        if len(keys) + len(near) > LINK_KEYS_MAX:
            self.expansion(near, shape.types or None, shape.direction)
            return
        keys.update(link_keys(near, far, values))
        self.linked.add(near)
        if far is not None:
            self.linked.add(far)

    @contextmanager
    def covered(self) -> Generator[None]:
        """Record no expansions in a block whose result depends only on what ``link_lookup`` has recorded."""
        previous, self._is_covered = self._is_covered, True
        try:
            yield
        finally:
            self._is_covered = previous

    # --- indexes

    def index_keys(self, definition: IndexDefinition, keys: Sequence[Value]) -> None:
        """Record equality lookups. For a composite index, each key is a list of values."""
        reads = self._index(definition)
        for value in keys:
            try:
                key = index_key(value if len(definition.keys) > 1 else (value,))
                if key is not None:
                    reads.keys.add(key)
            except TypeError:
                continue  # an unstorable value can never appear in the index

    def index_test(self, definition: IndexDefinition, test: Test) -> None:
        """Record a predicate lookup, such as a range or prefix."""
        reads = self._index(definition)
        if len(reads.tests) < TESTS_MAX:
            reads.tests.append(test)
        else:
            reads.everything = True

    def index_nulls(self, definition: IndexDefinition) -> None:
        """Record a lookup of the elements that have the index's label or type, but not its key."""
        self._index(definition).nulls = True

    def index_scan(self, definition: IndexDefinition) -> None:
        """Record a dependency on the whole index, as a ranked search has."""
        self._index(definition).everything = True

    def _index(self, definition: IndexDefinition) -> IndexReads:
        return self.indexes.setdefault((definition.element, definition.labels, definition.keys), IndexReads())

    # --- facts, names and schema

    def fact(self, fact: Fact) -> None:
        """Record that a plan skipped checks because ``fact`` held."""
        # Types only let a plan reorder or skip work within its snapshot, and each value that it uses is recorded when
        # it is read. The other facts stand in for reads that the plan leaves out.
        if not isinstance(fact, HasTypes):
            self.facts.add(fact)

    def names_of(self, what: Names) -> None:
        """Record a read of the list of labels, relationship types or property keys."""
        self.names.add(what)

    def schema(self) -> None:
        """Record a read of the index definitions."""
        self.schema_read = True


def index_key(values: Sequence[Value]) -> Any:
    """Return a hashable key shared by equal values, or None if a value is not equal to itself (null, NaN).

    >>> index_key([1]) == index_key([1.0]), index_key([None])
    (True, None)
    """
    if not all(map(is_equal_to_itself, values)):
        return None
    return equivalence_key(values[0]) if len(values) == 1 else tuple(map(equivalence_key, values))
