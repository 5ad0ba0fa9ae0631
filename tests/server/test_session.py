"""Statement scheduling, cancellation and counters."""

import asyncio
from collections.abc import Callable
from typing import Any

import pytest

import memoradb
from memoradb.core.clock import Clock, ManualClock
from memoradb.core.errors import (
    AuthenticationError,
    Cancelled,
    DatabaseClosed,
    DeadlineExceeded,
    MemQLError,
    TransactionClosed,
)
from memoradb.memql.result import StatementResult
from memoradb.server.config import ServerConfig
from memoradb.server.core import SessionCore
from memoradb.server.endpoint import Endpoint
from memoradb.server.request import Request
from memoradb.server.running.scheduler import LEASE_NS, Task
from memoradb.server.session import Session
from tests.server.served import LONG
from tests.waiting import eventually_async

Work = Callable[[Session, SessionCore], Any]


def rows(result: StatementResult) -> list[list[Any]]:
    return [list(row) for row in zip(*result.values, strict=True)]


def with_core(work: Work, clock: Clock | None = None, **config: Any) -> None:
    """Run a coroutine function over a core of its own."""

    async def run() -> None:
        with memoradb.open(clock=clock) as database:
            endpoint = Endpoint(database, ServerConfig(**config))
            try:
                await work(Session(endpoint, "test", secret=config.get("token")), endpoint.core)
            finally:
                await endpoint.drain(0)
                endpoint.close()

    asyncio.run(run())


async def ask(session: Session, query: str, task: Task | None = None) -> list[list[Any]]:
    return await session.run(Request(query), rows, task)


def test_a_read_that_was_short_runs_on_the_loop_afterwards() -> None:
    async def work(session: Session, core: SessionCore) -> None:
        for _ in range(5):
            assert await ask(session, "RETURN 1 AS x") == [[1]]
        assert core.served.on_loop == 4
        assert core.served.statements == 5

    with_core(work, ManualClock())


def test_clients_that_send_a_new_text_together_need_one_worker(monkeypatch) -> None:
    monkeypatch.setattr("memoradb.server.running.first_runs.LEASE_NS", 10**12)

    async def work(session: Session, core: SessionCore) -> None:
        assert await asyncio.gather(*(ask(session, "RETURN 1 AS x") for _ in range(20))) == [[[1]]] * 20
        assert core.served.on_loop == 19

    with_core(work, ManualClock())


def test_a_first_run_that_goes_on_holds_up_no_other() -> None:
    async def work(session: Session, core: SessionCore) -> None:
        tasks = [session.task(), session.task()]
        running = [asyncio.create_task(ask(session, LONG, task)) for task in tasks]
        await eventually_async(lambda: core.running == 2)
        for task in tasks:
            task.cancel()
        assert [type(error) for error in await asyncio.gather(*running, return_exceptions=True)] == [Cancelled] * 2

    with_core(work)


@pytest.mark.parametrize(
    "text", ["CREATE INDEX IF NOT EXISTS FOR (n:N) ON (n.k)", "CALL db.labels()", "SHOW TRANSACTIONS"]
)
def test_what_cannot_be_restarted_never_runs_on_the_loop(text: str) -> None:
    async def work(session: Session, core: SessionCore) -> None:
        for _ in range(4):
            await ask(session, text)
        assert core.served.on_loop == 0

    with_core(work, ManualClock())


class Ticking(ManualClock):
    """A clock that advances by ``step`` whenever it is read."""

    step = 0

    def monotonic_ns(self) -> int:
        self.advance(self.step)
        return super().monotonic_ns()


def test_a_read_that_was_short_and_no_longer_is_moves_to_a_worker() -> None:
    clock = Ticking()

    async def work(session: Session, core: SessionCore) -> None:
        text = "UNWIND range(1, 2) AS a UNWIND range(1, 2) AS b RETURN count(*)"
        for step in (0, 0, 0, LEASE_NS, LEASE_NS):
            clock.step = step
            assert await ask(session, text) == [[4]]
        assert (core.served.statements, core.served.on_loop, core.served.errors) == (5, 2, 0)

    with_core(work, clock)


def test_the_loop_goes_on_while_a_statement_runs() -> None:
    async def work(session: Session, core: SessionCore) -> None:
        switch = session.task()
        slow = asyncio.create_task(ask(session, LONG, switch))
        await eventually_async(lambda: core.running)
        assert await ask(session, "RETURN 2") == [[2]]
        assert core.running == 1
        switch.cancel()
        with pytest.raises(Cancelled):
            await slow
        assert core.running == 0

    with_core(work)


def test_cancelling_the_task_cancels_the_statement() -> None:
    async def work(session: Session, core: SessionCore) -> None:
        switch = session.task()
        slow = asyncio.create_task(ask(session, LONG, switch))
        await eventually_async(lambda: core.running)
        slow.cancel()
        with pytest.raises(asyncio.CancelledError):
            await slow
        with pytest.raises(Cancelled):
            switch.check()

    with_core(work)


def test_a_client_cannot_ask_for_more_time_than_the_server_grants() -> None:
    async def work(session: Session, core: SessionCore) -> None:
        with pytest.raises(DeadlineExceeded):
            await ask(session, LONG, session.task(3_600_000))

    with_core(work, query_timeout_ms=30)


def test_drain_waits_for_what_ends_and_stops_what_does_not() -> None:
    async def work(session: Session, core: SessionCore) -> None:
        short = asyncio.create_task(ask(session, "UNWIND range(1, 300000) AS x RETURN count(x)"))
        slow = [asyncio.create_task(ask(session, LONG)) for _ in range(20)]
        patient = asyncio.create_task(session._endpoint.drain(600))
        assert await short == [[300_000]]
        with pytest.raises(DatabaseClosed):
            await ask(session, LONG)
        assert not patient.done()
        await session._endpoint.drain(0)
        assert {type(ended) for ended in await asyncio.gather(*slow, return_exceptions=True)} == {Cancelled}
        await patient

    with_core(work)


@pytest.mark.parametrize("crowd", [LONG, "CREATE (:Waiting)"])
def test_fifty_slow_reads_or_waiting_writers_leave_room_for_short_work(crowd: str) -> None:
    async def work(session: Session, core: SessionCore) -> None:
        with core.database.storage.begin(exclusive=True):
            others = [asyncio.create_task(ask(session, crowd)) for _ in range(50)]
            await eventually_async(lambda: core.running == 50)
            assert await ask(session, "RETURN 2") == [[2]]
            assert core.running == 50
        assert await ask(session, "CREATE (:Short) RETURN 3") == [[3]]
        session.close()
        await asyncio.gather(*others, return_exceptions=True)

    with_core(work, ManualClock())


def test_a_committed_write_is_not_reported_as_cancelled() -> None:
    async def work(session: Session, core: SessionCore) -> None:
        task = session.task()
        await session.run(Request("CREATE ()"), lambda _: (task.cancel(), task.check()), task)

    with_core(work)


def test_a_fault_is_counted_and_leaves_nothing_running() -> None:
    async def work(session: Session, core: SessionCore) -> None:
        with pytest.raises(MemQLError):
            await ask(session, "RETURN nothing_of_that_name")
        assert core.served.errors == 1
        assert core.running == 0

    with_core(work)


def test_a_statement_runs_inside_a_given_transaction() -> None:
    async def work(session: Session, core: SessionCore) -> None:
        await session.begin(Request(transaction="t"))
        await session.run(Request("CREATE (:T)", transaction="t"), rows)
        assert await ask(session, "MATCH (t:T) RETURN count(t)") == [[0]]
        await session.commit(Request(transaction="t"))
        assert await ask(session, "MATCH (t:T) RETURN count(t)") == [[1]]
        with pytest.raises(TransactionClosed):
            await session.commit(Request(transaction="t"))

    with_core(work)


def test_tokens_are_compared_whole() -> None:
    async def work(session: Session, core: SessionCore) -> None:
        assert session.caller.name == "token"
        for token in (None, "", "secre", "secrets", "\xe9"):
            with pytest.raises(AuthenticationError):
                Session(session._endpoint, "test", secret=token)

    with_core(work, token="secret")
