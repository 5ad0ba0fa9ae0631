"""Caching of uncorrelated subqueries.

An inner plan that reads no outer column has the same result for every outer row. It runs once per frame, or once per
statement if the statement is read-only. This is the simplest case of unnesting (Neumann and Kemper 2015).
"""

from __future__ import annotations

from collections.abc import Iterator

import numpy as np

from memoradb.core.columnar.batch import Batch, concat_batches

from ..runtime.context import Context, batch_bytes
from ..runtime.operator import Frame, Operator
from ..runtime.reads import Reads

KEPT_BYTES_MAX = 64 << 20
"""The maximum size of a cached result, in bytes. Larger subqueries are rerun for each outer row."""


class Result:
    """The cached output of a subquery. ``rows`` is None if the output is incomplete, empty or too large."""

    __slots__ = ("complete", "rows", "too_large")

    def __init__(self) -> None:
        self.complete = self.too_large = False
        self.rows: Batch | None = None


class Once(Operator):
    """Run the uncorrelated ``input`` once and repeat its rows for each argument row."""

    input: Operator

    @property
    def switches(self) -> tuple[str, ...]:
        return ("run_once",)

    @property
    def reads(self) -> Reads:
        return Reads()

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        result = context.kept(self, Result)
        if not result.complete and not result.too_large:
            # Stream the result to a single argument row; several rows need the complete result first.
            made = self._made(result, context)
            if frame.n == 1:
                yield from made
                return
            for _ in made:
                pass
        if result.too_large:
            for row in range(frame.n):
                for batch in context.batches(self.input, Frame.top()):
                    yield Batch(batch.columns, batch.length, np.full(batch.length, row), batch.weight)
        elif result.rows is not None:
            yield from _shown(result.rows, frame.n, context)

    def _made(self, result: Result, context: Context) -> Iterator[Batch]:
        """Run the input once, yielding its batches and caching them in ``result``."""
        held: list[Batch] = []
        bytes = 0
        for batch in context.batches(self.input, Frame.top()):
            bytes += batch_bytes(batch)
            if bytes > KEPT_BYTES_MAX:
                result.too_large = True
                held.clear()
            if not result.too_large:
                held.append(batch)
            yield batch
        if not result.too_large:
            result.complete = True
            if held:
                context.hold(bytes)  # until the statement ends
                result.rows = concat_batches(held)


def _shown(rows: Batch, count: int, context: Context) -> Iterator[Batch]:
    """Repeat ``rows`` for each of ``count`` argument rows, in batches of bounded size."""
    if count == 1:
        for start in range(0, rows.length, context.rows_max):
            yield rows.slice(start, start + context.rows_max)
        return
    step = max(1, context.expand_rows_max // rows.length)
    for first in range(0, count, step):
        number = min(step, count - first)
        out = rows.take(np.tile(np.arange(rows.length), number))
        out.row = np.repeat(np.arange(first, first + number), rows.length)
        for start in range(0, out.length, context.rows_max):
            yield out.slice(start, start + context.rows_max)
