"""The line that tells the user of a turn that is left out. Without it, they know that a request was not understood."""

from __future__ import annotations

import os
from contextlib import suppress
from typing import Final

from memoradb.exchange.transcripts import read_turns
from memoradb.memory.text.off_record import Extent, is_bare_request, is_off_record

from .events import Event

TAIL_BYTES: Final = 1 << 17
"""How much of a transcript's end is searched for a call, since the client waits for the answer."""
_LINES: Final = {
    "turn": "MemoraDB: this turn is off the record, and is left out of the memory.",
    "previous": "MemoraDB: this turn and the previous one are off the record, and are left out of the memory.",
    "session": "MemoraDB: this session is off the record, and is left out of the memory.",
    None: "",
}


def left_out_line(event: Event) -> str:
    """Return the line for a prompt that asks for privacy, or for the end of a turn in which the assistant did."""
    if not event.shows_lines or event.is_quiet or event.agent:
        return ""
    if event.is_prompt and is_off_record(event.prompt, True):
        return _LINES["previous" if is_bare_request(event.prompt) else "turn"]
    if event.name in ("Stop", "AfterAgent") and event.has_said:
        return _LINES["turn" if is_off_record(event.response, False) else _kept_out_by_call(event.transcript)]
    return ""


def _kept_out_by_call(transcript: str) -> Extent | None:
    path = os.path.expanduser(transcript)
    if not os.path.isfile(path):
        return None
    with suppress(OSError), open(path, "rb") as file:
        start = file.seek(max(0, os.path.getsize(path) - TAIL_BYTES))
        if b"forget_memory" in file.read(TAIL_BYTES):
            return next((turn.kept_out for turn in read_turns(path, start_bytes=start)[-1:]), None)
    return None
