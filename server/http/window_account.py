"""Tell the window who has signed in, which databases it may open, and where the browser keeps that user's queries."""

from __future__ import annotations

import json
from functools import partial
from hashlib import blake2b
from pathlib import Path
from typing import Any, Final

from memoradb.core.caller import Action

from ..access.tokens import UNNAMED
from ..session import Session
from ..tenants.databases import SYSTEM, not_found
from .base import prefix_of
from .window import ANONYMOUS, WindowHandler, place_of

OLD_KEY_FILE: Final = ".window-key"
"""Held the token of the owner's link up to version 0.9.0. It opens nothing."""


class AccountHandler(WindowHandler):
    """GET ``api/account`` and ``api/databases``. Neither opens a database or needs access to one."""

    needs_access = needs_engine = False

    @property
    def opens_database(self) -> bool:
        return False

    async def get(self, subject: str) -> None:
        await self.send_json(await (_account if subject == "account" else _databases)(self.session))


async def _databases(session: Session) -> list[str]:
    server = session.server
    names = [] if server.databases is None else await session.call(server.databases.names)
    return [name for name in names if name != SYSTEM and server.authority.may_access(session.identity, name)]


async def _account(session: Session) -> dict[str, Any]:
    """Return the ``Account`` of ``ui/src/lib/account.ts``."""
    server, identity, name = session.server, session.identity, session.database_name
    databases = server.databases
    is_named = identity is not None and (identity.user is not None or identity.name != UNNAMED)
    account: dict[str, Any] = {
        "user": identity and (identity.name if is_named else "Owner"),
        "has_databases": databases is not None,
        "administers": session.may(Action.ADMINISTER),
    }
    if databases is None:
        uuid = session.uuid if session.directory else ""  # a store in memory has another one at each start
    elif name == SYSTEM:
        return account
    elif refusal := server.authority.rights(identity, name).refusal:  # first, or it would tell which names exist
        return account | {"problem": refusal}
    elif await session.call(partial(databases.names, name)):
        uuid = await session.call(partial(databases.store.uuid_of, name))
    else:
        return account | {"problem": not_found(name).message}
    # A user's token stands for that user. A token without a user stands for itself, even if a user has its name.
    person = ("user" if identity.user else "token", identity.name) if identity and is_named else ()
    key = blake2b(json.dumps([uuid, *person]).encode(), digest_size=12).hexdigest()
    return account | {"database": name, "key": key, "old_keys": _old_keys(session, is_named)}


def _old_keys(session: Session, is_named: bool) -> list[str]:
    """Return the paths under which version 0.9.0 kept this user's queries. They derived from the credential."""
    identity, secret, server = session.identity, session.secret, session.server
    seeds = {secret if isinstance(secret, str) else identity and identity.user and identity.user.password}
    if not is_named:
        seeds.add(ANONYMOUS)
    if session.caller.has_owner_token and server.token_directory:
        seeds.add(_old_link_token(server.token_directory))
    prefixes = [""] if server.databases is None else [prefix_of(session.database_name)]
    if server.databases is not None and identity and identity.home == session.database_name:
        prefixes.append("")
    return sorted(f"{prefix}/window/{place_of(seed, '')}/" for seed in seeds if seed for prefix in prefixes)


def _old_link_token(directory: str) -> str:
    try:
        return Path(directory, OLD_KEY_FILE).read_text("ascii", "ignore").lstrip().partition("\n")[0]
    except OSError:
        return ""
