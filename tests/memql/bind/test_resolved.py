"""Expressions resolve to the same tokens if they differ only in the names of their variables."""

import pytest

from memoradb.memql.bind.resolved import resolve
from memoradb.memql.bind.scope import BoundVariable, Scope
from memoradb.memql.syntax.parser import parse
from memoradb.memql.types import Type


def scope_of(**columns):
    scope = Scope()
    for name, column in columns.items():
        scope.add(name, BoundVariable(column, Type.ANY))
    return scope


def tokens(text, scope, rows=None):
    return tuple(resolve(parse(f"UNWIND {text} AS item RETURN item").body.clauses[0].source, scope, rows))


@pytest.mark.parametrize(
    ("one", "other", "are_same"),
    [
        ("[x IN [] | x{.x}]", "[y IN [] | y{.x}]", True),
        ("COUNT { MATCH (a) UNWIND a.list AS i RETURN i }", "COUNT { MATCH (b) UNWIND b.list AS i RETURN i }", True),
        ("[x IN [] | COUNT { (x)-->() }]", "[y IN [] | COUNT { (y)-->() }]", True),
        ("[x IN [] | COUNT { (x)-->() }]", "[y IN [] | COUNT { (x)-->() }]", False),
    ],
)
def test_the_names_of_declared_variables_do_not_matter(one, other, are_same):
    assert (tokens(one, Scope()) == tokens(other, Scope())) == are_same


def test_the_arguments_of_an_aggregate_are_resolved_in_the_scope_of_the_rows():
    before, after = scope_of(x="before"), scope_of(x="after")
    assert tokens("sum(x)", after, before) == tokens("sum(x)", before)
    assert tokens("abs(x)", after, before) != tokens("abs(x)", before)
