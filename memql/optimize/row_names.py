"""Build the labels and types that a row supplies, as in ``MATCH (n:$(row.label))``, into its pattern."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from msgspec.structs import replace

from ..plan.expr import (
    Call,
    Expr,
    HasLabels,
    LabelOperator,
    LabelTest,
    Literal,
    Variable,
    free_variables,
    subqueries_in,
)
from ..plan.pattern import PatternGraph
from ..plan.properties import graph_variables, is_volatile


class NameTest(NamedTuple):
    """The predicate at ``position``, which tests that ``variable`` has all, or any, of the ``names``."""

    position: int
    variable: str
    names: Expr
    is_any: bool


def name_tests(graph: PatternGraph, available: frozenset[str]) -> list[NameTest]:
    """Return the tests on elements that the pattern has to find, whose names follow from the columns ``available``."""
    found: list[NameTest] = []
    for position, predicate in enumerate(graph.predicates):
        match predicate:
            case Call("has labels", (Variable(variable), names, Literal(is_any))):
                is_sought = variable in graph_variables(graph) - graph.arguments
                if (
                    is_sought
                    and free_variables(names) <= available
                    and not (is_volatile(names) or subqueries_in(names))
                ):
                    found.append(NameTest(position, variable, names, is_any is True))
            case _:
                pass
    return found


def with_names(graph: PatternGraph, tests: Sequence[NameTest], values: Sequence[tuple[str, ...]]) -> PatternGraph:
    """Return the pattern as if the ``values`` of the ``tests`` were written in it."""
    nodes = {node.variable: node for node in graph.nodes}
    relationships = {relationship.variable: relationship for relationship in graph.relationships}
    predicates = dict(enumerate(graph.predicates))
    for test, names in zip(tests, values, strict=True):
        node, relationship = nodes.get(test.variable), relationships.get(test.variable)
        if node is not None and (len(names) == 1 or not test.is_any):
            nodes[node.variable] = replace(node, labels=tuple(dict.fromkeys((*node.labels, *names))))
            del predicates[test.position]
        elif relationship is not None and not relationship.types and (len(names) == 1 or (names and test.is_any)):
            relationships[relationship.variable] = replace(relationship, types=names)
            del predicates[test.position]
        else:
            predicates[test.position] = _label_test(test, names)
    return replace(
        graph,
        nodes=tuple(nodes.values()),
        relationships=tuple(relationships.values()),
        predicates=tuple(predicates.values()),
    )


def _label_test(test: NameTest, names: tuple[str, ...]) -> Expr:
    if not names:
        return Literal(not test.is_any)
    operands = tuple(LabelTest(LabelOperator.NAME, name) for name in names)
    operator = LabelOperator.OR if test.is_any else LabelOperator.AND
    return HasLabels(Variable(test.variable), LabelTest(operator, operands=operands))
