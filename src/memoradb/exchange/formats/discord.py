"""Read the JSON of DiscordChatExporter, and Discord's own data package, which has only the user's messages."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from pathlib import PurePath
from typing import Any, Final

from msgspec import Struct, convert

from memoradb.core.text.csv_records import Dialect, records
from memoradb.memory.transfer.declarations import Document

from .chats import NOTICES, Message, sessions
from .conversations import NOT_TEXT
from .documents import Reading

_SAID: Final = ("Default", "Reply", "0", "19", "20", "23", "ChatInputCommand", "ContextMenuCommand")
"""The types of messages that are no notices. The exporter writes a number for a type that it does not know."""
_COLUMNS: Final = re.compile(r'\s*"?ID"?([,;\t])"?Timestamp"?\1"?Contents\b')


class _Named(Struct, rename="camel"):
    id: str | int | None = None
    name: str | None = None
    nickname: str | None = None
    is_bot: bool = False


class _Forwarded(Struct):
    content: str | None = None


class _Message(Struct, rename="camel"):
    id: str | int
    author: _Named
    timestamp: Any
    timestamp_edited: Any = None
    type: str | int = "Default"
    content: str | None = None
    attachments: Any = None
    forwarded_message: _Forwarded | None = None


class _Sent(Struct, rename={"id": "ID", "at": "Timestamp", "text": "Contents", "attachments": "Attachments"}):
    id: str | int
    at: Any
    text: str | None
    attachments: Any = None


def channel(record: Any, reading: Reading) -> Iterator[Document]:
    """Yield the messages of a record that ``json_records`` streams."""
    found = convert(record.get("channel", {}), _Named)
    messages = _messages(record["discord_messages"], reading)
    yield from sessions(reading, f"discord/{found.id or PurePath(reading.origin).stem}", found.name, messages)


def _messages(values: Iterator[Any], reading: Reading) -> Iterator[Message]:
    for value in values:
        if not (message := reading.part(value, _Message)):
            continue
        if str(message.type) not in _SAID:
            reading.report.skipped.add(NOTICES)
            continue
        forwarded = message.forwarded_message.content if message.forwarded_message else None
        text = "\n\n".join(filter(None, (message.content, forwarded)))
        reading.report.skipped.add(NOT_TEXT, count=bool(message.attachments or not text))
        if text:
            author = message.author
            yield Message(
                ("discord", str(message.id)),
                author.nickname or author.name,
                reading.time(message.timestamp),
                text,
                reading.is_me(author.name, author.nickname) and not forwarded,
                edited=message.timestamp_edited,
                is_bot=author.is_bot,
                location={"message_id": str(message.id)},
            )


def sent(values: Iterable[Any], reading: Reading) -> Iterator[Document]:
    """Yield the messages of a channel in a data package, which lists the newest first."""
    messages: list[Message] = []
    speaker = next(iter(reading.me), None)
    reading.is_me(speaker)
    for value in values:
        if not (message := reading.part(value, _Sent)):
            continue
        if not str(message.id).isdigit():  # a spreadsheet rounds ids to 1.2E+18, and so makes them equal
            reading.report.failed.add("invalid records", f"{reading.place}: {message.id!s:.30} is no id of Discord")
            continue
        reading.report.skipped.add(NOT_TEXT, count=bool(message.attachments or not message.text))
        if message.text:
            messages.append(
                Message(
                    ("discord", str(message.id)),
                    speaker,
                    reading.time(message.at),
                    message.text,
                    True,
                    location={"message_id": str(message.id)},
                )
            )
    messages.sort(key=lambda message: message.at.timestamp() if message.at else 0)
    id = PurePath(reading.origin).parent.name.removeprefix("c")
    return sessions(reading, f"discord/{id}" if id.isdigit() else "discord", reading.names.get(id), messages)


def is_table(head: str) -> bool:
    """Return whether a text is the ``messages.csv`` of an older data package."""
    return bool(_COLUMNS.match(head))


def table(text: str, reading: Reading) -> Iterator[Document]:
    """Yield the messages of a ``messages.csv``."""
    columns = _COLUMNS.match(text := text if "\n" in text else text.replace("\r", "\n"))
    assert columns
    header, *rows = records(text.lstrip().rstrip("\0\x1a"), Dialect(columns[1], multiline=True))
    values: list[dict[str, Any]] = []
    for row in rows:
        if row.error or any(row.fields[len(header.fields) :]):
            problem = row.error or "it has more cells than the header"
            reading.report.failed.add("invalid records", f"{reading.place}, line {row.line}: {problem}")
        elif any(row.fields):
            values.append(dict(zip(map(str, header.fields), row.fields, strict=False)))
    return sent(values, reading)
