"""The doc values of memories, computed from the graph. Plain MemQL may have written anything there."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any, Final

import numpy as np
from numpy.typing import NDArray

from memoradb.core.columnar.columns import BoolArray, Column, FloatArray, IntArray, StringColumn, TypedColumn
from memoradb.core.columnar.columns import Kind as ColumnKind
from memoradb.core.concurrency.pieces import paced
from memoradb.core.temporal.calendar import SECOND_NS
from memoradb.core.temporal.columns import TemporalColumn, TemporalKind
from memoradb.core.temporal.datetimes import DateTime
from memoradb.storage.view import Direction, Element, GraphView

from ..model.change_keys import DECIDING
from ..model.conversation import Kind, Part
from ..model.restrictions import are_spoken, have, neighbours
from ..schema import FORGOTTEN, MEDIUM, Source

PARTS: Final = (None, *Part)
KINDS: Final = (None, *Kind)
SOURCES: Final = (None, *Source.NAMES)
"""A value's place in one of these is its code. Any other value counts as none."""
HALF_LIVES: Final = np.array([np.nan, 45, 90, 180, 720, np.inf])
"""In days, by importance."""


class Computed(dict[str, NDArray[Any]]):
    """The doc values of some nodes by name, each computed on first use. The slot -1 stands for no node."""

    def __init__(self, view: GraphView, slots: IntArray) -> None:
        self.view, self.slots = view, slots

    def __missing__(self, name: str) -> NDArray[Any]:
        found = self[name] = COLUMNS[name][1](self)
        return found


def _sessions(values: Computed) -> IntArray:
    """Return the slot of each session. A node without one gets a negative number of its own."""
    sessions = neighbours(values.view, values.slots, "IN_SESSION", Direction.OUT)
    return np.where(sessions < 0, np.minimum(~values.slots, -1), sessions)


def _kinds(values: Computed) -> IntArray:
    """Return the kind of each session. An event or a rule has no session, and so a kind of its own."""
    return codes(values.view, np.where(values["session"] >= 0, values["session"], values.slots), "kind", KINDS)


def _are_old(values: Computed) -> BoolArray:
    """Return a mask of the messages of earlier releases, which lack their part."""
    found = (values["part"] == 0) & (values["session"] >= 0)
    if np.count_nonzero(found):
        found[found.nonzero()[0]] = are_spoken(values.view, values.slots.compress(found))
    return found


def _fading_since(values: Computed) -> FloatArray:
    """Return the day of the last renewal; infinity for a memory that never fades."""
    days = np.floor(_renewed(values.view, values.slots, values["at"]))
    for key in filter(values.view.property_keys().__contains__, ("pinned", "held")):
        days[list(map(bool, values.view.property(Element.NODE, values.slots, key).values()))] = np.inf
    return days


def _may_have_changed(values: Computed) -> BoolArray:
    """Return a mask of the memories that may have taken a claim back; see ``model.changed``."""
    view, slots = values.view, values.slots
    found = codes(view, slots, "status", (None, "ended", *FORGOTTEN)) > 0
    for key in filter(view.property_keys().__contains__, DECIDING[1:]):
        found |= have(view, slots, key)
    return found


def _neighbour(type: str, direction: Direction) -> Callable[[Computed], IntArray]:
    return lambda values: neighbours(values.view, values.slots, type, direction)


COLUMNS: Final[dict[str, tuple[str, Callable[[Computed], NDArray[Any]]]]] = {
    "session": ("<i8", _sessions),
    "at": ("<f8", lambda values: days_of(values.view, values.slots)),
    "fading_since": ("<f8", _fading_since),
    "half_life": ("<f8", lambda v: HALF_LIVES.take(levels(v.view.property(Element.NODE, v.slots, "importance")))),
    "prompt": ("<i4", _neighbour("ANSWERS", Direction.OUT)),
    "reply": ("<i4", _neighbour("ANSWERS", Direction.IN)),
    "before": ("<i4", _neighbour("NEXT", Direction.IN)),
    "after": ("<i4", _neighbour("NEXT", Direction.OUT)),
    "part": ("i1", lambda values: codes(values.view, values.slots, "message", PARTS)),
    "kind": ("i1", _kinds),
    "source": ("i1", lambda values: codes(values.view, values.slots, "source", SOURCES)),
    "is_old": ("?", _are_old),
    "is_coding": ("?", lambda values: values["kind"] == KINDS.index(Kind.CODING)),
    "has_changed": ("?", _may_have_changed),
    "is_excluded": ("?", lambda values: have(values.view, values.slots, "excluded")),
}
"""The stored type of each doc value, and the function that computes it."""
VALUE_KEYS: Final = (
    *("at", "checked_at", "pinned", "held", "importance", "message", "kind", "source", "speaker", "role"),
    *("excluded", *DECIDING),
)
"""The properties that those read. ``reader.RULES`` has the relationships."""


def codes(view: GraphView, slots: IntArray, key: str, values: Sequence[str | None]) -> IntArray:
    """Return the place among ``values`` of each node's property; 0 if it has none of them."""
    found = np.zeros(len(slots), np.int64)
    if not len(slots) or key not in view.property_keys():
        return found
    exists = slots >= 0
    found[exists] = _places(view.property(Element.NODE, slots.compress(exists), key), values)
    return found


def _places(column: Column, values: Sequence[str | None]) -> IntArray:
    places = {value: place for place, value in enumerate(values) if value is not None}
    if not isinstance(column, StringColumn) or len(column) <= len(places):
        return np.array([places.get(value, 0) if type(value) is str else 0 for value in column.values()], np.int64)
    by_code = np.zeros(len(column.dictionary) + 1, np.int64)  # the spare entry is for null, -1
    for value, place in places.items():
        if (code := column.dictionary.code(str(value))) >= 0:
            by_code[code] = place
    return by_code.take(column.codes)


def levels(column: Column) -> IntArray:
    """Apply ``schema.level_of`` to a column."""
    if isinstance(column, TypedColumn) and column.kind is ColumnKind.INTEGER and column.mask is None:
        found = column.data
    else:
        found = np.array([value if type(value) in (int, float) else 0 for value in column.values()])
    is_level = (found >= 1) & (found <= 5) & (found == np.floor(found))
    return np.where(is_level, found, int(MEDIUM)).astype(np.int64)


def days_of(view: GraphView, slots: IntArray, key: str = "at") -> FloatArray:
    """Read a datetime property as days since 1970 in UTC, with their fractions; NaN for other values."""
    times = view.property(Element.NODE, slots, key)
    if isinstance(times, TemporalColumn) and times.kind is TemporalKind.DATETIME:
        days = (times.arrays[0] + times.arrays[1] / 1e9) / 86_400
        return days if times.mask is None else np.where(times.mask, np.nan, days)
    if (nulls := times.nulls()) is not None and nulls.all():
        return np.full(len(slots), np.nan)
    each = (divmod(at.utc_ns(), SECOND_NS) if type(at) is DateTime else (np.nan, 0) for at in paced(times.values()))
    return np.array([(seconds + ns / 1e9) / 86_400 for seconds, ns in each])  # rounded as above


def renewed_days(view: GraphView, slots: IntArray) -> FloatArray:
    """Return when each memory was last stated, edited or confirmed, in days since 1970."""
    return _renewed(view, slots, days_of(view, slots))


def _renewed(view: GraphView, slots: IntArray, said: FloatArray) -> FloatArray:
    renewed = np.fmax(said, days_of(view, slots, "checked_at") if "checked_at" in view.property_keys() else np.nan)
    if "FROM" in view.relationship_types() and len((episodes := view.expand(slots, ("FROM",), Direction.OUT)).node):
        np.fmax.at(renewed, episodes.source_position, days_of(view, episodes.node))
    return renewed
