"""The definition of one comparison."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

import memoradb

Form = str | Callable[[memoradb.Database], list[Any]]
"""A statement, or a function that runs several and returns rows."""


@dataclass(frozen=True)
class Pair:
    """Two forms that return the same rows, in any order."""

    name: str
    form: Form
    fastest: Form
    parameters: dict[str, Any] = field(default_factory=dict)
    setup: tuple[str, ...] | None = None
    """Statements that build a private graph, untimed. With None, the forms read the shared graph."""
    written: str | None = None
    """For forms that write: a query for what they wrote, which must agree too. Each run gets a new private graph."""
