"""Row-at-a-time error semantics for batches: emit the rows before the first failing one, then raise.

A failing batch is bisected to find that row.
"""

from __future__ import annotations

from collections.abc import Callable, Generator, Iterator
from contextlib import contextmanager

from memoradb.core.columnar.batch import Batch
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


@contextmanager
def error_last(batches: Iterator[Batch]) -> Generator[Iterator[Batch]]:
    """Give the batches before the first error, and raise that error at the end of the block.

    A streaming operator that spills reads ahead. A LIMIT above it may be satisfied before the failing row is due.
    """
    errors: list[MemQLError] = []

    def until_error() -> Iterator[Batch]:
        try:
            yield from batches
        except MemQLError as error:
            errors.append(error)

    yield until_error()
    if errors:
        raise errors[0]
