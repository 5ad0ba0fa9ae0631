"""Generated queries have the same answers on tables, and the oracle notices when they have not."""

import sys
from contextlib import closing

import pytest
from click.testing import CliRunner
from msgspec.structs import replace

from memoradb.cli.main import commands
from memoradb.core.errors import MissingExtra
from memoradb.fuzz import campaign
from memoradb.fuzz.campaign import Settings, replay, stress, tables
from memoradb.fuzz.examine import Tally, examine
from memoradb.fuzz.oracles.engine import Bench
from memoradb.fuzz.oracles.on_tables import RAN, REFUSED, WITH_ROWS
from memoradb.fuzz.strategies.queries import Query
from tests import campaigns

pytest.importorskip("duckdb")
pytest.importorskip("sqlglot")

from memoradb.memql.lower import comparison, functions, sql
from memoradb.memql.lower.patterns import Matcher
from memoradb.memql.lower.terms import guarded


def judged(text):
    tally = Tally()
    with closing(Bench("CREATE ({x: 0, s: 'ß'}), ({x: 2})")) as bench:
        return examine(bench, Query(text), ("tables",), tally), tally


@campaigns.seeds(quick=0, long=60, soak=20_000)
def test_no_answer_differs_on_duckdb(seeds):
    report = tables(Settings(iterations=len(seeds), seed=seeds.start))
    assert not report.findings, report.text()
    assert report.tally.on_tables[RAN] == len(seeds) > 0.7 * report.tally.queries
    assert report.tally.of_those_run[WITH_ROWS] > len(seeds) / 2


def reuse_relationships(monkeypatch):
    monkeypatch.setattr(Matcher, "_hop_conditions", lambda _: [])


def compare_nan_as_sql_does(monkeypatch):
    right = comparison._numbers
    monkeypatch.setattr(comparison, "_numbers", lambda op, *terms: right(op, *(replace(t, nan=False) for t in terms)))


@pytest.mark.parametrize(("plant", "seed"), [(reuse_relationships, 0), (compare_nan_as_sql_does, 122)])
def test_a_planted_bug_is_found_and_saved(plant, seed, monkeypatch, tmp_path):
    """The seeds find their bugs early. If a change of the generator makes this slow, choose others."""
    monkeypatch.setattr(campaign, "FINDINGS_MAX", 1)
    monkeypatch.setattr(campaign, "ATTEMPTS", 15)
    plant(monkeypatch)
    (path,) = tables(Settings(iterations=1_000, seed=seed, save_dir=tmp_path)).saved
    assert replay(path, ("tables",))[1].what == "The answer on tables differs."
    monkeypatch.undo()
    assert replay(path, ("tables",))[1] is None


@pytest.mark.parametrize(
    ("text", "fate"),
    [
        ("MATCH (n) RETURN 6 / n.x, date()", RAN),
        ("MATCH (n) RETURN n.x, date()", RAN),
        ("MATCH (n) RETURN rand() < 1", REFUSED),
        ("MATCH (n) RETURN toUpper(n.s)", RAN),
    ],
)
def test_equal_answers_and_refusals_are_only_counted(text, fate):
    finding, tally = judged(text)
    assert finding is None
    assert tally.on_tables == {fate: 1}


def test_sql_that_the_engine_rejects_is_a_finding(monkeypatch):
    monkeypatch.setitem(sql._SPELLINGS["duckdb"], "abs", "no_such_function")
    assert "no_such_function" in judged("MATCH (n) RETURN abs(n.x)")[0].found


def test_a_refusal_at_run_time_is_a_finding(monkeypatch):
    monkeypatch.setitem(functions._OVERLOADS, ("abs", "INTEGER"), lambda a: guarded(a, True, sql.refusal("It")))
    assert judged("MATCH (n) RETURN abs(n.x)")[0].what == "It is refused after its start."


def test_rows_in_place_of_an_error_must_not_depend_on_the_value_that_fails(monkeypatch):
    monkeypatch.setattr(sql, "failure", lambda _: None)
    assert judged("MATCH (n) WHERE 6 / n.x > 0 AND n.x > 1 RETURN n.x")[0] is None
    assert judged("MATCH (n) WHERE 6 / n.x > 0 RETURN n.x")[0].expected.startswith("DivisionByZero")


def test_the_command_counts_what_ran():
    result = CliRunner().invoke(commands, ["fuzz", "tables", "--iterations", "2"])
    assert result.exit_code == 0, result.output
    assert "On tables: 2 ran" in result.output


def test_without_the_extra_the_mode_is_skipped_and_the_campaign_refused(monkeypatch):
    monkeypatch.setitem(sys.modules, "duckdb", None)
    assert "skipped (Install the extra `tables` with: " in stress(Settings(iterations=3, modes=("tables",))).text()
    with pytest.raises(MissingExtra, match="duckdb"):
        tables(Settings())


def test_a_subquery_in_a_branch_that_no_row_takes_does_not_fail_on_tables():
    finding, tally = judged("MATCH (n) RETURN CASE WHEN n.x > 5 THEN COUNT { MATCH (m) WHERE 6 / m.x > 0 } END")
    assert finding is None
    assert tally.of_those_run["agreed"] == 1


def test_a_comparison_may_get_its_true_answer_where_a_sum_overflows():
    assert judged("MATCH (n) RETURN n.x + 9223372036854775807 > 5")[0] is None
