"""Which tests run which lines, as ``make test-all MAP=1`` has recorded it with coverage's contexts.

The map is of one git tree. Functions are looked up by name in that tree, so it stays useful while their lines move. It
cannot see other processes, nor a test that finds a function's result in a cache.

    python -m tests.harness.coverage_map [ARGUMENTS OF PYTEST]
"""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
from collections.abc import Iterable
from pathlib import Path
from typing import Final

from coverage import CoverageData

from .functions import OUTSIDE, functions_of
from .tree import ROOT, STATE, text_in, tree_id

FOLDER: Final = f"{STATE}/map"
_SETTINGS: Final = """\
[run]
core = ctrace
relative_files = true
disable_warnings = no-data-collected
omit = .venv/*, build/*, tests/*, bench/*, docs/*, ui/*
"""
"""Only the C tracer knows contexts. Lines are enough, and take much less room than branches."""
TIMEOUT_SECONDS: Final = 600
"""The limit of a test while it is traced."""


class CoverageMap:
    """A recorded map."""

    def __init__(self, root: Path, tree: str) -> None:
        self._root, self.tree = root, tree
        self._data = CoverageData(str(root / FOLDER / "coverage"))
        self._data.read()
        self._by_file: dict[str, dict[int, list[str]]] = {}
        self.test_files = {context.partition("::")[0] for context in self._data.measured_contexts()} - {""}
        """The files of the tests that it has seen."""

    @staticmethod
    def load(root: Path) -> CoverageMap | None:
        """Return a checkout's map, or None if there is none or git no longer has its tree."""
        stamp = root / FOLDER / "tree"
        if not stamp.exists() or text_in(root, stamp.read_text(), "pyproject.toml") is None:
            return None
        return CoverageMap(root, stamp.read_text())

    def source(self, path: str) -> str | None:
        """Return a file as it was when the map was recorded."""
        return text_in(self._root, self.tree, path)

    def tests_of_lines(self, path: str, lines: Iterable[int]) -> set[str]:
        """Return the ids of the tests that have run one of some lines of the recorded file."""
        if path not in self._by_file:
            self._by_file[path] = self._data.contexts_by_lineno(path)
        contexts = {context for line in lines for context in self._by_file[path].get(line, ())}
        return {context.rpartition("|")[0] for context in contexts} - {""}

    def tests_of(self, path: str, name: str) -> set[str]:
        """Return the tests that have run a function. For ``OUTSIDE``, those that have run any of the file's."""
        functions = functions_of(self.source(path) or "")
        wanted = [function for own, function in functions.items() if name in (own, OUTSIDE)]
        return self.tests_of_lines(path, (line for function in wanted for line in function.lines))


def record(root: Path, arguments: list[str]) -> int:
    """Run pytest and record the map. The earlier one stays if the run does not come to its end."""
    tree, folder = tree_id(root), root / f"{FOLDER}.new"
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)
    (folder / "settings").write_text(_SETTINGS)
    tracing = ["--cov=.", "--cov-context=test", "--cov-report=", f"--cov-config={folder}/settings"]
    command = [sys.executable, "-m", "pytest", *tracing, f"--timeout={TIMEOUT_SECONDS}", *arguments]
    status = subprocess.call(command, cwd=root, env=os.environ | {"COVERAGE_FILE": str(folder / "coverage")})
    if status in (0, 1):  # 1: some tests have failed
        (folder / "tree").write_text(tree)
        shutil.rmtree(root / FOLDER, ignore_errors=True)
        folder.rename(root / FOLDER)
    return status


if __name__ == "__main__":
    sys.exit(record(ROOT, sys.argv[1:]))
