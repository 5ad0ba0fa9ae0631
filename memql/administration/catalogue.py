"""The catalogue of users, roles, tokens and quotas, and the rights that follow from it.

Each entry is JSON in one of the graph's notes. So the log replicates it and backups hold it, but queries, history, the
change feed and exports do not see it.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from datetime import datetime
from typing import Annotated, Any, Final

import msgspec
from msgspec import Struct, structs

from memoradb.core.caller import Caller, Need
from memoradb.core.spaces import ALL, DEFAULT_SPACE, NONE, Spaces, SpaceSet, narrowed
from memoradb.core.values import Value

from .quotas import EACH, NO_QUOTA, Quota

PREFIX: Final = "access."
"""The start of the names of the catalogue's notes."""

QUOTA_PREFIX: Final = "quota."
"""The same for quotas. Version 0.2.0 fails on an unknown entry under ``PREFIX``, and may be part of the same fleet."""

ONLY_DATABASE: Final = ""
"""The name of a server's only database. It holds the catalogue, so a grant means it whatever name the grant gives."""

ADMIN, ARCHITECT, PUBLIC = "admin", "architect", "PUBLIC"


def is_dropped(database: str) -> bool:
    """Return whether a grant or a token names the id of a dropped database, which is its name, a tilde and more."""
    return "~" in database


class Token(Struct, frozen=True, forbid_unknown_fields=True, omit_defaults=True):
    """A token's identity and limits, without its secret. ``created`` is in ISO 8601, and None means no limit."""

    name: str
    sha256: str
    read_only: bool = False
    created: str = ""
    spaces: tuple[str, ...] | None = None
    """The spaces that it may write, of which the first is its home."""
    read_spaces: tuple[str, ...] = ()
    databases: tuple[str, ...] | None = None
    expires: Annotated[datetime, msgspec.Meta(tz=True)] | None = None
    metrics_only: bool = False
    user: str | None = None
    """The user whose rights it narrows. A token without one narrows an administrator's."""


class User(Struct, frozen=True, forbid_unknown_fields=True, omit_defaults=True):
    """A user. ``password`` is a hash, or empty if only tokens sign the user in."""

    password: str = ""
    must_change: bool = False
    is_suspended: bool = False
    roles: tuple[str, ...] = ()
    home: str | None = None
    home_space: str | None = None


class Grant(Struct, frozen=True, forbid_unknown_fields=True, omit_defaults=True):
    """A privilege (``access``, ``match``, ``write`` or ``erase``) on a database or ``*``, for one space or all."""

    privilege: str
    database: str = "*"
    space: str | None = None
    is_denied: bool = False


_READER: Final = (Grant("access"), Grant("match"))
BUILT_IN: Final = {"reader": _READER} | dict.fromkeys(("editor", ARCHITECT, ADMIN), (*_READER, Grant("write")))
"""The roles that cannot be changed. An architect may also change the schema, and an administrator do anything."""


class Rights(Struct, frozen=True):
    """What an identity may do in one database."""

    is_read_only: bool = False
    lacks: Need = Need.NOTHING
    spaces: Spaces | None = None
    refusal: str | None = None
    """Why it may not use the database at all."""

    def on(self, caller: Caller) -> Caller:
        """Return a caller that is limited to these rights."""
        return structs.replace(
            caller,
            is_read_only=caller.is_read_only or self.is_read_only,
            lacks=caller.lacks | self.lacks,
            spaces=narrowed(self.spaces, caller.spaces),
        )

    def through(self, token: Token, database: str) -> Rights:
        """Return what a token leaves of these rights."""
        if token.metrics_only:
            return refused(f"The token `{token.name}` may only read the metrics.")
        if token.databases is not None and database.lower() not in map(str.lower, token.databases):
            ended = any(name.startswith(f"{database.lower()}~") for name in token.databases)
            return refused(
                f"The token `{token.name}` has no access to this database.{' It was for a dropped one.' * ended}"
            )
        spaces = narrowed(self.spaces, None if token.spaces is None else Spaces.of(token.spaces, token.read_spaces))
        lacks = self.lacks if token.spaces is token.databases is None else self.lacks | Need.ADMIN
        is_read_only = self.is_read_only or token.read_only or (spaces is not None and spaces.write == NONE)
        return Rights(is_read_only, lacks, spaces, self.refusal)


ALL_RIGHTS: Final = Rights()


def refused(reason: str) -> Rights:
    """Return no rights at all."""
    return Rights(True, Need.ADMIN | Need.ARCHITECT | Need.ERASER, Spaces(NONE, NONE), reason)


class Catalogue:
    """The entries of one state of the graph's notes. The key of a token is ``user:name``."""

    def __init__(self, notes: Mapping[str, Value]) -> None:
        self.users: dict[str, User] = {}
        self.roles: dict[str, tuple[Grant, ...]] = {PUBLIC: ()}
        self.tokens: dict[str, Token] = {}
        self.quotas: dict[tuple[str, str], Quota] = {}
        """By ``database`` or ``user``, and name."""
        for note, text in notes.items():
            if note.startswith(QUOTA_PREFIX):
                holder, name = note.removeprefix(QUOTA_PREFIX).split(".", 1)
                self.quotas[holder, name] = msgspec.json.decode(str(text), type=Quota)
            elif note.startswith(PREFIX):
                kind, name = note.removeprefix(PREFIX).split(".", 1)
                getattr(self, kind)[name] = msgspec.json.decode(str(text), type=_ENTRIES[kind])
        self.by_hash = {token.sha256: token for token in self.tokens.values()}

    def notes(self) -> dict[str, str]:
        """Return the notes that store the entries."""
        notes = {
            f"{PREFIX}{kind}.{name}": msgspec.json.encode(entry).decode()
            for kind in _ENTRIES
            for name, entry in getattr(self, kind).items()
        }
        for (holder, name), quota in self.quotas.items():
            notes[f"{QUOTA_PREFIX}{holder}.{name}"] = msgspec.json.encode(quota).decode()
        return notes

    def quota(self, holder: str, *names: str) -> Quota:
        """Return the limits that hold for the ``database`` or ``user`` with these names."""
        quota = NO_QUOTA
        for name in (*names, EACH):
            if (holder, name) in self.quotas:
                quota = quota.over(self.quotas[holder, name])
        return quota

    @property
    def has_administrator(self) -> bool:
        """Whether a user with the role ``admin`` is active."""
        return any(ADMIN in user.roles and not user.is_suspended for user in self.users.values())

    def grants(self, role: str) -> tuple[Grant, ...]:
        """Return a role's grants and denials. An unknown role has none."""
        return BUILT_IN.get(role) or self.roles.get(role, ())

    def rights(self, name: str, user: User, database: str) -> Rights:
        """Return a user's grants minus the denials. Those do not bind an administrator, who could revoke them."""
        if ADMIN in user.roles:
            return ALL_RIGHTS
        grants = [
            grant
            for role in (*user.roles, PUBLIC)
            for grant in self.grants(role)
            if database == ONLY_DATABASE or grant.database in ("*", database.lower())
        ]
        if _granted(grants, "access") != ALL:
            return refused(f"The user `{name}` has no access to this database. An administrator can GRANT a ROLE.")
        read = _granted(grants, "match")
        write = _granted(grants, "write") & read
        # It does not depend on the spaces that are listed, or a revocation would send private memories to a shared one.
        home = DEFAULT_SPACE if write.is_all_but or write == NONE else name
        home = home if user.home_space is None else user.home_space
        is_whole = read == ALL and write in (ALL, NONE) and home == DEFAULT_SPACE
        lacks = Need.ADMIN if ARCHITECT in user.roles else Need.ADMIN | Need.ARCHITECT
        lacks |= Need.NOTHING if _granted(grants, "erase") == ALL else Need.ERASER
        return Rights(write == NONE, lacks, None if is_whole else Spaces(read, write, home))


_ENTRIES: Final[dict[str, Any]] = {"users": User, "roles": tuple[Grant, ...], "tokens": Token}


def _granted(grants: Iterable[Grant], privilege: str) -> SpaceSet:
    found = {False: NONE, True: NONE}
    for grant in grants:
        if grant.privilege == privilege:
            found[grant.is_denied] |= ALL if grant.space is None else SpaceSet.of(grant.space)
    return found[False] - found[True]
