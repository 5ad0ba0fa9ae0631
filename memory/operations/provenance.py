"""``why``, ``impact``, ``stale``, ``mark_checked`` and ``recipients``: where a memory comes from, and where it went.

``provenance_answers`` is imported lazily, because it loads NumPy.
"""

from __future__ import annotations

from typing import Annotated

from msgspec import Struct

from memoradb.core.temporal.datetimes import DateTime, at_instant

from ..call import Call
from ..graph.spaces import Further, Searched, searched
from ..inputs import Moment
from ..operation import AuthorName, Limit, Skip, operation
from ..operation_result import OperationResult
from ..outputs import Located
from ..response import Given, Response, give
from ..schema import MemoryType
from .curate import Ids, Marked, Reason

_Id = Annotated[str, "The memory's id."]
_Space = Annotated[str | None, "The memory's space, if it has one."]


class Linked(OperationResult, Struct):
    """A memory on a path of derivation."""

    id: _Id
    content: Annotated[str, "The start of its text."]
    type: Annotated[str, "The type of memory."]
    status: Annotated[str, "Its status."]
    source: Annotated[str | None, "The origin: how it came to be known."]
    trust: Annotated[int, "The least trust of it and its sources, from 1 to 5."]
    distance: Annotated[int, "Number of links from the given memory."]
    via: Annotated[str | None, "Id of the previous memory on the shortest path."]


class Episode(OperationResult, Struct):
    """The raw text behind a memory, or a repetition of it."""

    text: str
    raw: bool
    at: DateTime | None
    speaker: str | None
    source: str | None


class Step(OperationResult, Struct):
    """A step of a trace, with its tool call."""

    task: str | None
    thought: str | None
    tool: str | None
    arguments: str | None
    result: str | None
    ok: bool | None


class Explained(Linked):
    """A row of ``why``."""

    at: Annotated[DateTime | None, "When it was said."] = None
    client: Annotated[str | None, "Who stored it."] = None
    problem: Annotated[str | None, "ended, expired, retracted, hidden, or corrected since it was relied on."] = None
    ended_by: Annotated[str | None, "Id of the memory that replaced it."] = None
    stale: Annotated[bool, "Whether it rests on an unchecked problem."] = False
    episodes: Annotated[list[Episode], "Its raw texts, then repetitions; up to `limit`."] = []
    steps: Annotated[list[Step], "The steps and tool calls that led to it; the last `limit`."] = []
    said: Annotated[str | None, "Its text when `via` relied on it, if that has changed. Not for assistants."] = None
    now: Annotated[str | None, "With `said`: its present text, or that of what took its place."] = None
    deleted_sources: Annotated[int | None, "Number of its sources that were deleted for their age."] = None
    author: AuthorName = None
    speaker: Annotated[str | None, "Who said it."] = None
    session: Annotated[str | None, "The conversation or note that it belongs to."] = None
    location: Located = None


@operation()
def why(call: Call, id: _Id, *, space: _Space = None, limit: Limit = 50) -> Response[list[Explained]]:
    """List a memory, then all that it rests on, nearest first, each with its raw text and tool calls."""
    from .provenance_answers import explain, slot_in

    return give(explain(call, slot_in(call, id, space), limit))


@operation()
def impact(call: Call, id: _Id, *, space: _Space = None, limit: Limit = 50) -> Response[list[Linked]]:
    """List the decisions and conclusions that rest on a memory, directly or not, nearest first."""
    from .provenance_answers import dependants, slot_in

    return give(dependants(call, slot_in(call, id, space), limit))


class Changed(OperationResult, Struct):
    """A source that no longer holds as it did."""

    id: str
    content: str
    problem: Annotated[str, "ended, expired, retracted, hidden or corrected."]
    ended_by: str | None
    source: str | None
    trust: int


class Stale(OperationResult, Struct):
    """A row of ``stale``."""

    id: _Id
    content: Annotated[str, "The start of its text."]
    at: Annotated[DateTime | None, "When it was said."]
    source: Annotated[str | None, "The origin: how it came to be known."]
    trust: Annotated[int, "Reliability of its origin, from 1 to 5."]
    because: Annotated[list[Changed], "Up to five sources that changed, with their present texts."]
    space: _Space = None


@operation()
def stale(
    call: Call,
    since: Annotated[Moment | None, "Ignore evidence that ended or changed before this time."] = None,
    *,
    types: Annotated[list[MemoryType] | list[str] | str | None, "By default decision and summary."] = None,
    space: Searched = None,
    spaces: Further = None,
    all_spaces: Annotated[bool, "Search all spaces instead."] = False,
    limit: Limit = 20,
    skip: Skip = 0,
) -> Response[list[Stale]]:
    """List current decisions that rest on something replaced, expired, wrong or corrected, newest first."""
    from .provenance_answers import stale_memories

    assert since is None or isinstance(since, DateTime)
    within = None if all_spaces else searched(call, space, spaces)
    found = stale_memories(call, types or ["decision", "summary"], within, since, skip + limit)[skip:]
    texts = list({one.id: one.content for memory in found for one in (memory, *memory.because)}.items())
    return Response(found, Given(texts))


@operation(writes=True)
def mark_checked(call: Call, ids: Ids, reason: Reason = None) -> Marked:
    """Mark stale memories as still valid. They become stale again when their evidence changes once more."""
    from .provenance_answers import mark_checked

    return Marked(mark_checked(call, list(ids)))


class Recipient(OperationResult, Struct):
    """A client that was given a memory."""

    client: Annotated[str, "The client's name."]
    times: Annotated[int, "Number of recorded answers that included the memory."]
    first: Annotated[DateTime, "The time of the first one."]
    last: Annotated[DateTime, "The time of the last one."]


@operation(rows="clients")
def recipients(call: Call, id: _Id, *, space: _Space = None) -> list[Recipient]:
    """List the clients that were given a memory, latest first, without their questions."""
    from .provenance_answers import slot_in

    slot_in(call, id, space)
    times: dict[str, list[int]] = {}
    for asked in call.state.question_log.newest(memory=id):
        times.setdefault(asked.client, []).append(asked.time_us * 1_000)
    return [Recipient(name, len(ns), at_instant(min(ns), 0), at_instant(max(ns), 0)) for name, ns in times.items()]
