"""Plays an assistant's sessions against a database, and captures chats as the hook does.

A session begins with its briefing, which changes what later prompts get. A session's first prompt also has lower
thresholds than the others. So a single call of ``remind`` does not show what a model is given.

It must also run with release 0.4.0.
"""

from __future__ import annotations

import json
import tempfile
from collections.abc import Sequence
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any, Final, NamedTuple, TypeAlias
from uuid import uuid4

import memoradb
from memoradb.exchange.capturing import Capture
from memoradb.exchange.transcripts import read_turns

BRIEFING_BYTES: Final = 8_600
"""The budget that the hook passes for Claude Code."""
OPENING: Final = "Good morning"
"""The first prompt of a session in which a later prompt is measured."""
PROMPTS: Final = {"first": False, "later": True}
"""The places of the measured prompt in its session, each with its value of ``is_later``."""
_MESSAGE_GAP: Final = timedelta(microseconds=1)
"""So short that a chat that starts now has ended before the next one starts."""

Chat: TypeAlias = Sequence[str | dict[str, Any]]
"""The messages of the user and the assistant in turns. A dictionary is a tool call or its result."""


class Place(NamedTuple):
    """Where an assistant works."""

    project: str | None
    """The name of a repository, or None in the home folder."""

    @property
    def setting(self) -> dict[str, Any]:
        """The options that the hook passes to its procedures."""
        if self.project is None:
            return {"current_project": [], "branch": str(Path.home())}
        return {"current_project": [self.project], "branch": "main"}


HOME: Final = Place(None)
REPOSITORY: Final = Place("/project")
"""A repository without a remote, which is named by its folder."""


class Session:
    """A new session. It keeps all that the model has been given."""

    def __init__(self, database: memoradb.Database, place: Place) -> None:
        self._database = database
        self._setting = place.setting | {"session": str(uuid4())}
        self._texts: list[str] = []
        self.ids: list[str] = []
        self.fit = 0.0
        """The fit of the latest reminder."""

    @property
    def text(self) -> str:
        """The briefing and the reminders so far."""
        return "\n".join(filter(None, self._texts))

    def brief(self) -> str:
        """Return the briefing."""
        query = "CALL memory.briefing($options) YIELD text, ids"
        parameters = {"options": self._setting | {"budget": BRIEFING_BYTES}}
        ((text, ids),) = self._database.execute(query, parameters).rows
        self._texts.append(text)
        self.ids += ids
        return text

    def remind(self, prompt: str, **options: object) -> str:
        """Send a prompt, and return its reminder."""
        query = "CALL memory.remind($prompt, $options) YIELD text, ids, fit"
        parameters = {"prompt": prompt, "options": self._setting | options}
        ((text, ids, fit),) = self._database.execute(query, parameters).rows
        self._texts.append(text)
        self.ids += ids
        self.fit = fit
        return text


def begin(database: memoradb.Database, place: Place, is_later: bool = False) -> Session:
    """Return a session that has had its briefing, and with ``is_later`` also an unrelated first prompt."""
    session = Session(database, place)
    session.brief()
    if is_later:
        session.remind(OPENING)
    return session


def told(database: memoradb.Database, place: Place, prompt: str, is_later: bool = False) -> str:
    """Play a whole session that ends with a prompt, and return all that the model was given."""
    session = begin(database, place, is_later)
    session.remind(prompt)
    return session.text


def daily(count: int) -> list[datetime]:
    """Return the starts of ``count`` chats, one a day, oldest first. The last one is two days ago."""
    first = datetime.now(UTC) - timedelta(days=count + 1)
    return [first + timedelta(days=day) for day in range(count)]


def _messages(chat: Chat, start: datetime) -> list[dict[str, Any]]:
    return [
        {"role": ("user", "assistant")[number % 2], "content": content, "at": start + number * _MESSAGE_GAP}
        for number, content in enumerate(chat)
    ]


def add(database: memoradb.Database, place: Place, chat: Chat, start: datetime) -> None:
    """Store a chat as a chatbot does."""
    database.memory.add(_messages(chat, start), session=str(uuid4()), project=place.project)


def capture(database: memoradb.Database, place: Place, chat: Chat, start: datetime) -> None:
    """Store a chat as the hook does, from a transcript."""
    with tempfile.TemporaryDirectory() as folder:
        path = write_transcript(Path(folder), place, chat, start)
        # The repository has no folder on this machine, so its place is read from the transcript.
        Capture(database, path.stem, is_here=False).store(read_turns(str(path)))


def write_transcript(folder: Path, place: Place, chat: Chat, start: datetime) -> Path:
    """Write a chat as Claude Code records it. The stem of the returned file is the id of its session."""
    session = str(uuid4())
    shared = {
        "sessionId": session,
        "cwd": place.project or str(Path.home()),
        "gitBranch": "main" if place.project else "HEAD",
    }
    path = folder / f"{session}.jsonl"
    parent = None
    with path.open("w", encoding="utf-8") as file:
        for message in _messages(chat, start):
            at = message.pop("at")
            if isinstance(message["content"], dict):
                message["content"] = [message["content"]]
            elif message["role"] == "assistant":
                message["content"] = [{"type": "text", "text": message["content"]}]
                message["stop_reason"] = "end_turn"
            record = {"type": message["role"], "uuid": str(uuid4()), "parentUuid": parent, "timestamp": at.isoformat()}
            print(json.dumps(shared | record | {"message": message}), file=file)
            parent = record["uuid"]
    return path


CHAT_WAYS: Final = {"passed to `add`": add, "captured": capture}
"""The ways in which a chat gets into a database, by their names in the tables."""
