"""Types let conditions move, and a cached plan runs only while they hold."""

import datetime
import itertools
import math

import pytest

import memoradb
from memoradb.core.errors import ArgumentError, ArithmeticOverflow, TypeMismatch
from memoradb.core.scalars.spatial import Point
from memoradb.core.scalars.vectors import Vector
from memoradb.core.temporal.datetimes import Date, DateTime, Duration, LocalDateTime, LocalTime, Time, at_instant
from memoradb.core.values import INTEGER_MAX, INTEGER_MIN
from memoradb.memql.functions.registry import DIRECTION, all_functions
from memoradb.memql.optimize import planner
from memoradb.memql.session import Options
from memoradb.memql.types import Domain

VALUES = [
    *(None, True, 0, 1, -1, 400, INTEGER_MAX, INTEGER_MIN, 0.0, -0.5, 1e308, 5e-324, math.nan, math.inf),
    *("", "a", " ß İ ", "1e400", "0x", b"a", [], [1, None], ["a", [1]], {}, {"a": 1}),
    *([0.0, 0.0], [1e-200, 0.0], [3, 4], [1e-40, 0.0], [1e308, 1.0], [math.nan, 1.0], Vector((1.0, 2.0))),
    *(Date(0), LocalTime(1), Time(1, 60), LocalDateTime(1, 1), at_instant(0, 0), Duration.of(1, 1, 1)),
    Point(7203, (1.0, 2.0)),
]
assert DateTime in map(type, VALUES)

LOWERED = "MATCH (a:A) WHERE toLower(a.text) = 'x' MATCH (a)-->(:B) RETURN count(*)"
"""An ``a`` without a neighbour must still fail, which it would not once the two patterns are one."""


@pytest.fixture
def db():
    with memoradb.open(None) as db:
        db.execute("CREATE (:B {id: 1}) WITH 1 AS one UNWIND range(1, 200) AS i CREATE (:A {id: i, text: 'X'})")
        db.execute("MATCH (a:A {id: 1}), (b:B) CREATE (a)-[:R]->(b)")
        yield db


def plan_of(db, text, **given):
    return db.query_engine.prepare(text, db.snapshot(), given=given).plan


@pytest.mark.parametrize("function", [f for f in all_functions() if f.safe_on], ids=lambda function: function.name)
def test_a_function_succeeds_on_the_operands_that_it_declares(function):
    for case in function.safe_on:
        domains = [Domain(domain.type, dimensions=2) if domain == DIRECTION else domain for domain in case.operands]
        choices = [[value for value in VALUES if value in domain] for domain in domains]
        for count in range(function.required, len(domains) + 1):
            for operands in itertools.product(*choices[:count]):
                if function.null_propagates and any(value is None for value in operands):
                    continue
                result = function.evaluate(*[None][: function.needs_context], *operands)
                assert result in Domain(case.result), (operands, result)


@pytest.mark.parametrize("text", ["X", "long " * 200 + "%d"], ids=["in a dictionary", "in a list"])
@pytest.mark.parametrize("update", ["MATCH (a:A {id: 7}) SET a.text = 7", "CREATE (:A {text: [0.5, 0.5]})"])
def test_a_cached_plan_fails_once_the_column_has_another_type(db, text, update):
    db.execute("UNWIND range(1, 5000) AS i CREATE (:C {text: replace($text, '%d', toString(i))})", {"text": text})
    assert "merge_matches" in plan_of(db, LOWERED).rules and db.execute(LOWERED).rows == [(1,)]
    with db.transaction() as transaction:
        transaction.execute(update)
        with pytest.raises(TypeMismatch):
            transaction.execute(LOWERED)
        transaction.rollback()
    assert db.execute(LOWERED).rows == [(1,)]
    db.execute(update)
    with pytest.raises(TypeMismatch):
        db.execute(LOWERED)


def test_an_old_snapshot_fails_on_a_value_that_has_been_replaced_since(db):
    db.execute("MATCH (a:A {id: 7}) SET a.text = 7")
    engine, old = db.query_engine, db.snapshot()
    db.execute("MATCH (a:A {id: 7}) SET a.text = 'X'")
    prepared = engine.prepare(LOWERED, db.snapshot())
    assert "merge_matches" in prepared.plan.rules
    with pytest.raises(TypeMismatch):
        engine.run(LOWERED, prepared, {}, old, Options())


def test_a_parameter_whose_type_alternates_is_planned_for_at_most_three_times(db, monkeypatch):
    plans, plan = [], planner.plan_physical
    monkeypatch.setattr(planner, "plan_physical", lambda *given: plans.append(1) or plan(*given))
    text = "MATCH (a:A) WHERE a.id > 1 AND 'x' IN $words MATCH (a)-->(:B) RETURN count(*)"
    for _ in range(10):
        assert db.execute(text, {"words": ["x"]}).rows == [(0,)]
        with pytest.raises(TypeMismatch):
            db.execute(text, {"words": "x"})
    assert len(plans) <= 3 and plan_of(db, text, words=["x"]).assumptions


@pytest.mark.parametrize(
    ("condition", "good", "bad", "error"),
    [
        ("a.id > 1 AND a.id * $v > 0", 2, 2**62, ArithmeticOverflow),
        ("a.id > 1 AND a.id < $v + 1", 2, INTEGER_MAX, ArithmeticOverflow),
        ("a.id > 1 AND date($v) < date()", "2020-01-31", "2020-02-31", ArgumentError),
        ("a.id > 1 AND left(a.text, $v) = 'X'", 1, -1, ArgumentError),
        ("a.id > 1 AND vector.similarity.cosine(a.e, $v) > 0", [1.0] * 8, [0.0] * 8, ArgumentError),
        ("a.id > 1 AND vector.similarity.cosine(a.e, $v) > 0", [1.0] * 8, [1.0] * 9, ArgumentError),
    ],
)
def test_a_value_of_the_same_type_still_raises_its_error(db, condition, good, bad, error):
    db.execute("MATCH (a:A) SET a.e = $e", {"e": [0.5] * 8})
    text = f"MATCH (a:A) WHERE {condition} MATCH (a)-->(:B) RETURN count(*)"
    assert db.execute(text, {"v": good}).rows == [(0,)]
    assert ("merge_matches" in plan_of(db, text, v=good).rules) == ("*" not in condition)
    with pytest.raises(error):
        db.execute(text, {"v": bad})


def test_a_batched_statement_assumes_nothing(db):
    text = "MATCH (a:A) WHERE a.id > 1 AND 1 IN $v MATCH (a)-->(:B) CALL (a) { SET a.seen = true } IN TRANSACTIONS"
    db.execute(text, {"v": [1]})
    with pytest.raises(TypeMismatch):
        db.execute(text, {"v": 1})


def test_the_types_in_another_space_change_nothing_for_a_restricted_caller():
    def seen(hidden):
        with memoradb.open(None) as db:
            db.execute("CREATE (:A {text: 'X', space: 'mine'})-[:R]->(:B {space: 'mine'})")
            db.execute("CREATE (:A {text: $text, space: 'theirs'})", {"text": hidden})
            mine = db.restricted("mine")
            return mine.execute(LOWERED).rows, mine.execute(f"EXPLAIN VERBOSE {LOWERED}").summary.plan

    assert seen("X") == seen(7) == seen(datetime.date(2020, 1, 1))


@pytest.mark.parametrize("first", ["$v", "a.text", "toLower(a.text)"])
def test_names_that_are_defined_through_each_other_give_a_small_plan(db, first):
    names = " ".join(f"WITH a, coalesce(v{i}, v{i}) AS v{i + 1}" for i in range(50))
    uses = " AND ".join(["size(v50) > 0"] * 50)
    text = f"MATCH (a:A) WITH a, {first} AS v0 {names} WHERE {uses} MATCH (a)-->(:B) RETURN count(*)"
    assert db.execute(text, {"v": "x"}).rows == [(1,)]
    assert len(repr(plan_of(db, text, v="x").rewritten)) < 200 * len(text)


def test_an_expression_that_is_tested_and_returned_is_computed_once(db):
    text = "MATCH (a:A) WITH a, COUNT { (a)-->() } AS links WHERE links < 5 RETURN a.id, links"
    assert db.execute(f"EXPLAIN {text}").summary.plan.partition("Physical plan")[2].count("COUNT {") == 1
    assert db.execute(text).rows == db.execute(text, options=Options(disabled_rules=("push_filter_down",))).rows
