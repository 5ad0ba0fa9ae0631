"""Run the statements that a procedure issues as part of the statement that called it.

They arrive through the procedure's context, or through the database object on the procedure's thread. The procedure's
mode determines their behaviour:

===========  =====================================  =====================================================
mode         caller is in a transaction             caller is a standalone read
===========  =====================================  =====================================================
``READ``     read the caller's view                 read the caller's view
``WRITE``    write in the caller's transaction      cannot occur: the call makes the caller a writer
``DEFAULT``  write in the caller's transaction      read the latest state; the first write starts a
                                                    transaction that ends with the calling statement
===========  =====================================  =====================================================

If the caller is restricted to reading, so are all nested statements.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from msgspec import structs

from memoradb.core.caller import Action, authorize
from memoradb.core.concurrency import sections
from memoradb.core.concurrency.cancellation import Cancellation
from memoradb.core.errors import ArgumentError, MemQLError, TransactionClosed
from memoradb.core.origin import Origin
from memoradb.core.spaces import Spaces

from . import attempts
from .exec.runtime.context import Context
from .execution import Execution
from .options import PLAIN_OPTIONS, Options
from .plan.restart import Restart
from .procedures.registry import UNDECLARED, Procedure
from .result import StatementResult
from .syntax.ast import StatementMode

if TYPE_CHECKING:
    from memoradb.storage.view import GraphView

    from .preparation import Prepared
    from .session import QueryEngine
    from .shared_plans import SharedPlans


def limited(options: Options, caller: Context) -> Options:
    """Return the options for a nested statement, restricted by the caller's access mode and deadline."""
    outer, procedure = caller.options, caller.procedure
    assert outer is not None and procedure is not None
    if options.caller.spaces is not None:
        check_spaces(options.caller.spaces, caller)
    read_only = outer.read_only or options.read_only or outer.as_of is not None or procedure.mode == "READ"
    cancellation, own = caller.cancellation, options.cancellation
    if options.timeout_ms is not None and own is None:
        own = Cancellation(caller.clock, caller.clock.monotonic_ns() + options.timeout_ms * 1_000_000)
    if own is not None:
        cancellation = own if cancellation is None else Cancellation(caller.clock, others=(own, cancellation))
    if (outer.read_only, outer.is_subquery) == (read_only, options.is_subquery) and outer.cancellation is cancellation:
        if outer.as_of is options.as_of is outer.origin is options.origin is None:  # the common case
            return outer
    return structs.replace(
        outer,
        read_only=read_only,
        cancellation=cancellation,
        timeout_ms=None,
        as_of=options.as_of,
        origin=options.origin,
        answer=None,
        is_subquery=options.is_subquery,
    )


def check_spaces(spaces: Spaces | None, caller: Context) -> None:
    """Reject a restricted database inside a procedure, whose statements share the view of the calling one."""
    if spaces is not None and spaces != caller.view.spaces:
        raise ArgumentError("A procedure cannot choose other spaces than the statement that called it.")


def check_import(engine: QueryEngine, caller: Context) -> None:
    """Reject a bulk import started by a procedure in a read-only or restricted context."""
    assert caller.procedure is not None and caller.options is not None
    authorize(caller.options.caller, Action.READ_FILES)
    if limited(PLAIN_OPTIONS, caller).read_only:
        raise _refused(caller.procedure, "import")
    if (statement := engine.activity.current()) is not None:
        attempts.forbid_restart(statement)


def _refused(procedure: Procedure, what: str) -> MemQLError:
    who = f"`{procedure.name}`" if procedure.mode == "READ" else "The statement that called its procedure"
    return MemQLError(
        f"{who} may only read, and this {what} writes.",
        code="Neo.ClientError.Statement.AccessMode",
        gqlstatus="25G02",
    )


def run(engine: QueryEngine, execution: Execution, caller: Context, plans: SharedPlans | None) -> StatementResult:
    """Run a nested statement whose options are ``limited``."""
    text, given, options = execution.text, execution.given, execution.options
    procedure = caller.procedure
    assert procedure is not None
    view, overlay = caller.view, caller.overlay
    if caller.own is not None:
        view, overlay = caller.own.view, caller.own.overlay
    elif overlay is None and procedure.mode == UNDECLARED:
        view = engine.storage.snapshot(view.spaces)
    past = view is caller.view and caller.is_past
    turn = None if overlay is None else engine.storage.position

    def prepare(on: GraphView) -> Prepared:
        if plans is None or options.disabled_rules:
            return engine.preparation.prepare(text, on, options.disabled_rules, past, given, turn)
        return plans.prepare(text, on, past)

    prepared = prepare(overlay or view)
    execution.compiled_ns = engine.clock.monotonic_ns()
    logical = prepared.plan.logical
    if logical.mode is StatementMode.EXPLAIN or not logical.writes(options.read_only):
        return engine.run(text, prepared, given, view, options, overlay, caller)
    if options.read_only:
        raise _refused(procedure, "statement")
    if overlay is None:
        assert caller.options is not None
        with sections.CRITICAL:  # until the caller knows of the lock that it must release
            if (statement := engine.activity.current()) is None:
                caller.own = engine.storage.begin(exclusive=True, origin=caller.options.origin, spaces=view.spaces)
            else:
                statement.restart = min(statement.restart, Restart.AFTER_CONFLICT)
                caller.own = attempts.begin(engine.storage, statement, caller.options.origin)
        view, overlay = caller.own.view, caller.own.overlay
        prepared = prepare(overlay)
    with overlay.nested():
        if options.origin is not None:
            overlay.put_origin(options.origin)
        return engine.run(text, prepared, given, view, options, overlay, caller)


class NestedTransaction:
    """An explicit transaction opened by a procedure, implemented as a savepoint in the calling statement.

    It ends with the procedure at the latest. Its interface mirrors that of the storage ``Transaction``.
    """

    def __init__(self, caller: Context, timeout_ms: int | None, origin: Origin | None) -> None:
        self._caller = caller
        self._overlay = caller.overlay if caller.own is None else caller.own.overlay
        self._mark = None if self._overlay is None else self._overlay.savepoint()
        """The savepoint to roll back to, or None if the caller had no transaction yet."""
        self._is_ended = False
        self._cancellation: Cancellation | None = None
        if timeout_ms is not None:
            self._cancellation = Cancellation(caller.clock, caller.clock.monotonic_ns() + timeout_ms * 1_000_000)
        self._origin: Origin | None = None
        if origin is not None:
            self.origin = origin

    @property
    def is_open(self) -> bool:
        """Whether the transaction still accepts statements."""
        return not self._is_ended and self._caller.procedure is not None

    @property
    def is_ended(self) -> bool:
        """Whether the transaction was committed or rolled back."""
        return self._is_ended

    def check_open(self) -> None:
        """Raise TransactionClosed unless the transaction is open."""
        if not self.is_open:
            raise TransactionClosed("The transaction was committed or rolled back before, or its procedure has ended.")

    def within(self, options: Options) -> tuple[Context, Options]:
        """Return the caller's context, and ``options`` with this transaction's deadline applied."""
        self.check_open()
        if self._cancellation is not None:
            self._cancellation.check()
            options = structs.replace(options, cancellation=self._cancellation)
        return self._caller, options

    @property
    def origin(self) -> Origin | None:
        """The principal, tool and reason recorded for this transaction."""
        return self._origin

    @origin.setter
    def origin(self, origin: Origin | None) -> None:
        self._origin = origin
        if origin is not None:
            self._caller.put_origin(origin)

    def commit(self) -> None:
        """End the transaction and keep its changes; they commit with the calling statement."""
        self.check_open()
        if self._cancellation is not None:
            self._cancellation.check()
        self._is_ended = True

    def rollback(self) -> None:
        """Undo the changes made since the transaction began; do nothing if it has already ended."""
        if not self.is_open:
            return
        self._is_ended = True
        caller = self._caller
        if self._overlay is not None:
            self._overlay.rollback_to(self._mark)
        elif caller.own is not None:
            caller.own.rollback()
            caller.own = None
