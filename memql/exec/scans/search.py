"""The operators of SEARCH."""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial
from typing import Final

import numpy as np

from memoradb.core.columnar.batch import Batch, concat_batches
from memoradb.core.columnar.columns import Column, IntArray, Kind, TypedColumn, concat
from memoradb.core.errors import MemQLError
from memoradb.storage.graph.bitmaps import bitmap_of
from memoradb.storage.view import Element, IndexKind

from ...kernels.compile import Evaluator, compile_expression
from ...kernels.group_numbers import GroupNumbers
from ...kernels.grouping import rows_by_code
from ...plan.expr import TRUE, Expr, Variable
from ...plan.nodes import Ranking
from ...plan.printer import show_search
from ..runtime.context import Context, batch_bytes
from ..runtime.operator import DEMAND_GROWTH, Frame, Operator
from ..runtime.traversal import element_slots
from ..sets.operators import NodeSet
from .search_filter import Condition, SearchFilter
from .search_request import EXPLAINED_ROWS, QUERIES_MAX, Hits, Ranker, best_of

KINDS: Final = {Element.NODE: Kind.NODE, Element.RELATIONSHIP: Kind.RELATIONSHIP}


def _rows_max(ranking: Ranking, context: Context) -> int:
    return min(context.rows_max, EXPLAINED_ROWS) if ranking.parts or ranking.passage else context.rows_max


def _pieces(length: int, ranking: Ranking, context: Context) -> Iterator[slice]:
    """Divide ``length`` output rows into batches."""
    step = _rows_max(ranking, context)
    return (slice(start, start + step) for start in range(0, length, step))


class Search(Operator):
    """Extend each input row with the best elements that satisfy ``predicate``, best first.

    ``condition`` is the compiled predicate, and ``candidates`` the plan that finds all elements that satisfy it.
    ``way`` tells EXPLAIN which of the two the optimizer expects to be used; see ``search_filter``.
    """

    input: Operator
    variable: str
    ranking: Ranking
    predicate: Expr = TRUE
    condition: Condition | None = None
    candidates: Operator | None = None
    way: str = ""
    _ranker: Ranker | None = None

    def __post_init__(self) -> None:
        self._ranker = Ranker(self.ranking)

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        ranker = self._ranker
        assert ranker is not None
        ranker.check_indexes(context.view)
        size = QUERIES_MAX if frame.demand is None else 1
        for batch, operands, run, filter in self._runs(ranker, frame, context):
            start = run.start
            while start < run.stop:
                rows = range(start, start + ranker.rows_together(operands, start, min(start + size, run.stop)))
                try:
                    found = ranker.hits(operands, rows, filter and filter.best, context)
                except MemQLError:
                    if len(rows) == 1:
                        raise
                    size = len(rows) // 2  # the rows before the failing one come first
                    continue
                yield from self._joined(batch, rows, found, context)
                start, size = rows.stop, min(size * DEMAND_GROWTH, QUERIES_MAX)

    def _runs(
        self, ranker: Ranker, frame: Frame, context: Context
    ) -> Iterator[tuple[Batch, dict[int, Column], range, SearchFilter | None]]:
        """Yield each input batch with its operands, once for each run of rows that share a filter."""
        condition, filter = self.condition, None
        for batch in context.batches(self.input, frame.whole()):
            operands = ranker.operands(batch, context)
            for run in (range(batch.length),) if condition is None else condition.runs(batch):
                if run and condition is not None and (filter is None or condition.reads):
                    assert self.candidates is not None
                    filter = SearchFilter(condition, self.candidates, batch.slice(run.start, run.start + 1), context)
                yield batch, operands, run, filter

    def _joined(self, batch: Batch, rows: range, found: list[Hits], context: Context) -> Iterator[Batch]:
        """Join the ``rows`` of ``batch`` to their hits."""
        ranker, kind = self._ranker, KINDS[self.ranking.element]
        assert ranker is not None
        counts = [len(hits.slots) for hits in found]
        if len(found) > 1 and 0 < sum(counts) <= _rows_max(self.ranking, context):
            parts = [ranker.columns(hits, slice(None)) for hits in found]
            columns = {name: concat([part[name] for part in parts]) for name in parts[0]}
            columns[self.variable] = TypedColumn(kind, np.concatenate([hits.slots for hits in found]))
            yield batch.take(np.repeat(rows, counts)).with_columns(columns)
            return
        for row, hits in zip(rows, found, strict=True):
            for piece in _pieces(len(hits.slots), self.ranking, context):
                slots = hits.slots[piece]
                columns = {self.variable: TypedColumn(kind, slots), **ranker.columns(hits, piece)}
                yield batch.take(np.full(len(slots), row, np.int64)).with_columns(columns)

    @property
    def name(self) -> str:
        if self.ranking.fusion is not None:
            return "FusedSearch"
        return "VectorSearch" if self.ranking.arms[0].index.kind is IndexKind.VECTOR else "TextSearch"

    def describe(self) -> str:
        text = show_search(Variable(self.variable), self.ranking, self.predicate)
        return f"({self.way}) {text}" if self.way else text


class SearchAmong(Operator):
    """Keep the input rows whose ``element`` is among the best of its group, best first.

    A group is the rows of one argument row that agree on the columns ``keys``. Its elements go to the indexes as a
    bitmap.
    """

    input: Operator
    element: Expr
    ranking: Ranking
    keys: tuple[str, ...]
    _ranker: Ranker | None = None
    _element: Evaluator | None = None

    def __post_init__(self) -> None:
        self._ranker = Ranker(self.ranking)
        self._element = compile_expression(self.element)

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        ranker = self._ranker
        assert ranker is not None
        ranker.check_indexes(context.view)
        source = self.input
        if isinstance(source, NodeSet) and self.element == Variable(source.query.centre) and not self.keys:
            yield from self._among_set(source, ranker, context)
            return
        # Without a limit or fusion, elements do not compete, so one search serves all argument rows.
        per_row = frame.n > 1 and (self.ranking.limit is not None or self.ranking.fusion is not None)
        numbers = GroupNumbers(frame.n if per_row else None, context.grouping_rows_min, context.check)
        groups: dict[int, list[tuple[Batch, IntArray]]] = {}
        with context.held() as memory:
            for batch, slots in self._elements(frame, context):
                memory.add(batch_bytes(batch) + slots.nbytes)
                if not (per_row or self.keys):
                    groups.setdefault(0, []).append((batch, slots))
                    continue
                keys = [context.typed(batch.columns[key]) for key in self.keys]
                codes, _ = numbers.assign(keys, batch.rows() if per_row else None, batch.length)
                for rows in rows_by_code(codes)[0]:
                    context.check()
                    groups.setdefault(int(codes[rows[0]]), []).append((batch.take(rows), slots[rows]))
            for group in groups.values():
                batch = concat_batches([batch for batch, _ in group], context.check)
                slots = np.concatenate([slots for _, slots in group])
                operands = ranker.operands(batch.slice(0, 1), context)
                (hits,) = ranker.hits(operands, range(1), partial(best_of, candidates=bitmap_of(slots)), context)
                yield from self._ranked(batch, slots, hits, ranker, context)

    def _among_set(self, source: NodeSet, ranker: Ranker, context: Context) -> Iterator[Batch]:
        """Search within the bitmap of ``source``, and list only the matches of the hits."""
        evaluation = source.evaluation(context)
        members = evaluation.members()
        if context.profile is not None:
            context.profile.passed_whole((source,), len(members))
        if not members:
            return
        operands = ranker.operands(Batch.unit(), context)
        (hits,) = ranker.hits(operands, range(1), partial(best_of, candidates=members), context)
        if not len(hits.slots):
            return
        with context.held() as memory:
            matches: list[Batch] = []
            for batch in evaluation.batches(is_counted=False, within=bitmap_of(hits.slots)):
                memory.add(batch_bytes(batch))
                matches.append(batch)
            batch = concat_batches(matches, context.check)
            slots, _ = element_slots(batch.columns[source.query.centre], Kind.NODE)
            yield from self._ranked(batch, slots, hits, ranker, context)

    def _ranked(self, batch: Batch, slots: IntArray, hits: Hits, ranker: Ranker, context: Context) -> Iterator[Batch]:
        """Yield the rows of ``batch`` whose ``slots`` are hits, best first."""
        rows, ranks = _ranked_rows(slots, hits)
        for piece in _pieces(len(rows), self.ranking, context):
            yield batch.take(rows[piece]).with_columns(ranker.columns(hits, ranks[piece]))

    def _elements(self, frame: Frame, context: Context) -> Iterator[tuple[Batch, IntArray]]:
        """Yield the input rows whose element is not null, with its slots."""
        assert self._element is not None
        for batch in context.batches(self.input, frame.whole()):
            slots, live = element_slots(self._element(batch, context), KINDS[self.ranking.element])
            if len(slots):
                yield batch if live is None else batch.take(live), slots

    def describe(self) -> str:
        return show_search(self.element, self.ranking)


def _ranked_rows(slots: IntArray, hits: Hits) -> tuple[IntArray, IntArray]:
    """Return the positions of the ``slots`` that are hits, best first, and the position of each in ``hits``."""
    if not len(hits.slots):
        return hits.slots, hits.slots
    by_slot = hits.slots.argsort()
    ranks = by_slot.take(hits.slots[by_slot].searchsorted(slots), mode="clip")
    rows = (hits.slots[ranks] == slots).nonzero()[0]
    ranks = ranks[rows]
    order = ranks.argsort(kind="stable")
    return rows[order], ranks[order]
