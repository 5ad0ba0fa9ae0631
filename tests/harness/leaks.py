"""Fail a test that leaves a thread or a child process running, such as those of a server that it did not close.

What a test has started must end once its fixtures are torn down. A shared fixture, such as a module's server, starts
threads on behalf of any test. So while one is open, the verdict waits for its teardown, and then names the test.

The clock only bounds the wait for something that is about to end. ``-p no:leaks`` turns the check off.
"""

from __future__ import annotations

import gc
import inspect
import os
import threading
from collections.abc import Generator
from contextlib import suppress
from dataclasses import dataclass
from typing import Any, Final, TypeAlias

import psutil
import pytest

from tests.waiting import PATIENCE_SECONDS, eventually

from .processor_time import descendants

LIBRARY_THREADS: Final = ("AnyIO worker thread", "kinship-logs", "pytest_timeout")
"""The beginnings of the names of threads that a library keeps for the whole process, and that no test can end."""
TIMER_THREAD: Final = "memoradb-timer"
"""All engines share it, and whether it runs depends on the moment."""
LIBRARY_PROCESS: Final = "multiprocessing.resource_tracker"
"""Part of the command of the process that ``multiprocessing`` keeps until this one ends."""
SHORT_WAIT_SECONDS: Final = 1.0
"""The wait before garbage is collected, which is costly. After the first leak of a run, it is also the last wait."""

Running: TypeAlias = threading.Thread | psutil.Process


@dataclass
class _Leftover:
    running: Running
    starter: str
    """The test or fixture during which it started."""
    keepers: set[Any]
    """The shared fixtures that may still end it."""


class LeakCheck:
    """A plugin of pytest. A test that leaves nothing costs it one list of the threads, and one system call."""

    def __init__(self) -> None:
        self._seen: set[Running] = set()
        self._leftovers: list[_Leftover] = []
        self._open: set[Any] = set()
        """The shared fixtures that are set up, and have a teardown."""
        self._has_leaked = False
        self._has_failed = False
        """Whether the running test has failed, and may therefore have skipped its cleanup."""

    def pytest_collection_finish(self) -> None:
        self._find_new()

    @pytest.hookimpl(wrapper=True)
    def pytest_fixture_setup(self, fixturedef: Any, request: pytest.FixtureRequest) -> Generator[None, Any, Any]:
        if fixturedef.scope == "function":
            return (yield)
        before = _running()
        if inspect.isgeneratorfunction(fixturedef.func):
            self._open.add(fixturedef)
        try:
            return (yield)
        finally:
            started = _running() - before - self._seen
            self._seen |= started
            self._note(started, f"the fixture {fixturedef.argname}", {fixturedef, *self._keepers(request)})

    def pytest_fixture_post_finalizer(self, fixturedef: Any) -> None:
        self._open.discard(fixturedef)
        for leftover in self._leftovers:
            leftover.keepers.discard(fixturedef)

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        self._has_failed = report.failed

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_teardown(self, item: pytest.Item) -> Generator[None]:
        try:
            yield
        except BaseException:
            self._find_new()
            raise
        started = self._find_new()
        if not self._has_failed:
            self._note(started, item.nodeid, self._keepers(item))
        due = [leftover for leftover in self._leftovers if not leftover.keepers]
        self._leftovers = [leftover for leftover in self._leftovers if leftover.keepers]
        if due and not self._have_ended(due):
            self._has_leaked = True
            lines = sorted({f"{_describe(one.running)}, from {one.starter}" for one in due if _is_alive(one.running)})
            pytest.fail("\n".join(["Still running:", *lines]), pytrace=False)

    def _keepers(self, user: pytest.Item | pytest.FixtureRequest) -> set[Any]:
        """Return the open fixtures, except those of the session that the running test does not use."""
        used = getattr(user, "fixturenames", ())
        return {fixture for fixture in self._open if fixture.scope != "session" or fixture.argname in used}

    def _note(self, started: set[Running], starter: str, keepers: set[Any]) -> None:
        self._leftovers += [_Leftover(running, starter, keepers.copy()) for running in started]

    def _find_new(self) -> set[Running]:
        before = self._seen
        self._seen = _running()
        return self._seen - before

    def _have_ended(self, leftovers: list[_Leftover]) -> bool:
        def are_over() -> bool:
            return not any(_is_alive(leftover.running) for leftover in leftovers)

        with suppress(AssertionError):
            return eventually(are_over, SHORT_WAIT_SECONDS)
        gc.collect()  # a dropped database closes itself
        with suppress(AssertionError):
            # After a leak the run fails anyway, and one faulty helper must not cost each of its tests minutes.
            return eventually(are_over, SHORT_WAIT_SECONDS if self._has_leaked else PATIENCE_SECONDS)
        return False


def _running() -> set[Running]:
    # A thread that was not started by `threading` stays in its list for ever, once it has asked for its own name.
    threads = [thread for thread in threading.enumerate() if not isinstance(thread, threading._DummyThread)]
    shared = (*LIBRARY_THREADS, TIMER_THREAD)
    found: set[Running] = {thread for thread in threads if not thread.name.startswith(shared)}
    if os.name != "nt":  # there, each list of processes is costly
        found.update(descendants())
    return found


def _is_alive(running: Running) -> bool:
    if isinstance(running, threading.Thread):
        return running.is_alive()
    with suppress(psutil.NoSuchProcess):
        is_live = running.is_running() and running.status() != psutil.STATUS_ZOMBIE
        return is_live and LIBRARY_PROCESS not in " ".join(running.cmdline())
    return False


def _describe(running: Running) -> str:
    if isinstance(running, threading.Thread):
        return f"the thread {running.name}"
    with suppress(psutil.Error):
        return f"the process {running.pid} ({' '.join(running.cmdline())})"
    return f"the process {running.pid}"
