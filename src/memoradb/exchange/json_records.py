"""Stream the records of a JSON or JSON Lines file, keeping those that are whole if it is damaged.

A record is a top-level object, an element of a top-level array, or an element of an array named in ``LISTS``. A chat
of Telegram or Discord is a record too. It can have gigabytes, so its ``telegram_messages`` or ``discord_messages`` are
an iterator over the file.
"""

from __future__ import annotations

import re
from collections import deque
from collections.abc import Callable, Iterator
from itertools import chain
from typing import Any, Final

from memoradb.bulk.readers.json.scanner import TWO_LINES, JsonScanner

LISTS: Final = frozenset(("conversations", "results", "memories", "entities", "relations"))
"""Members in which exports wrap their records."""


class Partial(dict[str, Any]):
    """The whole members and array elements of an object that is damaged."""


def is_json(head: str) -> bool:
    """Return whether a text starts like an export in JSON."""
    return bool(re.match(r'\s*(?:\[\s*){0,2}\{\s*"|\s*\[\s*\]\s*\Z|"\{', head))


def records(head: str, rest: Iterator[str], damaged: Callable[[str], None]) -> Iterator[Any]:
    """Yield the records of a text. After reporting damage, go on at the next line of JSON Lines, or else stop."""
    pieces = chain([head], rest)
    parts = (iter([line]) for line in _lines(pieces)) if TWO_LINES.search(head) else [pieces]
    for number, part in enumerate(parts, 1):
        reader = _Reader(part, number)
        try:
            yield from reader.records()
        except (ValueError, RecursionError) as error:
            damaged(f"line {reader.line}: {error}")
            if reader.unfinished:
                yield Partial(reader.unfinished)


def _lines(pieces: Iterator[str]) -> Iterator[str]:
    started: list[str] = []
    for piece in pieces:
        *ends, rest = piece.split("\n")
        for end in ends:
            yield "".join((*started, end))
            started.clear()
        started.append(rest)
    yield "".join(started)


def _streamed_as(first: Any) -> str | None:
    """Return the member under which to stream the messages of a chat that starts with this one, if any."""
    if not isinstance(first, dict) or "role" in first:
        return None
    if first.keys() >= {"type", "text"} and first.keys() & {"date", "date_unixtime"}:
        return "telegram_messages"
    return "discord_messages" if first.keys() >= {"id", "author", "timestamp", "isPinned"} else None


class _Reader(JsonScanner):
    """Finds the records among the outer levels of JSON."""

    def __init__(self, pieces: Iterator[str], line: int) -> None:
        super().__init__(pieces, line)
        self.unfinished: dict[str, Any] = {}
        """The top-level object being read."""
        self._user_id: Any = None
        """The owner of the Telegram account being read."""

    def records(self) -> Iterator[Any]:
        """Yield records, and raise ``ValueError`` at the first damage."""
        while first := self.peek():
            if first == "[":
                for _ in self.elements("]"):
                    value = self.value()
                    yield {"messages": value} if isinstance(value, list) else value
            elif first == "{":
                yield from self._object(self.unfinished)
                whole, self.unfinished = self.unfinished, {}
                if not any(whole.get(name) == [] for name in (*LISTS, "telegram_messages", "discord_messages")):
                    yield whole
            elif first == '"' and is_json(value := self.value()):  # some of Letta's files are encoded twice
                yield from _Reader(iter([value]), 1).records()
            else:
                raise ValueError(f"expected a JSON object or array, not {first!r}")

    def _object(self, members: dict[str, Any]) -> Iterator[Any]:
        """Read an object into ``members``, but yield the elements of ``LISTS`` instead of keeping them."""
        for _ in self.elements("}"):
            name = str(self.value())
            self.expect(":")
            if name in ("chats", "left_chats") and self.peek() == "{":
                account = members.get("personal_information")
                self._user_id = account.get("user_id") if isinstance(account, dict) else None
                yield from self._object(inner := {})
                members |= {"telegram_messages": []} if inner.get("list") == [] else {name: inner}
                continue
            if self.peek() != "[":
                members[name] = self.value()
                continue
            elements = members[name] = list[Any]()
            for _ in (places := self.elements("]")):
                if name in LISTS:
                    yield self.value()
                elif name == "list" and self.peek() == "{":
                    yield from self._object(chat := {})
                    elements += [] if chat.get("messages") == [] else [chat]
                elif name == "agents" and self.peek() == "{":  # one agent can be most of a file
                    elements.append({})
                    yield from self._object(elements[-1])
                else:
                    elements.append(value := self.value())
                    if name == "messages" and len(elements) == 1 and (streamed := _streamed_as(value)):
                        members[streamed] = []
                        yield from self._chat(members, streamed, elements.pop(), places)

    def _chat(self, members: dict[str, Any], streamed: str, first: Any, places: Iterator[None]) -> Iterator[Any]:
        """Yield a chat whose messages are read on demand. Damage ends them, and is raised afterwards."""
        damage: list[Exception] = []

        def messages() -> Iterator[Any]:
            try:
                yield from chain([first], (self.value() for _ in places))
            except (ValueError, RecursionError) as error:
                damage.append(error)

        yield members | {"user_id": self._user_id, streamed: (stream := messages())}
        deque(stream, maxlen=0)
        if damage:
            raise damage[0]
