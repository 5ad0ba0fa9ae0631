"""The machinery of the campaign for slow plans, on a small forum and with a clock that counts only a planted cost."""

import pytest

import memoradb
from memoradb.fuzz.campaign import Settings
from memoradb.fuzz.cost import campaign, forum, loads
from memoradb.fuzz.cost.stopwatch import Stopwatch, Way
from memoradb.fuzz.script import read_script
from memoradb.fuzz.strategies.drawing import ReplayDraw
from memoradb.fuzz.strategies.queries import Query
from memoradb.memql.session import QueryEngine
from tests import campaigns

SCALE = 0.01


def run_with(monkeypatch, planted, iterations=2, **settings):
    """Run the campaign. ``planted`` takes a statement and its plan, and returns the seconds that its run takes."""
    seconds, run = [0.0], QueryEngine.run

    def timed(engine, text, prepared, *rest, **named):
        seconds[0] += planted(text, prepared.plan)
        return run(engine, text, prepared, *rest, **named)

    monkeypatch.setattr(QueryEngine, "run", timed)
    return campaign.cost(Settings(iterations=iterations, **settings), SCALE, lambda: seconds[0])


def test_all_ways_to_run_a_statement_give_the_same_answer(monkeypatch):
    report = run_with(monkeypatch, lambda *_: 0.0, iterations=30)
    assert not report.findings and report.tally.queries == 30 and len(report.worst) > 3
    assert report.text().endswith("Nothing found.")


@pytest.mark.parametrize("number", range(len(loads.BODIES)))
def test_a_load_gives_the_same_graph_in_each_wrapper(number):
    with memoradb.open(None) as db:
        spellings = loads.load_spellings(ReplayDraw([number, 0, *range(99)]), SCALE)
        first, *others = (Stopwatch(db).measure(Way(query)).answer for query in spellings.values())
    assert others and all(other == first for other in others)


def test_a_costly_name_that_is_slow_behind_a_subquery_is_found(monkeypatch):
    def slow_behind_exists(text, _):
        return 1.0 if "WHERE EXISTS { (n)" in text else 0.0

    monkeypatch.setattr(campaign, "COSTLY_NAMES_EVERY", 1)
    report = run_with(monkeypatch, slow_behind_exists, iterations=8)
    assert [finding.oracle for _, finding in report.findings] == ["cost"]
    assert {cliff.cause for cliff in report.cliffs} == {"a costly name behind EXISTS"}


def test_a_slow_spelling_is_saved_once_as_a_script_with_both_plans(monkeypatch, tmp_path):
    report = run_with(monkeypatch, lambda text, _: 1.0 if "CALL () {" in text else 0.0, 10, save_dir=tmp_path)
    assert len(report.cliffs) > 1 and {cliff.cause for cliff in report.cliffs} == {"all in CALL"}
    (path,) = tmp_path.iterdir()
    script = path.read_text("utf-8")
    assert script.count("// Physical plan") == 2 and all(part in script for part in forum.statements(SCALE))
    assert read_script(path).query.text.startswith("CALL () {")


def test_a_rule_that_loses_to_its_absence_is_named(monkeypatch):
    report = run_with(monkeypatch, lambda _, plan: 1.0 if "push_filter_down" not in plan.disabled_rules else 0.0)
    assert {cliff.cause for cliff in report.cliffs} == {"slower than without push_filter_down"}


def test_a_suspect_that_is_quick_when_measured_again_is_no_finding(monkeypatch):
    runs = []

    def slow_at_first(text, plan):
        runs.append(text)
        return 1.0 if "CALL () {" in text and runs.count(text) <= 2 else 0.0

    assert not run_with(monkeypatch, slow_at_first, 10).findings and any("CALL () {" in text for text in runs)


def test_different_rows_are_a_finding(monkeypatch):
    spellings = {"plain": Query("RETURN 1 AS a"), "other": Query("RETURN 2 AS a")}
    monkeypatch.setattr(campaign, "_statements", lambda *_: iter([spellings]))
    report = run_with(monkeypatch, lambda *_: 0.0)
    assert [finding.oracle for _, finding in report.findings] == ["rows"]


@campaigns.seeds(quick=0, soak=800)
def test_no_rule_loses_ten_times_and_no_spelling_thirty(seeds):
    report = campaign.cost(Settings(iterations=len(seeds), seed=seeds.start))
    assert all(finding.oracle == "cost" for _, finding in report.findings), report.text()
    assert all(cliff.ratio < 30 and not cliff.quick.startswith("without") for cliff in report.cliffs), report.text()
    # The forum's texts are short, so a costly name that is computed for every node loses less than thirty times.
    assert not any(cliff.cause.startswith("a costly name") for cliff in report.cliffs), report.text()
