"""Run the rows of an inner plan in *waves*, so that rows which conflict keep their order.

The rows of a wave run together. The outcome is that of one row after another if, of every two rows with conflicting
marks (``footprints``), the earlier ran in an earlier wave. The first attempt has a single wave. If it was invalid, its
marks give the waves of the next, in which rows may behave differently and so must be checked again.

This follows Aria (Lu et al. 2020), which may reorder the transactions of a batch; we may not.
"""

from __future__ import annotations

from collections.abc import Iterator
from itertools import groupby
from operator import itemgetter
from typing import Final, TypeAlias

import numpy as np

from memoradb.core.columnar.batch import Batch, concat_batches
from memoradb.core.columnar.columns import IntArray, Kind, TypedColumn
from memoradb.core.errors import MemQLError

from ..runtime.context import Context, batch_bytes
from ..subqueries.independence import OrderMatters, RunRows
from .footprints import Access, BodyReads, Footprints, Learned, Marks, Untraceable

ATTEMPTS_MAX: Final = 4

WAVE_ROWS_MIN: Final = 3
"""The mean size below which waves are slower than single rows, since a small wave takes about as long as three."""

_POSITION: Final = " position"
"""The column that carries each outer row's position through the clause."""

_CONFLICTS: Final = {
    Access.READ: (Access.CHANGE_MEMBERS, Access.WRITE),
    Access.CHANGE_MEMBERS: (Access.READ, Access.WRITE),
    Access.WRITE: tuple(Access),
}

_Mark: TypeAlias = tuple[int, int, int]
"""A row, a thing and an access."""


class Waves:
    """The attempts to run some outer rows, and what they have shown about the order that the rows need."""

    def __init__(self, rows: Batch, body: BodyReads, learned: Learned) -> None:
        self._rows = rows.with_columns({_POSITION: TypedColumn(Kind.INTEGER, np.arange(rows.length))})
        self._body = body
        self._learned = learned
        self._numbers = [0] * rows.length
        """The wave of each row in the next attempt."""
        self._contended: list[_Mark] = []
        """The marks of all attempts over which rows conflicted."""
        self._attempts = 0
        self.may_succeed = True
        """Whether another attempt is worth making."""

    @property
    def count(self) -> int:
        """The number of waves."""
        return max(self._numbers) + 1

    def attempt(self, run_rows: RunRows, context: Context) -> list[Batch]:
        """Run all waves and return their output in the order of the rows; raise OrderMatters if that was invalid."""
        self._attempts += 1
        self.may_succeed = False
        try:
            footprints = Footprints(context, self._rows, self._body, self._learned)
            output, has_failed = self._run(footprints, run_rows, context)
        except Untraceable:
            raise OrderMatters from None
        contended = _contended(footprints.marks())
        is_ordered = _ordered(contended, self._numbers) == self._numbers
        if is_ordered and footprints.is_complete:
            if has_failed:  # not because of the order, so single rows tell which one fails first
                raise OrderMatters
            return list(_in_row_order(output, context.rows_max))

        # New elements get other slots in each attempt, so the things of two attempts are kept apart.
        self._contended += (
            (row, thing * ATTEMPTS_MAX + self._attempts - 1, access) for row, thing, access in contended
        )
        self._contended.sort()
        self._numbers = _ordered(self._contended, [0] * self._rows.length)
        self.may_succeed = self._attempts < ATTEMPTS_MAX and WAVE_ROWS_MIN * self.count <= self._rows.length
        raise OrderMatters

    def _run(self, footprints: Footprints, run_rows: RunRows, context: Context) -> tuple[list[Batch], bool]:
        """Return the output of the waves, and whether an error has ended them, which a wrong order can cause."""
        order = np.argsort(self._numbers, kind="stable")
        output: list[Batch] = []
        context.trace = footprints
        try:
            with context.held() as memory:
                for wave in np.split(order, np.cumsum(np.bincount(self._numbers))[:-1]):
                    context.check()
                    footprints.wave = wave
                    for batch in run_rows(self._rows.take(wave)):
                        memory.add(batch_bytes(batch, self._rows.columns))
                        output.append(batch)
        except MemQLError:
            return [], True
        finally:
            context.trace = None
        return output, False


def _contended(marks: Marks) -> list[_Mark]:
    """Return the distinct marks of the things over which rows conflict, by row."""
    if not len(marks.things):
        return []
    order = marks.things.argsort()
    rows, things, accesses = (column.take(order) for column in (marks.rows, marks.things, marks.accesses))
    starts = np.flatnonzero(np.append(True, things[1:] != things[:-1]))
    weakest, strongest = np.minimum.reduceat(accesses, starts), np.maximum.reduceat(accesses, starts)
    has_several_rows = np.minimum.reduceat(rows, starts) < np.maximum.reduceat(rows, starts)
    is_contended = has_several_rows & ((weakest < strongest) | (strongest == Access.WRITE))
    kept = np.repeat(is_contended, np.diff(starts, append=len(things)))
    return sorted(set(zip(rows[kept].tolist(), things[kept].tolist(), accesses[kept].tolist(), strict=True)))


def _ordered(marks: list[_Mark], numbers: list[int]) -> list[int]:
    """Return the waves ``numbers``, with each row moved behind the earlier rows that it conflicts with."""
    numbers = numbers.copy()
    latest: dict[tuple[int, int], int] = {}  # by thing and access, the last wave that has it
    for row, group in groupby(marks, itemgetter(0)):
        own = list(group)
        number = numbers[row]
        for _, thing, access in own:
            for other in _CONFLICTS[access]:  # pyright: ignore[reportArgumentType]
                number = max(number, latest.get((thing, other), -1) + 1)
        for _, thing, access in own:
            latest[thing, access] = max(number, latest.get((thing, access), 0))
        numbers[row] = number
    return numbers


def _in_row_order(output: list[Batch], rows_max: int) -> Iterator[Batch]:
    if not output:
        return
    whole = concat_batches(output)
    positions: IntArray = np.array(whole.columns[_POSITION].values(), np.int64)
    whole = whole.narrowed(frozenset(whole.columns) - {_POSITION}).take(positions.argsort(kind="stable"))
    for start in range(0, whole.length, rows_max):
        yield whole.slice(start, start + rows_max)
