"""Read Gemini's part of "My Activity" in Google Takeout, as JSON or HTML. Each entry is a prompt and its answer."""

from __future__ import annotations

import html
import re
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator
from datetime import UTC, datetime
from typing import Any, Final, NamedTuple

from msgspec import Struct

from memoradb.core.errors import ArgumentError
from memoradb.documents.pages import MARKUP_BYTES_MAX, markdown_of
from memoradb.memory.transfer.declarations import Document

from .chats import Message, sessions
from .conversations import NOT_TEXT, USER
from .documents import Reading
from .written_times import CLOCK, DATE, order_of, time_of, with_numeric_date, zone_of

NAME: Final = "Gemini activities"
OTHER_PRODUCTS: Final = "Google's My Activity about other products than Gemini"

_PRODUCT: Final = re.compile("Gemini|Bard")
_ENTRY: Final = re.compile(r'<div\s+class="outer-cell')
_HEADER: Final = re.compile(r'class="header-cell[^>]*>\s*<p[^>]*>([^<]*)')
_CELL: Final = re.compile(r'<div\s+class="content-cell[^>]*>')
_BREAK: Final = re.compile(r"<br ?/?>")
_ANSWER: Final = re.compile(r"<(?:p|h\d|ul|ol|pre|table|blockquote)[ >]|\Z")
_ATTACHED: Final = re.compile(r"\s*-(?:\s|&nbsp;)+<a ")
_SUBTITLE: Final = re.compile(
    r"\d+ generated (?:image|video)s?\.|Attached \d+ files?\.|.* was used in this chat\. Manage your .*"
)
"""What Google notes below a prompt. Only JSON keeps that apart."""
_STAMP: Final = re.compile(rf"{DATE},? {CLOCK} (?P<zone>[A-ZČ]{{3,5}}(?:[+-]\d\d?(?::?\d\d)?)?)")
_CONVERSATION: Final = re.compile(r"gemini\.google\.com/app/(\w+)")
_PROMPTED: Final = re.compile(
    r"\A(?:Prompted|Branched|Pokyn|Eingegebener Prompt:|送信したメッセージ:)(?:\s|\Z)| 항목을 검색함$", re.MULTILINE
)


class _Answer(Struct):
    html: str = ""


class _Activity(Struct, rename="camel"):
    title: str
    time: Any
    title_url: Any = None
    details: Any = None
    safe_html_item: list[_Answer] = []
    attached_files: list[Any] = []


class _Entry(NamedTuple):
    at: datetime
    title: str
    answer_html: str
    details: str


def is_own(header: Any) -> bool:
    """Return whether an entry's header names Gemini, in any language, and not another product of Google."""
    return bool(_PRODUCT.search(str(header)))


def product_of(page: str) -> str | None:
    """Return the header of the first entry, if a page is one of "My Activity"."""
    found = _ENTRY.search(page) and _HEADER.search(page)
    return found[1] if found else None


def activities(records: Iterator[Any], reading: Reading) -> Iterator[Document]:
    """Yield the messages of the export in JSON."""
    entries: list[_Entry] = []
    for record in records:
        if not (activity := reading.part(record, _Activity)):
            continue
        if not (at := reading.time(activity.time)):
            reading.report.failed.add("messages with an invalid time", reading.place)
            continue
        reading.report.skipped.add(NOT_TEXT, count=len(activity.attached_files))
        answer = "\n".join(part.html for part in activity.safe_html_item)
        entries.append(_Entry(at, activity.title, answer, f"{activity.title_url} {activity.details}"))
    return _conversations(entries, reading)


def page(pieces: Iterable[str], reading: Reading) -> Iterator[Document]:
    """Yield the messages of the export in HTML, which can be far too large for a tree of its elements."""
    stamped: list[tuple[re.Match[str], str, str, str]] = []
    for markup in _entries(pieces):
        cells = _CELL.split(markup)
        if len(cells) < 2 or "</div>" not in cells[1]:
            reading.report.failed.add("entries that are cut off", reading.place)
        elif not is_own(_HEADER.findall(cells[0])):
            reading.report.skipped.add(OTHER_PRODUCTS, reading.place)
        elif found := _parts(cells[1].rpartition("</div>")[0], reading):
            reading.report.read[NAME] += 1
            stamped.append((*found, "".join(cells[2:])))
        else:
            reading.report.failed.add("Gemini activities with a time in an unknown form; export JSON", reading.place)
    order = order_of([stamp["date"] for stamp, *_ in stamped], reading)
    entries: list[_Entry] = []
    for stamp, title, answer, details in stamped:
        if not (zone := zone_of(stamp["zone"])):
            reading.report.warnings.add("times read in the store's zone, as their own is unclear", stamp["zone"])
        entries.append(_Entry(time_of(stamp, order).replace(tzinfo=zone), title, answer, details))
    return _conversations(entries, reading)


def _entries(pieces: Iterable[str]) -> Iterator[str]:
    rest, is_in_head = "", True
    for piece in pieces:
        *whole, rest = _ENTRY.split(rest + piece)
        if len(rest) > MARKUP_BYTES_MAX:
            raise ArgumentError(f"an entry has over {MARKUP_BYTES_MAX >> 20} MB")
        if whole:
            yield from whole[1:] if is_in_head else whole
            is_in_head = False
    yield rest


def _parts(cell: str, reading: Reading) -> tuple[re.Match[str], str, str] | None:
    """Split a cell into its time, the title above it and the answer below. A prompt may quote a time itself."""
    end = next(_ANSWER.finditer(cell)).start()
    lines = _BREAK.split(cell[:end])
    for place in range(len(lines) - 1, 0, -1):
        if stamp := _STAMP.fullmatch(with_numeric_date(_plain(lines[place])[:100])):
            attached = [number for number in range(2, place) if _ATTACHED.match(lines[number])]
            reading.report.skipped.add(NOT_TEXT, count=len(attached))
            typed = lines[: attached[0] - 1 if attached else place]  # the line above the files counts them
            while len(typed) > 1 and _SUBTITLE.fullmatch(" ".join(_plain(typed[-1]).split())):
                typed.pop()
            return stamp, _plain("\n".join(typed)), "<br>".join(lines[place + 1 :]) + cell[end:]
    return None


def _plain(markup: str) -> str:
    return html.unescape(re.sub(r"<[^<>]*>|\r", "", markup)).strip()


def _conversations(entries: list[_Entry], reading: Reading) -> Iterator[Document]:
    """Put the entries in order of time. Only newer exports tell the conversation of each."""
    conversations = defaultdict[str | None, list[Message]](list)
    seen = Counter[int]()
    for entry in sorted(entries, key=_seconds):
        prompt, is_prompt = _PROMPTED.subn("", entry.title, 1)
        answer = markdown_of(entry.answer_html).strip()
        if not (is_prompt or answer):
            reading.report.skipped.add("Gemini activities that are no prompts, such as feedback and canvases")
            continue
        reading.report.skipped.add(NOT_TEXT, count=entry.answer_html.count("<img"))
        if not is_prompt:
            reading.report.warnings.add(
                "prompts that keep Google's word for them, in an unknown language", reading.place
            )
        linked = _CONVERSATION.search(entry.details)
        thread = linked[1] if linked else None
        second = _seconds(entry)  # entries have no id, and HTML has no fractions of seconds
        seen[second] += 1
        id = "gemini", second, seen[second]
        conversations[thread].append(Message((id, "prompt"), USER["speaker"], entry.at, prompt, True, thread))
        if answer:
            conversations[thread].append(
                Message((id, "answer"), "Gemini", entry.at, answer, False, thread, is_model=True)
            )
    for messages in conversations.values():
        yield from sessions(reading, "gemini", "Gemini", messages)


def _seconds(entry: _Entry) -> int:
    return int(entry.at.replace(tzinfo=entry.at.tzinfo or UTC).timestamp())
