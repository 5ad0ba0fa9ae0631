"""A queue of writers, in one thread and under a manual clock."""

import pytest

from memoradb.core.clock import ManualClock
from memoradb.storage.transactions import writer_queue
from memoradb.storage.transactions.writer_queue import Turn, TurnQueue


@pytest.fixture(autouse=True)
def clock(monkeypatch):
    clock = ManualClock()
    monkeypatch.setattr(writer_queue, "monotonic", lambda: clock.monotonic_ns() / 1e9)
    return clock


@pytest.fixture
def queue():
    return TurnQueue(1, set())


def holding(queue, thread=None, **options):
    turn = Turn(queue, thread, **options)
    assert turn.try_acquire()
    return turn


def waiter(queue, clock, seconds):
    """Return a turn whose every sleep advances the clock by ``seconds``, and the timeouts of its sleeps."""
    turn, timeouts = Turn(queue, None), []

    def sleep(timeout):
        if turn._wake.is_set():
            return True
        timeouts.append(timeout)
        clock.advance(seconds * 10**9)
        return False

    turn._wake.wait = sleep
    return turn, timeouts


@pytest.mark.parametrize("first", [False, True])
@pytest.mark.parametrize("second", [False, True])
def test_only_auto_commit_statements_share_a_turn(queue, first, second):
    holding(queue, is_auto_commit=first)
    assert Turn(queue, None, is_auto_commit=second).try_acquire() == (first and second)


@pytest.mark.parametrize(("first", "second", "expected"), [(1, 1, True), (1, 2, False), (None, None, False)])
def test_a_thread_knows_when_it_would_wait_for_itself(queue, first, second, expected):
    turn = Turn(queue, second)
    assert not turn.would_wait_for_itself
    holding(queue, first)
    assert turn.would_wait_for_itself == expected


def test_with_too_many_waiters_only_a_free_turn_is_given(queue, clock):
    queue.waiting.update(range(writer_queue.WAITERS_MAX))
    assert [waiter(queue, clock, 1)[0].acquire() for _ in range(2)] == [True, False]


@pytest.mark.parametrize(("lease", "sleep", "is_granted"), [(5, 1, True), (60, 1, False), (5, 30, True)])
def test_a_wait_ends_with_the_lease_of_the_holder_or_at_its_own_limit(queue, clock, lease, sleep, is_granted):
    holder, (turn, _) = holding(queue, lease_seconds=lease), waiter(queue, clock, sleep)
    assert turn.acquire() == holder.has_expired == is_granted
    assert list(queue.turns) == [turn if is_granted else holder]


def test_the_holder_may_leave_just_before_the_wait(queue, monkeypatch):
    monkeypatch.setattr(writer_queue, "before_wait", holding(queue).release)
    assert Turn(queue, None).acquire()


@pytest.mark.parametrize("goes_next", [False, True])
def test_in_a_long_queue_only_the_next_writer_checks_often(queue, clock, goes_next):
    for _ in range(100):
        holding(queue, is_auto_commit=True)
    turn, timeouts = waiter(queue, clock, 30)
    turn.acquire(goes_next)
    assert (timeouts == [writer_queue.CHECK_SECONDS]) == goes_next
