"""Cached degree and selectivity estimates for join ordering."""

from __future__ import annotations

from math import prod
from typing import Final

from memoradb.storage.view import Direction, Follows

from ...cost.cardinality import degree, degree_of_reached, label_rows
from ...cost.constants import RARE_SHARE
from ...cost.corrections import part_of_degree
from ...plan.expr import Expr, Or
from .access_path import AccessPath
from .bitsets import PatternIndex
from .or_shares import shares_of
from .partial_plan import State
from .parts import name_of, part_of_follow
from .steps import Follow
from .subgraphs import bits

TERMS_MAX: Final = 12
"""Only this many of the most selective terms on the same variables count; back-off leaves the rest almost no weight."""


class Estimates:
    """Estimates degrees and selectivities in one pattern, conditioned on the steps of a partial plan."""

    def __init__(self, pattern: PatternIndex) -> None:
        self._pattern = pattern
        self.statistics = pattern.catalog.statistics
        self._name = name_of(pattern.graph) if pattern.catalog.corrections else ""
        self._named = {n.variable: n.labels for n in pattern.graph.nodes}
        self._corrects = bool(pattern.catalog.corrections)
        self._number = pattern.number
        self._near = {v: (near, pattern.about.get(v, 0)) for v, near in pattern.incidence.items()}
        """For each node, the bitsets of the relationships and predicates that affect its estimated degree."""
        self._led_by: dict[str, dict[Follows, int]] = {}
        """For each node, the bitset of the relationships that lead to it, per types and direction."""
        for variable, met in pattern.met.items():
            ways = self._led_by[variable] = {}
            for number, towards, _ in met:
                if towards is not None:
                    ways[towards] = ways.get(towards, 0) | number
        self._reached_before = {name: pattern.catalog.scope.reached_by(name) for name in pattern.graph.arguments}
        """For each node of the input, the relationships by which earlier patterns have led to it."""
        self._sizes: dict[tuple[str, ...], float] = {}
        self._known_degrees: dict[tuple[object, ...], float] = {}
        self._known_shares: dict[tuple[object, ...], float] = {}
        self._known_means: dict[tuple[int, bool, int, int], tuple[float, float]] = {}
        self._known_corrections: dict[tuple[str, bool, bool, bool], float] = {}
        self._counted = 0
        """The bitset of the predicates that estimates consider."""
        for alike in pattern.alike.values():
            if alike.bit_count() <= TERMS_MAX:
                self._counted |= alike
            else:
                ranked = sorted(bits(alike), key=lambda n: pattern.selectivity.of(pattern.graph.predicates[n]))
                self._counted |= sum(1 << number for number in ranked[:TERMS_MAX])

    def degrees(self, state: State, step: Follow) -> tuple[float, float]:
        """Estimate the fan-out of ``step`` per row, before and after checking the target's labels."""
        relationships, predicates = self._near[step.source]
        number = self._number[step.relationship.variable]
        key = (number, step.backwards, state.solved & relationships, (state.done | state.keyed) & predicates)
        found = self._known_means.get(key)
        if found is None:
            found = self._known_means[key] = self._means(state, step)
        return self._corrected(*found, state, step) if self._corrects else found

    def _corrected(self, mean: float, kept: float, state: State, step: Follow) -> tuple[float, float]:
        """Adjust the result of ``_means`` to what earlier runs have seen."""
        factor = self.correction(step)
        if step.into or step.relationship.length is not None:
            return mean, kept * factor
        if factor >= 1.0 and mean and self._is_given(step.source, state):
            part = part_of_degree(step.source, step.relationship.types, step.direction)
            if (seen := self._pattern.catalog.corrections.factor(part)) > 1.0:
                factor = max(factor, seen / mean)
        return mean * factor if step.bare else max(mean, kept * factor), kept * factor

    def _is_given(self, variable: str, state: State) -> bool:
        """Return whether the input or a key decides a node, so that its degrees are the same in any join order."""
        pattern = self._pattern
        is_anchor = pattern.bit[variable] & pattern.anchors and pattern.about.get(variable, 0) & state.done
        return bool(is_anchor) or variable in pattern.graph.arguments

    def correction(self, step: Follow) -> float:
        """Return the correction factor that earlier runs have observed for this expand."""
        key = (step.relationship.variable, step.backwards, step.into, step.bare)
        if key not in self._known_corrections:
            part = part_of_follow(step, self._named, self._name)
            self._known_corrections[key] = self._pattern.catalog.corrections.factor(part)
        return self._known_corrections[key]

    def _means(self, state: State, step: Follow) -> tuple[float, float]:
        """Compute ``degrees`` without corrections; of ``state``, only the steps at the source node matter."""
        relationship = step.relationship
        source, target = self._pattern.labels.get(step.source, ()), self._pattern.labels.get(step.target, ())
        mean = kept = 0.0
        for reached_by in self._reached_by(state, step) or (None,):
            mean = max(mean, self._degree(source, reached_by, relationship.types, (), step.direction))
            kept = max(kept, self._degree(source, reached_by, relationship.types, target, step.direction))
        tested = self._pattern.about.get(step.source, 0) & (state.done | state.keyed)
        if tested and len(relationship.types) == 1 and relationship.length is None:
            # Filtered nodes may have atypical degrees: scale by the selectivity among relationship endpoints.
            met_by = Follows(relationship.types, step.direction)
            share = self._tested_share(step.source, tested, self._met_by(state, step.source))
            met = self._tested_share(step.source, tested, met_by)
            if max(share, met) > RARE_SHARE:  # otherwise the sample is too small
                mean, kept = mean * met / max(share, 1e-12), kept * met / max(share, 1e-12)
        return mean, kept

    def target_weight(self, state: State, step: Follow) -> float:
        """Estimate the degree of the already filtered or matched target nodes relative to the mean degree."""
        if self._is_given(step.target, state):
            back, labels = self._pattern.step_of(step.relationship, not step.backwards, False), self._pattern.labels
            ends = labels.get(back.source, ()), labels.get(back.target, ())
            mean = self._degree(ends[0], None, step.relationship.types, ends[1], back.direction)
            # A correction of this step has the target's true degree in it already.
            degrees = self._means if self._corrects and self.correction(step) != 1.0 else self.degrees
            return degrees(state, back)[1] / mean if mean else 1.0
        tested = self._pattern.about.get(step.target, 0) & (state.done | state.keyed)
        if not tested or len(step.relationship.types) != 1:
            return 1.0
        met_by = Follows(step.relationship.types, step.direction.reversed)
        share, met = self._tested_share(step.target, tested, None), self._tested_share(step.target, tested, met_by)
        return met / max(share, 1e-12) if max(share, met) > RARE_SHARE else 1.0

    def _met_by(self, state: State, variable: str) -> Follows | None:
        """Return a solved single-type relationship at ``variable``, as seen from that node."""
        for number, _, seen in self._pattern.met.get(variable, ()):
            if seen is not None and number & state.solved:
                return seen
        return None

    def _tested_share(self, variable: str, predicates: int, met_by: Follows | None) -> float:
        """Estimate the selectivity of a bitset of predicates on a node reached through ``met_by``."""
        predicates &= self._counted
        key = (variable, predicates, met_by)
        found = self._known_shares.get(key)
        if found is None:
            about = self._pattern.selectivity if met_by is None else self._pattern.selectivity.where({variable: met_by})
            found = about.together([self._pattern.graph.predicates[number] for number in bits(predicates)])
            self._known_shares[key] = found
        return found

    def nodes_with(self, labels: tuple[str, ...]) -> float:
        """Return the number of nodes with ``labels``, but at least 1."""
        found = self._sizes.get(labels)
        if found is None:
            found = self._sizes[labels] = max(1.0, label_rows(self.statistics, labels))
        return found

    def _degree(
        self,
        source: tuple[str, ...],
        reached_by: Follows | None,
        types: tuple[str, ...],
        target: tuple[str, ...],
        direction: Direction,
    ) -> float:
        key = (source, reached_by, types, target, direction)
        found = self._known_degrees.get(key)
        if found is None:
            if reached_by is None:
                found = degree(self.statistics, source, types, target, direction)
            else:
                found = degree_of_reached(self.statistics, source, reached_by, types, target, direction)
            self._known_degrees[key] = found
        return found

    def _reached_by(self, state: State, step: Follow) -> list[Follows]:
        """Return the solved relationships that lead to the step's source; they bias it towards high degrees."""
        found = [towards for towards, numbers in self._led_by[step.source].items() if numbers & state.solved]
        return found + self._reached_before.get(step.source, [])

    def share_kept(self, number: int, state: State) -> float:
        """Estimate the selectivity of predicate ``number``, given those already applied to the same variables."""
        if not self._counted >> number & 1:
            return 1.0
        same = self._pattern.alike[self._pattern.reads[number]] & self._counted & (state.done | state.keyed)
        subject = self._pattern.subject[number]
        if subject is not None:
            met_by = self._met_by(state, subject)
            before = self._tested_share(subject, same, met_by) if same else 1.0
            return min(1.0, self._tested_share(subject, same | 1 << number, met_by) / max(before, 1e-12))
        if not same:
            return self._beyond_implied(self._pattern.graph.predicates[number])
        found = self._known_shares.get((number, same))
        if found is None:
            predicates = self._pattern.graph.predicates
            found = self._pattern.selectivity.given(predicates[number], [predicates[other] for other in bits(same)])
            self._known_shares[number, same] = found
        return found

    def _beyond_implied(self, predicate: Expr) -> float:
        """Estimate the selectivity of a predicate among the rows that the pattern's tests of its shares have left."""
        selectivity = self._pattern.selectivity
        kept = selectivity.of(predicate)
        if not isinstance(predicate, Or):
            return kept
        implied = [share for share in shares_of(predicate) if share in self._pattern.graph.predicates]
        return min(1.0, kept / max(prod(map(selectivity.of, implied)), 1e-12))

    def share(self, variable: str, path: AccessPath | None = None) -> float:
        """Estimate the selectivity of a node's own predicates, except those that ``path`` enforces."""
        share = 1.0
        for number in self._pattern.readers.get(self._pattern.bit[variable].bit_length() - 1, ()):
            predicate = self._pattern.graph.predicates[number]
            if self._pattern.reads[number] == self._pattern.bit[variable] and not (
                path is not None and self._pattern.path_answers[id(path)] & (1 << number)
            ):
                share *= self._pattern.selectivity.of(predicate)
        return share
