"""One thread that waits for the later steps of all jobs, so that an idle database needs none of its own."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from typing import Final

from memoradb.core.clock import monotonic_ns
from memoradb.core.concurrency import sections
from memoradb.core.concurrency.forks import reset_in_children
from memoradb.core.concurrency.locks import SectionCondition


class Timer:
    """Calls functions at times of the monotonic clock. Its thread exists only while any is set."""

    def __init__(self) -> None:
        self._after_fork()
        reset_in_children(self)

    def _after_fork(self) -> None:
        self._changed = SectionCondition()
        self._due_ns: dict[Callable[[], None], int] = {}
        self._next_ns = 0
        """The time until which the thread sleeps."""
        self._has_thread = False

    def set(self, call: Callable[[], None], due_ns: int) -> None:
        """Call a function at a time, in place of any time set before. It must be quick, and must not raise."""
        with self._changed:
            self._due_ns[call] = due_ns
            if not self._has_thread:
                with suppress(RuntimeError):  # the system refuses another thread; the next call tries again
                    sections.OwnThread(target=self._run, name="memoradb-timer").start()
                    self._has_thread = True
            elif due_ns < self._next_ns:
                self._changed.notify_all()

    def clear(self, call: Callable[[], None]) -> None:
        """Forget a function."""
        with self._changed:
            if self._due_ns.pop(call, None) is not None and not self._due_ns:
                self._changed.notify_all()

    def _run(self) -> None:
        while calls := self._await_due():
            while calls:  # no variable may keep a closed database alive during the next wait
                calls.pop()()

    def _await_due(self) -> list[Callable[[], None]]:
        with self._changed:
            while self._due_ns:
                now_ns, self._next_ns = monotonic_ns(), min(self._due_ns.values())
                if self._next_ns <= now_ns:
                    calls = [call for call, due_ns in self._due_ns.items() if due_ns <= now_ns]
                    for call in calls:
                        del self._due_ns[call]
                    return calls
                self._changed.wait((self._next_ns - now_ns) / 1e9)
            self._has_thread = False
            return []


TIMER: Final = Timer()
