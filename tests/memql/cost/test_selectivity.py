"""Evaluating a condition on the sampled values of one property."""

import pytest

from memoradb.memql.cost.selectivity import Unknown, evaluator
from memoradb.memql.plan.expr import Call, Parameter, Property, Variable

AGE = Property(Variable("n"), "age")


def test_a_condition_becomes_a_function_of_its_property():
    assert list(map(evaluator(Call("<", (AGE, Parameter("x"))), AGE, {"x": 2}), (1, 2, None))) == [True, False, None]


@pytest.mark.parametrize("expr", [Parameter("missing"), Property(Variable("n"), "id"), Call("rand", ())])
def test_a_missing_parameter_another_property_or_another_function_is_unknown(expr):
    with pytest.raises(Unknown):
        evaluator(expr, AGE, {})
