"""Readers of other tools' exports, one module for each tool. They turn a record into documents for ``adopt``.

``documents`` builds these, ``conversations`` separates branches, and ``paragraphs`` splits Markdown. ``notes`` reads
whole files; the readers of JSON records are listed in ``FORMATS``.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Any, Final, NamedTuple

from memoradb.memory.operations.transfer import Document

from ..json_records import Partial
from . import chatgpt, claude, letta, mem0, server_memory
from .documents import Reading


class Format(NamedTuple):
    """A kind of JSON record."""

    name: str
    marks: list[set[str]]
    """A record is of this kind if it has all the members in one of these sets."""
    read: Callable[[Any, Reading], Iterator[Document]]
    reads_partial: bool = False


FORMATS: Final = (
    Format("ChatGPT conversations", [{"mapping"}], chatgpt.conversation),
    Format("Claude conversations", [{"chat_messages"}], claude.conversation),
    Format("Claude projects", [{"uuid", "docs"}, {"uuid", "prompt_template"}], claude.project),
    Format("Claude memories", [{"conversations_memory"}, {"project_memories"}, {"memory_files"}], claude.memories),
    Format("server-memory entities", [{"entityType"}, {"name", "observations"}], server_memory.entity),
    Format("server-memory relations", [{"relationType"}], server_memory.relation),
    Format("Letta agent files", [{"agents"}, {"core_memory"}], letta.agent_file, reads_partial=True),
    Format("Letta passages", [{"text", "embedding_config"}, {"text", "archive_id"}], letta.passage),
    Format("mem0 memories", [{"memory"}, {"id", "content", "state"}], mem0.memory),
    Format("mem0 relations", [{"source", "relationship"}], mem0.relation),
)


def recognise(record: Any) -> Format | None:
    """Return the format that can read a record, if any."""
    if isinstance(record, dict):
        for format in FORMATS:
            if any(record.keys() >= marks for marks in format.marks):
                return format if format.reads_partial or not isinstance(record, Partial) else None
    return None
