"""The options of pytest by which runs add up, and by which other commands of this folder choose tests."""

from __future__ import annotations

from collections import defaultdict
from pathlib import Path
from typing import Any

import pytest

from .compiler import CompilerCheck
from .processor_time import ProcessorTime
from .results import Record
from .rotation import SUITES, chosen_suites


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--remember", action="store_true", help="record the tests that pass for this tree")
    parser.addoption("--resume", action="store_true", help="like --remember, and leave out those that have passed")
    parser.addoption("--only-listed", type=Path, metavar="FILE", help="run only the tests and files that it lists")
    parser.addoption("--rotate", action="store_true", help="run only one third of the tests with the mark `rotating`")
    parser.addoption("--processor-time", action="store_true", help="print the processor time of each file")
    parser.addoption("--compile-at-once", action="store_true", help="compile every statement at its first run")


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "rotating(suite): only varies the environment; see tests/harness/rotation.py")
    config.pluginmanager.register(CompilerCheck(), "compiler-check")
    if config.getoption("--compile-at-once"):
        if config.getoption("--remember") or config.getoption("--resume"):
            raise pytest.UsageError("A run with --compile-at-once cannot be recorded or resumed.")
        patch = pytest.MonkeyPatch()
        patch.setattr("memoradb.memql.compiled.runner.HOT_RUNS", 0)
        config.add_cleanup(patch.undo)
    if config.getoption("--processor-time"):
        config.pluginmanager.register(ProcessorTime(), "processor-time")
    is_worker = hasattr(config, "workerinput")
    if not is_worker and (config.getoption("--remember") or config.getoption("--resume")):
        if record := Record.of(config.rootpath):
            config.pluginmanager.register(Remembering(record, config.getoption("--resume")), "remembering")


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    if remembering := config.pluginmanager.get_plugin("remembering"):
        passed = remembering.passed
    else:
        passed = set(getattr(config, "workerinput", {}).get("passed", ()))
    wanted = [item for item in items if item.nodeid not in passed]
    if listing := config.getoption("--only-listed"):
        listed = set(listing.read_text("utf-8").split("\n"))
        wanted = [item for item in wanted if item.nodeid in listed or item.nodeid.partition("::")[0] in listed]
    if config.getoption("--rotate"):
        suites = chosen_suites(config.rootpath)
        wanted = [item for item in wanted if _suite_of(item) in (None, *suites)]
    if len(wanted) < len(items):
        kept = set(wanted)
        config.hook.pytest_deselected(items=[item for item in items if item not in kept])
        items[:] = wanted


def _suite_of(item: pytest.Item) -> str | None:
    """Return the rotating suite of a test, or None if it runs every time."""
    mark = item.get_closest_marker("rotating")
    if mark is None:
        return None
    (suite,) = mark.args
    if suite not in SUITES:
        raise pytest.UsageError(f"{item.nodeid} names the suite {suite!r}, which is in no third.")
    return suite


class Remembering:
    """Records results in the process that receives those of all workers. A skipped test has not passed."""

    def __init__(self, record: Record, resumes: bool) -> None:
        self._record = record
        self.passed = record.passed() if resumes else set()
        """The tests that this run leaves out."""
        self._reports = defaultdict[str, list[pytest.TestReport]](list)

    @pytest.hookimpl(optionalhook=True)
    def pytest_configure_node(self, node: Any) -> None:
        """Tell a worker what to leave out. All must collect the same tests, also one that replaces a crashed one."""
        node.workerinput["passed"] = sorted(self.passed)

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        reports = self._reports[report.nodeid]
        reports.append(report)
        if report.failed:
            self._record.discard(report.nodeid)
        if report.when == "teardown":
            del self._reports[report.nodeid]
            has_run = any(phase.when == "call" for phase in reports)  # not after Ctrl-C
            if has_run and all(phase.passed or (phase.skipped and hasattr(phase, "wasxfail")) for phase in reports):
                self._record.add(report.nodeid, sum(phase.duration for phase in reports))

    def pytest_sessionfinish(self, session: pytest.Session) -> None:
        if self.passed and session.exitstatus == pytest.ExitCode.NO_TESTS_COLLECTED:
            session.exitstatus = pytest.ExitCode.OK

    def pytest_terminal_summary(self, terminalreporter: Any) -> None:
        if self.passed:
            terminalreporter.write_line(
                f"{len(self.passed):,} tests had passed for this tree already. "
                f"To run them again, delete {self._record.path}"
            )
