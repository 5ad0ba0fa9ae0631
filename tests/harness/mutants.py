"""Plant random bugs in the code where they would hurt most, and list those that no test catches.

Each mutant is written into a copy of the checkout. Only the tests that cover its line run, the quick and near ones
first, up to the first failure. It needs the coverage map, recorded while the mutated files were as they are now.
"""

from __future__ import annotations

import argparse
import ast
import os
import random
import re
import shutil
import signal
import subprocess
import sys
import time
from collections import Counter
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from enum import StrEnum
from itertools import islice, product
from pathlib import Path
from queue import SimpleQueue
from tempfile import TemporaryDirectory
from typing import Final

from .coverage_map import CoverageMap
from .folders import nearness
from .mutating import Mutant, mutant_at, sites_of
from .tree import ROOT

SUBJECTS: Final = {
    "masking": (
        "memory/model/masking.py",
        "memory/text/secrets.py",
        "memory/text/redacting.py",
        "memory/model/visibility.py",
    ),
    "rights": (
        "core/caller.py",
        "core/spaces.py",
        "server/authority.py",
        "storage/guard.py",
        "storage/overlay/guarded.py",
        "memory/graph/spaces.py",
    ),
    "repeated-writes": ("server/writes.py", "server/retried.py", "server/attempts.py", "storage/store/requests.py"),
    "erasure": ("storage/erasure/*.py", "memory/erasing/*.py", "memory/graph/erased.py", "memql/procedures/erasure.py"),
    "durable-files": ("storage/disk/vfs.py", "storage/log/group_commit.py", "storage/log/superblock.py"),
}
STAGES: Final = (2, 8, 30)
"""How many test files each run of pytest takes, before one takes all the others. Collecting them all takes long."""
TEST_SECONDS: Final = 40
"""The time after which a test counts as hanging, unless it has a limit of its own."""
_NOT_COPIED: Final = shutil.ignore_patterns(".git", ".venv", "build", "dist", "node_modules", ".*_cache", ".hypothesis")


class Outcome(StrEnum):
    """What became of a mutant. All but the first need a look."""

    CAUGHT = "caught"
    SURVIVED = "survived"
    NOT_COVERED = "not covered"
    OUT_OF_TIME = "survived until the time limit"


def draw(sources: dict[str, str], seed: int) -> Iterator[Mutant]:
    """Yield mutants of some files, at random and each at another place."""
    rng = random.Random(seed)
    sites = [site for path, source in sources.items() for site in sites_of(path, source)]
    rng.shuffle(sites)
    for site in sites:
        if mutant := mutant_at(site, sources[site.path], rng):
            yield mutant


def covering(coverage: CoverageMap, mutant: Mutant, source: str) -> set[str]:
    """Return the tests that run a mutant's line or, if Python reports no such line, the start of its statement."""
    statements = [node.lineno for node in ast.walk(ast.parse(source)) if isinstance(node, ast.stmt)]
    start = max(line for line in statements if line <= mutant.line)
    return coverage.tests_of_lines(mutant.path, [mutant.line]) or coverage.tests_of_lines(mutant.path, [start])


def try_mutant(copy: Path, mutant: Mutant, tests: set[str], seconds: float) -> tuple[Outcome, str]:
    """Run tests with a mutant in a copy of the checkout. Return the outcome, and the test that has caught it."""
    file = copy / mutant.path
    source, deadline = file.read_text("utf-8"), time.monotonic() + seconds
    remaining = set(tests)
    while remaining:
        _write(file, mutant.source)
        try:
            failed = _first_failure(copy, mutant.path, remaining, deadline)
        except TimeoutError:
            return Outcome.OUT_OF_TIME, ""
        finally:
            _write(file, source)
        if failed is None:
            break
        # A test that also fails without the mutant, as in a copy without git, has caught nothing.
        if _first_failure(copy, mutant.path, {failed}, time.monotonic() + seconds) is None:
            return Outcome.CAUGHT, failed
        remaining = {test for test in remaining if not test.startswith(failed.partition("::")[0])}
    return Outcome.SURVIVED if tests else Outcome.NOT_COVERED, ""


def _first_failure(copy: Path, source: str, tests: set[str], deadline: float) -> str | None:
    """Run tests, the slow ones last and those nearest to a source file first. Return the test or file that fails."""
    counts = Counter(test.partition("::")[0] for test in tests)
    files = iter(sorted(counts, key=lambda file: (-nearness(source, file), -counts[file], file)))
    stages = [stage for size in (*STAGES, None) if (stage := list(islice(files, size)))]
    listing = copy / "listed.txt"
    listing.write_text("\n".join(tests), "utf-8")
    test_seconds = min(TEST_SECONDS, max(1, (deadline - time.monotonic()) / 2))  # so that a hang fails in time
    options = ["-qx", "-rfE", "--tb=no", f"--timeout={test_seconds}", f"--only-listed={listing}"]
    for marks, stage in product(("not slow", "slow"), stages):
        status, output = _pytest(copy, [*options, "-m", marks, *stage], deadline - time.monotonic())
        if failure := re.search(r"(?m)^(?:FAILED|ERROR) (.+?)(?: - .*)?$", output):
            return failure[1]  # even without a status: a thread that the mutant blocks keeps pytest from ending
        if status is None:
            raise TimeoutError
        if status in (0, 5):  # 5: none has these marks, or they have been renamed since the map
            continue
        if status in (3, 4) and "while loading conftest" not in output:
            raise RuntimeError(f"pytest did not start:\n{output}")
        return stage[0]  # the process has crashed, or a conftest.py cannot import the mutant
    return None


def _pytest(copy: Path, arguments: list[str], seconds: float) -> tuple[int | None, str]:
    """Return the status, which is None after the time limit, and the output. No process that it has started is left."""
    path = os.pathsep.join(filter(None, [str(copy / "src"), os.environ.get("PYTHONPATH")]))
    environment = os.environ | {"PYTHONPATH": path, "OPENBLAS_NUM_THREADS": "1"}
    with open(copy / "output.txt", "w+", errors="replace") as output:
        streams = {"stdin": subprocess.DEVNULL, "stdout": output, "stderr": output}
        command = [sys.executable, "-m", "pytest", f"--basetemp={copy}-tmp", *arguments]
        process = subprocess.Popen(command, cwd=copy, env=environment, start_new_session=True, **streams)
        try:
            status = process.wait(max(seconds, 0))
        except subprocess.TimeoutExpired:
            status = None
        finally:
            with suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
            process.wait()
        output.seek(0)
        return status, output.read()


def _write(file: Path, source: str) -> None:
    file.write_text(source, "utf-8")
    for compiled in file.parent.glob(f"__pycache__/{file.stem}.*"):  # its size and second may be those of the last
        compiled.unlink()


def describe(mutant: Mutant, source: str) -> str:
    """Show the first line that a mutant has changed."""
    pairs = zip(source.splitlines(), mutant.source.splitlines(), strict=False)
    before, after = next((old, new) for old, new in pairs if old != new)
    return f"    - {before.strip()}\n    + {after.strip()}"


def main() -> int:
    """Run a campaign. The status is 1 if a mutant was not caught."""
    parser = argparse.ArgumentParser(prog="python -m tests.harness.mutants", description=__doc__)
    parser.add_argument("subjects", nargs="*", help=f"{', '.join(SUBJECTS)}, or paths; by default all subjects")
    parser.add_argument("--count", type=int, default=60)
    parser.add_argument("--seed", type=int, default=0)
    parser.add_argument("--workers", type=int, default=2)
    parser.add_argument("--seconds", type=float, default=300, help="the time limit for one mutant")
    parser.add_argument("--numbers", type=int, nargs="+", help="try only these mutants of the seed again")
    given = parser.parse_args()

    patterns = [pattern for name in given.subjects or SUBJECTS for pattern in SUBJECTS.get(name, (name,))]
    files = sorted({file for pattern in patterns for file in ROOT.glob(pattern)})
    sources = {file.relative_to(ROOT).as_posix(): file.read_text("utf-8") for file in files}
    coverage = CoverageMap.load(ROOT)
    if not sources:
        parser.error("no file has such a path")
    if coverage is None or any(coverage.source(path) != source for path, source in sources.items()):
        parser.error("the coverage map is missing, or older than these files; run `make test-all MAP=1`")
    numbered = list(enumerate(islice(draw(sources, given.seed), given.count), 1))
    jobs = [
        (number, mutant, covering(coverage, mutant, sources[mutant.path]))
        for number, mutant in numbered
        if given.numbers is None or number in given.numbers
    ]

    with TemporaryDirectory() as folder, ThreadPoolExecutor(given.workers) as pool:
        copies = SimpleQueue[Path]()
        for worker in range(given.workers):
            copies.put(shutil.copytree(ROOT, Path(folder, str(worker)), symlinks=True, ignore=_NOT_COPIED))

        def attempt(number: int, mutant: Mutant, tests: set[str]) -> Outcome:
            copy = copies.get()
            try:
                outcome, catcher = try_mutant(copy, mutant, tests, given.seconds)
            finally:
                copies.put(copy)
            heading = f"{number}. {mutant.path}:{mutant.line}: {outcome} ({len(tests):,} tests cover it) {catcher}"
            print(f"{heading}\n{describe(mutant, sources[mutant.path])}", flush=True)
            return outcome

        outcomes = Counter(pool.map(lambda job: attempt(*job), jobs))
    print(f"\nSeed {given.seed}:", ", ".join(f"{count} {outcome}" for outcome, count in outcomes.most_common()))
    return int(outcomes[Outcome.CAUGHT] < len(jobs))


if __name__ == "__main__":
    sys.exit(main())
