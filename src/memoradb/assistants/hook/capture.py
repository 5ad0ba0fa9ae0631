"""Store what an event adds to its session."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING

from memoradb.exchange.capturing import Capture
from memoradb.exchange.transcripts import Message, Turn
from memoradb.exchange.typed_text import own_words

from .events import Event

if TYPE_CHECKING:
    from memoradb.database import Database


def capture(database: Database, event: Event) -> None:
    """Store the messages of an event and its transcript."""
    session = Capture(database, event.session or event.transcript, event.folder)
    speaker, text = ("user", event.prompt) if event.is_prompt else ("assistant", event.response)
    turns = _ending_with(session.unread(event.transcript), Message(speaker, own_words(text)))
    session.store(turn for turn in turns if event.scope.has(turn.folder or event.folder))


def _ending_with(turns: Iterable[Turn], message: Message) -> Iterator[Turn]:
    """Add the event's own message to the last turn, since a transcript may not have it yet."""
    last = Turn()
    for turn in turns:
        yield from [last] if last.messages else []
        last = turn
    if message.text and [message[:2]] != [one[:2] for one in last.messages[-1:]]:
        last.add(message)
    yield last
