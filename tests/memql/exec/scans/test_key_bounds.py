"""The interval to which a predicate restricts a property."""

import pytest

from memoradb.memql.exec.scans.key_bounds import compile_bounds
from memoradb.memql.exec.scans.node_scan import ArgumentScan
from memoradb.memql.plan.expr import And, Call, IsNull, Literal, Or, Property, Subquery, SubqueryKind, Variable
from tests.memql.exec.simple_graph import a_context

KEY, OTHER, TWO = Property(Variable("n"), "x"), Property(Variable("n"), "y"), Literal(2)
BELOW, UNRELATED = Call("<", (KEY, TWO)), Call("<", (OTHER, TWO))


@pytest.mark.parametrize(
    ("predicate", "inside"),
    [
        (BELOW, [1]),
        (Call("<", (TWO, KEY)), [3]),
        (And((BELOW, UNRELATED)), [1]),
        (Or((BELOW, Call("=", (KEY, TWO)))), [1, 2]),
        (Or((BELOW, Literal(False))), [1]),
        (IsNull(KEY, negated=True), [1, 2, 3, "ab"]),
        (Call("STARTS WITH", (KEY, Literal("a"))), ["ab"]),
    ],
)
def test_the_interval_has_the_values_that_can_pass(predicate, inside):
    interval = compile_bounds(predicate, KEY)(a_context(None))
    assert [value for value in (1, 2, 3, "ab", None) if interval.holds((value,))] == inside


@pytest.mark.parametrize(
    "predicate",
    [
        UNRELATED,
        And((UNRELATED, UNRELATED)),
        Or((BELOW, UNRELATED)),
        IsNull(OTHER, negated=True),
        Call("STARTS WITH", (OTHER, Literal("a"))),
        Call("<>", (KEY, TWO)),
        Call("<>", (TWO, KEY)),
        Call("<", (TWO, OTHER)),
        Call("<", (KEY, OTHER)),
        Call("<", (KEY, Subquery(SubqueryKind.COUNT, ArgumentScan(), ()))),
    ],
)
def test_other_predicates_give_no_bounds(predicate):
    assert compile_bounds(predicate, KEY) is None
