"""``topics`` and ``topic``: what memories are about, and the memories of one topic. They serve the window's graph."""

from __future__ import annotations

from typing import Annotated, Any, Final

from msgspec import Struct

from memoradb.core.temporal.datetimes import DateTime

from ..call import Call
from ..graph.names import named_nodes
from ..local_time import local
from ..model.status import has_status
from ..operation import Limit, Skip, operation
from ..operation_result import OperationResult
from .listing import LISTED, Listed, listed, with_values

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
_WITH_MENTIONS: Final = "CALL memory.topics({mentions: true, near: $near, search: $search, skip: $skip, limit: $limit})"
_LISTED: Final = f"""\
UNWIND range(0, size($nodes) - 1) AS place WITH place, $nodes[place] AS wanted MATCH (m) WHERE id(m) = wanted
RETURN {LISTED} ORDER BY place"""


class Topic(OperationResult, Struct):
    """What some memories are about."""

    name: Annotated[str, "Its name."]
    kind: Annotated[str, "concept or entity; with `mentions` also person, name or word."]
    memories: Annotated[int, "Number of current memories about it."]
    shared: Annotated[int, "How many of them are also about `near`; all without `near`."]


class TopicLink(OperationResult, Struct):
    """Two topics that share memories."""

    first: Annotated[int, "The place of one in `topics`."]
    second: Annotated[int, "The place of the other."]
    shared: Annotated[int, "Number of memories that both have."]


class Topics(OperationResult, Struct):
    """The result of ``topics``."""

    centre: Annotated[Topic | None, "The topic that `near` names."]
    topics: Annotated[list[Topic], "The topics of this page."]
    total: Annotated[int, "Number of topics on all pages."]
    memql: Annotated[str, "The statement that reads this page."]
    links: Annotated[list[TopicLink], "With `mentions`, the topics of this page that are most alike."] = []


class TopicPage(OperationResult, Struct):
    """The result of ``topic``."""

    memories: Annotated[list[Listed], "The memories of this page. A long one is cut around its mention."]
    total: Annotated[int, "Number of memories on all pages."]
    facts: Annotated[int, "How many of them are facts, preferences or decisions. These come first."]
    tagged: Annotated[int, "How many of them are tagged with one of the names."]
    tags: Annotated[dict[str, int], "That number for each tag, which may be a name's plural."]
    said: Annotated[int, "How many of them were said by a person of one of the names."]
    first: Annotated[DateTime | None, "When the earliest was said."]
    last: Annotated[DateTime | None, "When the latest was said."]
    periods: Annotated[list[int], "Number of memories in each of 30 equal periods from `first` to `last`."]


@operation()
def topics(
    call: Call,
    *,
    near: Annotated[str | None, "Only those that share memories with the topic of this name."] = None,
    search: Annotated[str | None, "Only those whose name contains this text."] = None,
    limit: Limit = 9,
    skip: Skip = 0,
    mentions: Annotated[bool, "Count as `topic` does, and mix speakers and distinctive words into the list."] = False,
) -> Topics:
    """List the topics, people and things of all spaces, those with the most shared memories first."""
    if mentions:
        return _with_mentions(call, near or "", search or "", skip, limit)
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


def _with_mentions(call: Call, near: str, search: str, skip: int, limit: int) -> Topics:
    from ..topics.choosing import Choice  # declarations must load without NumPy
    from ..topics.members import Members
    from ..topics.ranking import lines

    members = Members(call)
    choice = Choice(members, near)

    def shown(key: str) -> Topic:
        return Topic(*choice.described(key), len(members.of(key)), len(members.of(key) & choice.memories))

    keys = choice.matching(search) if search else choice.best()
    page = keys[skip : skip + limit]
    memories = [members.of(key) for key in page]
    links = [TopicLink(first, second, len(memories[first] & memories[second])) for first, second in lines(memories)]
    centre = shown(choice.centre) if choice.centre and choice.memories else None
    text = with_values(call, _WITH_MENTIONS, {"near": near, "search": search, "skip": skip, "limit": limit})
    return Topics(centre, [shown(key) for key in page], len(keys), text, links)


@operation()
def topic(
    call: Call,
    names: Annotated[list[str] | str, "A topic's name. Several give the memories that they share."],
    *,
    limit: Limit = 20,
    skip: Skip = 0,
) -> TopicPage:
    """List the current memories of all spaces that mention a name, are tagged with it, or were said by that person."""
    from ..topics.members import Members  # declarations must load without NumPy
    from ..topics.reading import Reading

    reading = Reading(Members(call), list(names))
    nodes = reading.nodes[skip : skip + limit].tolist()
    memories = [listed(call, row) for row in call.rows(_LISTED, nodes=nodes)]
    for node, memory in zip(nodes, memories, strict=True):
        memory.content, memory.is_cut = reading.excerpt(node, memory.content)
    counts = len(reading.nodes), reading.facts, len(reading.tagged), reading.tags, len(reading.said)
    first, last, periods = reading.history()
    return TopicPage(memories, *counts, first and local(first, call.zone), last and local(last, call.zone), periods)
