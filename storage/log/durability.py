"""Durability modes: what a commit waits for, and what a machine crash can lose.

- ``strict``: a commit returns once it is on disk, so no acknowledged commit is lost. Concurrent writers share a sync; a
  single writer syncs immediately.
- ``group``: equally safe, but each sync is delayed by a millisecond to let late committers join. This gives fewer syncs
  but slows down a single client.
- ``relaxed``: a commit returns immediately. The log is synced within about 0.1 s, when a segment fills, and on close. A
  crash can lose the latest commits, but those that survive are always a prefix.

A crash of only the process loses nothing in any mode.
"""

from __future__ import annotations

from typing import Final

from memoradb.core.errors import ConfigurationError

DURABILITIES: Final = ("strict", "group", "relaxed")

GROUP_WAIT_SECONDS: Final = 0.001
"""Seconds that ``group`` durability waits for more committers before each sync."""


def check_durability(durability: str) -> None:
    """Raise ConfigurationError unless ``durability`` is a known mode."""
    if durability not in DURABILITIES:
        raise ConfigurationError(f"durability is one of {', '.join(DURABILITIES)}, not {durability!r}.")
