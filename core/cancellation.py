"""Cooperative cancellation: long work checks its statement's token at least every few milliseconds."""

from __future__ import annotations

from collections.abc import Generator, Iterable, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from itertools import chain, islice
from typing import Final, TypeVar

from .clock import Clock
from .errors import Cancelled, DeadlineExceeded


class Cancellation:
    """A cancellation token with an optional deadline. Any thread may cancel; operators check between batches.

    The statement also stops if any token in ``others`` is cancelled or expires.
    """

    def __init__(self, clock: Clock, deadline_ns: int | None = None, others: Sequence[Cancellation] = ()) -> None:
        self._clock = clock
        self._deadline_ns = deadline_ns
        self._cancelled = False
        self._others = others

    def cancel(self) -> None:
        """Stop the statement at its next batch."""
        self._cancelled = True

    def end_by(self, deadline_ns: int) -> None:
        """Set the deadline to ``deadline_ns`` unless it is already earlier."""
        self._deadline_ns = deadline_ns if self._deadline_ns is None else min(self._deadline_ns, deadline_ns)

    def check(self) -> None:
        """Raise Cancelled or DeadlineExceeded if the statement must stop."""
        if self._cancelled:
            raise Cancelled("The statement was cancelled.")
        if self._deadline_ns is not None and self._clock.monotonic_ns() > self._deadline_ns:
            raise DeadlineExceeded("The statement ran longer than its time limit.")
        for other in self._others:
            other.check()


CURRENT: Final[ContextVar[Cancellation | None]] = ContextVar("cancellation", default=None)
"""The token of the statement that this thread is compiling or running."""


def check_cancelled() -> None:
    """Check the current statement's token. For code without a context, such as the parser and scalar functions."""
    if (cancellation := CURRENT.get()) is not None:
        cancellation.check()


_T = TypeVar("_T")

CHECKED_ITEMS: Final = 256
"""Items between the checks of ``checked``; suits work of some microseconds per item."""


def checked(items: Sequence[_T]) -> Iterable[_T]:
    """Iterate over ``items`` with regular checks. A short sequence is returned as it is."""
    return items if len(items) <= CHECKED_ITEMS else chain.from_iterable(_checked_runs(items))


def _checked_runs(items: Sequence[_T]) -> Iterable[Iterable[_T]]:
    rest = iter(items)  # not slices: the caller may replace items ahead of the iteration
    for _ in range(0, len(items), CHECKED_ITEMS):
        check_cancelled()
        yield islice(rest, CHECKED_ITEMS)


@contextmanager
def uninterrupted() -> Generator[None]:
    """Suspend ``check_cancelled`` for a block that holds a shared lock or must not stop half-way."""
    previous = CURRENT.set(None)
    try:
        yield
    finally:
        CURRENT.reset(previous)
