"""Read the results of mem0's ``get_all``, and the export of its OpenMemory server."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from msgspec import Struct, convert

from memoradb.memory.operations.transfer import Document

from .documents import Reading


class _Memory(Struct):
    id: str | int | None = None
    memory: str | None = None
    content: str | None = None
    state: str | None = None
    user_id: str | int | None = None
    agent_id: str | None = None
    run_id: str | None = None
    categories: list[str] | None = None
    metadata: Any = None
    created_at: Any = None
    updated_at: Any = None


class _Relation(Struct):
    source: str
    relationship: str
    target: str


def memory(record: Any, reading: Reading) -> Iterator[Document]:
    """Yield a memory. Its user is the speaker, because mem0's texts omit their subject."""
    found = convert(record, _Memory)
    if found.state not in (None, "active"):
        reading.report.skipped.add("memories that were deleted, archived or paused")
        return
    if found.metadata:
        reading.report.skipped.add("custom metadata of memories")
    owner, at = str(found.user_id or found.agent_id or ""), reading.time(found.updated_at or found.created_at)
    id, session = ("mem0", found.id, owner), found.run_id and f"mem0/{found.run_id}"
    text = found.memory or found.content or ""
    item = reading.item(id, text, at, speaker=owner, about=[owner], concepts=found.categories, session=session)
    yield reading.document([item], id=found.id and id, revised=at)


def relation(record: Any, reading: Reading) -> Iterator[Document]:
    """Yield a relation of mem0's graph as a fact."""
    found = convert({"target": record.get("destination")} | record, _Relation)
    text = f"{found.source} {found.relationship} {found.target}".replace("_", " ")
    fact = {"subject": found.source, "predicate": found.relationship, "object": found.target}
    yield reading.document([reading.item("mem0", text, about=[found.target], **fact)])
