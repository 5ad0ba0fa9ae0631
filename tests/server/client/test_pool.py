"""The threads of one client have a connection each, from a bounded pool."""

from concurrent.futures import ThreadPoolExecutor
from threading import Barrier

import pytest

import memoradb
from memoradb import ConfigurationError, DatabaseClosed, LimitError
from memoradb.server.client import pool
from tests.backends import in_another_thread
from tests.server.served import serve
from tests.waiting import eventually


@pytest.fixture(scope="module")
def server():
    with serve() as served:
        yield served


@pytest.fixture(params=["wire", "http"])
def url(request, server):
    return getattr(server, f"{request.param}_url")


def test_forty_threads_have_a_transaction_each_at_the_same_time(url):
    together = Barrier(40)

    def work(number):
        with client.transaction() as tx:
            together.wait(60)
            return tx.execute("RETURN $number", {"number": number}).value()

    with memoradb.connect(url) as client, ThreadPoolExecutor(40) as threads:
        assert list(threads.map(work, range(40))) == list(range(40))


def test_a_writer_that_waits_does_not_hold_up_the_commit_that_it_waits_for(url, server, monkeypatch):
    """With a lease that never ends, one shared connection would leave both threads waiting."""
    monkeypatch.setattr("memoradb.storage.transactions.writer_queue.Turn._expire_holder", lambda _: None)

    def work(tx):
        tx.execute("MATCH (c:Counter {url: $url}) SET c.n = c.n + 1", {"url": url})
        tx.execute("RETURN 1")

    with memoradb.connect(url) as client, ThreadPoolExecutor(4) as threads:
        client.execute("CREATE (:Counter {url: $url, n: 0})", {"url": url})
        list(threads.map(lambda _: client.transaction(work), range(24)))
        assert client.execute("MATCH (c:Counter {url: $url}) RETURN c.n", {"url": url}).value() == 24


def test_every_connection_has_the_bookmark_of_all(url):
    with memoradb.connect(url) as client:
        older = client.begin()
        position = in_another_thread(client.execute, "CREATE ()").summary.position
        older.rollback()  # its connection has not seen that write, and is used next
        assert client.bookmark >= position
        assert client.backend.with_connection(lambda connection: connection.bookmark) >= position


def test_a_thread_waits_for_a_connection_and_then_gets_a_clear_error(url, monkeypatch):
    with memoradb.connect(url, connections_max=2) as client, ThreadPoolExecutor(1) as threads:
        held = [client.begin(), client.begin()]
        waiting = threads.submit(client.execute, "RETURN 1")
        eventually(lambda: client.backend.pool.queue.waiters)
        held.pop().commit()
        assert waiting.result().value() == 1
        held.append(client.begin())
        waiting = threads.submit(client.execute, "RETURN 1")
        eventually(lambda: client.backend.pool.queue.waiters)
        client.close()
        assert isinstance(waiting.exception(), DatabaseClosed)
    monkeypatch.setattr(pool, "WAIT_SECONDS_MAX", 0)
    with memoradb.connect(url, connections_max=1) as client, client.transaction() as tx, client.outside_transaction():
        with pytest.raises(LimitError, match=r"All 1 connections.*connections_max"):
            client.execute("RETURN 1")
        tx.execute("RETURN 1")


def test_a_dropped_transaction_gives_its_connection_back(url):
    with memoradb.connect(url, connections_max=1) as client:
        for _ in range(3):
            client.begin().execute("CREATE (:Never)")
        assert client.execute("MATCH (n:Never) RETURN count(n)").value() == 0


def test_closing_rolls_back_the_transactions_of_all_connections(url, server):
    with memoradb.connect(url) as client:
        held = [client.begin() for _ in range(3)]
    eventually(lambda: not server.database.storage.transactions.list_open())
    with pytest.raises(DatabaseClosed):
        held[0].commit()


@pytest.mark.parametrize("size", [0, 1.5, None])
def test_a_pool_has_at_least_one_connection(url, size):
    with pytest.raises(ConfigurationError, match="connections_max"):
        memoradb.connect(url, connections_max=size)
