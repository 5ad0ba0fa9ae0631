"""Compile a plan once it is hot, run its function, and undo a run that gives up.

Only statements that may run again at any time, and that have no memory limit of their own, are compiled. A lookup by
key with at most one hop, and a CREATE of constant nodes, are compiled at their first run.

A function gives up on any error, before a notification, and at the end of its budget. New elements may then skip the
ids that it had taken. What follows depends on the cause:

- If the statement fails in batches too, nothing follows, so one client's errors do not slow down the others.
- A function that gives up more often than it finishes is paused for 8 to 128 runs.
- After a bug, the plan stays in batches. The logger ``memoradb.memql.compiled`` gets one error, with the exception's
  class and code locations, but no statement or value. In pytest's process, that fails the current test.

The budget does not bound a regular expression or the deletion of a node. A function with such work runs with a
cancellation token and memory accounting. Others are *brief*: without a time limit, or on a server's event loop, they
are not listed by SHOW TRANSACTIONS, and keep the writer lock until they end.
"""

from __future__ import annotations

from collections.abc import Mapping
from traceback import walk_tb
from typing import TYPE_CHECKING, Final

from memoradb.core.errors import Cancelled, DeadlineExceeded, MemoraDBError, SnapshotTooOld
from memoradb.core.values import Value
from memoradb.storage.view import Counters

from ..exec.runtime.accounting import accounted
from ..exec.runtime.context import writer_of
from ..syntax.ast import StatementMode
from .support import Run
from .tier import CREDIT_MAX, FIRST_PAUSE, Engines, GiveUp, report_bug

if TYPE_CHECKING:
    from ..functions.registry import FunctionRegistry
    from ..optimize.planner import PhysicalPlan
    from ..options import Options
    from ..procedures.registry import ProcedureRegistry
    from .source import Function

HOT_RUNS: Final = 20
"""The runs of a plan before it is compiled, which takes as long as ten to twenty of them."""

_EXPECTED: Final = (GiveUp, MemoraDBError, MemoryError, RecursionError, OSError)
"""The exceptions that a statement, its data or the machine can cause. Any other is a bug."""

_EXECUTE: Final = StatementMode.EXECUTE


class Compiler:
    """The compiler of one database, and its counters. ``hot_runs`` of 0 means "compile at once", for tests."""

    def __init__(self, functions: FunctionRegistry, procedures: ProcedureRegistry) -> None:
        self._functions, self._procedures = functions, procedures
        self.hot_runs = HOT_RUNS
        self.plans = self.runs = self.give_ups = 0

    def metrics(self) -> dict[str, int | float]:
        """Return the counters, for monitoring."""
        return {"plans_compiled": self.plans, "compiled_runs": self.runs, "compiled_runs_given_up": self.give_ups}

    def function_for(self, plan: PhysicalPlan, options: Options, engines: Engines) -> Function | None:
        """Return the function that a run should try, if any."""
        # The function has the order of rows that the usual batches give, and keeps no exact account of its memory.
        if options.batch_rows is not None or options.kernels != "auto" or options.memory_bytes_max is not None:
            return None
        if plan.logical.mode is not _EXECUTE:
            return None
        if (pause := plan.tier.pause) > 0:
            plan.tier.pause = pause - 1
            return None
        function = plan.tier.function or self._compiled_if_hot(plan)
        return function if function is None or function.is_brief or engines is Engines.BOTH else None

    def _compiled_if_hot(self, plan: PhysicalPlan) -> Function | None:
        tier = plan.tier
        if tier.refusal:
            return None
        if not tier.is_point and tier.runs < self.hot_runs:
            tier.runs += 1
        elif isinstance(found := self.translate(plan), str):
            tier.refusal = found
        else:
            tier.function = found
            self.plans += 1
        return tier.function

    def translate(self, plan: PhysicalPlan) -> Function | str:
        """Return the function for a plan, or the reason why there is none."""
        from .source import Unsupported  # a process that runs only long statements never loads the pieces
        from .statement import compile_plan

        if plan.deep:
            return "it is nested too deeply"
        try:
            return compile_plan(plan.root, self._functions, self._procedures)
        except Unsupported as refusal:
            return str(refusal)
        except RecursionError:
            return "it is nested too deeply"
        except Cancelled, DeadlineExceeded:
            raise
        except _EXPECTED as error:
            return f"compiling it was stopped by {type(error).__name__}"
        except Exception as error:  # a statement must not begin to fail because it has become hot
            return report_bug(type(error).__name__, _trace(error))

    def run(
        self, plan: PhysicalPlan, function: Function, run: Run, must_undo: bool
    ) -> tuple[list[list[Value]], int, Counters] | None:
        """Return the columns, their length and the update counters; or None if the function gives up.

        Without ``must_undo`` the caller then drops the whole transaction, which saves a savepoint.
        """
        if run.options.cancellation is not None:
            run.options.cancellation.check()
        tier, writer = plan.tier, None if run.is_read_only else writer_of(run.view)
        tier.runs += 1
        before = None if writer is None else writer.statement_counters()
        savepoint = writer.savepoint() if writer is not None and must_undo else None
        try:
            if function.needs_ledger:
                columns, count = accounted(run.context(), function.call, run.view, run.parameters, run)
            else:
                columns, count = function.call(run.view, run.parameters, run)
            if not function.is_brief and run.options.cancellation is not None:
                run.options.cancellation.check()  # the last chance to cancel: a commit cannot be interrupted
            if run.made_context is not None and run.made_context.notifications:
                raise GiveUp
            if writer is not None:
                writer.check_deletes()
        except Cancelled, DeadlineExceeded, SnapshotTooOld:
            raise
        except Exception as error:  # whatever it was, the batch engine decides whether and how the statement fails
            if writer is not None and must_undo:
                writer.rollback_to(savepoint)
            tier.gave_up(type(error).__name__, "" if isinstance(error, _EXPECTED) else _trace(error))
            self.give_ups += 1
            return None
        finally:
            if run.made_context is not None:
                run.made_context.close()
        self.runs += 1
        if tier.credit < CREDIT_MAX:
            tier.credit += 1
        else:
            tier.next_pause = FIRST_PAUSE
        return columns, count, Counters() if writer is None else writer.statement_counters(before)

    def report(self, plan: PhysicalPlan) -> Mapping[str, Value]:
        """Describe the compiled form of a plan, without counting a run."""
        tier = plan.tier
        found = tier.function or tier.refusal or self.translate(plan)
        counts = {"runs": tier.runs, "giveUps": tier.give_ups}
        if isinstance(found, str):
            return {"compiled": False, "reason": found, "source": None, **counts}
        reason = None if tier.function else "it has not run often enough"
        if tier.pause:
            reason = "it gave up too often"
        names = {name: value for name, value in found.constants.items() if isinstance(value, str | tuple)}
        legend = "".join(f"# {name} = {value!r}\n" for name, value in names.items())
        return {"compiled": reason is None, "reason": reason, "source": legend + found.source, **counts}


def _trace(error: Exception) -> str:
    """Return the code locations of an exception. Its message is left out, since that can quote the user's values."""
    places = walk_tb(error.__traceback__)
    return "\n".join(f"  {frame.f_code.co_filename}:{line} in {frame.f_code.co_name}" for frame, line in places)
