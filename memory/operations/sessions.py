"""``timeline`` and ``undo_session``: memories by day and conversation."""

from __future__ import annotations

from itertools import pairwise
from string import Template
from typing import Annotated, Any, Final

from msgspec import Struct

from memoradb.core.errors import ArgumentError
from memoradb.core.temporal.datetimes import DateTime

from ..call import Call
from ..editing.forgetting import forget_all
from ..graph.spaces import is_limited, written
from ..local_time import bound
from ..model.changing import Edit
from ..model.conversation import session_in
from ..operation import Range, Skip, Written, operation
from ..operation_result import OperationResult
from ..schema import CAPTURED
from .questions import Mentioned, mentioned

_LATEST: Final = DateTime(3_000_000, 0, 0)
"""Later than any memory: after the year 9999."""
_END: Final = "RETURN datetime({date: date($day) + duration('P1D'), timezone: $zone})"
_DAY_BEFORE: Final = """\
MATCH (m:Memory) WHERE m.at < $end WITH m.at AS at ORDER BY at DESC LIMIT 1
WITH date(datetime({datetime: at, timezone: $zone})) AS day
RETURN toString(day), datetime({date: day, timezone: $zone}),
  datetime({date: day + duration('P1D'), timezone: $zone})"""
_SESSIONS: Final = """\
MATCH (m:Memory) WHERE m.at >= $start AND m.at < $end
OPTIONAL MATCH (m)-[:IN_SESSION]->(s)
WITH s, max(id(m)) AS node, count(*) AS memories
MATCH (last) WHERE id(last) = node
WITH s, memories, node, last.at AS at ORDER BY at DESC, node DESC SKIP $skip LIMIT $limit
RETURN s.id AS session, s.title AS title, at, memories, id(s) AS node"""
_FIRST: Final = "m.at >= $start AND m.at < $end WITH m ORDER BY m.at, id(m) LIMIT $shown"
_INSIDE: Final = f"""\
UNWIND $sessions AS session
CALL (session) {{ MATCH (s)<-[:IN_SESSION]-(m) WHERE id(s) = session AND {_FIRST} RETURN m }}
RETURN session, m.id ORDER BY m.at, id(m)"""
_OUTSIDE: Final = f"""\
MATCH (m:Memory) WHERE NOT EXISTS {{ (m)-[:IN_SESSION]->() }} AND {_FIRST}
RETURN null, m.id"""
_IS_PRESENT: Final = "m.status <> 'retracted' AND NOT (m.status = 'archived' AND m.removed IS NOT NULL)"
"""One that was removed with its source is left alone, so that it returns with the next import."""
_IS_CORRECTED: Final = f"""\
m.revision IS NOT NULL AND (m.sources IS NOT NULL OR s.id STARTS WITH '{CAPTURED}:' OR m.source = 'human_curation')"""
"""A corrected message, or a text that a person has corrected. A model's edit of its own memory protects nothing."""
_STAYS: Final = f"""\
coalesce(m.locked OR m.held OR ({_IS_CORRECTED}) OR EXISTS {{ (m)-[:FROM]->(e:Episode) WHERE e.session <> s.id }},
  false)"""
_UNDOABLE: Final = f"""\
UNWIND $sessions AS session MATCH (s) WHERE id(s) = session
  AND EXISTS {{ (s)<-[:IN_SESSION]-(m:Memory) WHERE {_IS_PRESENT} AND NOT {_STAYS} }}
RETURN session"""
_WEEK_ENDS: Final = """\
UNWIND range(0, 52) AS ago WITH date({timezone: $zone}) - duration({weeks: ago * $step}) AS day
RETURN toString(day), datetime({date: day + duration('P1D'), timezone: $zone})"""
_AGE_DAYS: Final = """\
MATCH (m:Memory) WHERE m.at < $end WITH m.at AS at ORDER BY at LIMIT 1
RETURN duration.inDays(date(at), date()).days"""
_AGE_DAYS_MAX: Final = 36_500
_PERIOD: Final = "MATCH (m:Memory) RETURN min(m.at), max(m.at)"
_COUNT: Final = "MATCH (m:Memory) WHERE m.at >= $start AND m.at < $end RETURN count(*)"


class Conversation(OperationResult, Struct):
    """The memories of one session on one day."""

    day: Annotated[str, "The date."]
    skip: Annotated[int, "The value of `skip` at which this day's list starts with it."]
    session: Annotated[str | None, "The session; none for the memories that have no session."]
    title: Annotated[str | None, "The title of an imported session."]
    at: Annotated[DateTime, "The time of its last memory."]
    total: Annotated[int, "Number of its memories, including those no longer current."]
    memories: Annotated[list[Mentioned], "Its first memories."]
    key_sentence: Annotated[str | None, "For a part of an imported chat: a sentence that sets it apart."] = None
    is_undoable: Annotated[bool, "Whether `undo_session` would remove any of the session's memories."] = False


class Timeline(OperationResult, Struct):
    """The result of ``timeline``."""

    conversations: Annotated[list[Conversation], "The sessions of each day, newest first."]
    weeks: Annotated[dict[str, int], "Number of memories in each of the last 52 weeks, by its last day."]
    memql: Annotated[str, "The statement that lists the sessions of the first day."]
    periods: Annotated[dict[str, int], "If there are older memories: the same for 52 periods that reach them."] = {}


@operation()
def timeline(
    call: Call,
    *,
    day: Annotated[str | None, "The latest date to list, such as 2026-03-01."] = None,
    zone: Annotated[str | None, "The time zone of the days, such as Europe/Rome; by default the store's."] = None,
    skip: Skip = 0,
    limit: Annotated[int, "Maximum number of conversations.", Range(1, 1_000)] = 15,
    shown: Annotated[int, "Maximum number of memories of each.", Range(0)] = 5,
) -> Timeline:
    """List the memories of all spaces by day and session, newest first. `skip` applies to the first day."""
    from ..search.chat_titles import titles_of_parts  # loads NumPy

    found, statements = list[Conversation](), list[str]()
    nodes: list[Any] = []
    zone = zone or call.zone or "Z"
    ((before,),) = call.rows(_END, day=day, zone=zone) if day else [(_LATEST,)]
    while len(found) < limit and (days := call.rows(_DAY_BEFORE, end=bound(before), zone=zone)):
        ((date, before, end),) = days
        given: dict[str, Any] = {"start": bound(before), "end": bound(end), "skip": skip, "limit": limit - len(found)}
        statements.append(Template(_SESSIONS).substitute({name: repr(value) for name, value in given.items()}))
        sessions = call.rows(_SESSIONS, **given)
        names = [node for *_, node in sessions]
        rows = call.rows(_INSIDE, **given, sessions=names, shown=shown)
        rows += call.rows(_OUTSIDE, **given, shown=shown) if None in names else []
        for place, (session, title, at, total, session_node) in enumerate(sessions, skip):
            memories = mentioned(call, [(id, None) for node, id in rows if node == session_node])
            found.append(Conversation(date, place, session, title, at, total, memories))
        nodes += names
        skip = 0
    for conversation, sentence in zip(found, titles_of_parts(call, nodes), strict=True):
        conversation.key_sentence = sentence
    undoable = {node for (node,) in call.rows(_UNDOABLE, sessions=nodes)}
    for conversation, node in zip(found, nodes, strict=True):
        conversation.is_undoable = node in undoable
    oldest: list[Any] = call.rows(_AGE_DAYS, end=bound(_LATEST))
    age = min(_AGE_DAYS_MAX, oldest[0][0]) if oldest else 0
    periods = _weeks(call, zone, (age + 1) // 364 + 1) if age >= 364 else {}
    return Timeline(found, _weeks(call, zone), statements[0] if statements else _PERIOD, periods)


def _weeks(call: Call, zone: str, step: int = 1) -> dict[str, int]:
    """Count the memories of each ``step`` weeks, oldest first. Those before the first memory need no statement."""
    ((uncounted,),) = call.rows("MATCH (m:Memory) RETURN count(*)")
    weeks: dict[str, int] = {}
    for (last, end), (_, start) in pairwise(call.rows(_WEEK_ENDS, zone=zone, step=step)):
        weeks[last] = call.rows(_COUNT, start=bound(start), end=bound(end))[0][0] if uncounted else 0
        uncounted -= weeks[last]
    return dict(reversed(weeks.items()))


_IN_SPACE: Final = "($space IS NULL OR coalesce(m.space, '') = $space)"
_STORED: Final = f"""\
MATCH (s:Session {{id: $session}})<-[:IN_SESSION]-(m:Memory) WHERE {_IS_PRESENT} AND {_IN_SPACE}
RETURN m.id, {_STAYS} ORDER BY m.id DESC"""
_DISTILLED: Final = """\
UNWIND $ids AS id MATCH (:Memory {id: id})<-[:BASED_ON]-(m:Memory)
WHERE m.distilled IS NOT NULL AND m.status <> 'retracted'
RETURN DISTINCT m.id, coalesce(m.locked, m.held) IS NOT NULL ORDER BY m.id DESC"""
_REPEATED: Final = f"MATCH (e:Episode {{session: $session}})<-[r:FROM]-(m:Memory) WHERE {_IN_SPACE}"
_REOPEN: Final = f"""\
{_REPEATED} AND m.ended_by IS NULL
MATCH (m)-[s:SUPERSEDES]->(old:Memory {{status: 'ended', ended_by: m.id, valid_to: e.at}})
WHERE e.at <> m.at
DELETE s RETURN id(old), old.id"""
_REOPENED: Final = {"status": "active", "ended_by": None, "valid_to": None, "own_valid_to": None}
_UNREPEAT: Final = f"{_REPEATED} AND NOT coalesce(m.locked, false) DELETE r RETURN m.id"


class UndoneSession(Written):
    """The result of ``undo_session``."""

    retracted: Annotated[list[str], "Ids of the session's memories that were retracted."]
    restored: Annotated[list[str], "Ids of the memories that are current again."]
    kept: Annotated[list[str], "Ids of those that stay, being corrected, locked, held or repeated by another session."]
    note: Annotated[str | None, "The memories that are now stale."] = None


@operation(writes=True, rearranges=True)
def undo_session(
    call: Call,
    session: Annotated[str, "The session's name."],
    reason: Annotated[str | None, "The reason for the change, recorded in the history."] = None,
    *,
    space: Annotated[str | None, "Only in this space, empty for none. By default in all that use the name."] = None,
) -> UndoneSession:
    """Undo what a session stored, in one transaction.

    Its memories are removed as wrong, with what was distilled from them. Those that it superseded are restored, and its
    repetitions no longer count as sources.
    """
    if call.context.caller.spaces is not None and (space is not None or is_limited(call)):
        space = written(call, space) or ""
    if space and call.rows("MATCH (s:Session {id: $id}) RETURN s.id", id=session_in(session, space)):
        session = session_in(session, space)
    stored = call.rows(_STORED, session=session, space=space)
    stored[:0] = call.rows(_DISTILLED, ids=[id for id, stays in stored if not stays])
    retracted = [id for id, stays in stored if not stays]
    restored = [id for _, ids in forget_all(call, retracted, "retracted").values() for id in ids]
    reopened: list[Any] = call.rows(_REOPEN, session=session, space=space)
    with Edit(call) as edit:
        edit.set({node: _REOPENED for node, _ in reopened}, overrides_lock=not call.is_by_model, keeps_version=True)
    restored += [id for _, id in reopened] + edit.restored
    if not call.rows(_UNREPEAT, session=session, space=space) and not retracted:
        hint = "Memories stay if they are corrected, locked or held, or another session repeated them."
        raise ArgumentError(f"Session `{session}` has nothing left to undo.", hint=hint if stored else None)
    return UndoneSession(retracted, sorted({*restored} - {*retracted}), [id for id, stays in stored if stays])
