"""Read a bounded number of a property's values in the elements with a label or type, to explain an empty result.

The reads go through a view, so they show only what its guard allows. They decide only notifications, so a serializable
transaction does not record them.
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import reduce
from operator import length_hint, or_
from typing import Final, Protocol, cast

import numpy as np
from msgspec import Struct
from pyroaring import BitMap

from memoradb.core.columnar.columns import IntArray
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.numeric.arrays import slots_of
from memoradb.core.values import Value

from .distributions import places_of
from .view import Element, GraphView

SAMPLE_MAX: Final = 1_000
"""The most elements that are read for one notification. Beyond that, a property counts as present."""

LENGTH_MAX: Final = 1 << 19
"""The characters and list items after which ``bounded_values`` stops."""


class SampledView(GraphView, Protocol):
    """A snapshot or an overlay. Neither records its reads."""

    def possible_owners(self, element: Element, key: str, among: BitMap | None = None) -> BitMap:
        """Return the live elements, or those of ``among``, that may have a property. No value is read."""
        ...

    def may_connect(self, source: str, type: str, target: str) -> bool:
        """Return False if no relationship of a type leads from a node with one label to a node with the other."""
        ...

    def property_stamp(self, keys: Sequence[str], element: Element = Element.NODE) -> object | None:
        """Return a value that two views share only if their common elements agree in these properties, or None."""
        ...


class Sample(Struct, frozen=True):
    """Some non-null values of a property. If ``is_complete``, there are no others."""

    values: list[Value]
    is_complete: bool


def untracked(view: GraphView) -> SampledView:
    """Return the same state as a view that does not record its reads; see ``Recorder.overlay``."""
    return cast("SampledView", getattr(view, "overlay", view))


def sample(view: SampledView, element: Element, label: str, key: str, count: int) -> Sample:
    """Read ``key`` in at most ``count`` elements with a label or type, which are spread over those that may have it."""
    slots, is_complete = sampled_slots(view, element, (label,), key, count)
    values = view.property(element, slots, key).values() if len(slots) else []
    return Sample([value for value in values if value is not None], is_complete)


def sampled_slots(
    view: SampledView, element: Element, labels: Sequence[str], key: str, count: int
) -> tuple[IntArray, bool]:
    """Choose the elements of a sample, and tell whether they are all. They have one of ``labels``, if any are given."""
    members = reduce(or_, map(view.nodes_with_label, labels)) if labels and element is Element.NODE else None
    owners = view.possible_owners(element, key, members)
    slots = spread(owners, count)
    if labels and members is None and owners:  # a type has no bitmap
        slots = of_types(view, slots, labels)
    return slots, len(owners) <= count


def of_types(view: GraphView, relationships: IntArray, types: Sequence[str]) -> IntArray:
    """Return the relationships that have one of some types."""
    codes, names = view.coded_types(relationships)
    return relationships.compress(np.array([name in types for name in names], np.bool_).take(codes))


def spread(slots: BitMap, count: int) -> IntArray:
    """Return at most ``count`` of the slots, from all parts of the set."""
    if len(slots) <= count:
        return slots_of(slots)
    return np.array([slots[place] for place in places_of(len(slots), count).tolist()], np.int64)


def bounded_values(view: GraphView, element: Element, slots: IntArray, key: str) -> list[Value]:
    """Read a property of the elements in order, with its nulls. Stop early if the values are long."""
    values: list[Value] = []
    length = 0
    while len(values) < len(slots) and length < LENGTH_MAX:
        check_cancelled()
        # Each step reads about as many as all earlier ones, whose lengths are known.
        piece = view.property(element, slots[len(values) : 2 * len(values) + 4], key).values()
        length += sum(map(length_hint, piece))
        values += piece
    return values


def first_value(view: SampledView, element: Element, label: str, key: str) -> Value:
    """Return one value of a property if it is found at once, or else None."""
    if element is Element.NODE and (members := view.nodes_with_label(label)):
        if (value := view.item(element, members.min(), key)) is not None:
            return value
    return next(iter(sample(view, element, label, key, 1).values), None)


def is_absent(view: SampledView, element: Element, label: str, key: str) -> bool:
    """Return whether it is certain that no element with a label or type has a property."""
    owners = view.possible_owners(element, key, view.nodes_with_label(label) if element is Element.NODE else None)
    if not owners:
        return True
    if element is Element.NODE and view.item(element, owners.min(), key) is not None:
        return False
    # The owners may have lost their values, or be relationships of other types.
    found = sample(view, element, label, key, SAMPLE_MAX)
    return found.is_complete and not found.values
