"""``CREATE``, ``DROP`` and ``SHOW DATABASE``, and the probes of ``system``. The session runs ``USE`` itself."""

from __future__ import annotations

import asyncio
import re
from contextlib import suppress
from functools import partial
from typing import Final, cast

from memoradb.core.caller import Action, Caller, Need
from memoradb.core.errors import ConfigurationError, MemoraDBError, OutcomeUnknown
from memoradb.core.outcomes import COMMITTED
from memoradb.core.temporal.datetimes import from_python
from memoradb.memql.administration.statements import ALIAS, databases_table, on_empty_graph, table
from memoradb.memql.options import Options
from memoradb.memql.result import StatementResult
from memoradb.memql.syntax.administration import Command
from memoradb.memql.syntax.parser import parse

from ..endpoint import Endpoint
from ..options import DEFAULT_OPTIONS
from ..request import Request
from ..session import Session, at_owner
from .databases import Databases, not_found
from .grace import Dropped, Grace, not_kept

PROBE_MS: Final = 5_000
_PROBE: Final = re.compile(r"\s*(RETURN|CALL\s+(dbms\.components|db\.ping))\b", re.IGNORECASE)


def offer_statements(system: Endpoint, databases: Databases) -> None:
    """Let the sessions of all databases run the statements."""
    system.statements.update(
        create_database=_change, drop_database=_change, show_databases=partial(_show, system, databases), probe=_probe
    )
    system.statements.update(
        restore_database=_restore,
        drop_dropped=partial(_destroy, databases),
        show_dropped=partial(_show_dropped, databases.grace),
    )


async def _probe(session: Session, command: Command, request: Request) -> StatementResult:
    """Answer what Neo4j's clients send to ``system`` to learn whether the server runs, and which it is."""

    def answer() -> StatementResult:
        if not _PROBE.match(command.text):
            parse(command.text)  # a misspelt SHOW deserves its own error
            raise ConfigurationError("`system` takes only statements about users and databases.", hint="Name another.")
        nobody = Caller(protocol="bolt", is_read_only=True, is_local=False, lacks=~Need.NOTHING)
        limits = Options(PROBE_MS, read_only=True, import_directory="", caller=nobody)
        return on_empty_graph(command.text, request.parameters, limits)

    return await session.call(answer)


def _check_may_change(session: Session, request: Request) -> None:
    session.authorize(Action.ADMINISTER, request)
    if request.transaction is not None or request.as_of is not None:
        raise ConfigurationError("A database is created or dropped outside transactions, and without AS OF.")


async def _change(session: Session, command: Command, request: Request) -> StatementResult:
    _check_may_change(session, request)
    if command.fields.keys() >= {"replaces", "if_not_exists"}:
        raise ConfigurationError("OR REPLACE and IF NOT EXISTS contradict each other.")
    name = command.fields["name"]
    options = session.options_of(request)
    if "replaces" in command.fields:
        await session.ask_owner(_apply, "drop_database", name, options=options, writes=True, about=name)
    arguments = (command.kind, name, "destroys" in command.fields)
    (has_changed,) = await session.ask_owner(_apply, *arguments, options=options, writes=True, about=name)
    if command.kind == "drop_database" or "replaces" in command.fields:
        await _learn_rights(session)
    if command.kind == "drop_database":
        if not has_changed and "if_exists" not in command.fields:
            raise not_found(name)
    elif not has_changed and "if_not_exists" not in command.fields:
        raise _exists(name, "Add IF NOT EXISTS to accept that.")
    return table(command)


async def _learn_rights(session: Session) -> None:
    """Make a fleet's server enforce what it is about to confirm: the database's owner has moved its grants."""
    if session.server.route_to is not None:
        with suppress(MemoraDBError):  # it then learns of that as the other servers do
            await session.server.route.freshen(DEFAULT_OPTIONS, session.task())


def _exists(name: str, hint: str) -> ConfigurationError:
    code = "Neo.ClientError.Database.ExistingDatabaseFound"
    return ConfigurationError(f"The database `{name}` exists.", hint=hint, code=code)


@at_owner
async def _apply(session: Session, kind: str, name: str, destroys: bool = False) -> list[bool]:
    databases = cast(Databases, session.server.databases)
    if kind == "drop_database" and session.options.repeated and await asyncio.to_thread(databases.names, name):
        raise OutcomeUnknown(
            f"The answer to an earlier attempt was lost, and `{name}` exists. It may have been created again since.",
            hint="Check that it is still the database that you mean, and drop it again.",
            detail=COMMITTED,
        )
    has_changed = await (databases.drop(name, destroys) if kind == "drop_database" else databases.create(name))
    return [has_changed or session.options.repeated]  # an earlier attempt may have done it


async def _restore(session: Session, command: Command, request: Request) -> StatementResult:
    _check_may_change(session, request)
    name, dropped = command.fields["name"], command.fields["dropped"]
    options = session.options_of(request)
    (is_back,) = await session.ask_owner(_bring_back, name, dropped, options=options, writes=True, about=name)
    if not is_back:
        raise _exists(name, "Bring the dropped one back under another name, or drop this one first.")
    await _learn_rights(session)
    return table(command)


@at_owner
async def _bring_back(session: Session, name: str, dropped: str) -> list[bool]:
    # If an earlier attempt may have done it, the client reports a refusal as an unknown outcome.
    return [await cast(Databases, session.server.databases).restore(name, dropped)]


async def _destroy(databases: Databases, session: Session, command: Command, request: Request) -> StatementResult:
    _check_may_change(session, request)
    name = command.fields["name"]
    if not await databases.destroy(name) and "if_exists" not in command.fields:
        raise not_kept(name)
    return table(command)


async def _show_dropped(grace: Grace, session: Session, command: Command, request: Request) -> StatementResult:
    session.authorize(Action.ADMINISTER, request)
    found = await session.call(grace.find)
    rows = [(name, from_python(dropped), from_python(expires), id) for name, dropped, expires, id in found]
    return table(command, Dropped._fields, rows)


async def _show(
    system: Endpoint, databases: Databases, session: Session, command: Command, request: Request
) -> StatementResult:
    identity, wanted = session.identity, command.fields.get("name")
    if session.caller.is_model:  # its token may be that of a service with many customers
        wanted = session.database_name
    names = await session.call(partial(databases.names, wanted))
    found = [(name, databases.is_open(name)) for name in names if system.authority.may_access(identity, name)]
    return databases_table(command, found, (identity and identity.home) or "", ALIAS)
