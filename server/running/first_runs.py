"""Let clients that send a new statement together wait for its first run.

That run makes the plan, and shows whether the statement is short. The others can then be answered on the event loop,
which costs a third of a run in a worker.
"""

from __future__ import annotations

import asyncio
from collections.abc import Generator
from contextlib import contextmanager

from .scheduler import LEASE_NS, Task
from .short_statements import SHORT_MAX


class FirstRuns:
    """The statements that one endpoint has seen, by the hash of their text. Use it on the endpoint's loop."""

    def __init__(self) -> None:
        self._seen: set[int] = set()
        self._running: dict[int, asyncio.Future[None]] = {}

    def is_running(self, text: str) -> bool:
        """Return whether the first run of a statement is in progress."""
        return hash(text) in self._running

    async def wait(self, text: str, task: Task) -> None:
        """Wait for the first run of a statement, but only briefly, since it may be long or blocked."""
        timeout_ms = LEASE_NS // 1_000_000
        if (left_ms := task.left_ms) is not None:
            timeout_ms = min(timeout_ms, left_ms)
        await asyncio.wait([self._running[hash(text)]], timeout=timeout_ms / 1e3)

    @contextmanager
    def running(self, text: str) -> Generator[None]:
        """Mark the block as a run of a statement. Others wait for it if it is the first."""
        key = hash(text)
        if key in self._seen or key in self._running:
            yield
            return
        self._running[key] = asyncio.get_running_loop().create_future()
        try:
            yield
        finally:
            if len(self._seen) >= SHORT_MAX:
                self._seen.clear()
            self._seen.add(key)
            self._running.pop(key).set_result(None)
