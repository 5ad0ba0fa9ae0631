"""Keep turns and sessions out of the memory: note that they stay out, and hide what is stored of them already.

The notes are graph notes, so they outlive a holder and an erasure. Their names are hashes, and they hold no text.

A session stays out after a resume, and in a fork whose transcript has the call or names its parent. An MCP call names
no session, so without a transcript it counts for every session whose turn is running at that moment.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from hashlib import blake2b
from typing import Any, Final, NamedTuple

from ..call import Call
from ..model.changing import Edit
from ..model.conversation import STORED, Part
from ..model.visibility import HIDDEN
from ..text.off_record import EXTENTS, Extent
from .rejection import retraction

_SHOWN: Final = """\
coalesce(m.space, '') = coalesce($space, '') AND m.hidden IS NULL
  AND NOT coalesce(m.locked, false) AND NOT coalesce(m.held, false)"""
_BY_KEY: Final = f"UNWIND $keys AS key MATCH (m:Memory {{key: key}}) WHERE {_SHOWN} RETURN id(m)"
_IN_SESSION: Final = f"MATCH (:Session {{id: $session}})<-[:IN_SESSION]-(m:Memory) WHERE {_SHOWN} RETURN id(m)"
_DISTILLED: Final = f"""\
UNWIND $nodes AS node MATCH (said)<-[:BASED_ON]-(m:Memory)
WHERE id(said) = node AND (m.distilled IS NOT NULL OR said.id IN m.corrects) AND {_SHOWN}
RETURN id(m), m {{.content, .subject, .predicate, .object}}"""
_UNPROTECTED: Final = """\
UNWIND $ids AS id MATCH (m:Memory {id: id})
WHERE m.hidden IS NULL AND NOT coalesce(m.locked, false) AND NOT coalesce(m.held, false)
RETURN DISTINCT id(m), m {.id, .content, .subject, .predicate, .object}"""
_CREATED: Final = f"UNWIND $ids AS id MATCH (:Memory {{id: id}})-[:{STORED} {{created: true}}]->(m) RETURN m.id"
_LATEST: Final = """\
MATCH (:Session {id: $session})<-[:IN_SESSION]-(m:Memory) WHERE m.message IS NOT NULL
RETURN m.id, m.key, m.message, m.speaker, m.at ORDER BY m.id DESC LIMIT 100"""


class StoredMessage(NamedTuple):
    """A message of ``latest_turns``."""

    id: str
    key: str
    part: str
    speaker: str | None
    at: object


def latest_turns(call: Call, session: str) -> Iterator[list[StoredMessage]]:
    """Yield a session's last turns, the latest first. Each has its replies, and the prompts of one person."""
    rows: list[Any] = call.rows(_LATEST, session=session)
    turn: list[StoredMessage] = []
    prompt: StoredMessage | None = None
    for message in map(StoredMessage._make, rows):
        if prompt and message.part != Part.UNFINISHED and message.speaker != prompt.speaker:
            yield turn[::-1]
            turn, prompt = [], None
        turn.append(message)
        if message.part == Part.PROMPT:
            prompt = message
    if turn:
        yield turn[::-1]


def hide_turn(call: Call, space: str | None, turn: Sequence[StoredMessage]) -> int:
    """Hide a turn with the memories that it created. Return their number."""
    created: list[Any] = call.rows(_CREATED, ids=[message.id for message in turn])
    return hide_stored(call, [id for (id,) in created]) + hide_messages(call, space, [message.key for message in turn])


def hide_stored(call: Call, ids: Iterable[str]) -> int:
    """Hide the memories of a private turn, and return their number.

    Each is hidden only once, so that reading the turn again does not undo a person's revival.
    """
    new = [id for id in ids if not _read(call, _name("stored", id))]
    rows: list[Any] = call.rows(_UNPROTECTED, ids=new) if new else []
    if rows:
        with Edit(call) as edit:
            edit.set({node: retraction(memory) | HIDDEN for node, memory in rows}, keeps_version=True)
    for _, memory in rows:
        call.context.writer.put_note(_name("stored", memory["id"]), "hidden")
    return len(rows)


def hide_messages(call: Call, space: str | None, keys: Iterable[str] = (), session: str | None = None) -> int:
    """Hide the messages with some keys or in a session, and what corrects or distils them. Return their number.

    What a person has locked or put on hold stays. A message's text is not refused in future, unlike that of another
    hidden memory: it may be a mere "yes".
    """
    rows: list[Any] = call.rows(_BY_KEY, keys=list(keys), space=space) if keys else []
    if session is not None:
        rows += call.rows(_IN_SESSION, session=session, space=space)
    if not rows:
        return 0
    changes: dict[int, Any] = {node: {"status": "retracted", **HIDDEN} for (node,) in rows}
    facts: list[Any] = call.rows(_DISTILLED, nodes=list(changes), space=space)
    changes |= {node: retraction(fact) | HIDDEN for node, fact in facts}
    with Edit(call) as edit:
        edit.set(changes, keeps_version=True)
    return len(changes)


def state_of(call: Call, session: str) -> str | None:
    """Return how much of a session is kept out: ``session``, or what ``storing.chats`` knows of its current turn."""
    return _read(call, _name("session", session))


def set_state(call: Call, session: str, state: str | None) -> None:
    """Note how much of a session is kept out."""
    if state != state_of(call, session):
        call.context.writer.put_note(_name("session", session), state)


def note_forgetting(call: Call, extent: str, is_private: bool) -> None:
    """Note that the caller forgets something now. A call names no session, so only its time tells the turn."""
    call.context.writer.put_note(_name(extent, "last", _home(call)), str(call.context.now_ns))
    if is_private:
        call.context.writer.put_note(_name("private", "last", _home(call)), str(call.context.now_ns))


def is_private_since(call: Call, time_ns: int) -> bool:
    """Return whether such a caller has passed ``keep_out`` since a time, and has not only removed a memory."""
    return int(_read(call, _name("private", "last", _home(call))) or 0) >= time_ns


def forgotten_since(call: Call, time_ns: int) -> Extent | None:
    """Return the most that a caller with the same home space has asked to keep out since a time."""
    for extent in EXTENTS:
        if int(_read(call, _name(extent, "last", _home(call))) or 0) >= time_ns:
            return extent
    return None


def _home(call: Call) -> str:
    return rights.home if (rights := call.context.caller.spaces) else ""


def _name(*parts: str) -> str:
    return "memory.kept_out." + blake2b(ascii(parts).encode(), digest_size=12).hexdigest()


def _read(call: Call, name: str) -> str | None:
    text = call.notes.get(name)
    return text if isinstance(text, str) else None
