"""``recent``, ``concepts`` and ``explore``: browse memories without a search query."""

from __future__ import annotations

from typing import Annotated, Any, Final, Unpack

from memoradb.core.temporal.datetimes import DateTime
from memoradb.core.values import Element

from ..call import Call
from ..graph.names import named_nodes
from ..graph.spaces import Further, Searched, searched
from ..operation import Limit, Skip, operation
from ..outputs import Remembered
from ..response import Given, Response, give
from ..search.remembered import SHOWN, load_remembered
from ..search.traversal import Connection, connections
from ..selection import Selection, read_criteria

SAMPLE: Final = 256
SAMPLED_MIN: Final = 30_000
"""With more memories than this, ``recent`` first looks at the last ``SAMPLE`` that were stored."""


@operation()
def recent(
    call: Call, *, limit: Limit = 10, skip: Skip = 0, **selection: Unpack[Selection]
) -> Response[list[Remembered]]:
    """List the most recent memories, newest first."""
    where, parameters = read_criteria(call, selection).predicate(call)
    if floor := _sample_earliest_time(call, where, parameters, skip + limit):
        where = f"coalesce(m.at >= $floor, true) AND {where}"
        parameters["floor"] = floor
    text = f"""\
MATCH (m:Memory) WHERE {where}
WITH m ORDER BY m.at DESC, m.id DESC SKIP $skip LIMIT $limit
{SHOWN}"""
    return give(list(load_remembered(call, text, {**parameters, "skip": skip, "limit": limit})))


def _sample_earliest_time(call: Call, where: str, parameters: dict[str, Any], count: int) -> DateTime | None:
    """Return a time that more than ``count`` selected memories reach, if the last ones stored show one."""
    import numpy as np  # imported lazily: code that only reads the declarations does not need it

    view = call.context.view
    if count >= SAMPLE or len(slots := view.nodes_with_label("Memory")) <= SAMPLED_MIN:
        return None
    nodes = view.ids(Element.NODE, np.array(slots[-SAMPLE:].to_array(), np.int64)).tolist()
    text = f"""\
UNWIND $nodes AS node MATCH (m) WHERE id(m) = node AND {where}
RETURN m.at ORDER BY m.at DESC SKIP $count LIMIT 1"""
    return next(
        (at for (at,) in call.rows(text, **parameters, nodes=nodes, count=count) if isinstance(at, DateTime)), None
    )


@operation()
def concepts(
    call: Call,
    names: Annotated[list[str] | str, "Names of topics, people, places or things."],
    *,
    limit: Limit = 10,
    skip: Skip = 0,
    **selection: Unpack[Selection],
) -> Response[list[Remembered]]:
    """Find memories about named topics, people or things, ordered by how many names match, then newest first."""
    criteria = read_criteria(call, selection)
    where, parameters = criteria.predicate(call)
    text = f"""\
UNWIND $nodes AS node MATCH (n) WHERE id(n) = node
MATCH (n)<-[:ABOUT]-(m:Memory) WHERE {where}
WITH m, count(n) AS shared ORDER BY shared DESC, m.at DESC, m.id DESC SKIP $skip LIMIT $limit
{SHOWN}"""
    nodes = list(dict.fromkeys(node for name in names for node in named_nodes(call, name, criteria.spaces)))
    parameters |= {"nodes": nodes, "skip": skip, "limit": limit}
    return give(list(load_remembered(call, text, parameters)) if nodes else [])


@operation(rows="connections")
def explore(
    call: Call,
    start: Annotated[str, "A memory's id, or the name of a topic, person or thing."],
    *,
    depth: Annotated[int, "Number of hops to follow, from 1 to 4."] = 1,
    relations: Annotated[
        list[str] | str | None, "Only relationships of these types, such as about or supports."
    ] = None,
    space: Searched = None,
    spaces: Further = None,
    limit: Limit = 50,
) -> Response[list[Connection]]:
    """List the relationships around a memory, person or topic, nearest first."""
    found = connections(call, start, depth, relations, searched(call, space, spaces), limit)
    ends = (end for connection in found for end in (connection.source, connection.target))
    texts = list({end.id: end.text for end in ends if end.id and end.kind == "memory"}.items())
    return Response(found, Given(texts))
