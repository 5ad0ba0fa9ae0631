"""The ``backup.*`` procedures, and who may call them with what.

A statement never carries a key, since statements are logged, nor a key command, since they must not start programs.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Sequence
from functools import partial
from typing import Any, Final, NamedTuple

import msgspec

from memoradb.core.caller import Action
from memoradb.core.errors import ArgumentError
from memoradb.memory.activity.question_log import QuestionLog
from memoradb.memql.exec.runtime.context import Context
from memoradb.memql.procedures.registry import Procedure, Rows, make_procedure
from memoradb.storage.engine import Engine

from .api import Backup, fields_of
from .location import locate

_MOMENT: Final = [("position", "INTEGER"), ("transaction", "INTEGER"), ("time", "DATETIME?")]
_CREATED: Final = [("target", "STRING"), *_MOMENT, ("sent_bytes", "INTEGER"), ("total_bytes", "INTEGER")]
_VERIFIED: Final = [
    ("ok", "BOOLEAN"),
    ("problems", "LIST"),
    *_MOMENT,
    ("state_hash", "STRING"),
    ("source_hash", "STRING"),
]
_SPAN: Final = [
    ("first_position", "INTEGER"),
    ("first_time", "DATETIME?"),
    ("last_position", "INTEGER"),
    ("last_time", "DATETIME?"),
]


class Offer(NamedTuple):
    """What a server's operator lets its clients use."""

    backup: Backup
    restore_directory: str | None


class _Options(msgspec.Struct, forbid_unknown_fields=True):
    key_file: str | None = None


class _CreateOptions(_Options):
    keep: str | int | None = None
    repair: bool = False


class _RestoreOptions(_Options):
    to: Any = None
    salvage: bool = False


OPTIONS: Final = {"create": _CreateOptions, "restore": _RestoreOptions, "verify": _Options, "list": _Options}
"""The options of each procedure that has any."""


def procedures(engine: Engine, questions: QuestionLog, offers: Sequence[Offer]) -> Iterator[Procedure]:
    """Yield the procedures of a database, given the offers of its running servers."""

    def choose(context: Context, target: str | None, options: _Options) -> Offer:
        location = None if target is None else locate(target)
        offer = next((offer for offer in offers if location in (None, offer.backup.location)), None)
        if offer and options.key_file is None:
            return offer
        _check_chooses(context, "use only the target and key that `memoradb serve --backup` was given")
        if location is None:
            raise ArgumentError("Name the backup's target.")
        return Offer(Backup(location, key_file=options.key_file), None)

    def create(context: Context, target: str | None = None, given: object = None) -> Rows:
        options = _options(given, _CreateOptions)
        if options.keep is not None:
            _check_chooses(context, "not drop old backups")
        backup = choose(context, target, options).backup
        engine.purger.catch_up()
        questions.flush()
        done = backup.update(
            engine.path, keep=options.keep, committed=lambda: engine.position, gentle=True, repair=options.repair
        )
        yield {"target": backup.location, **fields_of(done)}

    def restore(context: Context, target: str | None, directory: str, given: object = None) -> Rows:
        options = _options(given, _RestoreOptions)
        backup, parent = choose(context, target, options)
        if context.refusal(Action.CHOOSE_BACKUP):
            if parent is None or not re.fullmatch(r"\w[\w.-]*", directory):
                _check_chooses(context, "restore only to a plain name in the server's --restore-directory")
            directory = os.path.join(parent or "", directory)
        to = None if options.to is None else str(options.to).partition("[")[0]  # the offset suffices without its zone
        yield fields_of(backup.restore(directory, to=to, salvage=options.salvage))

    def verify(context: Context, target: str | None = None, given: object = None) -> Rows:
        found = choose(context, target, _options(given)).backup.verify(engine.path)
        yield {"ok": found.ok, **fields_of(found)}

    def spans(context: Context, target: str | None = None, given: object = None) -> Rows:
        return map(fields_of, choose(context, target, _options(given)).backup.list())

    def forget(context: Context, target: str) -> Rows:
        _check_chooses(context, "not make erasures give up on a backup")
        (backup := Backup(target)).forget(engine.path)
        yield {"target": backup.location}

    make = partial(make_procedure, wants_context=True, optional=2, action=Action.BACK_UP)
    inputs = target, options = ("target", "STRING?"), ("options", "MAP?")
    yield make(
        "backup.create",
        inputs,
        _CREATED,
        create,
        description="Back up the database, sending only what the target lacks. Options: `keep`, `repair`, `key_file`.",
    )
    yield make(
        "backup.forget",
        [("target", "STRING")],
        [("target", "STRING")],
        forget,
        description="Stop erasures from waiting for a target that is gone for good.",
        optional=0,
    )
    yield make("backup.verify", inputs, _VERIFIED, verify, description="Check a backup against this database.")
    yield make("backup.list", inputs, _SPAN, spans, description="List the spans of the log that a backup can restore.")
    yield make(
        "backup.restore",
        [target, ("directory", "STRING"), options],
        [("directory", "STRING"), *_MOMENT, ("users", "LIST"), ("tokens", "LIST")],
        restore,
        description="Restore a backup into a new directory. Options: `to`, `salvage`, `key_file`.",
        optional=1,
    )


def _options(given: object, kind: type[_Options] = _Options) -> Any:
    try:
        return msgspec.convert(given or {}, kind)
    except msgspec.ValidationError as error:
        raise ArgumentError(f"{error}.", hint=f"The options are {', '.join(kind.__struct_fields__)}.") from None


def _check_chooses(context: Context, rule: str) -> None:
    """Raise unless the caller may go beyond the server's offer. ``rule`` says what others may do."""
    if error := context.refusal(Action.CHOOSE_BACKUP):
        error.message = f"A client of a server may {rule}."
        raise error
