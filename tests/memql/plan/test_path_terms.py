"""Recognising lengths of a path, and conditions on each of its elements."""

import pytest

from memoradb.memql.plan.expr import TRUE, Call, ListComprehension, Literal, Variable
from memoradb.memql.plan.path_terms import (
    EachElement,
    LengthOf,
    Part,
    comparisons,
    each_element,
    integer_of,
    length_of,
    renamed,
)

P, X = Variable("p"), Variable("x")
LENGTH, NODES = Call("length", (P,)), Call("nodes", (P,))


def test_only_an_integer_literal_has_an_integer():
    assert list(map(integer_of, (Literal(2), Literal(2.0), TRUE, X))) == [2, None, None, None]


@pytest.mark.parametrize(
    ("expr", "length"),
    [
        (Call("size", (X,)), LengthOf(X, Part.LIST)),
        (Call("size", (NODES,)), LengthOf(P, Part.RELATIONSHIPS, 1)),
        (Call("-", (LENGTH, Literal(2))), LengthOf(P, Part.RELATIONSHIPS, -2)),
    ],
)
def test_a_length_has_a_subject_and_an_offset(expr, length):
    assert length_of(expr) == length


def test_a_sum_that_may_overflow_is_not_taken_apart():
    expr = Call("+", (LENGTH, Literal(2**63 - 1)))
    assert length_of(expr) == LengthOf(expr, Part.LENGTH)


def test_only_a_comparison_is_read_in_both_directions():
    assert [operator for _, operator, _ in comparisons(Call("<", (LENGTH, X)))] == ["<", ">"]
    assert comparisons(Call("IN", (LENGTH, X))) == []


def test_each_part_tests_its_own_element_of_a_hop():
    parts = (Part.RELATIONSHIPS, Part.LIST, Part.BEFORE_LAST, Part.NODES)
    assert [EachElement(P, part, "x", TRUE).element_of("r", "a", "b") for part in parts] == ["r", "r", "a", "b"]


@pytest.mark.parametrize("shown", [None, X])
def test_not_in_a_comprehension_compares_each_item(shown):
    term = Call("NOT", (Call("IN", (Literal(1), ListComprehension("x", NODES, None, shown))),))
    assert each_element(term).on("n") == Call("<>", (Variable("n"), Literal(1)))


def test_a_condition_without_subqueries_is_renamed_in_place():
    assert renamed(Call("=", (X, P)), {"x": "y"}) == Call("=", (Variable("y"), P))
