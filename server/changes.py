"""Pages of the change feed, for clients of every protocol."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import Any, Final, NamedTuple

from msgspec import structs

from memoradb.core.ram.footprint import value_bytes
from memoradb.core.spaces import Spaces
from memoradb.memql.changes import Change, CommittedChanges, check_after, committed_changes
from memoradb.storage.engine import Engine

COMMITS: Final = 100
"""Default number of transactions per page."""

CHANGES_MAX: Final = 10_000
"""A page ends with the transaction that brings it to this many changes."""

PAGE_BYTES: Final = 16 << 20
"""It also ends with the one that brings its property values to about this size, a quarter of the largest frame."""

WAIT_MS_MAX: Final = 60_000
POLL_SECONDS: Final = 0.02


class Page(NamedTuple):
    """Consecutive transactions from the change feed."""

    commits: list[CommittedChanges]
    next: int
    """The position after which the next page begins."""
    newest: int

    def to_values(self) -> list[Any]:
        """Return the page as values that another server can read."""
        commits = (structs.asdict(one) | {"changes": [*map(Change.to_dict, one.changes)]} for one in self.commits)
        return [self.next, self.newest, *commits]

    @staticmethod
    def from_values(values: list[Any]) -> Page:
        """Rebuild a page from ``to_values``."""
        commits = [one | {"changes": tuple(Change(**change) for change in one["changes"])} for one in values[2:]]
        return Page([CommittedChanges(**fields) for fields in commits], *values[:2])


async def wait_for_changes(storage: Engine, after: int, wait_ms: int, is_gone: Callable[[], bool]) -> None:
    """Wait until a transaction commits after position ``after``, the timeout expires or the client disconnects.

    Raises:
        ArgumentError: the log has no such position.
    """
    check_after(after, storage)
    # Poll from the event loop, so that waiting does not occupy a worker.
    loop = asyncio.get_running_loop()
    end = loop.time() + min(wait_ms, WAIT_MS_MAX) / 1e3
    while storage.position <= after and loop.time() < end and not is_gone():
        await asyncio.sleep(POLL_SECONDS)


def page(storage: Engine, after: int, limit: int = COMMITS, spaces: Spaces | None = None) -> Page:
    """Return the page after a log position. This reads the log, so call it from a worker."""
    newest = following = storage.position
    commits: list[CommittedChanges] = []
    size = size_bytes = 0
    for committed in committed_changes(storage, after, newest, spaces):
        if len(commits) >= limit or size >= CHANGES_MAX or size_bytes >= PAGE_BYTES:
            following = commits[-1].position if commits else after
            break
        size += len(committed.changes)
        size_bytes += value_bytes([change.properties for change in committed.changes])
        commits.append(committed)
    return Page(commits, following, newest)
