"""A plugin of pytest that measures the processor time of each test, and can print that of each file.

The time includes the test's child processes, also those that go on running, such as a browser that a file shares. The
tests of a file that use a shared fixture divide the time of its set-up among them, since each would pay it if it ran
alone. Collection is left out, and so are processes that have detached themselves; see ``reaping``.
"""

from __future__ import annotations

import os
from collections import defaultdict
from collections.abc import Generator
from contextlib import suppress
from pathlib import Path
from typing import Any, Final

import psutil
import pytest

SHOWN_SECONDS_MIN: Final = 1.0
"""Files that take less processor time share one line."""


def used_seconds() -> float:
    """Return the processor time of this process and its descendants, whether they have ended or still run."""
    seconds = sum(os.times()[:4])
    for process in descendants():
        with suppress(psutil.Error):  # it has just ended
            seconds += sum(process.cpu_times()[:4])
    return seconds


def descendants() -> list[psutil.Process]:
    """Return the children of this process, and theirs."""
    return psutil.Process().children(recursive=True) if _may_have_children() else []


def _may_have_children() -> bool:
    """Ask the system where that is cheap. psutil reads every process of the machine, which outlasts most tests."""
    if hasattr(os, "waitid"):
        try:
            os.waitid(os.P_ALL, 0, os.WEXITED | os.WNOHANG | os.WNOWAIT)
        except ChildProcessError:
            return False
    return True


class ProcessorTime:
    """Gives each test's last report the attribute ``processor_seconds``, which a worker sends along with it."""

    def __init__(self) -> None:
        self._began = 0.0
        self._unpaid = defaultdict[str, float](float)
        """The seconds of shared fixtures that no test has been charged yet, by the fixture's name."""
        self._waiting = defaultdict[Path, list[pytest.Item]](list)
        """The tests of each file that have not ended."""

    def pytest_collection_finish(self, session: pytest.Session) -> None:
        for item in session.items:
            self._waiting[item.path].append(item)
        self._began = used_seconds()

    @pytest.hookimpl(wrapper=True)
    def pytest_fixture_setup(self, fixturedef: Any) -> Generator[None, Any, Any]:
        if fixturedef.scope == "function":
            return (yield)
        own_seconds = used_seconds() - self._began
        try:
            return (yield)
        finally:
            now = used_seconds()
            self._unpaid[fixturedef.argname] += now - self._began - own_seconds
            self._began = now - own_seconds

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_makereport(self, item: pytest.Item) -> Generator[None, Any, Any]:
        report = yield
        if report.when == "teardown":
            began, self._began = self._began, used_seconds()
            # A process that detaches itself takes its time away.
            report.processor_seconds = max(0.0, self._began - began + self._charge_shared(item))
        return report

    def _charge_shared(self, item: pytest.Item) -> float:
        """Return a test's share of the fixtures that it has used."""
        waiting, seconds = self._waiting[item.path], 0.0
        if item in waiting:
            waiting.remove(item)
        for name in self._unpaid.keys() & getattr(item, "fixturenames", ()):
            later_users = sum(name in getattr(later, "fixturenames", ()) for later in waiting)
            share = self._unpaid[name] / (1 + later_users)
            self._unpaid[name] -= share
            seconds += share
        return seconds


class TimeByFile:
    """Adds up the processor time in the process that receives the reports, and prints it."""

    def __init__(self) -> None:
        self._seconds_by_file = defaultdict[str, float](float)

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        self._seconds_by_file[report.nodeid.partition("::")[0]] += getattr(report, "processor_seconds", 0.0)

    def pytest_terminal_summary(self, terminalreporter: Any) -> None:
        terminalreporter.section("processor time by file")
        rest = 0.0
        for file, seconds in sorted(self._seconds_by_file.items(), key=lambda entry: -entry[1]):
            if seconds >= SHOWN_SECONDS_MIN:
                terminalreporter.write_line(f"{seconds:8.1f} s  {file}")
            else:
                rest += seconds
        terminalreporter.write_line(f"{rest:8.1f} s  the other files")
        terminalreporter.write_line(f"{sum(self._seconds_by_file.values()):8.1f} s  in all")
