"""Read the ``memory.jsonl`` of MCP's reference memory server."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from msgspec import Struct, convert

from memoradb.memory.entities import Relation, entity_item, observation_item, relation_item
from memoradb.memory.operations.transfer import Document

from .documents import Reading


class _Entity(Struct, rename="camel"):
    name: str
    entity_type: str | None = None
    observations: list[str] | None = None


def entity(record: Any, reading: Reading) -> Iterator[Document]:
    """Yield an entity's type as a fact, and its observations."""
    found = convert(record, _Entity)
    owner = found.name, found.entity_type or "", 0
    items = entity_item(owner), *(observation_item(owner, text) for text in found.observations or ())
    yield reading.document(reading.item(None, **item) for item in items)


def relation(record: Any, reading: Reading) -> Iterator[Document]:
    """Yield a relation as a fact about both entities."""
    yield reading.document([reading.item(None, **relation_item(convert(record, Relation)))])
