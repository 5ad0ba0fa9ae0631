"""``recent``, ``concepts``, ``explore`` and ``statistics``: look at memories without a question."""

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
    """List what was said last, the newest first."""
    where, parameters = conditions(selection)
    text = f"""\
MATCH (m:Memory) WHERE {where}
WITH m ORDER BY m.at DESC, m.id DESC SKIP $skip LIMIT $limit
{SHOWN}"""
    return list(shown(call, text, {**parameters, "skip": skip, "limit": limit}))


@operation()
def concepts(
    call: Call,
    names: Annotated[list[str] | str, "Topics, people, places or things, by their names."],
    *,
    limit: Limit = 10,
    skip: Skip = 0,
    **selection: Unpack[Selection],
) -> list[Remembered]:
    """Find what is remembered about topics, people and things: first what is about most of them, then the newest."""
    where, parameters = conditions(selection)
    text = f"""\
UNWIND $nodes AS node MATCH (n) WHERE id(n) = node
MATCH (n)<-[:ABOUT]-(m:Memory) WHERE {where}
WITH m, count(n) AS shared ORDER BY shared DESC, m.at DESC, m.id DESC SKIP $skip LIMIT $limit
{SHOWN}"""
    nodes = list(dict.fromkeys(node for name in names for node in named_nodes(call, name)))
    return list(shown(call, text, {**parameters, "nodes": nodes, "skip": skip, "limit": limit})) if nodes else []


@operation(rows="connections")
def explore(
    call: Call,
    start: Annotated[str, "A memory's id, or the name of a topic, person or thing."],
    *,
    depth: Annotated[int, "How many steps to follow, 4 at most."] = 1,
    relations: Annotated[
        list[str] | str | None, "Only relationships of these types, such as about or supports."
    ] = None,
    space: Annotated[str | None, "The part of the store to look at; what belongs to none, if left out."] = None,
    limit: Limit = 50,
) -> list[Connection]:
    """Follow what a memory, a person or a topic is connected with, the nearest first."""
    return connections(call, start, depth, relations, space, limit)


class Statistics(msgspec.Struct):
    """How much is remembered."""

    memories: Annotated[int, "Memories that hold."]
    types: Annotated[dict[str, int], "How many there are of each type."]
    statuses: Annotated[dict[str, int], "How many memories there are in each state, with those that no longer hold."]
    sessions: Annotated[int, "Conversations."]
    entities: Annotated[int, "People, places and things."]
    concepts: Annotated[int, "Topics."]
    spaces: Annotated[list[str], "Parts of the store."]
    oldest: Annotated[DateTime | None, "When the oldest was said."] = None
    newest: Annotated[DateTime | None, "When the newest was said."] = None


@operation()
def statistics(call: Call) -> Statistics:
    """Count what is remembered, in all parts of the store."""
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
