"""The three outcomes of a write: done, not done, or unknown.

A result means done. An error promises that nothing was written, unless ``may_have_written`` says otherwise. The engine,
the servers, the clients and the history checkers all take these rules from here.
"""

from __future__ import annotations

from typing import Final

from . import errors
from .concurrency.cancellation import CURRENT, Cancellation
from .errors import MemoraDBError

COMMITTED: Final = "CommittedWithoutAnswer"
"""The ``detail`` of an error about a write that has committed, at least in part. Another attempt learns no more."""

PATIENCE_SECONDS_MIN: Final = 1.0
"""Minimum wait for a commit, so that a write that reaches a sound disk at its time limit still learns its outcome."""


class _OutOfMemory(errors.CommitInterrupted, MemoryError):
    """Memory ran out while a commit was applied."""


def may_have_written(error: MemoraDBError) -> bool:
    """Return False if an error promises that its write, or its batch of IN TRANSACTIONS, never takes effect."""
    return is_in_doubt(error) or isinstance(error, errors.DuplicateRequest) or error.detail == COMMITTED


def is_in_doubt(error: MemoraDBError) -> bool:
    """Return whether an attempt that has failed with this error may have had an effect that a retry can find."""
    return isinstance(error, (errors.OutcomeUnknown, errors.ConnectionLost)) and error.detail != COMMITTED


def depends_on_data(error: BaseException) -> bool:
    """Return whether an error can tell of stored data, so that it must wait until that data is committed."""
    if isinstance(error, errors.WriteConflict):  # most only ask for another run, but one quotes "already exists"
        return isinstance(error.__cause__, errors.ConstraintError)
    return isinstance(error, (errors.MemQLError, errors.ConstraintError, errors.LimitError))


def in_doubt(why: str) -> errors.OutcomeUnknown:
    """Return the error for a write whose outcome is unknown."""
    hint = "Check with a linearizable read before you send it again, or send it with the same idempotency key."
    return errors.OutcomeUnknown(_doubting(why), hint=hint)


def after_append(error: Exception) -> errors.OutcomeUnknown:
    """Return what to report for a write that is in the log, and then meets its time limit or a failure."""
    why = error.message if isinstance(error, MemoraDBError) else f"The commit failed half-way: {error!r}."
    if isinstance(error, errors.DeadlineExceeded):
        hint = "It can still commit. Send it again with the same idempotency key, or check once writes succeed again."
        return errors.OutcomeUnknown(_doubting(why), hint=hint)
    kind = _OutOfMemory if isinstance(error, MemoryError) else errors.CommitInterrupted
    hint = "The database takes no more writes. Remove the cause, open it again, and check before you repeat the write."
    return kind(_doubting(why), hint=hint)


def _doubting(why: str) -> str:
    return f"The write may or may not have happened. {why}"


def patience_seconds(token: Cancellation | None = None) -> float | None:
    """Return how long a statement, by default the current one, may wait for a commit. None is without limit."""
    token = token or CURRENT.get()
    left_ms = None if token is None else token.least_left_ms
    return None if left_ms is None else max(left_ms / 1e3, PATIENCE_SECONDS_MIN)


def overdue() -> errors.DeadlineExceeded:
    """Return the error that ends such a wait. A write that is in the log passes it to ``after_append``."""
    return errors.DeadlineExceeded(
        "The log did not become durable within the time limit.", hint="Check whether the database's storage hangs."
    )
