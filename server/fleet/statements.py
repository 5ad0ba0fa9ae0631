"""``SHOW SERVERS``, ``ALTER SERVER``, and the owners in ``SHOW DATABASES``. Any server answers from its own view."""

from __future__ import annotations

from collections import Counter

from memoradb.core.caller import Action
from memoradb.memql.administration.statements import table
from memoradb.memql.result import StatementResult
from memoradb.memql.syntax.administration import Command

from ..endpoint import Endpoint
from ..request import Request
from ..session import Session
from .members import Member, Members


def offer_servers(system: Endpoint, members: Members) -> None:
    """Let the sessions of all databases run the statements."""
    databases, show_here = system.databases, system.statements["show_databases"]
    assert databases is not None

    async def show_servers(session: Session, command: Command, request: Request) -> StatementResult:
        session.authorize(Action.WATCH_CLUSTER, request)
        ring, servers = members.ring, members.all()
        counts = await session.call(lambda: Counter(map(ring.owner, databases.names())))
        rows = [(one.name, _state(one), one.weight, counts[one.name], one.release) for one in servers]
        return table(command, ("name", "state", "weight", "databases", "release"), rows)

    async def alter_server(session: Session, command: Command, request: Request) -> StatementResult:
        session.authorize(Action.ADMINISTER, request)
        await members.drain(command.fields["server"], command.fields["verb"] == "DRAIN")
        return table(command)

    async def show_databases(session: Session, command: Command, request: Request) -> StatementResult:
        found, ring = await show_here(session, command, request), members.ring
        columns = dict(zip(found.columns, found.values, strict=True))
        columns["owner"] = owners = await session.call(lambda: [ring.owner(str(name)) for name in columns["name"]])
        # Only its owner knows whether a database is open.
        pairs = zip(columns["open"], owners, strict=True)
        columns["open"] = [is_open if owner == members.me.name else None for is_open, owner in pairs]
        return table(command, list(columns), zip(*columns.values(), strict=True))

    system.statements.update(show_servers=show_servers, alter_server=alter_server, show_databases=show_databases)


def _state(member: Member) -> str:
    return "suspect" if member.is_suspect else member.fault or ("drained" if member.is_draining else "ok")
