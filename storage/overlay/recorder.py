"""The view of an explicit serializable transaction: an overlay wrapper that records reads in a ``ReadSet``.

Immutable data (ids, relationship types and endpoints) and optimizer statistics are not recorded. Writes go straight to
the overlay. Their internal reads need no record, because written elements are validated anyway. A write that can fail
or be a no-op does record the data that decides its outcome.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from functools import cached_property
from operator import attrgetter
from typing import TYPE_CHECKING, Any, Final

import numpy as np
from numpy.typing import NDArray
from pyroaring import BitMap

from memoradb.core.columnar.columns import BoolArray, Column, IntArray
from memoradb.core.columnar.name_sets import NameSets
from memoradb.core.errors import ConstraintError
from memoradb.core.semantics import equivalence_key, is_equal_to_itself
from memoradb.core.spaces import Spaces
from memoradb.core.values import Value

from ..index.composite_index import key_of, sought_keys
from ..index.condition import Condition, between
from ..store.constraints import check_view
from ..store.search_indexes import TextSearches, VectorSearches, similarity
from ..store.statistics import ViewStatistics
from ..view import (
    Counters,
    Direction,
    Element,
    Fact,
    HopReader,
    Hops,
    IndexDefinition,
    LinkReader,
    LinkShape,
    Neighbours,
    NeighbourSet,
    Number,
    RangeBound,
    Statistics,
    VectorHits,
)
from .overlay import Overlay
from .read_set import ReadSet, SlotSet

if TYPE_CHECKING:
    from ..text.reader import TextReader


SCORE_MARGIN: Final = 1e-6
"""Tolerance for rounding: a vector's score varies slightly with the batch in which it is computed."""


def _forwarded(name: str) -> Any:
    """Return a property for a method of the overlay. It costs no Python call, and nothing when a transaction begins."""
    return property(attrgetter(f"_overlay.{name}"))


class Recorder(TextSearches, VectorSearches):
    """A ``GraphWriter`` that forwards to an overlay and records each read."""

    is_writable = True

    def __init__(self, overlay: Overlay, reads: ReadSet) -> None:
        self._overlay = overlay
        self._reads = reads
        self._definition = overlay.index_definition  # if it finds none, the overlay's search raises the error

    # Writes, immutable data and planner hints need no recording.
    create_node = _forwarded("create_node")
    create_nodes = _forwarded("create_nodes")
    create_relationships = _forwarded("create_relationships")
    create_relationship = _forwarded("create_relationship")
    set_item = _forwarded("set_item")
    set_property = _forwarded("set_property")
    add_labels = _forwarded("add_labels")
    remove_labels = _forwarded("remove_labels")
    delete_relationships = _forwarded("delete_relationships")
    check_deletes = _forwarded("check_deletes")
    put_note = _forwarded("put_note")
    record_erasure = _forwarded("record_erasure")
    expunge = _forwarded("expunge")
    deleted_ids = _forwarded("deleted_ids")
    principal = _forwarded("principal")
    put_origin = _forwarded("put_origin")
    statement_counters = _forwarded("statement_counters")
    savepoint = _forwarded("savepoint")
    rollback_to = _forwarded("rollback_to")
    nested = _forwarded("nested")
    relationship_type = _forwarded("relationship_type")
    coded_types = _forwarded("coded_types")
    endpoints = _forwarded("endpoints")
    relationship_at = _forwarded("relationship_at")
    ids = _forwarded("ids")
    id_of = _forwarded("id_of")
    element_id = _forwarded("element_id")
    index_state = _forwarded("index_state")
    index_value_after = _forwarded("index_value_after")
    index_size = _forwarded("index_size")

    @property
    def overlay(self) -> Overlay:
        """The wrapped overlay. Callers that read it directly must record their dependencies another way."""
        return self._overlay

    @property
    def reads(self) -> ReadSet:
        """The read set, for operators that can describe their reads more narrowly than their calls do."""
        return self._reads

    @property
    def counters(self) -> Counters:
        return self._overlay.counters

    @property
    def schema_version(self) -> int:
        return self._overlay.schema_version

    @property
    def spaces(self) -> Spaces | None:
        return self._overlay.spaces

    @property
    def generation(self) -> int:
        return self._overlay.generation

    @property
    def statistics(self) -> Statistics:
        return self._overlay.statistics

    def measured(self) -> Statistics:
        return ViewStatistics(self)

    # --- writes that can fail or be no-ops

    def delete_nodes(self, slots: IntArray, detach: bool) -> None:
        self._reads.expansion(slots, None, Direction.BOTH)  # whether the delete fails depends on the relationships
        self._overlay.delete_nodes(slots, detach)

    def replace_properties(self, element: Element, slot: int, properties: Mapping[str, Value]) -> None:
        self._reads.whole(element, slot)  # the keys to remove depend on the current properties
        self._overlay.replace_properties(element, slot, properties)

    def create_index(self, definition: IndexDefinition, if_not_exists: bool = False) -> bool:
        is_created = False
        try:
            is_created = self._overlay.create_index(definition, if_not_exists)
        except ConstraintError:
            with suppress(ConstraintError):
                check_view(self, definition)  # the error reveals data, so repeat the check with recording
            raise
        finally:
            if not is_created:  # the commit compares a new index with those that were created meanwhile
                self._reads.schema()
        return is_created

    def drop_index(self, name: str, if_exists: bool = False) -> bool:
        self._reads.schema()
        return self._overlay.drop_index(name, if_exists)

    # --- names

    def labels(self) -> Sequence[str]:
        self._reads.names_of("labels")
        return self._overlay.labels()

    def relationship_types(self) -> Sequence[str]:
        self._reads.names_of("relationship_types")
        return self._overlay.relationship_types()

    def property_keys(self) -> Sequence[str]:
        self._reads.names_of("property_keys")
        return self._overlay.property_keys()

    # --- nodes

    @property
    def nodes_top(self) -> int:
        return self._overlay.nodes_top

    def node_count(self) -> int:
        self._reads.node_scan()
        return self._overlay.node_count()

    def nodes(self) -> BitMap:
        self._reads.node_scan()
        return self._overlay.nodes()

    def nodes_with_label(self, label: str) -> BitMap:
        self._reads.label_scan(label)
        return self._overlay.nodes_with_label(label)

    def has_label(self, slots: IntArray, label: str) -> BoolArray:
        self._reads.label(slots, label)
        return self._overlay.has_label(slots, label)

    def node_labels(self, slot: int) -> tuple[str, ...]:
        self._reads.labels_of(slot)
        return self._overlay.node_labels(slot)

    def node_is_live(self, slot: int) -> bool:
        self._reads.existence(Element.NODE, np.array([slot], np.int64))
        return self._overlay.node_is_live(slot)

    # --- relationships

    def relationship_count(self) -> int:
        self._reads.relationship_scan(None)
        return self._overlay.relationship_count()

    def relationships(self, types: Sequence[str] | None = None) -> IntArray:
        self._reads.relationship_scan(types)
        return self._overlay.relationships(types)

    def relationship_is_live(self, slot: int) -> bool:
        self._reads.existence(Element.RELATIONSHIP, np.array([slot], np.int64))
        return self._overlay.relationship_is_live(slot)

    # --- adjacency

    def expand(self, sources: IntArray, types: Sequence[str] | None, direction: Direction) -> Neighbours:
        self._reads.expansion(sources, types, direction)
        return self._overlay.expand(sources, types, direction)

    def far_ends(self, sources: IntArray, types: Sequence[str] | None, direction: Direction) -> IntArray:
        self._reads.expansion(sources, types, direction)
        return self._overlay.far_ends(sources, types, direction)

    def expand_part(
        self, sources: IntArray, types: Sequence[str] | None, direction: Direction, first: int, stop: int
    ) -> Neighbours:
        self._reads.expansion(sources, types, direction)
        return self._overlay.expand_part(sources, types, direction, first, stop)

    def degrees(self, sources: IntArray, types: Sequence[str] | None, direction: Direction) -> IntArray:
        self._reads.expansion(sources, types, direction)
        return self._overlay.degrees(sources, types, direction)

    def loop_candidates(self, sources: IntArray, types: Sequence[str] | None) -> IntArray:
        return self._overlay.loop_candidates(sources, types)  # the caller reads the sources' relationships anyway

    def degree_max(self, types: Sequence[str] | None, direction: Direction) -> int | None:
        return self._overlay.degree_max(types, direction)  # does not affect results

    def neighbours(self, slot: int, types: Sequence[str] | None, direction: Direction) -> BitMap:
        self._reads.expansion(np.array([slot], np.int64), types, direction)
        return self._overlay.neighbours(slot, types, direction)

    def neighbour_set(self, slot: int, types: Sequence[str] | None, direction: Direction) -> NeighbourSet:
        self._reads.expansion(np.array([slot], np.int64), types, direction)
        return self._overlay.neighbour_set(slot, types, direction)

    def neighbour_set_work(self, slot: int, types: Sequence[str] | None, direction: Direction, forgone: int = 0) -> int:
        return self._overlay.neighbour_set_work(slot, types, direction, forgone)  # does not affect results

    def neighbour_sums(
        self, sources: IntArray, values: NDArray[Number], types: Sequence[str] | None, direction: Direction
    ) -> NDArray[Number]:
        self._reads.expansion(sources, types, direction)
        return self._overlay.neighbour_sums(sources, values, types, direction)

    def fact(self, fact: Fact) -> bool:
        holds = self._overlay.fact(fact)
        if holds:  # otherwise the plan runs its checks, which record their own reads
            self._reads.fact(fact)
        return holds

    # --- properties

    def property(self, element: Element, slots: IntArray, key: str) -> Column:
        self._reads.property(element, slots, key)
        return self._overlay.property(element, slots, key)

    def item(self, element: Element, slot: int, key: str) -> Value:
        self._reads.properties[element, key].add_one(slot)
        return self._overlay.item(element, slot, key)

    def all_properties(self, element: Element, slots: IntArray) -> dict[str, Column]:
        self._reads.all_properties(element, slots)
        return self._overlay.all_properties(element, slots)

    def property_maps(self, element: Element, slots: IntArray) -> list[dict[str, Value]]:
        self._reads.all_properties(element, slots)
        return self._overlay.property_maps(element, slots)

    def key_sets(self, element: Element, slots: IntArray) -> NameSets:
        self._reads.all_properties(element, slots)
        return self._overlay.key_sets(element, slots)

    def labels_of(self, slots: IntArray) -> NameSets:
        self._reads.label_sets(slots)
        return self._overlay.labels_of(slots)

    def properties(self, element: Element, slot: int) -> dict[str, Value]:
        self._reads.whole(element, slot)
        return self._overlay.properties(element, slot)

    # --- scalar readers

    def item_list(self, element: Element, slots: list[int], key: str) -> list[Value]:
        self._reads.properties[element, key].add_few(slots)
        return self._overlay.item_list(element, slots, key)

    def property_reader(self, element: Element, key: str) -> Callable[[int], Value]:
        return _recording(self._overlay.property_reader(element, key), self._reads.properties[element, key])

    def label_reader(self, label: str) -> Callable[[int], bool]:
        return _recording(self._overlay.label_reader(label), self._reads.labels[label])

    def hop_reader(self, types: Sequence[str] | None, direction: Direction) -> HopReader:
        follow = self._overlay.hop_reader(types, direction)
        expanded = self._reads.expansion_sets(types, direction)

        def recorded(node: int, most: int) -> Hops | None:
            for nodes in expanded:
                nodes.add_one(node)
            return follow(node, most)

        return recorded

    def link_reader(self, types: Sequence[str] | None, direction: Direction) -> LinkReader:
        links, shape = self._overlay.link_reader(types, direction), LinkShape(tuple(types or ()), direction, True)

        def recorded(start: int, end: int, most: int) -> list[int] | None:
            self._reads.link_lookup(shape, np.array([start], np.int64), np.array([end], np.int64))
            return links(start, end, most)

        return recorded

    # --- identity

    def slot_of_id(self, element: Element, identity: int) -> int:
        slot = self._overlay.slot_of_id(element, identity)
        if slot < 0:
            self._reads.missing(element, np.array([identity], np.int64))
        else:
            self._reads.existence(element, np.array([slot], np.int64))
        return slot

    def slots_of_ids(self, element: Element, ids: IntArray) -> IntArray:
        slots = self._overlay.slots_of_ids(element, ids)
        absent = slots < 0
        if absent.any():
            self._reads.missing(element, ids.compress(absent))
        self._reads.existence(element, slots.compress(~absent))
        return slots

    # --- indexes

    def indexes(self) -> Sequence[IndexDefinition]:
        self._reads.schema()
        return self._overlay.indexes()

    def index_seek(self, name: str, values: Sequence[Value]) -> tuple[IntArray, IntArray]:
        definition = self._definition(name)
        if definition is not None:
            self._reads.index_keys(definition, values)
        return self._overlay.index_seek(name, values)

    def index_seek_rows(self, name: str, columns: Sequence[Sequence[Value]]) -> tuple[IntArray, IntArray]:
        definition, width = self._definition(name), len(columns)
        if definition is not None and width == len(definition.keys):
            self._reads.index_keys(definition, list(zip(*columns, strict=True)))
        elif definition is not None:
            wanted = set(sought_keys(columns))
            self._reads.index_test(definition, lambda held: key_of(held[:width]) in wanted)
        return self._overlay.index_seek_rows(name, columns)

    def index_find(self, name: str, value: Value) -> Sequence[int]:
        definition = self._definition(name)
        if definition is not None:
            self._reads.index_keys(definition, (value,))
        return self._overlay.index_find(name, value)

    def index_range(self, name: str, low: RangeBound | None, high: RangeBound | None) -> IntArray:
        definition = self._definition(name)
        if definition is not None:
            self._reads.index_test(definition, lambda values: values[0] is not None and between(values[0], low, high))
        return self._overlay.index_range(name, low, high)

    def index_prefix(self, name: str, prefix: str) -> IntArray:
        definition = self._definition(name)
        if definition is not None:
            self._reads.index_test(definition, lambda values: type(values[0]) is str and values[0].startswith(prefix))
        return self._overlay.index_prefix(name, prefix)

    def index_holders(self, name: str, values: Sequence[Value]) -> BitMap:
        definition = self._definition(name)
        if definition is not None:
            if values[0] is None:
                self._reads.index_nulls(definition)
            elif all(map(is_equal_to_itself, values)):
                self._reads.index_keys(definition, values if len(values) == 1 else [values])
            else:
                wanted = equivalence_key(list(values))
                self._reads.index_test(definition, lambda held: equivalence_key(list(held)) == wanted)
        return self._overlay.index_holders(name, values)

    def index_search(self, name: str, condition: Condition) -> IntArray:
        definition = self._definition(name)
        if definition is not None:
            self._reads.index_test(definition, condition.holds)
        return self._overlay.index_search(name, condition)

    def vector_searches(
        self, name: str, queries: Sequence[Sequence[float]], k: int, candidates: BitMap | None, effort: float
    ) -> list[VectorHits]:
        found = self._overlay.vector_searches(name, queries, k, candidates, effort)
        definition = self._definition(name)
        for query, hits in zip(queries, found, strict=True):
            if definition is not None and len(hits.slots) == k > 0:
                # Vectors that score below the last hit cannot change the result.
                least = hits.scores.item(-1) - SCORE_MARGIN
                self._reads.index_test(definition, _ScoresAtLeast(definition, query, least))
            else:
                self._index_scan(name)
        return found

    def text_reader(self, name: str) -> TextReader:
        if (definition := self._definition(name)) is not None:
            self.text_scan(definition)
        return self._overlay.text_reader(name)

    def text_scan(self, definition: IndexDefinition) -> None:
        """Record a read of everything that the scores of a full-text index depend on."""
        self._reads.index_scan(definition)
        if neighbours := dict(definition.options).get("neighbours"):
            self._reads.relationship_scan([neighbours["type"]])

    def _index_scan(self, name: str) -> None:
        definition = self._definition(name)
        if definition is not None:
            self._reads.index_scan(definition)


class _ScoresAtLeast:
    """Tests whether an indexed vector reaches a score. Most transactions never ask, so the query is prepared late."""

    def __init__(self, definition: IndexDefinition, query: Sequence[float], least: float) -> None:
        self._definition, self._query, self._least = definition, list(query), least

    @cached_property
    def _score(self) -> Callable[[Value], float | None]:
        return similarity.Similarity(self._definition, len(self._query)).scorer(self._query)

    def __call__(self, values: Sequence[Value]) -> bool:
        score = self._score(values[0])
        return score is not None and score >= self._least


def _recording(read: Callable[[int], Value], slots: SlotSet) -> Callable[[int], Value]:
    def recorded(slot: int) -> Value:
        slots.add_one(slot)
        return read(slot)

    return recorded
