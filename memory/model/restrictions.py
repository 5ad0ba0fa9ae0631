"""Read the restrictions of ``access`` from the graph, for the gate and for the guard."""

from __future__ import annotations

from typing import Final

import numpy as np
from pyroaring import BitMap

from memoradb.core.columnar.columns import BoolArray, IntArray, StringColumn
from memoradb.core.numeric.arrays import slots_of
from memoradb.core.spaces import SPACE, WITHHELD
from memoradb.storage.graph.bitmaps import bitmap_of
from memoradb.storage.text.links import newest_neighbours
from memoradb.storage.view import Direction, Element, GraphView

from .access import MODEL_PIN, Access, Restriction
from .errata import ERRATA, errata_at
from .former import CORRECTS, FORMER
from .withdrawals import REPEATS

BASED_ON: Final = "BASED_ON"
GUARDED_KEYS: Final = (SPACE, WITHHELD)
"""The properties that decide which nodes a restricted caller sees."""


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
    if not len(slots) or key not in view.property_keys():
        return found
    if len(slots) == 1:  # a single value is much quicker to read than a column
        found[0] = slots.item() >= 0 and view.item(Element.NODE, slots.item(), key) is not None
    else:
        exists = slots >= 0
        nulls = view.property(Element.NODE, slots.compress(exists), key).nulls()
        found[exists] = True if nulls is None else ~nulls
    return found


def have_value(view: GraphView, slots: IntArray, key: str, value: object) -> BoolArray:
    """Return a mask of the nodes whose property has a value."""
    found = have(view, slots, key)
    if found.any():
        column = view.property(Element.NODE, slots.compress(found), key)
        if isinstance(column, StringColumn) and isinstance(value, str):
            found[found.nonzero()[0]] = column.codes == column.dictionary.code(value)
        else:
            found[found.nonzero()[0]] = [stored == value for stored in column.values()]
    return found


def neighbours(view: GraphView, slots: IntArray, type: str, direction: Direction) -> IntArray:
    """Return the other end of each node's newest relationship of a type, or -1."""
    exists = slots >= 0
    count = np.count_nonzero(exists) if type in view.relationship_types() else 0
    if 0 < count == len(slots):
        return newest_neighbours(view, slots, type, direction)
    found = np.full(len(slots), -1)
    if count:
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


def are_lifted(view: GraphView, slots: IntArray, access: Access) -> BoolArray:
    """Return a mask of the memories that have the pin for which an entry of the table asks."""
    if access not in (Access.IF_PINNED, Access.IF_PERSON_PINNED):
        return np.zeros(len(slots), np.bool_)
    pinned = have_value(view, slots, "pinned", True)
    return pinned if access is Access.IF_PINNED else pinned & ~have(view, slots, MODEL_PIN)


def have_former_texts(view: GraphView, slots: IntArray) -> BoolArray:
    """Return a mask of the memories with a record of their changes, from this store or from one that exported them."""
    found = have(view, slots, FORMER)
    for place in (have(view, slots, ERRATA) & ~found).nonzero()[0].tolist():
        found[place] = errata_at(view, slots.item(place)).is_corrected
    return found


def are_uncorrected(view: GraphView, slots: IntArray) -> BoolArray:
    """Return a mask of the messages with a stored mark whose memory is withheld, or whose correction is unknown."""
    marked = neighbours(view, slots, REPEATS, Direction.OUT)
    found = marked >= 0
    if len(places := found.nonzero()[0]):
        marked = marked.take(places)
        without_former = np.where(have_former_texts(view, marked), -1, marked)
        found[places] = have(view, without_former, "revision") | are_withheld(view, marked)
    return found


def with_heirs(view: GraphView, restriction: Restriction, memories: BitMap) -> BitMap:
    """Return some memories, and all derived texts that inherit a restriction from them."""
    return _reached(view, restriction, memories, Direction.IN)


def with_sources(view: GraphView, restriction: Restriction, memories: BitMap) -> BitMap:
    """Return some memories, and all from which they would inherit a restriction."""
    return _reached(view, restriction, memories, Direction.OUT)


def _reached(view: GraphView, restriction: Restriction, start: BitMap, direction: Direction) -> BitMap:
    reached, frontier = start.copy(), start
    while frontier:
        slots = slots_of(frontier)
        links = view.expand(slots, (BASED_ON,), direction)
        if not len(links.node):
            break
        near = slots.take(links.source_position)
        derived, sources = (near, links.node) if direction is Direction.OUT else (links.node, near)
        frontier = bitmap_of(links.node.compress(_inherit(view, restriction, derived, sources))) - reached
        reached |= frontier
    return reached


def _inherit(view: GraphView, restriction: Restriction, memories: IntArray, sources: IntArray) -> BoolArray:
    """Return a mask of the memories that are derived from their source. Others only rest on it."""
    is_summary = view.has_label(memories, "Summary")
    if restriction is Restriction.UNCORRECTED:  # the fact may be the very one that was corrected
        return is_summary
    is_rule = view.has_label(memories, "Preference") | view.has_label(memories, "Decision")
    is_rule &= have_value(view, sources, "message", "prompt")
    is_correction = have(view, memories, CORRECTS) & have(view, sources, "message")
    is_derived = have(view, memories, "distilled") | is_correction
    if restriction is not Restriction.WITHHELD:
        return is_summary | is_rule | is_derived
    # A turn that is hidden with one memory leaves the others that it stored in use.
    is_rule &= neighbours(view, sources, REPEATS, Direction.OUT) < 0
    is_protected = have_value(view, memories, "locked", True) | have_value(view, memories, "held", True)
    is_protected |= are_lifted(view, memories, Access.IF_PERSON_PINNED)
    return is_summary | ((is_rule | is_derived) & ~is_protected)
