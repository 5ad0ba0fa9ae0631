"""Make forgotten, ended or withheld memories current, and end what they supersede."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Final

from memoradb.core.errors import ArgumentError
from memoradb.core.values import Value

from ..call import Call
from ..graph.predicates import Predicate
from ..local_time import has_passed
from ..model.changing import Edit
from ..model.visibility import ADMITTED, is_admitted
from ..schema import CURRENT, FORGOTTEN
from ..storing.rejection import KEYS
from .rounds import Ties
from .stored_memory import StoredMemory

_SAME_SPACE: Final = "coalesce(m.space, '') = coalesce(old.space, '')"
"""Stores of version 0.1.0 can have ``SUPERSEDES`` and ``replaces`` that cross spaces."""
_END_AGAIN: Final = f"""\
UNWIND $ids AS id MATCH (m:Memory {{id: id}})-[:SUPERSEDES]->(old:Memory)
WHERE old.status IN {list(CURRENT)} AND NOT coalesce(old.locked, false) AND {_SAME_SPACE}
SET old.own_valid_to = CASE WHEN old.ended_by IS NULL THEN old.valid_to ELSE old.own_valid_to END
SET old.status = 'ended', old.ended_by = id, old.valid_to = coalesce(old.valid_to, m.valid_from, m.at)"""
_DETACH_SUCCESSORS: Final = "UNWIND $ids AS id MATCH (:Memory {id: id})<-[r:SUPERSEDES]-() DELETE r"
_SUPERSEDE: Final = f"""\
UNWIND $pairs AS pair MATCH (m:Memory {{id: pair[0]}}), (old:Memory {{id: pair[1]}}) WHERE {_SAME_SPACE}
MERGE (m)-[:SUPERSEDES]->(old)
SET old.status = CASE old.status WHEN 'pending' THEN 'archived' ELSE old.status END
RETURN id(old)"""
_SAME_KEY: Final = f"""\
UNWIND $rows AS row MATCH (m:Memory {{key: row[1]}})
WHERE m.status IN {list(CURRENT)} AND coalesce(m.space, '') = row[2] AND coalesce(m.project, '') = row[3]
RETURN row[0], m.id"""
_ENDED_AGAIN: Final = "UNWIND $ids AS id MATCH (m:Memory {id: id}) WHERE m.ended_by IS NOT NULL RETURN id, m.ended_by"


def supersede(call: Call, replaced: Mapping[str, Iterable[str]]) -> None:
    """End memories in favour of others, given by the id of each successor. Those that are gone or elsewhere stay."""
    if pairs := [[id, other] for id, others in replaced.items() for other in sorted({*others})]:
        superseded: list[Any] = call.rows(_SUPERSEDE, pairs=pairs)
        Edit(call).check(node for (node,) in superseded)
    call.rows(_END_AGAIN, ids=list(replaced))


def admit(call: Call, edit: Edit, memories: Iterable[StoredMemory]) -> None:
    """Apply what storing put off, for those of some memories that are withheld. The caller makes them current."""
    if not (withheld := [memory for memory in memories if not is_admitted(memory.values)]):
        return
    replaced = {memory.id: [*memory.values.get("replaces", ())] for memory in withheld}
    keyed = [[memory.id, *key] for memory in withheld if (key := _own_key(memory))]
    rows: list[Any] = call.rows(_SAME_KEY, rows=keyed) if keyed else []
    for id, other in rows:
        replaced[id].append(other)
    supersede(call, replaced)
    declared = {one.topic[1]: one.values["functional"] for one in withheld if one.topic and "functional" in one.values}
    for predicate, is_functional in declared.items():
        Predicate.read(call, predicate).declare(call, is_functional)
    admitted = ADMITTED | {"replaces": None, "functional": None}
    edit.set({memory.node: admitted for memory in withheld}, overrides_lock=True, keeps_version=True)


def _own_key(memory: StoredMemory) -> tuple[Value, Value, Value] | None:
    """Return the key that its caller gave a memory, with the space and project in which that is unique."""
    values = memory.values
    if memory.named_times() is not None or values.get("key") is None:
        return None
    return values["key"], values.get("space") or "", values.get("project") or ""


def revive_all(call: Call, ids: Iterable[str]) -> list[str]:
    """Make memories current, and end those that they had superseded. Return those that had something to take back."""
    memories = {memory.id: memory for memory in StoredMemory.all(call, dict.fromkeys(ids))}
    ties = Ties(call, {memory.node: memory.values for memory in memories.values()})
    ties.tie_topics(lambda values: values.get("status") not in FORGOTTEN or "ended_by" in values)
    for memory in memories.values():
        for shared in (memory.id, *memory.values.get("replaces", ()), *filter(None, [_own_key(memory)])):
            ties.tie(memory.node, shared)
    revived = set[str]()
    for number, round in enumerate(ties.rounds()):
        revived.update(_revive(call, StoredMemory.all(call, round) if number else [memories[id] for id in round]))
    return [id for id in memories if id in revived]


def _revive(call: Call, memories: Sequence[StoredMemory]) -> list[str]:
    """Revive memories that do not affect each other."""
    changes = {memory: values for memory in memories if (values := _revival(call, memory))}
    if not (ids := [memory.id for memory in changes]):
        return []
    with Edit(call) as edit:
        admit(call, edit, changes)
        edit.set({memory.node: values for memory, values in changes.items()})
        call.rows(_DETACH_SUCCESSORS, ids=ids)
        call.rows(_END_AGAIN, ids=ids)
    # A forgotten fact returns to its place in the past, but an ended one cannot get ahead of a later one.
    facts = [memory.id for memory in changes if memory.topic is not None and _was_ended(memory)]
    for id, later in call.rows(_ENDED_AGAIN, ids=facts) if facts else ():
        raise ArgumentError(f"The later fact `{later}` ends memory `{id}`.", hint="Retract that first.")
    return ids


def _was_ended(memory: StoredMemory) -> bool:
    return memory.values.get("status") == "ended" or (memory.status == "ended" and "ended_by" in memory.values)


def _revival(call: Call, memory: StoredMemory) -> dict[str, Value] | None:
    """Return the properties that make a memory current, or None if there is nothing to take back."""
    old = memory.values
    has_expired = memory.is_current_or_lapsed and has_passed(memory.expiry, call.context.now_ns)
    if memory.is_current_or_lapsed and not (has_expired or _was_ended(memory)):
        return None
    values: dict[str, Value] = {"status": "active", "checked_at": call.now}
    if "removed" in old:
        values["removed"] = None
    if has_expired:
        values |= {"valid_to": None, "key": memory.key_for(old | {"valid_to": None})}
    elif old["status"] == "ended" or "ended_by" in old:
        values |= {"ended_by": None, "valid_to": None, "own_valid_to": None}
    if old.get("status") == "retracted":
        values |= dict.fromkeys(KEYS)
    return values
