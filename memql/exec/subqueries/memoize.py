"""Run an inner plan once for each distinct argument, and repeat its rows for the other outer rows.

The operator never changes what its input would give. If arguments hardly repeat, the results are too large or the input
raises, the input runs for all outer rows instead.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

import numpy as np
from msgspec import Struct, field

from memoradb.core.columnar.batch import Batch, concat_batches
from memoradb.core.columnar.columns import IntArray, TypedColumn, ragged_positions
from memoradb.core.errors import MemQLError, QueryMemoryExceeded

from ...plan.printer import show_variable
from ...syntax.ast_expr import SubqueryKind
from ..runtime.arguments import among_known, distinct_arguments
from ..runtime.context import Context, batch_bytes
from ..runtime.operator import Frame, Operator, argument_frame
from ..runtime.traversal import degree_slices
from .expressions import count_rows, has_rows

NEW_SHARE_MAX: Final = 0.9
"""If a larger fraction of a frame's rows have a new argument, buffering their results costs more than it saves."""

MEMORY_SHARE: Final = 64
"""A cache takes at most the statement's free memory divided by this."""


class Cache(Struct):
    """The results of one statement: ``rows[offsets[i]:offsets[i + 1]]`` belong to row ``i`` of ``arguments``."""

    arguments: Batch | None = None
    rows: Batch | None = None
    offsets: IntArray = field(default_factory=lambda: np.zeros(1, np.int64))
    bytes: int = 0
    pays: bool = True
    """Whether the last frame saved more time by earlier results than it took to compare with all their arguments."""
    misses: int = 0
    """The number of attempts in a row that saved nothing."""
    pause: int = 0
    """The number of frames before the next attempt."""

    def clear(self, context: Context) -> None:
        """Drop all results."""
        context.release(self.bytes)
        self.arguments, self.rows, self.offsets, self.bytes = None, None, np.zeros(1, np.int64), 0

    def add(self, arguments: Batch, found: list[Batch]) -> None:
        """Store the results of the new rows at the end of ``arguments``, which ``found`` numbers from 0."""
        counts = np.zeros(arguments.length + 1 - len(self.offsets), np.int64)
        if found:
            rows = concat_batches(found)
            counts = np.bincount(rows.rows(), minlength=len(counts))
            rows = Batch(rows.columns, rows.length, None, rows.weight).take(rows.rows().argsort(kind="stable"))
            self.rows = rows if self.rows is None else concat_batches((self.rows, rows))
        self.offsets = np.concatenate((self.offsets, self.offsets[-1] + counts.cumsum()))
        self.arguments = arguments


class Memoize(Operator):
    """Cache the columns ``variables`` of ``input`` by the values of ``arguments``.

    ``kind`` is what the consumer needs: whether there is a row, the number of rows, or (COLLECT) the rows themselves.
    """

    input: Operator
    arguments: tuple[str, ...]
    variables: tuple[str, ...]
    kind: SubqueryKind
    comparisons: float
    """The estimated number of arguments that can be compared in the time that the input takes for one."""

    @property
    def makes_rows(self) -> bool:
        return False

    @property
    def switches(self) -> tuple[str, ...]:
        return ("memoize",)

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        # The rows of a single argument are streamed, so that a LIMIT can stop them.
        if frame.n > 1 and context.unchanging:
            cache = context.kept(self, Cache)
            if cache.pause:
                cache.pause -= 1
            elif (positions := self._cached(frame, cache, context)) is not None:
                cache.misses = 0
                yield from _repeated(cache, positions, context)
                return
            else:
                cache.clear(context)
                cache.pause = 2**cache.misses - 1
                cache.misses += 1
        yield from context.batches(self.input, frame)

    def _cached(self, frame: Frame, cache: Cache, context: Context) -> IntArray | None:
        """Add the frame's new arguments to the cache, and return each row's position there; None if that fails."""
        bytes_max = (context.memory_limit - context.held_bytes) // MEMORY_SHARE
        if not cache.pays or 2 * cache.bytes > bytes_max:
            cache.clear(context)
        numbers, distinct = distinct_arguments(frame.argument.only(self.arguments))
        positions, arguments = among_known(cache.arguments, distinct)
        new = distinct.take(np.flatnonzero(positions >= len(cache.offsets) - 1))
        cache.pays = (distinct.length - new.length) * self.comparisons >= len(cache.offsets) - 1
        if new.length > NEW_SHARE_MAX * frame.n:
            return None
        if not new.length:
            return positions.take(numbers)
        found: list[Batch] = []
        bytes = batch_bytes(new) + cache.offsets.itemsize * new.length
        try:
            for batch in self._results(argument_frame(new, self.arguments), context):
                found.append(batch)
                bytes += batch_bytes(batch)
                if cache.bytes + bytes > bytes_max:
                    break
        except MemQLError, QueryMemoryExceeded:
            return None  # the run for all rows raises it at the right row
        if cache.bytes + bytes > bytes_max:
            return None
        cache.bytes += bytes
        context.hold(bytes)
        cache.add(arguments, found)
        return positions.take(numbers)

    def _results(self, frame: Frame, context: Context) -> Iterator[Batch]:
        """Yield what the consumer needs of the input's rows."""
        match self.kind:
            case SubqueryKind.COLLECT:
                for batch in context.batches(self.input, frame):
                    yield batch.only(self.variables)
            case SubqueryKind.EXISTS:
                rows = np.flatnonzero(has_rows(self.input, frame, context)[0])
                yield Batch({}, len(rows), rows)
            case SubqueryKind.COUNT:
                counts, _ = count_rows(self.input, frame, context)
                assert isinstance(counts, TypedColumn)
                rows = np.flatnonzero(counts.data)
                yield Batch({}, len(rows), rows, counts.data.take(rows))

    def describe(self) -> str:
        return "by " + ", ".join(map(show_variable, self.arguments))


def _repeated(cache: Cache, positions: IntArray, context: Context) -> Iterator[Batch]:
    """Yield, for each argument row, the cached rows at its position."""
    rows, offsets = cache.rows, cache.offsets
    if rows is None:
        return
    counts = offsets.take(positions + 1) - offsets.take(positions)
    for start, stop in degree_slices(counts, context.rows_max):
        out = rows.take(ragged_positions(offsets, positions[start:stop])[1])
        out.row = np.repeat(np.arange(start, stop), counts[start:stop])
        for first in range(0, out.length, context.rows_max):
            yield out.slice(first, first + context.rows_max)
