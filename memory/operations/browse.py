"""``recent``, ``concepts``, ``explore`` and ``statistics``: browse memories without a search query."""

from __future__ import annotations

from collections import Counter
from typing import Annotated, Unpack

import msgspec

from memoradb.core.temporal import DateTime

from ..call import Call
from ..exploring import Connection, connections, named_nodes
from ..operation import Limit, Skip, operation
from ..schema import CURRENT
from ..selection import SHOWN, Remembered, Selection, conditions, shown


@operation()
def recent(call: Call, *, limit: Limit = 10, skip: Skip = 0, **selection: Unpack[Selection]) -> list[Remembered]:
    """List the most recent memories, newest first."""
    where, parameters = conditions(selection)
    text = f"""\
MATCH (m:Memory) WHERE {where}
WITH m ORDER BY m.at DESC, m.id DESC SKIP $skip LIMIT $limit
{SHOWN}"""
    return call.giving(list(shown(call, text, {**parameters, "skip": skip, "limit": limit})))


@operation()
def concepts(
    call: Call,
    names: Annotated[list[str] | str, "Names of topics, people, places or things."],
    *,
    limit: Limit = 10,
    skip: Skip = 0,
    **selection: Unpack[Selection],
) -> list[Remembered]:
    """Find memories about named topics, people or things, ordered by how many names match, then newest first."""
    where, parameters = conditions(selection)
    text = f"""\
UNWIND $nodes AS node MATCH (n) WHERE id(n) = node
MATCH (n)<-[:ABOUT]-(m:Memory) WHERE {where}
WITH m, count(n) AS shared ORDER BY shared DESC, m.at DESC, m.id DESC SKIP $skip LIMIT $limit
{SHOWN}"""
    nodes = list(dict.fromkeys(node for name in names for node in named_nodes(call, name)))
    parameters |= {"nodes": nodes, "skip": skip, "limit": limit}
    return call.giving(list(shown(call, text, parameters)) if nodes else [])


@operation(rows="connections")
def explore(
    call: Call,
    start: Annotated[str, "A memory's id, or the name of a topic, person or thing."],
    *,
    depth: Annotated[int, "Number of hops to follow, from 1 to 4."] = 1,
    relations: Annotated[
        list[str] | str | None, "Only relationships of these types, such as about or supports."
    ] = None,
    space: Annotated[str | None, "The space to search. If omitted, only memories without a space."] = None,
    limit: Limit = 50,
) -> list[Connection]:
    """List the relationships around a memory, person or topic, nearest first."""
    found = connections(call, start, depth, relations, space, limit)
    ends = (end for connection in found for end in (connection.source, connection.target))
    call.given = list({end.id: end.text for end in ends if end.id and end.kind == "memory"}.items())
    return found


class Statistics(msgspec.Struct):
    """The result of ``statistics``."""

    memories: Annotated[int, "Number of current memories."]
    types: Annotated[dict[str, int], "Number of current memories by type."]
    statuses: Annotated[dict[str, int], "Number of memories by status, including those no longer current."]
    sessions: Annotated[int, "Number of conversations."]
    entities: Annotated[int, "Number of people, places and things."]
    concepts: Annotated[int, "Number of topics."]
    spaces: Annotated[list[str], "Names of the spaces in use."]
    oldest: Annotated[DateTime | None, "Time of the oldest memory."] = None
    newest: Annotated[DateTime | None, "Time of the newest memory."] = None


@operation()
def statistics(call: Call) -> Statistics:
    """Count the memories, sessions, entities and concepts in all spaces."""
    rows = call.rows(
        "MATCH (m:Memory) WHERE m.status IS NOT NULL\n"
        "RETURN [label IN labels(m) WHERE label <> 'Memory'], m.status, m.space, count(*), min(m.at), max(m.at)"
    )
    types: Counter[str] = Counter()
    statuses: Counter[str] = Counter()
    for labels, status, _, count, _, _ in rows:
        statuses[status] += count
        if status in CURRENT:
            types.update(dict.fromkeys(map(str.lower, labels), count))
    labels = ("Session", "Entity", "Concept")
    sessions, entities, concepts = (call.rows(f"MATCH (n:{label}) RETURN count(n)")[0][0] for label in labels)
    times = [time for *_, first, last in rows for time in (first, last) if time is not None]
    call.given = []
    return Statistics(
        sum(statuses[status] for status in CURRENT),
        dict(types),
        dict(statuses),
        sessions,
        entities,
        concepts,
        sorted({row[2] for row in rows if row[2] is not None}),
        min(times, key=DateTime.utc_ns, default=None),
        max(times, key=DateTime.utc_ns, default=None),
    )
