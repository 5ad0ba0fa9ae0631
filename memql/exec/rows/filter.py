"""Selection: the rows on which a predicate is true."""

from __future__ import annotations

from collections.abc import Callable, Iterator

import numpy as np
from msgspec import Struct

from memoradb.core.batch import Batch
from memoradb.core.columns import IntArray
from memoradb.core.errors import MemQLError

from ...kernels.compile import compile_count, compile_predicate
from ...plan.expr import Expr
from ...plan.printer import show, show_variable
from ..runtime.context import Context
from ..runtime.deferred_errors import prefixed
from ..runtime.operator import Frame, Operator
from ..runtime.traversal import with_nodes


class Untried(Struct, frozen=True, eq=False):
    """What is left of a filter's predicate where lenient filters below have tested the rest of it, and never failed.

    ``attempts`` stand for those filters: ``Context.memo`` knows whether each has run and whether it failed.
    """

    attempts: frozenset[Attempt]
    positions: Callable[[Batch, Context], IntArray] | None
    count: Callable[[Batch, Context], int] | None

    @staticmethod
    def of(attempts: frozenset[Attempt], rest: Expr | None) -> Untried:
        """``rest``: the part of the predicate that none of them tests."""
        if rest is None:
            return Untried(attempts, None, None)
        return Untried(attempts, compile_predicate(rest), compile_count(rest))

    def suffices(self, context: Context) -> bool:
        """Whether all rows so far are known to satisfy what was tested."""
        return context.unchanging and all(context.memo.get(attempt) is False for attempt in self.attempts)


class Attempt:
    """A lenient filter, as later ones know it."""


class Filter(Operator):
    """The rows on which ``predicate`` is true.

    ``lenient``: rows on which it fails are kept, since a later filter tests them again where it matters; ``attempt``
    is told whether there were any, so that else the later one need not (``untried``). ``live``: the columns that are
    read afterwards; None where all may be.
    """

    input: Operator
    predicate: Expr
    lenient: bool = False
    live: frozenset[str] | None = None
    attempt: Attempt | None = None
    untried: Untried | None = None
    _positions: Callable[[Batch, Context], IntArray] | None = None
    _count: Callable[[Batch, Context], int] | None = None

    @property
    def makes_rows(self) -> bool:
        return False

    def __post_init__(self) -> None:
        self._positions = compile_predicate(self.predicate)
        if self.live is not None and not self.live and not self.lenient:
            self._count = compile_count(self.predicate)

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        untried = self.untried
        if self.attempt is not None:
            context.memo.setdefault(self.attempt, False)

        def kept(batch: Batch) -> Batch | None:
            positions, count = self._positions, self._count
            if untried is not None and untried.suffices(context):
                if untried.positions is None:
                    return batch.narrowed(self.live)
                positions, count = untried.positions, None if count is None else untried.count
            assert positions is not None
            if count is not None and batch.row is None and batch.weight is None:
                rows = count(batch, context)  # nothing is read of the rows: which they are does not matter
                return Batch({}, rows) if rows else None
            found = self._found(batch, context) if self.lenient else positions(batch, context)
            if not len(found):
                return None
            batch = batch.narrowed(self.live)
            return batch if len(found) == batch.length else batch.take(found)

        for batch in context.batches(self.input, frame):
            yield from prefixed(batch, kept)

    def _found(self, batch: Batch, context: Context) -> IntArray:
        """The rows on which the predicate is true or fails."""
        assert self._positions is not None
        try:
            return self._positions(batch, context)
        except MemQLError:
            context.memo[self.attempt] = True
            if batch.length == 1:
                return np.zeros(1, np.int64)
        rows = [i for i in range(batch.length) if len(self._found(batch.slice(i, i + 1), context))]
        return np.array(rows, np.int64)

    def describe(self) -> str:
        return show(self.predicate) + (" (or fails)" if self.lenient else "")


class BoundNodes(Operator):
    """The rows on which variables are nodes, of a pattern that finds them bound: null matches nothing.

    Anything else there is a TypeMismatch.
    """

    input: Operator
    variables: tuple[str, ...]

    @property
    def makes_rows(self) -> bool:
        return False

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        def kept(batch: Batch) -> Batch | None:
            batch, _ = with_nodes(batch, *self.variables)
            return batch if batch.length else None

        for batch in context.batches(self.input, frame):
            yield from prefixed(batch, kept)

    def describe(self) -> str:
        return ", ".join(map(show_variable, self.variables))
