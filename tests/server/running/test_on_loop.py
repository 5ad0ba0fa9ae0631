"""Short writes and commits run on the event loop, yet the loop waits for neither the disk nor another writer."""

import asyncio
import threading
from contextlib import asynccontextmanager

import pytest

import memoradb
from memoradb.core.clock import ManualClock
from memoradb.core.errors import DivisionByZero, ReadOnlyDatabase, StorageError, WriteConflict
from memoradb.core.origin import Origin
from memoradb.server.config import ServerConfig
from memoradb.server.endpoint import Endpoint
from memoradb.server.request import Request
from memoradb.server.running import on_loop
from memoradb.server.running.short_statements import SHORT_CHANGES_MAX
from memoradb.server.session import Session
from memoradb.storage.index.rebuilt import RebuiltIndex
from memoradb.storage.log.writer import LogWriter
from memoradb.storage.transactions.commit_pipeline import CommitPipeline
from tests.waiting import eventually_async

ADD = "MATCH (c:Counter) SET c.n = c.n + 1 RETURN c.n"
READ = "MATCH (c:Counter) RETURN c.n"


async def ask(session, text, **fields):
    return await session.run(Request(text, **fields), lambda result: result.values[0][0])


async def add_alone(session):
    return await ask(session, ADD)


async def add_with_id(session):
    return await ask(session, ADD, origin=Origin(request="only once"))


async def add_in_transaction(session):
    await session.begin(Request(transaction=1))
    found = await ask(session, ADD, transaction=1)
    await session.commit(Request(transaction=1))
    return found


each_way = pytest.mark.parametrize("add", [add_alone, add_with_id, add_in_transaction])


@asynccontextmanager
async def served(path):
    """Yield a session and its core. The counter is 1, and both statements are known to be short."""
    with memoradb.open(path, clock=ManualClock()) as database:
        database.execute("CREATE (:Counter {n: 0})")
        endpoint = Endpoint(database, ServerConfig())
        session = Session(endpoint, "test")
        try:
            assert await ask(session, ADD) == await ask(session, READ) == 1
            yield session, endpoint.core
        finally:
            await endpoint.drain(0)
            endpoint.close()


@each_way
def test_a_write_is_neither_answered_nor_visible_before_its_sync(tmp_path, monkeypatch, add):
    is_syncing, may_sync, sync = threading.Event(), threading.Event(), LogWriter._sync_file

    def slow_sync(*arguments):
        is_syncing.set()
        may_sync.wait(20)
        sync(*arguments)

    async def run():
        async with served(tmp_path) as (session, core):
            monkeypatch.setattr(LogWriter, "_sync_file", slow_sync)
            adding = asyncio.create_task(add(session))
            await eventually_async(is_syncing.is_set)
            assert await ask(session, READ) == 1
            assert not adding.done()
            may_sync.set()
            assert await adding == await ask(session, READ) == 2
            assert core.served.on_loop == 3

    asyncio.run(run())


@each_way
def test_a_failed_sync_fails_the_write(tmp_path, monkeypatch, add):
    sync = LogWriter._sync_file

    class BrokenFile:
        def sync(self):
            raise StorageError("The disk has failed.")

    async def run():
        async with served(tmp_path) as (session, _):
            monkeypatch.setattr(LogWriter, "_sync_file", lambda writer, _: sync(writer, BrokenFile()))
            with pytest.raises(ReadOnlyDatabase):
                await add(session)
            assert await ask(session, READ) == 1

    asyncio.run(run())


@each_way
def test_a_write_waits_for_the_writer_lock_in_a_worker(add):
    async def run():
        async with served(None) as (session, core):
            lock = core.database.storage.writer_lock
            with lock:
                adding = asyncio.create_task(add(session))
                await eventually_async(lambda: lock.waiting)
                assert await ask(session, READ) == 1
            assert await adding == await ask(session, READ) == 2

    asyncio.run(run())


@each_way
@pytest.mark.parametrize("checks", range(0, 12, 2))
def test_a_write_that_leaves_the_loop_at_any_point_happens_once(monkeypatch, add, checks):
    allowed = iter(range(checks))

    def check(budget):
        if next(allowed, None) is None:
            budget.before_wait()

    async def run():
        async with served(None) as (session, _):
            monkeypatch.setattr(on_loop._Budget, "check", check)
            assert await add(session) == await ask(session, READ) == 2

    asyncio.run(run())


def test_a_short_statement_reads_the_history_in_a_worker(tmp_path):
    async def run():
        async with served(tmp_path) as (session, core):
            position, before = core.database.storage.snapshot().position, core.served.on_loop
            assert await ask(session, READ, as_of=position) == 1
            assert core.served.on_loop == before

    asyncio.run(run())


def test_a_commit_that_must_first_build_an_index_runs_in_a_worker(tmp_path, monkeypatch):
    builders, settle = [], RebuiltIndex.settle

    def noting_settle(index):
        if not index.is_settled:
            builders.append(threading.current_thread())
        settle(index)

    async def run():
        async with served(tmp_path) as (session, core):
            core.database.execute("CREATE INDEX by_n FOR (c:Counter) ON (c.n)")
            await session.begin(Request(transaction=1))
            await ask(session, ADD, transaction=1)
            store = core.database.storage.store
            store.refill_later(store.indexes["by_n"].definition)
            monkeypatch.setattr(RebuiltIndex, "settle", noting_settle)
            await session.commit(Request(transaction=1))

    asyncio.run(run())
    assert builders and threading.current_thread() not in builders


@pytest.mark.parametrize("transaction", [None, 1])
@pytest.mark.parametrize("statements", [1, 4])
def test_a_large_commit_runs_in_a_worker_however_quick_its_statements_are(monkeypatch, transaction, statements):
    text, sizes_on_loop, submit = "UNWIND range(1, $n) AS i CREATE () RETURN count(*)", [], CommitPipeline.submit
    count = (SHORT_CHANGES_MAX + 4) // statements

    def noting_submit(engine, own):
        if threading.current_thread() is loop_thread:
            sizes_on_loop.append(own.overlay.counters.nodes_created)
        return submit(engine, own)

    async def run():
        async with served(None) as (session, _):
            monkeypatch.setattr(CommitPipeline, "submit", noting_submit)
            for _ in range(2):
                await ask(session, text, parameters={"n": 2})
            await session.begin(Request(transaction=1))
            for _ in range(statements):
                assert await ask(session, text, parameters={"n": count}, transaction=transaction) == count
            await session.commit(Request(transaction=1))
            assert await ask(session, "MATCH (n) RETURN count(n)") == 5 + count * statements

    loop_thread = threading.current_thread()
    asyncio.run(run())
    assert 2 <= max(sizes_on_loop) <= SHORT_CHANGES_MAX


@pytest.mark.parametrize("transaction", [None, 1])
@pytest.mark.parametrize(
    ("change", "length", "leaves"),
    [
        ("SET d:Listed", 10_000, True),
        ("DETACH DELETE old", 10_000, True),
        ("SET old.text = ''", 10_000, True),
        ("CREATE (d)-[:QUOTES {text: d.text}]->(d)", 10_000, True),
        ("FOREACH (i IN range(1, 50) | CREATE ({text: d.text + i}))", 30_000, True),
        ("SET old.seen = true, d.text = d.text + '.'", 10_000, False),
    ],
)
def test_a_commit_of_few_but_long_values_runs_in_a_worker(monkeypatch, transaction, change, length, leaves):
    text, threads, submit = f"MATCH (d:Doc {{k: $k}})-->(old) {change} RETURN 1", [], CommitPipeline.submit

    async def run():
        async with served(None) as (session, core):
            execute = core.database.execute
            execute("CREATE TEXT INDEX FOR (n:Listed) ON (n.text)")
            execute("CREATE FULLTEXT INDEX quotes FOR ()-[r:QUOTES]-() ON EACH [r.text]")
            for k, value in enumerate(["a", "b", "c" * length]):
                execute("CREATE (:Doc {k: $k, text: $text})-[:R]->(:Listed {text: $text})", {"k": k, "text": value})
            monkeypatch.setattr(
                CommitPipeline, "submit", lambda *given: threads.append(threading.get_ident()) or submit(*given)
            )
            for k in range(3):
                if transaction:
                    await session.begin(Request(transaction=1))
                await ask(session, text, parameters={"k": k}, transaction=transaction)
                if transaction:
                    await session.commit(Request(transaction=1))

    asyncio.run(run())
    assert [thread != threading.get_ident() for thread in threads[1:]] == [False, leaves]


def test_the_commits_that_arrive_during_a_sync_share_the_next_in_the_same_thread(tmp_path, monkeypatch):
    syncing_threads, may_sync, sync = [], threading.Event(), LogWriter._sync_file

    def slow_sync(*arguments):
        syncing_threads.append(threading.current_thread())
        may_sync.wait(20)
        sync(*arguments)

    async def run():
        async with served(tmp_path) as (session, core):
            monkeypatch.setattr(LogWriter, "_sync_file", slow_sync)
            adding = [asyncio.create_task(add_alone(session))]
            await eventually_async(lambda: syncing_threads)
            adding += [asyncio.create_task(add_alone(session)) for _ in range(50)]
            await eventually_async(lambda: core.running == 51)
            adding.pop().cancel()  # a client that leaves does not disturb the others
            may_sync.set()
            assert await asyncio.gather(*adding) == list(range(2, 52))
            assert syncing_threads == [syncing_threads[0]] * 2 and core.running == 0

    asyncio.run(run())


@pytest.mark.parametrize(
    ("nodes", "commits_between", "is_on_loop"), [(1, 2, True), (1, 3, False), (SHORT_CHANGES_MAX + 1, 0, False)]
)
def test_only_a_small_and_recent_transaction_commits_on_the_loop(
    tmp_path, monkeypatch, nodes, commits_between, is_on_loop
):
    threads, append = [], LogWriter.append

    def noting_append(*arguments, **options):
        threads.append(threading.get_ident())
        return append(*arguments, **options)

    async def run():
        async with served(tmp_path) as (session, _):
            await session.begin(Request(transaction=1))
            await ask(session, f"UNWIND range(1, {nodes}) AS i CREATE (:New) RETURN count(*)", transaction=1)
            for _ in range(commits_between):
                await add_alone(session)
            monkeypatch.setattr(LogWriter, "append", noting_append)
            await session.commit(Request(transaction=1))
            assert await ask(session, "MATCH (n:New) RETURN count(n)") == nodes

    monkeypatch.setattr(on_loop, "VALIDATED_COMMITS_MAX", 2)
    asyncio.run(run())
    assert (threads == [threading.get_ident()]) is is_on_loop


def test_a_statement_is_either_answered_and_counted_once_or_declined(tmp_path):
    divide, replies = "RETURN 6 / $by", []

    async def run():
        async with served(tmp_path) as (session, core):

            def is_taken(text, **parameters):
                request = Request(text, parameters)
                return session.try_answer(request, lambda result: result.values[0][0], session.task(), replies.append)

            assert not is_taken(divide, by=1)  # it is not known to be short
            await ask(session, divide, parameters={"by": 1})
            counted = core.served.statements
            assert is_taken(divide, by=2) and is_taken(divide, by=0) and is_taken(ADD)
            await eventually_async(lambda: len(replies) == 3)
            assert (core.served.statements - counted, core.served.errors) == (3, 1)

    asyncio.run(run())
    quotient, error, counter = replies
    assert (quotient, type(error), counter) == (3, DivisionByZero, 2)


def test_a_statement_that_leaves_the_loop_for_its_turn_reads_the_holders_commit(tmp_path, monkeypatch):
    monkeypatch.setattr("memoradb.storage.transactions.writer_queue.monotonic", lambda: 0.0)  # no lease ends

    async def run():
        async with served(tmp_path) as (session, _):
            await session.begin(Request(transaction="loser"))
            await ask(session, ADD, transaction="loser")
            await add_alone(session)
            with pytest.raises(WriteConflict):
                await session.commit(Request(transaction="loser"))

            async def add(name):
                await session.begin(Request(transaction=name))
                found = await ask(session, ADD, transaction=name)
                await asyncio.sleep(0)  # the others arrive during its turn
                await session.commit(Request(transaction=name))
                return found

            assert sorted(await asyncio.gather(*map(add, range(4)))) == [3, 4, 5, 6]

    asyncio.run(run())
