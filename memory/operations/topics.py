"""``topics``: concepts and entities, and which of them share memories. It serves the window's graph."""

from __future__ import annotations

from typing import Annotated, Any, Final

from msgspec import Struct

from ..call import Call
from ..model.status import has_status
from ..operation import Limit, Skip, operation
from ..search.traversal import named_nodes
from .listing import with_values

_ALL: Final = "MATCH (m:Memory)-[:ABOUT]->(t)"
_NEAR: Final = """\
UNWIND $near AS node MATCH (near) WHERE id(near) = node
MATCH (near)<-[:ABOUT]-(m:Memory)-[:ABOUT]->(t)"""
_GROUPED: Final = """\
WITH t, count(*) AS shared
WHERE t:(Concept|Entity)&!Memory AND t.name IS NOT NULL AND NOT id(t) IN $near"""
_ONCE: Final = """\
WITH coalesce(t.key, t.name) AS key, t:Entity AS is_entity, collect(id(t)) AS nodes, min(t.name) AS name,
  sum(shared) AS shared, min(id(t)) AS first"""
"""Several spaces can have a node for one topic."""
_PAGE: Final = """\
ORDER BY shared DESC, first SKIP $skip LIMIT $limit
RETURN nodes, name, is_entity, shared"""
_SIZES: Final = f"UNWIND $nodes AS node MATCH (t) WHERE id(t) = node\n{_ALL} WHERE {{}}\nRETURN id(t), count(*)"
_NAMED: Final = """\
UNWIND $near AS node MATCH (t:!Memory) WHERE id(t) = node
WITH t.key AS key, t:Entity AS is_entity, collect(t) AS each
RETURN [t IN each | id(t)], each[0].name, is_entity, 0 LIMIT 1"""


class Topic(Struct):
    """A concept or entity."""

    name: Annotated[str, "Its name."]
    kind: Annotated[str, "concept or entity."]
    memories: Annotated[int, "Number of current memories about it."]
    shared: Annotated[int, "How many of them are also about `near`; all without `near`."]


class Topics(Struct):
    """The result of ``topics``."""

    centre: Annotated[Topic | None, "The topic that `near` names."]
    topics: Annotated[list[Topic], "The topics of this page."]
    total: Annotated[int, "Number of topics on all pages."]
    memql: Annotated[str, "The statement that reads this page."]


@operation()
def topics(
    call: Call,
    *,
    near: Annotated[str | None, "Only those that share memories with the topic of this name."] = None,
    search: Annotated[str | None, "Only those whose name contains this text."] = None,
    limit: Limit = 9,
    skip: Skip = 0,
) -> Topics:
    """List the topics, people and things of all spaces, those with the most shared memories first."""
    parameters = {"near": named_nodes(call, near) if near else [], "search": search, "skip": skip, "limit": limit}
    current = has_status(call)
    match = f"{_NEAR if near else _ALL} WHERE {current}\n{_GROUPED}"
    if search:
        match += " AND toLower(t.name) CONTAINS toLower($search)"
    match += f"\n{_ONCE}"
    text = f"{match}\n{_PAGE}"
    centre = call.rows(_NAMED, **parameters)
    rows: list[Any] = centre + call.rows(text, **parameters)
    counted = call.rows(_SIZES.format(current), nodes=[node for row in rows for node in row[0]])
    sizes: dict[Any, Any] = {row[0]: row[1] for row in counted}
    found = [
        Topic(str(name), "entity" if is_entity else "concept", size, shared or size)
        for nodes, name, is_entity, shared in rows
        for size in [sum(sizes.get(node, 0) for node in nodes)]
    ]
    ((total,),) = call.rows(f"{match}\nRETURN count(*)", **parameters)
    return Topics(found.pop(0) if centre else None, found, total, with_values(call, text, parameters))
