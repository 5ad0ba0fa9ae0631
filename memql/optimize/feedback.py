"""Replan statements whose cardinality estimates prove wrong at run time.

A *watched* run counts the rows of each operator. The first run of a plan is watched, and so is the run after an
unusually slow one. If an operator's output per input row is off by more than ``FACTOR``, a correction is stored
(``cost.corrections``) and the next execution replans. Small runs are ignored, and an operator that was stopped early
only gives a lower bound. Writing plans are never watched, since more than cost determines their shape.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from ..cost.corrections import Corrections
from ..exec.runtime.operator import Operator
from ..exec.runtime.profile import Profile
from .planner import PhysicalPlan

FACTOR: Final = 8.0
"""The tolerated ratio between actual and estimated rows, in either direction."""

REPLANS_MAX: Final = 3
"""The maximum number of replans per statement; some estimates stay wrong despite corrections."""

ROWS_MIN: Final = 2_000
"""Runs whose operators produce fewer rows in total are ignored; they take well under a millisecond."""

SLOW_NS: Final = 1_000_000
"""The next run is watched if a run exceeds this many nanoseconds and ``SLOWER`` times the usual duration."""

SLOWER: Final = 8


class Feedback:
    """Collects the run-time feedback of one database; shared by all its threads."""

    def __init__(self) -> None:
        self.corrections = Corrections()
        self.replanned = 0
        """The number of plans that were marked stale."""

    def ran(self, plan: PhysicalPlan, profile: Profile) -> None:
        """Learn from a finished or aborted watched run, and mark the plan stale if its estimates were wrong."""
        plan.runs.watched = False
        if not plan.logical.read_only or plan.revision >= REPLANS_MAX:
            return
        rows, plan.runs.usual_ns = profile.totals()
        if rows < ROWS_MIN:
            return
        wrong = False
        for operator in _operators(plan.root):
            factor = _wrong_by(operator, profile)
            if 1 / FACTOR <= factor <= FACTOR or operator.estimate is None:
                continue
            parts = operator.estimate.parts
            for part in parts:
                self.corrections.learn(part, factor ** (1 / len(parts)))
                wrong = True
        if wrong:
            plan.runs.stale = True
            self.replanned += 1

    def took(self, plan: PhysicalPlan, time_ns: int) -> None:
        """Report a run slower than ``SLOW_NS``; watch the next one if that is unusual for this plan."""
        if plan.logical.read_only and plan.revision < REPLANS_MAX and time_ns > SLOWER * plan.runs.usual_ns:
            plan.runs.watched = True


def _operators(root: Operator) -> Iterator[Operator]:
    yield root
    # The first elements of an index are no fair sample, so only the fallback of an ordered scan counts.
    for child in root.children[1:] if "ordered_index_scan" in root.switches else root.children:
        yield from _operators(child)
    for subquery in root.subqueries:
        if isinstance(subquery.plan, Operator):
            yield from _operators(subquery.plan)


def _wrong_by(operator: Operator, profile: Profile) -> float:
    """Return the ratio of actual to estimated output per input row, or 1 if it is unknown."""
    estimate, (rows, arguments) = operator.estimate, profile.counted(operator)
    if estimate is None or not estimate.parts or not arguments:
        return 1.0
    came, given = float(arguments), 1.0
    if children := operator.children:
        below = children[0]
        seen = profile.counted(below)[0]
        if below.estimate is None or not seen:
            return 1.0
        came, given = float(seen), max(below.estimate.rows, 1e-6)
    # Clamp both counts to half a row, because ratios of tiny numbers are unreliable.
    expected = max(estimate.rows / given * came, 0.5)
    factor = max(rows, 0.5) / expected
    return factor if profile.was_drained(operator) else max(1.0, factor)  # an early stop gives only a lower bound
