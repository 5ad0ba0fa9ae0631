"""Note beside the store how a capture has ended, whether the holder or a background process ran it."""

from __future__ import annotations

import time
from datetime import datetime
from typing import Final

from memoradb.core.caller import is_refusal
from memoradb.core.errors import (
    AuthenticationError,
    ConfigurationError,
    ConnectionLost,
    DatabaseLocked,
    MemoraDBError,
    OutcomeUnknown,
    StorageError,
)
from memoradb.core.host.hook_folder import BEGUN, CAPTURED_AT, CLOSED, ENDED, FAILED, HookFolder
from memoradb.exchange.unknown_records import NotUnderstood

from .notes import read_note

ERROR_CHARACTERS_MAX: Final = 300

OF_THE_STORE: Final = (
    StorageError,
    DatabaseLocked,
    ConfigurationError,
    OutcomeUnknown,
    AuthenticationError,
    ConnectionLost,
    OSError,
)
"""The errors that would meet any session. Their messages quote no memory, as that of a statement may."""


def cause_of(error: Exception) -> str:
    """Return one line about an error, without a user's words."""
    if isinstance(error, NotUnderstood):
        return " ".join(str(error).split())
    if is_refusal(error):
        return "This assistant may only read."
    if not isinstance(error, OF_THE_STORE):
        return f"It ended with {type(error).__name__}."
    text = error.message if isinstance(error, MemoraDBError) else f"{error}."
    if isinstance(error, MemoraDBError) and not isinstance(error, OutcomeUnknown):  # that one's hint is for programs
        text += f" {error.hint or ''}"
    return " ".join(text.split())[:ERROR_CHARACTERS_MAX]


def note_failure(folder: HookFolder, name: str, note: str, error: Exception) -> bool:
    """Keep a session's note for another try, and return whether it could be written."""
    folder.log(f"capture failed: {cause_of(error)}")
    return folder.write(name + FAILED, f"{cause_of(error)}\n{note}")


def note_success(folder: HookFolder, name: str, sent: datetime) -> None:
    """Remove the notes of a session that is captured up to the event that was ``sent`` then."""
    for own in (name + BEGUN, name + FAILED, name + ENDED):
        if (found := read_note(folder, own)) and found[1] <= sent:  # a later turn's process may have replaced it
            folder.remove(own)
    folder.remove(CLOSED)
    folder.write(CAPTURED_AT, str(int(time.time())))
