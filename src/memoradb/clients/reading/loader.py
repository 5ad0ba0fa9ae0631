"""What each client puts before its model by itself when a session starts, with its default settings.

This follows the clients' documentation. What they load only on demand does not count: the files of subfolders, rules
for certain paths, and the memory files beside ``MEMORY.md``. In doubt a file counts as not loaded, since a line that is
given twice does less harm than one that is missing.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import NamedTuple


class Loader(NamedTuple):
    """Reads the files that a client loads."""

    root: Path | None
    """The folder of the project."""
    read: Callable[[Path], str]
    """Gives an empty text for a file that is not there."""
    imports: Callable[[str], Iterable[str]]
    """Finds the files that a text names as ``@PATH``."""
    is_subagent: bool

    def read_root(self, *names: str) -> list[str]:
        """Read files in the project's folder."""
        return [self.read(path) for path in self.in_root(*names)]

    def in_root(self, *names: str) -> list[Path]:
        """Return paths in the project's folder, if there is one."""
        return [self.root / name for name in names] if self.root else []

    def first(self, paths: Iterable[Path]) -> str:
        """Return the first text that is not blank."""
        return next(filter(str.strip, map(self.read, paths)), "")

    def with_imports(self, paths: list[Path]) -> list[str]:
        """Read files, and those that they name as ``@PATH``."""
        texts: dict[str, str] = {}
        waiting = list(paths)
        while waiting:
            path = waiting.pop()
            if (text := self.read(path)) and (real := os.path.realpath(path)) not in texts:
                texts[real] = text
                names = self.imports(text)
                waiting += (path.parent / os.path.expanduser(name) for name in names)
        return list(texts.values())


def start_of(text: str, size_bytes: int) -> str:
    """Cut a text to a size."""
    return text.encode()[:size_bytes].decode(errors="ignore")
