"""Readers of other tools' exports, one module for each tool. They turn a record into documents for ``adopt``.

``documents`` builds these, and ``conversations`` separates branches. ``chats`` divides
chats into sessions, and ``written_times`` reads their dates. ``notes``, ``whatsapp`` and ``mail`` read whole files, as
``text_chats``, ``evernote`` and ``calendars`` do, and ``plain`` for CSV.
The readers of JSON records are listed in ``FORMATS``.

``memoradb.documents`` extracts and splits the text of notes and documents, and ``days`` dates journal pages.
``rules`` splits the assistants' instruction files.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Any, Final, NamedTuple

from memoradb.memory.transfer.declarations import Document

from ..json_records import Partial
from . import (
    chatgpt,
    claude,
    discord,
    gemini,
    letta,
    mem0,
    mem0_users,
    note_apps,
    plain,
    server_memory,
    slack,
    telegram,
)
from .documents import Reading


class Format(NamedTuple):
    """A kind of JSON record."""

    name: str
    marks: list[set[str]]
    """A record is of this kind if it has all the members in one of these sets."""
    read: Callable[[Any, Reading], Iterator[Document]]
    reads_partial: bool = False
    reads_runs: bool = False
    """Whether ``read`` takes an iterator of consecutive records instead of one."""
    confirms: Callable[[dict[str, Any]], bool] = lambda _: True
    """A further test, where other records have the same marks."""


NAMES: Final = (
    *(
        "sessions of Claude Code and Codex",
        "exports of ChatGPT, Claude, Gemini, server-memory, mem0, Letta and MemoraDB",
    ),
    *(
        "WhatsApp",
        "Telegram (JSON)",
        "Slack",
        "Discord",
        "LINE",
        "Signal (signal-export)",
        "iCalendar",
        "mbox and .eml",
        "JSON with `role` and `content`",
    ),
    "JSON and CSV with `content` and other fields of `store`",
)
_RESULTS: Final = Format("mem0 results", [], mem0.results)
_CONVERSATIONS: Final = Format("lists of messages", [], plain.conversations, reads_runs=True)

FORMATS: Final = (
    Format("ChatGPT conversations", [{"mapping"}], chatgpt.conversation),
    Format("Claude conversations", [{"chat_messages"}], claude.conversation),
    Format("Claude projects", [{"uuid", "docs"}, {"uuid", "prompt_template"}], claude.project),
    Format("Claude memories", [{"conversations_memory"}, {"project_memories"}, {"memory_files"}], claude.memories),
    Format("server-memory entities", [{"entityType"}, {"name", "observations"}], server_memory.entity),
    Format("server-memory relations", [{"relationType"}], server_memory.relation),
    Format("Letta agent files", [{"agents"}, {"core_memory"}], letta.agent_file, reads_partial=True),
    Format("Letta passages", [{"text", "embedding_config"}, {"text", "archive_id"}], letta.passage),
    Format("mem0 memories", mem0_users.MARKS, mem0.memory),
    Format("mem0 relations", [{"source", "relationship"}], mem0.relation),
    Format("Telegram chats", [{"telegram_messages"}], telegram.chat),
    Format("Discord channels", [{"discord_messages"}], discord.channel),
    Format("Discord messages", [{"ID", "Timestamp", "Contents"}], discord.sent, reads_runs=True),
    Format(
        gemini.NAME,
        [{"header", "title", "time"}],
        gemini.activities,
        reads_runs=True,
        confirms=lambda record: gemini.is_own(record["header"]),
    ),
    Format("Keep notes", [note_apps.KEEP_MARKS], note_apps.keep),
    Format("Simplenote exports", [{"activeNotes"}], note_apps.simplenote, reads_partial=True),
    Format("Standard Notes backups", [{"items"}], note_apps.standard_notes, confirms=note_apps.is_standard_notes),
    Format("Slack messages", [{"type", "ts", one} for one in ("text", "subtype", "files")], slack.day, reads_runs=True),
    Format("Slack users", [{"id", "name", "profile"}], slack.name),
    Format("Slack channels", [{"id", "created", "members"}, {"id", "created", "is_archived"}], slack.name),
    Format("records", [{"content"}, {"role", "tool_calls"}, {"type", "call_id"}], plain.lines, reads_runs=True),
)


def recognise(record: Any, is_named: bool) -> Format | None:
    """Return the format that can read a record, if any. ``is_named`` says that the user named its file."""
    if isinstance(record, dict):
        for format in FORMATS:
            if any(record.keys() >= marks for marks in format.marks) and format.confirms(record):
                if format.read is plain.lines and not (is_named or plain.is_plain(record)):
                    return None  # such as the ratings in ChatGPT's export
                return format if format.reads_partial or not isinstance(record, Partial) else None
        if mem0_users.results_in(record):
            return _RESULTS
        messages = record.get("messages")
        if isinstance(messages, list) and any(isinstance(one, dict) and "role" in one for one in messages):
            return _CONVERSATIONS
    return None
