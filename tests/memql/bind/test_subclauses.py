"""The errors of expressions that read what a grouping has not kept."""

import pytest

from memoradb.core.errors import AmbiguousAggregation, SemanticError, UndefinedVariable


@pytest.mark.parametrize(
    ("projection", "error", "message"),
    [
        ("n.age ORDER BY count(*)", SemanticError, "cannot aggregate where"),
        ("count(*) ORDER BY max(n.age)", UndefinedVariable, "aggregates what the projection does not"),
        ("count(*) ORDER BY n.age + count(*)", UndefinedVariable, None),
        ("count(*) ORDER BY [n.age, count(*)]", AmbiguousAggregation, None),
        ("count(*) ORDER BY abs(n.age) + count(*)", AmbiguousAggregation, None),
        ("count(*) ORDER BY count(*) + n.age + n.id", AmbiguousAggregation, None),
        ("n.age + n.id, n.age + n.id + count(*)", AmbiguousAggregation, "neither a grouping key"),
    ],
)
def test_an_expression_that_needs_the_ungrouped_rows_is_refused(people, projection, error, message):
    with pytest.raises(error, match=message):
        people.plan(f"MATCH (n) RETURN {projection}")
