"""A long IN TRANSACTIONS reports its progress, wherever it runs."""

import sys
from threading import Event

import pytest
from click.testing import CliRunner

from memoradb.cli import batch_progress
from memoradb.cli.main import commands
from memoradb.memql.batched import BatchedRun
from tests.server.served import serve

LOAD = "UNWIND range(1, 25) AS i CALL (i) { CREATE (:Share {size: 10 / (i - 12)}) } in transactions OF 10 ROWS"
REPORT = "Rows committed: 15 (transactions: 2,"


@pytest.fixture
def held_until_reported(monkeypatch):
    """Keep a statement from ending until its last batch has been reported."""
    reported, reports, rest = Event(), batch_progress._reports, BatchedRun._rest

    def noted(*arguments):
        for report in reports(*arguments):
            yield report
            if report.startswith(REPORT):
                reported.set()

    def held(run, context):
        while not reported.wait(0.005):
            context.check()  # where a server lets other requests run
        return rest(run, context)

    monkeypatch.setattr(batch_progress, "POLL_SECONDS", 0.02)
    monkeypatch.setattr(batch_progress, "LINE_SECONDS", 0.02)
    monkeypatch.setattr(batch_progress, "_reports", noted)
    monkeypatch.setattr(BatchedRun, "_rest", held)


@pytest.mark.usefixtures("held_until_reported")
@pytest.mark.parametrize("command", [["query", "-"], ["shell"]], ids=lambda command: command[0])
@pytest.mark.parametrize("place", ["new", "held", "wire", "http"])
def test_committed_rows_are_reported_and_failed_batches_are_not(command, place, tmp_path):
    with serve(path=tmp_path / "held") as served:
        urls = {"wire": served.wire_url, "http": served.http_url}
        options = ["--url", urls[place]] if place in urls else ["--data", str(tmp_path / place)]
        done = CliRunner().invoke(commands, [*command, *options], f"{LOAD} ON ERROR CONTINUE;\n")
    assert done.exit_code == 0, done.output
    assert REPORT in done.stderr and "Rows committed" not in done.stdout
    assert "15 nodes created" in done.output


def test_a_terminal_has_one_line_that_is_cleared_at_the_end(capsys, monkeypatch):
    monkeypatch.setattr(sys.stderr, "isatty", lambda: True)
    batch_progress._print(iter(["9", "10"]))
    assert capsys.readouterr().err == "9\r10\r  \r"


@pytest.fixture
def interrupted(monkeypatch):
    def interrupt(run, context):
        raise KeyboardInterrupt

    monkeypatch.setattr(BatchedRun, "_rest", interrupt)


@pytest.mark.usefixtures("interrupted")
@pytest.mark.parametrize("separator", [" ", "\n"])
def test_ctrl_c_ends_a_script(separator, tmp_path):
    script = f"{LOAD} ON ERROR CONTINUE;{separator}RETURN 'afterwards';\n"
    done = CliRunner().invoke(commands, ["shell", "--data", str(tmp_path)], script)
    assert "Line 1: Cancelled." in done.stderr
    assert "afterwards" not in done.output


@pytest.mark.usefixtures("interrupted")
@pytest.mark.parametrize("command", [["query", "-"], ["shell"]], ids=lambda command: command[0])
def test_ctrl_c_says_that_committed_batches_stay(command, tmp_path):
    done = CliRunner().invoke(commands, [*command, "--data", str(tmp_path)], f"{LOAD} ON ERROR CONTINUE;\n")
    assert done.exit_code == 1
    assert "already committed stay" in done.stderr
