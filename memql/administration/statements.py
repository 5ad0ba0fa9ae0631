"""Run the statements about users, roles and tokens.

A SHOW is answered from the catalogue. Any other is ``lowered`` to a call of ``changes.CALL``, which holds no secret.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Sequence
from contextlib import closing
from datetime import UTC, datetime
from typing import Any, Final

import msgspec

from memoradb.core.caller import Action, Caller, refusal
from memoradb.core.errors import ArgumentError, ConfigurationError, DatabaseNotFound, OutcomeUnknown
from memoradb.core.spaces import restriction
from memoradb.core.temporal.datetimes import from_python
from memoradb.core.values import Value
from memoradb.storage.engine import Engine
from memoradb.storage.view import Counters

from ..options import Options
from ..result import StatementResult, Summary
from ..session import QueryEngine
from ..syntax.administration import Command, parse_administration
from ..syntax.ast import Show
from .catalogue import BUILT_IN, PUBLIC, Catalogue, Token, User
from .changes import CALL, exists
from .secrets import expiry, new_token, password_hash, token_hash

ONLY_NAME: Final = "memoradb"
"""What statements call the database of a process that has only one."""
ALIAS: Final = "neo4j"
"""Another name of the default database. Programs that were written for Neo4j ask for it."""

ON_DATABASES: Final = frozenset(
    ("use", "create_database", "drop_database", "show_databases", "restore_database", "drop_dropped", "show_dropped")
)

_SEVERAL: Final = "`memoradb serve --databases` serves several. A cluster has only one."
_OF_TOKENS: Final = ("create_token", "drop_token", "show_tokens")


def table(command: Command, columns: Sequence[str] = (), rows: Iterable[Sequence[Value]] = ()) -> StatementResult:
    """Build the result of a command."""
    listed, kind = list(rows), "r" if command.kind.startswith("show") else "s"
    values = [[row[place] for row in listed] for place in range(len(columns))]
    return StatementResult(tuple(columns), values, len(listed), Summary(command.text, kind, Counters()))


def databases_table(command: Command, found: Iterable[tuple[str, bool]], home: str, default: str) -> StatementResult:
    """Answer SHOW DATABASES. ``found`` has the names, each with whether it is open."""
    only = {"HOME": home or default, "DEFAULT": default}.get(command.fields.get("only", ""))
    rows: list[list[Value]] = []
    same: dict[str, Value] = {"role": "primary", "currentStatus": "online", "requestedStatus": "online"}
    same |= {"statusMessage": "", "access": "read-write", "writer": True, "address": None, "constituents": []}
    for name, is_open in found:
        kind, aliases = "system" if name == "system" else "standard", [ALIAS] * (name == default != ALIAS)
        if only in (None, name):
            rows.append([name, kind, is_open, name == (home or default), name == default, [*aliases], *same.values()])
    return table(command, ("name", "type", "open", "home", "default", "aliases", *same), rows)


def inside_use(command: Command, text: str, parameters: Any) -> Command | str:
    """Return what a USE runs in a process with one database, where ``system`` leads to that database's catalogue."""
    name, rest = command.fields["name"], command.fields["rest"]
    inner = parse_administration(rest, parameters)
    if name not in (ONLY_NAME, ALIAS, "system"):
        raise DatabaseNotFound(f"There is one database here, `{ONLY_NAME}`.", hint=_SEVERAL)
    if not rest or (inner.kind == "use" if inner else name == "system"):
        raise ConfigurationError("USE needs one statement after it; for `system`, one about users or databases.")
    return inner or blanked(text, rest)


def blanked(text: str, rest: str) -> str:
    """Return the ``rest`` of a statement, after blanks that keep the positions in errors right."""
    return re.sub(".", " ", text.rstrip()[: -len(rest)]) + rest


def on_one_database(command: Command) -> StatementResult | None:
    """Answer a command about databases or servers in a process with one database. Return None for other commands."""
    if command.kind in ("show_servers", "alter_server"):
        hint = "Servers share databases with `memoradb serve --store --listen`. For a cluster, see `memoradb cluster`."
        raise ConfigurationError("This is not one of several servers that share a store.", hint=hint)
    names = {ONLY_NAME: ONLY_NAME, ALIAS: ONLY_NAME, "system": "system"}
    name = command.fields.get("name")
    if command.kind == "show_databases":
        found = [(one, True) for one in (ONLY_NAME, "system") if name is None or names.get(name) == one]
        return databases_table(command, found, "", ONLY_NAME)
    if command.fields.keys() == {"name", "if_not_exists"} and command.kind == "create_database" and name in names:
        return table(command)
    if command.kind in ON_DATABASES:
        raise ConfigurationError("There is one database here.", hint=_SEVERAL)
    return None


def with_tail(command: Command, shown: StatementResult, parameters: Any, options: Options) -> StatementResult:
    """Apply the YIELD, WHERE and RETURN of a SHOW. They run on an empty graph, so they need no right to any."""
    if not command.tail:
        return shown
    from ..syntax.parser import parse
    from ..syntax.print_expressions import print_name

    returns = parse(f"SHOW INDEXES {command.tail}").body
    assert isinstance(returns, Show)
    names = [print_name(item.alias.name if item.alias else item.field) for item in returns.yields or ()]
    columns = [print_name(column) for column in shown.columns]
    text = "UNWIND $` rows` AS row WITH " + ", ".join(f"row[{i}] AS {name}" for i, name in enumerate(columns))
    text += " WITH" + (command.tail[len("YIELD") :] if returns.yields is not None else f" * {command.tail}")
    text += "" if returns.returns else f"\nRETURN {', '.join(names or columns)}"
    given = {**(parameters or {}), " rows": [list(row) for row in zip(*shown.values, strict=True)]}
    result = on_empty_graph(text, given, Options(options.timeout_ms, cancellation=options.cancellation, read_only=True))
    result.summary = shown.summary
    return result


def on_empty_graph(text: str, parameters: Any, options: Options) -> StatementResult:
    """Run a statement that belongs to no database."""
    with closing(Engine.open(None, background=False)) as empty:
        return QueryEngine(empty).execute(text, parameters, options=options)


def run_embedded(
    engine: QueryEngine, text: str, parameters: Any, options: Options, transaction: Any
) -> StatementResult:
    """Run a statement that ``is_administration`` for the program that has the database open."""
    command = parse_administration(text, parameters)
    assert command is not None
    if command.kind == "use" and isinstance(command := inside_use(command, text, parameters), str):
        return engine.execute(command, parameters, transaction=transaction, options=options)
    if command.is_explained:
        return table(command)
    if (result := on_one_database(command)) is None:
        is_plain = transaction is None and options.as_of is None and engine.running.context is None
        admit(command, options.caller, options.read_only, is_plain)
        if not command.kind.startswith("show"):
            given, answer = lowered(command, options.caller, engine.clock.now_ns())
            return answer(engine.execute(CALL, given, options=options))
        result = show(command, Catalogue(engine.storage.snapshot().notes), options.caller)
    return with_tail(command, result, parameters, options)


def admit(command: Command, caller: Caller, is_read_only: bool, is_plain: bool, has_password: bool = False) -> None:
    """Raise unless the caller may run a command.

    Users who signed in with their password manage it and their own tokens. With a token they cannot, because they could
    make one without its limits. A statement ``is_plain`` outside a transaction and without AS OF.
    """
    kind = command.kind
    is_own = kind == "change_password" or (kind in _OF_TOKENS and command.fields.get("user") in (None, caller.user))
    if kind != "show_current_user" and not (is_own and has_password and not caller.is_model and not is_read_only):
        if error := refusal(caller, Action.ADMINISTER, is_read_only and not kind.startswith("show")):
            if is_own and caller.user and not has_password:
                error.hint = "Sign in with your password to manage your own password and tokens."
            raise error
    if kind == "change_password" and not has_password:
        raise ArgumentError("Sign in with your password to change it.", hint="An administrator uses ALTER USER.")
    if not is_plain and kind != "show_current_user":
        raise ArgumentError("A statement about users, roles or tokens cannot be part of a transaction or have AS OF.")


def show(command: Command, catalogue: Catalogue, caller: Caller, current: User | None = None) -> StatementResult:
    """Answer a SHOW that was admitted. ``current`` is the caller's user. No answer holds a hash."""
    users, fields, roles = catalogue.users, command.fields, BUILT_IN | catalogue.roles
    rows: list[list[Any]]
    if command.kind == "show_roles":
        rows = [[role, [name for name, user in users.items() if role in (*user.roles, PUBLIC)]] for role in roles]
        return table(command, ("role", "members"), sorted(rows))
    if command.kind == "show_privileges":
        chosen = sorted(roles)
        if "user" in fields and exists(fields["user"], users, "user"):
            chosen = [*users[fields["user"]].roles, PUBLIC]
        elif "role" in fields and exists(fields["role"], roles, "role"):
            chosen = [fields["role"]]
        rows = [
            ["DENIED" if grant.is_denied else "GRANTED", grant.privilege, grant.database, grant.space, role]
            for role in chosen
            for grant in roles[role]
        ]
        return table(command, ("access", "action", "graph", "space", "role"), rows)
    if command.kind == "show_quotas":
        rows = [[*key, *msgspec.structs.astuple(catalogue.quota(*key))] for key in sorted(catalogue.quotas)]
        return table(command, ("type", "name", "size", "requests", "statements"), rows)
    if command.kind == "show_tokens":
        sees_all = refusal(caller, Action.ADMINISTER) is None
        rows = [
            [t.name, t.user, t.spaces if t.spaces is None else [*t.spaces], [*t.read_spaces], t.read_only]
            + [time and from_python(time) for time in (datetime.fromisoformat(t.created), t.expires)]
            for _, t in sorted(catalogue.tokens.items())
            if sees_all or t.user == caller.user
        ]
        return table(command, ("token", "user", "spaces", "readSpaces", "readOnly", "created", "expires"), rows)
    if command.kind == "show_current_user":
        users = {caller.user: current} if caller.user and current else {}
    rows = [[name, [*u.roles, PUBLIC], u.must_change, u.is_suspended, u.home] for name, u in sorted(users.items())]
    return table(command, ("user", "roles", "passwordChangeRequired", "suspended", "home"), rows)


def lowered(
    command: Command, caller: Caller, now_ns: int
) -> tuple[dict[str, Value], Callable[[StatementResult], StatementResult]]:
    """Return the parameters of ``changes.CALL``, and a function that makes the command's result from the call's.

    Hashing a password takes long. The caller has checked the old password of ``change_password``.
    """
    kind, fields, secret = command.kind, dict(command.fields), new_token()
    if fields.keys() & {"spaces", "read_spaces"}:
        restriction(fields.get("spaces", ()), fields.get("read_spaces", ()))
    if kind == "change_password":
        if fields.pop("old_password") == fields["password"]:
            raise ArgumentError("The new password is the same as the old one.")
        kind, fields = "alter_user", fields | {"name": caller.user, "change": "NOT REQUIRED"}
    if "password" in fields:
        fields["password"] = password_hash(fields["password"])
    if kind in _OF_TOKENS and fields.setdefault("user", caller.user) is None:
        raise ArgumentError("A token belongs to a user.", hint="Add FOR and the user's name after the token's name.")
    if kind == "create_token":
        now, read = datetime.fromtimestamp(now_ns // 10**9, UTC), tuple(fields.get("read_spaces", ()))
        spaces = tuple(fields.get("spaces", ())) if fields.keys() & {"spaces", "read_spaces"} else None
        expires = expiry(str(fields.pop("expires")), now) if "expires" in fields else None
        hashed, read_only, user = token_hash(secret), "read_only" in fields, fields["user"]
        token = Token(fields["name"], hashed, read_only, now.isoformat(), spaces, read, None, expires, user=user)
        fields |= {"token": token, "receipt": hashed[:8]}

    def answer(called: StatementResult) -> StatementResult:
        if called.values[0][0] != fields.get("receipt", ""):  # the stored answer of an earlier attempt
            raise OutcomeUnknown("The token was made, but its secret was lost.", hint="Drop it, and create it again.")
        result = table(command, ["token"], [[secret]]) if kind == "create_token" else table(command)
        result.summary.position, result.summary.transaction = called.summary.position, called.summary.transaction
        return result

    return {"kind": kind, "fields": msgspec.json.encode(fields).decode()}, answer
