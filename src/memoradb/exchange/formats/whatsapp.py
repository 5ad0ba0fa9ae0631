"""Read the text that WhatsApp's "Export chat" writes on Android and iOS, in any language.

signal-export writes Signal's chats in the layout of iOS, as Markdown files.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator
from pathlib import PurePath
from typing import Final

from memoradb.core.errors import ArgumentError
from memoradb.documents.paragraphs import with_line_feeds
from memoradb.memory.transfer.declarations import Document

from . import signal_export
from .chats import NOTICES, Message, sessions
from .conversations import NOT_TEXT
from .documents import Reading
from .written_times import CLOCK, DATE, order_of, time_of

_STARTS: Final = [
    re.compile(layout.format(stamp))
    for layout in (r"\[{}\](?: - | |$)", "{} [-\u2013](?: |$)", "{}: ")  # iOS, Android, and iOS until 2017
    for stamp in (f"{DATE}[,\u060c]? {CLOCK}", f"{CLOCK},? {DATE}")
]
_MARK: Final = "\u200e"
"""On iOS, this left-to-right mark starts each text that WhatsApp wrote itself."""
_INVISIBLE: Final = dict.fromkeys(map(ord, "\ufeff\u200f\u202a\u202b\u202c\u2068\u2069\0\x1a")) | {
    0xA0: " ",
    0x202F: " ",
}
_SPEAKER: Final = re.compile(r'((?:[^:"“„«\n]|["“„«][^:"“”»\n]*["“”»]){1,80}):(?:\s|$)')
"""A colon in an open quotation belongs to a notice, such as of a group's new name."""
_MEDIA: Final = re.compile(
    r"\A(?:<[^<>\n]{4,60}>$|.{1,200}\.\w{2,5} (?:\([^()\n]{4,30}\)|<\w+>)$|\w+ omitted$|null\Z)"
    r"|<[^<>:\n]{1,30}: [^<>\n]+\.\w+ ?>",
    re.MULTILINE,
)
_EDITED: Final = re.compile(r" <(?:[^\W\d_]+(?: [^\W\d_]+){2,6}|[^\0-\x7f]+(?: [^\0-\x7f]+)?)\.?>\Z")
_NOTICE: Final = re.compile(
    r"(?:This message was deleted|You deleted this message|Missed (?:group )?(?:voice|video) call"
    r"|Waiting for this message|Messages and calls are end-to-end encrypted.*|live location shared"
    r"|Diese Nachricht wurde gelöscht|Du hast diese Nachricht gelöscht"
    r"|Se eliminó este mensaje|Eliminaste este mensaje|Ce message a été supprimé|Vous avez supprimé ce message"
    r"|Mensagem apagada|Questo messaggio è stato eliminato|Dit bericht is verwijderd|Pesan ini (?:telah )?dihapus)\.?"
)
_NOTICE_WORDS: Final = re.compile(
    r"WhatsApp|end-to-end|\b(?:this|the) (?:group|message|contact|community)|disappearing messages|message timer"
    r"|security code|Tap to|view once|\A(?:You|Du hast) .*(?:admin|pinned|blockiert)"
    r"|\AYou (?:added|removed|left|created|joined|were)"
    r"|\A(?:\w+ ){0,2}(?:voice|video) call|(?:Sprach|Video)anruf"
    r"|llamada|appel (?:vocal|vidéo)|chiamata|(?:chamada|ligação) de"
    r"|(?:omitted|weggelassen|omitid[oa]|omise?|absente?|omess[oa]|ocultad[oa]|weggelaten)\Z",
    re.IGNORECASE,
)
_TITLE_LINES_MAX: Final = 3


def _lines(text: str) -> list[str]:
    return re.split(r"\r*\n|\r", text.translate(_INVISIBLE).strip())


def _layout(head: str) -> re.Pattern[str] | None:
    lines = [line.replace(_MARK, "") for line in _lines(head[: 1 << 16])]
    for start in _STARTS:
        bodies = [line[found.end() :] for line in lines if (found := start.match(line))]
        names = [found[1] for body in bodies if (found := _SPEAKER.match(body))]
        is_log = {"INFO", "DEBUG", "WARNING", "ERROR"}.intersection(names)
        if any(map(start.match, lines[:_TITLE_LINES_MAX])) and 4 * len(names) >= len(bodies) and not is_log:
            return start
    return None


def is_export(head: str) -> bool:
    """Return whether a text starts like an exported chat."""
    return _layout(head) is not None


def is_of_signal(head: str) -> bool:
    """Return whether a Markdown file is a chat, and no diary: each of its times in brackets has a speaker."""
    has_line_breaks = signal_export.is_chat(head) and re.search(r"  \r?\n", head)  # its messages end in two spaces
    lines = _lines(head[:4096])
    bodies = [line[found.end() :] for line in lines if (found := _STARTS[0].match(line))]
    named = [body for body in bodies if _SPEAKER.match(body)]
    return len(named) >= max(1 if has_line_breaks else 2, 0.9 * len(bodies)) and is_export(head)


def chat(text: str, reading: Reading, is_signal: bool = False) -> Iterator[Document]:
    """Yield the messages. Raise ``ArgumentError`` before the first if their dates are ambiguous."""
    start, entries = _layout(text), list[tuple[re.Match[str], list[str]]]()
    assert start
    for line in _lines(text):
        if found := start.match(line, len(line) - len(line.lstrip(_MARK))) or start.match(line.replace(_MARK, "")):
            entries.append((found, [found.string[found.end() :].rstrip()]))
        elif entries:
            entries[-1][1].append(line.rstrip())
            if line[:1] in "[0123456789" and any(other.match(line) for other in _STARTS):
                reading.report.warnings.add("lines in another layout, kept with the message above them", line[:60])
        elif line:
            reading.report.warnings.add("lines above a chat, left out", line[:60])
    order = order_of([found["date"] for found, _ in entries], reading, is_chat=True)
    path = PurePath(reading.origin)
    title = re.sub(r"(?: \(\d+\))?(?:\.zip|\.txt)?$", "", path.parent.name if path.stem == "_chat" else path.name)
    if is_signal:
        title = path.parent.name if path.stem in ("chat", "index") else path.stem
    app = "signal" if is_signal else "whatsapp"
    last_line = with_line_feeds(text.translate(_INVISIBLE).rstrip()).count("\n") + 1
    first_line = last_line + 1 - sum(len(lines) for _, lines in entries)
    messages = _messages(entries, first_line, order, reading, is_signal and signal_export.is_chat(text))
    yield from sessions(reading, f"{app}/{title}", title, messages)


def _messages(
    entries: list[tuple[re.Match[str], list[str]]], first_line: int, order: str, reading: Reading, is_signal: bool
) -> Iterator[Message]:
    seen = Counter[object]()
    group = _group(entries)
    for found, lines in entries:
        location = {"lines": [first_line, first_line + len(lines) - 1]}
        first_line += len(lines)
        if not (named := _SPEAKER.match(body := "\n".join(lines))):
            reading.report.skipped.add(NOTICES)
            continue
        speaker, written = named[1].replace(_MARK, "").lstrip("~ ").strip(), body[named.end() :].strip()
        is_ios, is_attachment = found.string.lstrip(_MARK).startswith("["), found.string.startswith(_MARK)
        if is_ios and not is_attachment and named[1] != group and _is_typed_with_mark(written, speaker):
            written = written.lstrip(_MARK)
            reading.report.warnings.add("messages kept although they are marked like WhatsApp's notices", reading.place)
        if is_signal:
            text = signal_export.text_of(body.partition(":")[2], reading)
            speaker = None if speaker == signal_export.NO_SENDER else speaker
        else:
            text = _text(written, is_ios, reading)
        if text:
            try:
                at = time_of(found, order)
            except ArgumentError as error:
                reading.report.failed.add("messages with an invalid time", f"{reading.place}: {error.message}")
                continue
            # Messages have no id, the chat has no stable name, and only iOS writes seconds.
            same = "whatsapp", f"{at:%Y-%m-%dT%H:%M}", speaker, text
            seen[same] += 1
            has_time = not is_signal or at.year > 1970  # signal-export writes the epoch for a missing time
            is_own = reading.is_me(speaker)
            yield Message((same, seen[same]), speaker, at if has_time else None, text, is_own, location=location)


def _group(entries: list[tuple[re.Match[str], list[str]]]) -> str | None:
    """Return the name of a group, under which iOS files the first notice and others, but no message."""
    if not (named := _SPEAKER.match(entries[0][1][0])):
        return None
    texts = [lines[0][named.end() :] for _, lines in entries if lines[0].startswith(named[0])]
    is_on_encryption = len(texts[0]) > 80 or "WhatsApp" in texts[0]
    return named[1] if is_on_encryption and all(text.startswith(_MARK) for text in texts) else None


def _is_typed_with_mark(written: str, speaker: str) -> bool:
    """Return whether a text has the mark of a notice but nothing else of one. Keyboards and pasting add it too."""
    text = written.lstrip(_MARK)
    if text == written or _MARK in text or re.match(r"[^:\n]+:(?:\n| https?:)", text):
        return False
    if _MEDIA.search(text) or _NOTICE.fullmatch(text):
        return False
    is_about_speaker = re.search(rf"(?<!\w){re.escape(speaker)}(?!\w)", text)
    return text.endswith(("?", "!")) or not (is_about_speaker or _NOTICE_WORDS.search(text))


def _text(written: str, is_ios: bool, reading: Reading) -> str:
    """Return what the speaker wrote, without placeholders for media and notes on editing."""
    text, media = _MEDIA.subn("", _EDITED.sub("", written.replace(_MARK, "")))
    if is_ios and _MARK in written and not re.match(rf"{_MARK}[^:\n]+:(?:\n| https?:)", written):  # a poll or a place
        own, _, generated = written.rpartition(_MARK)
        if written.startswith(_MARK) or re.fullmatch(r"<.*>|[^\W\d_]+(?: [^\W\d_]+){1,2}", generated):
            text, media = own.partition(_MARK)[0].rstrip(" •"), media or generated.endswith("omitted")
    text = "" if _NOTICE.fullmatch(text) else text.strip()
    reading.report.skipped.add(NOT_TEXT if media or not written else NOTICES, count=bool(media or not text))
    return text
