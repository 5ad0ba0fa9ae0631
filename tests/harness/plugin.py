"""The options of pytest by which runs add up, and by which other commands of this folder choose tests."""

from __future__ import annotations

import math
import random
from collections import defaultdict
from collections.abc import Generator
from pathlib import Path
from typing import Any, Final

import pytest

from .compiler import CompilerCheck
from .costs import FileCosts, read_table
from .leaks import LeakCheck
from .processor_time import ProcessorTime, TimeByFile
from .renewal import Renewal
from .results import Record
from .rotation import ALL, SLICES, Rotation

COSTS: Final = pytest.StashKey[dict[str, FileCosts]]()
"""The table of costs, read once for a run."""


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--remember", action="store_true", help="record the tests that pass for this tree")
    parser.addoption("--resume", action="store_true", help="like --remember, and leave out those that have passed")
    parser.addoption("--only-listed", type=Path, metavar="FILE", help="run only the tests and files that it lists")
    parser.addoption("--slice", choices=(*SLICES, ALL), help="run the fixed part and this slice of the slow tests")
    parser.addoption("--unmeasured", action="store_true", help="only the files that changed since they were measured")
    parser.addoption("--renew-costs", action="store_true", help="write the costs of what has passed for this tree")
    parser.addoption("--shuffle", type=int, metavar="SEED", help="run the files and their tests in random order")
    parser.addoption("--processor-time", action="store_true", help="print the processor time of each file")
    parser.addoption("--compile-at-once", action="store_true", help="compile every statement at its first run")


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "slow: given from the table of costs, never by hand; see tests/harness/costs.py")
    config.addinivalue_line("markers", "gate: runs in every run of CI, and in `make test` if tests/main.txt lists it")
    config.stash[COSTS] = read_table(config.rootpath)
    config.pluginmanager.register(CompilerCheck(), "compiler-check")
    config.pluginmanager.register(LeakCheck(), "leaks")
    remembers = config.getoption("--remember") or config.getoption("--resume")
    if config.getoption("--compile-at-once"):
        if remembers:
            raise pytest.UsageError("A run with --compile-at-once cannot be recorded or resumed.")
        patch = pytest.MonkeyPatch()
        patch.setattr("memoradb.memql.compiled.runner.HOT_RUNS", 0)
        config.add_cleanup(patch.undo)
    if remembers or config.getoption("--processor-time"):
        config.pluginmanager.register(ProcessorTime(), "processor-time")
    if config.getoption("--processor-time"):
        config.pluginmanager.register(TimeByFile(), "time-by-file")
    if remembers and not hasattr(config, "workerinput"):
        if record := Record.of(config.rootpath):
            config.pluginmanager.register(Remembering(record, config.getoption("--resume")), "remembering")
    if config.getoption("--renew-costs"):
        config.pluginmanager.register(_renewal(config), "renewal")


def _renewal(config: pytest.Config) -> Renewal:
    if not config.getoption("--collect-only") or any("::" in argument for argument in config.args):
        raise pytest.UsageError("--renew-costs needs --collect-only, and whole files. Use `make costs`.")
    record = Record.of(config.rootpath)
    if record is None:
        raise pytest.UsageError("Costs come from recorded results, which need a git checkout and no variable CI.")
    return Renewal(config.rootpath, record)


def pytest_ignore_collect(collection_path: Path, config: pytest.Config) -> bool | None:
    if not config.getoption("--unmeasured") or collection_path.suffix != ".py":
        return None
    if not collection_path.name.startswith("test_"):
        return True
    costs = config.stash[COSTS].get(collection_path.relative_to(config.rootpath).as_posix())
    return True if costs and costs.describes(collection_path) else None


def pytest_itemcollected(item: pytest.Item) -> None:
    """Mark the slow tests. An edit of their file does not change that, so that ``make test`` stays quick."""
    file, _, name = item.nodeid.partition("::")
    costs = item.config.stash[COSTS].get(file)
    if costs and costs.is_slow(name):
        item.add_marker("slow")


@pytest.hookimpl(wrapper=True)
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> Generator[None]:
    """Choose and order the tests. Shuffling comes before pytest groups those that share a fixture's parameter."""
    _deselect(config, items)
    seed = config.getoption("--shuffle")
    if seed is not None:
        _shuffle(items, seed)
    yield
    if seed is None and hasattr(config, "workerinput"):
        _put_dearest_files_first(items, config.stash[COSTS])


def pytest_terminal_summary(terminalreporter: Any, config: pytest.Config) -> None:
    if chosen := config.getoption("--slice"):
        for line in Rotation(config.rootpath).describe(chosen):
            terminalreporter.write_line(line)


def _deselect(config: pytest.Config, items: list[pytest.Item]) -> None:
    if remembering := config.pluginmanager.get_plugin("remembering"):
        passed = remembering.passed
    else:
        passed = set(getattr(config, "workerinput", {}).get("passed", ()))
    wanted = [item for item in items if item.nodeid not in passed]
    if listing := config.getoption("--only-listed"):
        listed = set(listing.read_text("utf-8").split("\n"))
        wanted = [item for item in wanted if item.nodeid in listed or item.nodeid.partition("::")[0] in listed]
    if chosen := config.getoption("--slice"):
        rotation = Rotation(config.rootpath)
        # The mark counts even where the table lacks it, as when a helper of the file gives it.
        wanted = [item for item in wanted if rotation.runs(chosen, item.nodeid) or item.get_closest_marker("gate")]
    if len(wanted) < len(items):
        kept = set(wanted)
        config.hook.pytest_deselected(items=[item for item in items if item not in kept])
        items[:] = wanted


def _shuffle(items: list[pytest.Item], seed: int) -> None:
    """Shuffle the files, and the tests within each. A file stays together, as it does in a parallel run."""
    random.Random(seed).shuffle(items)
    items.sort(key=lambda item: random.Random(f"{seed} {item.nodeid.partition('::')[0]}").random())


def _put_dearest_files_first(items: list[pytest.Item], table: dict[str, FileCosts]) -> None:
    """Order a parallel run so that the workers finish together. A file that was never measured may be the dearest."""
    seconds: dict[Path, float] = {}
    for item in items:
        file, _, name = item.nodeid.partition("::")
        if costs := table.get(file):
            own = costs.slow.get(name) or costs.gates.get(name, 0.0)
            seconds[item.path] = seconds.get(item.path, costs.cheap) + own
        else:
            seconds[item.path] = math.inf if file.startswith("tests/") else 0.0
    items.sort(key=lambda item: -seconds[item.path])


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
            if any(phase.failed for phase in reports):
                return
            if any(phase.skipped and not hasattr(phase, "wasxfail") for phase in reports):
                self._record.skip(report.nodeid)
            elif any(phase.when == "call" for phase in reports):  # not after Ctrl-C
                self._record.add(report.nodeid, report.processor_seconds)

    def pytest_sessionfinish(self, session: pytest.Session) -> None:
        if self.passed and session.exitstatus == pytest.ExitCode.NO_TESTS_COLLECTED:
            session.exitstatus = pytest.ExitCode.OK

    def pytest_terminal_summary(self, terminalreporter: Any) -> None:
        if self.passed:
            terminalreporter.write_line(
                f"{len(self.passed):,} tests had passed for this tree already. "
                f"To run them again, delete {self._record.path}"
            )
