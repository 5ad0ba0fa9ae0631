"""Read-only statements are replanned when their estimates prove wrong; writing statements are not."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace
from itertools import count

import pytest
from msgspec import structs

import memoradb
from memoradb.core.clock import ManualClock
from memoradb.core.errors import Cancelled, DeadlineExceeded
from memoradb.memql import driver
from memoradb.memql.cost.corrections import FACTOR_MAX, corrected
from memoradb.memql.exec.runtime.profile import Measured, Profile
from memoradb.memql.optimize import feedback
from memoradb.memql.optimize.plan_choice import PlanChoice
from memoradb.memql.optimize.planner import RunState
from memoradb.storage.store.statistics import SnapshotStatistics


@pytest.fixture(autouse=True)
def watched_ns(monkeypatch):
    """Let every watched run take the time in this list."""
    durations, totals = [0], Profile.totals
    monkeypatch.setattr(Profile, "totals", lambda profile: (totals(profile)[0], durations[0]))
    return durations


@pytest.fixture
def db():
    with memoradb.open(None, clock=ManualClock(0)) as database:  # no run counts as slow with this clock
        database.execute("CREATE INDEX FOR (a:A) ON (a.flag)")
        database.execute("UNWIND range(1, 4000) AS i CREATE (:A {k: i, flag: true})")
        database.execute("UNWIND range(1, 40) AS i CREATE (:B {k: i})")
        database.execute("MATCH (a:A), (b:B) WHERE a.k % 40 = b.k % 40 CREATE (a)-[:T]->(b)")
        yield database


@pytest.fixture
def wrong(monkeypatch):
    """Make the statistics claim that almost no node has the flag."""
    true = SnapshotStatistics.values

    def values(self, label, key, *more):
        found = true(self, label, key, *more)
        return (
            replace(found, frequent=(), histograms=(), distinct=10**9, _keys=(), _sums=(0.0,))
            if key == "flag"
            else found
        )

    monkeypatch.setattr(SnapshotStatistics, "values", values)


TEXT = "MATCH (a:A {flag: true})-[:T]->(b:B) WHERE b.k < 3 RETURN count(a.k) AS n, min(b.k) AS least"


def physical(database, text):
    plan = database.execute(f"EXPLAIN {text}").summary.plan
    return plan.split("Physical plan")[1].split("Rules that fired")[0]


def current(database, text):
    return database.query_engine.prepare(text, database.storage.snapshot()).plan


def test_wrong_statistics_are_corrected_by_a_run_and_the_second_plan_is_another(db, wrong):
    before = physical(db, TEXT)
    first = db.execute(TEXT)
    after = physical(db, TEXT)
    second = db.execute(TEXT)
    assert first.rows == second.rows
    assert before != after
    plan = current(db, TEXT)
    assert plan.revision == 1 and plan.runs.learned is None
    assert any("flag" in part and factor > 100 for part, factor in plan.corrections.items())
    explained = db.execute(f"EXPLAIN {TEXT}").summary.plan
    assert "Estimates corrected by what runs have shown: " in explained and ".flag" in explained
    assert db.query_engine.metrics()["plans_corrected"] >= 1


def test_what_was_learnt_changes_no_plan_of_other_values_or_other_statements(db, wrong):
    db.execute(TEXT)
    assert current(db, TEXT.replace(" < ", "<")).corrections
    assert not current(db, TEXT.replace("3", "4")).corrections
    assert not current(db, "MATCH (x:A) WHERE x.flag = true RETURN x.k").corrections


def test_a_corrected_plan_that_is_slower_gives_way_to_the_earlier_one_for_good(db, wrong, watched_ns):
    first = current(db, TEXT)
    db.execute(TEXT)
    assert current(db, TEXT).root is not first.root
    watched_ns[0] = 10**9
    for _ in range(3):
        db.execute(TEXT)
        assert current(db, TEXT).root is first.root


def test_a_plan_that_writes_is_not_made_again(db, wrong):
    text = "MATCH (a:A {flag: true}) SET a.seen = 1"
    db.execute(text)
    db.execute(text)
    assert current(db, text).revision == 0


def test_right_estimates_and_small_runs_leave_a_plan_as_it_is(db):
    for text in (TEXT, "MATCH (b:B) WHERE b.k > 30 AND b.k * b.k > 10 RETURN b.k"):
        db.execute(text)
        plan = current(db, text)
        db.execute(text)
        assert current(db, text) is plan and not plan.runs.watched


def test_a_statement_is_planned_again_a_bounded_number_of_times(db, monkeypatch, watched_ns):
    watched_ns[0] = 10**9
    monkeypatch.setattr(feedback, "_wrong_by", lambda *_: 100.0)
    text = "MATCH (a:A)-[:T]->(b:B) WHERE a.k > 5 RETURN a.k, b.k"
    for _ in range(10):
        db.execute(text)
    assert current(db, text).revision == feedback.REPLANS_MAX


@pytest.mark.parametrize("error", [None, Cancelled, DeadlineExceeded])
def test_after_a_slow_run_the_next_with_its_values_is_watched(db, monkeypatch, error):
    def slow(physical, context, *_):
        context.clock.advance(10**9)
        context.rows_passed = feedback.ROWS_MIN
        if error is not None:
            raise error("Stopped.")
        return [], 0

    other = TEXT.replace("3", "4")
    db.execute(other)
    db.execute(TEXT)
    with monkeypatch.context() as patch, suppress(Cancelled, DeadlineExceeded):
        patch.setattr(driver, "_drain", slow)
        db.execute(TEXT)
    db.execute(other)
    assert current(db, TEXT).runs.watched
    db.execute(TEXT)
    assert not current(db, TEXT).runs.watched


def test_a_search_that_was_stopped_before_its_first_row_starts_at_the_other_end(db, monkeypatch, watched_ns):
    text = "MATCH (a:A {k: 1})-[:T*1..2]-(b:A {k: 41}) RETURN a, b"
    prepared, before = db.query_engine.prepare(text, db.snapshot()), physical(db, text)
    watched_ns[0] = 10**10
    monkeypatch.setattr(feedback, "_time_ns", lambda operator, _: "1..2" in "".join(operator.estimate.parts))
    assert feedback.ran(prepared.choice, prepared.plan, prepared.literals, prepared.plan.root, Profile(int))
    assert ("(a)-[" in before) != ("(a)-[" in physical(db, text))


def test_what_was_learnt_ends_with_the_statistics_that_it_was_learnt_of(db, wrong):
    db.execute(TEXT)
    assert current(db, TEXT).corrections
    db.execute("UNWIND range(1, 6000) AS i CREATE (:A {k: i})")  # a new generation
    assert not current(db, TEXT).corrections


def test_corrections_build_on_each_other_and_are_bounded():
    assert corrected(10.0, 5.0) == 50.0
    assert corrected(10.0, 1e30) == FACTOR_MAX


@pytest.mark.parametrize(("label", "is_watched"), [("B", False), ("A", True)])
def test_a_run_of_few_rows_is_not_watched_again_however_long_it_took(db, monkeypatch, label, is_watched):
    text = f"MATCH (n:{label}) RETURN n.k"
    db.execute(text)
    monkeypatch.setattr(ManualClock, "monotonic_ns", count(step=2 * feedback.SLOW_NS).__next__)
    db.execute(text)
    assert current(db, text).runs.watched == is_watched


def test_like_hops_with_the_same_error_are_corrected_once(db):
    plan = current(db, "MATCH (a:A)-[:T]->(b:B) RETURN a, b")
    hop = next(operator for operator in feedback._operators(plan.root) if operator.name == "Expand")
    assert feedback._corrections(plan, [(hop, 50.0)] * 2) == pytest.approx(feedback._corrections(plan, [(hop, 50.0)]))


ONE_HOP = "MATCH (a:P)-[:R]->(b) RETURN a, b"
MS = 1_000_000


class ScriptedRun:
    """The profile of a run that spends its time in an Expand, which gives ``error`` times its estimated rows."""

    def __init__(self, ms, error=1, is_finished=True):
        self._time_ns, self._error, self._is_finished = ms * MS, error, is_finished

    def totals(self):
        return feedback.ROWS_MIN, self._time_ns

    def was_drained(self, operator):
        return self._is_finished

    def counted(self, operator):
        return operator.estimate.rows * (self._error if operator.name == "Expand" else 1), 1

    def measured(self, operator):
        return Measured(0, 0, self._time_ns if operator.name == "Expand" else 0)


def after_run(people, run, revision, rival_ms):
    """Return the plan that is assigned after a watched run, and the rival that the watched plan had."""
    plan = people.plan(ONE_HOP)
    rival = rival_ms and structs.replace(plan, runs=RunState(is_final=True, usual_ns=rival_ms * MS))
    plan = structs.replace(plan, revision=revision, runs=RunState(watched=True, rival=rival))
    choice = PlanChoice(plan, {})
    feedback.ran(choice, plan, {}, plan.root, run)
    return choice.assigned({}), rival


@pytest.mark.parametrize(
    ("run", "revision", "rival_ms"),
    [
        (ScriptedRun(100), 0, None),
        (ScriptedRun(100, error=4), 0, None),
        (ScriptedRun(4, is_finished=False), 0, None),
        (ScriptedRun(4, error=50), 1, None),
        (ScriptedRun(100, error=50), feedback.REPLANS_MAX, None),
        (ScriptedRun(4), 1, 3),
        (ScriptedRun(90), 1, 100),
    ],
)
def test_a_plan_stays_if_it_is_right_quick_or_the_last(people, run, revision, rival_ms):
    assert after_run(people, run, revision, rival_ms)[0] is None


@pytest.mark.parametrize(
    "run", [ScriptedRun(150), ScriptedRun(150, error=50, is_finished=False), ScriptedRun(250, error=50)]
)
def test_the_rival_returns_if_the_last_plan_is_slower_or_any_is_much_slower(people, run):
    assigned, rival = after_run(people, run, 1, 100)
    assert assigned is rival


@pytest.mark.parametrize(
    ("run", "revision", "rival_ms", "quickest_ms"),
    [
        (ScriptedRun(4, error=50), 0, None, 4),
        (ScriptedRun(90, error=50), 1, 100, 90),
        (ScriptedRun(150, error=50), 1, 100, 100),
        (ScriptedRun(90, error=50, is_finished=False), 1, 100, 100),
    ],
)
def test_wrong_rows_are_learned_and_the_quickest_finished_plan_is_the_rival(
    people, run, revision, rival_ms, quickest_ms
):
    assigned, _ = after_run(people, run, revision, rival_ms)
    assert pytest.approx(50) in assigned.runs.learned.values()
    assert assigned.runs.rival.runs.usual_ns == quickest_ms * MS


@pytest.mark.parametrize(
    ("text", "is_final", "ms", "is_watched"),
    [
        (ONE_HOP, False, 100, True),
        (ONE_HOP, False, 4, False),
        (ONE_HOP, True, 100, False),
        ("MATCH (a:P) SET a.seen = true", False, 100, False),
    ],
)
@pytest.mark.parametrize("is_assigned", [False, True])
def test_only_a_slow_read_whose_plan_is_not_final_is_watched_again(people, text, is_final, ms, is_watched, is_assigned):
    plan = structs.replace(people.plan(text), runs=RunState(is_final=is_final))
    choice = PlanChoice(plan, {})
    if is_assigned:
        choice.assign({}, plan)
    feedback.took(choice, plan, {}, ms * MS)
    assert choice.plan_for({}, pytest.fail).runs.watched == is_watched
