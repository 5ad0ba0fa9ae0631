"""The interfaces through which queries read and write the graph.

A ``GraphView`` is one consistent state: either a ``Snapshot`` of committed data at a log position, or a transaction's
``Overlay``, which adds its uncommitted changes. Methods work on batches of *slots*, the dense internal numbers of nodes
and relationships. Labels, types and keys are strings, and unknown names match nothing. ``GraphWriter`` is the only way
to modify a graph; its changes become one changeset at commit.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import AbstractContextManager
from enum import Enum, IntEnum
from typing import TYPE_CHECKING, Any, Final, Literal, Protocol, TypeAlias, TypeVar
from zlib import crc32

import numpy as np
from msgspec import Struct
from numpy.typing import NDArray
from pyroaring import BitMap

from memoradb.core.columnar.columns import BoolArray, Column, FloatArray, IntArray
from memoradb.core.columnar.name_sets import NameSets
from memoradb.core.counters import Counters as Counters
from memoradb.core.encoding.codec import digest
from memoradb.core.encoding.serde import encode
from memoradb.core.numeric.arrays import distinct, run_starts
from memoradb.core.origin import Origin
from memoradb.core.spaces import Spaces
from memoradb.core.values import Element as Element
from memoradb.core.values import Value

from .distributions import DegreeSummary, ValueSummary

if TYPE_CHECKING:
    from .erasure.receipts import Erasure
    from .index.condition import Condition
    from .index.interval import Interval
    from .text.reader import TextReader

Number = TypeVar("Number", np.int64, np.float64)
"""The numeric types that ``neighbour_sums`` supports."""

ERASURES: Final = "erasures"
"""The note with the number of the latest erasure; see ``erasure.receipts``."""
EXPUNGED: Final = "expunged"
"""The note with the number of expunged nodes; see ``storage.expunged``."""


class Erased(Struct, frozen=True):
    """The ids of erased elements."""

    nodes: frozenset[int]
    relationships: frozenset[int]


class Direction(IntEnum):
    """The direction in which a relationship is traversed from the source node."""

    OUT = 0
    IN = 1
    BOTH = 2

    @property
    def reversed(self) -> Direction:
        """The opposite direction."""
        return (Direction.IN, Direction.OUT, Direction.BOTH)[self]


class IndexKind(Enum):
    """The kinds of index, by their names in SHOW INDEXES."""

    RANGE = "RANGE"
    UNIQUE = "UNIQUE"  # the range index that enforces a uniqueness constraint
    KEY = "KEY"  # the range index that enforces a key constraint: unique and non-null
    TEXT = "TEXT"
    POINT = "POINT"
    FULLTEXT = "FULLTEXT"
    VECTOR = "VECTOR"
    LOOKUP = "LOOKUP"  # label and type look-ups, which need no structure of their own
    EXISTENCE = "EXISTENCE"  # a constraint without an index: the property must exist
    TYPE = "TYPE"  # a constraint without an index: the property, if set, must have a given type

    def __init__(self, name: str) -> None:
        self.is_constraint = name in ("UNIQUE", "KEY", "EXISTENCE", "TYPE")
        """Whether this kind constrains the data."""
        self.is_index = name not in ("EXISTENCE", "TYPE")
        """Whether this kind supports lookups and appears in SHOW INDEXES."""
        self.is_ordered = name in ("RANGE", "UNIQUE", "KEY")
        """Whether this kind is, or is backed by, a range index."""
        self.is_unique = name in ("UNIQUE", "KEY")
        """Whether this kind enforces uniqueness."""


class IndexState(Struct, frozen=True):
    """The build status of an index: ``POPULATING``, ``ONLINE`` or ``FAILED``.

    Only online indexes can be queried. ``percent`` is the build progress, and ``failure`` the error of a failed build.
    """

    name: str = "ONLINE"
    percent: float = 100.0
    failure: str = ""

    @property
    def is_online(self) -> bool:
        """Whether the index can be queried."""
        return self.name == "ONLINE"


ONLINE = IndexState()


class IndexDefinition(Struct, frozen=True):
    """The declaration of an index or constraint. For relationships, ``labels`` holds their types.

    RANGE, UNIQUE and KEY take one label and one or more keys. TEXT, POINT, VECTOR, EXISTENCE and TYPE take one of each,
    FULLTEXT one or more of each, and LOOKUP none.

    The ``options`` of VECTOR are ``dimensions`` (int), ``similarity`` (``cosine`` | ``euclidean``), ``m`` and
    ``ef_construction``. FULLTEXT has those of ``text.settings``. TYPE has ``type``, in the syntax of
    ``core.scalars.property_type``.
    """

    name: str
    kind: IndexKind
    element: Element
    labels: tuple[str, ...]
    keys: tuple[str, ...]
    options: tuple[tuple[str, Value], ...] = ()

    def __hash__(self) -> int:
        return crc32(self.name.encode())  # options may hold lists and maps

    @property
    def is_provisional(self) -> bool:
        """Whether the database made this index unasked, so that a new one with its name or place replaces it."""
        return ("provisional", True) in self.options

    @property
    def fields(self) -> tuple[str, ...]:
        """The keys that are searched. In ``keys`` they are followed by the ``grouping_keys``."""
        return self.keys[: len(self.keys) - len(grouping_keys(dict(self.options)))]


def grouping_keys(options: Mapping[str, Value]) -> tuple[str, ...]:
    """Return the properties that a full-text index keeps without searching them."""
    return *([options["partition"]] if "partition" in options else ()), *options.get("stored", ())


def definition_to_value(definition: IndexDefinition) -> Value:
    """Convert an index definition to a plain value for the log and checkpoints."""
    return [
        definition.name,
        definition.kind.value,
        definition.element.value,
        list(definition.labels),
        list(definition.keys),
        dict(definition.options),
    ]


def schema_number(definitions: Iterable[IndexDefinition]) -> int:
    """Hash a past or uncommitted schema into a ``schema_version``. It is negative, unlike the store's."""
    own = sorted(definitions, key=lambda definition: definition.name)
    return ~int.from_bytes(digest(encode([definition_to_value(definition) for definition in own]))[:8], "big")


def definition_from_value(value: Value) -> IndexDefinition:
    """Rebuild an index definition from the output of ``definition_to_value``."""
    name, kind, element, labels, keys, options = value
    return IndexDefinition(
        name, IndexKind(kind), Element(element), tuple(labels), tuple(keys), tuple(sorted(options.items()))
    )


class Neighbours(Struct, frozen=True):
    """An expansion: row ``source_position[i]`` of the input reaches ``node[i]`` by ``relationship[i]``.

    Non-decreasing in ``source_position``; within one source in relationship-slot order.
    """

    source_position: IntArray
    node: IntArray
    relationship: IntArray


class NeighbourSet(Struct, frozen=True):
    """The neighbours that ``expand`` yields for one node, as a multiset. Readers share it: do not modify its parts."""

    nodes: BitMap
    repeated: IntArray
    """The neighbours that several relationships lead to, ascending."""
    counts: IntArray
    """The number of relationships to each of ``repeated``."""

    @property
    def degree(self) -> int:
        """The number of relationships."""
        return len(self.nodes) + int(self.counts.sum()) - len(self.counts)


Hops: TypeAlias = tuple[list[int], list[int]]
"""The neighbours of one node, and the relationships that lead to them, in ``expand`` order."""

HopReader: TypeAlias = Callable[[int, int], Hops | None]
"""Takes a node and a number, and returns its hops, or None if it may have more than that number."""

LinkReader: TypeAlias = Callable[[int, int, int], list[int] | None]
"""Takes two nodes and a number, and returns the ascending relationships between them, or None if both have more."""


class NeverNull(Struct, frozen=True):
    """Every node with ``label`` has property ``key``."""

    label: str
    key: str


class EndsLabelled(Struct, frozen=True):
    """Every relationship of ``type`` ends (``outgoing``) or starts at a node with ``label``."""

    type: str
    outgoing: bool
    label: str


class LoopFree(Struct, frozen=True):
    """No relationship of ``type`` starts and ends at one node. None stands for all types."""

    type: str | None


LISTED_TYPES_MAX: Final = 32
"""The most relationship types that the optimizer treats one by one, where a pattern does not name them."""


class OnlyTypes(Struct, frozen=True):
    """Every relationship has one of ``types``."""

    types: tuple[str, ...]


class HasTypes(Struct, frozen=True):
    """Every value of property ``key`` has one of ``classes``, whatever the label or type of its element.

    With ``dimensions``, each is also a vector or a list of that many finite numbers, which are not all zero.
    """

    element: Element
    key: str
    classes: frozenset[type]
    dimensions: int | None = None


Fact: TypeAlias = NeverNull | HasTypes | EndsLabelled | LoopFree | OnlyTypes
"""An invariant of the data that lets a plan skip checks. ``store.facts`` evaluates it."""


def part_of(neighbours: Neighbours, first: int, stop: int) -> Neighbours:
    """Slice each source's relationships to ``[first:stop]``. Reference implementation of ``expand_part``."""
    positions = neighbours.source_position
    starts = run_starts(positions)
    number = np.arange(len(positions)) - np.repeat(starts, np.diff(starts, append=len(positions)))
    kept = np.flatnonzero((number >= first) & (number < stop))
    return Neighbours(positions.take(kept), neighbours.node.take(kept), neighbours.relationship.take(kept))


def sums_of[Number: (np.int64, np.float64)](
    neighbours: Neighbours, values: NDArray[Number], count: int
) -> NDArray[Number]:
    """Sum ``values`` over the neighbours of ``count`` sources. Reference version of ``neighbour_sums``.

    Neighbours beyond the end of ``values`` add nothing: they are deleted nodes that relationships still refer to.
    """
    sums = np.zeros(count, values.dtype)
    known = np.flatnonzero(neighbours.node < len(values))
    np.add.at(sums, neighbours.source_position.take(known), values.take(neighbours.node.take(known)))
    return sums


class Scored(Struct, frozen=True):
    """Search hits, best first: element slots and scores."""

    slots: IntArray
    scores: FloatArray


class VectorHits(Scored, frozen=True):
    """The hits of a vector search."""

    ways: set[str]
    """The ways in which parts of the index were searched; see ``vector.ways``."""


class TextQuery(Struct, frozen=True):
    """A full-text query. A string stands for one with the defaults."""

    text: str
    mode: Literal["auto", "plain", "syntax"] = "auto"
    """Whether operators are read; see ``text.query_syntax``."""
    partition: tuple[Value] | None = None
    """The value of the only partition to search; ``(None,)`` is that of elements without one. Scores do not change."""
    explained: bool = False
    """Whether the hits need their ``parts`` and ``passages``."""
    without_stop_words: bool = False
    """Whether bare optional words that are stop words neither match nor score, even if the index holds them."""


class TextHits(Scored, frozen=True):
    """Full-text hits. The further fields have an item per hit if the query is ``explained``."""

    parts: Sequence[dict[str, float]] = ()
    """What each term or phrase adds to the score."""
    passages: Sequence[tuple[str, int, int] | None] = ()
    """Property key, start and stop of the best passage; None if the index has no passages."""


class TextTerm(Struct, frozen=True):
    """A term of a full-text index."""

    term: str
    documents: int
    """The number of elements, or passages, that contain it."""
    occurrences: int


class RangeBound(Struct, frozen=True):
    """One end of a range look-up."""

    value: Value
    inclusive: bool


class Follows(Struct, frozen=True):
    """A traversal step: relationship types (empty means any) and a direction."""

    types: tuple[str, ...]
    direction: Direction

    @staticmethod
    def of(type: str | None, direction: Direction) -> Follows:
        """Create a step over one type, or any type if ``type`` is None."""
        return Follows(() if type is None else (type,), direction)


class Statistics(Protocol):
    """Optimizer statistics for one state of the graph. Unknown names match nothing.

    Counts are exact, except that ``relationships_between`` samples large inputs. ``DegreeSummary`` and ``ValueSummary``
    have an ``exact`` flag and may describe a slightly older state.
    """

    def labels(self) -> Sequence[str]:
        """Return the labels in use, sorted."""
        ...

    def nodes(self) -> int:
        """Count the live nodes."""
        ...

    def nodes_with_label(self, label: str) -> int:
        """Count the live nodes that have the label."""
        ...

    def nodes_with_labels(self, labels: Sequence[str]) -> int:
        """Count the live nodes that have all the labels."""
        ...

    def relationships(self, type: str | None = None) -> int:
        """Count the live relationships, optionally of one type."""
        ...

    def relationships_between(self, source: str | None, type: str | None, target: str | None) -> int:
        """Count the matches of (:source)-[:type]->(:target). None matches anything."""
        ...

    def degrees(self, label: str | None, type: str | None, direction: Direction) -> DegreeSummary:
        """Return the degree distribution for a node label and relationship type. None matches anything."""
        ...

    def degree_after(self, labels: Sequence[str], before: Follows, then: Follows) -> float:
        """Return the mean ``then`` degree of nodes with ``labels``, weighted by their ``before`` degree.

        Both directions are relative to the node. A traversal reaches high-degree nodes more often, so for equal steps
        this is E[d²] / E[d]. The plain mean E[d] would hide hubs.
        """
        ...

    def values(
        self, label: str | None, key: str, element: Element = Element.NODE, met_by: Follows | None = None
    ) -> ValueSummary:
        """Return a property's distribution over a node label or relationship type (None means all).

        With ``met_by``, each node is weighted by its degree for that step (one type, direction relative to the node).
        """
        ...

    def has_loops(self, type: str) -> bool:
        """Return whether the relationship type has a self-loop."""
        ...

    def has_parallels(self, type: str) -> bool | None:
        """Return whether the type has parallel relationships. The first call scans all of them."""
        ...

    def generation(self) -> int:
        """Return a counter that increases when the data has changed enough to replan queries."""
        ...


class GraphView(Protocol):
    """One consistent state of the graph."""

    is_writable: bool
    """Whether this view is a ``GraphWriter``. If not, it is immutable, and readers may cache what they read."""

    @property
    def spaces(self) -> Spaces | None:
        """The spaces that a guarded view shows, or None if it shows all. What is cached must be keyed by it."""
        ...

    @property
    def schema_version(self) -> int:
        """Changes whenever an index is created or dropped, which invalidates cached plans."""
        ...

    @property
    def generation(self) -> int:
        """The value of ``statistics.generation()``, without building the statistics."""
        ...

    @property
    def statistics(self) -> Statistics:
        """Statistics of the committed data. They affect only plans, so they are not tracked as reads."""
        ...

    def measured(self) -> Statistics:
        """Return statistics that include uncommitted changes. Their reads are tracked like any other."""
        ...

    # --- names
    def labels(self) -> Sequence[str]:
        """Return the labels in use, sorted."""
        ...

    def relationship_types(self) -> Sequence[str]:
        """Return all relationship types ever used, sorted."""
        ...

    def property_keys(self) -> Sequence[str]:
        """Return all property keys ever used, sorted."""
        ...

    # --- nodes
    def node_count(self) -> int: ...

    @property
    def nodes_top(self) -> int:
        """Number of node slots, including deleted nodes: the length of an array indexed by slot."""
        ...

    def nodes(self) -> BitMap:
        """Return the slots of all nodes. Do not modify the result."""
        ...

    def nodes_with_label(self, label: str) -> BitMap:
        """Return the slots of the nodes with the label. Do not modify the result."""
        ...

    def has_label(self, slots: IntArray, label: str) -> BoolArray:
        """Return a mask of the nodes that have the label."""
        ...

    def node_labels(self, slot: int) -> tuple[str, ...]:
        """Return a node's labels, in order of their first use in the graph."""
        ...

    def node_is_live(self, slot: int) -> bool:
        """Return whether the node exists and is not deleted in this view."""
        ...

    # --- relationships
    def relationship_count(self) -> int: ...

    def relationships(self, types: Sequence[str] | None = None) -> IntArray:
        """Return the sorted slots of all relationships of these types (None means any)."""
        ...

    def relationship_type(self, slots: IntArray) -> list[str]:
        """Return the type of each relationship."""
        ...

    def coded_types(self, slots: IntArray) -> tuple[NDArray[Any], Sequence[str]]:
        """Return the type of each relationship as an index into a list of names, which may repeat a name."""
        ...

    def endpoints(self, slots: IntArray) -> tuple[IntArray, IntArray]:
        """Return the start and end node slots of each relationship."""
        ...

    def relationship_is_live(self, slot: int) -> bool:
        """Return whether the relationship exists and is not deleted in this view."""
        ...

    # --- adjacency
    def expand(self, sources: IntArray, types: Sequence[str] | None, direction: Direction) -> Neighbours:
        """Return each source's relationships of ``types`` (None means any). BOTH yields a self-loop once."""
        ...

    def far_ends(self, sources: IntArray, types: Sequence[str] | None, direction: Direction) -> IntArray:
        """Return only the neighbour slots, unordered and with duplicates, to advance a search frontier."""
        ...

    def expand_part(
        self, sources: IntArray, types: Sequence[str] | None, direction: Direction, first: int, stop: int
    ) -> Neighbours:
        """Return the slice ``[first:stop]`` of each source's relationships, in ``expand`` order."""
        ...

    def degrees(self, sources: IntArray, types: Sequence[str] | None, direction: Direction) -> IntArray:
        """Count the relationships that ``expand`` would yield for each source."""
        ...

    def loop_candidates(self, sources: IntArray, types: Sequence[str] | None) -> IntArray:
        """Return the ascending positions of the sources that may have a self-loop. It may include others too."""
        ...

    def degree_max(self, types: Sequence[str] | None, direction: Direction) -> int | None:
        """Return an upper bound on node degree, or None if not cheap. Use it only to pick an algorithm."""
        ...

    def neighbours(self, slot: int, types: Sequence[str] | None, direction: Direction) -> BitMap:
        """Return the ``nodes`` of ``neighbour_set``. Do not modify the result."""
        ...

    def neighbour_set(self, slot: int, types: Sequence[str] | None, direction: Direction) -> NeighbourSet:
        """Return a node's neighbours. Those of a hub are cached, and updated at the cost of the changes since."""
        ...

    def neighbour_set_work(self, slot: int, types: Sequence[str] | None, direction: Direction, forgone: int = 0) -> int:
        """Estimate how many relationships ``neighbour_set`` would read now. Use it only to pick an algorithm.

        ``forgone`` reports that going without the set has cost the caller as much as reading that many. If the set can
        be cached, these reports add up and are subtracted, so that a hub in frequent use gets its set.
        """
        ...

    def neighbour_sums(
        self, sources: IntArray, values: NDArray[Number], types: Sequence[str] | None, direction: Direction
    ) -> NDArray[Number]:
        """Sum ``values``, indexed by node slot, over the neighbours that ``expand`` yields for each source.

        Integer sums wrap at 64 bits, so callers must check the range first.
        """
        ...

    def fact(self, fact: Fact) -> bool:
        """Return whether ``fact`` holds in this view. May return False if checking would be expensive."""
        ...

    # --- properties
    def property(self, element: Element, slots: IntArray, key: str) -> Column:
        """Read one property of each element, null if missing. Deleted elements raise EntityNotFound."""
        ...

    def item(self, element: Element, slot: int, key: str) -> Value:
        """Read one property of a single element."""
        ...

    def all_properties(self, element: Element, slots: IntArray) -> dict[str, Column]:
        """Return a column for every key that any of the elements has, in order of first use in the graph."""
        ...

    def property_maps(self, element: Element, slots: IntArray) -> list[dict[str, Value]]:
        """Return the properties of each element. Deleted ones raise EntityNotFound."""
        ...

    def key_sets(self, element: Element, slots: IntArray) -> NameSets:
        """Return the property keys of each element. Deleted ones raise EntityNotFound."""
        ...

    def labels_of(self, slots: IntArray) -> NameSets:
        """Return the labels of each node. Deleted ones raise EntityNotFound."""
        ...

    def properties(self, element: Element, slot: int) -> dict[str, Value]:
        """Return all properties of one element, with keys in order of first use in the graph."""
        ...

    # --- scalar readers, for compiled statements. They hold the store's arrays, so none may outlive its statement.

    def item_list(self, element: Element, slots: list[int], key: str) -> list[Value]:
        """Return ``item`` for each of a few slots."""
        ...

    def property_reader(self, element: Element, key: str) -> Callable[[int], Value]:
        """Return a quicker form of ``item``, for reading one property of several elements."""
        ...

    def label_reader(self, label: str) -> Callable[[int], bool]:
        """Return the form of ``has_label`` for single nodes."""
        ...

    def hop_reader(self, types: Sequence[str] | None, direction: Direction) -> HopReader:
        """Return the form of ``expand`` for single nodes."""
        ...

    def link_reader(self, types: Sequence[str] | None, direction: Direction) -> LinkReader:
        """Return a lookup of the relationships between two nodes. A transaction depends only on those pairs."""
        ...

    def relationship_at(self, slot: int) -> tuple[str, int, int]:
        """Return the type, the start node and the end node of one relationship."""
        ...

    def id_of(self, element: Element, slot: int) -> int:
        """Return ``ids`` for a single slot."""
        ...

    # --- identity
    def ids(self, element: Element, slots: IntArray) -> IntArray:
        """Map slots to ids."""
        ...

    def slot_of_id(self, element: Element, identity: int) -> int:
        """Return ``slots_of_ids`` for a single id, without arrays where possible."""
        ...

    def slots_of_ids(self, element: Element, ids: IntArray) -> IntArray:
        """Map ids to slots, with -1 for ids that are unknown or deleted in this view."""
        ...

    def element_id(self, element: Element, slot: int) -> str:
        """Return the element id, ``"<kind>:<graph uuid>:<id>"``."""
        ...

    # --- indexes
    def indexes(self) -> Sequence[IndexDefinition]:
        """Return all index and constraint definitions, sorted by name."""
        ...

    def index_seek(self, name: str, values: Sequence[Value]) -> tuple[IntArray, IntArray]:
        """Look up values in a RANGE or UNIQUE index. Return sorted (position in ``values``, slot) pairs.

        ``1`` matches ``1.0``; null and NaN match nothing.
        """
        ...

    def index_seek_rows(self, name: str, columns: Sequence[Sequence[Value]]) -> tuple[IntArray, IntArray]:
        """Like ``index_seek``, for a composite index: ``columns`` has the values of its leading keys."""
        ...

    def index_find(self, name: str, value: Value) -> Sequence[int]:
        """Look up a single value like ``index_seek``. Do not modify the result."""
        ...

    def index_range(self, name: str, low: RangeBound | None, high: RangeBound | None) -> IntArray:
        """Return the sorted slots whose value is comparable with the bounds and lies between them."""
        ...

    def index_prefix(self, name: str, prefix: str) -> IntArray:
        """Return the sorted slots whose string value starts with ``prefix``."""
        ...

    def index_holders(self, name: str, values: Sequence[Value]) -> BitMap:
        """Return the elements whose values in a range index are equivalent to ``values``, without listing them.

        NaN matches NaN. Null is allowed for an index on one key, and matches the covered elements that lack the key.
        """
        ...

    def index_value_after(self, name: str, interval: Interval, descending: bool, count: int) -> Value:
        """Return a value in ``interval`` after about ``count`` entries of a range index on one key, or None.

        It only tells a scan how far to read next. It may belong to no element of this view, so never show it.
        """
        ...

    def index_search(self, name: str, condition: Condition) -> IntArray:
        """Return the sorted slots that satisfy ``condition`` in a range, TEXT or POINT index."""
        ...

    def index_state(self, name: str) -> IndexState:
        """Return the build status of an index."""
        ...

    def index_size(self, name: str) -> tuple[int, int]:
        """Estimate the (element count, distinct value count) of a RANGE, UNIQUE or KEY index."""
        ...

    def vector_search(self, name: str, query: Sequence[float], k: int, candidates: BitMap | None = None) -> VectorHits:
        """Find the ``k`` most similar elements. Scores follow Neo4j: cosine (1+cos)/2, euclidean 1/(1+d^2)."""
        ...

    def vector_searches(
        self, name: str, queries: Sequence[Sequence[float]], k: int, candidates: BitMap | None, effort: float
    ) -> list[VectorHits]:
        """Run ``vector_search`` for several queries together, ``effort`` times as widely. Infinite effort is exact."""
        ...

    def text_search(
        self, name: str, query: str | TextQuery, k: int | None = None, candidates: BitMap | None = None
    ) -> TextHits:
        """Return BM25-ranked hits for a query in the Lucene-like syntax of ``text.query_syntax``."""
        ...

    def text_reader(self, name: str) -> TextReader:
        """Return a full-text index as this view sees it, for rankings beyond ``text_search``. Valid until a write."""
        ...

    def text_terms(self, name: str, slot: int | None = None) -> list[TextTerm]:
        """Return the sorted terms of a full-text index, or those of one element.

        For an element, ``occurrences`` counts within it and ``documents`` within its partition.
        """
        ...


class GraphWriter(GraphView, Protocol):
    """A writable view that reads its own writes."""

    def create_node(self, labels: Sequence[str], properties: Mapping[str, Value]) -> int:
        """Create a single node, omitting null properties, and return its slot."""
        ...

    def create_relationship(self, type: str, source: int, target: int, properties: Mapping[str, Value]) -> int:
        """Run ``create_relationships`` for a single one."""
        ...

    def create_nodes(self, count: int, labels: Sequence[str], properties: Mapping[str, Column]) -> IntArray:
        """Create nodes, omitting null properties, and return their provisional slots."""
        ...

    def create_relationships(
        self, type: str, sources: IntArray, targets: IntArray, properties: Mapping[str, Column]
    ) -> IntArray:
        """Create relationships and return their slots. Raises EntityNotFound if an endpoint is deleted."""
        ...

    def set_item(self, element: Element, slot: int, key: str, value: Value) -> None:
        """Run ``set_property`` for a single element."""
        ...

    def set_property(self, element: Element, slots: IntArray, key: str, values: Column) -> None:
        """Set a property; the last write wins and null removes it. Unstorable values raise TypeMismatch."""
        ...

    def replace_properties(self, element: Element, slot: int, properties: Mapping[str, Value]) -> None:
        """Replace all properties of an element, as ``SET n = map`` does."""
        ...

    def add_labels(self, slots: IntArray, labels: Sequence[str]) -> None: ...

    def remove_labels(self, slots: IntArray, labels: Sequence[str]) -> None: ...

    def delete_relationships(self, slots: IntArray) -> None:
        """Delete relationships, ignoring those already deleted."""
        ...

    def delete_nodes(self, slots: IntArray, detach: bool) -> None:
        """Delete nodes; idempotent. Without ``detach``, remaining relationships fail ``check_deletes``."""
        ...

    def check_deletes(self) -> None:
        """Raise DeleteConnectedNode if a deleted node still has relationships. Runs after each statement."""
        ...

    def create_index(self, definition: IndexDefinition, if_not_exists: bool = False) -> bool:
        """Create an index and return whether it is new. A duplicate name or definition raises SchemaError."""
        ...

    def drop_index(self, name: str, if_exists: bool = False) -> bool: ...

    def record_erasure(self, erasure: Erasure, reused: Erased | None = None) -> Erasure | None:
        """Record that deleted elements are erased, and all relationships that the nodes ever had.

        Return the numbered erasure, or None if all of them are erased already. See ``erasure.reused`` for ``reused``.
        """
        ...

    def expunge(self, nodes: IntArray) -> None:
        """Take the deleted nodes with these ids out of the history, with all relationships that they ever had."""
        ...

    def deleted_ids(self, element: Element, ids: IntArray) -> tuple[IntArray, IntArray]:
        """Return those of the ids that this transaction has deleted, and those that earlier ones have."""
        ...

    def principal(self) -> str | None:
        """Return the principal that the commit will record."""
        ...

    def put_note(self, name: str, note: Value) -> None:
        """Set a metadata entry that commits with the transaction. None deletes the entry."""
        ...

    def put_origin(self, origin: Origin) -> None:
        """Update the transaction's provenance. Fields that ``origin`` leaves unset keep their values."""
        ...

    def statement_counters(self, before: Counters | None = None) -> Counters:
        """Return a copy of the update counters, minus ``before`` if given."""
        ...

    def savepoint(self) -> object:
        """Create a savepoint for ``rollback_to``."""
        ...

    def rollback_to(self, mark: object) -> None:
        """Undo all changes made since the savepoint ``mark``."""
        ...

    def nested(self) -> AbstractContextManager[None]:
        """Return a context for a nested statement, whose changes are rolled back if it fails."""
        ...

    @property
    def counters(self) -> Counters: ...


class LinkShape(Struct, frozen=True):
    """What a lookup of relationships specifies, besides the *near* node that it starts from."""

    types: tuple[str, ...]
    """Empty for any type."""
    direction: Direction
    has_far: bool
    """Whether the node at the other end is given."""
    properties: tuple[tuple[Element, str], ...] = ()
    """The keys of the relationship and of the far node whose values are given."""


class LinkReads(Protocol):
    """The part of a transaction's ``ReadSet`` with which operators describe their lookups of relationships."""

    def link_lookup(
        self, shape: LinkShape, near: IntArray, far: IntArray | None, values: Sequence[Column] = ()
    ) -> None: ...

    def covered(self) -> AbstractContextManager[None]: ...


def has_type(view: GraphView, relationships: IntArray, types: Sequence[str]) -> BoolArray:
    """Return a mask of the relationships that have one of ``types``."""
    codes, names = view.coded_types(relationships)
    is_wanted = np.zeros(len(names), np.bool_)
    for code in distinct(codes.take(run_starts(codes))).tolist():
        is_wanted[code] = names[code] in types
    return is_wanted.take(codes)


def reads_of(view: GraphView) -> LinkReads | None:
    """Return the read set of a view that records its reads; see ``Recorder.reads``."""
    return getattr(view, "reads", None)
