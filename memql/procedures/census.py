"""Count a graph's elements by their labels and types, with the keys and types of their properties.

Nothing is sampled, and all is read through the view, so the counts are right in transactions, past states and spaces.
Each column is read once for all groups together. Reading it for each group would cost labels times keys.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Iterator, Mapping
from itertools import product, repeat
from typing import Final, NamedTuple, TypeAlias, TypeVar

import numpy as np
from msgspec import Struct, field

from memoradb.core.columnar.columns import Column, ConstantColumn, IntArray, ListColumn, StringColumn, TypedColumn
from memoradb.core.columnar.vector_columns import VectorColumn
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.concurrency.pieces import slices
from memoradb.core.numeric.arrays import distinct, slots_of
from memoradb.core.temporal.columns import TemporalColumn
from memoradb.core.values import Value
from memoradb.storage.view import Element, GraphView

from ..exec.runtime.sparse_array import SparseArray

STEP_ROWS_MIN: Final = 1 << 10
STEP_ROWS_MAX: Final = 1 << 16
STEP_VALUES: Final = 1 << 23
"""Elements times keys that one step reads, within the bounds above. It limits the memory for graphs with many keys."""

ANY_LABEL: Final = ""

Name = TypeVar("Name")
Labels: TypeAlias = tuple[str, ...]
Grouping: TypeAlias = Callable[[IntArray], tuple[IntArray, Callable[[int], Name]]]
"""Takes slots, and returns a code for each, and a function from a code to the name of its group."""
TypeNamer: TypeAlias = Callable[[Value], str]
"""Names the type of a value. It may look at the value's class, and at that of a list's first item."""


class Pattern(NamedTuple):
    """A relationship type with the labels of both endpoints."""

    type: str
    start: Labels
    end: Labels


class Group(Struct):
    """The number of some elements, and for each property key how many of them have a value of each type."""

    count: int = 0
    properties: defaultdict[str, Counter[str]] = field(default_factory=lambda: defaultdict(Counter))


def by_labels(view: GraphView) -> Grouping[Labels]:
    """Group nodes by their sorted labels."""
    codes, sets = _labels_by_slot(view)
    return lambda slots: (codes.take(slots), sets.__getitem__)


def by_type(view: GraphView) -> Grouping[str]:
    """Group relationships by their type."""

    def grouping(slots: IntArray) -> tuple[IntArray, Callable[[int], str]]:
        codes, types = view.coded_types(slots)
        numbers = {name: number for number, name in enumerate(types)}  # a transaction may repeat a name
        return np.fromiter(map(numbers.__getitem__, types), np.int64).take(codes), types.__getitem__

    return grouping


def by_pattern(view: GraphView) -> Grouping[Pattern]:
    """Group relationships by their type and the labels of their endpoints."""
    label_codes, sets = _labels_by_slot(view)

    def grouping(slots: IntArray) -> tuple[IntArray, Callable[[int], Pattern]]:
        type_codes, type_of = by_type(view)(slots)
        starts, ends = map(label_codes.take, view.endpoints(slots))

        def pattern(code: int) -> Pattern:
            rest, end = divmod(code, len(sets))
            type_code, start = divmod(rest, len(sets))
            return Pattern(type_of(type_code), sets[start], sets[end])

        return (type_codes * len(sets) + starts) * len(sets) + ends, pattern

    return grouping


def _labels_by_slot(view: GraphView) -> tuple[SparseArray, list[Labels]]:
    """Return each node's code, and each code's sorted labels. Unlike in ``labels_of``, a label costs only its nodes."""
    codes = SparseArray(view.nodes_top, np.int64)
    sets: list[Labels] = [()]
    for label in view.labels():
        check_cancelled()
        nodes = slots_of(view.nodes_with_label(label))
        before = codes.take(nodes)
        extended = distinct(before)
        codes.put(nodes, len(sets) + extended.searchsorted(before))
        sets += [(*sets[code], label) for code in extended.tolist()]
    return codes, sets


def group_sizes[Name](slots: IntArray, grouping: Grouping[Name]) -> Counter[Name]:
    """Count the elements of each group, without reading properties."""
    sizes = Counter[Name]()
    for part in slices(slots, STEP_ROWS_MAX):  # pyright: ignore[reportArgumentType]
        for name, count in _counted(*grouping(part)):
            sizes[name] += count
    return sizes


def census[Name](
    view: GraphView, element: Element, slots: IntArray, grouping: Grouping[Name], name_type: TypeNamer
) -> dict[Name, Group]:
    """Count the elements of each group and their properties. Ascending slots are read fastest."""
    groups = defaultdict[Name, Group](Group)
    step_rows = STEP_VALUES // max(len(view.property_keys()), 1)
    step_rows = min(max(step_rows, STEP_ROWS_MIN), STEP_ROWS_MAX)
    for part in slices(slots, step_rows):  # pyright: ignore[reportArgumentType]
        codes, name_of = grouping(part)
        for name, count in _counted(codes, name_of):
            groups[name].count += count
        for key, column in view.all_properties(element, part).items():
            check_cancelled()
            for rows in _rows_by_type(column):
                type_name = name_type(column.item(rows.item(0)))
                for name, count in _counted(codes.take(rows), name_of):
                    groups[name].properties[key][type_name] += count
    return dict(groups)


def per_label(groups: Mapping[Labels, Group]) -> dict[str, Group]:
    """Add up the groups that share a label."""
    totals = defaultdict[str, Group](Group)
    for labels, group in groups.items():
        check_cancelled()
        for label in labels:
            totals[label].count += group.count
            for key, types in group.properties.items():
                totals[label].properties[key].update(types)
    return dict(totals)


def label_pairs(view: GraphView) -> dict[str, Counter[tuple[str, str]]]:
    """Count the relationships of each type in use, sorted, by a label of their start and one of their end.

    ``ANY_LABEL`` counts as a label of every node.
    """
    pairs = defaultdict[str, Counter[tuple[str, str]]](Counter)
    for pattern, count in group_sizes(view.relationships(), by_pattern(view)).items():
        check_cancelled()
        for pair in product((ANY_LABEL, *pattern.start), (ANY_LABEL, *pattern.end)):
            pairs[pattern.type][pair] += count
    return dict(sorted(pairs.items()))


def _counted[Name](codes: IntArray, name_of: Callable[[int], Name]) -> Iterator[tuple[Name, int]]:
    """Yield the name and the frequency of each distinct code."""
    found, counts = np.unique(codes, return_counts=True)
    return zip(map(name_of, found.tolist()), counts.tolist(), strict=True)


def _rows_by_type(column: Column) -> Iterator[IntArray]:
    """Partition the rows that have a value, so that a ``TypeNamer`` gives one name to all values of a part."""
    if isinstance(column, (TypedColumn, StringColumn, TemporalColumn, ConstantColumn)):
        nulls = column.nulls()
        yield np.arange(len(column)) if nulls is None else np.flatnonzero(~nulls)
    elif isinstance(column, VectorColumn):
        yield from (rows for _, rows, _ in column.by_block())
        if column.others is not None:
            unpacked = np.flatnonzero(column.references == 0)
            yield from map(unpacked.take, _rows_by_type(ListColumn(column.take(unpacked).other_values())))
    else:
        values = column.values()
        for kind, rows in _rows_by_class(values):
            if kind is list:
                yield from map(rows.take, _rows_by_first_item(list(map(values.__getitem__, rows.tolist()))))
            elif kind is not type(None):
                yield rows


def _rows_by_class(values: list[Value]) -> Iterator[tuple[type, IntArray]]:
    """Yield each class among the values, with its rows."""
    classes = list(map(type, values))
    numbers = {kind: number for number, kind in enumerate(dict.fromkeys(classes))}
    codes = np.fromiter(map(numbers.__getitem__, classes), np.uint8, len(classes))
    return ((kind, np.flatnonzero(codes == number)) for kind, number in numbers.items())


def _rows_by_first_item(lists: list[list[Value]]) -> Iterator[IntArray]:
    """Partition lists by the class of their first item. Empty lists make a part of their own."""
    first_items = list(map(next, map(iter, lists), repeat(())))
    return (rows for _, rows in _rows_by_class(first_items))
