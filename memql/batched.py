"""Run a statement that contains CALL { } IN TRANSACTIONS.

Each such clause ends a *stage*. A stage reads its input from one snapshot, runs the subquery in one transaction per
batch, and buffers the columns that later clauses need. The clauses after the last stage run in a final transaction.
Only a transaction that has not committed is ever repeated.

A statement without stages comes here if it writes only through procedures that commit in batches. It runs on snapshots.
"""

from __future__ import annotations

from collections.abc import Callable, Generator, Iterable, Iterator
from contextlib import ExitStack, contextmanager
from functools import partial
from itertools import chain
from operator import add
from time import perf_counter_ns
from typing import TYPE_CHECKING, TypeVar

from msgspec.structs import astuple, replace

from memoradb.core.caller import Action, authorize
from memoradb.core.columnar.batch import Batch, concat_batches
from memoradb.core.columnar.columns import ConstantColumn
from memoradb.core.errors import (
    ArgumentError,
    ConstraintError,
    LimitError,
    MemoraDBError,
    MemQLError,
    TransactionError,
)
from memoradb.core.origin import PARTIAL_ANSWER, Origin
from memoradb.core.scalars.allocation import LEDGER, Ledger
from memoradb.core.values import Value
from memoradb.storage.overlay import Overlay
from memoradb.storage.transactions.transaction import Transaction
from memoradb.storage.view import Counters, GraphView

from . import attempts, driver
from .carried import earlier_deletions, referenced, settled
from .exec.rows.eager import Eager
from .exec.runtime.calls import Progress
from .exec.runtime.context import Context, batch_bytes
from .exec.runtime.operator import Frame, Operator, argument_frame
from .exec.runtime.profile import Profile
from .exec.runtime.spill import Place
from .exec.runtime.traversal import unweighted
from .exec.subqueries.in_transactions import STAGE_OUTPUT, InTransactions
from .exec.subqueries.independence import STATEMENT_STATE
from .execution import Execution
from .kernels.compile import compile_expression
from .optimize.planner import plan
from .parameters import check_given
from .preparation import Prepared, too_complex
from .result import StatementResult
from .syntax.ast import StatementMode
from .syntax.fingerprint import in_text

if TYPE_CHECKING:
    from .session import QueryEngine

T = TypeVar("T")


class BatchedRun:
    """One execution of a statement that commits in batches."""

    def __init__(self, engine: QueryEngine, execution: Execution, prepared: Prepared, schema_version: int) -> None:
        statement, options, logical = execution.statement, execution.options, prepared.plan.logical
        assert statement is not None
        attempts.check_may_commit(options)
        if logical.reads_files:
            authorize(options.caller, Action.READ_FILES)
        check_given(execution.text, logical.parameters, execution.given, prepared.literals)
        self._engine, self._statement, self._prepared = engine, statement, prepared
        self._parameters, self._options = {**execution.given, **prepared.literals}, options
        self._plan = prepared.plan
        self._schema_version = schema_version
        self._stages = _stages(self._plan.root)
        self._attempts_state: dict[object, object] = {}
        self._profile = Profile(perf_counter_ns) if self._plan.logical.mode is StatementMode.PROFILE else None
        self._origin = options.origin
        if options.answer is not None:
            self._origin = replace(options.origin or Origin(), answer=PARTIAL_ANSWER)
        self._replay: Callable[[], Iterable[Batch]] = tuple
        self._reader: Context | None = None
        """The context that reads the latest stage's input and owns its buffered output."""
        self._progress = statement.progress = Progress()
        self._counters = Counters()
        self._position: int | None = None
        self._transaction: int | None = None

    def result(self) -> StatementResult:
        """Run the statement. An error's message says how many transactions stay committed."""
        try:
            with ExitStack() as stack:
                for number in sorted(self._stages):
                    self._reader = stack.enter_context(self._context(self._snapshot()))
                    self._replay = _buffered(self._stage(number, self._reader), self._reader)
                if self._stages:
                    result, _ = self._commit(self._rest, self._replay())
                else:
                    self._reader = stack.enter_context(self._context(self._snapshot()))
                    self._reader.commit = self._commit_for_procedure
                    result = self._rest(self._reader)
        except RecursionError:
            raise self._reported(too_complex()) from None
        except MemoraDBError as error:
            raise self._reported(error) from None
        summary = result.summary
        summary.counters, summary.position, summary.transaction = self._counters, self._position, self._transaction
        if (compared := self._plan.logical.text_comparisons) is not None:
            engine, is_model = self._engine, self._options.caller.is_model
            view, disclosure = self._snapshot(), engine.procedures.disclosure
            compared.check(result, view, self._parameters, is_model, engine.clock, disclosure)
        return result

    def _snapshot(self) -> GraphView:
        return self._engine.storage.snapshot(self._options.caller.spaces)

    def _rest(self, context: Context) -> StatementResult:
        """Run the clauses after the last stage."""
        return driver.result_of(self._engine, self._statement.text, self._prepared, self._plan, context)

    def _reported(self, error: MemoraDBError) -> MemoraDBError:
        text = self._statement.text
        if self._prepared.fingerprinted and error.span is not None and error.position is None:
            error.span = in_text(self._prepared.plain_text or text, error.span)
        if error.retryable and self._progress.transactions:  # a client must not send the statement again
            error = TransactionError(error.message)
        error.message += f" (Transactions committed: {self._progress.transactions})"
        return error.located(text)

    @contextmanager
    def _context(self, view: GraphView, overlay: Overlay | None = None) -> Generator[Context]:
        """Provide a context on ``view``, which may write only if it has an ``overlay``."""
        self._follow_schema(overlay or view)
        options = replace(self._options, read_only=overlay is None)
        context = self._engine.context(view, self._parameters, options, overlay, self._profile, self._reader)
        del view  # a snapshot retains the undo of all later commits
        self._plan.adapt_to_parameters(context, options.is_subquery)
        context.memo[STATEMENT_STATE] = self._attempts_state
        context.position, context.memo[STAGE_OUTPUT] = self._engine.storage.position, self._replay
        if self._reader is not None:
            context.now_ns = self._reader.now_ns
        previous = LEDGER.set(ledger := Ledger(context))
        try:
            yield context
        finally:
            LEDGER.reset(previous)
            context.close()
            ledger.sweep()

    def _follow_schema(self, view: GraphView) -> None:
        """Plan again if an index was created or dropped since the last transaction."""
        if view.schema_version == self._schema_version:
            return
        old = self._plan
        self._plan = plan(old.logical, view, old.disabled_rules, parameters=self._parameters, costs=old.costs)
        stages = _stages(self._plan.root)
        for number, new in stages.items():
            was = self._stages[number]
            if (new.carried, new.passed, new.variables) != (was.carried, was.passed, was.variables):
                raise TransactionError("A constraint that the statement relies on changed while it ran.")
        self._stages, self._schema_version = stages, view.schema_version

    def _commit(self, work: Callable[[Context], T], rows: Iterable[Batch]) -> tuple[T, Overlay]:
        """Run ``work``, which uses the elements in ``rows``, and commit. Repeat it if another writer overtakes it."""
        slots, restart = referenced(rows), self._plan.logical.batch_restart
        assert self._reader is not None
        remarks = self._reader.notifications

        def in_transaction(own: Transaction) -> tuple[T, Overlay, Context]:
            with self._context(own.view, own.overlay) as context, earlier_deletions(own.overlay, slots):
                context.notifications = dict(remarks)  # an attempt that is rolled back leaves none
                return work(context), own.overlay, context

        (found, overlay, context), committed = attempts.commit_batch(
            self._engine.storage, self._statement, restart, self._origin, in_transaction
        )
        remarks.update(context.notifications)
        self._progress.transactions += 1
        if self._origin is not None:  # a request commits once, so only its first batch names it
            self._origin = replace(self._origin, request=None, answer=None)
        self._counters = Counters(*map(add, astuple(self._counters), astuple(committed.counters)))
        self._position, self._transaction = committed.position, committed.transaction or self._transaction
        return found, overlay

    def _commit_for_procedure(self, work: Callable[[Context], T], rows: Iterable[Batch]) -> T:
        assert self._reader is not None
        try:
            return self._commit(work, rows)[0]
        finally:
            self._reader.view = self._snapshot()

    def _stage(self, number: int, context: Context) -> Iterator[Batch]:
        """Commit the batches of one stage, and yield their output."""
        stage = self._stages[number]
        batching = stage.batching
        size = compile_expression(batching.rows)(Frame.top().argument, context).item(0)
        if type(size) is not int or size < 1:
            raise ArgumentError(f"OF n ROWS takes a positive integer, not {'null' if size is None else repr(size)}.")
        rows = unweighted(context.batches(stage.input, Frame.top()), context)
        started, reads_graph = True, isinstance(stage.input, Eager)
        for pieces in _groups((_only(batch, stage.carried) for batch in rows), size, context):
            context.check()
            context.view = self._snapshot()  # the input has read what it needs from the old one
            status: dict[str, Value] = {
                "started": started,
                "committed": False,
                "transactionId": None,
                "errorMessage": None,
            }
            out = (_with(_only(piece, stage.passed), stage.variables, None) for piece in pieces)
            if started:
                status["transactionId"] = f"memoradb-transaction-{next(self._engine.storage.transactions.numbers)}"
                try:
                    found, overlay = self._commit(
                        partial(self._subquery, number, pieces), pieces if reads_graph else ()
                    )
                except (MemQLError, ConstraintError, LimitError) as error:
                    if batching.on_error == "FAIL":
                        raise
                    status["errorMessage"], started = error.message, batching.on_error == "CONTINUE"
                else:
                    status["committed"] = True
                    self._progress.rows += sum(piece.length for piece in pieces)
                    out = settled(found, stage.variables, overlay, self._snapshot())
            for batch in out:
                yield batch if batching.status is None else _with(batch, (batching.status,), status)

    def _subquery(self, number: int, pieces: list[Batch], context: Context) -> list[Batch]:
        stage = self._stages[number]
        out: list[Batch] = []
        for piece in pieces:
            for batch in unweighted(context.batches(stage.inner, argument_frame(piece, stage.carried)), context):
                out.append(_only(batch, stage.passed + stage.variables))
                context.hold(batch_bytes(out[-1]))
        context.writer.check_deletes()
        context.check()
        return out


def _stages(root: Operator) -> dict[int, InTransactions]:
    operators = [root]
    for operator in operators:
        operators += operator.children
    return {found.batching.stage: found for found in operators if isinstance(found, InTransactions)}


def _only(batch: Batch, names: Iterable[str]) -> Batch:
    return Batch({name: batch.columns[name] for name in names}, batch.length)


def _with(batch: Batch, names: Iterable[str], value: Value) -> Batch:
    return batch.with_columns({name: ConstantColumn(value, batch.length) for name in names})


def _groups(batches: Iterable[Batch], size: int, context: Context, exact: bool = True) -> Iterator[list[Batch]]:
    """Regroup rows into lists of ``size`` rows. Unless ``exact``, a list ends early when memory runs short."""
    group: list[Batch] = []
    room = size
    with context.held() as memory:
        for batch in batches:
            start = 0
            while start < batch.length:
                group.append(piece := batch.slice(start, min(batch.length, start + room)))
                memory.add(batch_bytes(piece, context.parameter_columns))
                start, room = start + piece.length, room - piece.length
                if not room or (not exact and memory.crowded):
                    yield group
                    group, room = [], size
                    memory.keep_only(0)
        if group:
            yield group


def _buffered(batches: Iterable[Batch], context: Context) -> Callable[[], Iterable[Batch]]:
    """Consume ``batches``, spilling as needed. Return a function that replays them while ``context`` is open."""
    held: list[Batch] = []
    rest: list[Place] = []
    memory, spill = context.held(), context.spill()
    for group in _groups(batches, context.rows_max, context, exact=False):
        batch = concat_batches(group, context.check)
        if rest or memory.crowded:
            rest.append(spill.write(batch))
        else:
            memory.add(batch_bytes(batch, context.parameter_columns))
            held.append(batch)
    return lambda: chain(held, spill.read_all(rest))
