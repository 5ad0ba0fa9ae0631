"""Combine two partial plans with a hash join, a range join or a cross product."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import chain
from typing import Final

from msgspec.structs import replace

from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.concurrency.pieces import checked

from ...plan.expr import Call, Expr, Or, Variable, free_variables
from ...plan.failure import cannot_fail, failing_parts
from ...plan.pattern import PatternRelationship
from ...rewrite.substitution import is_cheap
from ..on_demand import value_join
from .bitsets import PatternIndex
from .estimates import Estimates
from .extensions import Extensions
from .partial_plan import State
from .ranges import Ranges
from .steps import (
    Follow,
    Join,
)
from .subgraphs import bits, components

BUILD_ROWS_MAX: Final = 2e7
"""The maximum estimated rows on the build side of a hash join."""

SOUGHT_ROWS_MAX: Final = 32
"""A value join does not compete with an index lookup that returns at most this many rows."""

HASH_CACHED_ROWS: Final = 65_536
"""The number of hash table rows that fit into the processor cache."""


class Joins:
    """Generates and costs the joins between partial plans for one pattern graph.

    Unless the consumer ``needs_all_rows``, it may stop after a few.
    """

    def __init__(
        self, pattern: PatternIndex, estimates: Estimates, extensions: Extensions, needs_all_rows: bool
    ) -> None:
        self._pattern = pattern
        self._costs = pattern.catalog.costs
        self._estimates = estimates
        self._extensions = extensions
        self._early: dict[int, tuple[State, bool]] = {}
        """The cached results of ``_may_run_early``, keyed by the ``id`` of the state."""
        self.halves: dict[int, tuple[Join, State]] = {}
        """Maps the ``id`` of each Join step to the step and the plan of its build side."""
        self._sides: list[tuple[int, int, int, tuple[Expr, Expr]]] = []
        """Each equality or IN in both directions: its number, the bitset that each side reads, and the sides."""
        self._ranges = Ranges(pattern, estimates, needs_all_rows)
        paired = 0  # the variables of earlier operands that only a pair of rows can make fail, which a join would hide
        failing: tuple[Expr, ...] = ()  # those operands
        for number, predicate in enumerate(pattern.graph.predicates):
            if pattern.reads[number].bit_count() < 2:
                continue
            match predicate:
                case Call("IN", (_, Variable())):
                    pass  # usually one long list for all rows, which the IN kernel hashes
                case Call("=" | "IN", (one, other)) if pattern.catalog.enabled("hash_join"):
                    mine, its = (pattern.mask_of(free_variables(side)) for side in (one, other))
                    hides = mine & paired and its & paired
                    if mine and its and not mine & its and not hides:
                        self._sides += [(number, mine, its, (one, other)), (number, its, mine, (other, one))]
                case Call("<" | "<=" | ">" | ">=") | Or((_, _)):
                    self._ranges.add(number, predicate, failing, paired)
                case _:
                    pass
            for part in failing_parts(predicate):
                if (reads := pattern.mask_of(free_variables(part))).bit_count() > 1:
                    paired |= reads
                    failing += (part,)
        self._compared = {its for _, _, its, _ in self._sides}
        self._indexed = 0
        """The bitset of the predicates that an index can answer."""
        self._sought = 0
        """Those of them for which it returns few rows. A scan would only enlarge the transaction's read set."""
        for path in chain(*pattern.paths.values(), (p for _, p in pattern.relationship_paths)) if self._sides else ():
            self._indexed |= pattern.path_answers[id(path)]
            if path.rows <= SOUGHT_ROWS_MAX:
                self._sought |= pattern.path_answers[id(path)]

    def compares(self, vertex: int) -> bool:
        """Return whether one side of a join condition reads only the node with this bit."""
        return vertex in self._compared

    def linked(self, neighbours: list[int], bound: int) -> list[int]:
        """Return ``neighbours`` with an edge for each equality between two components; the input binds ``bound``."""
        if not self._sides:
            return neighbours
        found, parts = list(neighbours), list(components(neighbours))
        for number, *masks, _ in checked(self._sides):
            mine, its = (self._vertices(mask, bound) for mask in masks)
            around = [[part for part in parts if part & side] for side in (mine, its)]
            if len(around[0]) == len(around[1]) == 1 and around[0] != around[1] and not self._indexed >> number & 1:
                for vertex in bits(mine):
                    found[vertex] |= its
        return found

    def _vertices(self, variables: int, bound: int) -> int:
        """Return the vertices that bind ``variables``: for a relationship, its endpoints."""
        pattern = self._pattern
        for name, ends in pattern.ends.items():
            if pattern.bit[name] & variables & ~pattern.all_nodes:
                variables |= ends
        return variables & pattern.all_nodes & ~bound | (pattern.input if variables & bound else 0)

    def _may_run_early(self, right: State) -> bool:
        """Return whether a build side cannot fail, so that it may compute rows that are never needed."""
        found = self._early.get(id(right))
        if found is None:
            found = self._early[id(right)] = right, all(map(self._may_step_run_early, right.chain()))
        return found[1]

    def _may_step_run_early(self, item: State) -> bool:
        assert item.last is not None
        match item.last.step:
            case Follow(relationship) if relationship.hop_predicate is not None:
                if not cannot_fail(relationship.hop_predicate):
                    return False
            case Join() as join:
                return self._may_run_early(self.halves[id(join)][1])
            case _:
                pass
        return True

    def joined(self, left: State, right: State, correlated: bool, bound: float) -> Iterator[Sequence[State]]:
        """Yield hash joins in which one side expands to nodes of the other; prune those that cannot beat ``bound``."""
        check_cancelled()
        mine, its = left.bound & self._pattern.all_nodes, right.bound & self._pattern.all_nodes & ~self._pattern.input
        if correlated:
            # Both sides have the input's nodes. A postponed repetition from one of them is solved after the join.
            mine &= ~self._pattern.input
        common = mine & its & self._pattern.anchors if not correlated else 0
        anchors = tuple(self._pattern.vertices[bit] for bit in bits(common))
        mine, its, solved = mine & ~common, its & ~common, left.solved | right.solved
        edges = [
            relationship
            for number, source, target, relationship in self._pattern.edges
            if not number & solved and ((source & mine and target & its) or (source & its and target & mine))
        ]
        if not edges or not self._may_run_early(right):
            return
        for reaching, other in ((right, left), (left, right)):
            if self._least(reaching, other, edges, reaching is right) >= bound:
                continue
            reached, keys, match = self._reached(reaching, other, edges)
            if reached is None:
                continue
            rows, keys = left.rows * right.rows * match, anchors + keys
            build, probe = (reached, left) if reaching is right else (right, reached)
            if build.rows > BUILD_ROWS_MAX:
                continue
            work = build.cost + self._join_cost(probe.rows, build.rows, rows, len(keys))
            joined = self._after(probe, Join((), keys, correlated, from_anchor=bool(anchors)), build, rows, work)
            yield self._extensions.closed(joined, None)

    def _least(self, reaching: State, other: State, edges: Sequence[PatternRelationship], builds: bool) -> float:
        """Return a lower cost bound for a join where ``reaching`` expands ``edges``; ``builds``: as the build side."""
        edge = edges[0]
        cost = reaching.cost + other.cost + 3 * self._costs.operator_ns
        cost += other.rows * (self._costs.hash_probe_ns if builds else self._costs.hash_build_ns)
        if edge.length is None:
            backwards = not self._pattern.bit[edge.source] & reaching.bound
            mean = self._estimates.degrees(reaching, self._pattern.step_of(edge, backwards, False, True))[0]
            each = self._costs.expand_row_ns
            if len(edges) == 1:  # further edges could filter out most rows
                each += self._costs.hash_build_ns if builds else self._costs.hash_probe_ns
            cost += reaching.rows * (self._costs.expand_source_ns + mean * each)
        return cost

    def _join_cost(self, probes: float, built: float, rows: float, keys: int) -> float:
        """Estimate the cost of a hash join, excluding its inputs."""
        miss = self._costs.hash_miss_ns if built > HASH_CACHED_ROWS else 0.0
        work = built * (self._costs.hash_build_ns + miss) + probes * (max(1, keys) * self._costs.hash_probe_ns + miss)
        return 2 * self._costs.operator_ns + work + rows * self._costs.hash_row_ns

    def _reached(
        self, state: State, other: State, edges: Sequence[PatternRelationship]
    ) -> tuple[State | None, tuple[str, ...], float]:
        """Expand ``edges`` from ``state`` towards ``other``; return the plan, the join keys and the join selectivity.

        The reached nodes are not filtered here, because ``other`` does that.
        """
        keys: dict[str, None] = {}
        match = 1.0
        at = state
        for relationship in edges:
            if not self._pattern.hop_is_readable(relationship, state):
                return None, (), 0.0
            backwards = not self._pattern.bit[relationship.source] & state.bound
            end = relationship.source if backwards else relationship.target
            step = self._pattern.step_of(relationship, backwards, end in keys, True)
            before = at.rows
            reached = self._extensions.followed(at, step)
            ends = self._estimates.nodes_with(self._pattern.labels.get(end, ()))
            share = reached.rows / max(before, 1e-9) / ends
            if relationship.length is None:
                # Estimate from both sides and take the larger: only one may know that it reaches hubs.
                again = self._pattern.step_of(relationship, not backwards, False)
                starts = self._estimates.nodes_with(self._pattern.labels.get(step.source, ()))
                share = max(
                    self._estimates.degrees(at, step)[1] / ends, self._estimates.degrees(other, again)[1] / starts
                )
            match *= share
            keys[end] = None
            at = reached
        return at, tuple(keys), match

    def crossed(self, left: State, part: State, may_join: bool) -> list[State]:
        """Return the nested loops and joins that combine ``left`` with an independent ``part``, unfiltered."""
        equal = self._equalities(left, part)
        if equal and not any(self._sought >> number & 1 for number in equal):
            return [self._by_value(left, part, equal)]
        again = left
        for item in part.chain():
            assert item.last is not None
            rows, cost = left.rows * item.rows, left.cost + max(1.0, left.rows) * item.cost
            again = replace(
                again,
                bound=left.bound | item.bound,
                solved=left.solved | item.solved,
                done=left.done | item.done,
                keyed=left.keyed | item.keyed,
                rows=rows,
                cost=cost,
                last=replace(item.last, rows=rows, cost=cost),
                before=again,
            )
        reached = [again]
        # Repeating a bare scan for each row is as fast as a join and needs no memory.
        worth_it = left.rows > 1.0 and len(part.chain()) > 1
        if may_join and worth_it and part.rows <= BUILD_ROWS_MAX and self._may_run_early(part):
            rows = left.rows * part.rows
            work = part.cost + self._join_cost(left.rows, part.rows, rows, 0)
            reached.append(self._after(left, Join((), ()), part, rows, work))
        if len(reached) > 1 and not self._pattern.catalog.enabled("expand_halves"):
            del reached[0]
        if not equal and (ranged := self._by_range(left, part, {})) is not None:
            reached.append(ranged)
        return reached

    def replaces_lookup(self, joined: State) -> bool:
        """Return whether a plan ends in a join that makes a lookup for each input row, until a table is cheaper.

        That lookup alone is then never much better, although its price for a single row may be lower.
        """
        step = None if joined.last is None else joined.last.step
        if not isinstance(step, Join) or step.seek is None:
            return False
        return bool(self._pattern.mask_of(step.seek.needs) & self._pattern.input)

    def by_value(self, left: State, rights: Sequence[State]) -> Iterator[Sequence[State]]:
        """Yield the joins of ``left`` with those ``rights`` that no relationship or index lookup connects to it."""
        for right in rights if self._sides else ():
            equal = self._equalities(left, right)
            own = right.bound & ~self._pattern.input
            numbers = sum(1 << number for number in equal)
            if own & left.bound or not numbers & ~self._indexed or numbers & self._sought:
                continue
            if not any(ends & own and ends & left.bound for ends in self._pattern.ends.values()):
                yield self._extensions.closed(self._by_value(left, right, equal), None)

    def _by_value(self, left: State, part: State, equal: dict[int, tuple[Expr, Expr]]) -> State:
        """Append a value join, which chooses between scanning and hashing ``part`` at run time."""
        costs, rows = self._costs, left.rows * part.rows
        lists = {
            n: p.arguments[1]
            for n in equal
            if isinstance(p := self._pattern.graph.predicates[n], Call) and p.function == "IN"
        }
        listed = None
        if len(lists) == len(equal):
            number = min(lists)
            equal, listed = {number: equal[number]}, int(equal[number][1] is lists[number])
        else:
            equal = {number: sides for number, sides in equal.items() if number not in lists}
        if listed is None and (ranged := self._by_range(left, part, equal)) is not None:
            return ranged
        for number in equal:
            rows *= self._estimates.share_kept(number, left)
        read = part.cost + part.rows * costs.call_ns * sum(not is_cheap(its) for _, its in equal.values())
        scan = read + (value_join.START_ROWS + part.rows) * costs.filter_row_ns
        build = read + part.rows * len(equal) * costs.value_hash_ns
        hashed = build + self._join_cost(left.rows, part.rows, rows, len(equal))
        hashed += left.rows * len(equal) * costs.value_hash_ns
        hashed += left.rows * costs.call_ns * sum(not is_cheap(mine) for mine, _ in equal.values())
        step = Join((), (), False, tuple(equal.values()), max(1.0, build / scan), listed)
        joined = self._after(left, step, part, rows, min(hashed, max(1.0, left.rows) * scan))
        for number in equal:
            joined.keyed |= 1 << number  # a filter follows, because hashes can collide and keys can fail
        return joined

    def _by_range(self, left: State, part: State, equal: dict[int, tuple[Expr, Expr]]) -> State | None:
        """Append a range join with the equalities ``equal``, if the plans have inequalities that are worth one."""
        found = self._ranges.join(left, part, equal) if part.rows <= BUILD_ROWS_MAX else None
        if found is None:
            return None
        joined = self._after(left, found.step, part, found.rows, found.work)
        joined.keyed |= found.predicates
        return joined

    def _equalities(self, left: State, part: State) -> dict[int, tuple[Expr, Expr]]:
        """Return the equi-join conditions between both plans, as (left, right) values by predicate number."""
        applied, own = left.done | part.done | left.keyed | part.keyed, part.bound & ~self._pattern.input
        return {
            number: sides
            for number, mine, its, sides in checked(self._sides)
            if not mine & (own | ~left.bound) and not its & ~own and not applied >> number & 1
        }

    def _after(self, probe: State, step: Join, build: State, rows: float, work: float) -> State:
        """Append the join ``step`` to ``probe``, and record its build side."""
        self.halves[id(step)] = (step, build)
        joined = probe.after(step, rows, work, build.bound, build.solved, build.done)
        joined.keyed |= build.keyed
        return joined
