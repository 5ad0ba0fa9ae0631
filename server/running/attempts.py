"""The one loop that sends a request again, for clients, joined processes and members. It does no input or output.

    attempts = Attempts(options, give_up)
    while True:
        with attempts:
            server = find_the_next_server()
            return server.send(attempts.sending(server.position))
        pause()

All attempts carry the same id, which the server looks up in its request table; see ``writes``.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from msgspec import structs

from memoradb.core import errors
from memoradb.core.errors import MemoraDBError
from memoradb.core.outcomes import COMMITTED, in_doubt, is_in_doubt

from ..options import RequestOptions

OUTDATED: Final = "OutdatedRequest"
"""The ``detail`` of the refusal of a request whose ``after`` is older than the table of requests."""

VERDICTS: Final = (errors.MemQLError, errors.ConstraintError, errors.TransactionLost, errors.WriteConflict)
"""The errors that a server records as the outcome of a repeated request, which rules out all earlier attempts."""

REFUSALS: Final = (errors.NotLeader, errors.ProposalDropped, errors.DatabaseClosed)
"""The errors of an attempt that had no effect, and may succeed later or elsewhere."""


class Attempts:
    """The attempts at one request. The ``with`` block of each swallows an error if another attempt can help."""

    def __init__(
        self, options: RequestOptions, give_up: Callable[[MemoraDBError], MemoraDBError | None], writes: bool = True
    ) -> None:
        """``give_up`` takes an error that could be retried, and returns the one to report, or None to go on."""
        self._options, self._give_up, self._writes = options, give_up, writes
        self._after, self._is_sent = options.after, False
        self.is_in_doubt = options.repeated
        """Whether an attempt may have had an effect."""

    def sending(self, position: int | None) -> RequestOptions:
        """Return the options of an attempt that is about to be sent. ``position`` is known to be committed."""
        self._is_sent = True
        if self._writes and (self._after is None or (self._options.after is None and not self.is_in_doubt)):
            self._after = position
        return structs.replace(self._options, after=self._after, repeated=self.is_in_doubt)

    def __enter__(self) -> None:
        self._is_sent = False

    def __exit__(self, kind: object, error: BaseException | None, traceback: object) -> bool:
        if not isinstance(error, MemoraDBError):
            return False
        if self._is_sent and is_in_doubt(error):
            self.is_in_doubt, may_retry = self._writes, True
        elif error.detail == OUTDATED:
            may_retry = self._options.after is None  # else only the client can choose a later position
        else:
            may_retry = isinstance(error, REFUSALS) or (not self._is_sent and isinstance(error, errors.ProtocolError))
        if (last := self._give_up(error) if may_retry else error) is None:
            return True
        # Never deny an effect that there may have been.
        if self.is_in_doubt and not isinstance(last, (*VERDICTS, errors.OutcomeUnknown)) and last.detail != COMMITTED:
            raise in_doubt(last.message) from None
        if last is not error:
            raise last from None
        return False


def lost_transaction() -> errors.TransactionLost:
    """Return the error for an explicit transaction that did not commit and never will."""
    hint = "Run it again; `transaction(work)` does that by itself."
    return errors.TransactionLost(
        "The transaction was lost with the process that had it, and had no effect.", hint=hint
    )
