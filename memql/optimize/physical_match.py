"""Turn the ordered steps of a pattern into operators that keep only the live variables.

A variable is live if the consumer, a later step or a uniqueness check reads it. If the target of an Expand is not live,
the operator multiplies row weights instead of producing rows.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from itertools import takewhile

from msgspec.structs import replace

from ..exec.paths.expand import Expand, ExpandInto, ProjectEndpoints
from ..exec.rows.filter import BoundNodes, Filter
from ..exec.rows.weights import ExpandWeights
from ..exec.runtime.attempt import Attempt
from ..exec.runtime.operator import Estimate, Operator
from ..exec.scans.fallback import Fallback
from ..exec.scans.index_lookup import Scan
from ..exec.scans.index_search import RelationshipIndexSearch
from ..exec.scans.node_scan import ArgumentScan
from ..exec.writes.update import Create, Delete, Update
from ..plan.expr import (
    MIRRORED,
    Call,
    Expr,
    HasLabels,
    LabelOperator,
    LabelTest,
    Variable,
    conjunction,
    free_variables,
)
from ..plan.failure import cannot_fail, without_errors
from ..plan.nodes import ApplyKind
from ..plan.pattern import PatternGraph, PatternNode, PatternRelationship
from ..plan.properties import expressions_of, graph_variables, is_volatile
from .catalog import PlanningCatalog
from .join_errors import with_error_checks
from .match_order import cost_of, ordered
from .on_demand import (
    apply,
    folded_tree,
    hash_join,
    intersect,
    merge,
    physical_paths,
    procedure,
    range_join,
    spellings,
    union,
    value_join,
)
from .patterns.access_path import AccessPath
from .patterns.bitsets import FEW
from .patterns.guards import guarded, unwrapped
from .patterns.or_shares import with_or_shares
from .patterns.parts import name_of, parts_of
from .patterns.ranges import INPUT_ROWS_GUESS
from .patterns.steps import (
    BindNode,
    BindRelationship,
    Costed,
    Count,
    Follow,
    Intersection,
    Join,
    Project,
    Step,
    Test,
    relationships_of,
)
from .split_or import splits
from .uniqueness import Uniqueness

plan_check: Callable[[Sequence[Costed], PatternGraph, Sequence[Expr]], None] | None = None
"""Is given the finished steps of each pattern. Only tests and the fuzzer set it; see ``patterns.guard_check``."""


def label_test(labels: Sequence[str]) -> LabelTest:
    """Build a test that requires all of ``labels``."""
    names = tuple(LabelTest(LabelOperator.NAME, label) for label in labels)
    return names[0] if len(names) == 1 else LabelTest(LabelOperator.AND, operands=names)


def _tested_arguments(graph: PatternGraph, input: Operator, estimate: Estimate) -> Operator:
    """Check that the pattern nodes bound by ``input`` are nodes and have the required labels."""
    followed = {v for r in graph.relationships for v in (r.source, r.target)}
    bound = [n for n in graph.nodes if n.variable in graph.arguments]
    lone = tuple(n.variable for n in bound if n.labels or n.variable not in followed)
    if lone:
        input = BoundNodes(input, lone, estimate=estimate)
    tests = tuple(_labels_hold(n) for n in bound if n.labels)
    return Filter(input, conjunction(tests), estimate=estimate) if tests else input


def plan_match(
    graph: PatternGraph,
    input: Operator,
    catalog: PlanningCatalog,
    required: frozenset[str],
    available: frozenset[str],
    physical_expression: Callable[[Expr], Expr],
    fold: bool = True,
    as_set: bool = False,
    joins: bool = True,
    is_stable: Callable[[], bool] = lambda: False,
) -> Operator:
    """Plan ``graph`` over ``input``, which has the columns ``available``, producing at least ``required``.

    Pass ``fold=False`` if the consumer stops at the first match, and ``joins=False`` if it stops after a few: counting
    all matches or building a hash table would be wasted. ``as_set`` allows dropping duplicates (``distinct_rows``).
    ``is_stable`` tells whether a value join may keep its table for the whole statement.
    """
    # Volatile predicates must be evaluated exactly once per complete match, and they guard those that follow.
    before = tuple(takewhile(lambda p: not is_volatile(p), graph.predicates))
    if after := graph.predicates[len(before) :]:
        last = tuple(p for p in after if is_volatile(p) or not cannot_fail(p))
        required |= frozenset().union(*map(free_variables, last))
        graph = replace(graph, predicates=(*before, *(without_errors(p) for p in after if not is_volatile(p))))
        matched = plan_match(
            graph, input, catalog, required, available, physical_expression, fold, False, joins, is_stable
        )
        rows = ExpandWeights(matched, estimate=matched.estimate)
        return Filter(rows, physical_expression(conjunction(last)), estimate=matched.estimate)
    graph, deferred = unwrapped(graph)
    if not deferred:
        graph = with_or_shares(graph, catalog)
    rows = 1.0 if input.estimate is None else input.estimate.rows
    base = 0.0 if input.estimate is None else input.estimate.cost
    # A build side is evaluated eagerly: wasteful if the consumer stops early, and wrong if the input writes.
    joins = joins and fold and not _writes(input)
    if as_set or any(r.length is not None for r in graph.relationships):
        candidates = [
            (form, trial, *ordered(form, trial, rows, available, required, fold, joins))
            for form, trial in spellings.spellings(graph, required, as_set, fold, catalog)
        ]
        graph, chosen, planned, costed = min(candidates, key=lambda candidate: cost_of(candidate[-1]))
        catalog.adopt(chosen)
    else:
        planned, costed = ordered(graph, catalog, rows, available, required, fold, joins)

    def variant(pattern: PatternGraph, outputs: frozenset[str], inputs: frozenset[str]) -> Operator:
        """Plan the pattern with other predicates or arguments, as an inner plan."""
        reads = (_reads(pattern) | outputs) & inputs
        pattern, steps = ordered(pattern, catalog, 1.0, inputs, outputs, fold, False)
        start = _tested_arguments(pattern, ArgumentScan(tuple(sorted(reads)), estimate=Estimate(1.0)), Estimate(1.0))
        return _Match(pattern, catalog, inputs, physical_expression, is_stable).whole(steps, start, outputs, 0.0)

    if not deferred:
        input = with_error_checks(input, graph, costed, catalog, available, is_stable, variant)
    for split in () if deferred else splits(graph, catalog, available, rows):
        made = tuple(sorted((required - available) & graph_variables(graph)))
        arms = tuple(variant(pattern, frozenset(made), available) for pattern in split.patterns)
        estimates = [arm.estimate for arm in arms if arm.estimate is not None]
        each = Estimate(sum(x.rows for x in estimates), sum(x.cost for x in estimates))
        if split.joins_input:
            # The arms build their tables once for all input rows, which a plan for one row does not show.
            many = max(rows, INPUT_ROWS_GUESS)
            plans = [ordered(arm, catalog.trial(), many, available, required, fold, False) for arm in split.patterns]
            each = Estimate(each.rows, sum(cost_of(steps) for _, steps in plans) / many)
        if max(rows, 1.0) * each.cost < costed[-1].cost:
            catalog.use("index_union")
            arguments = tuple(sorted(_reads(graph) & available))
            estimate = Estimate(rows * each.rows, base + rows * each.cost)
            return apply.Apply(
                input, union.Union(arms, made, True, estimate=each), ApplyKind.CROSS, made, arguments, estimate=estimate
            )
    graph = planned
    match = _Match(graph, catalog, available, physical_expression, is_stable, deferred)
    if not isinstance(input, ArgumentScan) and _is_correlated(costed):
        # Both join sides start from the input rows, so an Apply passes them in as the argument.
        outer = _tested_arguments(graph, input, Estimate(rows, base))
        arguments = tuple(sorted(match.reads(costed) & available))
        inner = match.whole(costed, ArgumentScan(arguments, estimate=Estimate(1.0)), required, 0.0)
        inner = inner.with_fields(estimate=Estimate(costed[-1].rows / max(rows, 1.0), costed[-1].cost / max(rows, 1.0)))
        made = tuple(sorted(v for v in required - available if v in match.variables))
        estimate = Estimate(costed[-1].rows, base + costed[-1].cost)
        return apply.Apply(outer, inner, ApplyKind.CROSS, made, arguments, estimate=estimate)
    return match.whole(costed, _tested_arguments(graph, input, Estimate(rows, base)), required, base)


def _reads(graph: PatternGraph) -> frozenset[str]:
    return graph.arguments.union(*map(free_variables, expressions_of(graph)))


def _writes(operator: Operator) -> bool:
    """Return whether any operator in this subtree changes the graph."""
    waiting = [operator]
    while waiting:
        at = waiting.pop()
        # No leaf writes, so the first MATCH of a statement does not import these operators.
        if at.children and isinstance(at, (Create, Update, Delete, merge.Merge, apply.Foreach)):
            return True
        if at.children and isinstance(at, procedure.ProcedureCall) and at.writes:
            return True
        waiting.extend(at.children)
    return False


def _rechecks(step: Step, join: Join) -> bool:
    match step:
        case Test(Call(operator, (one, other))) if operator in MIRRORED:
            return any({id(one), id(other)} == set(map(id, sides)) for sides in join.sides)
        case _:
            return False


def _is_correlated(costed: Sequence[Costed]) -> bool:
    return any(isinstance(item.step, Join) and item.step.correlated for item in costed)


class _Match:
    """Builds the operators for the steps of one pattern graph."""

    def __init__(
        self,
        graph: PatternGraph,
        catalog: PlanningCatalog,
        available: frozenset[str],
        physical_expression: Callable[[Expr], Expr],
        is_stable: Callable[[], bool],
        deferred: Sequence[Expr] = (),
    ) -> None:
        self._deferred = deferred
        self._is_stable = is_stable
        self._graph = graph
        self._catalog = catalog
        self._available = available
        self._expression = physical_expression
        self._nodes = {n.variable: n for n in graph.nodes}
        self._labels = {n.variable: n.labels for n in graph.nodes}
        self._relationships = {r.variable: r for r in graph.relationships}
        self._uniqueness = Uniqueness(graph, catalog)
        self._selectivity = catalog.selectivity(graph)
        self._name = name_of(graph)
        self._attempts: dict[int, list[Attempt]] = {}
        """Maps the ``id`` of a predicate to the lenient filters and lookups that evaluate it."""
        self.variables = frozenset(self._nodes) | frozenset(self._relationships)

    def whole(self, costed: Sequence[Costed], input: Operator, required: frozenset[str], base: float) -> Operator:
        """Build all steps over ``input``, whose cost is ``base``, producing at least the columns ``required``."""
        solved = {r.variable for r in self._graph.relationships if r.variable in self._graph.arguments}
        costed = guarded(costed, self._graph, self._deferred)
        if plan_check is not None:
            plan_check(costed, self._graph, self._deferred)
        return self._operator(costed, input, required, base, solved)

    def _operator(
        self, costed: Sequence[Costed], input: Operator, required: frozenset[str], base: float, solved: set[str]
    ) -> Operator:
        """Build the operators for ``costed``, and add the relationships that they bind to ``solved``."""
        later = self._reads_after(costed, required, frozenset(solved))
        operator = input
        position = 0
        while position < len(costed):
            item = costed[position]
            live = later[position]
            parts = parts_of(item.step, self._labels, self._selectivity, self._name)
            if isinstance(item.step, (BindNode, BindRelationship)) and item.step.path.is_union:
                self._catalog.use("index_union")
            match item.step:
                case Test() as step:
                    terms = [step.predicate]
                    while position + 1 < len(costed):
                        following = costed[position + 1].step
                        if not isinstance(following, Test) or not self._share_a_filter(step, following):
                            break
                        position += 1
                        item = costed[position]
                        terms.append(following.predicate)
                        parts += parts_of(following, self._labels, self._selectivity, self._name)
                    if not step.lenient and id(step.predicate) in self._attempts:
                        parts = ()  # a repetition drops no rows, which feedback must not take for a wrong estimate
                    operator = self._filter(operator, terms, step.lenient, later[position])
                case BindNode(path):
                    bind = path.physical(self._expression)
                    operator = bind.operator(operator, path.variable not in live, self._fallback(path))
                case BindRelationship() as step:
                    if isinstance(step.path.search, Scan):
                        self._catalog.use("type_scan")
                    operator = self._seek_relationship(step, operator, solved, live, item, base)
                    solved.add(step.relationship.variable)
                case Count(root):
                    operator = folded_tree.Fold(operator, root)
                case Project(relationship):
                    operator = self._project(relationship, operator, item, base)
                case Follow() as step:
                    if step.into and step.relationship.length is None and step.relationship.shortest is None:
                        self._catalog.use("expand_into")
                    elif any(other.joins for other in item.alternatives):
                        self._catalog.use("expand_halves")
                    operator = self._follow(step, operator, solved, live)
                    solved.add(step.relationship.variable)
                case Intersection() as step:
                    self._catalog.use("multiway_intersection")
                    operator = self._intersect(step, operator, solved, live)
                    solved |= {leg.relationship.variable for leg in step.legs}
                case Join() as step:
                    self._catalog.use("range_join" if step.bounds else "hash_join")
                    if not all(bound.is_plain for bound in step.bounds):
                        self._catalog.use("derived_bounds")
                    if step.from_anchor:
                        self._catalog.use("join_from_anchor")
                    operator = self._join(step, operator, solved, live)
                    solved |= step.relationships
                    if (
                        isinstance(operator, value_join.ValueJoin)
                        and not operator.apart
                        and step.listed is None
                        and len(costed) <= FEW
                    ):
                        rest = [x for x in costed[position + 1 :] if not _rechecks(x.step, step)]
                        read = required.union(*(self._step_reads(x.step, self.variables) for x in rest))
                        operator = operator.with_fields(keys_only=read.isdisjoint(operator.shown))
            others = tuple(replace(o, cost=base + o.cost) for o in item.alternatives) if base else item.alternatives
            operator = operator.with_fields(estimate=Estimate(item.rows, base + item.cost, others, parts))
            position += 1
        return operator

    def _share_a_filter(self, first: Test, second: Test) -> bool:
        """Return whether both tests are lenient, both repeat an attempt, or neither is involved in one."""
        if first.lenient or second.lenient:
            return first.lenient == second.lenient
        return (id(first.predicate) in self._attempts) == (id(second.predicate) in self._attempts)

    def _filter(self, input: Operator, terms: Sequence[Expr], lenient: bool, live: frozenset[str]) -> Filter:
        test = self._expression(conjunction(tuple(terms)))
        input = input.below_filter(test)
        if lenient:
            return Filter(input, test, lenient, live, self._attempt(terms))
        repeats = dict.fromkeys(attempt for term in terms for attempt in self._attempts.get(id(term), ()))
        return Filter(input, test, lenient, live, repeats=tuple(repeats))

    def _fallback(self, path: AccessPath) -> Fallback | None:
        return None if path.fallback is None else Fallback(path.fallback, self._attempt(path.answers))

    def _attempt(self, terms: Sequence[Expr]) -> Attempt:
        attempt = Attempt()
        for term in terms:
            self._attempts.setdefault(id(term), []).append(attempt)
        return attempt

    def reads(self, costed: Sequence[Costed]) -> frozenset[str]:
        """Return a superset of the input columns that the steps read."""
        after = frozenset[str]()
        for item in costed:
            after |= self._step_reads(item.step, frozenset())
            if isinstance(item.step, Join) and item.step.correlated:
                after |= self.reads(item.step.right)
        return after

    def _step_reads(self, step: Step, solved: frozenset[str]) -> frozenset[str]:
        """Return the variables that ``step`` reads, given the relationships ``solved`` before it."""
        match step:
            case Test(predicate):
                return free_variables(predicate)
            case BindNode(path):
                return path.needs
            case BindRelationship(path, relationship):
                return path.needs | (self._uniqueness.of(relationship.variable) & solved)
            case Count(root):
                return frozenset(root.reads)
            case Project(relationship):
                apart = self._uniqueness.of(relationship.variable) & self._graph.arguments
                return apart | {relationship.variable, relationship.source, relationship.target}
            case Follow(relationship):
                reads = {step.source} | (self._uniqueness.of(relationship.variable) & solved)
                if step.into:
                    reads.add(step.target)
                return relationship.hop_reads | reads
            case Intersection(_, legs):
                apart = frozenset().union(*(self._uniqueness.of(leg.relationship.variable) for leg in legs))
                return frozenset(leg.source for leg in legs) | (apart & solved)
            case Join(_, keys):
                compared = frozenset().union(*(free_variables(mine) for mine, _ in step.sides), frozenset())
                if step.seek is not None:
                    compared |= step.seek.needs
                apart = frozenset().union(*map(self._uniqueness.of, step.relationships), frozenset())
                return frozenset(keys) | (apart & solved) | compared

    def _reads_after(
        self, costed: Sequence[Costed], required: frozenset[str], solved: frozenset[str]
    ) -> list[frozenset[str]]:
        """Return the variables that are live after each step."""
        before: list[frozenset[str]] = []
        for item in costed:
            before.append(solved)
            solved |= relationships_of((item,))
        after = required
        reads: list[frozenset[str]] = []
        for item, known in zip(reversed(costed), reversed(before), strict=True):
            reads.append(after)
            after |= self._step_reads(item.step, known)
        reads.reverse()
        return reads

    def _seek_relationship(
        self,
        step: BindRelationship,
        input: Operator,
        solved: set[str],
        live: frozenset[str],
        costed: Costed,
        base: float,
    ) -> Operator:
        """Build a relationship index search, followed by label and uniqueness checks."""
        path, relationship = step.path.physical(self._expression), step.relationship
        assert path.search is not None
        source, target = relationship.source, relationship.target
        apart = sorted(self._uniqueness.of(relationship.variable) & solved)
        labelled = [n for v in dict.fromkeys((source, target)) if (n := self._nodes.get(v)) is not None and n.labels]
        wanted = live | {node.variable for node in labelled}
        operator: Operator = RelationshipIndexSearch(
            input,
            relationship.variable if relationship.variable in live or apart else None,
            source if source in wanted else None,
            target if target in wanted else None,
            relationship.types,
            relationship.direction,
            path.search,
            path.values,
            source == target,
            self._fallback(step.path),
        )
        tests = [_labels_hold(node) for node in labelled]
        tests += [differs(relationship.variable, self._relationship(other)) for other in apart]
        if tests:
            operator = operator.with_fields(estimate=Estimate(costed.rows, base + costed.cost))
            operator = Filter(operator, conjunction(tuple(tests)))
        return operator

    def _relationship(self, variable: str) -> PatternRelationship:
        return self._relationships[variable]

    def _project(self, relationship: PatternRelationship, input: Operator, costed: Costed, base: float) -> Operator:
        fresh = [v for v in (relationship.source, relationship.target) if v in self._nodes]
        operator: Operator = ProjectEndpoints(
            input,
            relationship.variable,
            relationship.source,
            relationship.target,
            relationship.types,
            relationship.direction,
            relationship.length,
            relationship.reversed,
            tuple(sorted(self._uniqueness.of(relationship.variable) & self._graph.arguments)),
        )
        labelled = [n for v in fresh if (n := self._nodes[v]).labels and v not in self._graph.arguments]
        if labelled:
            operator = operator.with_fields(estimate=Estimate(costed.rows, base + costed.cost))
            operator = Filter(operator, conjunction(tuple(_labels_hold(n) for n in labelled)))
        return operator

    def _intersect(self, step: Intersection, input: Operator, solved: set[str], live: frozenset[str]) -> Operator:
        labels = self._nodes[step.target].labels
        for follow in step.legs:
            labels = self._catalog.labels_to_check(follow.relationship.types, follow.direction, labels)
        legs: list[intersect.Leg] = []
        known = set(solved)
        for follow, terms in zip(step.legs, step.conditions, strict=True):
            relationship = follow.relationship
            variable = relationship.variable
            unique = tuple(sorted(self._uniqueness.of(variable) & known))
            leg = intersect.Leg(follow.source, variable, relationship.types, follow.direction, variable in live, unique)
            if terms:
                self._catalog.use("filter_adjacency")
                leg = replace(leg, condition=self._expression(conjunction(terms)), far_end=step.target)
            legs.append(leg)
            known.add(variable)
        return intersect.Intersect(input, step.target if step.target in live else None, tuple(legs), labels)

    def _join(self, step: Join, input: Operator, solved: set[str], live: frozenset[str]) -> Operator:
        found = step.relationships
        apart = tuple((mine, other) for other in sorted(found) for mine in sorted(self._uniqueness.of(other) & solved))
        made = found | step.binds
        shown = frozenset(v for v in live if v in made) - set(step.keys) - self._available
        compared = frozenset().union(*(free_variables(its) for _, its in step.sides), frozenset())
        wanted = shown | set(step.keys) | {other for _, other in apart} | compared
        arguments = tuple(sorted(self.reads(step.right) & self._available)) if step.correlated else ()
        argument = ArgumentScan(arguments, estimate=Estimate(1.0))
        right = self._operator(step.right, argument, wanted, 0.0, set())
        values = tuple((self._expression(mine), self._expression(its)) for mine, its in step.values)
        if step.bounds:
            bounds = [replace(b, value=self._expression(b.value), limit=self._expression(b.limit)) for b in step.bounds]
            seek, sought = self._seek(step, wanted)
            return range_join.RangeJoin(
                left=input,
                right=right,
                keys=(),
                shown=tuple(sorted(shown)),
                apart=apart,
                values=values,
                kept=self._is_stable(),
                scans_max=step.scans_max,
                may_spill=bool(values) and seek is None,  # only equalities can partition the rows
                bounds=tuple(bounds),
                seek=seek,
                sought=sought,
            )
        if values:
            kept = self._is_stable()
            return value_join.ValueJoin(
                input,
                right,
                (),
                tuple(sorted(shown)),
                apart,
                False,
                values,
                kept,
                scans_max=step.scans_max,
                listed=step.listed,
            )
        return hash_join.HashJoin(input, right, step.keys, tuple(sorted(shown)), apart, step.correlated)

    def _seek(self, step: Join, wanted: frozenset[str]) -> tuple[range_join.Seek | None, Operator | None]:
        """Build the index search of a range join, and the rest of its build side for each node that is found."""
        if step.seek is None:
            return None, None
        path = step.seek.physical(self._expression)
        assert path.search is not None
        scan, *rest = step.right
        nodes = max(scan.rows, 1.0)
        each = [Costed(item.step, item.rows / nodes, (item.cost - scan.cost) / nodes) for item in rest]
        argument = ArgumentScan((path.variable,), estimate=Estimate(1.0))
        seek = range_join.Seek(path.variable, self._labels[path.variable], path.search, path.values)
        return seek, self._operator(each, argument, wanted, 0.0, set())

    def _follow(self, step: Follow, input: Operator, solved: set[str], live: frozenset[str]) -> Operator:
        relationship = step.relationship
        variable = relationship.variable
        unique = tuple(sorted(self._uniqueness.of(variable) & solved))
        shown = variable if variable in live else None
        target_node = self._nodes.get(step.target)
        labels = target_node.labels if target_node is not None and not step.into and not step.bare else ()
        if relationship.length is None or relationship.length.low > 0:
            labels = self._catalog.labels_to_check(relationship.types, step.direction, labels)
        if relationship.length is not None:
            avoided = [self._relationship(other) for other in unique]
            return physical_paths.repetition(step, input, live, avoided, labels, self._catalog, self._expression)
        if step.into:
            return ExpandInto(input, step.source, shown, step.target, relationship.types, step.direction, unique)
        target = step.target if step.target in live else None
        return Expand(input, step.source, shown, target, relationship.types, step.direction, labels, unique, live)


def differs(relationship: str, other: PatternRelationship) -> Expr:
    """Build the predicate that ``relationship`` differs from ``other``, or from all its hops."""
    mine, its = Variable(relationship), Variable(other.variable)
    return Call("<>", (mine, its)) if other.length is None else Call("NOT", (Call("IN", (mine, its)),))


def _labels_hold(node: PatternNode) -> Expr:
    return HasLabels(Variable(node.variable), label_test(node.labels))
