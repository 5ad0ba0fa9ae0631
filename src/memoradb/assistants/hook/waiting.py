"""Keep the current turn of a client without a transcript until it ends, since its end may take it off the record.

It waits in a file that only the user can read, beside the store's directory. The file never has the text of a private
prompt, and loses the others' when the turn ends or when they are erased.
"""

from __future__ import annotations

import os
import tempfile
from contextlib import suppress
from datetime import UTC, datetime
from pathlib import Path
from typing import Final

import msgspec

from memoradb.exchange.transcripts import Message, Turn
from memoradb.exchange.typed_text import own_words, prompt_words
from memoradb.memory.activity.waiting_prompts import file_name, folder_of
from memoradb.memory.text.off_record import is_bare_request
from memoradb.server.hook.events import Event

KEPT_SECONDS: Final = 86_400
"""The age at which the file of a session that has stopped is removed."""


class Waiting:
    """The file of one session and store."""

    def __init__(self, event: Event, store: str) -> None:
        store, space = os.path.realpath(store), event.spaces and event.spaces.home
        self._path = Path(folder_of(store), file_name(store, event.remote, space, event.session))

    def turns(self) -> list[Turn]:
        """Return the turns that have not ended, or else the last one without its messages."""
        try:
            return msgspec.json.decode(self._path.read_bytes(), type=list[Turn])
        except (OSError, msgspec.DecodeError):
            return []

    def begin(self, event: Event) -> None:
        """Add a prompt. The reply may also be to earlier prompts that have had none, so they share its fate."""
        now = datetime.now(UTC)
        text, is_off_record = own_words(event.prompt, event.adder)
        turns = [turn for turn in self.turns() if not turn.ended]
        if turns and not is_off_record and [message.text for message in turns[-1].messages] == [text]:
            return  # some clients also run other clients' hooks
        turn = Turn(f"{event.session} {event.turn or now}", folder=event.folder, began=now)
        turn.is_off_record = is_off_record or any(earlier.is_off_record for earlier in turns)
        turn.is_bare_request = is_bare_request(prompt_words(event.prompt, event.adder))
        if text and not turn.is_off_record:
            turn.add(Message("user", text, now))
        self._write([*turns, turn])
        self._remove_old(now)

    def end(self, turn: Turn) -> None:
        """Drop the texts. What remains tells whether a further reply is off the record."""
        self._write([msgspec.structs.replace(turn, messages=[], stored=[], is_answered=False, ended=datetime.now(UTC))])

    def _write(self, turns: list[Turn]) -> None:
        folder = self._path.parent
        for directory in (folder.parent, folder):
            directory.mkdir(0o700, parents=True, exist_ok=True)
        descriptor, temporary = tempfile.mkstemp(dir=folder)
        with open(descriptor, "wb") as file:
            file.write(msgspec.json.encode(turns))
        os.replace(temporary, self._path)

    def _remove_old(self, now: datetime) -> None:
        for path in self._path.parent.iterdir():
            with suppress(OSError):
                if now.timestamp() - path.stat().st_mtime > KEPT_SECONDS:
                    path.unlink()
