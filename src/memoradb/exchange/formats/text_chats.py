"""Read the chats that LINE's apps for phones and DiscordChatExporter save as text."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator
from pathlib import PurePath
from typing import Final, NamedTuple

from memoradb.core.errors import ArgumentError
from memoradb.memory.transfer.declarations import Document

from .chats import NOTICES, Message, is_chat, sessions
from .conversations import NOT_TEXT
from .documents import Reading
from .written_times import CLOCK, DATE, order_of, time_of, with_numeric_date

_STAMP: Final = re.compile(rf"{DATE},? {CLOCK}")
_HEAD_LINES: Final = 8

_LINE_TITLE: Final = re.compile(r"\s*(?:\[LINE\]|Chat history (?:with|in) )")
_LINE_DAY: Final = re.compile(
    rf"(?:\D{{1,12}}, |\D{{1,4}} )?{DATE}(?: BE| ?[(\uff08]\D{{1,4}}[)\uff09]| [^\W\d]{{3,10}})?"
)
_LINE_MESSAGE: Final = re.compile(rf"(?P<time>{CLOCK})\t(?:(?P<speaker>[^\t]*)\t)?(?P<text>.*)")
_LINE_MEDIA: Final = re.compile(
    r"\[(?:Photo|Sticker|Video|File|Voice message|Contact|Albums?|Gift"
    r"|写真|スタンプ|動画|ファイル|照片|貼圖|影片|檔案)\]|☎ .*"
)

_DISCORD_TITLE: Final = re.compile(r"\s*={20,}\s+Guild: [^\r\n]*\s+Channel: ([^\r\n]*)")
_DISCORD_MESSAGE: Final = re.compile(r"\[(?P<time>[^]]{8,40})\] (?P<speaker>.{1,80}?)(?P<tag>#\d{4})?(?: \(pinned\))?")
_DISCORD_EXTRAS: Final = re.compile(r"^\{(Attachments|Embed|Components|Stickers|Reactions)\}$", re.MULTILINE)
_DISCORD_FORWARDED: Final = re.compile(r"^\{Forwarded Message\}$|^Originally sent: .*\s*\Z", re.MULTILINE)
_DISCORD_END: Final = re.compile(r"(?<=[\r\n])={20,}\s+Exported (\d[^\r\nm]{0,15})message\(s\)\s+={20,}")
_DISCORD_COUNT: Final = re.compile(r"[\r\n]Messages: (\d[^\r\n]{0,15})\s+Range:")
"""Until 2019, the exporter counted the messages above them."""
_DISCORD_NOTICE: Final = re.compile(
    r"(?:Joined the server|Pinned a message|Started a (?:thread|call that lasted .*)|(?:Added|Removed) a recipient"
    r"|(?:Added .{1,32} to|Removed .{1,32} from|Left) the group|Changed the channel (?:name|icon))\."
    r"|Changed the channel name: .*"
)


class _Entry(NamedTuple):
    stamp: re.Match[str]
    speaker: str | None
    lines: list[str]


def app_of(head: str) -> str | None:
    """Return the name of the app whose chat a text is, if any."""
    if _DISCORD_TITLE.match(head):
        return "Discord"
    lines = [line for line in _lines(head[:4096]) if line.strip()][:_HEAD_LINES]
    if any(map(_line_day, lines)) and any(map(_LINE_MESSAGE.match, lines)):
        if _LINE_TITLE.match(head) or (_line_day(lines[0]) and is_chat(head)):  # a timetable has the same layout
            return "LINE"
    return None


def chat(app: str, text: str, reading: Reading) -> Iterator[Document]:
    """Yield the messages. Raise ``ArgumentError`` before the first if their dates are unclear."""
    channel = _DISCORD_TITLE.match(text)
    title = channel[1].strip() if channel else PurePath(reading.origin).stem
    entries = _discord_entries(text) if channel else _line_entries(text)
    if not entries and re.search(r"^\[", text, re.MULTILINE):
        raise ArgumentError("its times are in an unknown form")
    if channel:
        _check_count(text, len(entries), reading)
    order = order_of([entry.stamp["date"] for entry in entries], reading, is_chat=True)
    yield from sessions(reading, f"{app.lower()}/{title}", title, _messages(app, entries, order, reading))


def _messages(app: str, entries: list[_Entry], order: str, reading: Reading) -> Iterator[Message]:
    seen = Counter[object]()
    for stamp, speaker, lines in entries:
        written = "\n".join(line.rstrip() for line in lines).strip()
        text, is_forwarded = (_line_text(written), False) if app == "LINE" else _discord_text(written)
        if not speaker or not text or (app == "Discord" and _DISCORD_NOTICE.fullmatch(text)):
            reading.report.skipped.add(NOTICES if text else NOT_TEXT)
            continue
        try:
            at = time_of(stamp, order)
        except ArgumentError as error:
            reading.report.failed.add("messages with an invalid time", f"{reading.place}: {error.message}")
            continue
        same = app, f"{at:%Y-%m-%dT%H:%M}", speaker, text  # messages have no id
        seen[same] += 1
        yield Message((same, seen[same]), speaker, at, text, reading.is_me(speaker) and not is_forwarded)


def _lines(text: str) -> list[str]:
    return re.split(r"\r*\n|\r", text.rstrip("\0\x1a").replace("\u202f", " ").replace("\xa0", " "))


def _line_day(line: str) -> str | None:
    found = len(line) < 50 and _LINE_DAY.fullmatch(with_numeric_date(line))
    return found["date"] if found else None


def _line_entries(text: str) -> list[_Entry]:
    entries: list[_Entry] = []
    lines, day, shape = _lines(text), None, None
    for number, line in enumerate(lines):
        message = _LINE_MESSAGE.match(line)
        # Some versions count the hour after midnight as 24.
        if message and (stamp := _STAMP.fullmatch(f"{day} {re.sub('^24:', '00:', message['time'])}")):
            entries.append(_Entry(stamp, message["speaker"], [message["text"]]))
            continue
        # A message can end with a date too, but hardly in the very form of the headings.
        if new_day := _line_day(line):
            new_shape = re.sub(r"[\w\s]", "", line)
            is_above_message = any(map(_LINE_MESSAGE.match, lines[number + 1 : number + 3]))
            if is_above_message and (not entries or new_shape == shape):
                day, shape = new_day, new_shape
                continue
        if entries:
            entries[-1].lines.append(line)
    return entries


def _line_text(written: str) -> str:
    if "\n" in written and written[0] == written[-1] == '"':  # several lines are quoted as in CSV
        return written[1:-1].replace('""', '"')
    return "" if _LINE_MEDIA.fullmatch(written) else written


def _check_count(text: str, found: int, reading: Reading) -> None:
    """Report if DiscordChatExporter counted other messages than were found."""
    counts = _DISCORD_END.findall(text) or _DISCORD_COUNT.findall(text[:4096])
    stated = sum(int(re.sub(r"\D", "", count)) for count in counts)
    example = f"{reading.place}: {found} instead of {stated}"
    if found < stated:
        reading.report.failed.add("chats with fewer messages than they state; export JSON", example)
    elif counts and found > stated:
        reading.report.failed.add("chats in which pasted lines were read as messages; export JSON", example)


def _discord_text(written: str) -> tuple[str, bool]:
    """Return the text of a message, and whether it was forwarded."""
    text = _DISCORD_EXTRAS.split(written)[0].strip()
    if "{Forwarded Message}" in text.split("\n"):
        return _DISCORD_FORWARDED.sub("", text).strip(), True
    return text, False


def _discord_entries(text: str) -> list[_Entry]:
    entries: list[_Entry] = []
    for line in _lines(_DISCORD_END.sub("", text)):
        message = _DISCORD_MESSAGE.fullmatch(line.rstrip())
        if (
            message
            and (message["tag"] or re.fullmatch(r"(?!.*: ).{1,40}", message["speaker"]))  # not a pasted log
            and (stamp := _STAMP.fullmatch(with_numeric_date(message["time"])))
        ):
            entries.append(_Entry(stamp, message["speaker"], []))
        elif entries:
            entries[-1].lines.append(line)
    return entries
