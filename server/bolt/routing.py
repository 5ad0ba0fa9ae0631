"""The answer to ROUTE, which tells a driver with a ``neo4j://`` address where to send what."""

from __future__ import annotations

from typing import Any, Final

from ..session import Session

TTL_SECONDS: Final = 300


async def table(session: Session, dialled: str) -> dict[str, Any]:
    """Return the routing table for the session's database. ``dialled`` is this server as the client knows it."""
    return {
        "ttl": TTL_SECONDS,
        "servers": [{"role": role, "addresses": [dialled]} for role in ("ROUTE", "READ", "WRITE")],
    }
