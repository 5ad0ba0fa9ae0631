"""The answer to ROUTE, which tells a driver with a ``neo4j://`` address where to send what.

Every server forwards any request, so the table need not follow the leader or owner closely. It even leaves that server
out: a driver cannot learn the outcome of a COMMIT whose connection breaks, but a server that forwarded it can.
"""

from __future__ import annotations

from typing import Any, Final

from ..session import Session

TTL_SECONDS: Final = 30
"""Time for which a driver keeps a table, and so may overlook a server that has joined or was drained."""


def table(session: Session, dialled: str, name: str, is_named: bool) -> dict[str, Any]:
    """Return the routing table for the session's database, which has this ``name`` for drivers.

    ``dialled`` is the address that the driver was given. Among several servers it may be that of another, dead one.
    """
    found, committer = session.server.route.bolt_addresses(session.database_name)
    routers = sorted(set(found)) or [session.server.config.bolt_advertise or dialled]
    others = [address for address in routers if address != committer] or routers
    roles = {"ROUTE": routers, "READ": others, "WRITE": others}
    answer = {"ttl": TTL_SECONDS, "servers": [{"role": role, "addresses": named} for role, named in roles.items()]}
    # A driver files the table under this name. Its sessions that name no database would find none, and so know no
    # router but the dialled one.
    return answer | {"db": name} if is_named or len(routers) == 1 else answer
