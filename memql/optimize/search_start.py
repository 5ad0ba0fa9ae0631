"""Start a path search with a selector at the end that has fewer nodes.

The binder chooses an end by its conditions alone. A search runs from each node of that end and reaches all nodes of the
other, so ``ANY SHORTEST (:User)-->+(:Domain)`` is better searched backwards.
"""

from __future__ import annotations

from typing import Final

from msgspec.structs import replace

from ..cost.cardinality import label_rows
from ..plan.expr import Expr, HasLabels, LabelOperator, LabelTest, Variable, conjunction, conjuncts, free_variables
from ..plan.failure import cannot_fail
from ..plan.nodes import Match, PathSearch
from ..plan.pattern import PatternGraph, PatternNode
from .catalog import PlanningCatalog
from .physical_match import label_test

SMALLER_RATIO: Final = 4
"""The other end must have this many times fewer nodes, since the sizes of the searches are unknown."""


def from_smaller_end(node: PathSearch, catalog: PlanningCatalog) -> PathSearch:
    """Return a search that binds the far end first if that has fewer nodes, and otherwise ``node``."""
    match node:
        case PathSearch(Match(input, PatternGraph((near,), (), predicates, arguments)), path) if (
            path.count is not None and path.bound == (near.variable,) and not arguments
        ):
            here, there = (0, -1) if path.ends[0] == near.variable else (-1, 0)
        case _:
            return node
    far, terms = path.ends[there], conjuncts(path.steps[there].predicate)
    labels = tuple(filter(None, (_label(term, far) for term in terms)))
    others = [step.predicate for step in path.steps if step is not path.steps[here]]
    if (
        not labels
        or any(near.variable in free_variables(test) for test in others)
        or not all(map(cannot_fail, (*predicates, *terms)))
        or not catalog.enabled("smaller_end")
    ):
        return node
    starts = label_rows(catalog.statistics, near.labels)
    starts *= catalog.selectivity(node.input.graph).together(predicates)  # pyright: ignore[reportAttributeAccessIssue]
    if SMALLER_RATIO * label_rows(catalog.statistics, labels) > starts:
        return node
    catalog.use("smaller_end")
    tests = (HasLabels(Variable(near.variable), label_test(near.labels)),) if near.labels else ()
    steps = list(path.steps)
    steps[here] = replace(steps[here], predicate=conjunction((*tests, *predicates, *conjuncts(steps[here].predicate))))
    start = Match(input, PatternGraph((PatternNode(far, labels),), ()))
    return PathSearch(start, replace(path, steps=tuple(steps), bound=(far,)))


def _label(term: Expr, variable: str) -> str | None:
    match term:
        case HasLabels(Variable(name), LabelTest(LabelOperator.NAME, label)) if name == variable:
            return label
        case _:
            return None
