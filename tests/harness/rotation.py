"""Divide the slow tests into slices of equal cost, of which a run of CI takes one.

All other tests are the *fixed part*, which runs every time: cheap tests, gates, and every test of a file that the table
of costs does not describe as it is now. The commit chooses the slice, so running a commit again repeats its verdict.

    python -m tests.harness.rotation               print the slice of this commit
    python -m tests.harness.rotation SLICE FILE    succeed if that slice runs the slow tests of the file

It needs only the standard library, since CI asks before it installs anything.
"""

from __future__ import annotations

import sys
from collections.abc import Mapping
from pathlib import Path
from typing import Final

from .costs import TABLE, FileCosts, read_table
from .tree import ROOT, GitError, git

SLICES: Final = ("1", "2", "3", "4", "5")
ALL: Final = "all"
FIXED_SECONDS_MAX: Final = 2_400
"""The budget for the recorded processor time of the fixed part. Installing, linting and collecting come on top."""
SLICE_SECONDS_MAX: Final = 1_050
"""The budget for one slice."""
NAMED_FILES_MAX: Final = 10
"""How many of the files that are not in the table a run names."""


def divide(seconds: Mapping[str, float]) -> dict[str, str]:
    """Return the slice of each file. The dearest file goes first, and each goes to the cheapest slice so far.

    A file stays together because its tests share fixtures, which each slice would otherwise build again.
    """
    totals = dict.fromkeys(SLICES, 0.0)
    slices = {}
    for file in sorted(seconds, key=lambda file: (-seconds[file], file)):
        slices[file] = min(totals, key=totals.__getitem__)
        totals[slices[file]] += seconds[file]
    return slices


class Rotation:
    """The slices of a checkout, as its files and its table of costs are now."""

    def __init__(self, root: Path) -> None:
        self._root = root
        table = read_table(root)
        self.current: dict[str, FileCosts] = {
            file: costs for file, costs in table.items() if costs.describes(root / file)
        }
        """The entries of the files that have not changed since they were measured."""
        self._slices = divide({file: costs.rotating_seconds for file, costs in self.current.items() if costs.slow})

    def slice_of(self, test: str) -> str | None:
        """Return the slice of a test's id, or None if it is in the fixed part."""
        file, _, name = test.partition("::")
        if file in self._slices and name in self.current[file].slow:
            return self._slices[file]
        return None

    def runs(self, chosen: str, test: str) -> bool:
        """Return whether a run with one slice, or with ``ALL``, has a test."""
        return chosen == ALL or self.slice_of(test) in (None, chosen)

    def runs_whole(self, chosen: str, file: str) -> bool:
        """Return whether a run with one slice, or with ``ALL``, has every test of a file."""
        return chosen == ALL or self._slices.get(file, chosen) == chosen

    def describe(self, chosen: str) -> list[str]:
        """Say what a run has taken, and how to repeat it."""
        lines = []
        if chosen != ALL:
            lines.append(f"This was slice {chosen} of {len(SLICES)}. To repeat it: make test-all SLICE={chosen}")
        files = sorted(path.relative_to(self._root).as_posix() for path in self._root.glob("tests/**/test_*.py"))
        unknown = [file for file in files if file not in self.current]
        if unknown:
            lines.append(
                f"{TABLE} is out of date for {len(unknown):,} of {len(files):,} test files, so all their tests "
                "run every time. `make costs` renews it."
            )
            lines += [f"  {file}" for file in unknown[:NAMED_FILES_MAX]]
        return lines


def slice_of_commit(commit: str) -> str:
    """Return the slice that the hash of a commit chooses."""
    return SLICES[int(commit, 16) % len(SLICES)]


def chosen_slice(root: Path) -> str:
    """Return the slice of a checkout's commit. Without a commit, as in a source archive, say so and return ``ALL``."""
    try:
        # Without the option, an archive that was unpacked inside another checkout would get the commit of that one.
        return slice_of_commit(git(root, "--git-dir=.git", "rev-parse", "HEAD"))
    except GitError:
        print("There is no commit to choose a slice of the tests, so all slices run.", file=sys.stderr)
        return ALL


if __name__ == "__main__":
    if sys.argv[1:]:
        sys.exit(0 if Rotation(ROOT).runs_whole(*sys.argv[1:]) else 1)
    print(chosen_slice(ROOT))
