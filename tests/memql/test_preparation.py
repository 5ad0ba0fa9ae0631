"""One thread plans a new text, while the others wait for it."""

import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

import memoradb
from memoradb.core.clock import SystemClock
from memoradb.core.concurrency.cancellation import Cancellation
from memoradb.core.errors import Cancelled, DeadlineExceeded
from memoradb.memql.options import Options
from memoradb.memql.preparation import Preparation

SECONDS_MAX = 60


class Token(Cancellation):
    def __init__(self, may_wait=True):
        super().__init__(SystemClock())
        self.may_wait, self.is_waiting = may_wait, threading.Event()

    def before_wait(self):
        self.is_waiting.set()
        if not self.may_wait:
            raise DeadlineExceeded("As on the event loop.")


class Scene:
    """A database in which the first lookup of a `K` is being planned until ``resume`` is set."""

    def __init__(self, db, pool, monkeypatch):
        self.db, self.pool, self.plans, self.failure = db, pool, 0, None
        self.resume, began, compile = threading.Event(), threading.Event(), Preparation._compile

        def held(preparation, text, *rest):
            if "MATCH" in text:
                self.plans += 1
                if self.plans == 1:
                    began.set()
                    self.resume.wait(SECONDS_MAX)
                    if self.failure:
                        raise self.failure
            return compile(preparation, text, *rest)

        monkeypatch.setattr(Preparation, "_compile", held)
        self.first = pool.submit(self.look_up, 0, Token())
        assert began.wait(SECONDS_MAX)

    def look_up(self, key, token):
        options = Options(cancellation=token)
        return self.db.query_engine.execute(f"MATCH (n:K {{k: {key}}}) RETURN n.k", options=options).values

    def waiter(self, key, token):
        future = self.pool.submit(self.look_up, key, token)
        assert token.is_waiting.wait(SECONDS_MAX)
        return future


@pytest.fixture
def scene(monkeypatch):
    with memoradb.open() as db, ThreadPoolExecutor(9) as pool:
        db.execute("UNWIND range(0, 500) AS k CREATE (:K {k: k})")
        db.execute("CREATE INDEX keys FOR (n:K) ON (n.k)")
        scene = Scene(db, pool, monkeypatch)
        yield scene
        scene.resume.set()


@pytest.mark.parametrize("failure", [None, Cancelled("Stopped."), RuntimeError(), KeyboardInterrupt()])
def test_waiters_share_one_plan_or_replace_a_planner_that_fails(scene, failure):
    waiters = [scene.waiter(key % 3, Token()) for key in range(8)]
    scene.failure = failure
    scene.resume.set()
    assert [waiter.result(SECONDS_MAX) for waiter in waiters] == [[[key % 3]] for key in range(8)]
    assert scene.first.exception(SECONDS_MAX) is failure and scene.plans == (2 if failure else 1)


def test_a_waiter_can_be_cancelled(scene):
    waiter = scene.waiter(1, token := Token())
    token.cancel()
    assert isinstance(waiter.exception(SECONDS_MAX), Cancelled) and not scene.first.done()


def test_neither_the_event_loop_nor_another_text_waits(scene):
    with pytest.raises(DeadlineExceeded):
        scene.look_up(1, Token(may_wait=False))
    assert scene.db.execute("RETURN 1").value() == 1 and not scene.first.done()


def test_an_index_may_be_dropped_meanwhile(scene):
    waiter = scene.waiter(1, Token())
    scene.db.execute("DROP INDEX keys")
    assert scene.look_up(2, Token()) == [[2]]
    scene.resume.set()
    assert [scene.first.result(SECONDS_MAX), waiter.result(SECONDS_MAX)] == [[[0]], [[1]]]
    assert scene.look_up(2, Token()) == [[2]]
