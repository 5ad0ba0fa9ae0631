"""Choose among the plans of one statement by its parameter values, before it runs.

The results of the statement's ``probes`` are a point, and each plan was made for one such point. Cost grows at most in
proportion to each selectivity. So if some have grown by G in all and the others have shrunk by L, a plan costs at most
G times its estimate, and G * L times as much as the best plan. It is reused if either bound is low.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable
from math import log2
from typing import Final, TypeAlias

from .plan_cache import PlanCache
from .planner import PhysicalPlan
from .probes import CHEAP_NS, Parameters, digest

STEPS: Final = 2
"""Selectivities are rounded to this many steps per doubling."""

DISTANCE_MAX: Final = 3
"""The steps between a plan's point and those that it serves: the most that keeps G * L below 3."""

PLANS_MAX: Final = 32
"""The plans that a statement keeps by selectivity, and again for exact values."""

POINTS_MAX: Final = 1_024
"""The points for which a statement remembers its choice."""

_Point: TypeAlias = tuple[int, ...]
_ANY_VERSION: Final = (0, 0)  # the whole choice is dropped when schema or statistics change


class PlanChoice:
    """The plans of one statement. Threads share it; a race at worst plans twice."""

    __slots__ = ("_chosen", "_exact", "_plans", "depends_on_values", "first")

    def __init__(self, first: PhysicalPlan, parameters: Parameters) -> None:
        self._plans: list[tuple[_Point, PhysicalPlan]] = []
        self._chosen: dict[_Point, PhysicalPlan] = {}
        self._exact: PlanCache[PhysicalPlan] | None = None
        self.start_with(first, parameters)

    def start_with(self, first: PhysicalPlan, parameters: Parameters) -> None:
        """Enter the plan that was made for ``parameters``, as the first or in place of a draft."""
        self.first = first
        self.depends_on_values = bool(first.probes)
        """If false, ``first`` serves all values, and callers need not ask."""
        if first.probes and first.logical.parameters <= parameters.keys():
            self._plans.append((self._point(parameters), first))

    def plan_for(self, parameters: Parameters, make: Callable[[], PhysicalPlan]) -> PhysicalPlan:
        """Return the plan for these values. ``make`` plans the statement for them if none suits."""
        if self._exact is not None and (plan := self.assigned(parameters)):
            return plan
        if not self.first.probes or not self.first.logical.parameters <= parameters.keys():
            return self.first
        point = self._point(parameters)
        plan = self._chosen.get(point)
        if plan is None:
            plan = self._nearest(point) or self._add(point, make())
            if len(self._chosen) >= POINTS_MAX:
                self._chosen.clear()
            self._chosen[point] = plan
        return plan

    def assigned(self, parameters: Parameters) -> PhysicalPlan | None:
        """Return the plan that was assigned to exactly these values, if any."""
        return None if self._exact is None else self._exact.get(self._key(parameters), _ANY_VERSION)

    def assign(self, parameters: Parameters, plan: PhysicalPlan) -> None:
        """Use ``plan`` for exactly these values."""
        if self._exact is None:
            self._exact = PlanCache(PLANS_MAX)
        self._exact.put(self._key(parameters), _ANY_VERSION, plan)
        self.depends_on_values = True

    def _key(self, parameters: Parameters) -> str:
        return str(digest(self.first.logical.parameters, parameters))

    def _point(self, parameters: Parameters) -> _Point:
        steps: list[int] = []
        for probe in self.first.probes:
            estimate = probe.estimate(parameters)
            steps.append(round(STEPS * log2(estimate if estimate > probe.least else probe.least)))
        return tuple(steps)

    def _add(self, point: _Point, plan: PhysicalPlan) -> PhysicalPlan:
        if len(self._plans) >= PLANS_MAX:
            self._chosen.clear()  # it would keep the oldest plan alive
        self._plans = [*self._plans[1 - PLANS_MAX :], (point, plan)]
        return plan

    def _nearest(self, point: _Point) -> PhysicalPlan | None:
        """Return the nearest of the plans that suit ``point``, if any does."""
        # Once plans displace each other, each serves more points, or widely spread values would never stop planning.
        distance_max = DISTANCE_MAX if len(self._plans) < PLANS_MAX else 2 * DISTANCE_MAX
        suitable: dict[int, PhysicalPlan] = {}
        for origin, plan in self._plans:
            grown = self._growth(origin, point)
            distance = grown + self._growth(point, origin)
            if distance <= distance_max or plan.cost_ns <= CHEAP_NS * 2 ** (-grown / STEPS):
                suitable.setdefault(distance, plan)
        return suitable[min(suitable)] if suitable else None

    def _growth(self, origin: _Point, point: _Point) -> int:
        """Sum the steps by which selectivities have grown. The probes of one condition count once."""
        grown: dict[Hashable, int] = {}
        for probe, before, now in zip(self.first.probes, origin, point, strict=True):
            grown[probe.subject] = max(grown.get(probe.subject, 0), now - before)
        return sum(grown.values())
