"""Keep what another machine has removed in bulk, hidden, until a person decides in the review.

For the group these nodes are gone: they have no record and do not travel, so all else goes on. Their ``undecided``
has the cause, and for a memory the properties that hiding has replaced.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING, Any, Final, cast

import msgspec

from ..call import Call
from ..graph.erased import Erased, by_id
from ..model.visibility import HIDDEN

if TYPE_CHECKING:
    from memoradb.storage.overlay import Overlay

PROPERTY: Final = "undecided"
UNASKED_MAX: Final = 10
"""A round may always remove this many memories, even if they are all."""
REASON: Final = "as on another machine"

_KEPT_NOTE: Final = "memory.kept"
_HIDING: Final = {"status": "retracted", **HIDDEN}
_WAITING: Final = f"""\
MATCH (n:Memory|Episode|Trace|Step|ToolCall|Session|Entity|Concept|Predicate|MemoryProject)
WHERE n.{PROPERTY} IS NOT NULL"""
_SHOWN: Final = f"""\
RETURN n {{node: id(n), is_memory: n:Memory, is_named: NOT n:Memory|Episode|Trace|Step|ToolCall,
  .id, .{", .".join(_HIDING)}, .sources, .space, .{PROPERTY}}} ORDER BY n.id"""
_EACH: Final = "UNWIND $nodes AS node MATCH (n) WHERE id(n) = node"
_SET: Final = "UNWIND $rows AS row MATCH (n) WHERE id(n) = row[0] SET n += row[1]"
_RENAME_ENDS: Final = "MATCH (m:Memory) WHERE m.ended_by IN keys($ids) SET m.ended_by = $ids[m.ended_by]"
_LINKED: Final = f"{_EACH} AND n.{PROPERTY} IS NULL MATCH (n)-[:ABOUT|IN_SESSION|FROM]->(end) RETURN DISTINCT id(end)"


class _Before(msgspec.Struct, array_like=True):
    """The property's value. The order of the fields is the stored format."""

    is_erased: bool
    values: dict[str, Any]


class Waiting(msgspec.Struct):
    """A node that waits for the decision."""

    node: int
    values: dict[str, Any]
    before: _Before


def is_most(going: int, total: int) -> bool:
    """Return whether so many memories go that a person is asked."""
    return going > UNASKED_MAX and 2 * going > total


def is_waiting(values: dict[str, Any]) -> bool:
    """Return whether a node with these properties waits."""
    return PROPERTY in values and _before(values) is not None


def _before(values: dict[str, Any]) -> _Before | None:
    try:
        return msgspec.msgpack.decode(values[PROPERTY], type=_Before)
    except TypeError, msgspec.DecodeError:  # none, or another program's property
        return None


def waiting(call: Call) -> list[Waiting]:
    """Return the nodes that wait, in the order of their ids."""
    if PROPERTY not in call.context.view.property_keys():
        return []
    rows: list[Any] = call.rows(f"{_WAITING}\n{_SHOWN}")
    return [Waiting(values["node"], values, before) for (values,) in rows if (before := _before(values))]


def memories(call: Call) -> list[Waiting]:
    """Return the memories that wait."""
    return [node for node in waiting(call) if node.values["is_memory"] and node.values["hidden"]]


def holds_erased(call: Call) -> bool:
    """Return whether the store still has something that another machine has erased."""
    return any(node.before.is_erased for node in waiting(call))


def hide(call: Call, nodes: Iterable[int], *, is_erased: bool) -> None:
    """Take nodes out of use and out of the group."""
    found: list[Any] = call.rows(f"{_EACH}\n{_SHOWN}", nodes=sorted(nodes))
    rows: list[Any] = []
    for (values,) in found:
        hiding = _HIDING if values["is_memory"] else {}
        before = _before(values) or _Before(is_erased, {key: values[key] for key in hiding})
        before.is_erased |= is_erased
        rows.append([values["node"], {**hiding, "synced": None, PROPERTY: msgspec.msgpack.encode(before)}])
    call.rows(_SET, rows=rows)


def restore(call: Call, nodes: list[Waiting]) -> None:
    """Bring nodes back. The erased ones get new ids, since every machine refuses the old ones for good."""
    new_ids: dict[str, str] = {}
    rows: list[Any] = []
    for node in nodes:
        values = {PROPERTY: None} | (node.before.values if node.values["hidden"] else {})
        if node.before.is_erased and not node.values["is_named"]:
            new_ids[node.values["id"]] = call.new_id()
            values |= {"id": new_ids[node.values["id"]], "copy_of": None}
            if node.values["is_memory"]:
                values["kept"] = True
            if node.values["sources"] is not None:
                values["readmitted"] = True
        rows.append([node.node, values])
    if rows:
        call.rows(_SET, rows=rows)
    if new_ids:
        call.rows(_RENAME_ENDS, ids=new_ids)
        _note_kept(call, [node for node in nodes if node.values["id"] in new_ids])


def kept_nodes(call: Call) -> dict[str, list[int]]:
    """Return the erased nodes that were brought back here, under the id that the store then had in their group."""
    written = cast("Overlay", call.context.overlay).changes.notes  # a round may restore nodes more than once
    note = written.get(_KEPT_NOTE) or call.notes.get(_KEPT_NOTE, "{}")
    return msgspec.json.decode(str(note))


def _note_kept(call: Call, nodes: list[Waiting]) -> None:
    from .state import all_states  # a store that does not sync never loads it

    kept = kept_nodes(call)
    for state in all_states(call.notes):
        if ids := [node.node for node in nodes if state.has(node.values["space"] or "")]:
            kept.setdefault(state.store, []).extend(ids)
    call.context.writer.put_note(_KEPT_NOTE, msgspec.json.encode(kept).decode())


def restore_used(call: Call, edited: Iterable[int] | None) -> bool:
    """Bring back the memories that a person has revived, and what edited memories link to. Return whether any were."""
    nodes = waiting(call)
    if not nodes:
        return False
    revived = [node for node in nodes if node.values["is_memory"] and not node.values["hidden"]]
    restore(call, revived)
    starts: Any = call.rows("MATCH (m:Memory) RETURN collect(id(m))")[0][0] if edited is None else list(edited)
    linked = {end for (end,) in call.rows(_LINKED, nodes=starts)}
    used = [node for node in nodes if node.node in linked and not node.values["is_memory"]]
    restore(call, used)
    return bool(revived or used)


def delete(call: Call, nodes: Iterable[int]) -> None:
    """Delete nodes, which keeps their history."""
    call.rows(f"{_EACH} DETACH DELETE n", nodes=sorted(nodes))


def follow(call: Call) -> None:
    """Erase or delete all that waits, as the other machine did. It must be the first write of its transaction."""
    from pyroaring import BitMap64

    from ..erasing.choosing import Choice  # loads NumPy
    from ..erasing.past import Past
    from ..erasing.removing import remove
    from ..provenance.deriving import derive, surroundings

    if not waiting(call):
        return
    in_use = f"{_WAITING} AND NOT n:Memory MATCH (n)<--(m:Memory) WHERE m.{PROPERTY} IS NULL OR m.hidden IS NULL"
    used = {node for (node,) in call.rows(f"{in_use} RETURN id(n)")}
    others = [node for node in waiting(call) if not node.values["is_memory"] and node.node not in used]
    nodes = memories(call) + others
    around = surroundings(call, (node.node for node in nodes))
    if erased := {node.node for node in nodes if node.before.is_erased}:
        marks = Erased(call)
        choice = Choice(Past.read(call), None, is_unseen=True)
        deleted = choice.past.search(choice.past.deleted, lambda id: by_id(id) in marks, "id")
        choice.take(choice.past.in_order(deleted | BitMap64(erased)))
        choice.take_unused()
        remove(call, choice, REASON, marks)
    delete(call, (node.node for node in nodes if node.node not in erased))
    derive(call, around)
