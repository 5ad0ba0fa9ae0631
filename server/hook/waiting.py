"""Keep the current turn of a client without a transcript until it ends, since its end may take it off the record.

It waits in a file that only the user can read, beside the store's directory. The file never has the text of a private
prompt, and loses the others' when the turn ends or when they are erased.
"""

from __future__ import annotations

import os
from contextlib import suppress
from datetime import UTC, datetime
from pathlib import Path
from typing import Final

import msgspec

from memoradb.core.atomic_write import AtomicWrite
from memoradb.core.host.hook_folder import ENDED, OPEN, HookFolder
from memoradb.exchange.transcripts import Message, Turn
from memoradb.exchange.typed_text import own_words, prompt_words
from memoradb.memory.activity.waiting_prompts import file_name, folder_of
from memoradb.memory.text.off_record import is_bare_request

from .events import Event

KEPT_SECONDS: Final = 86_400
"""The age at which the file of a session that has stopped is removed."""


class Waiting:
    """The file of one session and store."""

    def __init__(self, event: Event, store: str) -> None:
        store, space = os.path.realpath(store), event.spaces and event.spaces.home
        self._notes = HookFolder(store)
        self._path = Path(folder_of(store), file_name(store, event.remote, space, event.session))

    def turns(self) -> list[Turn]:
        """Return the turns that have not ended, or else the last one without its messages."""
        try:
            return msgspec.json.decode(self._path.read_bytes(), type=list[Turn])
        except OSError, msgspec.DecodeError:
            return []

    def begin(self, event: Event) -> None:
        """Add a prompt. The reply may also be to earlier prompts that have had none, so they share its fate."""
        now, known = event.sent or datetime.now(UTC), self.turns()
        if any(turn.began == now for turn in known):  # both the holder and the background process may get an event
            return
        text, is_off_record = own_words(event.prompt, event.adder)
        turns = [turn for turn in known if not turn.ended]
        scope = "" if event.records is None else event.turn  # the key must be that of the plugin's record
        last = turns[-1] if turns else Turn()
        if not is_off_record and last.scope == scope and [message.text for message in last.messages] == [text]:
            return  # some clients also run other clients' hooks
        turn = Turn(f"{event.session} {event.turn or now}", folder=event.folder, began=now, scope=scope)
        turn.is_off_record = is_off_record or any(earlier.is_off_record for earlier in turns)
        turn.is_bare_request = is_bare_request(prompt_words(event.prompt, event.adder))
        if text and not turn.is_off_record:
            turn.add(Message("user", text, now))
        self._write([*turns, turn])
        self._remove_old(now)

    def end(self, turn: Turn, sent: datetime) -> None:
        """Drop the texts up to a turn's end. What remains tells whether a further reply is off the record."""
        later = [held for held in self.turns() if held.began and sent < held.began <= datetime.now(UTC)]
        emptied = msgspec.structs.replace(turn, messages=[], stored=[], is_answered=False, ended=datetime.now(UTC))
        self._write(later or [emptied])

    def drop(self) -> None:
        """Remove the file, since its turns will not be captured."""
        self._path.unlink(missing_ok=True)

    def _write(self, turns: list[Turn]) -> None:
        folder = self._path.parent
        for directory in (folder.parent, folder):
            directory.mkdir(0o700, parents=True, exist_ok=True)
        with AtomicWrite(self._path) as file:
            file.write(msgspec.json.encode(turns))

    def _remove_old(self, now: datetime) -> None:
        for path in self._path.parent.iterdir():
            is_noted = any(os.path.exists(self._notes.path(path.name + suffix)) for suffix in (OPEN, ENDED))
            with suppress(OSError):
                if not is_noted and now.timestamp() - path.stat().st_mtime > KEPT_SECONDS:
                    path.unlink()
