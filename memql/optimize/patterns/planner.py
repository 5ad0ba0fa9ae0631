"""Order the joins of a pattern by dynamic programming over connected subgraphs (DPccp, Moerkotte and Neumann 2006).

The vertices are the unbound pattern nodes, plus one for the input rows. The edges are relationships, index lookups
whose value depends on another node, and equalities between parts that are otherwise unconnected.

Two vertex sets are combined by an access path, an Expand, a multiway intersection or a hash join. A plan for a set
includes every single hop within it, so cycles are closed as early as possible. Predicates are applied as soon as
their variables are bound. The sides of a join are disjoint, except that both may start from one anchor.

Patterns beyond ``VERTICES_MAX`` or ``PAIRS_MAX``, and those of drafts, are planned by ``greedy``.

Enumerating sets of relationships would multiply the states, and rarely find a better plan. EXISTS and a LIMIT of at
most 10,000 avoid hash joins on nodes, which build one side before producing a row.

To keep planning proportional to a statement's length, estimates use only the 12 most selective conditions on the same
variables and a sample of a long IN list, and only the 6 cheapest index lookups are costed.

Equalities on the leading keys of an index, with at most one IN, are looked up for a whole batch. A range or a prefix on
the next key needs a search for each row. So where the equalities leave few elements, a filter does the rest.
"""

from __future__ import annotations

from collections.abc import Sequence
from itertools import chain, pairwise
from typing import Final

from msgspec.structs import replace

from ...exec.runtime.operator import Alternative
from ...plan.pattern import PatternGraph
from ..catalog import PlanningCatalog
from ..probes import CHEAP_NS
from .access_path import AccessPath
from .bitsets import PatternIndex
from .estimates import Estimates
from .extensions import Extensions
from .greedy import SEEK_ROWS_MAX, GreedySearch
from .joins import Joins
from .partial_plan import State
from .steps import (
    Costed,
    Join,
    Step,
    shown,
)
from .subgraphs import bits, components, connected_pairs

VERTICES_MAX: Final = 13
"""The maximum number of vertices for dynamic programming: twelve nodes and the input."""

PAIRS_MAX: Final = 600
"""The maximum number of subgraph pairs for dynamic programming; they take some tens of milliseconds."""

CLOSING_POWER: Final = 0.5
"""In a pattern that is planned greedily, the chance that a hop closes a cycle counts by this power.

Real graphs cluster. If several cycles counted as independent, no row would be expected, and any later step would seem
free.
"""

ALTERNATIVES_KEPT: Final = 4
"""The number of rejected alternatives that each step keeps for EXPLAIN."""


class PatternPlanner:
    """Chooses the join order of one pattern graph.

    ``available`` names the columns of the input rows, and ``joins`` allows hash joins that always build a table.
    """

    def __init__(
        self, graph: PatternGraph, catalog: PlanningCatalog, available: frozenset[str], joins: bool = True
    ) -> None:
        self._pattern = PatternIndex(graph, catalog, available)
        self._estimates = Estimates(self._pattern)
        self._extensions = Extensions(self._pattern, self._estimates)
        self._joining = Joins(self._pattern, self._estimates, self._extensions, needs_all_rows=joins)
        self._may_join = joins and catalog.enabled("hash_join")
        paths = chain(*self._pattern.paths.values(), (path for _, path in self._pattern.relationship_paths))
        self._may_cross = any(path.needs and path.rows > 1.0 for path in paths)
        """Whether a lookup per row may cost more than matching its part of the pattern independently."""
        self._forks = 0
        """The bitset of the anchors from which both sides of a hash join may start, to meet across a cycle."""
        if self._may_join and len(graph.relationships) >= len(graph.nodes) and catalog.enabled("join_from_anchor"):
            self._forks = self._pattern.anchors
        self._others: dict[int, list[State]] = {}
        """The rejected plans, keyed by the bitset of their bound nodes."""

    def steps(self, rows: float) -> tuple[Costed, ...]:
        """Return the cheapest plan found for ``rows`` input rows."""
        root = State(self._pattern.input, 0, 0, 0, rows, 0.0)
        root = self._extensions.tested(root, True)
        for relationship in self._pattern.graph.relationships:
            if relationship.variable in self._pattern.graph.arguments:
                root = self._extensions.project(root, relationship)
        root = self._extensions.closed(root)[0]
        final = self._best(root)
        assert self._pattern.is_whole(final), "a pattern graph has an order"
        assert final.done == self._pattern.all_predicates, "every predicate reads what the pattern or its input binds"
        return self._recorded(final)

    def _best(self, root: State) -> State:
        if self._pattern.catalog.is_draft:
            return self._drafted(root)
        if len(self._pattern.vertices) < VERTICES_MAX:
            plain = self._neighbours(root)
            linked = self._joining.linked(plain, root.bound)
            for neighbours in (plain,) if linked == plain else (linked, plain):
                if (pairs := self._pairs(neighbours)) is not None:
                    best = self._searched(root, pairs)
                    complete = neighbours is plain or all(members in best for members in components(neighbours))
                    return self._together(best, root, neighbours if complete else plain)
        self._extensions.closing_power = CLOSING_POWER
        return self._met_halfway(self._greedy(root))

    def _drafted(self, root: State) -> State:
        """Return a greedy plan from the node with the most selective conditions, or else from the smallest label."""
        self._extensions.closing_power = CLOSING_POWER
        selective = self._greedy(root, min(self._pattern.paths, key=self._estimates.share, default=None))
        if selective.cost < CHEAP_NS:
            return selective
        return min(selective, self._greedy(root), key=lambda state: state.cost)

    def _met_halfway(self, greedy: State) -> State:
        """Return a greedy plan, or a cheaper one that matches its last nodes from an anchor instead, and joins them."""
        pattern, best = self._pattern, greedy
        if not self._forks or len(pattern.vertices) > 2 * VERTICES_MAX:
            return best
        search = GreedySearch(pattern, self._estimates, self._extensions, self._joining)
        for left, following in pairwise(greedy.chain()):
            rest = pattern.all_nodes & ~left.bound
            if following.rows <= left.rows or not following.bound & rest:
                continue
            for anchor in bits(left.bound & self._forks):
                right = search.around(pattern.vertices[anchor], rest)
                if right is not None and not left.solved & right.solved:
                    joins = (states[0] for states in self._joining.joined(left, right, False, best.cost))
                    best = min((best, *filter(pattern.is_whole, joins)), key=lambda state: state.cost)
        return best

    def _neighbours(self, root: State) -> list[int]:
        """Return the bitset of adjacent vertices for each vertex."""
        size = len(self._pattern.vertices) + 1
        found = [0] * size

        def join(a: int, b: int) -> None:
            for bit in bits(a):
                found[bit] |= b & ~(1 << bit)
            for bit in bits(b):
                found[bit] |= a & ~(1 << bit)

        def vertex(bit: int) -> int:
            return self._pattern.input if bit & root.bound else bit  # endpoints of input relationships

        for relationship in self._pattern.graph.relationships:
            join(vertex(self._pattern.bit[relationship.source]), vertex(self._pattern.bit[relationship.target]))
        seekable = 0
        for variable, paths in self._pattern.paths.items():
            own = vertex(self._pattern.bit[variable])
            for path in paths:
                needs = self._needed(path)
                for bit in bits(needs):
                    join(own, vertex(1 << bit))
                if not needs and path.search is not None and path.rows <= SEEK_ROWS_MAX:
                    seekable |= own
        for relationship, path in self._pattern.relationship_paths:
            ends = self._pattern.ends[relationship.variable]
            if not ends & (root.bound | self._pattern.mask_of(path.needs)):
                for bit in bits(self._needed(path)):
                    join(ends, vertex(1 << bit))
        for bit in bits(seekable & ~self._pattern.input):
            join(1 << bit, seekable & ~(1 << bit))
        return found

    def _needed(self, path: AccessPath) -> int:
        """Return the vertices that must be bound before ``path``; a relationship stands for its endpoints."""
        needs = self._pattern.mask_of(path.needs)
        for name in path.needs:
            needs |= self._pattern.ends.get(name, 0)
        return needs & self._pattern.all_nodes

    def _pairs(self, neighbours: list[int]) -> list[tuple[int, int]] | None:
        """Return the pairs of connected subgraphs, or None if there are too many."""
        pairs: list[tuple[int, int]] = []
        for pair in connected_pairs(neighbours):
            pairs.append(pair)
            if len(pairs) > PAIRS_MAX:
                return None
        return pairs

    def _searched(self, root: State, pairs: list[tuple[int, int]]) -> dict[int, list[State]]:
        """Return the cheapest plans for each connected set of vertices."""
        best: dict[int, list[State]] = {}
        bound_by_input = root.bound & self._pattern.all_nodes
        best[self._pattern.input] = [root]
        # If the pattern does not read the input, treat the input's vertex as bound from the start.
        start = (
            State(self._pattern.input, 0, root.done, 0, 1.0, 0.0)
            if self._is_free(root)
            else State(0, 0, 0, 0, 1.0, 0.0)
        )
        for variable, paths in self._pattern.paths.items():
            if self._pattern.bit[variable] & bound_by_input:
                continue
            for path in paths:
                if not path.needs:
                    self._offer(best, self._pattern.bit[variable], self._extensions.bind(start, path))
        for relationship, path in self._pattern.relationship_paths:
            ends = self._pattern.mask_of((relationship.source, relationship.target))
            if not path.needs and not ends & (bound_by_input | self._pattern.input):
                reached = self._extensions.bind_relationship(start, relationship, path)
                self._offer(best, ends, self._extensions.closed(reached, (relationship.source, relationship.target)))
        if self._forks:  # a join through an anchor needs the plans of all smaller sets
            pairs = sorted(pairs, key=lambda pair: (pair[0] | pair[1]).bit_count())
        for first, second in pairs:
            key = first | second
            if key & self._pattern.input:
                if second & self._pattern.input:
                    first, second = second, first
                self._unite(best, key, first, second)
            else:
                self._unite(best, key, first, second)
                self._unite(best, key, second, first)
        return best

    def _is_free(self, root: State) -> bool:
        """Return whether the pattern is independent of the input columns."""
        reads = [mask for number, mask in enumerate(self._pattern.reads) if not root.done >> number & 1]
        reads += [self._pattern.mask_of(p.needs) for paths in self._pattern.paths.values() for p in paths]
        reads += [self._pattern.mask_of(p.needs) for _, p in self._pattern.relationship_paths]
        reads += [self._pattern.mask_of(r.hop_reads) for r in self._pattern.slow]
        return not self._pattern.graph.arguments and not any(mask & self._pattern.input for mask in reads)

    def _unite(self, best: dict[int, list[State]], key: int, first: int, second: int) -> None:
        """Offer every plan for ``key`` that extends a plan for ``first`` with the vertices ``second``."""
        lefts = best.get(first, ())
        may_cross = (self._may_cross or bool(self._pattern.slow)) and self._is_worth_crossing(first, second)
        for left in lefts:
            parts = best.get(second, ()) if may_cross else ()
            crossed = [state for right in parts for state in self._joining.crossed(left, right, False)]
            if self._pattern.slow or not any(map(self._joining.replaces_lookup, crossed)):
                for states in self._extensions.extended(left, second):
                    self._offer(best, key, states)
            for state in crossed:
                self._offer(best, key, self._extensions.closed(state, None))
            for states in self._joining.by_value(left, best.get(second, ())):
                self._offer(best, key, states)
            if not self._may_join:
                continue
            rights = [(right, False) for right in best.get(second, ())]
            if first & self._pattern.input and first != self._pattern.input and self._may_correlate(best):
                rights += [(right, True) for right in best.get(second | self._pattern.input, ())]
            for anchor in bits(first & self._forks):
                forks = best.get(second | 1 << anchor, ())
                rights += [(right, False) for right in forks if not left.solved & right.solved]
            # Prune joins whose inputs alone cost more than the known plans.
            bound = max((state.cost for state in best.get(key, ())), default=float("inf"))
            for right, correlated in rights:
                if left.cost + right.cost >= bound:
                    continue
                for states in self._joining.joined(left, right, correlated, bound):
                    self._offer(best, key, states)

    def _is_worth_crossing(self, first: int, second: int) -> bool:
        """Return whether to try all pairs of two parts. Repeated relationships between them then have both ends."""
        ends = self._pattern.ends
        between = [
            r for r in self._pattern.graph.relationships if ends[r.variable] & first and ends[r.variable] & second
        ]
        return all(r.length is not None for r in between) if between else self._may_cross

    def _offer(self, best: dict[int, list[State]], key: int, states: Sequence[State]) -> None:
        """Keep the cheapest plan for each set of solved relationships."""
        for state in states:
            known = best.setdefault(key, [])
            for number, other in enumerate(known):
                if other.solved != state.solved:
                    continue
                better, worse = (state, other) if state.cost < other.cost else (other, state)
                known[number] = better
                self._remember(worse)
                break
            else:
                known.append(state)

    def _remember(self, worse: State) -> None:
        """Record a rejected plan for EXPLAIN."""
        found = self._others.setdefault(worse.bound & self._pattern.all_nodes, [])
        found.append(worse)
        if len(found) > 4 * ALTERNATIVES_KEPT:
            found.sort(key=lambda s: s.cost)
            del found[2 * ALTERNATIVES_KEPT :]

    def _together(self, best: dict[int, list[State]], root: State, neighbours: list[int]) -> State:
        """Combine the connected components by cross products or value joins, smallest first."""
        parts: list[State] = []
        state = root
        for members in components(neighbours):
            found = best.get(members)
            if found is None:
                continue
            part = min(found, key=lambda s: (-s.solved.bit_count(), s.cost))
            if members & self._pattern.input:
                state = part
            else:
                parts.append(part)
        for part in sorted(parts, key=lambda p: p.rows):
            if not part.bound & state.bound & ~self._pattern.input:
                # The ways leave different numbers of pairs to the filters, so these count too.
                ways = [
                    (self._extensions.closed(way, None)[0], way)
                    for way in self._joining.crossed(state, part, self._may_join)
                ]
                ways.sort(key=lambda way: way[0].cost)
                for _, other in ways[1:]:
                    self._remember(other)
                state = ways[0][0]
        return state if self._pattern.is_whole(state) else self._greedy(state)

    def _recorded(self, state: State) -> tuple[Costed, ...]:
        """Return the steps of ``state``, each with its rejected alternatives."""
        found: list[Costed] = []
        before = 0
        for item in state.chain():
            assert item.last is not None
            costed, key = item.last, item.bound & self._pattern.all_nodes
            step = self._whole(costed.step)
            others = self._alternatives(self._others.get(key, ())) if key != before else ()
            found.append(Costed(step, costed.rows, costed.cost, others))
            before = key
        return tuple(found)

    def _whole(self, step: Step) -> Step:
        """Fill in the build side of a Join step, which is left empty during the search."""
        return (
            step
            if not isinstance(step, Join)
            else replace(step, right=self._recorded(self._joining.halves[id(step)][1]))
        )

    def _alternatives(self, others: Sequence[State]) -> tuple[Alternative, ...]:
        """Return the cheapest rejected plan per description, sorted by cost."""
        found: dict[str, Alternative] = {}
        for other in sorted(others, key=lambda s: s.cost):
            key, at = other.bound & self._pattern.all_nodes, other
            while at.before is not None and at.before.bound & self._pattern.all_nodes == key:
                at = at.before
            if at.last is None or len(found) == ALTERNATIVES_KEPT:
                break
            step = at.last.step
            if isinstance(step, Join):
                half = self._joining.halves[id(step)][1].chain()
                text = f"{shown(step)} with {_shown_chain(half)}"
            else:
                text = _shown_chain(at.chain())
            found.setdefault(text, Alternative(text, other.rows, other.cost, isinstance(step, Join)))
        return tuple(found.values())

    def _may_correlate(self, best: dict[int, list[State]]) -> bool:
        """Return whether both join sides may start from the input; they must not share a solved relationship."""
        return all(state.solved == 0 for state in best[self._pattern.input])

    def _greedy(self, state: State, start: str | None = None) -> State:
        return GreedySearch(self._pattern, self._estimates, self._extensions, self._joining).complete(state, start)


def _shown_chain(chain: Sequence[State]) -> str:
    """Describe a plan by its first and last binding step."""
    steps = [state.last.step for state in chain if state.last is not None and state.last.step.binds]
    if not steps:
        return ""
    return shown(steps[0]) if len(steps) == 1 else f"{shown(steps[0])} ... {shown(steps[-1])}"


def order_pattern(
    graph: PatternGraph, catalog: PlanningCatalog, rows: float, available: frozenset[str], joins: bool = True
) -> Sequence[Costed]:
    """Return the ordered steps of ``graph`` for ``rows`` input rows with the columns ``available``."""
    return PatternPlanner(graph, catalog, available, joins).steps(rows)
