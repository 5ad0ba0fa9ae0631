"""What a grouping keeps, and the hints about what it has dropped."""

import pytest

from memoradb.core.errors import SemanticError


@pytest.mark.parametrize(
    ("clauses", "hint"),
    [
        ("WITH count(*) AS c WHERE n.id > 1 RETURN c", "After DISTINCT or an aggregate"),
        ("WITH DISTINCT n.age AS age ORDER BY n.id RETURN age", "After DISTINCT or an aggregate"),
        ("WITH n.age AS age RETURN n", "what the WITH before keeps"),
        ("RETURN n.id + count(*) AS x", "Compute the aggregate first"),
        ("RETURN n.id + count(*) AS x GROUP BY n.age", "Add `x` to GROUP BY"),
    ],
)
def test_the_hint_says_what_has_dropped_a_variable(people, clauses, hint):
    with pytest.raises(SemanticError) as caught:
        people.plan(f"MATCH (n) {clauses}")
    assert hint in caught.value.hint


def test_a_key_may_be_named_by_the_alias_or_the_expression_of_its_item(people):
    text = "MATCH (n:P) RETURN n.age AS age, count(*) GROUP BY age, n.age"
    assert [name for name, _ in people.operator("Aggregation", text).keys] == ["age"]
