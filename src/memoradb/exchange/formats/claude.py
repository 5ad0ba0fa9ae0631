"""Read the conversations, projects and memories of Claude's data export."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any, Final, Literal

from msgspec import Struct, convert

from memoradb.memory.model.conversation import Kind
from memoradb.memory.text.off_record import kept_out_by, mark_for
from memoradb.memory.transfer.declarations import Document

from .conversations import MACHINERY, MISREAD, NOT_TEXT, USER, Turn, assistant, sessions
from .documents import Reading

_REASONING: Final = re.compile(
    r"(?P<quoted>^[ \t]*(?P<fence>`{3,}+|~{3,}+)[^`\n]*$.*?(?:^[ \t]*(?P=fence)|\Z)|`[^`\n]+`"
    r"|<antArtifact\b.*?(?:</antArtifact>|\Z))"
    r"|^[ \t]*<(?P<tag>(?:ant|antml:)?thinking|search_quality_(?:reflection|score))>"
    r"(?:(?!<(?P=tag)>).)*?</(?P=tag)>\s*"
    r"|^[ \t]*<antThinking>.*?(?:</antThinking>\s*|\Z)"  # the reply was stopped
    r"|<antThinking>(?:(?!<antThinking>).)*?</antThinking>[ \t]*",
    re.DOTALL | re.MULTILINE | re.IGNORECASE,
)
"""Reasoning that older replies have in their text. In code and artifacts, such tags are what the user asked for."""


class _Block(Struct):
    type: str = "text"
    text: str | None = None
    name: Any = None
    input: Any = None


class _Attachment(Struct):
    file_name: str | None = None
    extracted_content: str | None = None


class _Message(Struct):
    sender: Literal["human", "user", "assistant"]
    uuid: str | None = None
    parent_message_uuid: str | None = None
    created_at: Any = None
    text: str | None = None
    content: list[_Block] | None = None
    attachments: list[_Attachment] | None = None
    files: list[_Attachment] | None = None


class _Conversation(Struct):
    uuid: str
    chat_messages: list[Any] | None
    name: str | None = None
    created_at: Any = None
    current_leaf_message_uuid: str | None = None


class _File(Struct):
    content: str | None = None
    filename: str | None = None
    path: str | None = None
    uuid: str | None = None
    created_at: Any = None


class _Project(Struct):
    uuid: str
    name: str | None = None
    description: str | None = None
    prompt_template: str | None = None
    is_starter_project: bool | None = None
    created_at: Any = None
    docs: list[_File] | None = None


class _Memories(Struct):
    account_uuid: str | None = "account"
    conversations_memory: str | None = None
    project_memories: dict[str, str | None] | None = None
    memory_files: list[_File] | None = None


class _Download(Struct):
    filename: str


def downloads(manifest: Any) -> list[str]:
    """Return the names of the archives that an export's manifest links to."""
    return [one.filename for one in convert(manifest["data_files"], list[_Download])]


def conversation(record: Any, reading: Reading) -> Iterator[Document]:
    """Yield the messages and the texts of their attachments."""
    chat = convert(record, _Conversation)
    turns: dict[str, Turn] = {}
    previous = None
    for number, value in enumerate(chat.chat_messages or ()):
        if message := reading.part(value, _Message):
            if not turns and message.parent_message_uuid:  # the root, which edits of the first prompt share
                turns[message.parent_message_uuid] = Turn(None, [])
            said = [one | {"at": message.created_at or chat.created_at} for one in _said(message, reading)]
            id = message.uuid or str(number)
            turns[id], previous = Turn(message.parent_message_uuid or previous, said), id
    yield from sessions(reading, f"claude/{chat.uuid}", chat.name, turns, chat.current_leaf_message_uuid)


def _said(message: _Message, reading: Reading) -> Iterator[dict[str, Any]]:
    blocks, skipped = message.content or [], reading.report.skipped
    for block in blocks:
        if block.type == "injected_prompt_block":  # Claude's own addition to what the user wrote
            block.text = None
        if block.type == "tool_use" and (extent := kept_out_by(str(block.name), block.input)):
            yield {"content": mark_for(extent), **assistant("Claude")}
        if block.text is None:
            skipped.add(NOT_TEXT if block.type in ("image", "document") else MACHINERY)
    # ``text`` repeats the blocks, including reasoning and placeholders for tool calls.
    text = "\n\n".join(block.text for block in blocks if block.text) if blocks else message.text or ""
    text = text.strip()
    if message.sender != "assistant":
        yield {"content": text, **USER}
    elif (reply := _without_reasoning(text)) != text:
        skipped.add(MACHINERY)
        yield {"content": reply, MISREAD: text, **assistant("Claude")}
    else:
        yield {"content": text, **assistant("Claude")}
    files = [*(message.attachments or ()), *(message.files or ())]
    extracted = [file for file in files if file.extracted_content]
    for file in extracted:
        yield {"content": f"{file.file_name or 'Attachment'}\n{file.extracted_content}", "source": "external_tool"}
    skipped.add(NOT_TEXT, count=len({file.file_name for file in files} - {file.file_name for file in extracted}))


def _without_reasoning(text: str) -> str:
    return _REASONING.sub(lambda found: found["quoted"] or "", text).strip() if "<" in text else text


def project(record: Any, reading: Reading) -> Iterator[Document]:
    """Yield a project's description, instructions and documents."""
    found = convert(record, _Project)
    if found.is_starter_project:
        reading.report.skipped.add("example projects", found.name)
        return
    session, about = f"claude/{found.uuid}", [found.name]
    text = f"{found.description or ''}\n\n{found.prompt_template or ''}"
    yield reading.text(
        session, found.name or "", text, Kind.INSTRUCTIONS, at=found.created_at, about=about, type="context"
    )
    for file in found.docs or ():
        name, at = file.filename or "", file.created_at or found.created_at
        yield reading.text(f"{session}/{file.uuid or name}", name, file.content, Kind.NOTES, at=at, about=about)


def memories(record: Any, reading: Reading) -> Iterator[Document]:
    """Yield what Claude remembers of an account and its projects."""
    found = convert(record, _Memories)
    texts = {"conversations": found.conversations_memory, **(found.project_memories or {})}
    texts |= {file.path or file.filename or str(n): file.content for n, file in enumerate(found.memory_files or ())}
    for name, text in texts.items():
        yield reading.text(f"claude/{found.account_uuid}/memory/{name}", "", text, Kind.INSTRUCTIONS)
