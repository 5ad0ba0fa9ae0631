"""Choose tests by where a file lies, for what the coverage map cannot tell."""

from __future__ import annotations

import ast
from collections import defaultdict
from collections.abc import Iterator
from functools import cached_property
from pathlib import Path, PurePosixPath
from typing import Final

PACKAGE: Final = "src/memoradb/"
FURTHER: Final = {
    "memory/": ("tests/server/mcp", "tests/assistants"),
    "storage/": ("tests/isolation",),
    "memql/": ("tests/kit",),
    "grammar/": ("tests/memql/syntax",),
    "server/hook/": ("tests/assistants",),
    "src/memoradb/exchange/": ("tests/cli", "tests/memory"),
    "src/memoradb/display/": ("tests/test_display.py", "tests/test_result.py"),
    "src/memoradb/sync/": ("tests/memory/sync",),
    "tests/golden/": ("tests/memql", "tests/consensus", "tests/server/formats"),
    "docs/": ("tests/docs",),
    "examples/": ("tests/docs", "tests/end_to_end"),
    "ui/": ("tests/window", "tests/test_window_types.py"),
    "bench/": (
        "tests/test_bench.py",
        "tests/test_bench_lists.py",
        "tests/test_bench_longmemeval.py",
        "tests/test_bench_real.py",
        "tests/test_bench_recall.py",
        "tests/test_datasets.py",
        "tests/docs/test_figures.py",
    ),
    "plugins/": ("tests/test_plugins.py",),
    "Makefile": ("tests/test_makefile.py", "tests/harness", "tests/end_to_end/test_make_run.py"),
    "pyproject.toml": ("tests/test_layout.py", "tests/end_to_end"),
    "hatch_build.py": ("tests/end_to_end",),
    "Dockerfile": ("tests/end_to_end",),
    "README.md": ("tests/docs",),
    "CHANGELOG.md": ("tests/docs",),
    "ARCHITECTURE.md": ("tests/docs", "tests/test_architecture.py"),
    "CONTRIBUTING.md": ("tests/docs", "tests/test_architecture.py"),
}
"""The tests that cover a path, other than those that mirror it."""


def is_test_file(path: str) -> bool:
    """Return whether pytest collects a file under ``tests``."""
    return path.startswith("tests/") and path.endswith(".py") and PurePosixPath(path).name.startswith("test_")


def nearness(source: str, test: str) -> int:
    """Return how closely a test file mirrors a source file: the number of folders that agree, and more for its name."""
    ours, theirs = PurePosixPath(source.removeprefix(PACKAGE)), PurePosixPath(test.removeprefix("tests/"))
    shared = 0
    for our_part, their_part in zip(ours.parent.parts, theirs.parent.parts, strict=False):
        if our_part != their_part:
            break
        shared += 1
    has_same_name = shared == len(theirs.parent.parts) and theirs.name == f"test_{ours.name}"
    return shared + 2 * has_same_name


class Folders:
    """The test files of a checkout."""

    def __init__(self, root: Path, files: list[str]) -> None:
        self._root, self._files = root, files
        self.test_files = list(filter(is_test_file, files))

    def under(self, *places: str) -> set[str]:
        """Return the test files in some folders, or with some paths."""
        folders = tuple(f"{place}/" for place in places)
        return {file for file in self.test_files if file in places or file.startswith(folders)}

    def places_for(self, path: str) -> list[str]:
        """Return the folders and files with the tests for a path that is no Python file under ``tests``."""
        further = [place for prefix, places in FURTHER.items() if path.startswith(prefix) for place in places]
        if path.startswith("tests/"):  # data belongs to the nearest tests
            nearest = next(str(folder) for folder in PurePosixPath(path).parents if self.under(str(folder)))
            return further or [nearest]
        package, slash, _ = path.removeprefix(PACKAGE).partition("/")
        if path.startswith(PACKAGE) and not slash:
            return [file for file in self.test_files if file.count("/") == 1]
        return [place for place in dict.fromkeys((f"tests/{package}", *further)) if self.under(place)]

    def users_of(self, path: str) -> set[str]:
        """Return the test files that import a Python file under ``tests``, directly or not, or are that file."""
        reached = [path]
        for module in reached:
            reached += self._importers[module].difference(reached)
        folders = [str(PurePosixPath(file).parent) for file in reached if file.endswith("/conftest.py")]
        return self.under(*reached, *folders)

    @cached_property
    def _importers(self) -> defaultdict[str, set[str]]:
        importers = defaultdict[str, set[str]](set)
        for file in self._files:
            if file.startswith("tests/") and file.endswith(".py"):
                for module in _imported_by(file, (self._root / file).read_text("utf-8")):
                    importers[module.replace(".", "/") + ".py"].add(file)
        return importers


def _imported_by(file: str, source: str) -> Iterator[str]:
    """Yield the dotted names that a file may import as modules."""
    try:
        nodes = ast.walk(ast.parse(source))
    except SyntaxError:  # pytest will say so
        return
    for node in nodes:
        if isinstance(node, ast.Import):
            yield from (alias.name for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            package = file.split("/")[: -node.level] if node.level else []
            module = ".".join([*package, *filter(None, [node.module])])
            yield module
            yield from (f"{module}.{alias.name}" for alias in node.names)
