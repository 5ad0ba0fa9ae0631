"""Adapters that load the social graph into an engine and run the benchmark's operations on one thread.

``queries`` holds the statements. Every other module defines the ``Adapter`` of one engine and is imported only by that
engine's worker process. To add a peer, add its module here, its name to ``engine.ENGINES`` and to the operations in
``workload.py``, and its package to ``parts.PEER_PACKAGES``.
"""

from __future__ import annotations

import re
from abc import ABC, abstractmethod
from pathlib import Path
from typing import Any

Parameters = dict[str, Any]
Rows = list[tuple[Any, ...]]


class Engine(ABC):
    """A database in the folder ``path``."""

    version: str
    texts: dict[str, str]
    """The statement of each operation, in the engine's own language."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self._fresh_texts = 0

    @abstractmethod
    def load(self, data: Path) -> None:
        """Create the database from the data set in ``data``, and close it."""

    @abstractmethod
    def open(self) -> None: ...

    @abstractmethod
    def close(self) -> None: ...

    @abstractmethod
    def run(self, operation: str, values: Parameters, fresh: bool = False) -> Rows:
        """Run an operation and fetch all its rows as Python objects. ``fresh`` is passed on to ``text``."""

    def use_threads(self, count: int) -> None:
        """Let a statement use this many threads. Only the engines of ``run.PARALLEL`` can."""
        raise NotImplementedError

    def text(self, operation: str, fresh: bool) -> str:
        """Return the statement of an operation; if ``fresh``, with a unique comment that defeats caches by text."""
        if not fresh:
            return self.texts[operation]
        self._fresh_texts += 1
        return f"{self.texts[operation]}\n/* {self._fresh_texts} */"

    def inline(self, operation: str, values: Parameters) -> tuple[str, Parameters]:
        """Return arguments for ``run`` that replace scalar parameters by literals."""
        if "rows" in values:
            return operation, values
        self.texts["inlined"] = re.sub(r"\$(\w+)", lambda found: _literal(values[found[1]]), self.texts[operation])
        return "inlined", {}

    def comparable(self, value: Any) -> Any:
        """Convert a result value to the form all engines share: a path becomes the tuple of its node ids."""
        return value


def _literal(value: object) -> str:
    return "'" + value.replace("'", "''") + "'" if isinstance(value, str) else repr(value)
