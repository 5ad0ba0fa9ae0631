"""Take the turns that are off the record out of imported chats. Some formats give each message as a document."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Final

from memoradb.memory.text.off_record import Line, is_bare_request, off_record_in
from memoradb.memory.text.redacting import has_private
from memoradb.memory.transfer.declarations import Document

HELD_MAX: Final = 5_000
"""The number of messages after which those that are held are passed on at the next prompt."""


class Screen:
    """Holds documents with messages until their turns are complete.

    ``deliver`` gets each document in order, with its place in the input and the items that were taken out of it.
    """

    def __init__(self, deliver: Callable[[Document, str, list[Any]], None]) -> None:
        self._deliver = deliver
        self._held: list[tuple[Document, str]] = []
        self._messages = 0

    def add(self, document: Document, place: str) -> None:
        """Take the next document."""
        roles = [item.get("role") for item in document["items"]]
        if self._messages >= HELD_MAX and roles[:1] != ["assistant"]:
            if not any(is_bare_request(item["content"]) for item in document["items"][:1]):
                self.flush()
        if not self._held and not any(roles):
            self._deliver(document, place, [])
            return
        self._held.append((document, place))
        self._messages += len(roles)

    def flush(self) -> None:
        """Deliver the documents that are held."""
        held, self._held, self._messages = self._held, [], 0
        chats: dict[tuple[str, str], list[Any]] = {}
        for document, _ in held:
            if any(item.get("role") for item in document["items"]):
                for item in document["items"]:
                    chats.setdefault((str(item.get("space")), str(item.get("session"))), []).append(item)
        off_record = {id(items[position]) for items in chats.values() for position in _off_record(items)}
        for document, place in held:
            items: list[Any] = document["items"]
            document["items"] = [item for item in items if id(item) not in off_record]
            self._deliver(document, place, [item for item in items if id(item) in off_record])


def _off_record(items: list[Any]) -> set[int]:
    lines = [Line(item.get("role") == "assistant", _speaker(item), item["content"]) for item in items]
    if any(line.is_reply for line in lines):
        return off_record_in(lines)
    # What people ask each other to forget is no request to this store.
    return {position for position, line in enumerate(lines) if has_private(line.text)}


def _speaker(item: Any) -> str | None:
    """An attachment has no role, and no speaker."""
    return str(item.get("speaker") or item["role"]) if item.get("role") else None
