"""The ``sync.*`` procedures. A statement carries neither keys nor segments, since statements are logged."""

from __future__ import annotations

import os
from collections.abc import Iterator
from functools import partial
from typing import Any, Final

import msgspec

from memoradb.core.caller import Action
from memoradb.core.errors import ArgumentError
from memoradb.memql.exec.runtime.context import Context
from memoradb.memql.past import CatchUp
from memoradb.memql.procedures.registry import Procedure, Rows, make_procedure

from .api import Round
from .background import Background
from .syncer import Settings
from .targets import address_of

_ROUND: Final = [(name, "INTEGER") for name in Round.__struct_fields__]
_STATUS: Final = [
    ("target", "STRING"),
    ("name", "STRING"),
    ("spaces", "LIST?"),
    ("receive_only", "BOOLEAN"),
    ("encrypted", "BOOLEAN"),
    ("machines", "MAP"),
    ("error", "STRING?"),
]


class _InitOptions(msgspec.Struct, forbid_unknown_fields=True):
    spaces: list[str] | None = None
    key_file: str | None = None
    name: str | None = None
    plain: bool = False


class _JoinOptions(_InitOptions):
    receive_only: bool = False


class _RunOptions(msgspec.Struct, forbid_unknown_fields=True):
    allow_deleting: bool = False


def procedures(background: Background) -> Iterator[Procedure]:
    """Yield the procedures of a database."""
    syncer = background.syncer

    def address(target: str) -> str:
        return target if target in syncer.given else address_of(target)

    def enter(kind: type[_InitOptions], context: Context, target: str, given: object = None) -> Rows:
        _check_alone(context)
        options = _options(given, kind)
        key_file = None if options.key_file is None else os.path.abspath(options.key_file)
        settings = Settings(address(target), key_file, getattr(options, "receive_only", False), plain=options.plain)
        try:
            done = syncer.enter(settings, options.spaces, options.name, is_new=kind is _InitOptions)
        finally:
            if syncer.groups():  # also if the first round has failed
                background.start()
        yield msgspec.structs.asdict(done)

    def run(context: Context, given: object = None, reads_all: bool = False) -> Rows:
        _check_alone(context)
        if not syncer.groups():
            raise ArgumentError("This store syncs with nothing.", hint="Begin with `memoradb sync init` or `join`.")
        allowed = _options(given, _RunOptions).allow_deleting
        yield msgspec.structs.asdict(syncer.run(allow_deleting=allowed, reads_all=reads_all))

    def rekey(context: Context, target: str, key_file: str) -> Rows:
        _check_alone(context)
        yield msgspec.structs.asdict(syncer.rekey(address(target), os.path.abspath(key_file)))

    def status(_: Context) -> Rows:
        return map(msgspec.to_builtins, syncer.status())

    def leave(context: Context, target: str) -> Rows:
        _check_alone(context)
        syncer.leave(address(target))
        yield {"target": address(target)}

    make = partial(
        make_procedure, wants_context=True, action=Action.ADMINISTER, awaits_purge=True, catch_up=CatchUp.NEVER
    )
    choose = partial(make, action=Action.CALL)
    inputs = target, options = ("target", "STRING"), ("options", "MAP?")
    text = "Begin a sync group in an empty target. Options: `spaces`, `key_file`, `name`, `plain`."
    yield choose("sync.init", inputs, _ROUND, partial(enter, _InitOptions), description=text, optional=1)
    text = "Join a sync group. Options: those of `sync.init`, and `receive_only`."
    yield choose("sync.join", inputs, _ROUND, partial(enter, _JoinOptions), description=text, optional=1)
    yield choose("sync.leave", [target], [target], leave, description="Stop syncing with a target. The memories stay.")
    text = "Replace all files of a target by ones with a new key, or a first one."
    yield choose("sync.rekey", [target, ("key_file", "STRING")], _ROUND, rekey, description=text)
    text = "Run a round with each target. Option: `allow_deleting`."
    yield make("sync.run", [options], _ROUND, run, description=text, optional=1)
    text = "Read every file of each target, replace the damaged ones, and fill an emptied target again."
    yield make("sync.repair", [], _ROUND, partial(run, reads_all=True), description=text)
    yield make("sync.status", [], _STATUS, status, description="List the targets, and the machines heard there.")


def _check_alone(context: Context) -> None:
    if context.overlay is not None:  # a round has transactions of its own, which would wait for the caller's
        raise ArgumentError("A statement that syncs cannot write or be part of a transaction.")


def _options(given: object, kind: type[msgspec.Struct]) -> Any:
    try:
        return msgspec.convert(given or {}, kind)
    except msgspec.ValidationError as error:
        raise ArgumentError(f"{error}.", hint=f"The options are {', '.join(kind.__struct_fields__)}.") from None
