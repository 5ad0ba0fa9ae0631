"""Read what programs and spreadsheets write: messages with a ``role``, and records with the fields of ``store``."""

from __future__ import annotations

import json
import re
from collections import Counter
from collections.abc import Iterable, Iterator
from contextlib import suppress
from datetime import UTC, datetime
from pathlib import PurePath
from typing import Any, Final

from memoradb.core.csv_records import Dialect, records
from memoradb.core.errors import ArgumentError
from memoradb.memory.inputs import Item
from memoradb.memory.text.chat_messages import mark_of_calls, read_message
from memoradb.memory.transfer.declarations import Document

from .conversations import MACHINERY, PERSON, assistant
from .documents import Reading, digest
from .written_times import CLOCK, DATE, order_of, time_of

_SYNONYMS: Final = {
    **dict.fromkeys(("timestamp", "ts", "created_at", "date", "datetime", "time"), "at"),
    **dict.fromkeys(("session_id", "conversation_id"), "session"),
    **dict.fromkeys(("author", "sender"), "speaker"),
    "tags": "concepts",
}
_TIMES: Final = ("at", "valid_from", "valid_to")
_WRITTEN: Final = re.compile(rf"(?!\d{{4}}-){DATE}(?:,? {CLOCK})?")
_HEADER: Final = re.compile(r"""(?im)^(?:[^\n]{0,999}?([,;\t|]))? *(["']?)content\2 *(?:([,;\t|])|\r?$)""")
_TRUTHS: Final = {"true": True, "yes": True, "1": True, "false": False, "no": False, "0": False}


def is_plain(record: dict[str, Any]) -> bool:
    """Return whether a record is a message, or at least half of its fields are those of ``store``."""
    known = [name for name in record if name in _SYNONYMS or name in Item.__annotations__]
    return "role" in record or "call_id" in record or 2 * len(known) >= len(record)


def conversations(found: Iterator[Any], reading: Reading) -> Iterator[Document]:
    """Yield the messages of records that each hold one conversation."""
    starts = Counter[str]()
    for record in found:
        shared = _fields(record, None)
        shared = {name: shared[name] for name in ("at", "session", "space", "project") if name in shared}
        messages = ({"role": None} | (one if isinstance(one, dict) else {}) for one in record["messages"])
        title = record["title"] if isinstance(record.get("title"), str) else None
        yield from _documents(messages, reading, shared, starts, title)


def lines(found: Iterable[Any], reading: Reading) -> Iterator[Document]:
    """Yield records that are each a message or a memory. Messages without a ``session`` share one."""
    return _documents(found, reading, {}, Counter(), None)


def _documents(
    found: Iterable[Any], reading: Reading, shared: dict[str, Any], starts: Counter[str], title: str | None
) -> Iterator[Document]:
    session, histories, seen = "", dict[str, str](), Counter[str]()
    latest: dict[str, Any] = {}
    for record in found:
        try:
            fields, scope = _fields(record, None if "call_id" in record else reading), None
            if "role" in record or "call_id" in record:
                if (mark := mark_of_calls(record)) and latest:  # it is never stored, but takes its turn with it
                    yield _document(latest | assistant(None) | {"content": mark}, None, title, reading)
                if not (said := read_message(record | {"speaker": fields.get("speaker"), "at": "-"})):
                    reading.report.skipped.add(MACHINERY)
                    continue
                author = PERSON if said.role == "user" else assistant(None)
                fields = (
                    shared | author | fields | {"content": said.text, "speaker": said.speaker, "role": author["role"]}
                )
                if not session:
                    starts[said.text] += 1
                    session = digest(said.text, starts[said.text])
                given = fields.get("session")
                name = given or session
                fields.setdefault("session", f"messages/{PurePath(reading.origin).stem}/{session}")
                latest = {name: fields[name] for name in ("session", "space") if name in fields}
                if "at" not in record and fields.get("at") == shared.get("at"):  # only its history tells it apart
                    scope = histories[name] = digest(histories.get(name, name), said.speaker, said.text)
                else:
                    same = digest(given, said.speaker, str(fields.get("at")), said.text)
                    seen[same] += 1
                    scope = same, seen[same]
            yield _document(fields, scope, title, reading)
        except ArgumentError as error:
            reading.report.failed.add("invalid records", f"{reading.place}: {error.message} {error.hint or ''}".strip())


def _fields(record: dict[str, Any], reading: Reading | None) -> dict[str, Any]:
    """Return the fields of ``store``, and report the others."""
    fields: dict[str, Any] = {}
    for given, value in record.items():
        name = _SYNONYMS[given] if given in _SYNONYMS and _SYNONYMS[given] not in (*record, *fields) else given
        if value in (None, "") or ("role" in record and (given == "name" or (given, value) == ("type", "message"))):
            continue
        if name in Item.__annotations__:
            fields[name] = str(value) if name in ("session", "space", "project", "key") else value
        elif reading and given not in ("tool_calls", "tool_call_id"):
            reading.report.warnings.add("fields left out because `store` has none of their name", given)
    return fields


def _document(fields: dict[str, Any], scope: object, title: str | None, reading: Reading) -> Document:
    if not isinstance(content := fields.pop("content", ""), str):
        raise ArgumentError("The `content` is not a text.")
    for name in filter(fields.__contains__, _TIMES):
        with suppress(ValueError):  # the store reads or refuses other texts, and knows its time zone
            fields[name] = reading.time(float(fields[name])) if float(str(fields[name])) > 1e8 else fields[name]
    scope = scope or ("plain", *(str(fields.get(name)) for name in ("speaker", "metadata", *_TIMES)))
    names = {name: fields.pop(name) for name in ("session", "project") if name in fields}
    item = reading.item(scope, content, **names) | fields
    return reading.document([item], title=title, revised=datetime.now(UTC) if "key" in fields else None)


def is_table(head: str) -> bool:
    """Return whether a text is CSV with a column ``content``."""
    return _header(head) is not None


def _header(text: str) -> re.Match[str] | None:
    return _HEADER.search("\n".join(text[: 1 << 16].split("\n", 10)[:10]))


def table(text: str, reading: Reading) -> Iterator[Document]:
    """Yield the rows of a CSV file. Raise ``ArgumentError`` before the first if their dates are ambiguous."""
    header, place = _header(text := text if "\n" in text else text.replace("\r", "\n")), reading.place
    assert header
    dialect = Dialect(header[1] or header[3] or "\0", header[2] or '"', multiline=True)
    first, *rows = records(
        text[header.start() :].rstrip("\0\x1a\r\n").removesuffix("\n```"),
        dialect,
        text.count("\n", 0, header.start()) + 1,
    )
    names = [re.sub(r"[ -]", "_", (name or "").strip(" \"'").lower()) for name in first.fields]
    if twice := [name for name, count in Counter(filter(None, names)).items() if count > 1]:
        raise ArgumentError(f"two columns are named {twice[0]}")
    timed = [n for n, name in enumerate(names) if _SYNONYMS.get(name, name) in _TIMES]
    written = (_written(row.fields[n]) for row in rows for n in timed if n < len(row.fields))
    order = order_of([found["date"] for found in written if found], reading)

    def converted() -> Iterator[dict[str, Any]]:
        for row in rows:
            reading.place = f"{place}, line {row.line}"
            try:
                if row.error or any(row.fields[len(names) :]):
                    raise ArgumentError(row.error or "it has more cells than the header")
                cells = {
                    name: cell.strip() for name, cell in zip(names, row.fields, strict=False) if cell and cell.strip()
                }
                if cells and row.fields != first.fields:
                    yield {name: _cell(_SYNONYMS.get(name, name), cell, order) for name, cell in cells.items()}
            except (ArgumentError, ValueError) as error:
                reading.report.failed.add("invalid records", f"{reading.place}: {error}")

    return lines(converted(), reading)


def _written(cell: str | None) -> re.Match[str] | None:
    return _WRITTEN.fullmatch(" ".join((cell or "").split()))


def _cell(name: str, text: str, order: str) -> Any:
    if name in _TIMES and (found := _written(text)):
        return time_of(found, order)
    if name in ("about", "concepts", "supersedes", "based_on"):  # pandas writes a list as Python does
        return [part.strip(" '\"") for part in re.split(r"[,;|]", text.strip("[]")) if part.strip()]
    if name in ("importance", "confidence", "trust") and re.fullmatch(r"\d([.,]0+)?", text):
        return int(text[0])
    if name in ("everywhere", "functional", "proposed"):
        return _TRUTHS.get(text.lower(), text)
    return json.loads(text) if name in ("metadata", "steps", "relates") else text
