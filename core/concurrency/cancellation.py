"""Cooperative cancellation: long work checks its statement's token at least every few milliseconds."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import AbstractContextManager
from contextvars import ContextVar
from typing import Final

from ..clock import Clock
from ..errors import Cancelled, DeadlineExceeded


class StepTimer:
    """The processor time that a statement uses between its checks; see ``steps``."""

    used_ns = 0
    longest_ns = 0
    """The longest interval in the current step."""

    def add(self, interval_ns: int) -> None:
        self.used_ns += interval_ns
        self.longest_ns = max(self.longest_ns, interval_ns)


class Cancellation:
    """A cancellation token with an optional deadline. Any thread may cancel; operators check between batches.

    The statement also stops if any token in ``others`` is cancelled or expires.
    """

    _hint: str | None = None

    def __init__(self, clock: Clock, deadline_ns: int | None = None, others: Sequence[Cancellation] = ()) -> None:
        self._clock = clock
        self._deadline_ns = deadline_ns
        self._cancelled = False
        self._others = others

    def cancel(self) -> None:
        """Stop the statement at its next batch."""
        self._cancelled = True

    def advise(self, hint: str) -> None:
        """Set the hint of the error that the deadline raises."""
        self._hint = hint
        for other in self._others:
            other.advise(hint)

    def end_by(self, deadline_ns: int) -> None:
        """Set the deadline to ``deadline_ns`` unless it is already earlier."""
        if self._deadline_ns is None or deadline_ns < self._deadline_ns:
            self._deadline_ns = deadline_ns

    @property
    def left_ms(self) -> int | None:
        """The time until the deadline, if there is one."""
        return self._deadline_ns and max(0, (self._deadline_ns - self._clock.monotonic_ns()) // 1_000_000 + 1)

    @property
    def least_left_ms(self) -> int | None:
        """The time until the earliest deadline of this token and its ``others``, if there is one."""
        least = self.left_ms
        for other in self._others:
            left = other.least_left_ms
            if left is not None and (least is None or left < least):
                least = left
        return least

    @property
    def step_timer(self) -> StepTimer | None:
        """The timer of this statement's steps while other clients wait for its checks, and otherwise None."""
        for other in self._others:
            if (timer := other.step_timer) is not None:
                return timer
        return None

    def before_wait(self) -> None:
        """Raise DeadlineExceeded if this thread must not block. A server then runs the statement again in a worker."""
        for other in self._others:
            other.before_wait()

    def check_asleep(self) -> None:
        """Raise like ``check`` during a wait for another client, which a server must neither pace nor count as work."""
        for other in self._others:
            other.check_asleep()
        self.check()

    def for_commit(self) -> Cancellation | None:
        """Return a token for applying a large commit, whose checks may pause briefly but never raise."""
        return next(filter(None, (other.for_commit() for other in self._others)), None)

    def check(self) -> None:
        """Raise Cancelled or DeadlineExceeded if the statement must stop."""
        if self._cancelled:
            raise Cancelled("The statement was cancelled.")
        if self._deadline_ns is not None and self._clock.monotonic_ns() > self._deadline_ns:
            raise DeadlineExceeded("The statement ran longer than its time limit.", hint=self._hint)
        for other in self._others:
            other.check()


class Reporting(Cancellation):
    """The token of work that must not stop half-way. Each check shows progress, and is passed on to ``others``."""

    def __init__(self, clock: Clock, on_progress: Callable[[], None], others: Sequence[Cancellation] = ()) -> None:
        super().__init__(clock, others=others)
        self._on_progress = on_progress

    def check(self) -> None:
        self._on_progress()
        for other in self._others:
            other.check()

    def check_asleep(self) -> None:
        """Waiting is no progress."""


CURRENT: Final[ContextVar[Cancellation | None]] = ContextVar("cancellation", default=None)
"""The token of the statement that this thread is compiling or running."""


def interrupted() -> Cancelled:
    """Build the error of a statement that ``Database.interrupt`` has stopped."""
    return Cancelled("The statement was interrupted.")


def check_cancelled() -> None:
    """Check the current statement's token. For code without a context, such as the parser and scalar functions."""
    if (cancellation := CURRENT.get()) is not None:
        cancellation.check()


def before_wait() -> None:
    """Announce that the current statement is about to wait for another client, a thread or the network."""
    if (cancellation := CURRENT.get()) is not None:
        cancellation.before_wait()


def while_waiting() -> None:
    """Raise if the current statement must not wait for another thread, or not any longer."""
    if (cancellation := CURRENT.get()) is not None:
        cancellation.before_wait()
        cancellation.check_asleep()


class _Uninterrupted:
    # No generator: if Ctrl-C skips the end of the block, that would bring the token back whenever it is collected.

    def __enter__(self) -> None:
        self._previous = CURRENT.set(None)

    def __exit__(self, *_: object) -> None:
        CURRENT.reset(self._previous)


def uninterrupted() -> AbstractContextManager[None]:
    """Suspend ``check_cancelled`` for a block that holds a shared lock or must not stop half-way."""
    return _Uninterrupted()
