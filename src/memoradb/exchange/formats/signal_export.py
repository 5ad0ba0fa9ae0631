"""Tell what people typed from what signal-export adds to it. ``whatsapp`` splits its chats into messages."""

from __future__ import annotations

import re
from typing import Final

from .chats import NOTICES
from .conversations import NOT_TEXT
from .documents import Reading

NO_SENDER: Final = "No-Sender"

_START: Final = re.compile(r"[\s\ufeff]*\[\d{4}-\d\d-\d\d,? \d\d:\d\d(?::\d\d)?\] [^:\r\n]+:\s")
_QUOTE: Final = re.compile(r"\A\n+(?:>.*\n?)+")
"""The message that a reply answers. A quotation that the speaker typed starts beside the name, or further down."""
_MEDIA: Final = re.compile(
    r"!?\[(?:[^][\n]|\[[^][\n]*\])*+\]\((?:\./media|\.\./exported_stickers)[/\\]\S{1,800}\)"
    r"|\((?:media|attachment) not exported\)|^\(\( .{0,20} \)\)",
    re.MULTILINE,
)
_REACTIONS: Final = re.compile(r"^\(- .* -\) *$", re.MULTILINE)
_NOTICE: Final = re.compile(
    r"\(This message was deleted\)|(?:Incoming|Outgoing|Missed) (?:(?:voice|video|group|adhoc) )?call(?: \([\w, ]+\))?"
)


def is_chat(head: str) -> bool:
    """Return whether a text starts with a time and a speaker as signal-export writes them."""
    return bool(_START.match(head))


def text_of(written: str, reading: Reading) -> str:
    """Return what a speaker typed, given all that follows the colon after the name."""
    text, media = _MEDIA.subn("", _QUOTE.sub("", written))
    text = _REACTIONS.sub("", text).strip()
    reading.report.skipped.add(NOT_TEXT, count=media)
    if _NOTICE.fullmatch(text) or not (text or media):
        reading.report.skipped.add(NOTICES)
        return ""
    return text
