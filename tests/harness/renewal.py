"""A plugin of pytest that renews the table of costs from the results that were recorded for this tree."""

from __future__ import annotations

from collections import defaultdict
from pathlib import Path
from typing import Any

import pytest

from .costs import TABLE, FileCosts, read_table, write_table
from .results import Record


class Renewal:
    """Collects tests without running them, and renews each file whose tests have all passed or were skipped.

    A skipped test gets no cost, so it runs every time on the machines that can run it.
    """

    def __init__(self, root: Path, record: Record) -> None:
        self._root, self._record = root, record
        self._items = defaultdict[str, list[pytest.Item]](list)
        self._renewed: list[str] = []
        self._left: list[str] = []

    def pytest_itemcollected(self, item: pytest.Item) -> None:
        if item.nodeid.startswith("tests/"):  # the package's doctests are cheap, and their files change all the time
            self._items[item.nodeid.partition("::")[0]].append(item)

    def pytest_collectreport(self, report: pytest.CollectReport) -> None:
        if report.failed:
            self._left.append(report.nodeid)
        elif Path(report.nodeid).match("test_*.py"):
            self._items.setdefault(report.nodeid, [])  # also a file that is skipped as a whole

    def pytest_sessionfinish(self, session: pytest.Session) -> None:
        table, seconds, skipped = read_table(self._root), self._record.seconds(), self._record.skipped()
        for file, items in self._items.items():
            if file in self._left:
                continue
            names = {item.nodeid.partition("::")[2]: item for item in items if item.nodeid not in skipped}
            if any(item.nodeid not in seconds for item in names.values()):
                self._left.append(file)
                continue
            costs = {name: seconds[item.nodeid] for name, item in names.items()}
            gates = {name for name, item in names.items() if item.get_closest_marker("gate")}
            table[file] = FileCosts.measured(self._root / file, costs, gates)
            self._renewed.append(file)
        write_table(self._root, table)
        session.exitstatus = pytest.ExitCode.TESTS_FAILED if self._left else pytest.ExitCode.OK

    def pytest_terminal_summary(self, terminalreporter: Any) -> None:
        terminalreporter.write_line(f"Files renewed in {TABLE}: {len(self._renewed):,}")
        for file in self._left:
            terminalreporter.write_line(f"Not renewed, since not all of its tests have passed: {file}")
