"""Run all that a release needs, and print what passed, what failed and what could not run.

    python -m tests.harness.release [TARGET ...]

A suite that has passed for this tree does not run again. Each has its log in ``build/tests/release``.
"""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
import time
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Final, NamedTuple

from tests.external import NEO4J_GRAPHQL, OPENCYPHER_KIT, ExternalData

from .results import Record
from .tree import ROOT, STATE


class Suite(NamedTuple):
    """A target of the Makefile, and what it needs."""

    target: str
    programs: tuple[str, ...] = ()
    variables: tuple[str, ...] = ()
    data: tuple[ExternalData, ...] = ()
    arguments: tuple[str, ...] = ()


SUITES: Final = (
    Suite("test-all", programs=("chromium", "wine", "micromamba"), arguments=("MAP=", "SLICE=all")),
    Suite("docs"),
    Suite("check-wheels"),
    Suite("test-python", programs=("python3.15",)),
    Suite("test-assistants", programs=("npm", "unshare", "ip")),
    Suite("test-conformance", programs=("npm",)),
    Suite("test-clients", programs=("npm",), data=(NEO4J_GRAPHQL,)),
    Suite("test-embed"),
    Suite("test-objects", programs=("micromamba",)),
    Suite("test-graphiti"),
    Suite("test-cognee", arguments=("CLONE=",)),  # CLONE is LangGraph's here
    Suite("test-langgraph", variables=("CLONE",)),
    Suite("test-memory-kit", variables=("KIT",)),
    Suite("test-model", programs=("llama-server",)),
    Suite("test-windows", programs=("wine", "ld", "micromamba")),
    Suite("test-spark", programs=("java",)),
    Suite("sweep", data=(OPENCYPHER_KIT,)),
    Suite("sweep-sharing"),
    Suite("sweep-storage"),
    Suite("soak"),
)
"""Roughly the shortest first, after the one that finds most."""
SETTINGS: Final = ("SEED", "SCALE", "SWEEP", "KILL", "COUNT")
"""The variables of make that change how much a suite tries."""


def lacking(suite: Suite) -> list[str]:
    """Name what this machine lacks for a suite."""
    programs = [program for program in suite.programs if not shutil.which(program)]
    variables = [name for name in suite.variables if not os.environ.get(name)]
    variables += [data.variable for data in suite.data if data.is_missing]
    return programs + [f"the variable {name}" for name in variables]


def make(suite: Suite, log: Path) -> bool:
    """Run a suite, and return whether it passed."""
    with log.open("wb") as output:
        command = ["make", "--no-print-directory", suite.target, "ONLY=", *suite.arguments]
        return subprocess.call(command, cwd=ROOT, stdout=output, stderr=subprocess.STDOUT) == 0


def check(root: Path, suites: Sequence[Suite], run: Callable[[Suite, Path], bool] = make) -> int:
    """Run suites and print their outcomes. Return 1 if one failed, else 3 if one could not run, else 0."""
    record = Record.of(root, "release", *(os.environ.get(name, "") for name in SETTINGS))
    earlier = record.passed() if record else set()
    logs = root / STATE / "release"
    logs.mkdir(parents=True, exist_ok=True)
    passed: list[str] = []
    failed: list[str] = []
    not_run: list[str] = []
    for suite in suites:
        if suite.target in earlier:
            passed.append(f"{suite.target} (earlier, for this tree)")
            continue
        if missing := lacking(suite):
            not_run.append(f"{suite.target} needs {', '.join(missing)}")
            continue
        log, start = logs / f"{suite.target}.log", time.monotonic()
        print(f"make {suite.target} > {log}", flush=True)
        if run(suite, log):
            passed.append(suite.target)
            if record:
                record.add(suite.target, time.monotonic() - start)
        else:
            failed.append(f"{suite.target}: see {log}")
    for heading, lines in (("Passed", passed), ("Failed", failed), ("Could not run", not_run)):
        print(f"\n{heading}: {len(lines)}", *lines, sep="\n  ")
    if failed:
        return 1
    return 3 if not_run else 0


def main(targets: list[str]) -> int:
    """Check all suites, or those with some targets."""
    known = [suite.target for suite in SUITES]
    if unknown := set(targets).difference(known):
        print(f"There is no suite {min(unknown)}. These exist: {' '.join(known)}", file=sys.stderr)
        return 2
    return check(ROOT, [suite for suite in SUITES if suite.target in (targets or known)])


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
