"""Find the sessions in which memories may have been said.

They follow from structure: those of a memory and of its evidence, and those that ran when it was stored or given.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Sequence
from typing import Any, Final, NamedTuple

from memoradb.core.concurrency.pieces import checked
from memoradb.core.temporal.datetimes import at_instant

from ..activity.conversations import TURN_NS_MAX
from ..activity.question_log import Asked
from ..call import Call
from ..ids import first_id_at, time_of_id
from ..model.conversation import session_in
from ..schema import CAPTURED, RESTS_ON

NEAREST: Final = 16
"""The messages on each side of a moment whose sessions may have run then."""
MOMENTS_MAX: Final = 10
"""The latest questions without a session whose time is used to find one."""

_ORIGINS: Final = f"""\
UNWIND $ids AS id MATCH (m:Memory {{id: id}})
RETURN id, id(m), m.space, m.content, m.former,
  [(m)-[:IN_SESSION]->(s) | s.id] + [(m)-[:FROM]->(e:Episode) | e.session]
  + [(m)-[:{"|".join(RESTS_ON)}]->()-[:IN_SESSION]->(s) | s.id], [(m)-[:FROM]->(e:Episode) | e.id]"""
_NEAR: Final = f"""\
UNWIND $spans AS span WITH span[0] AS moment, span[1] AS since, span[2] AS until
CALL (since, until) {{{{
  MATCH (m:Memory) WHERE since <= m.{{key}} < until AND m.message IS NOT NULL AND coalesce(m.space, '') = $space
  RETURN m ORDER BY {{rank}} {{order}} LIMIT {NEAREST}
}}}}
MATCH (m)-[:IN_SESSION]->(s) RETURN DISTINCT moment, id(s)"""
_NAMED: Final = "UNWIND $names AS name MATCH (s:Session {id: name}) RETURN name, id(s)"


class Said(NamedTuple):
    """A memory, and where it came from."""

    id: str
    node: int
    content: str
    former: object
    sessions: list[Any]
    """The names of its own sessions, and of those of its evidence."""
    episodes: list[Any]


def said_by_space(call: Call, ids: Iterable[str]) -> dict[str, list[Said]]:
    """Read some memories, unless the store has no session in which they could have been said."""
    found, wanted = defaultdict[str, list[Said]](list), list(dict.fromkeys(ids))
    rows: list[Any] = call.rows(_ORIGINS, ids=wanted) if wanted and "Session" in call.context.view.labels() else []
    for id, node, space, content, *others in rows:
        found[space if isinstance(space, str) else ""].append(Said(id, node, str(content), *others))
    return found


def questions_answered_with(call: Call, ids: Collection[str]) -> dict[str, list[Asked]]:
    """Return the recorded questions, newest first, for each of some memories that was given."""
    log = call.state.question_log
    return {id: list(log.newest(memory=id)) for id in checked(sorted(log.given().to_anyone.intersection(ids)))}


def captured_names(session: str, space: str) -> list[str]:
    """Return the stored names of a client's session and, since a subagent's is named after it, of its parent."""
    return [session_in(f"{CAPTURED}:{name}", space) for name in {session, session.rpartition("/")[0]}]


def sessions_of_each(call: Call, space: str, memories: Sequence[Said]) -> list[frozenset[int]]:
    """Return for each memory of a space the nodes of its sessions."""
    questions = questions_answered_with(call, [memory.id for memory in memories])
    occasions = [_occasions(memory, space, questions.get(memory.id, ())) for memory in checked(memories)]
    sessions = defaultdict[str | int, set[int]](set)
    rows: list[Any] = call.rows(_NAMED, names=sorted({name for names, _ in occasions for name in names}))
    rows += _running_at(call, space, sorted({moment for _, moments in occasions for moment in moments}))
    for occasion, node in rows:
        sessions[occasion].add(node)
    return [frozenset[int]().union(*(sessions[one] for one in (*names, *moments))) for names, moments in occasions]


def _occasions(memory: Said, space: str, questions: Iterable[Asked]) -> tuple[list[str], list[int]]:
    """Return the names of a memory's sessions, and the times at which others may have heard it."""
    names = [name for name in memory.sessions if isinstance(name, str)]
    stored = (time_of_id(own) for own in (memory.id, *memory.episodes[-MOMENTS_MAX:]) if isinstance(own, str))
    unnamed: list[int] = []
    for asked in questions:
        if isinstance(session := asked.inputs.get("session"), str) and asked.operation in ("remind", "briefing"):
            names += captured_names(session, space)
        else:  # a tool call names no session
            unnamed.append(asked.time_us * 1_000)
    return names, [*(at.utc_ns() for at in stored if at is not None), *unnamed[:MOMENTS_MAX]]


def _running_at(call: Call, space: str, moments: Sequence[int]) -> list[Any]:
    """Return each moment with the sessions of the messages that were said or stored just before or after it."""
    times = [(max(0, moment - TURN_NS_MAX), moment, moment + TURN_NS_MAX) for moment in moments]
    bounds: dict[tuple[str, str], list[Any]] = {
        ("at", "m.at"): [[at_instant(time, 0) for time in own] for own in times],
        # After a large import, numbers sort far faster than texts.
        ("id", "id(m)"): [list(map(first_id_at, own)) for own in times],
    }
    found: list[Any] = []
    for (key, rank), around in bounds.items() if moments else ():
        for order, first in (("DESC", 0), ("ASC", 1)):
            spans = [[moment, *own[first : first + 2]] for moment, own in zip(moments, around, strict=True)]
            found += call.rows(_NEAR.format(key=key, rank=rank, order=order), spans=spans, space=space)
    return found
