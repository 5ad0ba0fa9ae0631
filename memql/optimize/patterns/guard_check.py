"""Check that no condition of a finished plan overtakes its guard. Tests and the fuzzer turn this on."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from ...plan.expr import Expr
from ...plan.failure import cannot_fail
from ...plan.pattern import PatternGraph
from ...plan.printer import show
from .. import physical_match
from .steps import BindNode, BindRelationship, Costed, Intersection, Join, Step, Test


def check_every_plan() -> None:
    """Check each pattern that this process plans from now on."""
    physical_match.plan_check = check_guards


def check_guards(steps: Sequence[Costed], graph: PatternGraph, deferred: Sequence[Expr] = ()) -> None:
    """Check that what may fail is strict only after the pattern is whole and all earlier conditions have passed.

    Raises:
        AssertionError: a step breaks that rule, or a predicate that is not ``deferred`` is never enforced.
    """
    flat = list(_in_order(steps))
    last_binding = max((number for number, step in enumerate(flat) if not isinstance(step, Test)), default=-1)
    waiting = {id(predicate): predicate for predicate in graph.predicates if predicate not in deferred}
    for number, step in enumerate(flat):
        if isinstance(step, (BindNode, BindRelationship)) and step.path.may_fail and step.path.fallback is None:
            raise AssertionError(f"The lookup of {step.path.variable} may fail before its pattern is whole.")
        for predicate in _enforced(step):
            if not cannot_fail(predicate) and not isinstance(step, (BindNode, BindRelationship)):
                if number <= last_binding:
                    raise AssertionError(f"{show(predicate)} may fail before its pattern is whole.")
                if id(predicate) != next(iter(waiting), None):
                    raise AssertionError(f"{show(predicate)} may fail before an earlier condition has passed.")
            waiting.pop(id(predicate), None)
    if waiting:
        raise AssertionError(f"The plan never enforces {', '.join(map(show, waiting.values()))}.")


def _in_order(steps: Sequence[Costed]) -> Iterator[Step]:
    """Yield the steps, with those of a build side before their join."""
    for item in steps:
        if isinstance(item.step, Join):
            yield from _in_order(item.step.right)
        yield item.step


def _enforced(step: Step) -> Sequence[Expr]:
    """Return the predicates that are true for all rows after ``step``."""
    match step:
        case Test(predicate, lenient=False):
            return (predicate,)
        case BindNode(path) | BindRelationship(path) if path.fallback is None:
            return path.answers
        case Intersection():
            return [term for terms in step.conditions for term in terms]
        case _:
            return ()
