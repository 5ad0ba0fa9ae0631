"""Bring the corrections and retractions of an export to the memories that the store has already.

An export has no version vectors. The store's own history tells instead whether a memory was changed here, and whether
the export shows a state that it has had before.
"""

from __future__ import annotations

from collections.abc import Mapping
from hashlib import blake2b
from itertools import pairwise
from typing import Any, Final

from memoradb.core.temporal.datetimes import DateTime

from ..call import Call
from ..editing.changes import correct
from ..editing.forgetting import forget_all
from ..editing.hiding import hide_all
from ..editing.stored_memory import StoredMemory
from ..graph.erased import Erased, by_id
from ..graph.said import expiry_of, said, stored
from ..model.changing import Edit, version_of
from ..model.fields import Use, named, type_of
from ..provenance.deriving import derive
from ..schema import CURRENT
from ..storing.rejection import KEYS
from ..upgrading import upgrade
from .declarations import Node

_TOLD: Final = {name: type_of(name) for name in (*named(Use.TELL), "at")}
_OURS: Final = f"""\
UNWIND $ids AS id MATCH (m:Memory {{id: id}}) WHERE m.locked IS NULL OR NOT m.locked
RETURN id, m {{.{", .".join(_TOLD)}, .valid_to, .ended_by, .own_valid_to, .status, .hidden, .held, .space, .version,
  .cued}}"""
_HISTORY: Final = """\
MATCH (m:Memory {id: $id}) CALL db.history(m) YIELD change, tool, properties RETURN change, tool, properties"""
_COPY: Final = """\
MATCH (m:Memory {id: $id}) WHERE NOT EXISTS { (:Memory {id: $values.id}) }
CREATE (copy:$($labels))-[:CONTRADICTS]->(m) SET copy = $values
WITH m, copy, [(m)-[:ABOUT]->(name) | name] AS names FOREACH (name IN names | CREATE (copy)-[:ABOUT]->(name))
RETURN id(copy)"""
_NOT_COPIED: Final = ("pinned", "locked", "held", "held_expiry", "reviewed")

_Memory = Mapping[str, Any]


def revise(call: Call, exported: Mapping[str, Node]) -> dict[str, str]:
    """Change the unlocked memories with these ids. Return ``corrected``, ``retracted`` or ``disputed`` for each."""
    outcomes: dict[str, str] = {}
    rows: list[Any] = call.rows(_OURS, ids=list(exported)) if exported else []
    for id, ours in rows:
        theirs = exported[id]["properties"]
        differs, retracts = _told(theirs) != _told(ours), _rejection(theirs) > _rejection(ours) and not ours["held"]
        if not (differs or retracts) or (ours["space"] or "") != (theirs.get("space") or ""):
            continue
        history: list[Any] = call.rows(_HISTORY, id=id)
        is_correction = differs and isinstance(theirs.get("content"), str) and not _rejection(ours)
        if is_correction and (outcome := _correct(call, exported[id], ours, history)):
            outcomes[id] = outcome
        restored = (old for *_, old in history if _rejection(old) >= _rejection(theirs))
        if retracts and all(version_of(old) < version_of(theirs) for old in restored):
            if theirs.get("hidden"):
                hide_all(call, [id])
            else:
                forget_all(call, [id], "retracted")
            _take_age(call, id, theirs, {})
            outcomes[id] = "retracted"
    return outcomes


def _correct(call: Call, node: Node, ours: _Memory, history: list[Any]) -> str | None:
    """Take over a newer claim, unless ours was changed here: then a new text becomes a memory beside it."""
    theirs = node["properties"]
    received: _Memory = {}
    if history and (history[0][0] == "created" or "revision" not in history[0][2]):
        received = history[0][2]
    for (*_, before), (_, tool, state) in pairwise(history):
        if tool == "memory.restore" and _told(state) != _told(before):
            received = state
    if _age(theirs) <= _age(received):
        return None
    is_undone = any(_told(old) == _told(theirs) and _age(old) >= _age(theirs) for *_, old in history)
    if _told(ours) == _told(received) and not is_undone:
        _take(call, theirs, ours)
        return "corrected"
    is_new = all(text_and_value(old) != text_and_value(theirs) for *_, old in history)
    return "disputed" if is_new and theirs.get("status") in CURRENT and _copy(call, node) else None


def _take(call: Call, theirs: _Memory, ours: _Memory) -> None:
    given = {name: value for name, value in _told(theirs).items() if value != _told(ours)[name]}
    if ours["held"]:
        given.pop("valid_to", None)
    if text_and_value(theirs) != text_and_value(ours):  # these describe the new text
        if not given.get("cues"):  # their lack is no person's wish, and a distilling model may write some
            given.pop("cues", None)
        cells = said(["Memory"], theirs)
        if theirs.get("refers_to"):  # they count from the day of the correction, not from that of the import
            given |= {"refers_to": theirs["refers_to"], "own_refers_to": None}
        given |= {name: cells[name] for name in ("source", "trust") if name in cells}
        given |= {name: theirs[name] for name in KEYS if name in theirs and not _rejection(theirs)}
    correct(call, StoredMemory(call, theirs["id"]), given)
    _take_age(call, theirs["id"], theirs, {"checked_at": theirs.get("checked_at")})


def _take_age(call: Call, id: str, theirs: _Memory, values: _Memory) -> None:
    """Give a memory at least the version of its export, so that the next import finds nothing newer."""
    memory = StoredMemory(call, id)
    version = max(memory.version, version_of(theirs))
    with Edit(call) as edit:
        edit.set({memory.node: {**values, "version": version}}, keeps_version=True)


def _copy(call: Call, node: Node) -> bool:
    """Store an exported text as a rival of its memory. Its id is computed, so that this happens once."""
    theirs = node["properties"]
    id = theirs["id"][:10] + blake2b(ascii((theirs["id"], text_and_value(theirs))).encode(), digest_size=3).hexdigest()
    if by_id(id) in Erased(call):
        return False
    unlocked = {name: value for name, value in theirs.items() if name not in _NOT_COPIED}
    labels, values = stored(said(node["labels"], unlocked | {"id": id, "copy_of": theirs["id"]}))
    created: list[Any] = call.rows(_COPY, id=theirs["id"], labels=labels, values=values)
    derive(call, [node for (node,) in created])
    upgrade(call, [node for (node,) in created])
    return bool(created)


def _told(memory: _Memory) -> dict[str, Any]:
    told = {name: value if isinstance(value := memory.get(name), type) else None for name, type in _TOLD.items()}
    if memory.get("cued"):  # each store's distilling model may write its own
        told["cues"] = None
    return told | {"valid_to": end if isinstance(end := expiry_of(memory), DateTime) else None}


def text_and_value(memory: _Memory) -> tuple[Any, Any]:
    """Return what two versions of a memory must share to say the same."""
    return memory.get("content"), memory.get("object")


def _rejection(memory: _Memory) -> int:
    """Rank a hidden memory above a retracted one, and that above all others."""
    return (memory.get("status") == "retracted") * (2 if memory.get("hidden") else 1)


def _age(memory: _Memory) -> tuple[int, int]:
    """Order the states that a memory has had in one store."""
    return time.utc_ns() if isinstance(time := memory.get("checked_at"), DateTime) else 0, version_of(memory)
