"""The sort and top-k operators."""

from __future__ import annotations

from collections.abc import Iterator

import numpy as np
from msgspec import field

from memoradb.core.columnar.batch import Batch, concat_batches
from memoradb.core.columnar.columns import IntArray, StringColumn
from memoradb.core.limits import SORT_RUN_ROWS
from memoradb.core.numeric.arrays import is_ascending, run_starts

from ...kernels.bounds import BoundedColumn, candidates, candidates_by_group, exact
from ...kernels.compile import Evaluator, compile_bounded, compile_expression
from ...kernels.grouping import group_rows, least_positions, order_codes
from ...kernels.string_sort import SORTING_COST, LeadingStrings, rank_if_due
from ...plan.expr import Expr
from ...plan.nodes import SortKey
from ...plan.printer import show
from ..runtime.context import Context, batch_bytes
from ..runtime.operator import Frame, Operator
from ..runtime.reads import ONLY_ITS_ROWS, Reads
from ..runtime.row_count import row_count
from .limit import Window
from .sorted_runs import ExternalSort, Ordering

_KEY_PREFIX = "\0key"
"""The name prefix of temporary sort key columns, chosen not to clash with a variable."""


def _show(keys: tuple[SortKey, ...]) -> str:
    return ", ".join(show(k.expression) + (" DESC" if k.descending else "") for k in keys)


Keys = list[tuple[str, Evaluator, bool]]
"""Compiled sort keys, each as (column name, evaluator, descending)."""


def _compiled(keys: tuple[SortKey, ...], bounds_scores: bool = False) -> Keys:
    compiler = compile_bounded if bounds_scores else compile_expression
    return [(f"{_KEY_PREFIX}{i}", compiler(k.expression), k.descending) for i, k in enumerate(keys)]


def _with_keys(batch: Batch, keys: Keys, context: Context) -> Batch:
    return batch.with_columns({name: context.typed(evaluate(batch, context)) for name, evaluate, _ in keys})


def _without_keys(batch: Batch) -> Batch:
    return batch.only([name for name in batch.columns if not name.startswith(_KEY_PREFIX)])


def _computed(batch: Batch, rows: IntArray) -> Batch:
    """Take some rows, with exact scores. A returned score is also a key's column, and is computed once."""
    distinct = {id(column): column for column in batch.columns.values()}
    taken = {identity: exact(column.take(rows)) for identity, column in distinct.items()}
    return batch.only(()).take(rows).with_columns({name: taken[id(column)] for name, column in batch.columns.items()})


def _ordering(keys: Keys, frame: Frame) -> Ordering:
    return Ordering([(name, descending) for name, _, descending in keys], frame.n > 1)


def _sorted(batches: Iterator[Batch], keys: Keys, frame: Frame, context: Context) -> Iterator[Batch]:
    """Sort all rows stably by their key columns, spilling if necessary."""
    with context.spill() as spill, ExternalSort(_ordering(keys, frame), context, spill) as sort:
        rows = 0
        for batch in batches:
            rows += batch.length
            for name, _, _ in keys:  # without ranks, a string is sorted twice: in its run and in the merge
                if isinstance(column := batch.columns[name], StringColumn):
                    rank_if_due(column.dictionary, 2 * SORTING_COST * batch.length, rows)
            sort.add(batch)
        for piece in sort.result():
            out = _without_keys(piece)
            for start in range(0, out.length, context.rows_max):
                yield out.slice(start, start + context.rows_max)


class Sort(Operator):
    """Sort the input by ``keys``. The sort is stable."""

    input: Operator
    keys: tuple[SortKey, ...]
    _keys: Keys = field(default_factory=list)

    def __post_init__(self) -> None:
        self._keys = _compiled(self.keys)

    @property
    def reads(self) -> Reads:
        return ONLY_ITS_ROWS

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        batches = (_with_keys(batch, self._keys, context) for batch in context.batches(self.input, frame.whole()))
        return _sorted(batches, self._keys, frame, context)

    def describe(self) -> str:
        return _show(self.keys)


class Top(Operator):
    """Emit ``limit`` rows after the first ``skip`` in sort order, keeping only the best candidates in memory.

    With a single argument row, each batch is prefiltered against the first key of the current k-th row, and only the k
    winners are sorted. For large k the operator falls back to a full sort, which can spill.

    LIMIT 0 does not run the input unless ``exhaust`` is set, which means that the input writes.
    """

    input: Operator
    keys: tuple[SortKey, ...]
    limit: Expr
    skip: Expr | None = None
    exhaust: bool = False
    bounds_scores: bool = False
    """Whether a key may come as bounds, which rule out most rows before their scores are computed."""
    _keys: Keys = field(default_factory=list)

    def __post_init__(self) -> None:
        self._keys = _compiled(self.keys, self.bounds_scores)

    @property
    def switches(self) -> tuple[str, ...]:
        return ("score_bounds",) if self.bounds_scores else ()

    @property
    def reads(self) -> Reads:
        return ONLY_ITS_ROWS

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        limit = row_count(self.limit, frame, context, "LIMIT")
        if limit == 0 and not self.exhaust:
            return
        skip = 0 if self.skip is None else row_count(self.skip, frame, context, "SKIP")
        window = Window(skip, limit, frame)
        batches = (_with_keys(batch, self._keys, context) for batch in context.batches(self.input, frame.whole()))
        if self.bounds_scores:
            batches = self._refined(batches, max(1, limit + skip))
        if (limit + skip) * frame.n > SORT_RUN_ROWS // 2:
            ordered = _sorted(batches, self._keys, frame, context)
        else:
            ordered = self._first(batches, limit + skip, frame, context)
        for batch in ordered:
            out = window.take(batch)
            if out is not None:
                yield out

    def _refined(self, batches: Iterator[Batch], wanted: int) -> Iterator[Batch]:
        """Keep the rows that the first bounded key allows among the first ``wanted``, and compute their scores."""
        leaders = np.zeros(0)
        for batch in batches:
            if BoundedColumn not in map(type, batch.columns.values()):
                yield batch
                continue
            keys = [batch.columns[name] for name, _, _ in self._keys]
            rows = np.arange(batch.length)
            for number, column in enumerate(keys):
                if not isinstance(column, BoundedColumn):
                    continue
                descending = self.keys[number].descending
                # A score only decides among the rows that agree in the argument row and the earlier keys.
                groups = group_rows(keys[:number], batch.row, batch.length)[0] if number else batch.row
                if groups is None:
                    rows, leaders = candidates(column, descending, wanted, leaders)
                else:
                    rows = candidates_by_group(column, descending, wanted, groups)
                break
            if len(rows):
                yield _computed(batch, rows)

    def _leading(self, batches: Iterator[Batch], wanted: int) -> Iterator[Batch]:
        """Drop most rows by the bytes of their first key, if that is a string whose rank is not known."""
        name, _, descending = self._keys[0]
        leading = LeadingStrings(wanted, descending)
        for batch in batches:
            kept = leading.rows(batch.columns[name])
            if kept is None or len(kept):
                yield batch if kept is None else batch.take(kept)

    def _first(self, batches: Iterator[Batch], wanted: int, frame: Frame, context: Context) -> Iterator[Batch]:
        """Yield the first ``wanted`` rows of each argument row, in sort order."""
        ordering = _ordering(self._keys, frame)
        held: list[Batch] = []
        rows = taken = 0
        bound: tuple[object, int] | None = None
        with context.held() as memory:
            for batch in self._leading(batches, wanted) if frame.n == 1 else batches:
                taken += batch.length
                if bound is not None:
                    batch = self._within(batch, bound, taken)
                    if not batch.length:
                        continue
                held.append(batch)
                memory.add(batch_bytes(batch))
                rows += batch.length
                if rows > max(2 * wanted * frame.n, min(4_096, context.rows_max)):
                    best = self._cut(concat_batches(held), ordering, wanted, frame)
                    held, rows = [best], best.length
                    memory.keep_only(batch_bytes(best))
                    bound = self._bound(best, taken) if frame.n == 1 and best.length == wanted else None
            if not held:
                return
            rest = concat_batches(held)
            if frame.n == 1:
                out = _without_keys(rest).take(least_positions(ordering.columns(rest), wanted))
            else:
                out = _without_keys(self._cut(rest, ordering, wanted, frame))
            for start in range(0, out.length, context.rows_max):
                yield out.slice(start, start + context.rows_max)

    def _cut(self, batch: Batch, ordering: Ordering, wanted: int, frame: Frame) -> Batch:
        """Keep the best ``wanted`` rows per argument row, sorted. Ignoring weights can only keep too many."""
        if frame.n == 1:
            return batch.take(least_positions(ordering.columns(batch), wanted))
        if wanted and is_ascending(batch.rows()):
            return batch  # each argument row has at most one
        batch = ordering.sorted(batch)
        row = batch.rows()
        starts = run_starts(row)
        place = np.arange(batch.length) - np.repeat(starts, np.diff(starts, append=batch.length))
        return batch.take(np.flatnonzero(place < wanted))

    def _bound(self, best: Batch, rows: int) -> tuple[object, int] | None:
        """Return the order code of the last candidate's first key, or None if the key has no integer codes."""
        if not best.length:
            return None
        found = order_codes(best.columns[f"{_KEY_PREFIX}0"], rows)
        return None if found is None else (found[0], int(found[1][-1]))

    def _within(self, batch: Batch, bound: tuple[object, int], rows: int) -> Batch:
        """Drop the rows whose first key sorts after ``bound``."""
        found = order_codes(batch.columns[f"{_KEY_PREFIX}0"], rows)
        if found is None or found[0] != bound[0]:
            return batch
        passing = found[1] >= bound[1] if self._keys[0][2] else found[1] <= bound[1]
        kept = np.flatnonzero(passing)
        return batch if len(kept) == batch.length else batch.take(kept)

    def describe(self) -> str:
        return f"{show(self.limit)} by {_show(self.keys)}"
