"""Record each time that capture is turned on again or moved, since a transcript still has the turns from before.

``install`` records the changes that it makes. That a token file leads to another space shows only in a capture.
"""

from __future__ import annotations

import os
from contextlib import suppress
from datetime import UTC, datetime

import msgspec

from memoradb.core.errors import ConfigurationError, StorageError
from memoradb.core.host.hook_folder import STARTS, TOKEN, HookFolder
from memoradb.exchange.transcripts import Turn
from memoradb.memory.activity.waiting_prompts import file_name

from .events import Event


class Start(msgspec.Struct):
    """A moment before which nothing said was meant for a store or space."""

    at: datetime
    sizes: dict[str, int]
    """By their names, the bytes that the transcripts without times had then."""

    def is_after(self, turn: Turn, transcript: str) -> bool:
        """Return whether a turn had already begun."""
        if turn.began:
            return turn.began < self.at
        return turn.offset_bytes < self.sizes.get(os.path.basename(transcript), 0)


class _Token(msgspec.Struct):
    """What is known of the last token in a file that the server has accepted."""

    modified_ns: int
    home: str | None
    last_event: Start
    """The last event while the file had this token, even if the server was away or refused it by then."""
    moved: Start | None
    """The last event with a token for another space."""


def start_anew(folder: HookFolder) -> None:
    """Keep later events from capturing the turns that have begun by now."""
    starts = _read(folder, STARTS, list[Start]) or []
    if not folder.write(STARTS, msgspec.json.encode([*starts, _now()]).decode()):
        hint = "Without it, capture would store earlier turns. Check that you may write there, and that there is room."
        raise StorageError(f"{folder.path(STARTS)} cannot be written.", hint=hint)


def start_before(folder: HookFolder, sent: datetime) -> Start | None:
    """Return the last ``start_anew`` before an event. One that has waited since before a start keeps its turns."""
    return next((start for start in reversed(_read(folder, STARTS, list[Start]) or []) if start.at <= sent), None)


def note_event(folder: HookFolder, event: Event) -> None:
    """Record that all turns so far are meant for the token's space, unless its file has changed."""
    name = _token_name(folder, event)
    with suppress(FileNotFoundError):
        if (token := _read(folder, name, _Token)) and token.modified_ns == os.stat(event.token_file).st_mtime_ns:
            token.last_event = _now()
            folder.write(name, msgspec.json.encode(token).decode())


def start_of_home(folder: HookFolder, event: Event, home: str | None) -> Start | None:
    """Record the space that a token file leads to, and return since when it does. That holds for waiting events too."""
    name, modified_ns = _token_name(folder, event), os.stat(event.token_file).st_mtime_ns
    token = _read(folder, name, _Token)
    moved = token and (token.moved if token.home == home else token.last_event)
    if not token or (token.modified_ns, token.home) != (modified_ns, home):
        folder.write(name, msgspec.json.encode(_Token(modified_ns, home, _now(), moved)).decode())
    return moved


def _token_name(folder: HookFolder, event: Event) -> str:
    return file_name(folder.store, event.remote, None, "") + TOKEN


def _read[T](folder: HookFolder, name: str, kind: type[T]) -> T | None:
    try:
        return msgspec.json.decode(text, type=kind) if (text := folder.read(name)) else None
    except msgspec.DecodeError:
        hint = "Delete it. A session that goes on is then captured from its first turn."
        raise ConfigurationError(f"{folder.path(name)} is damaged.", hint=hint) from None


def _now() -> Start:
    from memoradb.exchange.history import past_sources  # a holder never needs it

    start = Start(datetime.now(UTC), {})
    for source, (_, past) in past_sources().items():
        for session in () if past.has_times else past.read(source):
            with suppress(FileNotFoundError):
                start.sizes[session.path.name] = session.path.stat().st_size
    return start
