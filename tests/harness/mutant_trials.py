"""The plugin of pytest that tries the mutants which ``mutants`` has put into a copy of the checkout.

A test file first runs with all mutants off, which shows the tests that each mutant would affect. Only those run again
with the mutant on, up to the first failure. Every run is a fork, so that it starts with the modules imported and the
tests collected, and leaves no state behind.

Without a time limit, all tests after the first affected one run again too. They may check what the mutated code has
left in a cache or a shared fixture, without running that code themselves.
"""

from __future__ import annotations

import faulthandler
import gc
import inspect
import json
import math
import mmap
import os
import re
import signal
import sys
import time
import traceback
from collections import Counter
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass
from itertools import dropwhile, zip_longest
from pathlib import Path
from tempfile import TemporaryFile
from typing import Any, Final

import pytest

PLAN: Final = "mutants.json"
FLAGS: Final = "mutants.flags"
"""A file with one byte for each mutant. All processes map it, also those that a test starts."""
OFF, AFFECTS, ON = range(3)
SWITCHES: Final = f"""
import mmap as _mutant_mmap

with open({{flags!r}}, "r+b") as _mutant_file:
    _mutant_flags = _mutant_mmap.mmap(_mutant_file.fileno(), 0)

def _mutant_is_on(number):
    return _mutant_flags[number] == {ON}

def _mutant_note(number, value=True, replacement=False):
    if value is not replacement:  # an equal truth is not enough, since `or` and `and` pass on the operand itself
        _mutant_flags[number] = {AFFECTS}
    return value
"""
"""The code that each mutated file starts with."""
HANG_SECONDS: Final = 5
"""Time after which tests count as hanging, in addition to a multiple of their time without the mutant."""
TEST_SECONDS_MAX: Final = 600
"""Time after which a test counts as hanging when no mutant is on and the run has no time limit."""

Outcome = tuple[pytest.Item, dict[str, Any]]
"""A test and its result."""


@dataclass
class Trial:
    """A mutant, and what has been tried on it."""

    number: int
    place: str
    change: str
    context: str
    """The source just before the mutant."""
    files: list[str]
    """The likeliest test files, best first."""
    files_finished: int = 0
    """The number of those files that ran to their end."""
    tests_run: int = 0
    seconds_used: float = 0
    caught_by: str | None = None


def pytest_collection() -> bool:
    """Collect nothing at the start, since most files are never needed."""
    return True


def pytest_runtestloop(session: pytest.Session) -> None:
    """Run the first file of each mutant, then the second of each that is left, and so on."""
    plan = json.loads(Path(PLAN).read_text("utf-8"))
    trials = {fields["number"]: Trial(**fields) for fields in sorted(plan["trials"], key=lambda trial: trial["number"])}
    _warm_up()
    runner, done = Runner(session, plan["seconds"]), set[str]()
    for files in zip_longest(*(trial.files for trial in trials.values())):
        for owner, file in zip(trials.values(), files, strict=True):
            if file is None or file in done or not runner.is_open(owner):
                continue
            done.add(file)
            for fields in _in_fork(runner.try_file(file, owner, list(filter(runner.is_open, trials.values())))):
                trial = trials[fields["number"]]
                vars(trial).update(fields)
                if trial.caught_by:
                    print(f"{trial.number}. {trial.place}: caught by {trial.caught_by}", file=sys.stderr)

    left = [trial for trial in trials.values() if not trial.caught_by]
    for trial in left:
        outcome = f"survived {trial.tests_run} tests that it affects" if trial.tests_run else "affects no test that ran"
        if unfinished := len(trial.files) - trial.files_finished:
            outcome = f"undecided, since {unfinished} of its {len(trial.files)} test files did not finish; {outcome}"
        print(f"\n{trial.number}. {trial.place}: {outcome}\n{trial.change}", file=sys.stderr)
    print(f"\n{len(trials) - len(left)} of {len(trials)} caught; {len(done)} test files ran", file=sys.stderr)
    if left and math.isfinite(plan["seconds"]):
        print("To run whole test files on a mutant, add --numbers NUMBER --tests FILE.", file=sys.stderr)
    pytest.exit("All mutants were tried.", returncode=int(bool(left)))


def _warm_up() -> None:
    """Load what nearly every test needs, such as the parser and the operators, so that no fork has to."""
    # Not at the top, where the process that only chooses the mutants would load them too.
    from hypothesis import Phase, settings

    import memoradb.server.endpoint

    # Many tests with few examples find more than the reverse, and a failure needs no shrinking.
    settings.register_profile("mutants", settings(), max_examples=25, phases=(Phase.explicit, Phase.generate))
    settings.load_profile("mutants")
    with memoradb.open() as db:
        db.execute("CREATE (:A {x: 1})-[:R]->(:A)")
        db.execute("MATCH (a:A)-[*1..2]->(b) RETURN a.x, count(b) ORDER BY a.x")
    gc.freeze()  # or the collector of each fork would copy all pages


class Runner:
    """Runs tests with and without mutants, for about ``seconds`` for each mutant."""

    def __init__(self, session: pytest.Session, seconds: float) -> None:
        self._session, self._seconds = session, seconds
        with open(FLAGS, "r+b") as file:
            self._flags = mmap.mmap(file.fileno(), 0)

    def is_open(self, trial: Trial) -> bool:
        """Return whether a mutant is not caught yet, and has time left."""
        return not trial.caught_by and trial.seconds_used < self._seconds

    def try_file(self, file: str, owner: Trial, trials: list[Trial]) -> Iterator[dict[str, Any]]:
        """Try the tests of a file on all mutants that they affect, and yield the fields of the changed trials."""
        self._flags[:] = bytes(len(self._flags))  # the imports must not see the last mutant
        start = time.monotonic()
        collected = self._session.perform_collect([file])
        functions = [item for item in collected if isinstance(item, pytest.Function)]
        items = _likeliest_first([item for item in functions if not item.get_closest_marker("soak")], owner)
        if self._session.testsfailed:
            print(f"{file} cannot be collected", file=sys.stderr)
        plain = _in_fork(self._run(items, None, self._seconds / 4, min(self._seconds, TEST_SECONDS_MAX)))
        owner.seconds_used += time.monotonic() - start
        yield vars(owner)
        passed = [(item, result) for item, result in zip(items, plain, strict=False) if result["passed"]]
        if failed := len(plain) - len(passed):
            print(f"{file}: {failed} tests fail without a mutant, and are left out", file=sys.stderr)
        for trial in trials:
            # Other mutants' files get little time, so that most of it is left for the mutant's own.
            is_own = file in trial.files
            if not is_own and trial.seconds_used > self._seconds / 4:
                continue
            affected, tests_before = self._affected(trial, passed), trial.tests_run
            if affected:
                slowest = max(result["seconds"] for _, result in affected)
                self._try_tests(trial, [item for item, _ in affected], self._seconds / (4 if is_own else 40), slowest)
            has_finished = len(plain) == len(items) and trial.tests_run - tests_before == len(affected)
            if is_own and has_finished and not self._session.testsfailed:
                trial.files_finished += 1
            yield vars(trial)

    def _affected(self, trial: Trial, passed: list[Outcome]) -> list[Outcome]:
        """Return the tests to run again with a mutant on."""
        if math.isinf(self._seconds):
            return list(dropwhile(lambda outcome: trial.number not in outcome[1]["affecting"], passed))
        return [(item, result) for item, result in passed if trial.number in result["affecting"]]

    def _try_tests(self, trial: Trial, items: list[pytest.Item], seconds: float, slowest_seconds: float) -> None:
        start, kill_seconds = time.monotonic(), 3 * slowest_seconds + HANG_SECONDS
        results = _in_fork(self._run(items, trial.number, seconds, kill_seconds))
        trial.tests_run += len(results)
        trial.seconds_used += time.monotonic() - start
        if not results or not results[-1]["is_last"]:  # the next test has hung or crashed
            suspect = items[len(results)]
        elif not results[-1]["passed"]:
            suspect = items[len(results) - 1]
        else:
            return
        # A test that also fails without the mutant, when it runs alone, has caught nothing.
        if any(result["passed"] for result in _in_fork(self._run([suspect], None, seconds, kill_seconds))):
            trial.caught_by = suspect.nodeid

    def _run(
        self, items: list[pytest.Item], mutant: int | None, stop_seconds: float, kill_seconds: float
    ) -> Iterator[dict[str, Any]]:
        """Run tests, and yield the result of each. None starts after ``stop_seconds``, or once the mutant is caught."""
        os.setsid()  # so that the processes which the tests leave behind can be killed
        devnull = os.open(os.devnull, os.O_WRONLY)
        deadline = time.monotonic() + stop_seconds
        for item, following in zip_longest(items, items[1:]):
            faulthandler.dump_traceback_later(kill_seconds, exit=True, file=devnull)
            self._flags[:] = bytes(ON if number == mutant else OFF for number in range(len(self._flags)))
            start, failures = time.monotonic(), self._session.testsfailed
            item.ihook.pytest_runtest_protocol(item=item, nextitem=following)
            end, passed = time.monotonic(), self._session.testsfailed == failures
            affecting = [number for number, flag in enumerate(self._flags[:]) if flag == AFFECTS]
            is_last = following is None or end > deadline or (mutant is not None and not passed)
            yield {"passed": passed, "seconds": end - start, "affecting": affecting, "is_last": is_last}
            if is_last:
                return


def _likeliest_first(items: list[Any], trial: Trial) -> list[pytest.Item]:
    """Order tests for a run that may be cut short.

    Cases that are named after the mutated module come first, and slow tests last. Otherwise the functions take turns,
    starting with those that share the rarest words with the mutant's context.
    """
    wanted = _stems(trial.context)
    shared = {function: wanted & _stems(inspect.getsource(function)) for function in {item.function for item in items}}
    functions_with = Counter(stem for stems in shared.values() for stem in stems)
    cases, keys = Counter[object](), {}
    for item in items:
        cases[item.function] += 1
        is_named = f"[{Path(trial.place).stem}" in item.name
        likeness = sum(1 / functions_with[stem] ** 2 for stem in sorted(shared[item.function]))
        keys[item] = (not is_named, item.get_closest_marker("slow") is not None, cases[item.function], -likeness)
    return sorted(items, key=keys.__getitem__)


def _stems(text: str) -> set[str]:
    """Return the first letters of each word, so that "reduce" meets "reduction"."""
    return {word[:5] for word in re.findall(r"[a-z]{4,}", text.lower())}


def _in_fork(results: Iterator[dict[str, Any]]) -> list[dict[str, Any]]:
    """Run a generator in a child process, and return what it has yielded until that ended."""
    with TemporaryFile("w+", encoding="utf-8") as file:
        child = os.fork()
        if child == 0:
            try:
                for result in results:
                    print(json.dumps(result), file=file, flush=True)
            except Exception:
                traceback.print_exc()
            finally:
                os._exit(0)  # a thread that a mutant has blocked would keep the interpreter from ending
        try:
            os.waitpid(child, 0)
        finally:
            with suppress(ProcessLookupError, PermissionError):
                os.killpg(child, signal.SIGKILL)
        file.seek(0)
        return [json.loads(line) for line in file]
