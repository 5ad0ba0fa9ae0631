"""Read the ``memory.jsonl`` of MCP's reference memory server."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from msgspec import Struct, convert, field

from memoradb.memory.operations.transfer import Document

from .documents import Reading


class _Entity(Struct, rename="camel"):
    name: str
    entity_type: str | None = None
    observations: list[str] | None = None


class _Relation(Struct, rename="camel"):
    to: str
    relation_type: str
    start: str = field(name="from")


def entity(record: Any, reading: Reading) -> Iterator[Document]:
    """Yield an entity's type as a fact, and its observations."""
    found = convert(record, _Entity)
    facts = [_fact(reading, found.name, "is a", found.entity_type)] if found.entity_type else []
    texts = (f"{found.name}: {text}" for text in found.observations or ())
    yield reading.document([*facts, *(reading.item("server-memory", text, about=[found.name]) for text in texts)])


def relation(record: Any, reading: Reading) -> Iterator[Document]:
    """Yield a relation as a fact about both entities."""
    found = convert(record, _Relation)
    yield reading.document([_fact(reading, found.start, found.relation_type, found.to, about=[found.to])])


def _fact(reading: Reading, subject: str, predicate: str, value: str, **options: Any) -> dict[str, Any]:
    text = f"{subject} {predicate.replace('_', ' ')} {value}"
    return reading.item("server-memory", text, subject=subject, predicate=predicate, object=value, **options)
