"""The store's choice of a language model, and what it has cost. Both are graph notes, which statements cannot write."""

from __future__ import annotations

import os
from contextlib import suppress
from hashlib import blake2b
from pathlib import Path
from typing import TYPE_CHECKING, Final, NamedTuple

import msgspec

from memoradb.core.concurrency.queueing import FairSemaphore
from memoradb.core.temporal.calendar import DAY_NS
from memoradb.core.temporal.datetimes import Date

from ..fields import Choice
from ..local_time import local

if TYPE_CHECKING:
    from ..call import Call
    from ..state import State

MODEL: Final = "memory.model"
USAGE: Final = "memory.model.usage"
ASKED: Final = "memory.model.asked"
"""The note with the time of the last ``distil``, in nanoseconds."""
CLIENT: Final = "distiller"
"""The principal of the worker's transactions."""
_ALLOWED: Final = ".model-command"


class Task(Choice):
    """A kind of work for the model."""

    NAMES = ("facts", "summaries", "contradictions", "cues", "rules")


class Settings(msgspec.Struct, frozen=True):
    """See the operation ``model``. It never holds a key."""

    model: str
    endpoint: str
    command: list[str]
    context: int
    requests: int
    tasks: list[str]
    since: str | None
    chosen_ns: int
    machines: list[str] = []
    """The other machines of a sync group whose sessions this store distils too."""

    @property
    def name(self) -> str:
        """The model as people see it."""
        return " ".join(self.command) or f"{self.model} at {self.endpoint}"

    @property
    def short_name(self) -> str:
        """The model as its runs name it."""
        return self.model or self.command[0]


class Usage(msgspec.Struct):
    """The requests so far."""

    day: str = ""
    today: int = 0
    requests: int = 0
    tokens_in: int = 0
    tokens_out: int = 0
    is_asking: bool = False
    """Whether the last request is still under way."""
    error: str | None = None
    """Why the last request got no answer."""

    @staticmethod
    def read(call: Call) -> Usage:
        """Return the usage, with ``today`` counting the store's present day."""
        usage = msgspec.json.decode(note(call, USAGE) or "{}", type=Usage)
        # A server counts in UTC, or a client could renew the budget by changing the store's time zone.
        days = (
            call.context.now_ns // DAY_NS if call.state.service(Imposition).model else local(call.now, call.zone).days
        )
        if usage.day != (day := str(Date(days))):
            usage.day, usage.today = day, 0
        return usage

    def write(self, call: Call) -> None:
        """Store the usage in the caller's transaction."""
        call.context.writer.put_note(USAGE, msgspec.json.encode(self).decode())


def note(call: Call, name: str) -> str | None:
    """Return the text of a committed note. A reader gets it from its snapshot, so that it agrees with the runs."""
    from memoradb.storage.store.snapshot import Snapshot  # loads NumPy, which listing the tools must not

    view = call.context.view
    notes = (view if isinstance(view, Snapshot) else call.state.engine.storage.store).notes
    return text if isinstance(text := notes.get(name), str) else None


class ImposedModel(NamedTuple):
    """A server's language model. It is not stored, so a copy of a database sends nothing anywhere."""

    settings: Settings
    turns: FairSemaphore
    """Bounds the requests of all its databases at once."""


class Imposition:
    """The model that replaces the store's own choice while a server has the database."""

    def __init__(self, _: State) -> None:
        self.model: ImposedModel | None = None


def settings_of(call: Call) -> Settings | None:
    """Return the server's model, or else the chosen one, if any."""
    if imposed := call.state.service(Imposition).model:
        return imposed.settings
    return msgspec.json.decode(text, type=Settings) if (text := note(call, MODEL)) else None


def allow_command(directory: str, command: list[str]) -> None:
    """Let the holder of this very directory run a command.

    The note alone is not enough: it travels with backups and to the members of a cluster, and opening somebody else's
    store must not run their command.
    """
    Path(directory, _ALLOWED).write_text(_permit(directory, command), "ascii")


def is_allowed(directory: str | None, command: list[str]) -> bool:
    """Return whether ``allow_command`` was called for this directory, and not for one that it is a copy of."""
    with suppress(OSError, ValueError):
        return directory is not None and Path(directory, _ALLOWED).read_text("ascii") == _permit(directory, command)
    return False


def _permit(directory: str, command: list[str]) -> str:
    return blake2b(ascii((os.stat(directory).st_ino, os.path.realpath(directory), command)).encode()).hexdigest()
