"""Read the restrictions of ``access`` from the graph, for the gate and for the guard."""

from __future__ import annotations

import numpy as np

from memoradb.core.columns import BoolArray, IntArray
from memoradb.core.spaces import WITHHELD
from memoradb.storage.text.links import newest_neighbours
from memoradb.storage.view import Direction, Element, GraphView

from .access import Restriction
from .former import FORMER
from .withdrawals import REPEATS


def may_occur(view: GraphView, restriction: Restriction) -> bool:
    """Return False if the names in a graph show that no memory has a restriction."""
    match restriction:
        case Restriction.WITHHELD:
            return WITHHELD in view.property_keys()
        case Restriction.EXCLUDED:
            return "Session" in view.labels() or "excluded" in view.property_keys()
        case Restriction.UNCORRECTED:
            return REPEATS in view.relationship_types()
        case Restriction.PERSONAL:
            return "personal" in view.property_keys()
        case _:
            return True


def have(view: GraphView, slots: IntArray, key: str) -> BoolArray:
    """Return a mask of the nodes that have a property. The slot -1 stands for no node."""
    found = np.zeros(len(slots), np.bool_)
    if len(slots) and key in view.property_keys():
        exists = slots >= 0
        nulls = view.property(Element.NODE, slots.compress(exists), key).nulls()
        found[exists] = True if nulls is None else ~nulls
    return found


def have_value(view: GraphView, slots: IntArray, key: str, *values: object) -> BoolArray:
    """Return a mask of the nodes whose property has one of some values."""
    found = have(view, slots, key)
    if found.any():
        stored = view.property(Element.NODE, slots.compress(found), key).values()
        found[found.nonzero()[0]] = list(map(values.__contains__, stored))
    return found


def neighbours(view: GraphView, slots: IntArray, type: str, direction: Direction) -> IntArray:
    """Return the other end of each node's newest relationship of a type, or -1."""
    found, exists = np.full(len(slots), -1), slots >= 0
    if type in view.relationship_types():
        found[exists] = newest_neighbours(view, slots.compress(exists), type, direction)
    return found


def are_spoken(view: GraphView, slots: IntArray) -> BoolArray:
    """Return a mask of the memories for which ``part_of`` has a part, given that they are in a session."""
    spoken = have(view, slots, "speaker") | have(view, slots, "role")
    return spoken & view.has_label(slots, "Observation") if spoken.any() else spoken


def are_old_messages(view: GraphView, slots: IntArray) -> BoolArray:
    """Return a mask of the messages of earlier releases, which do not record whether they are off the record."""
    found = ~have(view, slots, "message")
    if found.any():
        found[found.nonzero()[0]] = are_spoken(view, slots.compress(found))
    if found.any():
        found[found.nonzero()[0]] = neighbours(view, slots.compress(found), "IN_SESSION", Direction.OUT) >= 0
    return found


def are_withheld(view: GraphView, slots: IntArray) -> BoolArray:
    """Return a mask of the memories that wait for approval or are hidden."""
    return have_value(view, slots, WITHHELD, True)


def are_pinned(view: GraphView, slots: IntArray) -> BoolArray:
    """Return a mask of the pinned memories."""
    return have_value(view, slots, "pinned", True)


def are_uncorrected(view: GraphView, slots: IntArray) -> BoolArray:
    """Return a mask of the messages with a stored mark whose memory is withheld, or lacks its former text."""
    marked = neighbours(view, slots, REPEATS, Direction.OUT)
    is_unknown = have(view, marked, "revision") & ~have(view, marked, FORMER)
    return is_unknown | are_withheld(view, marked)
