"""Every queue without a stated priority serves its waiters in order, and lets no thread jump ahead of them."""

import re
import threading
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from functools import partial
from pathlib import Path
from typing import NamedTuple

import pytest

import memoradb
from memoradb.core.concurrency import queueing
from memoradb.core.concurrency.queueing import FairSemaphore, WaitQueue
from memoradb.memory.embed import bert, models, statements
from memoradb.server import models as server_models
from memoradb.server.client.pool import Pool
from memoradb.server.config import ServerConfig
from memoradb.storage.history import history
from memoradb.storage.transactions.writer_lock import WriterLock
from tests.server.served import serve
from tests.waiting import eventually

WAITERS = 5


class Resource(NamedTuple):
    queue: WaitQueue
    use: Callable
    """Returns a block that has one unit of the resource."""
    units: int = 1


def of_semaphore(semaphore, units):
    return Resource(semaphore.queue, lambda: semaphore, units)


def connections(_):
    pool = Pool(1)

    @contextmanager
    def use():
        connection = pool.take(threading.Event)
        yield
        pool.give_back(connection)

    return Resource(pool.queue, use)


def writer_lock(_):
    lock = WriterLock()
    return Resource(lock.queue, lambda: lock)


def checkpoints(db):
    return Resource(db.storage.checkpointer.queue, partial(db.storage.checkpointer._turn, bool))


def distilling(_):
    config = ServerConfig(distilling_model="m", distilling_endpoint="http://127.0.0.1:1/v1", distilling_concurrency=2)
    return of_semaphore(server_models._language_model_of(config).turns, 2)


QUEUES = {
    "memory/embed/bert.py": lambda _: of_semaphore(bert._passes, bert._PASSES_MAX),
    "memory/embed/models.py": lambda _: of_semaphore(
        models._Runner(models.Choice("some/model")).turns, models.BACKGROUND_MAX
    ),
    "memory/embed/statements.py": lambda _: of_semaphore(
        statements.StatementEmbedder(None)._running, statements.RUNNING_MAX
    ),
    "server/client/pool.py": connections,
    "server/models.py": distilling,
    "storage/checkpoint/checkpointer.py": checkpoints,
    "storage/history/history.py": lambda db: of_semaphore(db.storage.history.replay_permits, history.REPLAYS_MAX),
    "storage/transactions/writer_lock.py": writer_lock,
}

PLAIN_SEMAPHORES = {
    "cluster/member.py": "refuses instead of waiting",
    "memory/embed/questions.py": "refuses instead of waiting",
    "sharing/listener.py": "only one thread waits",
    "core/concurrency/queueing.py": "has a queue in front",
}


def modules_with(pattern):
    package = Path(memoradb.__file__).parent
    files = {file for folder in (package, *filter(Path.is_symlink, package.iterdir())) for file in folder.rglob("*.py")}
    return {file.relative_to(package).as_posix() for file in files if re.search(pattern, file.read_text("utf-8"))}


@pytest.fixture
def nobody_is_absent(monkeypatch):
    monkeypatch.setattr(queueing, "ABSENCE_SECONDS", 1e6)  # a busy machine can make a waiter late


@pytest.mark.gate
def test_each_queue_is_tested_and_nobody_waits_at_a_plain_semaphore():
    assert modules_with(r"\b(WaitQueue|FairSemaphore)\(") == {*QUEUES, "core/concurrency/queueing.py"}
    assert modules_with(r"\b(Bounded)?Semaphore\(") == set(PLAIN_SEMAPHORES)


@pytest.mark.usefixtures("manual_jobs", "nobody_is_absent")
@pytest.mark.parametrize("module", QUEUES)
def test_a_thread_that_returns_and_asks_again_comes_after_those_that_wait(module, tmp_path):
    def use(name):
        with resource.use():
            served.append(name)

    served = []
    with memoradb.open(tmp_path) as db, ThreadPoolExecutor(WAITERS) as threads:
        resource = QUEUES[module](db)
        with ExitStack() as others:
            for _ in range(resource.units - 1):
                others.enter_context(resource.use())
            with resource.use():
                for number in range(WAITERS):
                    threads.submit(use, number)
                    eventually(lambda number=number: len(resource.queue.waiters) > number)
            use("again")
    assert served == [*range(WAITERS), "again"]


@pytest.mark.usefixtures("nobody_is_absent")
def test_a_waiter_that_gives_up_leaves_its_place_to_the_next():
    def check():
        if gives_up.is_set():
            raise memoradb.Cancelled("planted")

    semaphore = FairSemaphore(0)
    gives_up = threading.Event()
    with ThreadPoolExecutor(2) as threads:
        first = threads.submit(semaphore.acquire, check)
        eventually(lambda: semaphore.queue.waiters)
        second = threads.submit(semaphore.acquire)
        eventually(lambda: len(semaphore.queue.waiters) == 2)
        gives_up.set()
        assert isinstance(first.exception(), memoradb.Cancelled)
        semaphore.release()
        second.result(60)
    assert not semaphore.queue.waiters


def test_a_paused_waiter_holds_up_nobody_and_is_served_when_it_goes_on():
    def pause():
        is_paused.set()
        may_go_on.wait()

    semaphore = FairSemaphore(0)
    is_paused = threading.Event()
    may_go_on = threading.Event()
    with ThreadPoolExecutor(1) as threads:
        paused = threads.submit(semaphore.acquire, pause)
        assert is_paused.wait(60)
        semaphore.release()
        with semaphore:
            may_go_on.set()
        paused.result(60)


@pytest.mark.usefixtures("nobody_is_absent")
@pytest.mark.parametrize("protocol", ["wire", "http"])
def test_twelve_threads_on_four_connections_each_complete_half_of_their_share(protocol):
    threads, share = 12, 12
    left = iter(range(threads * share))

    def work(_):
        completed = 0
        while next(left, None) is not None:
            client.transaction(lambda tx: tx.execute("RETURN 1"))
            completed += 1
        return completed

    with serve() as served, ThreadPoolExecutor(threads) as executor:
        client = memoradb.connect(getattr(served, f"{protocol}_url"), connections_max=4)
        with client:
            held = [client.begin() for _ in range(4)]  # so that all start together
            completed = executor.map(work, range(threads))
            eventually(lambda: len(client.backend.pool.queue.waiters) == threads)
            for transaction in held:
                transaction.rollback()
            assert min(completed) >= share / 2
