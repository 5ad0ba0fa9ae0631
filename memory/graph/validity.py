"""Derive the statuses and ends of memories from what was said, their successors and the facts of their topics.

A memory whose successor is announced for a later time gets its end, but stays current until it lapses then.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from functools import cache, partial
from typing import Any, Final

from memoradb.core.concurrency.pieces import checked
from memoradb.core.temporal.datetimes import DateTime

from ..call import Call
from ..local_time import has_passed, is_announced
from ..schema import CURRENT
from .facts import Fact, by_speaker, facts_of_each, settle
from .names import names_by_space
from .predicates import Predicate
from .said import VALIDITY, expiry_of, life_of

_SAME_SPACE: Final = "coalesce(m.space, '') = coalesce(n.space, '')"
_READ: Final = f"""\
UNWIND $ids AS id MATCH (m:Memory {{id: id}})
RETURN m {{node: id(m), .id, .status, .valid_to, .ended_by, .own_valid_to, .locked, .valid_from,
  .subject, .predicate, .space, .project,
  successors: [(m)<-[:SUPERSEDES]-(n:Memory) WHERE {_SAME_SPACE} AND n.id IS NOT NULL
    | n {{.id, .status, .hidden, .at, .valid_from, start: coalesce(n.valid_from, n.at)}}],
  replaced: [(m)-[:SUPERSEDES]->(n:Memory) WHERE {_SAME_SPACE} | n.id]}}"""
_EXISTING: Final = "UNWIND $ids AS id MATCH (m:Memory {id: id}) RETURN id"
_SET: Final = "UNWIND $rows AS row MATCH (m) WHERE id(m) = row[0] SET m += row[1]"
_SUPERSEDED: Final = "MATCH (:Memory)-[:SUPERSEDES]->(m:Memory) RETURN DISTINCT m.id"
_WITH_SUPERSEDES: Final = "UNWIND $ids AS id MATCH (m:Memory {id: id}) WHERE EXISTS { (m)-[:SUPERSEDES]-() } RETURN id"


def settle_successions(call: Call, ids: Iterable[str]) -> None:
    """Complete an operation's change to these memories, if they supersede others or are superseded."""
    linked: list[Any] = call.rows(_WITH_SUPERSEDES, ids=list(ids))
    Affected(call, (id for (id,) in linked)).settle(keeps_ends=True)


def guess_given_ends(call: Call) -> set[int]:
    """Mark the given ends that earlier releases did not keep apart, and return the nodes that changed."""
    superseded: list[Any] = call.rows(_SUPERSEDED)
    return Affected(call, (id for (id,) in superseded)).settle(keeps_ends=True)


class Affected:
    """Some memories, those that they supersede, and the facts of their functional topics."""

    def __init__(self, call: Call, ids: Iterable[str]) -> None:
        self._call = call
        self.memories: dict[str, dict[str, Any]] = {}
        self._topics: dict[tuple[str, ...], list[Fact]] = {}
        self._facts: set[str] = set()
        """The memories whose ends ``settle_again`` decides."""
        names, predicate, seen = names_by_space(call), cache(partial(Predicate.read, call)), set[Any]()
        waiting = set(ids)
        while waiting := {id for id in waiting if isinstance(id, str)} - self.memories.keys():
            rows: list[Any] = call.rows(_READ, ids=sorted(waiting))
            waiting, functional = set[Any](), list[Any]()
            for (memory,) in checked(rows):
                self.memories[memory["id"]] = memory
                waiting.update(memory["replaced"])
                topic = memory["subject"], memory["predicate"], memory["space"] or "", memory["project"] or ""
                if {*map(type, topic)} != {str}:
                    continue
                if not predicate(topic[1]).is_functional:
                    if predicate(topic[1]).declared:
                        self._facts.add(memory["id"])
                elif topic not in seen:
                    seen.add(topic)
                    functional.append(topic)
            for facts in facts_of_each(call, names, [(one, predicate(one[1])) for one in by_speaker(call, functional)]):
                self._topics[members := tuple(fact.id for fact in facts)] = facts
                self._facts.update(members)
                waiting.update(members)

    def settle(self, *, keeps_ends: bool = False) -> set[int]:
        """Write the differences. Return the nodes for which that changes what counts as said.

        With ``keeps_ends``, a superseded memory's end that does not follow from its successor counts as given.
        """
        enders = {ender for memory in self.memories.values() if isinstance(ender := memory["ended_by"], str)}
        gone = enders - self.memories.keys()
        gone -= {id for (id,) in self._call.rows(_EXISTING, ids=sorted(gone))} if gone else set()
        new = {id: self._by_successors(memory, gone, keeps_ends) for id, memory in self.memories.items()}
        for _, facts in sorted(self._topics.items()):
            for fact in facts:
                fact.status, fact.end, fact.ended_by = (new[fact.id][name] for name in VALIDITY[:3])
                fact.is_superseded = any(one["status"] != "retracted" for one in self._successors(fact.id))
                fact.is_superseded |= life_of(new[fact.id]) == "ended"  # as by a memory that is gone
            for fact in settle(facts, self._call.context.now_ns):
                new[fact.id] |= fact.holds
        rows, retold = list[Any](), set[int]()
        for id, values in new.items():
            old = self.memories[id]
            if not values["ended_by"] or values["own_valid_to"] != expiry_of(values):
                values["own_valid_to"] = None
            if any(values[name] != old[name] for name in VALIDITY):
                rows.append([old["node"], values])
                if _is_kept(old) or (life_of(old), expiry_of(old)) != (life_of(values), expiry_of(values)):
                    retold.add(old["node"])
        if rows:
            self._call.rows(_SET, rows=rows)
        return retold

    def _by_successors(self, memory: dict[str, Any], gone: set[str], keeps_ends: bool) -> dict[str, Any]:
        """Return a memory's validity before the facts of its topic are considered."""
        if isinstance(memory["ended_by"], str) and memory["ended_by"] in gone:  # what it had ended stays ended
            memory = memory | {"ended_by": None}
            if memory["status"] != "archived":  # an archived one goes to its next successor, as in any other store
                return {name: memory[name] for name in VALIDITY}
        if _is_kept(memory):
            return {name: memory[name] for name in VALIDITY}
        life, expiry = life_of(memory), expiry_of(memory)
        successors = self._successors(memory["id"])
        # Hiding gives a fact its end, and leaves the end of any other memory to the hidden one.
        ending = [n for n in successors if n["status"] != "retracted" or (n["hidden"] and not memory["predicate"])]
        if life == "archived" and memory["id"] not in self._facts:  # it stays merged into a retracted memory
            ending = ending or successors
        if not ending or life not in (*CURRENT, "archived"):
            return {"status": life, "valid_to": expiry, "ended_by": None, "own_valid_to": None}
        ender = ending[0] if life == "archived" else _first_in_force(ending)
        start = ender["start"] if life != "archived" and isinstance(ender["start"], DateTime) else None
        derived_ends = [successor["start"] for successor in ending] if start else []
        if keeps_ends and not expiry and memory["valid_to"] not in derived_ends:
            expiry = memory["valid_to"]
        status, end = life if life == "archived" else "ended", expiry or start
        # An announcement that is replaced from its own start on will never hold.
        if start and is_announced(ender, self._call.context.now_ns) and not is_announced(memory, start.utc_ns() - 1):
            status, end = life, expiry if has_passed(expiry, start.utc_ns()) else start
        return {"status": status, "valid_to": end, "ended_by": ender["id"], "own_valid_to": expiry}

    def _successors(self, id: str) -> list[Any]:
        """Return a memory's successors, oldest first. The newest of a ring has none within the ring."""
        found = [one for one in self.memories[id]["successors"] if one["status"] != "pending"]
        found = sorted((one for one in found if isinstance(one["id"], str)), key=lambda one: one["id"])
        if found and found[0]["id"] <= id:
            ring = self._reached(id, lambda memory: memory["replaced"])
            ring &= self._reached(id, lambda memory: (one["id"] for one in memory["successors"]))
            if id == max(ring):
                return [one for one in found if one["id"] not in ring]
        return found

    def _reached(self, id: str, step: Callable[[Any], Iterable[str]]) -> set[str]:
        found, waiting = {id}, [id]
        while waiting:
            for other in step(self.memories[waiting.pop()]):
                if other in self.memories and other not in found and self.memories[other]["status"] != "retracted":
                    found.add(other)
                    waiting.append(other)
        return found


def _first_in_force(successors: list[Any]) -> Any:
    """Return the oldest of some successors. If that was announced in advance, another may begin before it."""
    oldest = successors[0]
    if isinstance(oldest["at"], DateTime) and is_announced(oldest, oldest["at"].utc_ns()):
        dated = [successor for successor in successors if isinstance(successor["start"], DateTime)]
        return min(dated, key=lambda successor: successor["start"].utc_ns())
    return oldest


def _is_kept(memory: dict[str, Any]) -> bool:
    return bool(memory["locked"]) or memory["status"] == "retracted"
