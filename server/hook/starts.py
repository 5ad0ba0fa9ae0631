"""Record each time that capture is turned on again or moved, since a transcript still has the turns from before."""

from __future__ import annotations

import os
from collections.abc import Iterator
from contextlib import suppress
from datetime import UTC, datetime

import msgspec

from memoradb.core.errors import ConfigurationError, StorageError
from memoradb.core.host.hook_folder import HOME, STARTS, HookFolder
from memoradb.exchange.transcripts import Turn
from memoradb.memory.activity.waiting_prompts import file_name


class Start(msgspec.Struct):
    """A moment before which nothing said was meant for the store."""

    at: datetime
    sizes: dict[str, int]
    """By their names, the bytes that the transcripts without times had then."""

    def is_after(self, turn: Turn, transcript: str) -> bool:
        """Return whether a turn had already begun."""
        if turn.began:
            return turn.began < self.at
        return turn.offset_bytes < self.sizes.get(os.path.basename(transcript), 0)


def start_anew(folder: HookFolder, at: datetime) -> None:
    """Keep later events from capturing the turns that had begun by then."""
    starts = [*_read(folder), Start(at, dict(_sizes_without_times()))]
    if not folder.write(STARTS, msgspec.json.encode(starts).decode()):
        hint = "Without it, capture would store earlier turns. Check that you may write there, and that there is room."
        raise StorageError(f"{folder.path(STARTS)} cannot be written.", hint=hint)


def start_before(folder: HookFolder, sent: datetime) -> Start | None:
    """Return the last start before an event. One that has waited since before a start keeps its turns."""
    return max((start for start in _read(folder) if start.at <= sent), key=lambda start: start.at, default=None)


def note_home(folder: HookFolder, remote: tuple[str, ...], home: str | None) -> None:
    """Start anew from the last capture if a token file now leads to another space. ``install`` cannot see that."""
    name = file_name(folder.store, remote, None, "") + HOME
    captured, _, last_home = folder.read(name).partition(" ")
    if captured and last_home != ascii(home):
        start_anew(folder, datetime.fromisoformat(captured))
    folder.write(name, f"{datetime.now(UTC).isoformat()} {home!a}")


def _read(folder: HookFolder) -> list[Start]:
    try:
        return msgspec.json.decode(folder.read(STARTS) or "[]", type=list[Start])
    except msgspec.DecodeError:
        hint = "Delete it. A session that goes on is then captured from its first turn."
        raise ConfigurationError(f"{folder.path(STARTS)} is damaged.", hint=hint) from None


def _sizes_without_times() -> Iterator[tuple[str, int]]:
    from memoradb.exchange.history import past_sources  # a capture seldom needs it

    for source, (_, past) in past_sources().items():
        for session in () if past.has_times else past.read(source):
            with suppress(FileNotFoundError):
                yield session.path.name, session.path.stat().st_size
