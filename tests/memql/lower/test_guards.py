"""On tables, an expression that may fail sees only whole matches that have passed all earlier conditions."""

import pytest

import memoradb
from memoradb.core.errors import ArithmeticOverflow, DivisionByZero
from memoradb.memql.lower.statement import lower
from tests.memql.lower.judge import duck, exported

GRAPH = """
CREATE (:Film {title: 'Seen', stars: 9, votes: 2, big: 1})<-[:RATED {w: 1}]-(u:User {n: 1}),
       (:Film {title: 'New', stars: 0, votes: 0, big: 9223372036854775807})-[:CANCELLED]->(u),
       (:User {n: 0})-[:RATED {w: 0}]->(:Show)
"""
FAILING = {"f.stars / f.votes > 3": DivisionByZero, "f.big * f.big > 0": ArithmeticOverflow}
"""Conditions that hold for the film 'Seen', and fail on the film 'New'."""

GUARDED = [
    # A subquery is the guard.
    "MATCH (f:Film) WHERE (f)<-[:RATED]-() AND @",
    "MATCH (f:Film) WHERE NOT (f)-[:CANCELLED]->() AND @",
    "MATCH (f:Film) WHERE COUNT { (f)<-[:RATED]-() } > 0 AND @",
    "MATCH (f:Film) WHERE (f)<-[:RATED]-() WITH f, @ AS good WHERE good",
    "MATCH (f:Film) WITH f, COUNT { (f)<-[:RATED]-() } AS n WHERE n > 0 AND @",
    "MATCH (f:Film) WITH f, size([(f)<-[:RATED]-(u) | u]) AS n WHERE n > 0 AND @",
    "MATCH (f:Film) CALL (f) { MATCH (f)<-[:RATED]-() RETURN count(*) AS n } WITH f, n WHERE n > 0 AND @",
    # An OPTIONAL MATCH is.
    "MATCH (f:Film) OPTIONAL MATCH (f)<-[r:RATED]-() WITH f, count(r) AS n WHERE n > 0 AND @",
    "MATCH (f:Film) OPTIONAL MATCH (f)-[c:CANCELLED]->() WITH f, c WHERE c IS NULL AND @",
    # A hop is.
    "MATCH (f:Film)<-[:RATED]-() WHERE @",
    "MATCH (f:Film)<-[:RATED*1..2]-() WHERE @",
    "MATCH (f:Film)<-[:RATED]-() WITH f WHERE @",
    "MATCH (f:Film)<-[:RATED]-() WITH DISTINCT f WHERE @",
    "MATCH (f:Film)<-[:RATED]-() WITH f, @ AS good WHERE good",
    "MATCH (f:Film)<-[:RATED]-() WITH f, @ AS good, count(*) AS n WITH f, good AS kept WHERE kept",
    "MATCH (u:User {n: 1}) OPTIONAL MATCH (u)-[:RATED]->(f:Film) WHERE @",
    # An earlier condition is.
    "MATCH (f:Film) WHERE f.title STARTS WITH 'S' WITH f, f.votes + 1 AS n WHERE @",
    "MATCH (f:Film) WHERE f.title = 'New' OR @ WITH f WHERE f.votes + 0 > 0",
    # The failing condition is within a subquery.
    "MATCH (f:Film) WHERE f.votes > 0 AND EXISTS { (f)--(:User) WHERE @ }",
    "MATCH (f:Film) WHERE (f)<-[:RATED]-() AND EXISTS { (f)--(:User) WHERE @ }",
    "MATCH (f:Film) WHERE f.votes > 0 OPTIONAL MATCH (f)--(:User) WHERE @",
    "MATCH (f:Film) WHERE f.votes > 0 AND true IN [(f)--(:User) | @]",
    "MATCH (f:Film) WHERE NOT (f.votes = 0 OR NOT EXISTS { (f)--(:User) WHERE @ })",
    "MATCH (f:Film) WHERE NOT ((f)-[:CANCELLED]->() OR NOT EXISTS { (f)--(:User) WHERE @ })",
    "MATCH (f:Film) WITH f, f.votes > 0 AND EXISTS { (f)--(:User) WHERE @ } AS good WHERE good",
    "MATCH (f:Film) WHERE CASE WHEN f.votes > 0 THEN COUNT { (f)--(:User) WHERE @ } END = 1",
    "MATCH (f:Film) WHERE CASE WHEN f.votes = 0 THEN 0 ELSE COUNT { (f)--(:User) WHERE @ } END = 1",
    "MATCH (f:Film) WHERE coalesce(CASE WHEN f.votes = 0 THEN 0 END, COUNT { (f)--(:User) WHERE @ }) = 1",
]
UNGUARDED = [
    "MATCH (f:Film) WHERE @",
    "MATCH (f:Film)--() WHERE @",
    "MATCH (f:Film) WHERE (f)-[:CANCELLED]->() AND @",
    "MATCH (f:Film) WHERE f.votes > 0 OR EXISTS { (f)--(:User) WHERE @ }",
]


@pytest.fixture(scope="module")
def schema(tmp_path_factory):
    with memoradb.open() as database:
        database.execute(GRAPH)
        return exported(database, tmp_path_factory.mktemp("guards"))


@pytest.mark.parametrize("condition", FAILING)
@pytest.mark.parametrize("text", GUARDED)
def test_a_condition_does_not_fail_on_a_row_that_its_guard_excludes(schema, text, condition):
    assert duck().execute(schema, f"{text.replace('@', condition)} RETURN f.title").rows == [["Seen"]]


@pytest.mark.parametrize("condition", FAILING)
@pytest.mark.parametrize("text", UNGUARDED)
def test_a_condition_fails_on_a_row_that_reaches_it(schema, text, condition):
    with pytest.raises(FAILING[condition]):
        duck().execute(schema, f"{text.replace('@', condition)} RETURN f.title")


@pytest.mark.parametrize("condition", FAILING)
@pytest.mark.parametrize(
    "text",
    [
        "MATCH (u:User {n: 7}) CALL () { MATCH (f:Film) RETURN @ AS good ORDER BY good LIMIT 3 } RETURN good",
        "MATCH (u:User) WHERE u.n > 7 AND EXISTS { MATCH (f:Film) WHERE @ } RETURN u.n",
        "MATCH (u:User) WHERE CASE WHEN u.n > 7 THEN COUNT { MATCH (f:Film) WHERE @ } END > 0 RETURN u.n",
    ],
)
def test_a_subquery_without_arguments_does_not_fail_if_no_row_reaches_it(schema, text, condition):
    assert duck().execute(schema, text.replace("@", condition)).rows == []


def test_a_subquery_without_arguments_that_may_fail_serves_every_outer_row(schema):
    text = "MATCH (u:User) CALL () { MATCH (f:Film) RETURN sum(f.stars + 1) AS total } RETURN u.n, total ORDER BY u.n"
    assert duck().execute(schema, text).rows == [[0, 11], [1, 11]]


def test_arithmetic_still_filters_before_the_joins_on_duckdb(schema):
    text = "MATCH (f:Film)<-[:RATED]-() WHERE any(i IN [1, 2] WHERE f.big * i = 2) RETURN f.title"
    assert "TRY(" in lower(text, {}, schema, "duckdb").sql.upper()
    assert duck().execute(schema, text).rows == [["Seen"]]


def test_the_condition_of_a_hop_does_not_fail_on_a_relationship_outside_the_matches(schema):
    text = "MATCH (:User)-[r:RATED*1..2 WHERE 1 / r.w > 0]->(f:Film) RETURN f.title"
    assert duck().execute(schema, text).rows == [["Seen"]]


@pytest.mark.parametrize(
    "text",
    [
        "MATCH (f:Film)<-[:RATED]-() WHERE f.stars / 2 > 3 AND toLower(f.title) = 'seen' RETURN f.title",
        "MATCH (u:User) WITH u.n + 1 AS next MATCH (f:Film {votes: next}) RETURN f.title",
    ],
)
def test_the_engine_may_move_safe_conditions_and_computed_columns(schema, text):
    assert "UNNEST" not in lower(text, {}, schema, "duckdb").sql.upper()


KEYS = {"u.n = 2 / f.votes": DivisionByZero, "f.big * f.big = u.n": ArithmeticOverflow}
KEYS |= {"coalesce(2 / f.votes, 1) = 1 / (2 - u.n)": DivisionByZero}
"""Equalities that join the film 'Seen' with one user, and fail on the film 'New'."""


@pytest.mark.parametrize("key", KEYS)
@pytest.mark.parametrize(
    "text",
    [
        "MATCH (u:User), (f:Film)<-[:RATED]-() WHERE @",
        "MATCH (u:User), (f:Film) WHERE f.title = 'Seen' AND @",
        "MATCH (u:User), (f:Film) WHERE (f)<-[:RATED]-() AND @",
        "MATCH (u:User), (f:Film) WHERE f.stars > u.n AND @",
        "MATCH (u:User), (f:Film)<-[:RATED]-() WITH u, f, f.stars * 2.0 AS points WHERE points > 0 AND @",
        "MATCH (u:User) WITH u ORDER BY u.n LIMIT 5 MATCH (f:Film)<-[:RATED]-() WHERE @",
        "MATCH (u:User) CALL (u) { MATCH (f:Film)<-[:RATED]-() WHERE @ RETURN f }",
    ],
)
def test_the_key_of_a_join_does_not_fail_on_a_row_that_its_guard_excludes(schema, text, key):
    assert duck().execute(schema, f"{text.replace('@', key)} RETURN f.title, u.n").rows == [["Seen", 1]]


@pytest.mark.parametrize("key", KEYS)
def test_the_key_of_a_join_fails_only_if_its_row_has_a_partner(schema, key):
    assert duck().execute(schema, f"MATCH (u:User {{n: 7}}), (f:Film) WHERE {key} RETURN f.title").rows == []
    with pytest.raises(KEYS[key]):
        duck().execute(schema, f"MATCH (u:User), (f:Film) WHERE {key} RETURN f.title")


def test_keys_that_may_fail_join_without_listing_all_triples_of_rows(tmp_path):
    """Those would exceed the time limit of a test."""
    with memoradb.open() as database:
        database.execute("UNWIND range(1, 20000) AS n CREATE (:Step {n: n})")
        steps = exported(database, tmp_path)
    text = "MATCH (a:Step), (b:Step), (c:Step) WHERE a.n = b.n + 1 AND b.n + 1 = c.n * c.n / c.n RETURN count(*)"
    assert duck().execute(steps, text).rows == [[19999]]


def test_spark_joins_by_arithmetic_but_guards_a_division(schema):
    text = "MATCH (u:User), (f:Film)<-[:RATED]-() WHERE @ RETURN f.title"
    assert "EXPLODE" not in lower(text.replace("@", "f.votes = u.n + 1"), {}, schema, "spark").sql.upper()
    assert "EXPLODE" in lower(text.replace("@", "u.n = 2 / f.votes"), {}, schema, "spark").sql.upper()
