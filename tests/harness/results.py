"""Remember what has passed for exactly this tree, so that an interrupted run goes on where it stopped.

A record is a text file with one name on each line, and its seconds or its outcome. With ``CI`` set, nothing is
remembered, unless ``TEST_RESULTS_FOLDER`` names a folder: ``.ci/run`` gives a new one, so that its steps run no test
twice.
"""

from __future__ import annotations

import os
import platform
import sys
from hashlib import blake2b
from pathlib import Path
from typing import Final

from .tree import STATE, GitError, tree_id

FOLDER_VARIABLE: Final = "TEST_RESULTS_FOLDER"
SETTINGS: Final = ("MEMORADB_CAMPAIGN_SEED", "MEMORADB_CAMPAIGN_SCALE", "HYPOTHESIS_PROFILE")
"""The environment variables that change which cases a test tries."""


class Record:
    """The names that have passed for one tree, one Python and one set of settings."""

    def __init__(self, path: Path) -> None:
        self.path = path

    @staticmethod
    def of(root: Path, *settings: str) -> Record | None:
        """Return the record for a checkout as it is now, or None if nothing is remembered there."""
        folder = os.environ.get(FOLDER_VARIABLE)
        if not folder and os.environ.get("CI"):
            return None
        try:
            tree = tree_id(root)
        except GitError:  # a source archive
            return None
        key = (sys.platform, platform.python_version(), *map(os.environ.get, SETTINGS), *settings)
        digest = blake2b(repr(key).encode(), digest_size=4).hexdigest()
        return Record(Path(folder or root / STATE / "passed", f"{tree[:16]}-{digest}.txt"))

    def passed(self) -> set[str]:
        """Return the names that have passed, and have not failed since."""
        return set(self.seconds())

    def seconds(self) -> dict[str, float]:
        """Return the seconds of each name that has passed."""
        # A killed process may have left half a line, which then lacks the unit.
        return {name: float(text[:-2]) for name, text in self._outcomes().items() if text.endswith(" s")}

    def skipped(self) -> set[str]:
        """Return the names that could not run."""
        return {name for name, text in self._outcomes().items() if text == "skipped"}

    def add(self, name: str, seconds: float) -> None:
        """Note that something has passed."""
        self._append(f"{name}\t{seconds:.2f} s")

    def skip(self, name: str) -> None:
        """Note that something could not run."""
        self._append(f"{name}\tskipped")

    def discard(self, name: str) -> None:
        """Note that something has failed, whatever it did before."""
        self._append(f"{name}\tfailed")

    def _outcomes(self) -> dict[str, str]:
        """Return what follows each name on its last line."""
        text = self.path.read_text("utf-8", errors="replace") if self.path.exists() else ""
        lines = (line.rpartition("\t") for line in text.split("\n"))
        return {name: outcome for name, _, outcome in lines}

    def _append(self, line: str) -> None:
        self.path.parent.mkdir(parents=True, exist_ok=True)
        with self.path.open("a", encoding="utf-8") as file:
            file.write(f"\n{line}")
