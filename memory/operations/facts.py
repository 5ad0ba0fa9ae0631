"""``facts`` and ``declare``: what is true now, was true then, or was believed then."""

from __future__ import annotations

from itertools import filterfalse
from typing import Annotated, Any, Final
from unicodedata import combining, normalize

from msgspec import Struct

from memoradb.core.caller import Action
from memoradb.core.concurrency.pieces import paced
from memoradb.core.errors import ArgumentError, HistoryUnavailable
from memoradb.core.temporal.datetimes import DateTime, at_instant

from ..call import Call
from ..fields import Choice
from ..graph.facts import said_ahead, topics_of
from ..graph.names import IS_OF_SUBJECT, Names
from ..graph.predicates import Predicate, predicate_name, spellings
from ..graph.spaces import Further, Searched, condition_of, searched
from ..ids import time_of_id
from ..inputs import Moment
from ..local_time import bound
from ..model.changing import settle
from ..model.status import status_then
from ..operation import AuthorName, Limit, Skip, StaleMark, Written, operation
from ..operation_result import OperationResult
from ..response import Given, Response
from ..schema import CURRENT, IS_MEMORY, make_schema
from .curate import Reason

_BELIEVED: Final = [*CURRENT, "ended"]
_OF_SUBJECT: Final = f"MATCH (m:Memory) WHERE {IS_OF_SUBJECT}"
_NODES: Final = f"{_OF_SUBJECT} RETURN id(m), [(m)<-[:SUPERSEDES]-(n) | id(n)]"
"""All nodes that the facts of a subject are read from."""
_OF_ALL: Final = "MATCH (m:Memory) WHERE m.subject IS NOT NULL"
_IS_OVER: Final = """\
(m.valid_to IS NOT NULL AND (m.valid_to < $after OR m.status = 'ended'
  AND EXISTS { (m)<-[:SUPERSEDES]-(n) WHERE n.id = m.ended_by AND coalesce(n.valid_from, n.at) < $after }))"""
"""A superseded fact keeps an explicit end, which may be later than its successor's start."""
_WHICH: Final = {
    "holding": (f"(m.valid_from IS NULL OR m.valid_from < $after) AND NOT {_IS_OVER}", "m.valid_from"),
    "ended": (_IS_OVER, "m.valid_to"),
    "all": ("true", "coalesce(m.valid_from, m.valid_to)"),
}
"""The condition and the sort key of each ``Which``."""
_WAS_SAID: Final = "coalesce(m.valid_from = m.at, false)"
_WAS_ENDED: Final = f"({_IS_OVER} OR m.status = 'ended' AND m.ended_by IS NOT NULL AND m.valid_to IN $said)"
_WHICH_WITH_FAST_CLOCK: Final = {
    "holding": f"(m.valid_from IS NULL OR m.valid_from < $after OR {_WAS_SAID}) AND NOT {_WAS_ENDED}",
    "ended": _WAS_ENDED,
}
"""What another machine has said holds already, even if by its clock that was in our future."""
_SHOWN: Final = """\
RETURN m.id, m.content, m.subject, m.predicate, m.object, m.valid_from, m.valid_to, m.ended_by, m.status, m.source,
  m.trust, m.project"""


class Which(Choice):
    """The facts to list, relative to a time."""

    NAMES = tuple(_WHICH)


class DatedFact(OperationResult, Struct):
    """A fact with its times."""

    id: Annotated[str, "The memory's id."]
    fact: Annotated[str, "Its text."]
    subject: Annotated[str, "Its subject."]
    predicate: Annotated[str | None, "Its predicate."]
    object: Annotated[str | None, "Its value."]
    valid_from: Annotated[DateTime | None, "When it became true."]
    valid_to: Annotated[DateTime | None, "When it stopped being true."]
    ended_by: Annotated[str | None, "Id of the memory that ends it."]
    status: Annotated[str, "active, proposed, conflict or ended."]
    source: Annotated[str | None, "The origin: how it came to be known."]
    trust: Annotated[int | None, "Reliability of its origin, from 1 to 5."]
    project: Annotated[str | None, "The project it belongs to."]
    known_from: Annotated[DateTime | None, "When it was stored."] = None
    stale: StaleMark = None
    author: AuthorName = None


@operation(rows="facts")
def facts(
    call: Call,
    subject: Annotated[str | None, "A name, such as Ada. If omitted, all subjects."] = None,
    *,
    search: Annotated[str | None, "Instead of `subject`: parts of a name, whatever their case and accents."] = None,
    predicate: Annotated[str | None, "Only this predicate, such as lives_in."] = None,
    at: Annotated[Moment | None, "When the facts were true; by default `believed`, or now."] = None,
    believed: Annotated[Moment | None, "Answer from what was stored at this time, ignoring later corrections."] = None,
    which: Annotated[Which | str, "The facts `holding` at that time, `ended` by then, or `all`."] = "holding",
    space: Searched = None,
    spaces: Further = None,
    limit: Limit = 100,
    skip: Skip = 0,
) -> Response[list[DatedFact]]:
    """List the facts that are true now, were true at a time, or were believed at a time, latest first."""
    if subject is not None and search:
        raise ArgumentError("`memory.facts` takes only one of `subject` and `search`.")
    ahead = {} if at or believed else said_ahead(call)
    now = believed or call.now
    at = at or now
    assert isinstance(now, DateTime) and isinstance(at, DateTime)
    within = searched(call, space, spaces)
    name = search or subject
    subjects = {} if name is None else _subjects(call, name, within or [""])
    needs_past = believed and not (subject and _is_unchanged(call, subjects, now))
    as_of = "AS OF $believed " if needs_past else ""
    condition, order = _WHICH[which]
    if ahead:
        condition = _WHICH_WITH_FAST_CLOCK.get(which, condition)
    lines = [
        as_of + (_OF_ALL if name is None else _OF_SUBJECT),
        f"  AND m.status IN {_BELIEVED} AND {condition_of(within)}"
        + ("" if predicate is None else " AND m.predicate IN $predicates"),
        f"  AND {condition} AND {IS_MEMORY}",
        f"WITH m ORDER BY {order} DESC, id(m) DESC SKIP $skip LIMIT $limit",
        _SHOWN,
    ]
    given: dict[str, Any] = {**subjects, "believed": believed, "spaces": within, "skip": skip, "limit": limit}
    given["said"] = [time for times in ahead.values() for time in times]
    given["predicates"] = list(spellings(predicate_name(predicate or "")))
    try:
        if search:
            known = call.rows(f"{as_of}{_OF_ALL} RETURN DISTINCT m.subject", believed=believed)
            given["subjects"] += _names_with(search, [str(stored) for (stored,) in known])
        rows = call.rows("\n".join(lines), **given, after=bound(at_instant(at.utc_ns() + 1, 0)))
    except HistoryUnavailable as error:
        if error.horizon or now.utc_ns() > call.context.now_ns:
            raise
        rows = []  # nothing was believed before the first transaction
    found = [DatedFact(*row) for row in rows]
    for one in found:
        one.known_from = time_of_id(one.id)
        one.status = status_then(one.status, one.valid_to, now.utc_ns())
    return Response(found, Given([(one.id, one.fact) for one in found]))


def _subjects(call: Call, subject: str, spaces: list[str]) -> dict[str, Any]:
    """Return the parameters of ``IS_OF_SUBJECT`` for the names that a subject has in any of some spaces."""
    each = [names.subjects(names.meant(subject, {})) for names in (Names(call, space) for space in spaces)]
    return {name: [value for one in each for value in one[name]] for name in each[0]}


def _names_with(search: str, names: list[str]) -> list[str]:
    """Return the names that contain each word of a search.

    >>> _names_with("lund zoe", ["Zoë Lund", "Zoe Berg"])
    ['Zoë Lund']
    """
    words = _without_accents(search).split()
    found: list[str] = []
    for name in paced(names):
        plain = _without_accents(name)
        if all(word in plain for word in words):
            found.append(name)
    return found


def _without_accents(text: str) -> str:
    return "".join(filterfalse(combining, normalize("NFKD", text.casefold())))


def _is_unchanged(call: Call, subjects: dict[str, Any], since: DateTime) -> bool:
    """Return whether the facts of a subject are known to be as they were at a time."""
    context = call.context
    if context.past is None or context.overlay is not None:
        return False
    nodes = [node for own, successors in call.rows(_NODES, **subjects) for node in (own, *successors)]
    watched = [*nodes, "subject", "Memory"]  # by a change of these two, other nodes may have left the subject
    return context.past.history.is_unchanged(watched, since.utc_ns() // 1_000, context.position)


class Declared(Written):
    """The result of ``declare``."""

    names: Annotated[list[str], "The spellings that the declaration applies to."]
    restored: Annotated[list[str], "Ids of the facts that are current again."]


@operation(writes=True, action=Action.SET_MEMORY)
def declare(
    call: Call,
    predicate: Annotated[str, "A predicate, such as works_at."],
    *,
    functional: Annotated[bool, "Whether a new value ends the subject's old one."] = True,
    reason: Reason = None,
) -> Declared:
    """Declare whether a predicate has one value at a time, and apply that to its facts in all spaces."""
    if not (name := predicate_name(predicate)):
        raise ArgumentError(f"A predicate has letters or digits; {predicate!r} has none.")
    make_schema(call)
    Predicate.read(call, name).declare(call, functional)
    return Declared(list(spellings(name)), settle(call, topics=topics_of(call, name)))
