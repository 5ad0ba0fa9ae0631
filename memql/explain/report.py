"""Collects the content of EXPLAIN and PROFILE, independent of the output format."""

from __future__ import annotations

from typing import Final, Literal

from msgspec import Struct

from ..cost.constants import DEFAULT_COSTS
from ..exec.runtime.profile import Profile
from ..optimize.planner import PhysicalPlan
from ..plan.nodes import LogicalNode
from ..rewrite.driver import RULES, Firing
from ..rewrite.switches import ALTERNATIVES
from .lines import PlanLine, Stages, logical_lines, physical_lines
from .wording import alternative_in_words, assumption_in_words, fact_in_words, rule_in_words, statistic_in_words

WARNED_FROM: Final = 10.0
"""The q-error above which PROFILE warns about an estimate."""

CHANGED_MAX: Final = 6
"""The maximum number of removed lines, and of added lines, shown per rule application."""

type Stage = Literal["draft", "full", "restarted"]
"""Which plan ran: a draft, the full plan, or the full plan after a draft had stopped."""

_RULE_NAMES: Final = frozenset(rule.__name__ for rule in RULES)


class Fired(Struct, frozen=True):
    """A rewrite rule that fired, with its summary and, for VERBOSE, the plan lines that it removed and added."""

    name: str
    sentence: str
    before: tuple[str, ...] = ()
    after: tuple[str, ...] = ()


class Statistic(Struct, frozen=True):
    """A statistic that the planner used, with its subject and value formatted for display."""

    of: str
    known: str


class Report(Struct, frozen=True):
    """The content of EXPLAIN or PROFILE for one plan.

    ``rules`` lists rewrite rules in firing order, deduplicated unless VERBOSE. ``taken`` maps the physical strategies
    used to their descriptions. ``statistics`` is filled only for VERBOSE. ``bytes_most`` and ``disk_bytes_most`` are
    the statement's peak memory and spill size, or None if it was not run.
    """

    verbose: bool
    logical: list[PlanLine]
    physical: list[PlanLine]
    rules: tuple[Fired, ...]
    taken: dict[str, str]
    facts: tuple[str, ...]
    statistics: tuple[Statistic, ...]
    corrections: dict[str, float]
    revision: int
    calibrated: bool
    bytes_most: int | None = None
    disk_bytes_most: int | None = None
    stage: Stage = "full"

    @property
    def profiled(self) -> bool:
        """Whether the statement was run."""
        return self.bytes_most is not None

    @property
    def surprises(self) -> list[tuple[int, PlanLine]]:
        """The (operator number, line) pairs whose q-error exceeds ``WARNED_FROM``, worst first."""
        found = [(n, x) for n, x in numbered(self.physical) if n and (x.q_error or 0.0) > WARNED_FROM]
        return sorted(found, key=lambda item: -(item[1].q_error or 0.0))


def numbered(lines: list[PlanLine]) -> list[tuple[int, PlanLine]]:
    """Number the operator lines from 1. Other lines get 0."""
    found: list[tuple[int, PlanLine]] = []
    number = 0
    for line in lines:
        number += line.is_operator
        found.append((number if line.is_operator else 0, line))
    return found


def report(
    plan: PhysicalPlan, profile: Profile | None = None, stages: Stages | None = None, follows_draft: bool = False
) -> Report:
    """Build the report for ``plan``, including measurements if ``profile`` is given."""
    verbose = plan.reasons is not None
    taken = {name: alternative_in_words(name) for name in plan.rules if name in ALTERNATIVES}
    stage: Stage = "restarted" if follows_draft else "full"
    if plan.draft is not None:
        stage = "draft"
    return Report(
        verbose,
        logical_lines(plan.rewritten),
        physical_lines(plan.root, profile, stages),
        _fired(plan),
        taken,
        tuple(sorted([*map(fact_in_words, plan.facts), *map(assumption_in_words, plan.assumptions)])),
        _statistics(plan),
        dict(sorted(plan.corrections.items())),
        plan.revision,
        plan.costs != DEFAULT_COSTS,
        None if profile is None else profile.bytes_most,
        None if profile is None else profile.disk_bytes_most,
        stage,
    )


def _fired(plan: PhysicalPlan) -> tuple[Fired, ...]:
    sentences = {rule.__name__: rule_in_words(rule) for rule in RULES}
    if plan.reasons is None:
        return tuple(Fired(name, sentences[name]) for name in dict.fromkeys(plan.rules) if name in _RULE_NAMES)
    return tuple(_changed(firing, sentences) for firing in plan.reasons.firings)


def _changed(firing: Firing, sentences: dict[str, str]) -> Fired:
    before, after = _shown(firing.before), _shown(firing.after)
    gone = tuple(line for line in before if line not in after)[:CHANGED_MAX]
    new = tuple(line for line in after if line not in before)[:CHANGED_MAX]
    name = firing.rule.__name__
    return Fired(name, sentences[name], gone, new)


def _shown(node: LogicalNode) -> list[str]:
    return [f"{line.name}  {line.details}".rstrip() for line in logical_lines(node)]


def _statistics(plan: PhysicalPlan) -> tuple[Statistic, ...]:
    if plan.reasons is None:
        return ()
    found: dict[tuple[str, str], None] = {}
    for asked in plan.reasons.asked:
        said = statistic_in_words(asked)
        if said is not None:
            found[said] = None
    return tuple(Statistic(of, known) for of, known in found)


def why(line: PlanLine) -> str:
    """Return a sentence on why the operator was chosen, or an empty string if it had no alternatives."""
    if not line.alternatives or line.cost_ns is None:
        return ""
    best = min(line.alternatives, key=lambda other: other.cost)
    if best.cost < line.cost_ns:
        return "Something cheaper up to here leaves more to be done after it."
    if best.cost <= line.cost_ns * 1.001:
        return "As cheap as the next best, and looked at first."
    return f"Expected to be the cheapest: the next best costs {times(best.cost, line.cost_ns)} as much."


def times(cost: float, chosen: float) -> str:
    """Format the ratio of ``cost`` to ``chosen``, such as "2.50 times"."""
    factor = cost / max(chosen, 1e-9)
    return f"{factor:,.2f} times" if factor < 10 else f"{min(factor, 1e9):,.0f} times"
