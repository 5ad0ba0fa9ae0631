"""Read the ``memory.jsonl`` of MCP's reference memory server."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from msgspec import Struct, convert

from memoradb.memory.transfer.declarations import Document
from memoradb.memory.transfer.reference_graph import Relation, entity_item, observation_item, relation_item

from .documents import Reading


class _Observation(Struct, rename="camel"):
    """What forks of the server write instead of a text."""

    content: str | None = None
    text: str | None = None
    observation: str | None = None
    value: str | None = None
    contents: list[str] = []
    timestamp: Any = None
    created_at: Any = None


class _Entity(Struct, rename="camel"):
    name: str
    entity_type: str | None = None
    observations: list[Any] | None = None


def entity(record: Any, reading: Reading) -> Iterator[Document]:
    """Yield an entity's type as a fact, and its observations."""
    found = convert(record, _Entity)
    owner = found.name, found.entity_type or "", 0
    items = [reading.item(None, **entity_item(owner))]
    for value in found.observations or ():
        if one := _Observation(value) if isinstance(value, str) else reading.part(value, _Observation):
            texts = [*filter(None, [one.content or one.text or one.observation or one.value]), *one.contents]
            if not texts and value:
                reading.report.failed.add("observations without a `content` or `text`", reading.place)
            at = one.timestamp or one.created_at or (isinstance(value, dict) and value.get("created_at"))
            items += [reading.item(None, **dict[str, Any](observation_item(owner, text), at=at)) for text in texts]
    yield reading.document(items)


def relation(record: Any, reading: Reading) -> Iterator[Document]:
    """Yield a relation as a fact about both entities."""
    yield reading.document([reading.item(None, **relation_item(convert(record, Relation)))])
