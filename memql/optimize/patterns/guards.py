"""Decide where the predicates of an ordered pattern may raise their errors.

The rule: an expression that may fail is evaluated strictly only after its pattern is whole and all earlier conditions
have passed. Join ordering knows nothing of it, and places each filter and lookup where it is cheapest. This pass makes
those lenient that come too early, so that they keep the rows on which they fail, and repeats them where they may raise.
A repetition costs nothing unless a row has failed. ``guard_check`` states the rule independently, for tests.

A lenient lookup gives a failing row all elements of its label. EXPLAIN marks the two evaluations with ``(or fails)``
and ``(if it has failed)``. A condition that moves out of its clause, as before a path search, is wrapped in ``Lenient``
and repeated later.
"""

from __future__ import annotations

from collections.abc import Sequence

from msgspec.structs import replace

from memoradb.core.concurrency.pieces import checked
from memoradb.storage.view import Element

from ...exec.scans.index_lookup import Scan
from ...plan.expr import Expr, Lenient, free_variables
from ...plan.failure import cannot_fail
from ...plan.pattern import PatternGraph
from .steps import BindNode, BindRelationship, Costed, Intersection, Join, Step, Test


def unwrapped(graph: PatternGraph) -> tuple[PatternGraph, tuple[Expr, ...]]:
    """Replace each ``Lenient`` predicate with its operand, which a lookup can answer. Also return those operands."""
    if not any(isinstance(predicate, Lenient) for predicate in graph.predicates):
        return graph, ()
    kept = [p for p in graph.predicates if not (isinstance(p, Lenient) and p.predicate in graph.predicates)]
    predicates = tuple(p.predicate if isinstance(p, Lenient) else p for p in kept)
    return replace(graph, predicates=predicates), tuple(p.predicate for p in kept if isinstance(p, Lenient))


def guarded(steps: Sequence[Costed], graph: PatternGraph, deferred: Sequence[Expr] = ()) -> list[Costed]:
    """Return ``steps`` with the rule applied. A later clause repeats those in ``deferred``, so they never raise."""
    return _Guards(graph, deferred).whole(steps)


class _Guards:
    """Follows the steps of one plan, and what each predicate is known to hold for."""

    def __init__(self, graph: PatternGraph, deferred: Sequence[Expr]) -> None:
        self._labels = {node.variable: node.labels for node in graph.nodes}
        self._due = [predicate for predicate in reversed(graph.predicates) if predicate not in deferred]
        """The predicates in reverse written order. Those that have passed are removed from its end."""
        self._passed: set[int] = set()
        """The ``id`` of each predicate that is true for all rows."""
        self._tried: set[int] = set()
        """The ``id`` of each predicate that is true for all rows, except those on which something has failed."""

    def whole(self, steps: Sequence[Costed]) -> list[Costed]:
        end = max((number + 1 for number, item in enumerate(steps) if not isinstance(item.step, Test)), default=0)
        found = self._partial(steps[:end])
        self._repeat_due(found)
        for item in checked(steps[end:]):
            assert isinstance(item.step, Test)
            predicate = item.step.predicate
            may_raise = cannot_fail(predicate) or predicate is self._next_due()
            found.append(replace(item, step=self._test(predicate, may_raise)))
            self._repeat_due(found)
        return found

    def _partial(self, steps: Sequence[Costed]) -> list[Costed]:
        """Return steps whose rows may be part of no match, so that none of them raises."""
        found: list[Costed] = []
        pairs_rows = False
        keeps_failing = False
        for item in checked(steps):
            step = item.step
            if isinstance(step, Test):
                predicate = step.predicate
                step = self._test(predicate, cannot_fail(predicate) and not keeps_failing)
                # After a comparison of unconnected rows that can fail, a later one must not drop the failing pairs.
                keeps_failing = step.lenient and pairs_rows and len(free_variables(predicate)) > 1
            else:
                pairs_rows = isinstance(step, (BindNode, Join))
                keeps_failing = False
                step = self._binding(step)
            found.append(item if step is item.step else replace(item, step=step))
        return found

    def _test(self, predicate: Expr, is_strict: bool) -> Test:
        (self._passed if is_strict else self._tried).add(id(predicate))
        return Test(predicate, lenient=not is_strict)

    def _binding(self, step: Step) -> Step:
        match step:
            case BindNode(path) | BindRelationship(path) if not path.may_fail:
                self._passed.update(map(id, path.answers))
            case BindNode(path):
                self._tried.update(map(id, path.answers))
                return replace(step, path=replace(path, fallback=Scan(Element.NODE, self._labels[path.variable])))
            case BindRelationship(path, relationship):
                self._tried.update(map(id, path.answers))
                return replace(step, path=replace(path, fallback=Scan(Element.RELATIONSHIP, relationship.types)))
            case Intersection():
                self._passed.update(id(term) for terms in step.conditions for term in terms)
            case Join():
                return replace(step, right=tuple(self._partial(step.right)))
            case _:
                pass
        return step

    def _next_due(self) -> Expr | None:
        """Return the first predicate in written order that has not passed."""
        while self._due and id(self._due[-1]) in self._passed:
            self._due.pop()
        return self._due[-1] if self._due else None

    def _repeat_due(self, found: list[Costed]) -> None:
        """Append the strict repetitions of the predicates that have been tried and whose turn has come."""
        while (predicate := self._next_due()) is not None and id(predicate) in self._tried:
            found.append(Costed(self._test(predicate, True), found[-1].rows, found[-1].cost))
