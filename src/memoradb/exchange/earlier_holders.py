"""Use a store whose holder or server is of an earlier release, which lacks some procedures and fields."""

from __future__ import annotations

from typing import Any, Final, TypeVar

from memoradb.core.errors import ArgumentError, MemQLError
from memoradb.memory.attribute import HasMemory
from memoradb.memory.model.conversation import Part, as_item
from memoradb.memory.operation import Operation
from memoradb.memory.operations.transfer import adopt

T = TypeVar("T")
U = TypeVar("U")

LATER_FIELDS: Final = ("kind", "lists")
"""The fields of a document that 0.4.0 and 0.5.0 added."""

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
    """Do what ``memory.capture`` does, as far as 0.3.0 can record it."""
    replies = [
        {name: item.get(name) for name in ("key", "branch", "changed", "answers")}
        for item in items
        if item["message"] != Part.PROMPT
    ]
    progress = {"session": session, "turn": turn, "offset": offset}
    database.execute(_CAPTURE, {"items": list(map(as_item, items)), "replies": replies, **progress})


def takes_field(database: HasMemory, name: str) -> bool:
    """Return whether ``adopt`` takes one of ``LATER_FIELDS``. A release refuses the fields that it lacks."""
    empty = {"items": [], "title": None, "id": None, "revised": None, name: None}
    try:
        database.memory.run(adopt, {"documents": [empty]})
    except ArgumentError:
        return False
    return True


def run_if_known(database: HasMemory, operation: Operation[..., T], given: dict[str, Any], if_missing: U) -> T | U:
    """Run an operation that the holder or server may lack, if it is of an earlier release."""
    try:
        return database.memory.run(operation, given)
    except MemQLError as error:
        if not error.code.endswith("ProcedureNotFound"):
            raise
        return if_missing
