"""Run an event loop on a background thread."""

from __future__ import annotations

import asyncio
from concurrent.futures import Future

from memoradb.core.concurrency import sections


class LoopThread:
    """A thread that creates, runs and closes one event loop.

    The caller's thread must not create it. On Windows, a loop that is created in the main thread registers its socket
    for signals, and a close from another thread leaves that registered.
    """

    def __init__(self, name: str) -> None:
        created = Future[asyncio.AbstractEventLoop]()
        self._thread = sections.OwnThread(target=_run, args=(created,), name=name)
        self._thread.start()
        self.loop = created.result()

    def stop(self) -> None:
        """Cancel the leftover tasks, close the loop, and wait for the thread to end."""
        self.loop.call_soon_threadsafe(self.loop.stop)
        self._thread.join()


def _run(created: Future[asyncio.AbstractEventLoop]) -> None:
    runner = asyncio.Runner(loop_factory=asyncio.new_event_loop)
    try:
        created.set_result(runner.get_loop())
    except Exception as error:  # such as too many open files
        created.set_exception(error)
        return
    with runner:
        runner.get_loop().run_forever()
