"""Work out the day from which a memory ages. All times are in days since 1970, and NaN stands for none."""

from __future__ import annotations

from contextlib import suppress
from datetime import date
from typing import Final

import numpy as np

from memoradb.core.columnar.columns import BoolArray, FloatArray, IntArray
from memoradb.core.concurrency.pieces import paced
from memoradb.core.numeric.arrays import slots_of
from memoradb.core.temporal.calendar import DAY_NS
from memoradb.core.temporal.datetimes import LocalDateTime, at_zone
from memoradb.storage.view import Element, GraphView

from ..call import Call
from ..documents.values import days_of, renewed_days
from ..graph.membership import LABEL as SOURCE
from ..graph.retention import TrustedTime
from ..ids import time_of_id
from ..local_time import referred
from ..model.former import FORMER, former_in
from ..model.restrictions import have

_NODE: Final = Element.NODE
_DATES: Final = ("valid_from", "valid_to", "review_by")
"""The properties with a time that a caller has set, and that may be in the future."""
_EPOCH: Final = date(1970, 1, 1).toordinal()


def stated_days(view: GraphView, slots: IntArray) -> FloatArray:
    """Return when each memory was last stated, edited, confirmed or removed."""
    days = renewed_days(view, slots)
    places = have(view, slots, FORMER).nonzero()[0]
    for place, value in zip(places, view.property(_NODE, slots.take(places), FORMER).values(), strict=True):
        former = former_in(value)
        days[place] = max(days[place], (former.corrected_ns or 0) / DAY_NS, (former.removed_ns or 0) / DAY_NS)
    return days


def starting_days(call: Call, slots: IntArray, stated: FloatArray, is_message: BoolArray) -> FloatArray:
    """Return when each memory begins to age, given its ``stated_days``.

    A message ages from when it was said, however late it arrives: ``too_old`` keeps old ones out, and counts them.
    """
    view = call.context.view
    stored, named = np.full((2, len(slots)), np.nan)
    others = slots.compress(~is_message)
    stored[~is_message] = np.fmax(_id_days(view, others), _imported_days(view, others))
    named[~is_message] = _named_days(view, others, call.zone)
    by_clock = np.array([stated, stored, days_of(view, slots, "checked_at")])
    days = np.fmax.reduce([*by_clock, named, *(days_of(view, slots, key) for key in _DATES)])
    for lag in call.state.service(TrustedTime).lags():
        is_wrong = (by_clock >= lag.earliest_ns / DAY_NS) & (by_clock <= lag.latest_ns / DAY_NS)
        days = np.where(is_wrong.any(axis=0), np.fmax(days, lag.ended_ns / DAY_NS), days)
    return days


def _id_days(view: GraphView, slots: IntArray) -> FloatArray:
    """Return when each memory got its id. Unlike ``at``, no caller or file supplies that time."""
    times = (time_of_id(str(id)) for id in paced(view.property(_NODE, slots, "id").values()))
    return np.array([np.nan if time is None else time.utc_ns() / DAY_NS for time in times])


def _imported_days(view: GraphView, slots: IntArray) -> FloatArray:
    """Return when the sources of each memory were first imported. A memory of an export keeps its old id."""
    days, sources = np.full(len(slots), np.nan), slots_of(view.nodes_with_label(SOURCE))
    places = have(view, slots, "sources").nonzero()[0]
    if not len(places) or not len(sources):
        return days
    ids = map(str, view.property(_NODE, sources, "id").values())
    imported = dict(zip(ids, np.nan_to_num(days_of(view, sources)).tolist(), strict=True))
    for place, entries in zip(places, paced(view.property(_NODE, slots.take(places), "sources").values()), strict=True):
        if isinstance(entries, list):
            days[place] = max((imported.get(str(entry), 0.0) for entry in entries), default=np.nan)
    return days


def _named_days(view: GraphView, slots: IntArray, zone: str | None) -> FloatArray:
    """Return the end of the last day that each memory's text names."""
    days = np.full(len(slots), np.nan)
    places = have(view, slots, "refers_to").nonzero()[0]
    for place, value in zip(places, paced(view.property(_NODE, slots.take(places), "refers_to").values()), strict=True):
        for period in referred(value):
            with suppress(ValueError):  # plain MemQL may have written anything
                midnight = LocalDateTime(date.fromisoformat(period[-10:]).toordinal() - _EPOCH + 1, 0)
                days[place] = np.fmax(days[place], at_zone(midnight, zone or 0).utc_ns() / DAY_NS)
    return days
