"""Run a statement in its transaction, and again where contention requires it. Nothing else restarts a write.

Writers meet in two ways:

- **Preemption.** An auto-commit write holds the writer lock, but loses it to a waiting writer if it runs long
  (``storage.transactions.preemptible``). If that writer invalidates its work, its token raises Cancelled
  (``Statement.check``) or its commit fails, and it runs again.
- **Turns.** Once an explicit transaction has lost a conflict over an element, its writers queue up
  (``storage.transactions.writer_queue``). A statement learns only from its writes that it belongs in a queue. It then
  takes them back, waits for its turn, and runs again. In a transaction only the first statement can do so, since the
  client has seen nothing yet, and only if the transaction is serializable.

``Restart`` says which of these a statement allows. A server's event loop and its reader processes, which stop a
statement and send it here anew, ask the same value. So does the planner before it gives an auto-commit read a draft
(``optimize.drafts``). If that stops, the read runs again here, fully planned.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from contextlib import nullcontext
from functools import partial
from threading import get_ident
from typing import TYPE_CHECKING, Final

from msgspec import structs

from memoradb.core.concurrency import sections
from memoradb.core.errors import Cancelled, DeadlineExceeded, NotLeader, SnapshotTooOld, WriteConflict
from memoradb.core.origin import Origin
from memoradb.storage.overlay.indexes import checking_uniqueness
from memoradb.storage.transactions.contender import Contender, written_by
from memoradb.storage.transactions.transaction import ExplicitTransaction, Transaction
from memoradb.storage.transactions.writer_queue import Turn

from .compiled.tier import Engines
from .optimize.draft_budget import DraftStopped
from .plan import nodes
from .plan.restart import Restart
from .syntax.ast import StatementMode

if TYPE_CHECKING:
    from memoradb.storage.engine import Engine
    from memoradb.storage.view import GraphView

    from .activity import Statement
    from .exec.runtime.calls import Committed, OwnTransaction
    from .execution import Execution
    from .options import Options
    from .plan.logical import LogicalPlan
    from .preparation import Prepared
    from .result import StatementResult
    from .session import QueryEngine


FAVOURED_EVERY: Final = 4
"""Every fourth run of an auto-commit write is favoured: other writers wait seconds before they overtake it."""

RUNS_MAX: Final = 3 * FAVOURED_EVERY
"""Runs after which an auto-commit write that is always overtaken fails."""

IMPORT_ROWS_MIN: Final = 500
"""Minimum rows for which releasing the lock is worth the cost of recording reads."""

_IMPORT_STEPS: Final = (nodes.Create, nodes.Unwind, nodes.Projection, nodes.Selection)
_OVERTAKEN: Final = (Cancelled, WriteConflict, SnapshotTooOld)
"""How a run can end after another writer has taken its lock."""
_LITERAL: Final = r"""'[^']*'|"[^"]*"|-?\b\d[\d.]*"""
_SHAPE_LENGTH: Final = 4_096
"""Characters of a statement that identify it after a conflict, which happens under the writer lock."""


# --- auto-commit


def auto_commit(engine: QueryEngine, execution: Execution, prepared: Prepared, snapshot: GraphView) -> StatementResult:
    """Run a statement that was planned on ``snapshot``, in a transaction of its own if it writes."""
    text, given, options, statement = execution.text, execution.given, execution.options, execution.statement
    while True:
        logical = prepared.plan.logical
        if statement is not None and logical.restart < statement.restart:
            statement.restart = logical.restart
        try:
            if needs_lock(logical, options):
                return _write(engine, execution, prepared, snapshot.schema_version)
            if statement is not None and engine.run_read is not None:
                return engine.run_read(statement, prepared, given, snapshot, options)
            return engine.run(text, prepared, given, snapshot, options, None, None, execution.engines)
        except DraftStopped:
            execution.compiled_ns = 0  # feedback must not take the draft's time for the full plan's
            prepared = structs.replace(engine.plan(execution, snapshot), follows_draft=True)
            continue
        except _OVERTAKEN:  # also in a read, if a procedure without a declared mode has written
            if statement is None or not _retry(statement):
                raise
        snapshot = engine.storage.snapshot(options.caller.spaces)
        prepared = engine.plan(execution, snapshot)


def needs_lock(logical: LogicalPlan, options: Options) -> bool:
    """Return whether an auto-commit statement runs as a write. One that may not write is refused on a snapshot."""
    return not (logical.read_only or options.read_only or logical.mode is StatementMode.EXPLAIN)


def _write(engine: QueryEngine, execution: Execution, prepared: Prepared, schema_version: int) -> StatementResult:
    """Run a statement under the writer lock and commit. If others have their turn first, wait and run it again."""
    options, statement = execution.options, execution.statement
    check_may_commit(options)
    turn = None
    try:
        while True:
            # A section, so that Ctrl-C cannot come between taking the writer lock and the duty to release it.
            with sections.CRITICAL, _begin_own(engine.storage, execution, prepared) as own:
                overlay = own.overlay
                if overlay.base.schema_version != schema_version:  # an index may have been dropped meanwhile
                    prepared = engine.plan(execution, overlay)
                arguments = execution.text, prepared, execution.given, own.view, options, overlay, None
                if execution.engines is Engines.COMPILED and type(own) is Transaction:
                    # It is brief, and does not offer its lock, so it could not be set aside for another write.
                    result = engine.run(*arguments, execution.engines)
                else:
                    result = sections.interruptibly(engine.run, *arguments, execution.engines)
                may_commit = True
                if turn is None and engine.storage.contention.is_recent and _may_take_turn(statement):
                    if (queue := engine.storage.contention.queue_of(written_by(overlay))) is not None:
                        turn = Turn(queue, _client_thread(options), is_auto_commit=True)
                        may_commit = turn.try_acquire() or turn.would_wait_for_itself
                if may_commit:
                    own.turn = turn
                    commit(own, result, options)
                    return result
            if statement is not None:
                statement.own = None
                statement.undo()
            assert turn is not None
            turn.acquire()  # if the queue is full or the wait too long, it goes ahead: the lock keeps it correct
    except BaseException:
        if turn is not None:
            turn.release()
        raise


def commit_batch[T](
    storage: Engine, statement: Statement, restart: Restart, origin: Origin | None, work: Callable[[Transaction], T]
) -> tuple[T, Committed]:
    """Run ``work`` in one of the transactions of a batched statement, and commit. Repeat it if it is overtaken."""
    statement.attempt, statement.restart, statement.kept = 1, restart, None
    if statement.sources is not None:
        statement.sources.close()  # those of the previous batch
    while True:
        try:
            with sections.CRITICAL, begin(storage, statement, origin) as own:
                return sections.interruptibly(work, own), own.commit()
        except _OVERTAKEN:
            if not _retry(statement):
                raise
        finally:
            statement.own = None


def _begin_own(storage: Engine, execution: Execution, prepared: Prepared) -> Transaction:
    """Begin the transaction of an auto-commit write. Only a brief compiled one is sure to keep the writer lock."""
    options, statement = execution.options, execution.statement
    if statement is None or (execution.engines is Engines.COMPILED and storage.store.is_settled):
        return storage.transactions.begin_exclusive(options.origin, options.caller.spaces)
    return begin(storage, statement, options.origin, _is_import(prepared.plan.logical.root, execution.given))


def begin(storage: Engine, statement: Statement, origin: Origin | None, imports: bool = False) -> Transaction:
    """Begin the auto-commit transaction of a statement's current attempt.

    Only recorded reads can tell a real conflict from a mere loss of the lock. Recording costs time and is rarely
    needed, so a first attempt that is harmless to repeat goes without. An import has nothing to lose to other writers,
    so it runs without the lock until it commits.
    """
    spaces = statement.options.caller.spaces
    if statement.restart is Restart.NEVER:
        return storage.begin(exclusive=True, origin=origin, spaces=spaces)
    own = statement.own = storage.transactions.begin_preemptible(
        origin, statement.attempt % FAVOURED_EVERY == 0, spaces
    )
    if statement.restart is Restart.AFTER_CONFLICT or statement.attempt > 1:
        own.record_reads()
    elif imports:
        own.record_reads()  # an expression may still read the graph
        storage.writer_lock.surrender()
    return own


def _retry(statement: Statement) -> bool:
    """After a failed run, move to the next attempt and return True if another writer had taken the lock.

    Raises:
        WriteConflict: that was the last of ``RUNS_MAX`` attempts.
    """
    own, statement.own = statement.own, None
    if own is None or not own.was_preempted:
        return False
    statement.check()
    if statement.attempt == RUNS_MAX:
        raise WriteConflict(
            f"The statement ran {RUNS_MAX} times, and each time another writer changed its data first.",
            hint="Nothing was written. Try again later, or split the statement with IN TRANSACTIONS.",
        ) from None
    statement.undo()
    statement.attempt += 1
    return True


def forbid_restart(statement: Statement) -> None:
    """Make a statement keep the writer lock from now on, because it is about to do what cannot be taken back.

    Raises:
        WriteConflict: it has already lost the lock. Its next attempt will hold it throughout.
    """
    own, statement.restart = statement.own, Restart.NEVER
    if own is not None and own.is_open and not own.keep_lock():
        raise WriteConflict("Another writer took the lock before a step that cannot be repeated.")


def release_lock(storage: Engine, statement: Statement) -> None:
    """Let other writers go ahead while a statement waits outside the database. Its commit is validated against them."""
    statement.restart = min(statement.restart, Restart.AFTER_CONFLICT)  # the binder cannot see a nested statement
    if statement.own is not None:
        storage.writer_lock.surrender()


def check_may_commit(options: Options) -> None:
    """Refuse a write on a member of a cluster that does not lead."""
    if options.commit == "refuse":
        raise NotLeader("The statement writes.")


def commit(transaction: OwnTransaction, result: StatementResult, options: Options) -> Committed:
    """Commit an auto-commit transaction, and record its log position and number in the summary."""
    if options.check_write is not None:
        options.check_write(result, transaction.overlay)
    if options.answer is not None:
        transaction.origin = structs.replace(transaction.origin or Origin(), answer=options.answer(result))
    committed = transaction.commit(options.commit != "submit")
    result.summary.position, result.summary.transaction = committed.position, committed.transaction
    return committed


def _is_import(root: nodes.LogicalNode, given: Mapping[str, object]) -> bool:
    """Return whether a statement has a long list parameter, only creates elements, and returns nothing."""
    if not isinstance(root, nodes.ProduceResults) or root.columns:
        return False
    node, unwinds = root.input, False
    while isinstance(node, _IMPORT_STEPS):
        node, unwinds = node.input, unwinds or isinstance(node, nodes.Unwind)
    if not unwinds or not isinstance(node, nodes.Argument):
        return False
    return any(isinstance(value, list) and len(value) >= IMPORT_ROWS_MIN for value in given.values())


# --- explicit transactions


def in_transaction(
    engine: QueryEngine, execution: Execution, prepared: Prepared, transaction: Transaction
) -> StatementResult:
    """Run a statement of a transaction. A first one that proves contended waits for its turn, and runs again."""
    options, statement = execution.options, execution.statement
    logical, contender = prepared.plan.logical, transaction.contender
    if contender is None:
        return _atomically(engine, execution, prepared, transaction)
    assert statement is not None and isinstance(transaction, ExplicitTransaction)
    statement.restart = logical.restart
    overlay, contender.thread = transaction.overlay, _client_thread(options)
    only_waits = bool(logical.calls) and logical.sole_call == "tx.awaitTurn"
    if not only_waits:
        contender.begin_statement(partial(_shape, execution.text), overlay)
    is_first = transaction.is_fresh and not options.read_only and logical.mode is not StatementMode.EXPLAIN
    may_run_again = not logical.read_only and transaction.reads is not None and _may_take_turn(statement)
    if not (is_first and (only_waits or may_run_again)):
        return _atomically(engine, execution, prepared, transaction)
    savepoint = overlay.savepoint()
    try:
        if contender.deferred_turn is not None and not only_waits:
            transaction.take_turn(contender.deferred_turn)
            return _atomically(engine, execution, engine.plan(execution, transaction.overlay), transaction)
        result = _atomically(engine, execution, prepared, transaction, is_trial=True)
        is_contended = engine.storage.contention.is_recent
        turn = _turn_after(statement, contender, transaction, only_waits) if is_contended else None
        if turn is None or not transaction.take_turn(turn) or only_waits:
            _check_not_lost(transaction)
            return result
        statement.undo()
        overlay.rollback_to(savepoint)  # returns its memory
        return _atomically(engine, execution, engine.plan(execution, transaction.overlay), transaction)
    except BaseException as error:
        overlay.rollback_to(savepoint)
        contender.withdraw()
        transaction.is_fresh = isinstance(error, DeadlineExceeded)  # other errors can reveal data
        raise


def as_guest(engine: QueryEngine, execution: Execution, transaction: Transaction) -> StatementResult:
    """Run a statement of a transaction whose statements differ in their spaces."""
    assert isinstance(transaction, ExplicitTransaction)
    with transaction.seen_by(execution.options.caller.spaces):
        result = in_transaction(engine, execution, engine.plan(execution, transaction.overlay), transaction)
    _check_not_lost(transaction)
    return result


def _turn_after(statement: Statement, contender: Contender, transaction: Transaction, is_asked: bool) -> Turn | None:
    """Return the turn that a first statement has asked for, or needs for what it has written."""
    if is_asked:
        return contender.numbered_turn(statement.asked_turn or 0, transaction.overlay)
    return contender.first_turn(transaction.overlay) if _may_take_turn(statement) else None


def _atomically(
    engine: QueryEngine, execution: Execution, prepared: Prepared, transaction: Transaction, is_trial: bool = False
) -> StatementResult:
    """Run a statement once. If it fails, the transaction is as it was before. A trial may yet get a newer snapshot."""
    text, given, options = execution.text, execution.given, execution.options
    view, overlay = transaction.view, transaction.overlay
    if not prepared.plan.logical.writes(options.read_only):
        result = engine.run(text, prepared, given, view, options, overlay)
        _check_not_lost(transaction)  # by what it has just read
        return result
    savepoint = overlay.savepoint()
    try:
        if options.origin is not None:
            overlay.put_origin(options.origin)
        # Neo4j's clients expect the error from the statement, and do not recognise it at the commit.
        checks_keys = transaction.checks_statements or options.caller.protocol == "bolt"
        with checking_uniqueness(overlay, transaction.checks_statements) if checks_keys else nullcontext():
            result = engine.run(text, prepared, given, view, options, overlay)
        if not is_trial:
            _check_not_lost(transaction)
        if options.check_write is not None:
            options.check_write(result, None)
        return result
    except BaseException:
        overlay.rollback_to(savepoint)
        raise


def _check_not_lost(transaction: Transaction) -> None:
    if transaction.checks_statements and isinstance(transaction, ExplicitTransaction):
        transaction.check_not_lost()


def _may_take_turn(statement: Statement | None) -> bool:
    return statement is None or statement.restart >= Restart.WHEN_USEFUL


def _shape(text: str) -> int:
    """Identify a statement regardless of its literals, without keeping its text."""
    return hash(re.sub(_LITERAL, "", text[:_SHAPE_LENGTH]))  # a fingerprint would keep some literals


def _client_thread(options: Options) -> int | None:
    """Return the calling thread if it is the client's own, and not a server's."""
    return None if options.caller.protocol else get_ident()
