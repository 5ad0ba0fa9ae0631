"""A vector that has fewer digits than its type names comes with a notification."""

import pytest

import memoradb
from memoradb.core.errors import ArgumentError


@pytest.fixture(scope="module")
def db():
    with memoradb.open(None) as db:
        yield db


def descriptions(db, text, **parameters):
    return [one.description for one in db.execute(text, parameters).summary.notifications]


@pytest.mark.parametrize(
    "text",
    [
        "RETURN vector([1, 16777217.0], 2, FLOAT)",
        "RETURN vector('[1, 16777217]', 2, 'FLOAT')",
        "UNWIND range(16777000, 16777217) AS i RETURN vector([1, i], 2, float)",
    ],
)
def test_float_tells_of_the_digits_that_it_loses_at_each_run(db, text):
    for _ in range(2):
        (description,) = descriptions(db, text)
        assert "16777217.0 became 16777216.0" in description


def test_the_values_decide_and_not_the_statement(db):
    text = "RETURN vector($x, 1, FLOAT)"
    assert [len(descriptions(db, text, x=[x])) for x in (0.5, 0.1, 0.5)] == [0, 1, 0]
    assert db.execute(text, {"x": [0.1]}).rows == db.execute("RETURN vector([0.1], 1, FLOAT32)").rows


@pytest.mark.parametrize("call", ["vector([0.1], 1, FLOAT32)", "vector([0.1])"])
def test_32_bits_that_are_asked_for_need_no_notification(db, call):
    assert not descriptions(db, f"RETURN {call}")


@pytest.mark.parametrize("kind", ["FLOAT64", "INTEGER", "INT", "INTEGER64", "INTEGER32", "INTEGER16", "INTEGER8"])
def test_other_coordinate_types_are_refused(db, kind):
    with pytest.raises(ArgumentError, match=f"FLOAT32, not of '{kind}'"):
        db.execute(f"RETURN vector([1], 1, {kind})")
