"""``browse``: one page of all memories, with counts for each filter. It serves the window's list."""

from __future__ import annotations

import re
from collections import Counter
from typing import Annotated, Any, Final, TypedDict, Unpack

from msgspec import Struct

from memoradb.core.temporal import DateTime

from ..call import Call
from ..fields import Choice, to_value
from ..graph.projects import names_under_other_homes, present_name
from ..inputs import Moment
from ..local_time import bound
from ..model.conversation import session_in
from ..model.headings import HEADING_MAX, SEPARATOR, listed_heading, own_text
from ..model.status import has_lapsed, status_of
from ..operation import Limit, Skip, StaleMark, operation
from ..operation_result import OperationResult
from ..schema import CURRENT, IS_MEMORY, TEXT_INDEX, Grade, MemoryType, Status
from ..search.traversal import named_nodes
from ..search.typed_words import searches_for

EXCERPT: Final = 300
"""Leading characters of a memory that lists show, after its headings."""
_FETCHED: Final = HEADING_MAX + len(SEPARATOR) + EXCERPT + 1
"""Leading characters that suffice to cut any text, and to see whether it goes on."""
_FACETS: Final = {"client": "", "source": "", "space": "", "project": "", "speaker": "", "trust": 3}
"""The properties whose values are counted, each with the value that stands for null."""
_FLAGS: Final = ("pinned", "locked", "hidden")
_STATUS: Final = "coalesce(m.status, 'active')"
_ORDERS: Final = {
    "best": "score DESC, id(m) DESC",
    "newest": "m.at DESC, id(m) DESC",
    "oldest": "m.at, id(m)",
    "importance": "coalesce(m.importance, 3) DESC, id(m) DESC",
    "trust": "coalesce(m.trust, 3), id(m) DESC",
}
LISTED: Final = f"""\
m.id AS id, left(toStringOrNull(m.content), {_FETCHED}) AS content, m.at AS at, id(m) AS node,
  m.source AS source, m.trust AS trust, m.client AS client, m.speaker AS speaker, m.role AS role,
  m.space AS space, m.pinned AS pinned, m.locked AS locked, m.version AS version, m.project AS project,
  m.hidden AS hidden, m.heading AS heading, m.key AS key, m.sources AS sources,
  [(m)-[:IN_SESSION]->(chat) | chat.id][0] AS note"""
"""The columns that ``listed`` expects, for memories bound to ``m``."""


class Order(Choice):
    """The order of a list."""

    NAMES = tuple(_ORDERS)


class State(Choice):
    """A status, a flag, or a group of statuses."""

    NAMES = ("current", "all", *_FLAGS, *Status.NAMES)


class Filters(TypedDict, total=False):
    """The filters of ``browse``."""

    client: Annotated[str | None, "Only those that this client stored; empty for an unknown one."]
    source: Annotated[str | None, "Only those of this origin; empty for none."]
    space: Annotated[str | None, "Only those of this space; empty for none."]
    project: Annotated[str | None, "Only those of this project; empty for those that apply to all projects."]
    trust: Annotated[Grade | int | str | None, "Only those with exactly this trust."]
    type: Annotated[MemoryType | str | None, "Only those of this type."]
    about: Annotated[str | None, "Only those about this topic, person or thing."]
    session: Annotated[str | None, "Only those of this session."]
    since: Annotated[Moment | None, "Only those from this time or later."]
    speaker: Annotated[str | None, "Only those of this speaker; empty for none."]


class Listed(OperationResult, Struct):
    """A memory in a list."""

    id: Annotated[str, "The memory's id."]
    content: Annotated[str, "The start of its text."]
    at: Annotated[DateTime | None, "When it was said."] = None
    status: Annotated[str, "Its status."] = "active"
    source: Annotated[str | None, "The origin: how it came to be known."] = None
    trust: Annotated[int, "Reliability of its origin, from 1 to 5."] = 3
    client: Annotated[str | None, "The client that stored it."] = None
    speaker: Annotated[str | None, "Who said it."] = None
    role: Annotated[str | None, "Whether a person or an assistant said it."] = None
    space: Annotated[str | None, "The space it belongs to."] = None
    pinned: Annotated[bool, "Whether it is pinned."] = False
    locked: Annotated[bool, "Whether it is locked."] = False
    version: Annotated[int, "The value for `expected`."] = 1
    project: Annotated[str | None, "The project it belongs to."] = None
    hidden: Annotated[bool, "Whether it is kept from all models, because it was not to be kept."] = False
    heading: Annotated[str | None, "For an item of a note, its title and headings."] = None
    stale: StaleMark = None
    is_cut: Annotated[bool, "Whether its text goes on."] = False


class Page(OperationResult, Struct):
    """The result of ``browse``."""

    memories: Annotated[list[Listed], "The memories of this page."]
    total: Annotated[int, "Number of memories on all pages."]
    counts: Annotated[
        dict[str, dict[str, int]], "For state, client, source, space, project, speaker and trust: each value's total."
    ]
    memql: Annotated[str, "The statement that reads this page."]


@operation()
def browse(
    call: Call,
    *,
    search: Annotated[str | None, "Words to find: all of them or, if no memory has all, any."] = None,
    state: Annotated[State | str, "Only those in this state."] = "current",
    order: Annotated[Order | str, "Without `search`, best means newest. By trust, the lowest comes first."] = "best",
    limit: Limit = 50,
    skip: Skip = 0,
    **filters: Unpack[Filters],
) -> Page:
    """List the memories of all spaces page by page, with counts for the filters."""
    given: dict[str, Any] = {name: to_value(value) for name, value in filters.items() if value is not None}
    if given.get("project"):
        given["project"] = present_name(call, given["project"])
    parameters = given | {"skip": skip, "limit": limit}
    match, conditions = "MATCH (m:Memory)", [IS_MEMORY]
    if "type" in given:
        conditions.append(f"m:{given['type'].capitalize()}")
    if "since" in given:
        conditions.append("m.at >= datetime($since)")
        parameters["since"] = str(bound(given["since"]))
    if "session" in given and given.get("space"):
        match += ", (m)-[:IN_SESSION]->(s:Session)"
        conditions.append("s.id IN $session")
        parameters["session"] = [given["session"], session_in(given["session"], given["space"])]
    elif "session" in given:
        match += ", (m)-[:IN_SESSION]->(:Session {id: $session})"
    if "about" in given:
        match += ", (m)-[:ABOUT]->(topic)"
        conditions.append("id(topic) IN $about")
        parameters["about"] = named_nodes(call, given["about"])

    searches = searches_for(call, search or "")
    if searches:
        match += f" SEARCH m IN (FULLTEXT INDEX {TEXT_INDEX} FOR $search SYNTAX) SCORE AS score"
    elif search:
        conditions.append("toLower(toStringOrNull(m.content)) CONTAINS toLower($search)")
    distinct = "DISTINCT " * ("about" in given)  # an entity and a concept may share a name
    keys = ", ".join(f"m.{name}" for name in ("status", *_FLAGS, *_FACETS))
    lapsed = has_lapsed(call)
    counting = f"{match}\nWHERE {' AND '.join(conditions)}\nRETURN count({distinct}m), {lapsed}, {keys}"
    groups: list[tuple[Any, ...]] = []
    for text in searches or [search]:
        parameters["search"] = text
        if groups := call.rows(counting, **parameters):
            break
    chosen = {name: [given[name]] for name in _FACETS if name in given}
    if given.get("project"):
        chosen["project"] += names_under_other_homes(call, given["project"])
    counts = _counts(groups, {"state": [state]} | chosen)

    parameters |= chosen
    for name, null in _FACETS.items():
        if name in given:
            equal = f"m.{name} IN ${name}"
            conditions.append(f"(m.{name} IS NULL OR {equal})" if given[name] == null else equal)
    if state in _FLAGS:
        conditions.append(f"m.{state} = true")
    elif state == "ended":
        conditions.append(f"(m.status = 'ended' OR {lapsed})")
    elif state != "all":
        if any(is_lapsed for _, is_lapsed, *_ in groups):
            conditions.append(f"NOT coalesce({lapsed}, false)")
        conditions.append(f"{_STATUS} IN {list(CURRENT) if state == 'current' else [state]}")
    where = "\n  AND ".join(conditions)
    ordering = _ORDERS["newest" if order == "best" and not searches else order]
    kept = distinct + ("m, score" if searches else "m")
    text = f"{match}\nWHERE {where}\nWITH {kept} ORDER BY {ordering} SKIP $skip LIMIT $limit\nRETURN {LISTED}"
    memories = [listed(call, row) for row in call.rows(text, **parameters)]
    return Page(memories, counts["state"].get(state, 0), counts, with_values(call, text, parameters))


def _counts(groups: list[tuple[Any, ...]], chosen: dict[str, list[Any]]) -> dict[str, dict[str, int]]:
    """Count each filter's values among the groups that pass all the other filters."""
    counts = {name: Counter[str]() for name in ("state", *_FACETS)}
    for count, is_lapsed, status, pinned, locked, hidden, *facets in groups:
        status = "ended" if is_lapsed else str(status or "active")
        states = {"all": True, status: True, "current": status in CURRENT, "pinned": pinned, "locked": locked}
        states["hidden"] = hidden
        values = {"state": [state for state, holds in states.items() if holds is True]}
        values |= {name: [str(value or null)] for (name, null), value in zip(_FACETS.items(), facets, strict=True)}
        failed = {name for name, wanted in chosen.items() if set(values[name]).isdisjoint(map(str, wanted))}
        for name, counter in counts.items():
            if failed <= {name}:
                counter.update(dict.fromkeys(values[name], count))
    return {name: dict(counter.most_common()) for name, counter in counts.items()}


def listed(call: Call, row: Any) -> Listed:
    """Convert the columns of ``LISTED``."""
    *columns, key, sources, session = row
    pairs = zip(Listed.__struct_fields__, columns, strict=False)  # `stale` is set when the operation ends
    values = {name: value for name, value in pairs if value is not None}
    values["status"] = status_of(call, values["status"])  # its column has the node's id
    values["heading"] = listed_heading(values.get("content"), session, key, values.get("heading"), sources)
    text = values.pop("content", "")
    end = len(text) - len(own_text(text, values["heading"])) + EXCERPT
    values["is_cut"] = len(text) > end or len(text) == _FETCHED
    return Listed(str(values.pop("id")), text[:end], **values)  # plain MemQL may have stored any type


def with_values(call: Call, text: str, parameters: dict[str, Any]) -> str:
    """Replace a statement's parameters with literals, so that it runs as it is."""
    from memoradb.memql.syntax.print_expressions import print_string  # declarations must load without the parser

    parameters = parameters | call.constants
    literals = {name: (print_string if isinstance(value, str) else str)(value) for name, value in parameters.items()}
    return re.sub(r"\$(\w+)", lambda found: literals[found[1]], text)
