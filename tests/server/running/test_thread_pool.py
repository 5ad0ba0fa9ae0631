"""The pool starts only the threads that its work needs, and ends them."""

import threading

import pytest

from memoradb.server.running.thread_pool import ThreadPool
from tests.waiting import eventually


def test_an_idle_thread_is_used_again_and_an_error_reaches_the_caller():
    with ThreadPool(8, "test") as pool:
        first = pool.submit(threading.current_thread).result()
        eventually(lambda: pool._spare == 1)
        assert pool.submit(threading.current_thread).result() is first
        assert isinstance(pool.submit(int, "x").exception(), ValueError)
    assert not first.is_alive()


def test_work_runs_side_by_side_up_to_the_limit_and_the_rest_can_be_cancelled():
    pool, together, may_end = ThreadPool(2, "test"), threading.Barrier(3), threading.Event()
    running = [pool.submit(lambda: together.wait(60) >= 0 and may_end.wait(60)) for _ in range(2)]
    waiting = pool.submit(int)
    together.wait(60)
    pool.shutdown(wait=False, cancel_futures=True)
    may_end.set()
    assert waiting.cancelled() and all(future.result() for future in running)
    with pytest.raises(RuntimeError):
        pool.submit(int)
