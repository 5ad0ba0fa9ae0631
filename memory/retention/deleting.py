"""Delete a choice of memories, so that those which stay mean what they did and reach no further."""

from __future__ import annotations

from collections import defaultdict
from typing import Any, Final

import numpy as np
from pyroaring import BitMap

from memoradb.core.columnar.columns import IntArray
from memoradb.core.numeric.arrays import slots_of
from memoradb.core.temporal.datetimes import DateTime
from memoradb.storage.graph.bitmaps import bitmap_of, contained
from memoradb.storage.view import Direction, Element, GraphView

from ..call import Call
from ..documents.fields import last_statements
from ..graph.retention import TrustedTime
from ..graph.separating import log_id
from ..model.access import Audience, Restriction
from ..model.conversation import session_in
from ..model.deleted import CITED_PROMPT, COUNT, DELETED_SOURCES, DENIED, FROM_ARCHIVE, LATER_DELETED
from ..model.lineage import RUNS, surroundings
from ..model.pieces import appended
from ..model.restrictions import have, have_value, with_heirs
from ..provenance.derivation import read
from ..schema import RESTS_ON, level_of
from ..selecting.gate import Gate
from ..storing.unwanted import Unwanted, list_for, place_marks
from .choosing import Choice
from .expunging import expunge

_NODE: Final = Element.NODE
_DELETE: Final = "UNWIND $nodes AS node MATCH (n) WHERE id(n) = node DETACH DELETE n"
_SET: Final = "UNWIND $rows AS row MATCH (m) WHERE id(m) = row[0] SET m += row[1]"
_LOGS: Final = "UNWIND $ids AS id MATCH (l:MessageLog {id: id}) RETURN id(l)"
_RUNS: Final = f"MATCH (r:{RUNS}) WHERE [r.session, coalesce(r.space, '')] IN $sessions RETURN id(r)"
_INHERITED: Final = {Restriction.PERSONAL: "personal", Restriction.ARCHIVE: FROM_ARCHIVE}
"""The restrictions that a derived text can take over as a property. For any other, its source stays."""


def delete(call: Call, choice: Choice) -> int:
    """Delete the chosen memories in the caller's transaction, and return their number."""
    view, memories = call.context.view, choice.going
    if not memories:
        return 0
    unused = _unused(view, memories)
    nodes = view.ids(_NODE, slots_of(memories | unused)).tolist()
    nodes += _records_of(call, unused & view.nodes_with_label("Session"))
    slots = view.slots_of_ids(_NODE, np.array(nodes))
    denied = np.array(nodes).compress(contained(slots, choice.denial.nodes)).tolist()
    if rows := left_to_dependants(call, memories):
        call.rows(_SET, rows=rows)
    if rows := _left_to_claims(view, choice):
        call.rows(_SET, rows=rows)
    _keep_out(call, memories & choice.unwanted)
    call.rows(_DELETE, nodes=nodes)
    expunge(call, nodes)
    notes: dict[str, Any] = appended(call.written_notes, DENIED, map(str, denied))
    notes[COUNT] = len(memories) + _deleted_so_far(call)
    for name, value in notes.items():
        call.context.writer.put_note(name, value)
    call.state.service(TrustedTime).store(call)
    return len(memories)


def _keep_out(call: Call, memories: BitMap) -> None:
    """Mark the places of texts that were not to be kept, since a note or an undated history may come again."""
    marks = defaultdict[str, list[str]](list)
    for slot in memories:
        memory = call.context.view.properties(_NODE, slot)
        marks[list_for(memory.get("space"))] += place_marks(memory)
    unwanted = Unwanted(call)
    for name, own in marks.items():
        unwanted.add(name, own)


def _deleted_so_far(call: Call) -> int:
    """Return the number of memories that this transaction has deleted already."""
    overlay: Any = call.context.overlay
    return overlay.changes.notes.get(COUNT, 0)


def _unused(view: GraphView, memories: BitMap) -> BitMap:
    """Return the raw texts, traces, sessions and names that only some memories have to do with."""
    around = slots_of(surroundings(view, memories) - view.nodes_with_label("Memory"))
    unused = bitmap_of(around.compress(~have(view, around, "aliases")))  # a person has joined those names
    while True:
        slots = slots_of(unused)
        links = view.expand(slots, None, Direction.BOTH)
        used = slots.take(links.source_position.compress(~contained(links.node, memories | unused)))
        if not len(used):
            return unused
        unused -= bitmap_of(used)


def _records_of(call: Call, sessions: BitMap) -> list[Any]:
    """Return the ids of the nodes that record what some sessions were given, and what was distilled from them."""
    labels = call.context.view.labels()
    named = [(str(id), str(space or "")) for _, id, space in read(call, slots_of(sessions), "id", "space")]
    rows: list[Any] = []
    if named and "MessageLog" in labels:
        logs = [log_id(id.removesuffix(session_in("", space)), space or None) for id, space in named]
        rows += call.rows(_LOGS, ids=logs)
    if named and RUNS in labels:
        rows += call.rows(_RUNS, sessions=list(map(list, named)))
    return [node for (node,) in rows]


def _left_to_claims(view: GraphView, choice: Choice) -> list[list[Any]]:
    """Return the id and the mark of each claim that stays and loses some of its later words."""
    times: dict[int, list[Any]] = {}
    last_stated = last_statements(view)
    for slot in choice.going & BitMap(choice.doubts):
        for claim in choice.doubts[slot]:
            times.setdefault(claim, [view.item(_NODE, claim, LATER_DELETED)])
            times[claim] += last_stated(slot, view.item(_NODE, slot, "at")), view.item(_NODE, slot, "valid_from")
    rows: list[list[Any]] = []
    for claim, found in times.items():
        latest = max((time for time in found if isinstance(time, DateTime)), key=DateTime.utc_ns)
        rows.append([view.id_of(_NODE, claim), {LATER_DELETED: latest}])
    return rows


def left_to_dependants(call: Call, sources: BitMap) -> list[list[Any]]:
    """Return the id and the new properties of each memory that stays and rests on some of the sources."""
    view, slots = call.context.view, slots_of(sources)
    links = view.expand(slots, RESTS_ON, Direction.IN)
    stays = view.has_label(links.node, "Memory") & ~contained(links.node, sources)
    dependants, cited = links.node.compress(stays), slots.take(links.source_position.compress(stays))
    if not len(dependants):
        return []
    distinct, counts = np.unique(dependants, return_counts=True)
    values: dict[int, dict[str, Any]] = {}
    for (slot, before), count in zip(read(call, distinct, DELETED_SOURCES), counts.tolist(), strict=True):
        values[slot] = {DELETED_SOURCES: count + (before if type(before) is int else 0)}

    # Deleting a doubtful source must not raise the trust of what came of it.
    for (slot, own), (_, trust) in zip(read(call, dependants, "own_trust"), read(call, cited, "trust"), strict=True):
        if own is not None and level_of(own) > level_of(trust):
            values[slot]["own_trust"] = None

    is_rule = view.has_label(dependants, "Preference") | view.has_label(dependants, "Decision")
    is_users = have_value(view, cited, "message", "prompt") | have_value(view, cited, "source", "user_input")
    for slot in dependants.compress(is_rule & is_users).tolist():
        values[slot][CITED_PROMPT] = True

    for restriction, key in _INHERITED.items():
        for slot in _heirs(call, restriction, cited) & bitmap_of(distinct):
            values[slot][key] = True
    return [[node, values[slot]] for node, slot in zip(view.ids(_NODE, distinct).tolist(), values, strict=True)]


def _heirs(call: Call, restriction: Restriction, sources: IntArray) -> BitMap:
    restricted = bitmap_of(sources.compress(Gate(call, Audience.PERSON).have(restriction, sources)))
    return with_heirs(call.context.view, restriction, restricted)
