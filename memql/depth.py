"""Make room on Python's stack for statements with hundreds of clauses or terms.

Plans and expressions are trees that the planner and the operators traverse recursively. The interpreter's recursion
limit is raised while such a statement is compiled or run, and restored afterwards. Other statements never touch it.
"""

from __future__ import annotations

import sys
from typing import Final

from memoradb.core.concurrency.locks import SectionLock
from memoradb.core.errors import QueryTooComplex
from memoradb.core.limits import STATEMENT_DEPTH_MAX
from memoradb.core.spans import Span

SHALLOW_DEPTH: Final = 50
"""Levels of a statement that fit within Python's default recursion limit."""

SHALLOW_CHARACTERS: Final = 600
"""Length below which a statement's depth is measured only if compiling it overflows the stack."""

_FRAMES: Final = 10 * STATEMENT_DEPTH_MAX
"""The recursion limit for deep statements. A clause is a few plan nodes, and a pass takes a few frames for each."""


class _Room:
    """A context manager that keeps the recursion limit raised while any thread is inside it."""

    def __init__(self) -> None:
        self._lock = SectionLock()
        self._users = 0
        self._usual = 0

    def __enter__(self) -> None:
        with self._lock:
            if not self._users:
                self._usual = sys.getrecursionlimit()
            sys.setrecursionlimit(max(sys.getrecursionlimit(), _FRAMES))
            self._users += 1

    def __exit__(self, *_: object) -> None:
        with self._lock:
            self._users -= 1
            if not self._users and sys.getrecursionlimit() == _FRAMES:  # unless the program has set its own since
                sys.setrecursionlimit(self._usual)


STACK_ROOM: Final = _Room()


def too_complex(span: Span | None = None) -> QueryTooComplex:
    """Build the error for a statement that exceeds the recursion limit."""
    return QueryTooComplex(
        "The statement has too many clauses, or too many operators in a row.",
        span=span,
        limit="STATEMENT_DEPTH_MAX",
        value=STATEMENT_DEPTH_MAX,
        hint="Split it, or pass data as a list parameter to UNWIND.",
    )
