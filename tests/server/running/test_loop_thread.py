"""An event loop on a background thread."""

import asyncio
import signal

import pytest

from memoradb.server.running.loop_thread import LoopThread


def test_stopping_cancels_tasks_and_leaves_no_socket_registered_for_signals():
    before = signal.set_wakeup_fd(-1)
    background = LoopThread("test")
    waiting = asyncio.run_coroutine_threadsafe(asyncio.Event().wait(), background.loop)
    background.stop()
    assert signal.set_wakeup_fd(before) == -1
    assert waiting.cancelled() and background.loop.is_closed()


def test_the_caller_learns_why_no_loop_could_be_created(monkeypatch):
    def refuse():
        raise OSError("Too many open files")

    monkeypatch.setattr(asyncio, "new_event_loop", refuse)
    with pytest.raises(OSError, match="Too many open files"):
        LoopThread("test")
