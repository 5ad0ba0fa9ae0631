"""Read what programs and spreadsheets write: messages with a ``role``, and records with the fields of ``store``.

Their other fields become metadata.
"""

from __future__ import annotations

import json
import re
from collections import Counter
from collections.abc import Iterable, Iterator
from contextlib import suppress
from datetime import UTC, datetime
from pathlib import PurePath
from typing import Any, Final

from memoradb.core.errors import ArgumentError
from memoradb.core.text.csv_records import Dialect, records
from memoradb.memory.graph.metadata import members_of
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
_OF_MESSAGE: Final = frozenset(
    """parts refusal audio createdAt createTime create_time
    tool_calls tool_call_id function_call reasoning reasoning_content thinking""".split()
)
"""The fields of a message that are read as its text or time, or that are machinery."""
_TRUTHS: Final = {"true": True, "yes": True, "1": True, "false": False, "no": False, "0": False}


def is_plain(record: dict[str, Any]) -> bool:
    """Return whether a record is a message, or at least half of its fields are those of ``store``."""
    known = [name for name in record if name in _SYNONYMS or name in Item.__annotations__]
    return "role" in record or "call_id" in record or 2 * len(known) >= len(record)


def conversations(found: Iterator[Any], reading: Reading) -> Iterator[Document]:
    """Yield the messages of records that each hold one conversation."""
    starts = Counter[str]()
    for record in found:
        shared, _ = _fields(record)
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
            fields, extra = _fields(record)
            scope = None
            if "role" in record or "call_id" in record:
                if (mark := mark_of_calls(record)) and latest:  # it is never stored, but takes its turn with it
                    yield _document(latest | assistant(None) | {"content": mark}, {}, None, title, reading)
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
            yield _document(fields, extra, scope, title, reading)
        except ArgumentError as error:
            reading.report.failed.add("invalid records", f"{reading.place}: {error.message} {error.hint or ''}".strip())


def _fields(record: dict[str, Any]) -> tuple[dict[str, Any], dict[str, Any]]:
    """Return the fields of ``store``, and the others."""
    fields: dict[str, Any] = {}
    extra: dict[str, Any] = {}
    for given, value in record.items():
        name = _SYNONYMS[given] if given in _SYNONYMS and _SYNONYMS[given] not in (*record, *fields) else given
        if value in (None, "") or ("role" in record and (given == "name" or (given, value) == ("type", "message"))):
            continue
        if name in Item.__annotations__:
            fields[name] = str(value) if name in ("session", "space", "project", "key") else value
        elif "call_id" not in record and not ("role" in record and given in _OF_MESSAGE):
            extra[given] = value
    return fields, extra


def _document(
    fields: dict[str, Any], extra: dict[str, Any], scope: object, title: str | None, reading: Reading
) -> Document:
    """Build the document of a record. ``scope`` tells a message from equal ones, and is None for a memory."""
    if not isinstance(content := fields.pop("content", ""), str):
        raise ArgumentError("The `content` is not a text.")
    for name in filter(fields.__contains__, _TIMES):
        with suppress(ValueError):  # the store reads or refuses other texts, and knows its time zone
            fields[name] = reading.time(float(fields[name])) if float(str(fields[name])) > 1e8 else fields[name]
    is_told_apart = scope is not None or "key" in fields
    scope = scope or ("plain", *(str(fields.get(name)) for name in ("speaker", "metadata", *_TIMES)))
    names = {name: fields.pop(name) for name in ("session", "project") if name in fields}
    item = reading.item(scope, content, **names) | fields
    if extra:
        item["metadata"] = _with_extra(fields.get("metadata", {}), extra)
    if isinstance(item.get("metadata"), dict):
        members_of(item["metadata"])  # so that the report has the place of a record that is refused
    document = reading.document([item], title=title, revised=datetime.now(UTC) if "key" in fields else None)
    if extra and not is_told_apart:
        # Up to 0.9.0, records that differed only in these fields were one memory. It becomes that of one of them.
        earlier_key = item["key"]
        item["key"] = reading.item((scope, members_of(extra)[0]), content, **names)["key"]
        document["earlier"] = {item["key"]: {"key": earlier_key}}
    return document


def _with_extra(metadata: object, extra: dict[str, Any]) -> dict[str, Any]:
    if not isinstance(metadata, dict):
        raise ArgumentError("The `metadata` is not a map.")
    for name, value in extra.items():
        if metadata.get(name, value) != value:
            raise ArgumentError(f"`{name}` has another value in `metadata`.", hint="Rename one of the two.")
    return metadata | extra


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
    has_row_numbers = not names[0] and _are_row_numbers([row.fields[0] for row in rows if any(row.fields)])
    names = [name or f"column_{number}" for number, name in enumerate(names, 1)]
    if twice := [name for name, count in Counter(names).items() if count > 1]:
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
                if has_row_numbers:
                    cells.pop(names[0], None)
                if cells and row.fields != first.fields:
                    yield {name: _cell(_SYNONYMS.get(name, name), cell, order) for name, cell in cells.items()}
            except (ArgumentError, ValueError) as error:
                reading.report.failed.add("invalid records", f"{reading.place}: {error}")

    return lines(converted(), reading)


def _are_row_numbers(cells: list[str | None]) -> bool:
    """Return whether a column only counts its rows, as the index that pandas writes. That is no field of a memory."""
    return any(cells == [str(number) for number in range(start, start + len(cells))] for start in (0, 1))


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
