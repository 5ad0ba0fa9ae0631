"""A retried request executes once, even across leader changes (dissertation 6.3)."""

from typing import TypeAlias

import pytest
from hypothesis import given
from hypothesis import strategies as st

from memoradb.core.errors import OutcomeUnknown
from memoradb.fuzz.simulator.sessions import Sessions, is_new

Request: TypeAlias = tuple[int, int]
"""A client id and a serial number."""

LOGS = st.lists(st.tuples(st.integers(1, 3), st.integers(1, 5)), max_size=40)
"""Logs with duplicate, stale and premature requests."""


def applied(log: list[Request], sessions: Sessions) -> list[Request]:
    """Return the requests that a state machine would execute."""
    return [request for index, request in enumerate(log, 1) if sessions.apply(*request, index)]


@given(LOGS)
def test_each_request_is_done_once_and_in_order(log: list[Request]) -> None:
    done = applied(log, Sessions())
    for client in (1, 2, 3):
        numbers = [number for who, number in done if who == client]
        assert numbers == list(range(1, len(numbers) + 1))


@given(LOGS, st.integers(0, 40))
def test_a_snapshot_remembers_what_was_done(log: list[Request], at: int) -> None:
    """A replica restored from a snapshot executes the same requests as one that replays the whole log."""
    whole = Sessions()
    before = applied(log[:at], whole)
    restored = Sessions.decode(whole.encode())
    assert applied(log[at:], restored) == applied(log[at:], whole)
    assert restored.encode() == whole.encode()
    assert set(before).isdisjoint(applied(log[at:], Sessions.decode(whole.encode())))


def test_a_retry_is_answered_with_where_the_request_stands() -> None:
    sessions = Sessions()
    assert sessions.done(7, 1) is None
    assert sessions.apply(7, 1, 30)
    assert not sessions.apply(7, 1, 31)  # two leaders appended the same request
    assert sessions.done(7, 1) == 30
    assert sessions.done(7, 2) is None


@pytest.mark.parametrize("number", [1, 2, 5])
def test_whoever_is_ahead_or_late_is_told_that_nothing_is_known(number: int) -> None:
    """Neither "done" nor "not done" would be true."""
    with pytest.raises(OutcomeUnknown):
        is_new(7, 3, number)


def test_the_client_that_was_silent_for_longest_is_forgotten() -> None:
    """The evicted client's next request fails instead of being treated as new."""
    sessions = Sessions(limit=2)
    for index, (client, number) in enumerate([(1, 1), (2, 1), (1, 2), (3, 1)], 1):
        assert sessions.apply(client, number, index)
    assert sessions.done(1, 2) == 3
    with pytest.raises(OutcomeUnknown):
        sessions.done(2, 2)
    assert not sessions.apply(2, 2, 5)


def test_who_does_not_know_whether_it_happened_must_not_just_try_again() -> None:
    """A retry loop (see ``core.retry``) could execute the request twice."""
    assert not OutcomeUnknown.retryable
