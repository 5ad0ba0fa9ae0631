"""Retract or archive memories, and take back the ends that the retracted ones had caused."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping
from typing import Any, Final

from ..call import Call
from ..graph.facts import Topic
from ..model.changing import Edit, topic_of
from ..model.status import status_of
from ..model.visibility import no_memory
from ..schema import CURRENT
from ..storing.rejection import retraction
from .rounds import Ties

_FORGETTABLE: Final = """\
UNWIND $ids AS id MATCH (m:Memory {id: id})
RETURN id, m {node: id(m), .id, .status, .ended_by, .content, .subject, .predicate, .object, .space, .project}"""
ENDED: Final = f"""\
MATCH (m:Memory {{id: id}})-[:SUPERSEDES]->(old:Memory {{ended_by: id}})
WHERE old.status IN {[*CURRENT, "ended"]} AND NOT coalesce(old.locked, false)"""
"""Matches as ``old`` what the memory ``id`` has ended."""
IS_DERIVED: Final = "old.own_valid_to IS NULL AND old.valid_to = coalesce(m.valid_from, m.at)"
"""Earlier releases did not set ``own_valid_to``, so the times are compared too."""
_HAND_OVER: Final = f"""\
UNWIND $pairs AS pair WITH pair[0] AS id, pair[1] AS next_id {ENDED}
MATCH (next:Memory {{id: next_id}}) WHERE next <> old
SET old.ended_by = next_id, old.valid_to =
  CASE WHEN {IS_DERIVED} THEN coalesce(next.valid_from, next.at) ELSE old.valid_to END
CREATE (next)-[:SUPERSEDES]->(old)"""
_RESTORE: Final = f"""\
UNWIND $ids AS id {ENDED}
SET old.valid_to = CASE WHEN {IS_DERIVED} THEN null ELSE coalesce(old.own_valid_to, old.valid_to) END
SET old.status = CASE old.status WHEN 'ended' THEN 'active' ELSE old.status END
SET old.ended_by = null, old.own_valid_to = null
RETURN id, old {{.id, .subject, .predicate, .space, .project}}"""
_STILL_ENDED: Final = "UNWIND $ids AS id MATCH (m:Memory {id: id, status: 'ended'}) RETURN id"


def forgettable(call: Call, ids: Iterable[str]) -> dict[str, dict[str, Any]]:
    """Read memories even if they are withheld, since a model may take back what it has proposed."""
    wanted = list(dict.fromkeys(ids))
    rows: list[Any] = call.rows(_FORGETTABLE, ids=wanted)
    found = dict(reversed(rows))
    for id in wanted:
        if id not in found:
            raise no_memory(call, id)
    return {id: found[id] for id in wanted}


def forget_all(call: Call, ids: Iterable[str], mode: str, *, disputes: bool = True) -> dict[str, tuple[str, list[str]]]:
    """Give memories the status ``mode``. Return for each its status, and the ids of those that become current again.

    Each topic is settled only after the last of its facts.
    """
    memories = forgettable(call, ids)
    ties = Ties(call, {memory["node"]: memory for memory in memories.values()})
    ties.tie_topics()
    statuses = dict.fromkeys(memories, mode)
    restored: dict[str, list[str]] = {id: [] for id in memories}
    topics = defaultdict[str, list[Topic | None]](list)
    with Edit(call, disputes=disputes) as edit:
        for number, round in enumerate(ties.rounds()):
            read = forgettable(call, round) if number else {id: memories[id] for id in round}
            gone = {id: memory["node"] for id, memory in read.items() if memory["status"] in ("retracted", mode)}
            edit.check(gone.values(), ends=True)
            statuses |= {id: status_of(call, node) for id, node in gone.items()}
            going = {id: memory for id, memory in read.items() if id not in gone}
            released = _forget(call, edit, going, mode)
            ended = (
                {id for (id,) in call.rows(_STILL_ENDED, ids=[old["id"] for _, old in released])} if released else ()
            )
            for id, memory in (*going.items(), *released):
                topics[id].append(topic_of(memory))
            for id, old in released:
                restored[id] += () if old["id"] in ended else [old["id"]]
        last_of_topic = {topic: id for id in memories for topic in topics[id] if topic}
        for fact, topic in edit.settle(list(last_of_topic)).items():
            restored[last_of_topic[topic]].append(fact)
    return {id: (status, restored[id]) for id, status in statuses.items()}


def _forget(call: Call, edit: Edit, memories: Mapping[str, Any], mode: str) -> list[Any]:
    """Forget memories that do not affect each other. Pair the id of each with every memory that it releases."""
    is_wrong = mode == "retracted"
    changes = {memory["node"]: retraction(memory) if is_wrong else {"status": mode} for memory in memories.values()}
    edit.set(changes, keeps_version=True)
    released: list[Any] = []
    if is_wrong and memories and "SUPERSEDES" in call.context.view.relationship_types():
        # What a replaced memory had replaced stays outdated.
        if pairs := [[id, memory["ended_by"]] for id, memory in memories.items() if _is_replaced(memory)]:
            call.rows(_HAND_OVER, pairs=pairs)
        released = call.rows(_RESTORE, ids=list(memories))
    edit.settle([])  # the next round may have one of those
    return released


def _is_replaced(memory: Mapping[str, Any]) -> bool:
    return memory["status"] == "ended" or (memory["status"] in CURRENT and bool(memory["ended_by"]))
