"""GET /api/v1/changes: the paginated change feed, with optional long polling."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, ClassVar, Final

from memoradb.core.errors import ArgumentError

from ..changes import COMMITS, Page
from ..formats.http_values import json_value
from .base import Handler

COMMITS_MAX: Final = 1_000


class ChangesHandler(Handler):
    """``?after=N&limit=100&wait_ms=0``: transactions after a position; ``next`` is where the next page begins."""

    counts: ClassVar[Mapping[str, int]] = {"after": 0, "limit": COMMITS, "wait_ms": 0}

    async def get(self) -> None:
        after, limit, wait_ms = map(self.count, self.counts)
        if not 1 <= limit <= COMMITS_MAX:
            raise ArgumentError(f"`limit` must be between 1 and {COMMITS_MAX}.")
        await self.send_json(await self.session.changes(after, limit, wait_ms, _shown))


def _shown(page: Page) -> dict[str, Any]:
    commits = [
        {
            "position": committed.position,
            "transaction": committed.transaction,
            "time": str(committed.time),
            "changes": [json_value(change.to_dict()) for change in committed.changes],
            "principal": committed.principal,
            "tool": committed.tool,
            "reason": committed.reason,
        }
        for committed in page.commits
    ]
    return {"commits": commits, "next": page.next, "newest": page.newest}
