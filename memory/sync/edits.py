"""Find the nodes that were edited since the last round, from the log."""

from __future__ import annotations

import numpy as np

from memoradb.core.columnar.columns import IntArray
from memoradb.core.errors import HistoryUnavailable
from memoradb.storage.changeset import Changeset
from memoradb.storage.view import Element, GraphView

from ..call import Call
from ..model.former import FORMER
from ..schema import BOOKKEEPING
from ..upgrading import is_upgrade
from .nodes import KINDS, count_records
from .state import PREFIX, State


def edited(call: Call, state: State) -> dict[int, int] | None:
    """Return the ids of the nodes that may have changed, each with the time of its last commit.

    Return None if all nodes must be compared: the log is gone, or a node with a record is.
    """
    assert call.context.past is not None, "memories are in a database"
    history = call.context.past.history
    if state.position is None:
        return None
    after = max(state.position, call.state.unedited.get(state.member, 0))
    if not history.horizon <= after <= call.context.position:
        return None
    times: dict[int, int] = {}
    unlinked: dict[int, list[IntArray]] = {}  # deleted relationships, by a position at which they exist
    recorded = after  # a position at which all relationships that have entries exist
    has_deleted = False
    try:
        for commit in history.changes(after, call.context.position, values=False):
            call.context.check()
            changes = commit.changeset
            if changes.size and PREFIX + state.group in dict(changes.notes):  # a round numbers its own writes
                recorded = commit.position
                continue
            if is_upgrade(changes):
                for put in changes.properties:
                    if put.key == FORMER:  # the time of an edit of the same memory stays
                        times = dict.fromkeys(put.ids.tolist(), commit.time_us) | times
                continue
            times.update(dict.fromkeys(_touched(call.context.view, changes), commit.time_us))
            if len(changes.delete_relationships):
                unlinked.setdefault(recorded, []).append(changes.delete_relationships)
            has_deleted |= bool(len(changes.delete_nodes))
        if has_deleted and count_records(call, state) != state.count:
            return None
        for position, relationships in unlinked.items():  # the log has only their ids
            starts = _starts(history.at(position), np.concatenate(relationships))
            times = dict.fromkeys(starts.tolist(), call.context.now_ns // 1000) | times
    except HistoryUnavailable:
        return None
    return times


def _touched(view: GraphView, changes: Changeset) -> list[int]:
    """Return the nodes that a commit created or changed. A relationship belongs to the node at its start."""
    ids: list[IntArray] = []
    for nodes in changes.new_nodes:
        if any(label in KINDS for label in nodes.labels):
            ids.append(np.arange(nodes.first_id, nodes.first_id + nodes.count))
    for links in changes.new_relationships:
        if links.type != "NEXT":  # each store derives these
            ids.append(links.sources)
    for put in changes.labels:
        ids.append(put.ids)
    for put in changes.properties:
        if put.key not in BOOKKEEPING:
            ids.append(put.ids if put.element is Element.NODE else _starts(view, put.ids))
    return np.concatenate(ids).tolist() if ids else []


def _starts(view: GraphView, relationships: IntArray) -> IntArray:
    slots = view.slots_of_ids(Element.RELATIONSHIP, relationships)
    return view.ids(Element.NODE, view.endpoints(slots[slots >= 0])[0])
