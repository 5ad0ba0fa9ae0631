"""Following relationships from a memory, a person or a topic, a step at a time."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Annotated, Final

import msgspec

from memoradb.core.errors import ArgumentError, EntityNotFound

from .call import Call
from .texts import fold

DEPTH_MAX: Final = 4

_SEEN: Final = "m.status <> 'retracted' AND coalesce(m.space, '') = coalesce($space, '')"
_MEMORY: Final = f"MATCH (m:Memory {{id: $id}}) WHERE {_SEEN} RETURN id(m)"
_NAMED: Final = ("MATCH (n:Entity {key: $key}) RETURN id(n)", "MATCH (n:Concept {key: $key}) RETURN id(n)")
_ALIAS: Final = "MATCH (n:Entity) WHERE any(alias IN n.aliases WHERE toLower(alias) = $key) RETURN id(n)"
_STEP: Final = f"""\
UNWIND $nodes AS node MATCH (n) WHERE id(n) = node
MATCH (n)-[r]-(m)
WHERE ($types IS NULL OR type(r) IN $types) AND (NOT m:Memory OR {_SEEN})
RETURN DISTINCT id(r), type(r), id(startNode(r)), id(endNode(r))
ORDER BY id(r) DESC LIMIT $limit"""
_THINGS: Final = """\
UNWIND $nodes AS node MATCH (n) WHERE id(n) = node
RETURN id(n), labels(n), n.id, coalesce(n.content, n.text, n.name, n.id), n.status, n.source, n.trust"""


class Thing(msgspec.Struct):
    """One end of a connection."""

    kind: Annotated[str, "memory, entity, concept, session, or episode: a source of a memory."]
    text: Annotated[str, "Its text or name."]
    id: Annotated[str | None, "Of a memory: its id."] = None
    status: Annotated[str | None, "Of a memory: whether it still holds."] = None
    source: Annotated[str | None, "Of a memory or episode: where it comes from."] = None
    trust: Annotated[int | None, "Of a memory or episode: how far it can be relied on, from 1 to 5."] = None


class Connection(msgspec.Struct):
    """A relationship between two things."""

    source: Annotated[Thing, "Where it starts."]
    relation: Annotated[str, "How the first has to do with the second."]
    target: Annotated[Thing, "Where it ends."]
    distance: Annotated[int, "How many steps away it is."]


def named_nodes(call: Call, name: str) -> list[int]:
    """The entities and concepts with a name, in whatever case it is written."""
    key = fold(name) or name
    found = [id for text in _NAMED for (id,) in call.rows(text, key=key)]
    return found or [id for (id,) in call.rows(_ALIAS, key=name.lower())]


def connections(
    call: Call, start: str, depth: int, relations: Iterable[str] | None, space: str | None, limit: int
) -> list[Connection]:
    """What can be reached from a memory or a name, the nearest first, of equals the newest."""
    if not 1 <= depth <= DEPTH_MAX:
        raise ArgumentError(f"`depth` is from 1 to {DEPTH_MAX}, not {depth}.")
    nodes = [id for (id,) in call.rows(_MEMORY, id=start, space=space)] or named_nodes(call, start)
    if not nodes:
        raise EntityNotFound(f"There is no memory with the id {start!r}, and nothing is remembered about it.")
    types = None if relations is None else [relation.upper() for relation in relations]
    found: dict[int, tuple[str, int, int, int]] = {}
    reached = set(nodes)
    for distance in range(1, depth + 1):
        rows = call.rows(_STEP, nodes=nodes, types=types, space=space, limit=limit)
        for link, *ends in rows:
            found.setdefault(link, (*ends, distance))
        nodes = sorted({end for _, _, *ends in rows for end in ends} - reached)
        reached.update(nodes)
        if not nodes or len(found) >= limit:
            break
    things = _things(call, reached)
    return [Connection(things[a], type.lower(), things[b], far) for type, a, b, far in list(found.values())[:limit]]


def _things(call: Call, nodes: Iterable[int]) -> dict[int, Thing]:
    things: dict[int, Thing] = {}
    for node, labels, id, text, status, source, trust in call.rows(_THINGS, nodes=list(nodes)):
        kind = "memory" if "Memory" in labels else labels[0].lower() if labels else "thing"
        details = (id, status, source, trust) if kind in ("memory", "episode") else ()
        things[node] = Thing(kind, str(text), *details)
    return things
