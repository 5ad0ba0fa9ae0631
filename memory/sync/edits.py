"""Find the nodes that were edited since the last round, from the log."""

from __future__ import annotations

from collections.abc import Iterable

import numpy as np

from memoradb.core.columns import IntArray
from memoradb.core.errors import HistoryUnavailable
from memoradb.storage.view import Element, GraphView

from ..call import Call
from ..schema import BOOKKEEPING
from .nodes import KINDS, count_records
from .state import PREFIX, State


def edited(call: Call, state: State) -> dict[int, int] | None:
    """Return the ids of the nodes that may have changed, each with the time of its last commit.

    Return None if all nodes must be compared: the log is gone, or a node with a record is.
    """
    assert call.context.past is not None, "memories are in a database"
    history, view = call.context.past.history, call.context.view
    if state.position is None:
        return None
    after = max(state.position, call.layer.unedited.get(state.member, 0))
    if not history.horizon <= after <= call.context.position:
        return None
    times: dict[int, int] = {}
    unlinked: dict[int, list[IntArray]] = {}
    recorded = after  # a position at which all relationships that have entries exist
    has_deleted = False
    try:
        for commit in history.changes(after, call.context.position):
            call.context.check()
            changes = commit.changeset
            if changes.size and PREFIX + state.group in dict(changes.notes):  # a round numbers its own writes
                recorded = commit.position
                continue
            ours = (new for new in changes.new_nodes if not KINDS.keys().isdisjoint(new.labels))
            ids = [np.arange(new.first_id, new.first_id + new.count) for new in ours]
            ids += (links.sources for links in changes.new_relationships if links.type != "NEXT")
            ids += (put.ids for put in changes.labels)
            for put in changes.properties:
                if put.key not in BOOKKEEPING:
                    ids.append(put.ids if put.element is Element.NODE else _starts(view, [put.ids]))
            if ids:
                times.update(dict.fromkeys(np.concatenate(ids).tolist(), commit.time_us))
            if len(changes.delete_relationships):
                unlinked.setdefault(recorded, []).append(changes.delete_relationships)
            has_deleted |= bool(len(changes.delete_nodes))
        if has_deleted and count_records(call, state) != state.count:
            return None
        for position, some in unlinked.items():  # the log has only their ids
            times = dict.fromkeys(_starts(history.at(position), some).tolist(), call.context.now_ns // 1000) | times
    except HistoryUnavailable:
        return None
    return times


def _starts(view: GraphView, relationships: Iterable[IntArray]) -> IntArray:
    slots = view.slots_of_ids(Element.RELATIONSHIP, np.concatenate(list(relationships)))
    return view.ids(Element.NODE, view.endpoints(slots[slots >= 0])[0])
