"""Decide which failed requests a client or a member sends again, and what it reports when it gives up."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

from memoradb.core import errors

COMMITTED: Final = "CommittedWithoutAnswer"
"""The ``detail`` of an error about a write that has committed, at least in part. Another attempt learns no more."""

VERDICTS: Final = (errors.MemQLError, errors.ConstraintError, errors.TransactionLost, errors.WriteConflict)
"""The errors that the leader records as the outcome of a repeated request, which rules out all earlier attempts."""

REFUSALS: Final = (errors.NotLeader, errors.ProposalDropped, errors.DatabaseClosed)
"""The errors of an attempt that had no effect, and may succeed later or elsewhere."""


@dataclass(slots=True)
class Attempts:
    """The attempts at one request, which all carry the same id."""

    writes: bool = True
    is_in_doubt: bool = False
    """Whether an attempt may have had an effect."""

    def may_retry(self, error: errors.MemoraDBError) -> bool:
        """Record a failed attempt, and return whether another one can help."""
        if isinstance(error, (errors.OutcomeUnknown, errors.ConnectionLost)) and error.detail != COMMITTED:
            self.is_in_doubt = self.writes
            return True
        return isinstance(error, REFUSALS)

    def final(self, error: errors.MemoraDBError) -> errors.MemoraDBError:
        """Return the error to report after the last attempt. It never denies an effect that there may have been."""
        if not self.is_in_doubt or isinstance(error, (*VERDICTS, errors.OutcomeUnknown)) or error.detail == COMMITTED:
            return error
        return in_doubt(error.message)


def in_doubt(why: str) -> errors.OutcomeUnknown:
    """Return the error for a write whose outcome is unknown."""
    hint = "Check with a linearizable read before you send it again, or send it with the same idempotency key."
    return errors.OutcomeUnknown(f"The write may or may not have happened. {why}", hint=hint)


def lost_transaction() -> errors.TransactionLost:
    """Return the error for an explicit transaction that did not commit and never will."""
    hint = "Run it again; `client.transaction(work)` does that by itself."
    return errors.TransactionLost("The transaction was lost with its member or leader, and had no effect.", hint=hint)
