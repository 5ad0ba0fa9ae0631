"""An attempt of ``speculation`` for an inner plan whose only conflicts are those of its SET items.

The plan first matches and creates for all rows, and only logs its SET items. They run afterwards, in row order
(``writes.deferred``). That is valid unless an item changes a property that the plan has used, or two MERGE clauses
spell one key differently.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Iterator
from functools import partial

import numpy as np
from msgspec import Struct

from memoradb.core.columnar.batch import Batch, concat_batches
from memoradb.core.columnar.columns import BoolArray, IntArray
from memoradb.core.numeric.array_sets import is_in
from memoradb.core.values import Value

from ...kernels.compile import Evaluator
from ..rows.union import Union
from ..runtime.context import Context, batch_bytes
from ..runtime.disjoint_rows import columns_with_elements, occurrences
from ..runtime.operator import Operator
from ..runtime.write_log import WriteLog
from ..subqueries.apply import Apply, Foreach
from ..subqueries.independence import OrderMatters, RunRows
from .deferred import DeferredUpdate, PendingRows, Shape, apply_in_order, element_codes, padded_columns
from .merge import Merge
from .merge_keys import has_one_spelling
from .update import Update


class Step(Struct, frozen=True):
    """A clause that is logged. All rows of a SET count as matches."""

    on_create: tuple[DeferredUpdate, ...] = ()
    on_match: tuple[DeferredUpdate, ...] = ()
    subjects: tuple[str, ...] = ()
    """The operands of the updates can be evaluated early if these columns hold no graph elements."""
    merged: str | None = None
    """The last variable of a MERGE."""
    keys: tuple[tuple[Hashable, Evaluator], ...] = ()
    """The values of a MERGE whose pattern another one repeats, each with an identifier of pattern and property."""
    labels: tuple[Evaluator, ...] = ()
    """The computed labels of such a MERGE. Each row must have one, or another MERGE could match a subset."""
    nested: tuple[Step | None, ...] = ()
    """The steps of the body of a FOREACH or CALL."""


class _Logged(Struct, frozen=True):
    step: Step
    batch: Batch
    """Its ``row`` is the outer row."""
    ranks: IntArray
    """The position of each row among those of all steps, in row-by-row execution."""


class LoggedUpdates(Struct, frozen=True, eq=False):
    """What to log, validate and apply for one inner plan."""

    steps: tuple[Step | None, ...]
    """An entry for each SET, MERGE, FOREACH and updating CALL, in order. None lets it run as usual."""
    groups: tuple[frozenset[Shape], ...] = ()
    """Shapes of different groups do not conflict."""

    def attempt(self, inner: Operator, rows: Batch, run_rows: RunRows, context: Context) -> list[Batch]:
        """Return the output of ``run_rows``, which runs ``inner`` once; raise OrderMatters if that was invalid."""
        with context.held() as memory:
            opened = list(_opened(inner, self.steps, None, partial(WriteLog, memory, tuple(rows.columns))))
            logs = {(WriteLog, clause): log for clause, _, log in opened}
            context.memo.update(logs)
            try:
                output = list(run_rows(rows))
            finally:
                for key in logs:
                    del context.memo[key]
            logged = _ranked({log: step for _, step, log in opened if log.batches})
            _check_keys(logged, context)
            pending: list[PendingRows] = []
            for part in _validated(logged, _creators(logged, logs.values()), context):
                memory.add(batch_bytes(part.operands, context.parameter_columns))
                pending.append(part)
            for group in self.groups:
                if parts := [part for part in pending if part.shape in group]:
                    apply_in_order(parts, context)
        return output


def _opened(
    plan: Operator,
    steps: tuple[Step | None, ...],
    parent: WriteLog | None,
    new_log: Callable[[WriteLog | None], WriteLog],
) -> Iterator[tuple[Operator, Step, WriteLog]]:
    """Yield each step, also a nested one, with its operator and an empty log."""
    for clause, step in zip(_clauses(plan), steps, strict=True):
        if step is not None:
            yield clause, step, (log := new_log(parent))
            if isinstance(clause, (Apply, Foreach)):
                yield from _opened(clause.inner, step.nested, log, new_log)


def _clauses(plan: Operator) -> list[Operator]:
    """Return the operators that have an entry in ``LoggedUpdates.steps``."""
    found: list[Operator] = []
    waiting = [plan]
    while waiting:
        operator = waiting.pop()
        if isinstance(operator, (Update, Merge, Foreach)) or (isinstance(operator, Apply) and operator.updating):
            found.append(operator)
        waiting += operator.inputs if isinstance(operator, Union) else operator.children[:1]
    return found[::-1]


def _ranked(steps: dict[WriteLog, Step]) -> list[_Logged]:
    """Rank the logged rows by their path: the outer row, the row of each enclosing clause, and their own number."""
    if not steps:
        return []
    batches = {log: concat_batches(log.batches) for log in steps}
    paths: dict[WriteLog, list[IntArray]] = {}
    count = 0
    for log, batch in batches.items():
        rows = batch.rows()
        above = [rows] if log.parent is None else [level.take(rows) for level in paths[log.parent]]
        paths[log] = [*above, np.arange(count, count + batch.length)]
        count += batch.length
    ranks = np.empty(count, np.int64)
    ranks[np.lexsort(padded_columns(list(paths.values()))[::-1])] = np.arange(count)
    return [
        _Logged(steps[log], Batch(batches[log].columns, log.length, path[0]), ranks.take(path[-1]))
        for log, path in paths.items()
    ]


def _check_keys(logged: list[_Logged], context: Context) -> None:
    """Check that a new element has the same labels and values whichever MERGE creates it."""
    values: defaultdict[Hashable, list[Value]] = defaultdict(list)
    for entry in logged:
        for evaluate in entry.step.labels:
            if set(map(len, evaluate(entry.batch, context).values())) != {1}:
                raise OrderMatters
        for key, evaluate in entry.step.keys:
            values[key] += evaluate(entry.batch, context).values()
    if not all(map(has_one_spelling, values.values())):
        raise OrderMatters


def _creators(logged: list[_Logged], logs: Iterable[WriteLog]) -> BoolArray:
    """Return by rank whether a row is the first to merge a new element, whichever MERGE has created it."""
    codes = np.full(sum(entry.batch.length for entry in logged), -1, np.int64)
    created = [element_codes(column) for log in logs for column in log.created]
    if not created:
        return np.zeros(len(codes), np.bool_)
    for entry in logged:
        if entry.step.merged is not None:
            codes[entry.ranks] = element_codes(entry.batch.columns[entry.step.merged])
    return is_in(codes, np.concatenate(created)) & (occurrences(codes) == 0)


def _validated(logged: list[_Logged], creators: BoolArray, context: Context) -> Iterator[PendingRows]:
    """Evaluate the operands of all updates, and finally raise if any would change a guarded property."""
    violations: list[IntArray] = []
    for entry in logged:
        if columns_with_elements(entry.batch, entry.step.subjects, context):
            raise OrderMatters
        creates = creators.take(entry.ranks)
        for updates, applies in ((entry.step.on_create, creates), (entry.step.on_match, ~creates)):
            if not updates or not applies.any():
                continue
            batch = entry.batch if applies.all() else entry.batch.take(np.flatnonzero(applies))
            for update in updates:
                context.check()
                operands = update.evaluated(batch, context)
                violations.append(batch.rows().compress(update.violations(operands, context)))
                yield PendingRows(update.shape, operands, entry.ranks.compress(applies))
    if any(map(len, violations)):
        raise OrderMatters(np.concatenate(violations))
