"""Row-at-a-time error semantics for batches: emit the rows before the first failing one, then raise.

A failing batch is bisected to find that row.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator

from memoradb.core.batch import Batch
from memoradb.core.errors import MemQLError


def prefixed(batch: Batch, work: Callable[[Batch], Batch | None]) -> Iterator[Batch]:
    """Yield ``work(batch)``. If a row fails, yield the results of the preceding rows before raising."""
    try:
        out = work(batch)
    except MemQLError:
        if batch.length == 1:
            raise
        middle = batch.length // 2
        yield from prefixed(batch.slice(0, middle), work)
        yield from prefixed(batch.slice(middle, batch.length), work)
        return
    if out is not None and out.length:
        yield out
