"""Wide patterns first run on a draft, which stops at its budget and is soon replaced by the full plan."""

from __future__ import annotations

from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import pytest

import memoradb
from memoradb.core.errors import MemQLError
from memoradb.fuzz.oracles.drafts import drafted
from memoradb.fuzz.strategies.queries import Query
from memoradb.memql.compiled.runner import HOT_RUNS
from memoradb.memql.exec.paths.expand import Expand
from memoradb.memql.explain.report import report
from memoradb.memql.explain.text import text_of
from memoradb.memql.optimize import drafts, planner
from memoradb.memql.session import Options

ARMS = range(7)
STAR = "MATCH " + ", ".join(f"(f:Film)-[:R{arm}]->(n{arm}:K{arm})" for arm in ARMS)
FEW = f"{STAR} WHERE f.no < 3"
SUM = f"{FEW} RETURN sum(n0.x + n6.x)"
LARGE = 7
"""The relationships of each type that the one large film has. It has 7 ** 7 matches."""
WRONG = f"{STAR} WHERE f.no > 196 RETURN count(*), " + ", ".join(f"max(n{arm}.x)" for arm in ARMS)


@pytest.fixture(scope="module")
def films() -> Iterator[memoradb.Database]:
    with memoradb.open(None) as database:
        arms = ", ".join(f"(f)-[:R{arm}]->(:K{arm} {{x: i}})" for arm in ARMS)
        database.execute(f"UNWIND range(0, 199) AS i CREATE (f:Film {{no: i}}), {arms}")
        yield database


@pytest.fixture
def db(films: memoradb.Database) -> memoradb.Database:
    films.query_engine.forget_plans()
    return films


@pytest.fixture
def planned(monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """The stage of each physical planning."""
    stages: list[str] = []
    plan_physical = planner.plan_physical

    def noted(root: Any, catalog: Any) -> Any:
        stages.append("draft" if catalog.is_draft else "full")
        return plan_physical(root, catalog)

    monkeypatch.setattr(planner, "plan_physical", noted)
    return stages


def stage_of(db: memoradb.Database, text: str) -> str:
    return db.execute(text).summary.plan_tree["statement"].get("stage", "full")


def test_the_fifth_run_has_the_plan_that_a_first_run_without_drafts_has(db, planned) -> None:
    for _ in range(drafts.RUNS_MAX):
        assert db.execute(SUM).rows == [(6,)]
    assert planned == ["draft"]
    for _ in range(3):
        assert db.execute(SUM).rows == [(6,)]
    assert planned == ["draft", "full"]
    engine = db.query_engine
    replacement = engine.prepare(SUM, db.snapshot(), may_draft=True).plan
    engine.forget_plans()
    direct = engine.prepare(SUM, db.snapshot()).plan
    assert text_of(report(replacement)) == text_of(report(direct))
    assert len(replacement.probes) == len(direct.probes)


def test_a_draft_is_replaced_once_its_runs_have_cost_the_price(db, planned) -> None:
    draft = db.query_engine.prepare(SUM, db.snapshot(), may_draft=True).plan.draft
    db.execute(SUM)
    draft.price_ns = 1.5 * draft.spent_ns
    db.execute(SUM)
    assert planned == ["draft"]
    assert draft.runs < drafts.RUNS_MAX
    db.execute(SUM)
    assert planned == ["draft", "full"]


def test_a_draft_does_not_delay_compilation(db, monkeypatch) -> None:
    compiler, translated = db.query_engine.compiler, []
    monkeypatch.setattr(compiler, "hot_runs", HOT_RUNS)
    monkeypatch.setattr(compiler, "translate", lambda plan: translated.append(plan) or "refused")
    for _ in range(HOT_RUNS):
        db.execute(SUM)
    assert not translated
    db.execute(SUM)
    assert [plan.draft for plan in translated] == [None]


@pytest.mark.parametrize(
    "text",
    [
        "MATCH (f:Film)-[:R0]->(n) WHERE f.no < 3 RETURN n.x",
        f"{FEW} RETURN n0.x SKIP 1",
        f"{FEW} RETURN n0.x LIMIT 1",
        f"{FEW} RETURN n0.x ORDER BY n1.x LIMIT 1",
        f"{FEW} AND f.no < 0 SET f.seen = true",
        f"{FEW} CALL db.labels() YIELD label RETURN label",
        f"{FEW} RETURN rand()",
        f"{FEW} AND n0.name CONTAINS 'x' RETURN n0.x",
        f"{FEW} RETURN COUNT {{ (n0)--() }}",
        f"{FEW} MATCH (n0)-[*1..3]-(far) RETURN far.x",
        f"AS OF TRANSACTION 1 {SUM}",
        f"EXPLAIN {SUM}",
    ],
)
def test_other_statements_are_planned_once_and_fully(db, planned, text: str) -> None:
    db.execute(text)
    assert planned == ["full"]


def test_transactions_restricted_callers_and_the_switch_get_no_draft(db, planned) -> None:
    with db.begin() as transaction:
        transaction.execute(SUM)
    db.restricted("some").execute(SUM)
    db.execute(SUM, options=Options(disabled_rules=(drafts.SWITCH,)))
    assert "draft" not in planned


def test_a_transaction_does_not_run_the_draft_of_another_caller(db, planned) -> None:
    assert drafted(db, Query(SUM), stops_early=True)
    with db.begin() as transaction:
        assert transaction.execute(SUM).rows == [(6,)]
    assert planned == ["draft", "full"]


def test_threads_that_share_a_stopping_draft_plan_fully_once(db, planned) -> None:
    assert drafted(db, Query(SUM), stops_early=True)
    with ThreadPoolExecutor(4) as threads:
        answers = list(threads.map(lambda _: db.execute(SUM).rows, range(8)))
    assert answers == [[(6,)]] * 8
    assert planned == ["draft", "full"]


def test_a_stopped_draft_has_sent_no_row(db, planned, monkeypatch) -> None:
    class Sink:
        has_begun = True  # so it takes even a small result
        rows = 0

        def put(self, columns: Any, pieces: Any, size: int) -> None:
            self.rows += sum(len(piece[0]) for piece in pieces)

    text = f"{STAR} WHERE f.no < 50 RETURN n0.x"
    draft = db.query_engine.prepare(text, db.snapshot(), may_draft=True).plan.draft
    db.query_engine.execute(text, options=Options(sink=Sink(), batch_rows=5))
    assert planned == ["draft"]
    draft.price_ns, draft.spent_ns = 0.9 * draft.spent_ns, 0.0  # it stops when most rows are ready
    sink = Sink()
    db.query_engine.execute(text, options=Options(sink=sink, batch_rows=5))
    assert planned == ["draft", "full"]
    assert sink.rows == 50


def test_an_error_comes_from_the_full_plan(db, planned) -> None:
    with pytest.raises(MemQLError, match="zero"):
        db.execute(f"{FEW} RETURN 1 / n0.x")
    assert planned == ["draft", "full"]


@pytest.mark.parametrize(("value", "factor"), [("'text ' + i", 2), ("[i, 0.5]", 20), ("[i, 'mixed'][i % 2]", 20)])
def test_values_that_take_longer_to_compare_are_charged_more(value: str, factor: int) -> None:
    with memoradb.open(None) as db:
        db.execute(f"UNWIND range(1, 1000) AS i CREATE (:Item {{number: i, other: {value}}})")
        spent_ns = {}
        for key in ("number", "other"):
            text = f"MATCH (n:Item) WHERE n.{key} = 5 RETURN n.number"
            draft = drafted(db, Query(text), stops_early=False).plan.draft
            db.execute(text)
            spent_ns[key] = draft.spent_ns
    assert spent_ns["other"] > factor * spent_ns["number"]


def test_profile_says_which_plan_ran_and_explain_shows_the_full_one(db) -> None:
    assert stage_of(db, f"PROFILE {SUM}") == "draft"
    assert "A draft ran" in db.execute(f"PROFILE {SUM}").summary.plan
    assert drafted(db, Query(SUM), stops_early=True)
    assert stage_of(db, f"PROFILE {SUM}") == "restarted"
    assert stage_of(db, f"PROFILE {SUM}") == "full"
    assert drafted(db, Query(SUM), stops_early=False)
    assert drafts.SWITCH not in db.execute(f"EXPLAIN {SUM}").summary.plan


def test_a_draft_with_a_wrong_estimate_stops_before_the_large_expansions(planned, monkeypatch) -> None:
    expanded: list[int] = []
    reached = Expand._reached

    def noted(operator: Expand, batch: Any, rest: Any, positions: Any, *more: Any) -> Any:
        if planned == ["draft"]:
            expanded.append(len(positions))
        return reached(operator, batch, rest, positions, *more)

    with memoradb.open(None) as db:
        arms = ", ".join(f"(f)-[:R{arm}]->(:K{arm} {{x: i}})" for arm in ARMS)
        db.execute(f"UNWIND range(0, 199) AS i CREATE (f:Film {{no: i}}), {arms}")
        db.execute(f"EXPLAIN {WRONG}")  # measures the statistics, which the next write is too small to renew
        db.execute(f"CREATE (f:Film {{no: 999}}) FOREACH (i IN range(1, {LARGE}) | CREATE {arms})")
        planned.clear()
        monkeypatch.setattr(Expand, "_reached", noted)
        assert db.execute(WRONG).rows == [(3 + LARGE**7, *[199] * 7)]
    assert planned == ["draft", "full"]
    assert 0 < sum(expanded) < 200_000
