"""Campaigns are deterministic and find no bugs, and the saved regressions stay fixed."""

import dataclasses
from pathlib import Path

import pytest

from memoradb.core.errors import ConfigurationError
from memoradb.fuzz import campaign, thresholds
from memoradb.fuzz.campaign import REGRESSIONS, Settings, quick, regression, replay, scripts_in, stress
from memoradb.fuzz.examine import MODES
from memoradb.fuzz.oracles.agreement import Finding
from memoradb.fuzz.oracles.engine import Bench
from memoradb.fuzz.oracles.outcomes import Outcome
from memoradb.fuzz.oracles.steps import Steps
from memoradb.memql.exec.runtime import materialise
from tests import campaigns
from tests.fuzz.finding_nothing import assert_finds_nothing


@campaigns.seeds(quick=0, long=100, soak=3_000)
def test_a_stress_campaign_finds_nothing(seeds):
    tally = assert_finds_nothing(stress, Settings(iterations=len(seeds), seed=20_240_517 + seeds.start))
    assert tally.with_rows > campaigns.count_min(tally.queries, share=0.6, usual_share=0.77)
    assert tally.spilled >= len(seeds) // 20


@pytest.mark.gate
def test_a_quick_campaign_finds_nothing():
    report = quick(Settings(iterations=30))
    assert not report.findings, report.text()
    assert report.tally.queries >= 30
    assert report.tally.spilled


@campaigns.SAMPLED
def test_the_same_seed_gives_the_same_campaign():
    reports = [stress(Settings(iterations=campaigns.count(sample=10, soak=25), seed=seed)) for seed in (7, 7, 8)]
    first, again, other = (dataclasses.replace(r, seconds=0.0).text() for r in reports)
    assert first == again != other


def test_a_campaign_has_the_same_cases_under_any_thresholds(monkeypatch):
    cases = []
    monkeypatch.setattr(
        campaign, "examine", lambda bench, query, modes, _: cases.append((bench.graph, query.text, modes))
    )
    stress(Settings(iterations=30, varies_thresholds=False))
    stress(Settings(iterations=30))
    assert cases[:30] == cases[30:]


@pytest.mark.parametrize("path", sorted(scripts_in(REGRESSIONS)), ids=lambda path: path.stem)
def test_what_was_found_stays_fixed(path):
    _, finding = replay(path, set(MODES) - {"tables"})  # what that oracle finds becomes a trap of the lowering
    assert finding is None, finding.text()


def test_a_campaign_ends_in_time():
    assert stress(Settings(iterations=10_000, timeout_seconds=0.0)).tally.queries == 0
    assert quick(Settings(iterations=10, timeout_seconds=0.0)).tally.queries == 0


@pytest.mark.parametrize("wrong", [Settings(smallest=3, largest=2), Settings(modes=("magic",))])
def test_settings_that_make_no_sense_are_refused(wrong):
    for run in (stress, quick, regression):
        with pytest.raises(ConfigurationError):
            run(wrong)


# --- a broken engine


@pytest.fixture
def broken(monkeypatch):
    """Patch the engine to drop the third row of every result."""
    right = Bench.engine

    def engine(self, query, options=None) -> Outcome:
        outcome = right(self, query, options)
        if outcome.error is None and len(outcome.rows) > 2:
            del outcome.rows[2], outcome.shown[2]
        return outcome

    monkeypatch.setattr(Bench, "engine", engine)


def test_a_finding_is_shrunk_and_saved_as_a_script(broken, monkeypatch, tmp_path):
    monkeypatch.setattr(campaign, "FINDINGS_MAX", 1)
    report = stress(Settings(iterations=200, seed=2, save_dir=tmp_path))
    (path,) = report.saved
    script, finding = replay(path)
    assert finding is not None
    assert finding.oracle == "reference"
    assert len(script.query.text) < 100
    assert script.graph.count("(n") <= 8
    assert "// --- expected" in path.read_text("utf-8")


def test_a_bug_behind_a_threshold_is_found_only_with_tiny_ones_and_replays_with_its_record(monkeypatch, tmp_path):
    right = materialise._element_values

    def planted(element, slots, view):
        values = right(element, slots, view)
        return values[::-1] if len(slots) >= materialise.ELEMENTS_MIN else values

    monkeypatch.setattr(materialise, "_element_values", planted)
    monkeypatch.setattr(campaign, "FINDINGS_MAX", 1)
    monkeypatch.setattr(campaign, "ATTEMPTS", 40)
    subset = thresholds.subset  # shrinking all of it would take a hundred attempts
    monkeypatch.setattr(thresholds, "subset", lambda seed: [name for name in subset(seed) if "materialise" in name])
    settings = Settings(iterations=60, seed=1, modes=("reference",), save_dir=tmp_path)
    assert not stress(dataclasses.replace(settings, varies_thresholds=False)).findings
    assert "memoradb fuzz replay FILE" in stress(settings).text()

    (path,) = scripts_in(tmp_path)
    script, finding = replay(path, settings.modes)
    assert finding.oracle == "reference"
    assert script.tiny == ["memql.exec.runtime.materialise.ELEMENTS_MIN"]
    path.write_text(dataclasses.replace(script, tiny=()).text(), "utf-8")
    assert replay(path, settings.modes)[1] is None


@pytest.mark.parametrize("run", [stress, quick])
def test_a_finding_is_announced_and_saved_at_once_and_the_time_limit_ends_its_shrinking(run, monkeypatch, tmp_path):
    cases, announced = [], []

    def examine(bench, query, *_):
        cases.append((bench.graph, query.text))
        return Finding("reference", "Answers differ.", "1", "2", Steps())

    def timed(report):
        report.seconds = len(cases)
        return report

    def announce(line):
        announced.append((line, len(list(scripts_in(tmp_path)))))

    monkeypatch.setattr(campaign, "examine", examine)
    monkeypatch.setattr(campaign.Report, "timed", timed)
    ((script, _),) = run(Settings(timeout_seconds=2.5, save_dir=tmp_path, announce=announce)).findings
    assert announced[0] == ("1 s: FOUND by reference: Answers differ.", 1)
    assert announced[1][0].startswith("3 s: Shrinking was cut short")
    assert cases[0] != cases[-1] == (script.graph, script.query.text)
    assert [path.read_text("utf-8") for path in scripts_in(tmp_path)] == [script.text()]


def test_a_case_from_hypothesis_is_shrunk_too(broken, tmp_path):
    report = quick(Settings(iterations=100, largest=4, save_dir=tmp_path, modes=("reference",)))
    (path,) = report.saved
    script, finding = replay(path)
    assert finding is not None
    assert len(script.query.text) < 100


def test_a_saved_finding_fails_as_a_regression_until_it_is_fixed(broken, monkeypatch, tmp_path):
    (tmp_path / "three_rows.mql").write_text("// --- query\nUNWIND [1, 2, 3] AS x RETURN x;\n", "utf-8")
    assert len(regression(Settings(save_dir=tmp_path)).findings) == 1
    monkeypatch.undo()
    assert not regression(Settings(save_dir=tmp_path)).findings


def test_an_exception_of_another_kind_is_a_finding(monkeypatch, tmp_path):
    def engine(*_: object) -> Outcome:
        raise KeyError("n")

    monkeypatch.setattr(Bench, "engine", engine)
    (tmp_path / "any.mql").write_text("// --- query\nRETURN 1;\n", "utf-8")
    (_, finding), *_ = regression(Settings(save_dir=tmp_path)).findings
    assert finding.oracle == "crash"
    assert "KeyError" in finding.found


def test_every_mode_can_run_alone():
    for mode in MODES:
        assert not stress(Settings(iterations=8, modes=(mode,), seed=3)).findings


def test_the_packaged_regressions_are_where_the_package_is():
    assert Path(campaign.__file__).parent / "regressions" == REGRESSIONS
    assert len(list(scripts_in(REGRESSIONS))) > 10
