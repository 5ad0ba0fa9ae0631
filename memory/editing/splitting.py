"""Take apart what was merged into a memory, or counted as a repetition of it.

A repetition becomes a memory with its own time, session and source, but no triple. What a merge added to the remaining
memory, such as topics, a pin or a later expiry, stays; only ``undo`` reverts that too.
"""

from __future__ import annotations

from typing import Annotated, Any, Final

from msgspec import Struct

from memoradb.core.temporal.datetimes import DateTime

from ..call import Call
from ..inputs import Item
from ..model import fields
from ..model.changing import Edit
from ..model.cues import inherited_cues
from ..model.fields import Use
from ..operation_result import OperationResult
from ..provenance.sources import drop_inherited_links
from ..storing.items import store_items
from .changes import correct
from .stored_memory import StoredMemory

_WORDINGS: Final = """\
MATCH (:Memory {id: $id})-[:SUPERSEDES]->(n:Memory {status: 'archived', ended_by: $id})
RETURN n.id AS id, 'merged' AS kind, n.content AS text, n.at AS at
UNION
MATCH (:Memory {id: $id})-[:FROM]->(n:Episode) WHERE n.raw IS NULL AND n.id IS NOT NULL AND n.text IS NOT NULL
RETURN n.id AS id, CASE WHEN n.merged_as IS NULL THEN 'repeated' ELSE 'original' END AS kind, n.text AS text,
  n.at AS at"""
_UNLINK: Final = "MATCH (:Memory {id: $id})-[r:SUPERSEDES]->(n:Memory) WHERE n.id IN $parts DELETE r"
_RELEASED: Final = {"status": "active", "ended_by": None, "own_valid_to": None}
_DETACH: Final = """\
MATCH (:Memory {id: $id})-[r:FROM]->(e:Episode) WHERE e.id IN $parts
DELETE r RETURN e {.id, .merged_as, content: e.text, .speaker, .session, .at, .source, .trust} ORDER BY e.id DESC"""


class Wording(OperationResult, Struct):
    """A text that became part of a memory."""

    id: Annotated[str, "Its id, for `split`."]
    kind: Annotated[str, "merged (another memory), original (the text before a merge) or repeated."]
    text: Annotated[str, "The text."]
    at: Annotated[DateTime | None, "When it was said."]


def wordings_of(call: Call, id: str) -> list[Wording]:
    """Return the wordings of a memory, oldest first."""
    return sorted((Wording(*row) for row in call.rows(_WORDINGS, id=id)), key=lambda wording: wording.id)


def split_off(call: Call, memory: StoredMemory, parts: list[Wording]) -> list[str]:
    """Make wordings memories of their own, and return their ids. An unedited merged text reverts to its original."""
    merged = [StoredMemory(call, part.id) for part in parts if part.kind == "merged"]
    merged_ids = [other.id for other in merged]
    with Edit(call) as edit:
        edit.set({other.node: _RELEASED for other in merged})
        call.rows(_UNLINK, id=memory.id, parts=merged_ids)
        edit.unsettle(trusts=drop_inherited_links(call, memory.id, merged_ids))
        edit.settle([])
        reverted, items = _detach_episodes(call, memory, parts)
        correct(call, memory, reverted, disputes=False)
        new = store_items(call, items, with_similar=False, deliberate=True)
    return [*merged_ids, *(stored.id for stored in new)]


def _detach_episodes(call: Call, memory: StoredMemory, parts: list[Wording]) -> tuple[dict[str, Any], list[Item]]:
    """Return the correction that reverts a merged text, and a new memory for each repetition, oldest first."""
    shared = (
        fields.taken(memory.values, Use.SPLIT) | memory.names | {"type": memory.type, "valid_to": memory.own_expiry}
    )
    reverted: dict[str, Any] = {"content": memory.values["content"]}
    items: list[Any] = []
    for (episode,) in call.rows(_DETACH, id=memory.id, parts=[part.id for part in parts]):
        id = episode.pop("id")
        if episode.pop("merged_as") == reverted["content"]:
            reverted = {"content": episode["content"], "trust": episode["trust"]}
        else:  # a key of its own, or it would be a repetition again
            cues = inherited_cues(memory.values, episode["content"])
            items.append(shared | episode | cues | {"key": f"split:{id}"})
    return reverted, items[::-1]
