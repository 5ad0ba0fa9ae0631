"""Hand the rows of a read to a sink while it runs, instead of collecting them."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

from memoradb.core import limits
from memoradb.core.columnar.batch import Batch
from memoradb.core.scalars.allocation import LEDGER

from .exec.runtime.context import Context, batch_bytes
from .exec.runtime.materialise import Meter, shown
from .result import RowSink, Shown

FIRST_ROWS: Final = 256
"""Rows that are materialised before their size is known. A batch of nodes with embeddings could take a gigabyte."""


def stream(
    batches: Iterable[Batch], context: Context, columns: tuple[str, ...], sink: RowSink, long_bytes: int
) -> tuple[list[list[Shown]], int]:
    """Return the pieces of a small result, or none if they went to the sink, and the number of rows.

    ``long_bytes`` is the size of the long properties that an element of this graph may have.
    """
    pieces: list[list[Shown]] = []
    count, step, pending_bytes = 0, FIRST_ROWS, 0
    if long_bytes:  # up to four steps are taken at once
        step = min(step, 1 + limits.BATCH_BYTES // (4 * long_bytes))
    meter = Meter(context.hold)
    for batch in batches:
        start, size = 0, batch_bytes(batch)
        while start < batch.length:
            stop = batch.length if batch.length - start <= 4 * step else start + step  # small results stay whole
            before = context.held_bytes
            rows = batch if stop - start == batch.length else batch.slice(start, stop)
            context.hold(size * rows.length // batch.length)
            pieces.append([shown(column, context.view, meter) for column in rows.columns.values()])
            piece_bytes = context.held_bytes - before
            step = min(1 + rows.length * limits.STREAMED_BYTES_MIN // (piece_bytes + 1), limits.BATCH_ROWS)
            start, count, pending_bytes = stop, count + rows.length, pending_bytes + piece_bytes
            is_large = count > limits.BATCH_ROWS or (count > 1 and pending_bytes >= limits.STREAMED_BYTES_MIN)
            if is_large or sink.has_begun:
                ledger = LEDGER.get()
                sink.put(columns, pieces, size + (context.held_bytes if ledger is None else ledger.total))
                context.release(pending_bytes)
                pieces, pending_bytes = [], 0
    return pieces, count
