"""Recognise the runs of a scheduled or heartbeat prompt that a client passes as the user's text.

A person repeats words too, so the text alone does not tell. A run changes no files, and either nobody types anything
else in its sessions, or a long prompt gets the very reply that it got before. A prompt that means other days than an
earlier one, such as "I ran 5 km today", is no run of it. Neither is one whose opposite was typed since, as with a ban
that is lifted and then put back.

A long prompt has at least 40 characters, and must not answer a question. Another person's prompt is never a run.
"""

from __future__ import annotations

from collections.abc import Iterable
from datetime import datetime
from itertools import islice, takewhile
from typing import Any, Final, NamedTuple

from msgspec import Struct

from memoradb.core.temporal.calendar import SECOND_NS
from memoradb.core.temporal.datetimes import at_instant
from memoradb.memory.attribute import HasMemory
from memoradb.memory.local_time import days_meant
from memoradb.memory.operations.capture import may_say
from memoradb.memory.text.patterns import objects
from memoradb.storage.text.tokens import tokens

from .unwritten import Unwritten

PROMPT_MIN: Final = 24
"""The fewest characters of a prompt that is taken for a scheduled one although its reply changes."""
AMID_TALK_MIN: Final = 40
"""The fewest characters of a prompt that is taken for a heartbeat in a session in which a person types too."""
SOUGHT_WORDS: Final = 3
"""The longest words of a prompt, by each of which its opposite is looked up."""

_ANY, _AMONG = "MATCH (m:Memory) WHERE ", "UNWIND $nodes AS node MATCH (m:Memory) WHERE id(m) = node AND "
_STORED: Final = """\
m.content IN $texts AND m.status = 'active' AND coalesce(m.space, '') = coalesce($space, '')
MATCH (m)-[:IN_SESSION]->(s:Session) WHERE s.id STARTS WITH $prefix
RETURN s.id, m.speaker, m.content, m.project, m.key, m.at.epochSeconds,
  [(m)<-[:ANSWERS]-(a) | a.content] + [(m)-[:NEXT]->(a) | a.content],
  NOT EXISTS { (s)<-[:IN_SESSION]-(other {speaker: 'user'}) WHERE other.content <> m.content }
ORDER BY m.id"""
_TYPED_SINCE: Final = """\
m.speaker = 'user' AND m.at.epochSeconds > $seconds AND coalesce(m.project, '') = coalesce($project, '')
RETURN DISTINCT m.content"""
_TYPED: Final = """\
MATCH (:Session {id: $session})<-[:IN_SESSION]-(m:Memory {speaker: 'user'}) RETURN DISTINCT m.content LIMIT 2"""


class Asked(NamedTuple):
    """What is equal for the runs of one prompt."""

    text: str
    project: str | None
    days: tuple[str, ...]


class Opening(NamedTuple):
    """A turn that may be a further run."""

    prompt: str | None
    reply: str
    is_alone: bool
    """Whether nothing else was typed in its session before."""
    is_reply_stored: bool


class _Prompt(Struct):
    key: str
    replies: set[str]
    is_unattended: bool
    """Whether nothing else was typed in its session."""
    seconds: int | None = None
    """When it was last stored, in seconds since 1970. None once the stored later prompts have been checked."""


class Recurring:
    """What a space has captured of some texts, and what is typed in one session."""

    def __init__(self, database: HasMemory, session: str, space: str | None, texts: Iterable[str]) -> None:
        self._database, self._session = database, session
        self._space = space
        self._prompts: dict[Asked, _Prompt] = {}
        self._zone: str | None = None
        self._replies: set[tuple[str, str | None]] = set()
        self._sessions: dict[str, set[str]] = {}
        """The sessions that have each of the texts."""
        self.typed: set[str] = set()
        """The prompts of the session so far."""
        self._in_order: list[str] = []
        """Those that this capture has read, with their repetitions."""
        given = {"texts": list(set(texts)), "space": space, "prefix": session.partition(":")[0]}
        rows: Any = ()
        if given["texts"]:
            candidates = database.memory.run(may_say, {"texts": given["texts"], "space": space})
            nodes = candidates.nodes
            self._zone = candidates.zone
            if nodes != []:
                rows = database.execute((_ANY if nodes is None else _AMONG) + _STORED, given | {"nodes": nodes}).rows
        for stored_in, speaker, text, project, key, seconds, replies, is_unattended in rows:
            self._sessions.setdefault(text, set()).add(stored_in)
            if speaker != "user":
                self._replies.add((text, project))
            elif replies:
                prompt = _Prompt(key, set(map(str, replies)), is_unattended, seconds)
                self._add(self._asked(text, project, seconds or 0), prompt)

    def depends_on(self, batch: Unwritten, openings: Iterable[Opening]) -> bool:
        """Return whether writing a batch may change what is a run. If in doubt, it does."""
        for prompt, reply, is_alone, is_reply_stored in openings:
            if prompt is None:
                if reply in batch.texts:
                    return True
            elif is_alone or is_reply_stored or len(prompt) >= AMID_TALK_MIN:  # any other is stored each time
                if prompt in batch.texts or (prompt in self._sessions and self._is_touched(prompt, reply, batch)):
                    return True
        return False

    def _is_touched(self, prompt: str, reply: str, batch: Unwritten) -> bool:
        """Return whether a batch has the reply to a stored prompt, more of a session with it, or its opposite."""
        if reply in batch.texts or not batch.sessions.isdisjoint(self._sessions[prompt]):
            return True
        words = _long_words(prompt)
        for later, theirs in batch.prompts.items():
            if theirs is None:
                theirs = batch.prompts[later] = _long_words(later)
            if _are_alike(words, theirs) and objects(later) != objects(prompt):
                return True
        return False

    def asked(self, prompt: str, project: str | None, at: datetime) -> Asked:
        """Describe a prompt that was sent at a time."""
        return self._asked(prompt, project, int(at.timestamp()))

    def _asked(self, prompt: str, project: str | None, seconds: int) -> Asked:
        return Asked(prompt, project, tuple(days_meant(prompt, at_instant(seconds * SECOND_NS, 0), self._zone)))

    def read_typed(self) -> None:
        """Add to ``typed`` from the stored part of the session, for a caller that does not have its beginning."""
        self.typed.update(str(text) for (text,) in self._database.execute(_TYPED, {"session": self._session}).rows)

    def note_typed(self, prompt: str) -> None:
        """Add the session's next prompt."""
        self.typed.add(prompt)
        self._in_order.append(prompt)

    def is_known_reply(self, reply: str, project: str | None) -> bool:
        """Note the reply of a turn that nobody typed, and return whether the project has it already."""
        is_known = (reply, project) in self._replies
        self._replies.add((reply, project))
        return is_known

    def is_known_run(self, prompt: Asked, reply: str, was_asked: bool) -> bool:
        """Return whether a turn only repeats an earlier run. ``was_asked`` says that it follows a question."""
        earlier = self._earlier(prompt)
        if earlier is None or reply not in earlier.replies:
            return False
        is_unattended = earlier.is_unattended and self.typed == {prompt.text}
        return is_unattended or (len(prompt.text) >= AMID_TALK_MIN and not was_asked)

    def key_of(self, prompt: Asked) -> str | None:
        """Return the key of the stored prompt of which this is a further run, if it is one."""
        earlier = self._earlier(prompt)
        is_run = earlier and earlier.is_unattended and self.typed == {prompt.text} and len(prompt.text) >= PROMPT_MIN
        return earlier.key if earlier and is_run else None

    def _earlier(self, prompt: Asked) -> _Prompt | None:
        """Return the stored prompt that a new one may repeat, unless its opposite was typed since."""
        earlier = self._prompts.get(prompt)
        if earlier is None or len(prompt.text) < PROMPT_MIN:
            return earlier
        words = _long_words(prompt.text)
        before = islice(reversed(self._in_order), 1, None)  # the last one is this prompt
        since = list(takewhile(prompt.text.__ne__, before))
        if earlier.seconds is not None:
            since += self._stored_since(earlier.seconds, words, prompt.project)
            earlier.seconds = None
        for later in since:
            if _are_alike(words, _long_words(later)) and objects(later) != objects(prompt.text):
                del self._prompts[prompt]
                return None
        return earlier

    def _stored_since(self, seconds: int, words: set[str], project: str | None) -> list[str]:
        """Return a project's prompts after a time that have one of the longest of some words."""
        sought = sorted(words, key=lambda word: (-len(word), word))[:SOUGHT_WORDS]
        nodes = self._database.memory.run(may_say, {"texts": sought, "space": self._space}).nodes
        given = {"nodes": nodes or [], "seconds": seconds, "project": project}
        return [str(text) for (text,) in self._database.execute(_AMONG + _TYPED_SINCE, given).rows]

    def has(self, prompt: Asked) -> bool:
        """Return whether a prompt is stored with a reply."""
        return prompt in self._prompts

    def add(self, prompt: Asked, reply: str, key: str) -> None:
        """Note a turn that is about to be stored."""
        self._add(prompt, _Prompt(key, {reply}, self.typed == {prompt.text}))

    def _add(self, asked: Asked, prompt: _Prompt) -> None:
        known = self._prompts.setdefault(asked, prompt)
        known.replies |= prompt.replies
        known.seconds = prompt.seconds and max(prompt.seconds, known.seconds or 0)
        if prompt.is_unattended and not known.is_unattended:
            known.key, known.is_unattended = prompt.key, True


def _are_alike(words: set[str], others: set[str]) -> bool:
    return 2 * len(words & others) > max(2, min(len(words), len(others)))


def _long_words(text: str) -> set[str]:
    """Return a text's words without the shortest, which any two texts share. Some scripts have only short ones."""
    words = set(tokens(text.lower()))
    return {word for word in words if len(word) > len("the")} or words
