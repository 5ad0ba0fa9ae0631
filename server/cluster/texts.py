"""The statements that are known to need the leader, and which of them may run on the event loop."""

from __future__ import annotations

import math
from time import monotonic
from typing import Final

from memoradb.memql.plan.logical import LogicalPlan

from ..core import SHORT_MAX, SHORT_TEXT_MAX

OVERRUN_SECONDS: Final = 0.1
"""How long each overrun of the loop's budget counts against a statement."""

OVERRUNS_MAX: Final = 3
"""Overruns that are tolerated at a time, since a garbage collection can cause one."""


class WriteTexts:
    """A bounded set of statements. One whose plan can restart counts as short, except while it keeps overrunning."""

    def __init__(self) -> None:
        self._forgiven_at: dict[str, float] = {}

    def __contains__(self, query: str) -> bool:
        return query in self._forgiven_at

    def add(self, query: str) -> None:
        """Remember a statement, unless its text is long."""
        if query not in self._forgiven_at and len(query) <= SHORT_TEXT_MAX:
            if len(self._forgiven_at) >= SHORT_MAX:
                self._forgiven_at.clear()
            self._forgiven_at[query] = math.inf

    def ran(self, query: str, plan: LogicalPlan | None) -> None:
        """Take note of a statement's plan."""
        if plan and plan.can_restart and self._forgiven_at.get(query) == math.inf:
            self._forgiven_at[query] = 0.0

    def is_short(self, query: str) -> bool:
        """Return whether to try a statement on the loop."""
        return self._forgiven_at.get(query, math.inf) < monotonic() + OVERRUNS_MAX * OVERRUN_SECONDS

    def overran(self, query: str) -> None:
        """Record that a statement had to leave the loop."""
        self._forgiven_at[query] = max(self._forgiven_at.get(query, 0.0), monotonic()) + OVERRUN_SECONDS
