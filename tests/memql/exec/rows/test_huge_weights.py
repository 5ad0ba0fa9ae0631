"""A pattern with more matches than 64 bits can count fails only where their number is read."""

import pytest

import memoradb
from memoradb.core.errors import ArithmeticOverflow

pytestmark = pytest.mark.parametrize(
    "match",
    ["MATCH (a)" + ", ()" * 8, "MATCH (a)" + ", ()" * 12, "MATCH (a)-->() " * 16],
    ids=["the total overflows", "each weight overflows", "degrees"],
)


@pytest.fixture(scope="module")
def db():
    with memoradb.open(None) as opened:
        opened.execute(
            "UNWIND range(0, 199) AS i CREATE (n {id: i}) FOREACH (k IN range(1, 20) | CREATE (n)-[:R]->(n))"
        )
        yield opened


@pytest.mark.parametrize(
    ("form", "rows"),
    [
        ("{} RETURN 1 LIMIT 1", [(1,)]),
        ("{} RETURN a.id >= 0 SKIP 5 LIMIT 2", [(True,), (True,)]),
        ("{} RETURN a.id ORDER BY a.id DESC LIMIT 2", [(199,), (199,)]),
        ("{} RETURN count(DISTINCT a), max(a.id)", [(200, 199)]),
        ("{} WITH a SKIP 1 RETURN count(DISTINCT a)", [(200,)]),
        ("{} WITH a LIMIT 9000000000000000000 RETURN count(a.id)", [(9_000_000_000_000_000_000,)]),
        ("RETURN EXISTS {{ {} }}", [(True,)]),
        ("UNWIND [1, 2] AS i CALL (i) {{ {} RETURN a.id * 0 + i AS x LIMIT 2 }} RETURN sum(x)", [(6,)]),
    ],
)
def test_a_statement_that_needs_no_count_has_its_answer(db, match, form, rows):
    assert db.execute(form.format(match)).rows == rows


@pytest.mark.parametrize("rest", ["RETURN count(*)", "RETURN avg(a.id)", "WITH 1 AS one SKIP 9 RETURN count(*)"])
def test_a_count_that_does_not_fit_is_an_error(db, match, rest):
    with pytest.raises(ArithmeticOverflow):
        db.execute(f"{match} {rest}")
