"""How many of a client's tasks start. The threads are scripted, and never finish."""

import asyncio
from unittest.mock import Mock

import pytest

from memoradb.server.running import workers


def a_task(**state):
    return Mock(**{"client": "ada", "is_long": False, "is_waiting": False, "thread": 1, "tried": "RETURN 1"} | state)


@pytest.fixture
def started(monkeypatch):
    threads = Mock()
    monkeypatch.setattr(workers, "ThreadPool", Mock(return_value=threads))
    monkeypatch.setattr(workers, "LEASE_NS", 10**15)

    async def count(tasks):
        threads.submit.reset_mock()
        pool = workers.Workers(Mock(), Mock())
        running = [asyncio.create_task(pool.run(task, Mock())) for task in tasks]
        await asyncio.sleep(0)
        assert not any(call.done() for call in running)
        return threads.submit.call_count

    return lambda *tasks: asyncio.run(count(tasks))


@pytest.mark.parametrize(("state", "count"), [({}, 1), ({"is_long": True}, 2), ({"is_waiting": True}, 2)])
def test_a_long_or_waiting_task_gives_up_its_place(started, monkeypatch, state, count):
    monkeypatch.setattr(workers, "ROOM", 1)
    assert started(a_task(**state), a_task(), a_task()) == count


def test_a_task_loses_its_place_when_its_lease_is_over(started, monkeypatch):
    monkeypatch.setattr(workers, "ROOM", 1)
    monkeypatch.setattr(workers, "LEASE_NS", 0)
    assert started(a_task(), a_task()) == 2


@pytest.mark.parametrize(
    ("state", "count"),
    [
        ({}, 1),
        ({"is_waiting": True}, 2),
        ({"is_waiting": True, "thread": None}, 1),
        ({"is_waiting": True, "client": "bo"}, 2),
    ],
)
def test_a_client_gets_a_further_thread_for_each_of_its_own_that_waits(started, monkeypatch, state, count):
    monkeypatch.setattr(workers, "CLIENT_THREADS_MAX", 1)
    assert started(a_task(**state), a_task(), a_task()) == count


def test_another_statement_starts_although_one_text_has_taken_all_threads_of_its_client(started, monkeypatch):
    monkeypatch.setattr(workers, "CLIENT_THREADS_MAX", 2)
    monkeypatch.setattr(workers, "SPARE_THREADS", 2)
    flood = [a_task() for _ in range(5)]
    assert started(*flood, a_task(tried="SHOW TRANSACTIONS"), a_task(tried="SHOW TRANSACTIONS")) == 3
    assert started(*flood, *(a_task(tried=f"RETURN {number}") for number in range(2, 9))) == 4


def test_the_loop_counts_as_busy_until_a_pass_finds_no_work():
    async def passes_until_idle(active_passes):
        scheduler = Mock(tasks={"a long task"})
        pool, passes = workers.Workers(scheduler, Mock()), 0
        while not scheduler.note_idle.called:
            if passes < active_passes:
                pool.note_activity()
            await asyncio.sleep(0)
            passes += 1
        assert scheduler.note_busy.call_count == active_passes
        return passes

    assert [asyncio.run(passes_until_idle(active)) for active in (1, 5)] == [2, 6]
