"""The running statements and open transactions of one database, for SHOW and TERMINATE TRANSACTIONS.

Compiled statements whose work is bounded are not listed, if they have no time limit or run on a server's event loop.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from threading import get_ident
from typing import TYPE_CHECKING, Any

from memoradb.core.caller import Action, refusal
from memoradb.core.clock import Clock
from memoradb.core.concurrency.cancellation import CURRENT, Cancellation, interrupted
from memoradb.core.errors import Cancelled

from .exec.runtime.calls import Active, Progress
from .plan.restart import Restart

if TYPE_CHECKING:
    from memoradb.core.spaces import Spaces
    from memoradb.storage.engine import Engine
    from memoradb.storage.transactions.preemptible import PreemptibleTransaction
    from memoradb.storage.transactions.transaction import ExplicitTransaction, Transaction

    from .options import Options
    from .sources import KeptSources


class Statement(Cancellation):
    """A running top-level statement, and its cancellation token."""

    asked_turn: int | None = None
    """The argument of its call of ``tx.awaitTurn``."""
    afterwards: Callable[[ExplicitTransaction], None] | None = None
    """What its call of ``tx.savepoint`` or ``tx.rollbackTo`` does to its transaction."""
    sources: KeptSources | None = None
    """What its auto-commit transaction has opened."""
    kept: dict[object, Any] | None = None
    """What its external functions keep for its next attempt; see ``QueryEngine.kept_for_restart``."""
    progress: Progress | None = None
    """Set if it commits in batches."""
    transaction: Transaction | None = None
    """Its explicit transaction, whose rollback stops it."""

    def __init__(
        self,
        clock: Clock,
        others: Sequence[Cancellation],
        number: int,
        text: str,
        options: Options,
        began_ns: int,
    ) -> None:
        Cancellation.__init__(self, clock, None, others)
        self.number = number
        """The number of its transaction; see ``TransactionRegistry.numbers``."""
        self.text = text
        self.options = options
        self.began_ns = began_ns
        self.thread = get_ident()
        self.attempt = 1
        self.restart = Restart.ANY_TIME
        """That of its plan or current batch, once known. What it does while it runs can lower it."""
        self.own: PreemptibleTransaction | None = None
        """The auto-commit transaction of this attempt."""
        self.undos: tuple[Callable[[], None], ...] = ()
        """What takes back this attempt's changes outside the graph, latest first."""

    @property
    def principal(self) -> str | None:
        """The name of the client that sent the statement."""
        return None if self.options.origin is None else self.options.origin.principal

    @property
    def is_terminated(self) -> bool:
        """Whether the statement was told to stop."""
        return self._cancelled

    def check(self) -> None:
        if self._cancelled:
            raise Cancelled("The transaction was terminated.")
        if self.options.is_interrupted():
            raise interrupted()
        if (transaction := self.transaction) is not None and not transaction.is_open:
            raise Cancelled("The transaction was rolled back.")
        if self._deadline_ns is not None:
            Cancellation.check(self)
        else:
            for other in self._others:
                other.check()
        if (own := self.own) is not None and own.store.position != own.position and own.is_doomed:
            raise Cancelled("Another writer committed first.")

    def undo(self) -> None:
        """Take back the changes outside the graph of an attempt that has failed."""
        undos, self.undos = self.undos, ()
        for undo in undos:
            undo()


class Activity:
    """The registry of running statements. It needs no lock: each access is one dictionary operation."""

    def __init__(self, storage: Engine) -> None:
        self._storage = storage
        self.statements: dict[Statement, None] = {}

    def begin(
        self, clock: Clock, text: str, options: Options, transaction: Transaction | None, started_ns: int
    ) -> Statement:
        """Register a statement, with the limits of its options, its transaction and the calling thread."""
        given, outer = options.cancellation, CURRENT.get()
        others = () if given is None else (given,)
        if outer is not None and outer is not given:
            others = (*others, outer)
        number = (transaction and transaction.number) or next(self._storage.transactions.numbers)
        statement = Statement(clock, others, number, text, options, started_ns)
        if options.timeout_ms is not None:
            statement.end_by(started_ns + options.timeout_ms * 1_000_000)
        if transaction is not None:
            if transaction.is_open:  # otherwise beginning the statement tells why it has ended
                statement.transaction = transaction
            transaction.principal = transaction.principal or statement.principal
            if transaction.deadline_ns is not None:
                statement.end_by(transaction.deadline_ns)
        self.statements[statement] = None
        return statement

    def end(self, statement: Statement) -> None:
        """Take back what a failed statement has left. The caller then removes it from ``statements``."""
        if statement.undos:
            statement.undo()
        if statement.sources is not None:
            statement.sources.close()
        statement.own = statement.kept = statement.transaction = None

    def current(self) -> Statement | None:
        """Return the statement that the calling thread runs."""
        me = get_ident()
        return next((statement for statement in reversed(self.statements.copy()) if statement.thread == me), None)

    def visible(self) -> dict[str, Active]:
        """Return the transactions by id, oldest first. A read-only statement gets only those of its principal."""
        if (me := self.current()) is None:
            return {}
        caller = me.options.caller

        def is_near(spaces: Spaces | None) -> bool:
            return not caller.is_restricted or spaces == caller.spaces  # callers without a token choose their names

        begun = [transaction for transaction in self._storage.transactions.list_open() if is_near(transaction.spaces)]
        found = {t.number: Active(t.principal, t.began_ns, [t.terminate]) for t in begun}
        blocked = self._storage.writer_lock.waiting | self._storage.contention.waiting
        for statement in self.statements.copy():
            if not is_near(statement.options.caller.spaces):
                continue
            active = found.setdefault(statement.number, Active(statement.principal, statement.began_ns, []))
            active.query, active.query_began_ns = statement.text, statement.began_ns
            active.caller, active.origin = statement.options.caller, statement.options.origin
            active.progress = statement.progress
            active.stops.append(statement.cancel)
            if statement.is_terminated:
                active.status = "Terminated"
            elif statement.thread in blocked:
                active.status = "Blocked"
        sees_others = not refusal(caller, Action.SEE_OTHERS, me.options.read_only)
        return {
            f"memoradb-transaction-{number}": found[number]
            for number in sorted(found)
            if sees_others or found[number].principal == found[me.number].principal
        }
