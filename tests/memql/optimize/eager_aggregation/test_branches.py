"""Which stages at the end of a pipeline become independent branches."""

import pytest

from memoradb.memql.exec.runtime.operator import ColumnUse
from memoradb.memql.optimize.eager_aggregation.branches import with_branches
from memoradb.memql.optimize.eager_aggregation.pipeline import Consumer, Stage


@pytest.fixture(scope="module")
def kinds(people):
    text = "MATCH (a:P {age: 1})-[:R]->(b) RETURN a.id, b.id"
    expand, test, project = (people.operator(name, text) for name in ("Expand", "Filter", "Project"))
    return {
        "hop": (expand, 10.0),
        "filter": (test, 0.9),
        "lenient": (test.with_fields(lenient=True), 0.9),
        "extend": (project.with_fields(keep=True), 1.0),
        "narrow": (project.with_fields(keep=False), 1.0),
    }


@pytest.mark.parametrize(
    ("pipeline", "keys", "aggregates", "branches"),
    [
        ("hop a>x, hop a>y", "a", "x y", ["x", "y"]),
        ("hop a>x, hop a>y", "", "ax y", ["x", "y"]),
        ("hop a>x, hop a>y", "a", "xy", []),
        ("hop a>x, hop a>y", "x", "y", []),
        ("hop a>x, hop x>y", "a", "x y", []),
        ("hop a>x, extend a>y", "a", "x y", []),
        ("hop a>x, filter a>", "a", "x", []),
        ("hop a>x, hop a>y, hop x>z", "a", "x y z", ["xz", "y"]),
        ("hop a>x, filter x>, hop a>y", "a", "x y", ["x", "y"]),
        ("hop a>x, lenient x>, hop a>y", "a", "x y", []),
        ("hop a>x, narrow ax>, hop a>y", "a", "x y", ["x", "y"]),
        ("hop a>x, narrow ax>z, hop a>y", "a", "y z", []),
        ("hop a>x, extend x>z, hop a>y", "a", "y z", ["z", "y"]),
        # A column is bound again.
        ("hop a>x, hop b>x", "b", "x", []),
        ("hop a>x, hop y>y", "a", "x y", []),
    ],
)
def test_stages_that_share_no_column_are_zipped(people, kinds, pipeline, keys, aggregates, branches):
    """A stage is written as its kind, the columns that it reads, and those that it binds."""
    stages = []
    for kind, columns in map(str.split, pipeline.split(",")):
        operator, fan_out = kinds[kind]
        stages.append(Stage(operator, ColumnUse.of(*columns.split(">")), fan_out, fan_out, 1_000.0))
    consumer = Consumer(frozenset(keys), tuple(map(frozenset, aggregates.split())), False, 1_000.0)
    found = with_branches(stages, 10.0, consumer, people.catalog())
    zipped = () if found is stages else found[-1].operator.inner.variables
    assert list(map("".join, zipped)) == branches
