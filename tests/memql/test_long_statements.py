"""Compiling is proportional to the length of a statement and can be stopped. Work is counted in function calls."""

import sys
from contextlib import suppress

import pytest

import memoradb
from memoradb.core.concurrency.cancellation import CURRENT, Cancellation
from memoradb.core.errors import Cancelled, MemQLSyntaxError, QueryTooComplex
from memoradb.memql.as_of import is_timed
from memoradb.memql.syntax import parser
from memoradb.memql.syntax.fingerprint import fingerprint
from tests.memql.long_statements import DEEP, WIDE


@pytest.fixture(scope="module")
def db():
    with memoradb.open() as database:
        database.execute("UNWIND [1, 2, 3] AS i CREATE (:X {i: i, b: true})-[:R]->()")
        database.execute("CREATE INDEX FOR (x:X) ON (x.i)")
        yield database


def work(db, text):
    """Return the calls that EXPLAIN takes, and the most between two cancellation checks."""
    calls = last = gap = 0

    def count(frame, event, argument):
        nonlocal calls, last, gap
        calls += 1
        if frame.f_code is Cancellation.check.__code__:
            gap, last = max(gap, calls - last), calls

    before = sys.gettrace()
    sys.settrace(count)
    try:
        with suppress(MemQLSyntaxError, QueryTooComplex):
            db.execute(f"EXPLAIN {text}", timeout_ms=3_600_000)  # a limit gives it a token to check
    finally:
        sys.settrace(before)
    return calls, max(gap, calls - last)


@pytest.mark.parametrize("shape", WIDE)
def test_a_wide_statement_takes_linear_work_with_regular_checks(db, shape):
    work(db, WIDE[shape](2))
    short, _ = work(db, WIDE[shape](30))
    long, gap = work(db, WIDE[shape](120))
    assert long < 4.8 * short
    assert gap < 15_000


@pytest.mark.parametrize("shape", DEEP)
def test_a_deep_statement_does_not_take_exponential_work(db, shape):
    assert work(db, DEEP[shape](16))[0] < 8 * work(db, DEEP[shape](8))[0]


@pytest.mark.parametrize("shape", ["matches", "optionals", "merges"])
def test_a_chain_of_clauses_takes_linear_work(db, shape):
    assert work(db, DEEP[shape](192))[0] < 3.6 * work(db, DEEP[shape](64))[0]


def test_a_large_operand_that_is_used_twice_keeps_its_value(db):
    assert [row[0] for row in db.execute(DEEP["cases"](21) + " ORDER BY x.i").rows] == [2, 1, None]
    assert [row[0] for row in db.execute(DEEP["chains"](21)).rows] == [True] * 3
    large = "x.i" + " + 0" * 40
    for template in (
        "1 < # <= # < 3",
        "5 < # < 1 / (x.i - x.i)",
        "CASE # WHEN 1 THEN COUNT { (x)-->() } WHEN 2 THEN x.b END",
        "CASE # WHEN 1 THEN count(*) ELSE [x.i] END",
    ):
        text = f"MATCH (x:X) RETURN x.i, {template} AS v ORDER BY x.i"
        assert db.execute(text.replace("#", large)).rows == db.execute(text.replace("#", "x.i")).rows


def test_a_long_disjunction_can_be_projected_and_sorted(db):
    terms = " OR ".join(["x.b"] * 1_000)
    assert len(db.execute(f"MATCH (x:X) RETURN DISTINCT {terms} AS v ORDER BY v").rows) == 1


def test_a_repetition_is_extended_in_place():
    items = [1]
    assert parser._arranged(parser._hand_on, frozenset((0, 1)), [0, 0, 0])([items, [2]]) is items


def test_leading_whitespace_and_unclosed_text_cause_no_backtracking():
    assert not is_timed(" " * 200 + "/**/" * 200 + "/" * 200 + "\nRETURN 1")
    assert not is_timed("// AS OF\nRETURN 1")
    for unclosed in ("/*  " * 50_000, "'  \\" * 50_000):
        assert fingerprint(unclosed).key == unclosed.strip()


def test_an_overlong_number_in_a_condition_is_a_syntax_error(db):
    with pytest.raises(MemQLSyntaxError):
        db.execute("MATCH (x) WHERE x.i = " + "1" * 5_000 + " RETURN x")


@pytest.mark.parametrize("text", ["MATCH  (x)  RETURN", "MATCH (x {i: 1}) " + WIDE["nots"](200), WIDE["sum"](2_000)])
def test_a_refused_statement_is_parsed_once(db, monkeypatch, text):
    parsed, parse = [], parser.parse
    monkeypatch.setattr(parser, "parse", lambda text, labels: parsed.append(text) or parse(text, labels))
    with pytest.raises((MemQLSyntaxError, QueryTooComplex)):
        db.execute(text)
    assert len(parsed) == 1


def test_no_pass_swallows_a_cancellation(db):
    class Countdown:
        left = 0

        def check(self):
            self.left -= 1
            if self.left == 0:
                raise Cancelled("The statement was cancelled.")

    text, token = "EXPLAIN MATCH (x:X) WHERE x.i + 1 = 2 RETURN x.j", Countdown()
    db.execute(text)
    previous = CURRENT.set(token)
    try:
        db.execute(text)
        checks = -token.left
        assert checks > 20
        for left in range(1, checks, 3):
            token.left = left
            with pytest.raises(Cancelled):
                db.execute(text)
    finally:
        CURRENT.reset(previous)
