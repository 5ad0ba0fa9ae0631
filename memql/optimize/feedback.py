"""Replan statements whose cardinality estimates prove wrong at run time.

A *watched* run counts the rows of each operator. The first run of a plan is watched. After an unusually slow run,
finished or stopped, so is the next one with the same values. If an operator's output per input row is off by more than
``FACTOR``, the next run with those values replans with corrections (``cost.corrections``). Other values and other
statements keep their plans, and feedback never restarts a run.

Small runs are ignored, and an operator that was stopped early only gives a lower bound. Writing plans are never
watched, since more than cost determines their shape.
"""

from __future__ import annotations

from collections.abc import Iterator
from math import prod
from typing import Final

from msgspec.structs import replace

from ..cost.corrections import corrected, part_of_degree
from ..exec.paths.expand import Expand
from ..exec.runtime.operator import Operator
from ..exec.runtime.profile import Profile
from .plan_choice import PlanChoice
from .planner import PhysicalPlan, RunState
from .probes import Parameters

FACTOR: Final = 8.0
"""The tolerated ratio between actual and estimated rows, in either direction."""

REPLANS_MAX: Final = 3
"""The maximum number of replans for one set of values; some estimates stay wrong despite corrections."""

ROWS_MIN: Final = 2_000
"""Runs whose operators produce fewer rows in total are ignored; they take well under a millisecond."""

SLOW_NS: Final = 5_000_000
"""The next run is watched if a run exceeds this many nanoseconds and ``SLOWER`` times the usual duration.

Planning a pattern of a few hops takes about as long, so a quicker run has little to gain.
"""

SLOWER: Final = 8

REGRESSION: Final = 2
"""A corrected plan is withdrawn at once if it takes this many times as long as an earlier one; less may be noise."""


def ran(choice: PlanChoice, plan: PhysicalPlan, parameters: Parameters, root: Operator, profile: Profile) -> bool:
    """Learn from a watched run, finished or not, and return whether these values will be planned again.

    ``root`` is what ran: the operators of ``plan``, or of its variant for the view.
    """
    runs, rival = plan.runs, plan.runs.rival
    rows, time_ns = profile.totals()
    runs.watched, runs.usual_ns = False, time_ns
    is_finished = profile.was_drained(root)
    errors = [(operator, _wrong_by(operator, profile)) for operator in _operators(root)] if rows >= ROWS_MIN else []
    learned = _corrections(plan, errors)
    if learned is None and not is_finished and time_ns > max(SLOW_NS, FACTOR * plan.cost_ns):
        # A search may be stopped before it has produced a row. Only its time shows that it was underestimated.
        slowest = max(_operators(root), key=lambda operator: _time_ns(operator, profile))
        learned = _corrections(plan, [(slowest, time_ns / max(1.0, plan.cost_ns))])
    if plan.revision >= REPLANS_MAX or (plan.revision and time_ns <= SLOW_NS):
        learned = None
    if rival is not None:
        # A somewhat slower plan may still lead to a better one. The last has to beat the rival.
        is_last = time_ns > SLOW_NS and (learned is None or not is_finished)
        if time_ns > (1 if is_last else REGRESSION) * rival.runs.usual_ns:
            choice.assign(parameters, rival)
            return False
    if learned is None:
        return False
    runs.usual_ns = int(min(time_ns, plan.cost_ns))  # other values that are as slow must be noticed too
    if is_finished and (rival is None or time_ns < rival.runs.usual_ns):
        rival = replace(plan, runs=RunState(is_final=True, usual_ns=time_ns))
    choice.assign(parameters, replace(plan, runs=RunState(learned=learned, rival=rival)))
    return True


def took(choice: PlanChoice, plan: PhysicalPlan, parameters: Parameters, time_ns: int) -> None:
    """Report a finished or stopped run; watch the next one with these values if it was unusually slow."""
    if not plan.logical.read_only or plan.runs.is_final or time_ns <= max(SLOW_NS, SLOWER * plan.runs.usual_ns):
        return
    assigned = choice.assigned(parameters)
    if assigned is None or assigned is plan:  # otherwise this run was watched, and has had its consequence
        choice.assign(parameters, replace(plan, runs=RunState(watched=True, rival=plan.runs.rival)))


def _corrections(plan: PhysicalPlan, errors: list[tuple[Operator, float]]) -> dict[str, float] | None:
    """Return the corrections of ``plan`` with these errors added, or None if all are tolerable."""
    factors = dict(plan.corrections)
    seen: dict[str, list[float]] = {}
    for operator, error in errors:
        if operator.estimate is not None and not 1 / FACTOR <= error <= FACTOR:
            parts = operator.estimate.parts
            for part in parts:
                seen.setdefault(part, []).append(error ** (1 / len(parts)))
            if parts and error > FACTOR and isinstance(operator, Expand) and (below := operator.input.estimate):
                # The source is a hub in later patterns too, even in those that this run has not reached.
                degree = error * operator.estimate.rows / max(below.rows, 1e-6)
                factors[part_of_degree(operator.source, operator.types, operator.direction)] = degree
    for part, own in seen.items():  # like hops of a pattern share a part, and show the same error once each
        factors[part] = corrected(factors.get(part, 1.0), prod(error ** (1 / len(own)) for error in own))
    return None if factors == plan.corrections else factors


def _time_ns(operator: Operator, profile: Profile) -> int:
    measured = profile.measured(operator)
    return 0 if measured is None else measured.time_ns


def _operators(root: Operator) -> Iterator[Operator]:
    yield root
    children = root.children
    if "ordered_index_scan" in root.switches:
        children = children[1:]  # the first elements of an index are no fair sample, so only the fallback counts
    elif "range_join" in root.switches:
        children = children[:2]  # nor are those that it finds for single rows
    elif "node_sets" in root.switches:
        children = children[:1]  # sets are chosen by real degrees, not by estimates
    for child in children:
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
