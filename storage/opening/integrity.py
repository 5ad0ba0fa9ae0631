"""Consistency checks of a store's labels, counts, adjacency, lists and indexes.

Derived structures are recomputed from the element tables and property columns and compared with the stored ones. Files
are protected by checksums, so a mismatch indicates a bug or faulty memory.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from functools import partial
from itertools import chain, pairwise, starmap
from operator import lt
from typing import TypeAlias

import numpy as np
from pyroaring import BitMap

from memoradb.core.columnar.columns import Column, IntArray
from memoradb.core.concurrency.pieces import ITEMS, slices
from memoradb.core.encoding.codec import digest
from memoradb.core.numeric.arrays import distinct, slots_of
from memoradb.core.semantics import is_equal_to_itself

from ..disk.derived import verified
from ..graph.bitmaps import bitmap_of, mask_of
from ..index.composite_index import CompositeIndex, Key, key_of
from ..index.declared import Postponed
from ..index.index import Index
from ..index.point_index import PointIndex
from ..index.postings import LISTED_MAX
from ..index.range_index import RangeIndex
from ..index.rebuilt import differences
from ..index.text_index import TextIndex
from ..store.graph_store import GraphStore, Rows
from ..text.fulltext import FulltextIndex
from ..view import Element
from .text_digests import TextDigests, text_digests

Rebuilt: TypeAlias = dict[tuple[str, bool, bytes], TextDigests]
"""The digests of rebuilt full-text indexes, by name, ``is_outdated`` and a hash of the covered slots."""


def inconsistencies(
    store: GraphStore, progress: Callable[[str, float], None] = lambda *_: None, rebuilt: Rebuilt | None = None
) -> Iterator[str]:
    """Yield a message for each inconsistency. The store must not change during the check.

    ``progress`` receives the name of each step, and the fraction of the work that is done. Checks of stores with the
    same state hash may share ``rebuilt``.
    """
    progress("graph", 0.0)
    yield from _elements(store)
    yield from _counts(store)
    yield from _adjacency(store)
    yield from _typed_lists(store)
    yield from _string_orders(store)
    indexes = [index for index in store.indexes.values() if not isinstance(index, Postponed)]

    def advance(number: int, name: str, share: float) -> None:
        progress(f"index {name}", (number + share) / (1 + len(indexes)))

    for number, index in enumerate(indexes, 1):
        name = index.definition.name
        for fault in _index(store, index, partial(advance, number, name), {} if rebuilt is None else rebuilt):
            yield f"Index `{name}` {fault}."


def _elements(store: GraphStore) -> Iterator[str]:
    """Check the mapping between ids and slots, and that labels and relationships refer to live nodes."""
    for element in Element:
        table = store.table(element)
        kind = element.name.lower()
        ids = table.ids_of(np.arange(table.count))
        if len(ids) and not np.array_equal(table.slots_of(ids), np.arange(table.count)):
            yield f"The ids of {kind}s do not lead back to their places."
        if len(ids) and int(ids.max()) >= table.next_id:
            yield f"The id {int(ids.max())} of a {kind} would be given out again."
        if len(table.dead) and table.dead.max() >= table.count:
            yield f"A {kind} is deleted that never was."
        for key, column in store.columns[element].items():
            if column.layout.rows.top > table.count:
                yield f"Property `{key}` has values of {kind}s that do not exist."
    living = BitMap(range(store.nodes.count)) - store.nodes.dead
    for name, bitmap in store.labels.items():
        if not bitmap.issubset(living):
            yield f"Label `{name}` is on nodes that do not exist."
    table = store.relationships
    alive = ~mask_of(table.dead, table.count)
    for what, ends in (("starts", table.source), ("ends", table.target)):
        found = ends[: table.count].compress(alive)
        if not len(found):
            continue
        if int(found.max()) >= store.nodes.count or not mask_of(living, store.nodes.count).take(found).all():
            yield f"A relationship {what} at a node that does not exist."


def _counts(store: GraphStore) -> Iterator[str]:
    """Recount nodes and relationships and compare the counts with the statistics."""
    table = store.relationships
    alive = np.flatnonzero(~mask_of(table.dead, table.count))
    codes = table.type_code[: table.count].take(alive)
    if len(codes) and int(codes.max()) >= len(store.types):
        yield "A relationship has a type that there is none of."
        return
    counts = np.bincount(codes, minlength=len(store.types)).tolist()
    statistics = store.statistics
    for type, count in zip(store.types, counts, strict=True):
        if statistics.relationships(type) != count:
            yield f"There are {count} `{type}` relationships, and the statistics say {statistics.relationships(type)}."
    if statistics.relationships() != len(alive):
        yield f"There are {len(alive)} relationships, and the statistics say {statistics.relationships()}."
    if statistics.nodes() != store.nodes.count - len(store.nodes.dead):
        yield f"There are {store.nodes.count - len(store.nodes.dead)} nodes, and the statistics say otherwise."


def _adjacency(store: GraphStore) -> Iterator[str]:
    """Check that the adjacency matches the relationship table in both directions."""
    table = store.relationships
    by_code = dict(table.by_type_code(np.arange(table.count)))
    for code, type in enumerate(store.types):
        state = store.adjacency[type].state
        of_type = bitmap_of(by_code.get(code, np.zeros(0, np.int64)))
        if not state.delta.deleted <= of_type & table.dead:
            yield f"A `{type}` relationship that is not deleted would be reclaimed."
        slots = slots_of((of_type - table.dead) | state.delta.deleted)
        if state.count_below(table.count) != len(slots):
            yield f"The adjacency of `{type}` has another number of relationships than the table."
        for outgoing, near, far in ((True, table.source, table.target), (False, table.target, table.source)):
            where = "forwards" if outgoing else "backwards"
            nodes = distinct(near.take(slots)).astype(np.int64)
            positions, node, relationship = state.follow(nodes, outgoing)
            at = nodes.take(positions)
            order = np.argsort(relationship, kind="stable")
            if not np.array_equal(relationship.take(order), slots):
                yield f"Following `{type}` {where} does not give the relationships of the table."
            elif not (
                np.array_equal(at.take(order), near.take(slots)) and np.array_equal(node.take(order), far.take(slots))
            ):
                yield f"Following `{type}` {where} leads to other nodes than the table says."


def _typed_lists(store: GraphStore) -> Iterator[str]:
    """Check that each typed list refers to items and strings that exist."""
    for columns in store.columns.values():
        for key, column in columns.items():
            values = column.layout.values
            if (items := values.state.items) is not None and not items.are_valid(values.held_data()):
                yield f"Property `{key}` has lists whose items do not exist."


# --- indexes


def _string_orders(store: GraphStore) -> Iterator[str]:
    """Check that each stored order has every string once, ascending."""
    for columns in store.columns.values():
        for key, column in columns.items():
            values = column.layout.values
            stored = values.string_order.stored
            if stored is None or (arrays := verified(stored)) is None or values.state.dictionary is None:
                continue
            codes = arrays["codes"]
            strings = chain.from_iterable(map(values.state.dictionary.decode, slices(codes.tolist(), ITEMS)))
            if not np.array_equal(np.sort(codes), np.arange(len(codes))) or not all(starmap(lt, pairwise(strings))):
                yield f"The stored order of the strings of `{key}` is wrong."


def _index(store: GraphStore, index: Index, progress: Callable[[float], None], rebuilt: Rebuilt) -> Iterator[str]:
    """Compare an index with its columns."""
    progress(0.0)
    index.settle()
    if isinstance(index, FulltextIndex):
        yield from _fulltext(store, index, progress, rebuilt)
    elif isinstance(index, (RangeIndex, CompositeIndex)):
        slots, values = store.indexed_values(index.definition)
        if (expected := _expected_size(index, slots, values, store.position)) != index.size[0]:
            yield f"holds {index.size[0]} elements, and its columns {expected}"
        yield from _sought(index, _steps(slots, values, progress), store.position)
    elif isinstance(index, (TextIndex, PointIndex)):
        fresh = type(index)(index.definition)
        store.fill_index(fresh, store.position)
        if len(index) != len(fresh):
            yield f"holds {len(index)} elements, and its columns {len(fresh)}"
        yield from differences(index.contents(), fresh.contents(), index.definition.name)
    else:
        yield from index.verify(store)


def _steps(slots: IntArray, values: list[Column], progress: Callable[[float], None]) -> Iterator[Rows]:
    """Yield the rows in slices, so that only one slice's values are decoded at a time."""
    for start in range(0, len(slots), ITEMS):
        progress(start / len(slots))
        stop = min(start + ITEMS, len(slots))
        yield slots[start:stop], [column.slice(start, stop) for column in values]


def _fulltext(
    store: GraphStore, index: FulltextIndex, progress: Callable[[float], None], rebuilt: Rebuilt
) -> Iterator[str]:
    """Compare a full-text index with a new one built from the columns."""
    slots, values = store.indexed_values(index.definition)
    key = index.definition.name, index.is_outdated, digest(slots.tobytes())
    if key not in rebuilt:
        fresh = index.emptied()
        for rows in _steps(slots, values, progress):
            store.fill_index(fresh, store.position, rows)
        rebuilt[key] = text_digests(fresh)
    index.complete_written_words(store)
    wrong = text_digests(index).first_difference(rebuilt[key])
    if wrong is not None:
        yield f"does not hold the words of the node with id {_id(store, wrong)}"
    elif not index.is_consistent():
        yield "has postings that differ from its words"


def _id(store: GraphStore, slot: int) -> int:
    return int(store.nodes.ids_of(np.array([slot], np.int64))[0])


def _expected_size(index: RangeIndex | CompositeIndex, slots: IntArray, values: list[Column], position: int) -> int:
    """Return the number of elements that an index should hold."""
    if isinstance(index, RangeIndex):
        nulls = values[0].nulls()
        return len(slots) - (0 if nulls is None else int(np.count_nonzero(nulls)))
    fresh = CompositeIndex(index.definition)
    if len(slots):
        fresh.add(slots, values, position)
    return fresh.size[0]


def _sought(index: RangeIndex | CompositeIndex, steps: Iterator[Rows], position: int) -> Iterator[str]:
    """Check that seeking each element's values finds that element. A common value is sought only once."""
    common: dict[Key, BitMap] = {}
    for slots, values in steps:
        # Without uniqueness, a batch would return all holders of a common value for each of its rows.
        if isinstance(index, RangeIndex) and index.definition.kind.is_unique:
            places, holders = index.seek_all(values[0].values(), position)
            missed = np.delete(np.arange(len(slots)), places.compress(slots.take(places) == holders))
            slots = slots.take(missed)
            values = [values[0].take(missed)]
        for slot, *row in zip(slots.tolist(), *(column.values() for column in values), strict=True):
            if not all(map(is_equal_to_itself, row)):
                continue
            found = common.get(key_of(row)) if common else None
            if found is None:
                found = index.seek(row[0], position) if isinstance(index, RangeIndex) else index.seek(row, position)
                if len(found) > LISTED_MAX:
                    common[key_of(row)] = BitMap(found)
            if slot not in found:
                yield f"does not find the element in place {slot} by its value {row[0] if len(row) == 1 else row!r}"
                return
