"""Write to a store whose holder or server is of 0.3.0, which has no model of a conversation. Its upgrade adds that."""

from __future__ import annotations

from typing import Any, Final

from memoradb.core.errors import ArgumentError
from memoradb.memory.attribute import HasMemory
from memoradb.memory.model.conversation import Kind, Part, as_item
from memoradb.memory.operations.transfer import Document, adopt

_CAPTURE: Final = """\
CALL () { CALL memory.storeAll($items, {keep_secrets: true}) YIELD id RETURN count(*) AS stored }
CALL () {
  UNWIND $replies AS reply MATCH (m:Memory {key: reply.key})
  SET m.branch = reply.branch, m.changed = reply.changed, m.unprompted = CASE WHEN reply.answers IS NULL THEN true END
  WITH m, reply MATCH (prompt:Memory {key: reply.answers}) CREATE (m)-[:ANSWERS]->(prompt)
}
MATCH (s:Session {id: $session}) SET s.turn = $turn, s.turn_offset = $offset"""


def capture_without_procedure(
    database: HasMemory, session: str, items: list[dict[str, Any]], turn: str | None, offset: int | None
) -> None:
    """Do what ``memory.capture`` does, as far as that release can record it."""
    replies = [
        {name: item.get(name) for name in ("key", "branch", "changed", "answers")}
        for item in items
        if item["message"] != Part.PROMPT
    ]
    progress = {"session": session, "turn": turn, "offset": offset}
    database.execute(_CAPTURE, {"items": list(map(as_item, items)), "replies": replies, **progress})


def takes_kinds(database: HasMemory) -> bool:
    """Return whether ``adopt`` takes the ``kind`` of a document. That release refuses the fields that it lacks."""
    empty = Document(items=[], title=None, id=None, revised=None, kind=Kind.NOTES.value)
    try:
        database.memory.run(adopt, {"documents": [empty]})
    except ArgumentError:
        return False
    return True
