"""Run a statement from text to result. Start reading the query engine here.

``QueryEngine.execute`` is the life of a statement:

1. **Choose a view**: the latest snapshot, a transaction's overlay, a past state (``time_travel``), or the view of the
   statement whose procedure issued it (``nested``).
2. **Prepare** a plan for that view, from a cache or compiled (``preparation``).
3. **Run** it (``run``): as one function if it is short and hot (``compiled``), and otherwise in batches (``driver``).
   ``attempts`` supplies the transaction, and repeats a run that meets other writers.
4. **Finish**: complete the summary, and let the optimizer learn from a slow run.

A *direct* call (``Options.is_direct``) needs no plan: its step 3 calls the procedure, and keeps what that returns.

The engine is thread-safe and holds no client state: callers own their transactions and pass them in.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Collection, Iterator, Mapping
from contextlib import closing, contextmanager
from dataclasses import dataclass, field
from functools import wraps
from operator import methodcaller
from typing import TYPE_CHECKING, Final, TypeVar, cast

from msgspec import structs

from memoradb.core.caller import Action, authorize
from memoradb.core.clock import Clock, SystemClock
from memoradb.core.concurrency.cancellation import CURRENT, Cancellation, before_wait
from memoradb.core.errors import (
    ArgumentError,
    Cancelled,
    ConfigurationError,
    DeadlineExceeded,
    MemoraDBError,
    OutcomeUnknown,
    TransactionLost,
)
from memoradb.core.isolation import STATEMENT_CHECKS
from memoradb.core.origin import Origin
from memoradb.core.outcomes import depends_on_data
from memoradb.core.ram import mappings
from memoradb.core.ram.heap import share_freed_memory
from memoradb.core.rng import Random, SystemRandom
from memoradb.core.scalars.allocation import out_of_memory
from memoradb.core.spaces import NONE, Spaces
from memoradb.core.values import Value
from memoradb.storage.overlay import Overlay
from memoradb.storage.transactions.transaction import check_begin
from memoradb.storage.view import GraphView, GraphWriter

from . import attempts, driver, nested, time_travel
from .activity import Activity, Statement
from .as_of import is_timed
from .compiled.runner import Compiler
from .compiled.support import Run
from .compiled.tier import Engines, GiveUp
from .cost.constants import DEFAULT_COSTS, Costs
from .depth import STACK_ROOM
from .exec.runtime.accounting import accounted
from .exec.runtime.calls import Active, Running
from .exec.runtime.context import Context
from .exec.runtime.profile import Profile
from .exec.runtime.spill import SYSTEM_FILES, EncryptedFiles, TemporaryFiles
from .execution import Execution
from .functions.registry import FunctionRegistry
from .nested import NestedTransaction
from .optimize import feedback
from .optimize.feedback import SLOW_NS
from .options import PLAIN_OPTIONS, Options
from .parameters import check_given, normalise_parameters
from .past import Arrivals, CatchUp, Moments
from .plan.restart import Restart
from .preparation import Preparation, Prepared
from .procedures.registry import Procedure, ProcedureRegistry
from .result import StatementResult, Summary
from .rewrite.switches import KERNEL
from .syntax.ast import StatementMode
from .syntax.text import statement_text

if TYPE_CHECKING:
    from io import BufferedReader

    from memoradb.storage.engine import Engine
    from memoradb.storage.transactions.transaction import ExplicitTransaction, Transaction

    from .shared_plans import SharedPlans

T = TypeVar("T")

_COMPILED, _BATCH, _EXPLAIN = Engines.COMPILED, Engines.BATCH, StatementMode.EXPLAIN
"""Read for every statement. A global is quicker to read than a member of an enum."""
_NO_KERNELS: Final[frozenset[str]] = frozenset()


@dataclass(slots=True)
class QueryEngine:
    """Compiles and runs MemQL over one storage engine."""

    storage: Engine
    clock: Clock = field(default_factory=SystemClock)
    random: Random = field(default_factory=SystemRandom)
    temporary_files: TemporaryFiles = SYSTEM_FILES
    """Provides spill files for statements that exceed their memory limit."""
    functions: FunctionRegistry = field(default_factory=FunctionRegistry)
    procedures: ProcedureRegistry = field(default_factory=ProcedureRegistry)
    costs: Costs = DEFAULT_COSTS
    import_directory: str = ""
    """The default for ``Options.import_directory``."""
    import_hosts: str = ""
    """The hosts that go with that default; see ``Caller.import_hosts``."""
    settings: dict[str, tuple[object, str]] = field(default_factory=dict)
    """What SHOW SETTINGS lists: values and descriptions by name. It holds no secret."""
    name: str = "memoradb"
    """The name of the database. A server with several sets it."""
    run_read: Callable[[Statement, Prepared, Mapping[str, Value], GraphView, Options], StatementResult] | None = None
    """Replaces ``run`` for auto-commit reads, so that a server can move long ones to other processes."""
    arrivals: Arrivals | None = field(default=None, init=False)
    """Set if the store syncs."""
    is_person: Callable[[str | None], bool] | None = field(default=None, init=False)
    """Set by a server. Tells whether it knows a ``Caller.person`` of some name, or with None of any."""
    before_guard: Callable[[], None] = lambda: None
    """Runs before a restricted caller takes a snapshot, for migrations that need the whole database."""
    preparation: Preparation = field(init=False)
    compiler: Compiler = field(init=False)
    running: Running = field(default_factory=Running, init=False)
    """The statement that the current thread is running; detects procedures that call back into the database."""
    activity: Activity = field(init=False)
    moments: Moments = field(init=False)

    def __post_init__(self) -> None:
        if self.storage.cipher is not None:
            self.temporary_files = EncryptedFiles(self.temporary_files)
        self.preparation = Preparation(self.functions, self.procedures, self.storage.spaces_cache, self.costs)
        self.compiler = Compiler(self.functions, self.procedures)
        self.storage.cache_listeners.append(self.preparation.forget)  # plans keep summaries of stored values
        self.activity = Activity(self.storage)
        self.moments = Moments(self.storage, self.clock)

    @property
    def data_directory(self) -> str | None:
        """The directory of the database's files, or None if it is in memory."""
        return self.storage.path

    def prepare(
        self,
        text: str,
        view: GraphView,
        disabled_rules: Collection[str] = (),
        past: bool = False,
        given: Mapping[str, Value] | None = None,
        may_draft: bool = False,
    ) -> Prepared:
        """Return the cached or newly compiled plan for ``text``; see ``Preparation.prepare``."""
        return self.preparation.prepare(text, view, disabled_rules, past, given, may_draft=may_draft)

    def forget_plans(self) -> None:
        """Drop all cached plans, as needed after registering a procedure or function."""
        self.preparation.forget()

    def metrics(self) -> dict[str, int | float]:
        """Return the counters of the plan cache and the compiler, for monitoring."""
        return self.preparation.metrics() | self.compiler.metrics()

    def compiled_form(self, text: str, given: Mapping[str, Value], view: GraphView) -> Mapping[str, Value]:
        """Describe whether and how the plan that a statement has on ``view`` is compiled."""
        prepared = self.preparation.prepare(text, view, given=given)
        return self.compiler.report(prepared.plan.for_view(view, None, {**given, **prepared.literals}))

    def transactions(self) -> Mapping[str, Active]:
        """Return the transactions that the calling statement may see, by id."""
        return self.activity.visible()

    def statement_text(self) -> str:
        """Return the text of the statement that the calling thread runs."""
        return "" if (statement := self.activity.current()) is None else statement.text

    def on_failure(self, undo: Callable[[], None]) -> None:
        """Call ``undo`` if the calling thread's statement fails, or before it runs again."""
        if (statement := self.activity.current()) is not None:
            statement.undos = (undo, *statement.undos)

    def open_once(self, url: str, open_anew: Callable[[], BufferedReader]) -> BufferedReader:
        """Open a file or download for the calling thread's statement. If that runs again, it gets the same source."""
        if (statement := self.activity.current()) is None:
            return open_anew()
        statement.restart = min(statement.restart, Restart.AFTER_CONFLICT)  # the binder cannot see a nested LOAD CSV
        if statement.own is None:
            return open_anew()
        if statement.sources is None:
            from .sources import KeptSources

            statement.sources = KeptSources(self.temporary_files)
        return statement.sources.open(url, statement.attempt, open_anew)

    def kept_for_restart(self, owner: object, make: Callable[[], T]) -> T:
        """Return the state that all attempts of the calling thread's statement, or of its current batch, share."""
        if (statement := self.activity.current()) is None:
            return make()
        if statement.kept is None:
            statement.kept = {}
        if owner not in statement.kept:
            statement.kept[owner] = make()
        return statement.kept[owner]

    def before_outside_call(self) -> None:
        """Announce that the calling thread's statement will wait for a service, and must not keep others waiting."""
        before_wait()
        if (statement := self.activity.current()) is not None:
            attempts.release_lock(self.storage, statement)

    def without_restart(self, function: Callable[..., object]) -> Callable[..., object]:
        """Wrap a function with an outside effect, so that a statement that has called it does not run again."""

        @wraps(function)
        def called_once(*arguments: object) -> object:
            if (statement := self.activity.current()) is not None:
                attempts.forbid_restart(statement)
            return function(*arguments)

        return called_once

    def ask_for_turn(self, number: int) -> None:
        """Let the calling thread's statement end with a wait in this queue, if it is the first of a transaction."""
        if (statement := self.activity.current()) is not None:
            statement.asked_turn = number

    def ask_for_savepoint(self, name: str, rolls_back: bool) -> None:
        """Let the calling thread's statement end by setting a savepoint of its transaction, or by returning to one."""
        statement = self.activity.current()
        if statement is None or statement.transaction is None:
            raise ArgumentError("A savepoint belongs to a transaction, and this statement is in none.")
        statement.afterwards = methodcaller("roll_back_to" if rolls_back else "set_savepoint", name)

    def begin(
        self,
        isolation: str = "serializable",
        timeout_ms: int | None = None,
        origin: Origin | None = None,
        spaces: Spaces | None = None,
    ) -> Transaction | NestedTransaction:
        """Begin an explicit transaction. Inside a procedure, it is nested in the calling statement."""
        if self.arrivals is not None and self.running.context is None:
            self.arrivals.wait(CatchUp.AT_FIRST, timeout_ms)
        caller = self.running.context
        if caller is None:
            if spaces is not None and spaces.is_partial:
                self.before_guard()
            return self.storage.begin(isolation=isolation, timeout_ms=timeout_ms, origin=origin, spaces=spaces)
        check_begin(isolation, timeout_ms)
        if isolation.endswith(STATEMENT_CHECKS):
            raise ConfigurationError("Inside a procedure, a transaction cannot have `check='statement'`.")
        nested.check_spaces(spaces, caller)
        return NestedTransaction(caller, timeout_ms, origin)

    @contextmanager
    def context_of(
        self, procedure: Procedure, options: Options, transaction: Transaction | None = None
    ) -> Iterator[Context]:
        """Give background work the context that ``procedure`` would have, in a transaction or on a snapshot."""
        view = transaction.view if transaction else self.storage.snapshot(options.caller.spaces)
        overlay = transaction.overlay if transaction else None
        with closing(self.context(view, {}, options, overlay)) as context:
            context.procedure, context.unchanging = procedure, overlay is None
            yield context

    # --- the life of a statement

    def execute(
        self,
        text: str,
        parameters: Mapping[str, Value] | None = None,
        *,
        transaction: Transaction | NestedTransaction | None = None,
        options: Options | None = None,
        caller: Context | None = None,
        plans: SharedPlans | None = None,
    ) -> StatementResult:
        """Run one statement to completion, in ``transaction`` or with auto-commit.

        A failed statement leaves its transaction open, and has no effect beyond the batches that it has committed. A
        statement issued by a procedure runs as part of the calling statement, ``caller``; see ``nested``. It
        takes its plan from ``plans``, if these are given.

        Raises:
            MemoraDBError: any error from ``core.errors``.
        """
        if type(text) is not str:
            text = statement_text(text)
        execution = Execution(text, options or PLAIN_OPTIONS, self.clock.monotonic_ns())
        options = execution.options
        if transaction is None:
            caller = caller or self.running.context
            if caller is None and options.caller.spaces is not None and options.caller.is_restricted:
                self.before_guard()
        elif isinstance(transaction, NestedTransaction):
            caller, execution.options = transaction.within(options)
            transaction = None
        elif transaction.spaces is not options.caller.spaces and not options.has_own_spaces:
            execution.options = _with_spaces_of(transaction, options)
        is_past = options.as_of is not None or is_timed(text)
        try:
            # From here on it can be cancelled, and has a deadline.
            if caller is not None:
                execution.options = nested.limited(execution.options, caller)
                _make_current(execution, execution.options.cancellation)
            elif is_past or transaction or options.cancellation or options.timeout_ms is not None:
                self._register(execution, transaction)
            if parameters:
                execution.given = parameters if options.is_subquery else normalise_parameters(parameters)

            # Each way chooses a view. All but a direct call prepare a plan for it, and end in ``run``.
            if is_past:
                if caller is None and transaction is None:  # an erasure also changes the past
                    self._catch_up(CatchUp.ALWAYS, execution)
                result = time_travel.run(self, execution, transaction)
            elif caller is not None:
                result = nested.run(self, execution, caller, plans)
            elif transaction is not None:
                result = self._in_transaction(execution, transaction)
            elif options.is_direct and (procedure := self._directly_called(execution)):
                result = self._call_directly(execution, procedure)
            else:
                result = self._auto_commit(execution)
            if execution.statement is not None:
                execution.statement.undos = ()
        except OutcomeUnknown:  # even if a lack of memory has caused it
            raise
        except MemoryError:
            raise out_of_memory() from None
        except Cancelled, DeadlineExceeded:
            _learn_from_time(execution, self.clock.monotonic_ns())
            raise
        finally:
            try:
                if execution.has_set_token:
                    CURRENT.set(execution.outer)
                if execution.statement is not None:
                    self.activity.end(execution.statement)
            finally:  # without a call, at whose start Ctrl-C could leave the statement listed for good
                if execution.statement is not None:
                    del self.activity.statements[execution.statement]
        return self._finished(execution, result)

    def _register(self, execution: Execution, transaction: Transaction | None) -> None:
        """List a statement as running. Its entry becomes its cancellation token, which combines all its limits."""
        options = execution.options
        statement = self.activity.begin(self.clock, execution.text, options, transaction, execution.started_ns)
        execution.statement = statement
        execution.options = structs.replace(options, cancellation=statement)
        _make_current(execution, statement)

    # --- prepare, and choose a view

    def plan(self, execution: Execution, view: GraphView, may_draft: bool = False) -> Prepared:
        """Prepare a statement for a view of the present graph."""
        text, rules = execution.text, execution.options.disabled_rules
        prepared = self.preparation.prepare(text, view, rules, False, execution.given, None, may_draft)
        execution.prepared = prepared
        execution.compiled_ns = execution.compiled_ns or self.clock.monotonic_ns()
        return prepared

    def _in_transaction(self, execution: Execution, transaction: Transaction) -> StatementResult:
        transaction.begin_statement()
        try:
            if transaction.guests is None and not execution.options.has_own_spaces:
                # Plan on the overlay, so that the planner's reads stay out of the transaction's read set.
                prepared = self.plan(execution, transaction.overlay)
                result = attempts.in_transaction(self, execution, prepared, transaction)
            else:
                result = attempts.as_guest(self, execution, transaction)
            if execution.statement is not None and execution.statement.afterwards is not None:
                execution.statement.afterwards(cast("ExplicitTransaction", transaction))
            return result
        finally:
            transaction.end_statement()

    def _auto_commit(self, execution: Execution) -> StatementResult:
        """Run a statement on the latest snapshot. A snapshot keeps files mapped, so long waits do without one."""
        spaces = execution.options.caller.spaces
        snapshot = self.storage.snapshot(spaces)
        # A guarded view does not show the work that hidden elements cause, so no budget could count it.
        prepared = self.plan(execution, snapshot, snapshot.spaces is None)
        if self.arrivals is not None:
            schema_version, snapshot = snapshot.schema_version, None
            self._catch_up(self._catch_up_of(prepared), execution)
            snapshot = self.storage.snapshot(spaces)
            if snapshot.schema_version != schema_version:
                prepared = self.plan(execution, snapshot)
            execution.compiled_ns = self.clock.monotonic_ns()
        if prepared.plan.tier.starts_unregistered:
            try:
                if prepared.plan.logical.read_only:  # it meets no other writer, and needs none of ``attempts``
                    given, options = execution.given, execution.options
                    return self.run(execution.text, prepared, given, snapshot, options, None, None, _COMPILED)
                execution.engines = _COMPILED
                return attempts.auto_commit(self, execution, prepared, snapshot)
            except GiveUp:
                execution.engines = Engines.BATCH
        if execution.statement is None:
            self._register(execution, None)
        logical = prepared.plan.logical
        if logical.is_batched and attempts.needs_lock(logical, execution.options):
            from .batched import BatchedRun

            schema_version, snapshot = snapshot.schema_version, None  # it would also retain the undo of every batch
            return BatchedRun(self, execution, prepared, schema_version).result()
        if mappings.BLOCK_FILES and self._only_awaits_purge(prepared):
            snapshot = self.storage.store.without_graph().snapshot().guarded(spaces)
        return attempts.auto_commit(self, execution, prepared, snapshot)

    def _directly_called(self, execution: Execution) -> Procedure | None:
        if self.run_read is not None:  # only a plan can move to another process
            return None
        return self.procedures.directly_called(execution.text, execution.given)

    def _call_directly(self, execution: Execution, procedure: Procedure) -> StatementResult:
        """Call a reading procedure on the latest snapshot, as the only operator of its plan would."""
        self._catch_up(procedure.catch_up, execution)
        if execution.statement is None:
            self._register(execution, None)
        execution.compiled_ns = execution.started_ns
        options = execution.options
        context = self.context(self.storage.snapshot(options.caller.spaces), execution.given, options)
        context.unchanging = True
        try:
            return accounted(context, driver.direct_result, execution.text, procedure, context)
        finally:
            context.close()

    def _catch_up_of(self, prepared: Prepared) -> CatchUp:
        called = map(self.procedures.lookup, prepared.plan.logical.procedures)
        return max((procedure.catch_up for procedure in called if procedure), default=CatchUp.AT_FIRST)

    def _catch_up(self, catch_up: CatchUp, execution: Execution) -> None:
        if self.arrivals is not None:
            options = (execution.statement or execution).options  # as the caller gave them
            left_ms = options.cancellation.left_ms if options.cancellation else None
            self.arrivals.wait(catch_up, options.timeout_ms or left_ms)

    def _only_awaits_purge(self, prepared: Prepared) -> bool:
        name = prepared.plan.logical.sole_call
        procedure = None if name is None else self.procedures.lookup(name)
        return procedure is not None and procedure.awaits_purge

    # --- run

    def run(
        self,
        text: str,
        prepared: Prepared,
        given: Mapping[str, Value],
        view: GraphView,
        options: Options,
        overlay: GraphWriter | None = None,
        caller: Context | None = None,
        engines: Engines = Engines.BOTH,
    ) -> StatementResult:
        """Run a prepared plan on ``view``. In a transaction, ``overlay`` holds the uncommitted changes behind it."""
        if prepared.plan.deep and not prepared.has_stack_room:
            with STACK_ROOM:
                prepared = structs.replace(prepared, has_stack_room=True)
                return self.run(text, prepared, given, view, options, overlay, caller, engines)
        parameters = {**given, **prepared.literals} if prepared.literals else given
        physical = prepared.plan
        if physical.facts or physical.assumptions:
            physical = physical.for_view(view, overlay, parameters)
        if overlay is not None and physical.logical.may_write and not options.read_only:
            physical = physical.for_writer(overlay)
        logical = physical.logical
        if logical.mode is _EXPLAIN:
            return driver.explained(self, text, prepared, physical, overlay or view)
        if not logical.read_only:
            authorize(options.caller, Action.WRITE, options.read_only)
            # A procedure may create the indexes that it needs itself.
            if logical.statement_type == "s" and (caller is None or options.is_subquery):
                authorize(options.caller, Action.CHANGE_SCHEMA)
        if logical.reads_files:
            authorize(options.caller, Action.READ_FILES)
        if not logical.parameters <= parameters.keys():
            check_given(text, logical.parameters, given, prepared.literals)
        compared, is_model = logical.text_comparisons if caller is None else None, options.caller.is_model
        if engines is not _BATCH and (function := self.compiler.function_for(physical, options, engines)):
            run = Run(self, view, parameters, options, overlay, caller, logical.read_only)
            if (outcome := self.compiler.run(physical, function, run, engines is not _COMPILED)) is not None:
                columns, count, counters = outcome
                notifications = prepared.current(overlay or view) if prepared.notifications else ()
                summary = Summary(text, logical.statement_type, counters, None, None, notifications)
                result = StatementResult(logical.columns, columns, count, summary)
                result.is_small = True
                result.view = view if options.keeps_view else None
                if compared is not None and (not count or compared.aggregates or is_model):  # a hit saves the call
                    compared.check(result, view, parameters, is_model, self.clock, self.procedures.disclosure)
                return result
        if engines is Engines.COMPILED:
            raise GiveUp
        if options.sink is not None and (caller is not None or logical.calls):  # nested statements keep their rows
            options = structs.replace(options, sink=None)
        is_measured = (prepared.plan.runs.watched and logical.read_only) or logical.mode is StatementMode.PROFILE
        profile = Profile(time.perf_counter_ns) if is_measured else None
        context = self.context(view, parameters, options, overlay, profile, caller)
        context.unchanging = logical.read_only
        if physical.parameter_columns or physical.parameters_of_writes:
            physical.adapt_to_parameters(context, options.is_subquery)
        try:
            result = accounted(context, driver.result_of, self, text, prepared, physical, context)
            result.view = view if options.keeps_view else None
            if compared is not None:
                compared.check(result, view, parameters, is_model, self.clock, self.procedures.disclosure)
            if context.own is not None:
                result.summary.counters = attempts.commit(context.own, result, options).counters
            return result
        except MemoraDBError as error:
            if context.own is not None and depends_on_data(error):
                context.own.fail()
            raise
        finally:
            context.close()

    def context(
        self,
        view: GraphView,
        parameters: Mapping[str, Value],
        options: Options,
        overlay: GraphWriter | None = None,
        profile: Profile | None = None,
        caller: Context | None = None,
    ) -> Context:
        """Build the context in which operators run."""
        share_freed_memory()
        return Context(
            view,
            parameters,
            self.clock,
            self.clock.now_ns(),
            self.random,
            self.functions,
            self.procedures,
            self.storage,
            _position(overlay or view),
            options.batch_rows,
            options.cancellation,
            options.memory_bytes_max,
            profile,
            options.kernels,
            kernels_off=_kernels_off(options.disabled_rules) if options.disabled_rules else _NO_KERNELS,
            temporary_files=self.temporary_files,
            disk_bytes_max=options.disk_bytes_max,
            working_memory=self.storage.memory.working,
            statement_memory=self.storage.memory.statement,
            engine=self,
            options=options,
            overlay=overlay,
            notifications={} if caller is None else caller.notifications,
            is_nested=caller is not None,
            _held_bytes=0 if caller is None else caller.held_bytes,
        )

    # --- finish

    def _finished(self, execution: Execution, result: StatementResult) -> StatementResult:
        now_ns, summary = self.clock.monotonic_ns(), result.summary
        summary.compile_ns = execution.compiled_ns - execution.started_ns
        summary.time_ns = now_ns - execution.started_ns
        if execution.prepared is not None:
            result.plan = execution.prepared.plan.logical
            if summary.time_ns > SLOW_NS and not result.is_small:
                _learn_from_time(execution, now_ns)
        return result


def _make_current(execution: Execution, token: Cancellation | None) -> None:
    """Give the thread a statement's token. The previous one is noted first, since Ctrl-C can follow any call."""
    execution.outer = CURRENT.get()
    execution.has_set_token = True
    CURRENT.set(token)


def _learn_from_time(execution: Execution, now_ns: int) -> None:
    """Tell the optimizer how long a plan ran, so that it may try another."""
    prepared = execution.prepared
    if prepared is not None and not prepared.plan.tier.is_point:  # it has no other plan
        parameters = {**execution.given, **prepared.literals}
        feedback.took(prepared.choice, prepared.plan, parameters, now_ns - execution.compiled_ns)


def _with_spaces_of(transaction: Transaction, options: Options) -> Options:
    """Return the options with the spaces that a transaction began with, which its caller must still have."""
    own, allowed = transaction.spaces or Spaces(), options.caller.spaces or Spaces()
    if (
        own.read - allowed.read != NONE
        or own.write - allowed.write != NONE
        or allowed.hides_withheld > own.hides_withheld
    ):
        raise TransactionLost("The caller's spaces have changed since its transaction began.", hint="Run it again.")
    return structs.replace(options, caller=structs.replace(options.caller, spaces=transaction.spaces))


def _kernels_off(disabled: Collection[str]) -> frozenset[str]:
    """Extract the kernel names from ``Options.disabled_rules``."""
    return frozenset(name.removeprefix(KERNEL) for name in disabled if name.startswith(KERNEL))


def _position(view: GraphView) -> int:
    """Return the log position of the committed state behind ``view``."""
    return view.base.position if isinstance(view, Overlay) else view.position  # pyright: ignore[reportAttributeAccessIssue]
