"""Take apart what was merged into a memory, or counted as a repetition of it."""

from __future__ import annotations

from typing import Annotated, Any, Final, cast

from msgspec import Struct

from memoradb.core.temporal import DateTime

from ..call import Call
from ..graph.facts import settle_again
from ..graph.validity import settle_successions
from ..graph.writes import check_lock
from ..inputs import Item
from ..provenance.sources import drop_inherited_links
from ..storing.items import store_items
from .changes import Known, correct

_WORDINGS: Final = """\
MATCH (:Memory {id: $id})-[:SUPERSEDES]->(n:Memory {status: 'archived', ended_by: $id})
RETURN n.id AS id, 'merged' AS kind, n.content AS text, n.at AS at
UNION
MATCH (:Memory {id: $id})-[:FROM]->(n:Episode) WHERE n.raw IS NULL AND n.id IS NOT NULL AND n.text IS NOT NULL
RETURN n.id AS id, CASE WHEN n.merged_as IS NULL THEN 'repeated' ELSE 'original' END AS kind, n.text AS text,
  n.at AS at"""
_RELEASE: Final = """\
MATCH (:Memory {id: $id})-[r:SUPERSEDES]->(n:Memory {id: $part})
SET n.status = 'active', n.ended_by = null, n.own_valid_to = null,
  n.version = coalesce(n.version, 1) + 1 DELETE r"""
_DETACH: Final = """\
MATCH (:Memory {id: $id})-[r:FROM]->(e:Episode) WHERE e.id IN $parts
DELETE r RETURN e {.id, .merged_as, content: e.text, .speaker, .session, .at, .source, .trust} ORDER BY e.id DESC"""


class Wording(Struct):
    """A text that became part of a memory."""

    id: Annotated[str, "Its id, for `split`."]
    kind: Annotated[str, "merged (another memory), original (the text before a merge) or repeated."]
    text: Annotated[str, "The text."]
    at: Annotated[DateTime | None, "When it was said."]


def wordings_of(call: Call, id: str) -> list[Wording]:
    """Return the wordings of a memory, oldest first."""
    return sorted((Wording(*row) for row in call.rows(_WORDINGS, id=id)), key=lambda wording: wording.id)


def split_off(call: Call, known: Known, parts: list[Wording]) -> list[str]:
    """Make wordings memories of their own, and return their ids. An unedited merged text reverts to its original."""
    merged = [Known(call, part.id) for part in parts if part.kind == "merged"]
    for other in merged:
        check_lock(other.id, other.values.get("locked"))
        call.rows(_RELEASE, id=known.id, part=other.id)
    settle_successions(call, [other.id for other in merged])
    drop_inherited_links(call, known.id, [other.id for other in merged])
    shared = {
        name: known.values.get(name) for name in ("space", "project", "role", "importance", "confidence", "metadata")
    } | known.names
    shared["type"] = known.types[0].lower() if known.types else None
    shared["valid_to"] = known.expiry
    reverted: dict[str, Any] = {"content": known.values["content"]}
    items: list[Any] = []
    for (episode,) in call.rows(_DETACH, id=known.id, parts=[part.id for part in parts]):
        id = episode.pop("id")
        if episode.pop("merged_as") == reverted["content"]:
            reverted = {"content": episode["content"], "trust": episode["trust"]}
        else:  # a key of its own, or it would be a repetition again
            items.append(shared | episode | {"key": f"split:{id}"})
    correct(call, known, reverted)
    new = store_items(call, cast("list[Item]", items[::-1]), with_similar=False, deliberate=True)
    settle_again(call, [other.topic for other in merged if other.topic])
    return [one.id for one in (*merged, *new)]
