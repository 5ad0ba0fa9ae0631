"""Join the many small batches that a search produces or consumes."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from memoradb.core.columnar.batch import Batch, concat_batches
from memoradb.core.columnar.columns import RaggedColumn
from memoradb.core.limits import BATCH_ROWS

from ..runtime.context import Context, batch_bytes
from ..runtime.operator import Frame
from .trails import CHUNK_HOPS

GROWN_ROWS_MAX: Final = 1 << 20
"""The most rows that ``growing`` joins into one batch."""


def gathered(batches: Iterator[Batch], frame: Frame, context: Context) -> Iterator[Batch]:
    """Bring batches to the usual size. A consumer that may stop early gets each row as soon as it is found."""
    size = context.rows_max
    for batch in coalesced(batches, size) if frame.demand is None else batches:
        for start in range(0, batch.length, size):
            yield batch if batch.length <= size else batch.slice(start, start + size)


def coalesced(batches: Iterator[Batch], rows_max: int) -> Iterator[Batch]:
    """Coalesce small batches to amortise the per-batch overhead of later operators."""
    held: list[Batch] = []
    rows = hops = 0
    for batch in batches:
        if not batch.length:
            continue
        if held and (rows + batch.length > rows_max or 4 * batch.length > rows_max or hops > CHUNK_HOPS):
            yield concat_batches(held)
            held, rows, hops = [], 0, 0
        held.append(batch)
        rows += batch.length
        hops += sum(int(c.lengths().sum()) for c in batch.columns.values() if isinstance(c, RaggedColumn))
    if held:
        yield concat_batches(held)


def growing(batches: Iterator[Batch], context: Context, starts_small: bool = True) -> Iterator[Batch]:
    """Join batches, for an operator that repeats work which the rows of a batch share.

    With ``starts_small`` they grow step by step, so that the first rows come early.
    """
    held: list[Batch] = []
    rows = done = 0
    with context.held() as memory:
        for batch in batches:
            held.append(batch)
            rows += batch.length
            memory.add(batch_bytes(batch))
            is_awaited = starts_small and (done < BATCH_ROWS or rows >= 3 * done)
            if is_awaited or rows >= GROWN_ROWS_MAX or memory.crowded:
                yield concat_batches(held)
                held, rows, done = [], 0, done + rows
                memory.keep_only(0)
        if held:
            yield concat_batches(held)
