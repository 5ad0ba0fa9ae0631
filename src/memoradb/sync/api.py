"""``db.sync``."""

from __future__ import annotations

import os
from collections.abc import Sequence
from datetime import datetime
from typing import TYPE_CHECKING, Any, TypeAlias

import msgspec
from msgspec import Struct

from memoradb.core.scalars.serializable import SerializableStruct
from memoradb.core.spaces import empty_restriction

if TYPE_CHECKING:
    from memoradb.backup.target import Target

Place: TypeAlias = "str | os.PathLike[str] | Target"


class Round(SerializableStruct, Struct, frozen=True):
    """What rounds have done. ``waiting`` counts files that are incomplete, or that follow a missing one."""

    sent: int = 0
    received: int = 0
    conflicts: int = 0
    waiting: int = 0

    def __add__(self, other: Round) -> Round:
        return Round(*map(sum, zip(msgspec.structs.astuple(self), msgspec.structs.astuple(other), strict=True)))


class Status(SerializableStruct, Struct, frozen=True):
    """One target of a store."""

    target: str
    name: str
    """What the other stores call this one."""
    spaces: list[str] | None
    """None stands for all spaces that no other target has."""
    receive_only: bool
    encrypted: bool
    machines: dict[str, datetime]
    """When each other machine wrote the last changes that have arrived, by its own clock."""
    error: str | None
    """Why the latest round failed, or why none may run."""


class Sync:
    """Keeps the memories of several stores equal, through a folder, an object store or a server.

    The methods raise ``ConfigurationError`` for a wrong key, group or format, and ``StorageError`` if a target fails.
    """

    def __init__(self, database: Any) -> None:
        self._database = database

    def init(
        self,
        target: Place,
        *,
        spaces: Sequence[str] | None = None,
        key_file: str | os.PathLike[str] | None = None,
        name: str | None = None,
        plain: bool = False,
    ) -> Round:
        """Begin a group in an empty target, and send the memories.

        Args:
            target: a folder or an address. The store remembers it.
            spaces: sync only these. The default space is the empty string.
            key_file: a file with the key that encrypts the target. It must stay there.
            name: what other stores call this one; by default the host name.
            plain: let an encrypted store use a target without a key.
        """
        return self._enter("init", target, spaces, key_file, name=name, plain=plain)

    def join(
        self,
        target: Place,
        *,
        spaces: Sequence[str] | None = None,
        key_file: str | os.PathLike[str] | None = None,
        name: str | None = None,
        plain: bool = False,
        receive_only: bool = False,
    ) -> Round:
        """Join a group, and merge its memories with those here. The arguments are those of ``init``.

        The spaces are the group's; if given, they must be the same. With ``receive_only``, nothing is written to the
        target. Joining a group again changes the target's place, ``key_file``, ``plain`` and ``receive_only``.
        """
        return self._enter("join", target, spaces, key_file, name=name, plain=plain, receive_only=receive_only)

    def run(self, *, allow_deleting: bool = False) -> Round:
        """Run a round with each target. If most memories would go, they wait hidden in the review, unless allowed."""
        return Round(**self._call("run", {"allow_deleting": allow_deleting})[0])

    def repair(self) -> Round:
        """Run a round that reads every file, replaces the damaged ones, and fills an emptied target again."""
        return Round(**self._call("repair")[0])

    def rekey(self, target: Place, key_file: str | os.PathLike[str]) -> Round:
        """Replace all files of a target by ones with a new key, or a first one. The others then ``join`` again."""
        return Round(**self._call("rekey", self._address(target), os.path.abspath(os.path.expanduser(key_file)))[0])

    def status(self) -> list[Status]:
        """Describe the targets, without touching them."""
        return msgspec.convert(self._call("status"), list[Status])

    def leave(self, target: Place) -> None:
        """Stop syncing with a target. The memories stay, here and there."""
        self._call("leave", self._address(target))

    def _enter(self, verb: str, target: Place, spaces: Sequence[str] | None, key_file: Any, **options: Any) -> Round:
        options["spaces"] = [spaces] if isinstance(spaces, str) else None if spaces is None else list(spaces)
        if options["spaces"] == []:
            raise empty_restriction()
        options["key_file"] = None if key_file is None else os.path.abspath(os.path.expanduser(key_file))
        return Round(**self._call(verb, self._address(target), options)[0])

    def _address(self, target: Place) -> str:
        """Resolve a target here, since the holder of the store has another working directory."""
        from .targets import address_of

        if isinstance(target, (str, os.PathLike)):
            return address_of(target)
        self._database.backend.local().sync().syncer.given[target.location] = target
        return target.location

    def _call(self, name: str, *arguments: object) -> list[dict[str, Any]]:
        parameters = {f"p{number}": argument for number, argument in enumerate(arguments)}
        statement = f"CALL sync.{name}({', '.join(f'${key}' for key in parameters)})"
        return self._database.execute(statement, parameters).to_dicts()
