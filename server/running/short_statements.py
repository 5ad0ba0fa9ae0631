"""Remember which statements and transactions are cheap enough for an event loop; see ``on_loop``."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

from msgspec.structs import astuple

from memoradb.core.counters import Counters
from memoradb.core.errors import MemoraDBError
from memoradb.memql.plan.restart import Restart
from memoradb.memql.result import StatementResult
from memoradb.storage.overlay.indexed_text import indexes_more_than
from memoradb.storage.overlay.overlay import Overlay
from memoradb.storage.transactions.transaction import Transaction

SHORT_NS: Final = 5_000_000
"""The mean processor time of a short statement. A worker would keep the interpreter from the loop as long."""

LOOP_BUDGET_NS: Final = 10_000_000
"""Processor time for which one run may block the loop, and thus all other clients, before it moves to a worker."""

SHORT_ROWS_MAX: Final = 1_000
"""A larger result takes long to encode, however quickly it was found."""

SHORT_CHANGES_MAX: Final = 400
"""The changes of a commit on the loop. With four indexes to update, each takes about 12 microseconds."""

SHORT_WRITTEN_BYTES_MAX: Final = 1 << 20
"""The size of the values of such a commit. Encoding and storing a byte takes about 4 nanoseconds."""

SHORT_INDEXED_MAX: Final = 8_192
"""The characters that it indexes. Each takes 0.3 microseconds in a text index, and about 1 in a full-text index."""

SHORT_TEXT_MAX: Final = 4_096
"""Maximum length, in characters, of a statement that is remembered."""

SHORT_MAX: Final = 10_000
"""Maximum number of statements that are remembered."""


def are_few(changes: Counters) -> bool:
    """Return whether changes are few enough for the loop. A statement makes them far faster than they are applied."""
    return sum(astuple(changes)) <= SHORT_CHANGES_MAX


def has_short_values(overlay: Overlay) -> bool:
    """Return whether a commit of few changes also has few bytes to store and to index."""
    if overlay.memory is not None and overlay.memory.written > SHORT_WRITTEN_BYTES_MAX:
        return False
    return not indexes_more_than(overlay, SHORT_INDEXED_MAX)


@dataclass(slots=True)
class Usage:
    """What the runs of one statement have shown."""

    writes: bool
    mean_ns: int

    def add(self, used_ns: int) -> None:
        """Update the moving mean. One outlier, as from a garbage collection, leaves a quick statement short."""
        self.mean_ns += ((used_ns if used_ns < LOOP_BUDGET_NS else LOOP_BUDGET_NS) - self.mean_ns) // 4


class ShortStatements:
    """The recent processor time of statements that can be restarted. Any thread may use it."""

    def __init__(self) -> None:
        self._usages: dict[str, Usage] = {}
        self._long_runs: dict[str, int] = {}
        """For the statements whose latest run took longer than ``SHORT_NS``, how many have done so in a row."""

    def get(self, text: str) -> Usage | None:
        """Return the usage of a statement if it is short."""
        usage = self._usages.get(text)
        return usage if usage is not None and usage.mean_ns <= SHORT_NS else None

    def is_long(self, text: str) -> bool:
        """Return whether a statement is usually long. One slow run may only have filled caches."""
        return self._long_runs.get(text, 0) > 1

    def ran(
        self, text: str, result: StatementResult, used_ns: int, inside: Transaction | None, was_streamed: bool = False
    ) -> None:
        """Record a run that has succeeded."""
        if used_ns > SHORT_NS and len(text) <= SHORT_TEXT_MAX:
            if len(self._long_runs) >= SHORT_MAX:
                self._long_runs.clear()
            self._long_runs[text] = self._long_runs.get(text, 0) + 1
        elif self._long_runs:
            self._long_runs.pop(text, None)
        if was_streamed:
            used_ns = LOOP_BUDGET_NS
        plan = result.plan
        if plan is None or plan.restart is not Restart.ANY_TIME:
            self._usages.pop(text, None)
            used_ns = LOOP_BUDGET_NS
        elif len(text) <= SHORT_TEXT_MAX:
            if result.row_count > SHORT_ROWS_MAX or not (plan.read_only or are_few(result.summary.counters)):
                used_ns = LOOP_BUDGET_NS
            if (usage := self._usages.get(text)) is not None:
                usage.add(used_ns)
            else:
                if len(self._usages) >= SHORT_MAX:
                    self._usages.clear()
                self._usages[text] = Usage(not plan.read_only, min(used_ns, LOOP_BUDGET_NS))
        if inside is not None:
            inside.used_ns += used_ns

    def is_small(self, transaction: Transaction) -> bool:
        """Return whether a transaction has done so little that its commit is short too."""
        overlay = transaction.overlay
        try:
            return transaction.used_ns < LOOP_BUDGET_NS and are_few(overlay.counters) and has_short_values(overlay)
        except MemoraDBError:  # a value cannot be read, which is for the commit to report
            return False
