"""``activity``, ``undo_since`` and ``undo_span``: the audit trail, from the log and the record of questions."""

from __future__ import annotations

import re
from heapq import merge
from itertools import takewhile
from math import inf
from typing import TYPE_CHECKING, Annotated, Final

from msgspec import Struct

from memoradb.core.errors import ArgumentError
from memoradb.core.temporal.datetimes import DateTime, at_instant

from ..activity.question_log import Asked, excerpt
from ..activity.sessions import RecordedSession, sessions_of
from ..call import Call
from ..fields import Choice
from ..inputs import Moment
from ..local_time import check_period
from ..operation import Range, Written, operation
from ..operation_result import OperationResult
from ..schema import CURRENT
from .questions import Client, Mentioned, Question, log_of, mentioned, question_of, wording_of

if TYPE_CHECKING:
    from ..history.journal import Digest, Journal

SCANNED_MAX: Final = 512
"""Transactions that one page may pass over, so that a rare filter does not read the whole log at once."""

_OF_SETTINGS: Final = ("memory.declare", "memory.joinNames", "memory.splitName")
"""The operations that can be undone even if they changed no memory."""


class Kind(Choice):
    """What a client did."""

    NAMES = ("asked", "stored", "changed")


class Change(OperationResult, Struct):
    """A transaction that wrote memories."""

    transaction: Annotated[int, "Its number, for `undo`."]
    at: Annotated[DateTime, "When it was committed."]
    client: Annotated[str | None, "Who made it."]
    operation: Annotated[str, "The operation, or statement."]
    reason: Annotated[str | None, "The reason that was given."]
    effects: Annotated[list[str], "What it did to existing memories: new statuses, and names of changed fields."]
    memories: Annotated[list[Mentioned], "The first 100 memories that it wrote."]
    total: Annotated[int, "Number of memories that it wrote."]
    undone: Annotated[bool, "Whether it is known to have been reverted."]


class Entry(OperationResult, Struct):
    """A question or a change."""

    kind: Annotated[str, "asked, stored or changed."]
    question: Annotated[Question | None, "The question, if one was asked."] = None
    change: Annotated[Change | None, "The change otherwise."] = None


class AssistantSession(OperationResult, Struct):
    """What one session of an assistant was given."""

    number: Annotated[int, "The number of its first question, for `session_of` in `questions`."]
    client: Annotated[str, "The client of that question."]
    project: Annotated[str | None, "The project in which it worked."]
    space: Annotated[str | None, "The space that it asked."]
    first: Annotated[DateTime, "The time of its first question."]
    last: Annotated[DateTime, "The time of its last one."]
    title: Annotated[str, "The start of the first prompt or question that has a text."]
    questions: Annotated[int, "Number of its recorded questions."]
    given: Annotated[int, "Number of different memories that it was given."]
    changed: Annotated[int, "Number of those that were corrected, replaced or removed since."]
    size_bytes: Annotated[int, "The length of all texts that it was given."]


class Activity(OperationResult, Struct):
    """The result of ``activity``."""

    entries: Annotated[list[Entry], "Questions and changes, newest first."]
    next: Annotated[str | None, "The `cursor` of the next page. Only the last page has none; any may be short."]
    clients: Annotated[list[str], "The clients seen so far."]
    recording: Annotated[bool, "Whether questions are recorded."]
    memql: Annotated[str, "A statement that lists these entries."]
    sessions: Annotated[list[AssistantSession], "With `by_session`: the sessions, latest first."] = []


@operation()
def activity(
    call: Call,
    *,
    client: Client = None,
    kind: Annotated[Kind | str | None, "Only entries of this kind."] = None,
    cursor: Annotated[str | None, "The `next` of the previous page."] = None,
    limit: Annotated[int, "Maximum number of entries.", Range(1, 1_000)] = 30,
    by_session: Annotated[bool, "Instead of entries, list what each session of an assistant was given."] = False,
) -> Activity:
    """List which client stored, changed and asked what, and what it was given, newest first."""
    from memoradb.memql.syntax.print_expressions import print_string  # declarations must load without the parser

    log, journal = log_of(call), _journal(call)
    if cursor is not None and not re.fullmatch(r"\d{1,18}-\d{1,18}", cursor):
        raise ArgumentError(f"`cursor` is the `next` of an earlier page, not {cursor!r}.")
    latest = next((asked.number for asked in log.newest()), 0)
    position, number = map(int, cursor.split("-")) if cursor else (call.context.position, latest)
    if by_session:
        return _by_session(call, client, number, limit)
    if cursor:
        next(journal.newest(call, call.context.position), None)  # learns of the latest undos
    questions = log.newest(number, client) if kind in (None, "asked") else ()
    changes = journal.newest(call, position) if kind != "asked" else ()
    entries, passed, following = list[Entry](), 0, None
    for item in merge(questions, changes, key=lambda item: item.time_us, reverse=True):
        if len(entries) == limit or passed == SCANNED_MAX:
            following = f"{position}-{number}"
            break
        if isinstance(item, Asked):
            number = item.number - 1
            entries.append(Entry("asked", question_of(call, item)))
            continue
        position = item.position - 1
        if item.kind and kind in (None, item.kind) and client in (None, item.origin.principal):
            entries.append(Entry(item.kind, change=_change_of(call, item)))
        else:
            passed += 1
    given = {"client": client, "kind": kind, "cursor": cursor}
    options = "".join(f"{name}: {print_string(value)}, " for name, value in given.items() if value is not None)
    memql = f"""\
CALL memory.activity({{{options}limit: {limit}}}) YIELD entries
UNWIND entries AS entry WITH entry.kind AS kind, coalesce(entry.question, entry.change) AS e
RETURN e.at, e.client, kind, e.question, [m IN e.memories | m.content] AS memories"""
    return Activity(entries, following, sorted(journal.clients | log.clients()), log.is_on, memql)


def _by_session(call: Call, client: str | None, upto: int, limit: int) -> Activity:
    """List the sessions whose latest question has at most the number ``upto``."""
    log = log_of(call)
    sessions = [
        session
        for session in sessions_of(log.newest())
        if session.questions[-1].number <= upto and client in (None, session.client)
    ]
    following = f"0-{sessions[limit].questions[-1].number}" if len(sessions) > limit else None
    memql = "CALL memory.activity({by_session: true}) YIELD sessions UNWIND sessions AS session RETURN session"
    summaries = [_summary_of(call, session) for session in sessions[:limit]]
    return Activity([], following, sorted(log.clients()), log.is_on, memql, summaries)


def _summary_of(call: Call, session: RecordedSession) -> AssistantSession:
    first, last = session.questions[0], session.questions[-1]
    given: dict[str, str | None] = {}
    for asked in reversed(session.questions):  # so that the first text of each remains
        given.update(asked.given)
    present = mentioned(call, list(given.items()))
    unchanged = sum(memory.status in CURRENT and memory.now is None for memory in present)
    wordings = (wording_of(asked)[0] for asked in session.questions if not (asked.is_blank or asked.unrecorded))
    return AssistantSession(
        number=first.number,
        client=session.client,
        project=session.project,
        space=session.space,
        first=at_instant(first.time_us * 1_000, 0),
        last=at_instant(last.time_us * 1_000, 0),
        title=excerpt(next(filter(None, wordings), "")),
        questions=len(session.questions),
        given=len(given),
        changed=len(given) - unchanged,
        size_bytes=sum(asked.size_bytes for asked in session.questions),
    )


def _change_of(call: Call, digest: Digest) -> Change:
    return Change(
        digest.transaction,
        at_instant(digest.time_us * 1_000, 0),
        digest.origin.principal,
        (digest.origin.tool or "statement").removeprefix("memory."),
        digest.origin.reason,
        digest.effects,
        mentioned(call, digest.memories),
        digest.total,
        _journal(call).is_undone(digest.transaction),
    )


class UndoneSince(Written):
    """The result of ``undo_since`` and ``undo_span``."""

    undone: Annotated[list[int], "Numbers of the reverted transactions, newest first."]
    ids: Annotated[list[str], "Ids of the affected memories."]
    note: Annotated[str | None, "The memories that are now stale."] = None


@operation(writes=True, rearranges=True)
def undo_since(
    call: Call,
    number: Annotated[int, "The first transaction to undo."],
    reason: Annotated[str | None, "The reason for the change, recorded in the history."] = None,
) -> UndoneSince:
    """Undo a transaction and all later changes to memories by the same client, in one transaction.

    If another client's change depends on one of them, nothing is undone.
    """
    journal = _journal(call)
    since = list(takewhile(lambda digest: digest.transaction >= number, journal.newest(call, call.context.position)))
    if not since or since[-1].transaction != number:
        raise ArgumentError(f"There is no transaction {number} in the history.")
    own = [digest for digest in since if digest.origin.principal == since[-1].origin.principal]
    return _undo_all(call, own, f"That client has no change left to undo since transaction {number}.")


@operation(writes=True, rearranges=True)
def undo_span(
    call: Call,
    since: Annotated[Moment, "Undo the changes committed at this time or later."],
    until: Annotated[Moment | None, "Only those committed before this time."] = None,
    *,
    client: Annotated[str | None, "Only the changes of this client."] = None,
    reason: Annotated[str | None, "The reason for the change, recorded in the history."] = None,
) -> UndoneSince:
    """Undo all changes to memories in a span of time, in one transaction.

    If another change, a decision or a derived memory depends on one of them, nothing is undone.
    """
    assert isinstance(since, DateTime) and isinstance(until, DateTime | None) and call.context.past is not None
    check_period(since, until)
    start_us, end_us = since.utc_ns() // 1_000, until.utc_ns() / 1_000 if until else inf
    call.context.past.history.position_at(start_us - 1)  # raises unless the whole span is retained
    later = takewhile(lambda digest: digest.time_us >= start_us, _journal(call).newest(call, call.context.position))
    chosen = [digest for digest in later if digest.time_us < end_us and client in (None, digest.origin.principal)]
    return _undo_all(call, chosen, "There is no change left to undo in that span.")


def _undo_all(call: Call, digests: list[Digest], if_none: str) -> UndoneSince:
    """Revert those of the transactions, given newest first, whose changes to memories are still in effect."""
    from ..history.undo import undo_transactions  # imported lazily: reading the log loads NumPy

    own = {d.transaction: d for d in digests if d.total or d.undoes or d.origin.tool in _OF_SETTINGS}
    numbers, redone = list[int](), set[int]()
    for number, digest in own.items():
        cancels_out = digest.undoes and own.keys() >= {*digest.undoes}
        if number in redone or not (cancels_out or _journal(call).is_undone(number)):
            numbers.append(number)
            redone.update(digest.undoes)
    if not numbers:
        raise ArgumentError(if_none)
    return UndoneSince(numbers, undo_transactions(call, numbers))


def _journal(call: Call) -> Journal:
    from ..history.journal import Journal  # loads NumPy

    return call.state.cache(Journal)
