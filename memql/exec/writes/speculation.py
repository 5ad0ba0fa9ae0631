"""Run an inner plan that writes for many rows at once, and fall back unless the outcome is that of single rows.

There are two kinds of attempt. ``logged_updates`` is the quicker one, for plans whose only conflicts are those of their
SET items. ``waves`` is the last resort for any other. An invalid attempt, or one with an error, is rolled back. The
rows that neither can run together run alone.

Most loads have conflicts: an edge list sets the names of both endpoints, and one row's target is another's source.
Waves come last, because a hot key makes a wave of each of its rows, whereas logged updates take one batch. A first
attempt has 32 rows, and each rollback is a debt that single rows must pay off before the next. So a subquery in which
every row depends on the one before loses little. The ids of new elements may differ from those of single rows.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from functools import partial
from itertools import pairwise, repeat
from typing import Final

from msgspec import Struct, field

from memoradb.core.columnar.batch import Batch
from memoradb.core.columnar.columns import IntArray
from memoradb.core.errors import MemQLError, QueryMemoryExceeded

from ..runtime.context import Context
from ..runtime.operator import Operator
from ..subqueries.independence import STATEMENT_STATE, OrderMatters, RunRows, run_alone
from .footprints import BodyReads, Learned
from .logged_updates import LoggedUpdates
from .waves import Waves

ROWS_MIN: Final = 8
"""Fewer rows are not worth an attempt in waves, which takes about as long as this many single rows."""

PROBE_ROWS: Final = 32
"""The rows of the first attempt in waves, so that little is wasted if each row depends on the one before."""

_BATCH_GAIN: Final = 8
"""How many rows of an attempt take as long as one single row."""
_WRITES_PER_ROW: Final = 100
"""How many of the transaction's writes are indexed again, after a rollback, in the time of one single row."""
_REPAID_PER_ROW: Final = 1 / 16
"""The share of a single row's time that may be lost to failed attempts."""
RISK: Final = 1 / 4
"""The debt, as a share of its rows, up to which a batch is tried."""
_VIOLATIONS_SHARE: Final = 1 / 50
"""The share of invalid rows up to which cutting around them is quicker than waves."""


class _Account(Struct):
    """What the attempts of one clause have shown in a statement."""

    debt: float = 0.0
    """The time that rollbacks have lost and later rows have not made up for, in single rows."""
    prefers_waves: bool = False
    passed_probe: bool = False
    learned: Learned = field(default_factory=Learned)

    def may_try(self, rows: Batch) -> bool:
        return self.debt <= RISK * rows.length


class Speculation(Struct, frozen=True, eq=False):
    """The attempts that suit one inner plan."""

    logged: LoggedUpdates | None
    reads: BodyReads | None
    """None if the plan cannot run in waves."""

    @property
    def has_waves(self) -> bool:
        return self.reads is not None

    def run(self, inner: Operator, rows: Batch, run_rows: RunRows, context: Context) -> Iterator[Batch]:
        """Yield the output for ``rows`` that conflict at most by their SET items. ``run_rows`` runs ``inner`` once."""
        assert self.logged is not None
        account = self._account(context)
        waiting = [rows]
        while waiting:
            piece = waiting.pop()
            if piece.length == 1 or account.prefers_waves or not account.may_try(rows):
                yield from self.run_dependent(piece, run_rows, context)
                continue
            outcome = _tried(partial(self.logged.attempt, inner, piece, run_rows), piece, account, context)
            if not isinstance(outcome, OrderMatters):
                yield from outcome
            elif self.has_waves and (outcome.rows is None or len(outcome.rows) > _VIOLATIONS_SHARE * piece.length):
                account.prefers_waves = outcome.rows is not None
                account.debt = 0.0  # it says nothing about waves
                yield from self.run_dependent(piece, run_rows, context)
            elif outcome.rows is None:
                yield from _alone(piece, run_rows, account, context)
            else:
                waiting += reversed(_cut_around(piece, outcome.rows))

    def run_dependent(self, rows: Batch, run_rows: RunRows, context: Context) -> Iterator[Batch]:
        """Yield the output for ``rows`` that may conflict in any way."""
        account = self._account(context)
        if not self.has_waves or rows.length < ROWS_MIN:
            yield from _alone(rows, run_rows, account, context)
            return
        start = 0
        while start < rows.length:
            takes_rest = account.passed_probe or rows.length - start < 2 * PROBE_ROWS
            piece = rows.slice(start, rows.length if takes_rest else start + PROBE_ROWS)
            output = self._in_waves(piece, run_rows, account, context) if account.may_try(piece) else None
            account.passed_probe = output is not None
            yield from _alone(piece, run_rows, account, context) if output is None else output
            start += piece.length

    def _in_waves(self, rows: Batch, run_rows: RunRows, account: _Account, context: Context) -> list[Batch] | None:
        assert self.reads is not None
        waves = Waves(rows, self.reads, account.learned)
        while waves.may_succeed:
            outcome = _tried(partial(waves.attempt, run_rows), rows, account, context)
            if not isinstance(outcome, OrderMatters):
                if context.profile is not None:
                    context.profile.took(repeat("waves", waves.count))
                return outcome
        return None

    def _account(self, context: Context) -> _Account:
        accounts: dict[Speculation, _Account] = context.memo.setdefault(STATEMENT_STATE, {})
        return accounts.get(self) or accounts.setdefault(self, _Account())


def _tried(
    attempt: Callable[[Context], list[Batch]], rows: Batch, account: _Account, context: Context
) -> list[Batch] | OrderMatters:
    """Return the output of an attempt, or else take back all that it did, and return why."""
    writer = context.writer
    savepoint = writer.savepoint()
    notifications = dict(context.notifications)
    try:
        output = attempt(context)
    except (OrderMatters, MemQLError, QueryMemoryExceeded) as failure:
        writer.rollback_to(savepoint)
        context.notifications.clear()
        context.notifications.update(notifications)
        counters = writer.counters
        writes = counters.nodes_created + counters.relationships_created + counters.properties_set
        account.debt += ROWS_MIN + rows.length / _BATCH_GAIN + writes / _WRITES_PER_ROW
        return OrderMatters(failure.rows if isinstance(failure, OrderMatters) else None)
    account.debt -= rows.length
    return output


def _alone(rows: Batch, run_rows: RunRows, account: _Account, context: Context) -> Iterator[Batch]:
    account.debt -= _REPAID_PER_ROW * rows.length
    return run_alone(rows, run_rows, context)


def _cut_around(batch: Batch, rows: IntArray) -> list[Batch]:
    """Cut ``batch`` so that each of ``rows`` is alone."""
    cuts = sorted({0, batch.length, *rows.tolist(), *(rows + 1).tolist()})
    return [batch.slice(start, stop) for start, stop in pairwise(cuts)]
