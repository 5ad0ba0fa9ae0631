"""Run the tests, slow ones too, that cover what has changed since a commit.

python -m tests.harness.changed COMMIT [ARGUMENTS OF PYTEST]
"""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path
from typing import Final

import pytest

from .coverage_map import CoverageMap
from .folders import PACKAGE, Folders, nearness
from .functions import OUTSIDE, changed_functions, functions_of
from .tree import ROOT, STATE, GitError, changed_files, files_in, text_in, tree_id

NO_MAP: Final = "there is no coverage map (`make test-all MAP=1` records one)"


class Selection:
    """The tests for the changes of a checkout. ``notes`` says for each changed file how they were chosen."""

    def __init__(self, root: Path, commit: str) -> None:
        self._root, self._commit, self._tree = root, commit, tree_id(root)
        self._folders = Folders(root, files_in(root, self._tree))
        self._map = CoverageMap.load(root)
        self.tests: set[str] = set()
        """The ids of single tests, and the paths of whole files."""
        self.notes: list[str] = []
        self.changed = changed_files(root, commit, self._tree)
        for path in self.changed:
            self._add(path)

    def files(self) -> list[str]:
        """Return the files that have the chosen tests, those nearest to a change first."""
        files = {test.partition("::")[0] for test in self.tests}
        present = sorted(file for file in files if (self._root / file).exists())
        return sorted(present, key=lambda file: -max(nearness(path, file) for path in self.changed))

    def _add(self, path: str) -> None:
        if not path.endswith(".py"):
            self._fall_back(path, "it is no Python file")
        elif path.startswith("tests/"):
            users = self._folders.users_of(path)
            self.tests |= users
            self.notes.append(f"{path}: {len(users)} test files are or import it.")
        else:
            self._add_source(path)

    def _add_source(self, path: str) -> None:
        before, after = (text_in(self._root, tree, path) or "" for tree in (self._commit, self._tree))
        try:
            names = changed_functions(before, after)
        except SyntaxError:
            return self._fall_back(path, "it does not parse")
        if not names:
            return self.notes.append(f"{path}: only comments or layout have changed.")
        if ">>> " in after and (module := self._as_module(path)):
            self.tests.add(module)
        if self._map is None:
            return self._fall_back(path, NO_MAP)
        covering = {name: self._map.tests_of(path, name) for name in names}
        found = set[str]().union(*covering.values())
        self.tests |= found
        unseen = {name for name, tests in covering.items() if not tests}
        if found:  # a new function is called by one that has changed with it
            unseen &= functions_of(before).keys()
        if unseen:
            shown = ", ".join(f"`{name}`" if name != OUTSIDE else "its functions" for name in sorted(unseen))
            return self._fall_back(path, f"the map has no test of {shown}, as for new code or other processes")
        self.notes.append(f"{path}: {len(found):,} tests cover what changed.")
        self._add_unmapped(path)

    def _add_unmapped(self, path: str) -> None:
        """Add a source file's own tests, and those in its folders that the map does not know as they are now."""
        assert self._map is not None
        near = self._folders.under(*self._folders.places_for(path))
        self.tests.update(file for file in near if file.endswith(f"/test_{Path(path).name}"))
        stale = near.intersection(changed_files(self._root, self._map.tree, self._tree)) | (near - self._map.test_files)
        if stale:
            self.tests |= stale
            self.notes.append(
                f"{path}: {len(stale)} test files near it run whole, since the map lacks them or is stale."
            )

    def _fall_back(self, path: str, reason: str) -> None:
        places = self._folders.places_for(path)
        self.tests |= self._folders.under(*places)
        self.notes.append(f"{path}: {reason}, so by folders: {', '.join(places) or 'no tests are known'}.")

    def _as_module(self, path: str) -> str | None:
        """Return the path under which a file's doctests run, which leads through the package's links."""
        module = PACKAGE + path.removeprefix(PACKAGE)
        return module if (self._root / module).exists() else None


def run(root: Path, commit: str, arguments: list[str]) -> int:
    """Print how the tests are chosen, and run them."""
    try:
        selection = Selection(root, commit)
    except GitError as error:
        print(f"Cannot tell what has changed since {commit}: {error}", file=sys.stderr)
        return pytest.ExitCode.USAGE_ERROR
    print("\n".join(selection.notes) or f"Nothing has changed since {commit}.", flush=True)
    if not (files := selection.files()):
        return pytest.ExitCode.OK
    listing = root / STATE / "changed.txt"
    listing.parent.mkdir(parents=True, exist_ok=True)
    listing.write_text("\n".join(sorted(selection.tests)), "utf-8")
    options = ["-p", "tests.harness.plugin", f"--only-listed={listing}", f"--maxprocesses={len(files)}"]
    command = [sys.executable, "-m", "pytest", *options, *arguments, *files]
    status = subprocess.call(command, cwd=root)
    return pytest.ExitCode.OK if status == pytest.ExitCode.NO_TESTS_COLLECTED else status


if __name__ == "__main__":
    sys.exit(run(ROOT, sys.argv[1], sys.argv[2:]))
