"""``browse``: one page of all memories, with counts for each filter. It serves the window's list."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Sequence
from typing import Annotated, Any, Final, Unpack

from msgspec import Struct

from memoradb.core.temporal.datetimes import DateTime

from ..call import Call
from ..fields import Choice
from ..model.headings import HEADING_MAX, SEPARATOR, listed_heading, own_text
from ..model.status import has_lapsed, status_of
from ..model.stored_values import as_fields_of
from ..operation import AuthorName, FirstSpeaker, Limit, Skip, StaleMark, operation
from ..operation_result import OperationResult
from ..schema import CURRENT, IS_MEMORY, TEXT_INDEX, Status
from ..search.typed_words import searches_for
from ..selecting.conditions import OneOf, OnProperty, Predicate, all_of, default_of
from ..selection import BrowseFilters, read_conditions

EXCERPT: Final = 300
"""Leading characters of a memory that lists show, after its headings."""
_FETCHED: Final = HEADING_MAX + len(SEPARATOR) + EXCERPT + 1
"""Leading characters that suffice to cut any text, and to see whether it goes on."""
_FACETS: Final = ("client", "source", "space", "project", "speaker", "trust")
"""The properties whose values are counted."""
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
  m.hidden AS hidden, m.held AS held, m.heading AS heading, m.key AS key, m.sources AS sources,
  [(m)-[:IN_SESSION]->(chat) | chat.id][0] AS note"""
"""The columns that ``listed`` expects, for memories bound to ``m``."""


class Order(Choice):
    """The order of a list."""

    NAMES = tuple(_ORDERS)


class State(Choice):
    """A status, a flag, or a group of statuses."""

    NAMES = ("current", "all", *_FLAGS, *Status.NAMES)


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
    held: Annotated[bool, "Whether it is on hold."] = False
    heading: Annotated[str | None, "For an item of a note, its title and headings."] = None
    stale: StaleMark = None
    is_cut: Annotated[bool, "Whether its text goes on."] = False
    author: AuthorName = None
    first_speaker: FirstSpeaker = None


class Page(OperationResult, Struct):
    """The result of ``browse``."""

    memories: Annotated[list[Listed], "The memories of this page."]
    total: Annotated[int, "Number of memories on all pages."]
    counts: Annotated[
        dict[str, dict[str, int]], "For state, client, source, space, project, speaker and trust: each value's total."
    ]
    memql: Annotated[str, "The statement that reads this page."]
    is_widened: Annotated[bool, "Whether no memory has all words of the search, so that these have some."] = False


@operation()
def browse(
    call: Call,
    *,
    search: Annotated[str | None, "Words to find: all of them or, if no memory has all, any."] = None,
    state: Annotated[State | str, "Only those in this state."] = "current",
    order: Annotated[Order | str, "Without `search`, best means newest. By trust, the lowest comes first."] = "best",
    limit: Limit = 50,
    skip: Skip = 0,
    **filters: Unpack[BrowseFilters],
) -> Page:
    """List the memories of all spaces page by page, with counts for the filters."""
    # A facet's own filter does not apply to its counts, so the statement that counts has only the other filters.
    facets: list[OneOf] = []
    predicates = [Predicate(IS_MEMORY, {})]
    for condition in read_conditions(call, BrowseFilters, filters):
        one_of = condition.as_one_of(call) if isinstance(condition, OnProperty) else None
        if one_of and one_of.key in _FACETS:
            facets.append(one_of)
        else:
            predicates.append((one_of or condition).predicate(call))

    match = "MATCH (m:Memory)"
    searches = searches_for(call, search or "")
    if searches:
        match += f" SEARCH m IN (FULLTEXT INDEX {TEXT_INDEX} FOR $search SYNTAX) SCORE AS score"
    elif search:
        predicates.append(Predicate("toLower(toStringOrNull(m.content)) CONTAINS toLower($search)", {}))

    lapsed = has_lapsed(call)
    keys = ", ".join(f"m.{name}" for name in ("status", *_FLAGS, *_FACETS))
    where, parameters = all_of(predicates)
    counting = f"{match}\nWHERE {where}\nRETURN count(m), {lapsed}, {keys}"
    groups: list[tuple[Any, ...]] = []
    words = search
    for words in searches or [search]:
        if groups := call.rows(counting, **parameters, search=words):
            break
    counts = _count_facets(groups, {"state": [state]} | {facet.key: facet.values for facet in facets})

    predicates += [facet.predicate(call) for facet in facets]
    any_has_lapsed = any(is_lapsed for _, is_lapsed, *_ in groups)
    predicates += [Predicate(text, {}) for text in _select_state(state, lapsed, any_has_lapsed)]
    where, parameters = all_of(predicates, separator="\n  AND ")
    parameters |= {"search": words, "skip": skip, "limit": limit}
    ordering = _ORDERS["newest" if order == "best" and not searches else order]
    kept = "m, score" if searches else "m"
    text = f"{match}\nWHERE {where}\nWITH {kept} ORDER BY {ordering} SKIP $skip LIMIT $limit\nRETURN {LISTED}"
    memories = [listed(call, row) for row in call.rows(text, **parameters)]
    is_widened = bool(groups and searches) and words != searches[0]
    return Page(memories, counts["state"].get(state, 0), counts, with_values(call, text, parameters), is_widened)


def _select_state(state: str, lapsed: str, any_has_lapsed: bool) -> list[str]:
    """Return the predicates on ``m`` for a state. ``lapsed`` is the one for a lapsed memory."""
    if state == "all":
        return []
    if state in _FLAGS:
        return [f"m.{state} = true"]
    if state == "retracted":
        return ["m.status = 'retracted'", "m.hidden IS NULL"]
    if state == "ended":
        return [f"(m.status = 'ended' OR {lapsed})"]
    has_status = f"{_STATUS} IN {list(CURRENT) if state == 'current' else [state]}"
    return [f"NOT coalesce({lapsed}, false)", has_status] if any_has_lapsed else [has_status]


def _count_facets(groups: list[tuple[Any, ...]], chosen: dict[str, Sequence[Any]]) -> dict[str, dict[str, int]]:
    """Count each facet's values among the groups that have the ``chosen`` values of all other facets."""
    counts = {name: Counter[str]() for name in ("state", *_FACETS)}
    for count, is_lapsed, status, pinned, locked, hidden, *facets in groups:
        status = "ended" if is_lapsed else str(status or "active")
        if hidden:
            status = "hidden"
        states = {"all": True, status: True, "current": status in CURRENT, "pinned": pinned, "locked": locked}
        values = {"state": [state for state, holds in states.items() if holds is True]}
        values |= {name: [str(value or default_of(name))] for name, value in zip(_FACETS, facets, strict=True)}
        failed = {name for name, wanted in chosen.items() if set(values[name]).isdisjoint(map(str, wanted))}
        for name, counter in counts.items():
            if failed <= {name}:
                counter.update(dict.fromkeys(values[name], count))
    counts["speaker"] = _merge_spellings(counts["speaker"])
    return {name: dict(counter.most_common()) for name, counter in counts.items()}


def _merge_spellings(speakers: Counter[str]) -> Counter[str]:
    """Count the names that differ only in case under the commonest of them, since the filter selects them all."""
    spellings: dict[str, str] = {}
    merged = Counter[str]()
    for name, count in speakers.most_common():
        merged[spellings.setdefault(name.casefold(), name)] += count
    return merged


def listed(call: Call, row: Any) -> Listed:
    """Convert the columns of ``LISTED``."""
    *columns, key, sources, session = row
    pairs = zip(Listed.__struct_fields__, columns, strict=False)  # `stale` is set when the operation ends
    stored = dict(pairs)
    stored["id"] = str(stored["id"])  # plain MemQL may have stored any type
    stored["status"] = status_of(call, stored["status"])  # its column has the node's id
    values = as_fields_of(Listed, stored)
    values["heading"] = listed_heading(values.get("content"), session, key, values.get("heading"), sources)
    text = values.pop("content", "")
    end = len(text) - len(own_text(text, values["heading"])) + EXCERPT
    values["is_cut"] = len(text) > end or len(text) == _FETCHED
    return Listed(content=text[:end], **values)


def with_values(call: Call, text: str, parameters: dict[str, Any]) -> str:
    """Replace a statement's parameters with literals, so that it runs as it is."""
    from memoradb.memql.syntax.print_expressions import print_string  # declarations must load without the parser

    def print_value(name: re.Match[str]) -> str:
        value = values[name[1]]
        if isinstance(value, DateTime):
            return f"datetime({print_string(str(value))})"
        return print_string(value) if isinstance(value, str) else str(value)

    values = parameters | call.constants
    return re.sub(r"\$(\w+)", print_value, text)
