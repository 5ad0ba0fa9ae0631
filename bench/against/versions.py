"""Times the statements of a table with this checkout and with another commit in turn, and compares their answers."""

from __future__ import annotations

import os
import statistics
from collections.abc import Callable, Collection
from contextlib import ExitStack
from pathlib import Path
from typing import Any, Final, TypeAlias

from bench.parts import CACHE, SOURCE, answering

from .commits import source_of

CHECKOUT: Final = "checkout"
SKIPPED: Final = "skipped"
SAMPLES_MS_MAX: Final = 800
"""A version gets no more rounds of a statement once its samples add up to this."""
ONLY_HELP: Final = "parts of names; a comma separates alternatives, and + joins parts that must all occur"

Time: TypeAlias = float | str
"""Milliseconds, or the reason why there are none."""


def is_chosen(name: str, only: str) -> bool:
    """Return whether ``only`` selects a name, as ``ONLY_HELP`` describes."""
    return any(all(part in name for part in choice.split("+")) for choice in only.split(","))


def originals_of(version: str) -> Path:
    """Return the folder that keeps the databases which a version has written."""
    return CACHE / "against" / f"{version}-stores"


class Versions(ExitStack):
    """A ``runner`` of the workload of ``module`` for this checkout, and one for ``commit`` unless that is empty."""

    def __init__(self, module: str, commit: str, rounds: int, limit_seconds: float, **options: object) -> None:
        super().__init__()
        os.environ["PYTHONHASHSEED"] = "0"  # the same hash collisions in both versions
        # The other commit comes first and so writes the databases, since it may not read this checkout's format.
        sources = {commit: source_of(commit), CHECKOUT: SOURCE} if commit else {CHECKOUT: SOURCE}
        originals = originals_of(commit or CHECKOUT)
        part = ("bench.against.runner", "run_statements", module, str(originals), limit_seconds, options)
        self._runners: dict[str, Callable[..., Any]] = {}
        for version, source in sources.items():
            self._runners[version] = self.enter_context(answering(source, *part))
            self.names: list[str] = self._runners[version]("names")  # this waits for a workload that loads at once
        self._samples: int = rounds * self._runners[CHECKOUT]("samples_a_round")
        self.differences: list[str] = []
        """A line for each statement to which the versions gave different answers."""
        self.answers: dict[str, object] = {}
        """This checkout's answer to each statement that was measured."""

    def measure(self, name: str, skipped: Collection[str] = ()) -> dict[str, Time]:
        """Return the median time of each version. Those in ``skipped`` do not run the statement."""
        failures: dict[str, Time] = {}
        answers: dict[str, object] = {}
        for version, ask in self._runners.items():
            if version in skipped:
                ask("load", name)  # it still has to write the database
                failures[version] = SKIPPED
                continue
            answer = ask("warm_up", name)
            if isinstance(answer, str):
                failures[version] = answer
            else:
                answers[version] = answer
        if len(set(map(repr, answers.values()))) > 1:
            self.differences.append(f"{name}: {answers}")
        self.answers[name] = answers.get(CHECKOUT)
        return self._medians("sample", name, failures)

    def first_runs(self, name: str) -> dict[str, Time]:
        """Return each version's median time without a cached plan. Call ``measure`` before."""
        return self._medians("first_run", name, {})

    def _medians(self, request: str, name: str, failures: dict[str, Time]) -> dict[str, Time]:
        """Let the versions that have not failed take turns with a request."""
        samples: dict[str, list[float]] = {version: [] for version in self._runners}
        order = list(samples)
        for _ in range(self._samples):
            order.reverse()
            for version in order:
                if version in failures or sum(samples[version]) > SAMPLES_MS_MAX:
                    continue
                sample = self._runners[version](request, name)
                if isinstance(sample, str):
                    failures[version] = sample
                else:
                    samples[version].append(sample)
        return {version: statistics.median(times) for version, times in samples.items() if times} | failures

    def exit_if_answers_differ(self) -> None:
        if self.differences:
            raise SystemExit("Answers differ:\n" + "\n".join(self.differences))
