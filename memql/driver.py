"""Pull a plan's operators to their end, and build the statement's result with its summary.

In Python, a statement finishes before any row is returned, so the whole result counts against its memory limit.

An embedded read of the memory outside a transaction is a *direct call* (``Options.is_direct``). It is admitted, listed,
limited and cancelled like its CALL statement, but needs no plan, and returns its typed result instead of rows. That
result is copied, unless the operation declares ``is_fresh``.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING

from memoradb.core.concurrency.cancellation import uninterrupted
from memoradb.core.errors import MemQLError
from memoradb.core.ram.garbage import GradualList
from memoradb.storage.view import Counters, GraphView

from .batch_size import output_rows
from .depth import too_complex
from .exec.runtime.context import Context, batch_bytes
from .exec.runtime.materialise import Meter, shown
from .exec.runtime.operator import Frame
from .exec.runtime.profile import Profile
from .exec.runtime.traversal import unweighted
from .optimize import drafts, feedback
from .optimize.planner import PhysicalPlan
from .options import PLAIN_OPTIONS
from .plan.restart import Restart
from .preparation import Prepared
from .result import Shown, StatementResult, Summary
from .syntax.ast import StatementMode
from .syntax.fingerprint import in_text

if TYPE_CHECKING:
    from .procedures.registry import Procedure
    from .session import QueryEngine


def result_of(
    engine: QueryEngine, text: str, prepared: Prepared, physical: PhysicalPlan, context: Context
) -> StatementResult:
    """Run the operator tree to completion, and build the result with its summary."""
    logical, profile = physical.logical, context.profile
    writer = None if logical.read_only or context.commit is not None else context.writer
    before = Counters() if writer is None else writer.statement_counters()
    context.step_sizes = physical.runs.step_sizes
    has_answer = False
    try:
        long_values = engine.storage.maintenance.long_values()
        if long_values:
            context.output_rows = output_rows(physical, long_values)
        pieces, count = _drain(physical, context, logical.columns, long_values)
        if writer is not None:
            writer.check_deletes()
            context.check()  # the last chance to cancel: a commit cannot be interrupted
        has_answer = True
    except MemQLError as error:
        if prepared.fingerprinted and error.span is not None and error.position is None:
            error.span = in_text(prepared.plain_text or text, error.span)
        raise error.located(text) from None
    except RecursionError:
        raise too_complex() from None
    finally:
        if physical.tier.awaits_batches:
            physical.tier.settle(has_answer)
        view = context.overlay or context.view  # only now, since a procedure that commits replaces it
        if profile is not None and prepared.plan.runs.watched:
            with uninterrupted():  # a cancelled run is worth learning from too
                if feedback.ran(prepared.choice, prepared.plan, context.parameters, physical.root, profile):
                    engine.preparation.corrected += 1
    counters = before if writer is None else writer.statement_counters(before)
    summary = Summary(text, logical.statement_type, counters, notifications=prepared.current(view))
    if context.notifications:
        said = {note.description for note in summary.notifications}  # the binder's also have a position
        new = [remark.notification() for remark in context.notifications.values() if remark.description not in said]
        summary.notifications = [*summary.notifications, *new]
    if profile is not None and logical.mode is StatementMode.PROFILE:
        _describe(engine, summary, physical, profile, view, prepared.follows_draft)
    result = StatementResult(logical.columns, [], count, summary, pieces)
    result.is_small = context.rows_passed < feedback.ROWS_MIN
    return result


def direct_result(text: str, procedure: Procedure, context: Context) -> StatementResult:
    """Call a procedure with the statement's parameters. The result has what it returned, and no rows."""
    context.check()
    try:
        typed = procedure.call_directly(list(context.parameters.values()), context)
    except RecursionError:
        raise too_complex() from None
    context.check()
    summary = Summary(text, "r", Counters())
    if context.notifications:
        summary.notifications = [remark.notification() for remark in context.notifications.values()]
    result = StatementResult((), [], 0, summary)
    result.typed = typed
    return result


def _drain(
    physical: PhysicalPlan, context: Context, columns: tuple[str, ...], long_values: Mapping[str, int]
) -> tuple[list[list[Shown]], int]:
    options, logical = context.options or PLAIN_OPTIONS, physical.logical
    if physical.draft is None:
        weighted = context.batches(physical.root, Frame.top())
    else:
        weighted = drafts.run(physical.draft, physical.root, physical.costs, context, long_values)
    batches = unweighted(weighted, context)
    # A write or a procedure may hold a lock, which must not wait for a client.
    if options.sink is not None and columns and logical.read_only and logical.restart is Restart.ANY_TIME:
        from .streamed import stream  # only servers need it

        return stream(batches, context, columns, options.sink, sum(long_values.values()))
    pieces: list[list[Shown]] = []
    count = 0
    meter = Meter(context.hold)
    keeps_references = options.is_subquery
    for batch in batches:
        count += batch.length
        context.hold(batch_bytes(batch))  # the buffered result counts towards the memory limit
        # The root yields its columns in result order, so their names are not needed.
        if columns:
            if len(pieces) == 1:  # a single piece does not need the finalizer
                pieces = GradualList(pieces)
            found = batch.columns.values()
            pieces.append([c.values() if keeps_references else shown(c, context.view, meter) for c in found])
    return pieces, count


def explained(
    engine: QueryEngine, text: str, prepared: Prepared, physical: PhysicalPlan, view: GraphView
) -> StatementResult:
    """Return the result of EXPLAIN, which has a plan and no rows."""
    summary = Summary(text, physical.logical.statement_type, Counters(), notifications=prepared.current(view))
    _describe(engine, summary, physical, None, view)
    return StatementResult((), [], 0, summary)


def _describe(
    engine: QueryEngine,
    summary: Summary,
    physical: PhysicalPlan,
    profile: Profile | None,
    view: GraphView,
    follows_draft: bool = False,
) -> None:
    # Imported lazily: only EXPLAIN and PROFILE need these modules.
    from .explain.report import report
    from .explain.text import text_of
    from .explain.tree import tree_of

    said = report(physical, profile, lambda name: engine.procedures.stages(name, view), follows_draft)
    summary.plan = text_of(said)
    summary.plan_tree = tree_of(said)
