"""``CREATE``, ``DROP`` and ``SHOW DATABASE``. The session runs ``USE`` itself."""

from __future__ import annotations

from functools import partial

from memoradb.core.caller import Action
from memoradb.core.errors import ConfigurationError
from memoradb.memql.administration.statements import table
from memoradb.memql.result import StatementResult
from memoradb.memql.syntax.administration import Command

from .databases import SYSTEM, Databases, not_found
from .endpoint import Endpoint
from .request import Request
from .session import Session


def offer_statements(system: Endpoint, databases: Databases) -> None:
    """Let the sessions of all databases run the statements."""
    change = partial(_change, databases)
    system.statements.update(
        create_database=change, drop_database=change, show_databases=partial(_show, system, databases)
    )


async def _change(databases: Databases, session: Session, command: Command, request: Request) -> StatementResult:
    session.authorize(Action.ADMINISTER, request)
    if request.transaction is not None or request.as_of is not None:
        raise ConfigurationError("A database is created or dropped outside transactions, and without AS OF.")
    name = command.fields["name"]
    if command.kind == "drop_database":
        if not await databases.drop(name) and "if_exists" not in command.fields:
            raise not_found(name)
    elif not await databases.create(name) and "if_not_exists" not in command.fields:
        code = "Neo.ClientError.Database.ExistingDatabaseFound"
        raise ConfigurationError(f"The database `{name}` exists.", hint="Add IF NOT EXISTS to accept that.", code=code)
    return table(command)


async def _show(
    system: Endpoint, databases: Databases, session: Session, command: Command, request: Request
) -> StatementResult:
    identity, wanted = session.identity, command.fields.get("name")
    if session.caller.is_model:  # its token may be that of a service with many customers
        wanted = session.database_name
    names = [name for name in await session.call(databases.names) if wanted in (None, name)]
    home = identity and identity.home
    rows = [
        (name, "system" if name == SYSTEM else "standard", databases.is_open(name), name == home)
        for name in names
        if system.authority.may_access(identity, name)
    ]
    return table(command, ("name", "type", "open", "home"), rows)
