import re
import signal
import subprocess
import sys

import pytest
from click.testing import CliRunner

from memoradb.cli import fuzz_watch
from memoradb.cli.main import commands
from memoradb.fuzz import campaign
from memoradb.fuzz.oracles.agreement import Finding
from memoradb.fuzz.simulator import campaign as simulator

SCRIPT = "// --- graph\nCREATE (n {x: 1});\n// --- query\nMATCH (n) RETURN n.x;\n"


def run(*arguments):
    return CliRunner().invoke(commands, ["fuzz", *map(str, arguments)])


def test_a_stress_campaign_prints_what_occurred():
    result = run("stress", "--iterations", 30, "--seed", 5, "--min-size", 2, "--max-size", 4)
    assert result.exit_code == 0, result.output
    assert "30 queries" in result.output
    assert "functions (" in result.output
    assert "Nothing found." in result.output


def test_a_quick_campaign_runs_chosen_oracles():
    result = run("quick", "--iterations", 5, "--mode", "reference", "--mode", "print", "--timeout", 60)
    assert result.exit_code == 0, result.output
    assert result.stdout.splitlines()[2:] == ["Nothing found."]
    assert "functions (" in run("quick", "--iterations", 2, "--mode", "reference", "--coverage").output


def test_scripts_of_a_directory_are_replayed(tmp_path):
    (tmp_path / "one.mql").write_text(SCRIPT, "utf-8")
    result = run("regression", "--save-dir", tmp_path)
    assert result.exit_code == 0, result.output
    assert "1 queries" in result.output


def test_a_script_is_replayed_by_its_file(tmp_path):
    path = tmp_path / "one.mql"
    path.write_text(SCRIPT, "utf-8")
    result = run("replay", path)
    assert result.exit_code == 0, result.output
    assert "MATCH (n) RETURN n.x" in result.output


@pytest.mark.parametrize(
    "arguments", [("stress", "--iterations", 0), ("stress", "--min-size", 9, "--max-size", 1), ("replay", "nowhere")]
)
def test_what_makes_no_sense_is_refused(arguments):
    assert run(*arguments).exit_code != 0


def test_an_unknown_mode_is_refused_with_the_known_ones():
    result = run("stress", "--mode", "magic")
    assert result.exit_code != 0
    assert "reference" in str(result.exception)


@pytest.mark.parametrize(("options", "limit"), [((), 60), (("--iterations", 200), None), (("--timeout", 90), 90)])
def test_a_quick_campaign_has_a_minute_unless_it_is_told_otherwise(options, limit, monkeypatch):
    limits = []
    monkeypatch.setattr(campaign, "quick", lambda settings: limits.append(settings.timeout_seconds))
    run("quick", *options)
    assert limits == [limit]


@pytest.fixture(params=[signal.SIGINT, signal.SIGTERM], ids=lambda number: number.name)
def number(request, monkeypatch):
    """A signal that is not ignored, as SIGINT is in a background job, and that never ends the test's process."""
    monkeypatch.setattr(fuzz_watch, "GRACE_SECONDS", None)
    previous = signal.signal(request.param, signal.default_int_handler)
    yield request.param
    assert signal.signal(request.param, previous) is signal.default_int_handler


@pytest.mark.parametrize("finding", [None, Finding("reference", "Answers differ.", "1", "2")], ids=["none", "found"])
@pytest.mark.parametrize("name", ["quick", "stress", "tables", "regression"])
def test_a_signal_ends_a_campaign_with_its_tally_and_only_real_findings(name, finding, number, monkeypatch):
    def examine(bench, query, modes, tally=None):
        if tally is not None:
            tally.queries += 1
        signal.raise_signal(number)
        signal.raise_signal(number)  # `timeout` signals both the process and its group
        return finding

    if name == "tables":
        pytest.importorskip("sqlglot")
    monkeypatch.setattr(campaign, "examine", examine)
    result = run(name)
    assert result.stdout.startswith(f"{name}, seed 0: 1 queries") and number.name in result.stderr
    expected = (1, "1 findings.") if finding else (128 + number, "Nothing found.")
    assert (result.exit_code, result.stdout.splitlines()[-1]) == expected


def test_a_signal_ends_the_simulation_of_clusters(number, monkeypatch):
    monkeypatch.setattr(simulator.Cluster, "run", lambda _: signal.raise_signal(number))
    result = run("cluster", "--memory")
    assert result.exit_code == 128 + number and result.stdout.startswith("1 seeds") and "0 failures" in result.stdout


ENDLESS = """
import threading
from memoradb.cli import fuzz_watch, main
from memoradb.fuzz import campaign

fuzz_watch.PROGRESS_SECONDS_MIN = fuzz_watch.GRACE_SECONDS = 0
campaign.examine = lambda *_: threading.Event().wait()
main.main()
"""


@pytest.mark.skipif(sys.platform == "win32", reason="Windows cannot handle a request to terminate")
def test_a_case_that_never_ends_holds_up_neither_progress_in_a_pipe_nor_the_tally(tmp_path):
    (tmp_path / "one.mql").write_text(SCRIPT, "utf-8")
    command = [sys.executable, "-c", ENDLESS, "fuzz", "replay", tmp_path / "one.mql"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as process:
        progress = process.stderr.readline()
        process.terminate()
        output, _ = process.communicate()
    assert re.fullmatch(r"\d+ s: 0 comparisons, 0 findings\n", progress)
    assert (process.returncode, output) == (143, "Nothing found in the first 0 comparisons.\n")
