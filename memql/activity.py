"""The running statements and open transactions of one database, for SHOW and TERMINATE TRANSACTIONS.

Embedded point lookups and simple CREATEs without a time limit are not listed.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from threading import get_ident
from typing import TYPE_CHECKING, Final

from memoradb.core.caller import Action, refusal
from memoradb.core.cancellation import Cancellation
from memoradb.core.clock import Clock
from memoradb.core.errors import Cancelled, WriteConflict

from .exec.runtime.calls import Active
from .plan import nodes

if TYPE_CHECKING:
    from memoradb.core.origin import Origin
    from memoradb.core.spaces import Spaces
    from memoradb.storage.engine import Engine
    from memoradb.storage.transactions.preemptible import PreemptibleTransaction
    from memoradb.storage.transactions.transaction import Transaction

    from .options import Options

FAVOURED_EVERY: Final = 4
"""Every fourth run of an auto-commit write is favoured: other writers wait seconds before they overtake it."""

RUNS_MAX: Final = 3 * FAVOURED_EVERY
"""Runs after which an auto-commit write that is always overtaken fails."""

IMPORT_ROWS_MIN: Final = 500
"""Minimum rows for which releasing the lock is worth the cost of recording reads."""

_IMPORT_STEPS: Final = (nodes.Create, nodes.Unwind, nodes.Projection, nodes.Selection)


class Statement(Cancellation):
    """A running top-level statement, and its cancellation token."""

    asked_turn: int | None = None
    """The argument of its call of ``tx.awaitTurn``."""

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
        """The number of its transaction; see ``Engine.numbers``."""
        self.text = text
        self.options = options
        self.began_ns = began_ns
        self.thread = get_ident()
        self.attempt = 1
        self.is_repeatable = True
        """False once a procedure has begun a bulk import, which commits by itself."""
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
        if self._deadline_ns is not None:
            Cancellation.check(self)
        else:
            for other in self._others:
                other.check()
        if (own := self.own) is not None and own.store.position != own.position and own.is_doomed:
            raise Cancelled("Another writer committed first.")

    def begin(
        self, storage: Engine, origin: Origin | None, has_side_effects: bool, imports: bool = False
    ) -> Transaction:
        """Begin the auto-commit transaction of this attempt.

        Recording reads costs time and is rarely needed, so a first attempt that is harmless to repeat goes without.
        An import has nothing to lose to other writers, so it runs without the lock until it commits.
        """
        spaces = self.options.caller.spaces
        if not self.is_repeatable:
            return storage.begin(exclusive=True, origin=origin, spaces=spaces)
        own = self.own = storage.begin_preemptible(origin, self.attempt % FAVOURED_EVERY == 0, spaces)
        if has_side_effects or self.attempt > 1:
            own.record_reads()
        elif imports:
            own.record_reads()  # an expression may still read the graph
            storage.writer_lock.surrender()
        return own

    def undo(self) -> None:
        """Take back the changes outside the graph of an attempt that has failed."""
        undos, self.undos = self.undos, ()
        for undo in undos:
            undo()

    def retry(self) -> bool:
        """After a conflict, move to the next attempt and return True if another writer had taken the lock.

        Raises:
            WriteConflict: that was the last of ``RUNS_MAX`` attempts.
        """
        own, self.own = self.own, None
        if own is None or not own.was_preempted:
            return False
        self.check()
        if self.attempt == RUNS_MAX:
            raise WriteConflict(
                f"The statement ran {RUNS_MAX} times, and each time another writer changed its data first.",
                hint="Nothing was written. Try again later, or split the statement with IN TRANSACTIONS.",
            ) from None
        self.undo()
        self.attempt += 1
        return True


def is_import(root: nodes.LogicalNode, given: Mapping[str, object]) -> bool:
    """Return whether a statement has a long list parameter, only creates elements, and returns nothing."""
    if not isinstance(root, nodes.ProduceResults) or root.columns:
        return False
    node, unwinds = root.input, False
    while isinstance(node, _IMPORT_STEPS):
        node, unwinds = node.input, unwinds or isinstance(node, nodes.Unwind)
    if not unwinds or not isinstance(node, nodes.Argument):
        return False
    return any(isinstance(value, list) and len(value) >= IMPORT_ROWS_MIN for value in given.values())


class Activity:
    """The registry of running statements. It needs no lock: each access is one dictionary operation."""

    def __init__(self, storage: Engine) -> None:
        self._storage = storage
        self.statements: dict[Statement, None] = {}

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

        begun = [transaction for transaction in self._storage.open_transactions() if is_near(transaction.spaces)]
        found = {t.number: Active(t.principal, t.began_ns, [t.terminate]) for t in begun}
        blocked = self._storage.writer_lock.waiting | self._storage.contention.waiting
        for statement in self.statements.copy():
            if not is_near(statement.options.caller.spaces):
                continue
            active = found.setdefault(statement.number, Active(statement.principal, statement.began_ns, []))
            active.query, active.query_began_ns = statement.text, statement.began_ns
            active.caller, active.origin = statement.options.caller, statement.options.origin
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
