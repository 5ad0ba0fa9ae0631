"""Read the records of a client's transcript, and the fields of JSON whose form is not certain."""

from __future__ import annotations

import io
import json
import os
from collections.abc import Callable, Iterator
from contextlib import suppress
from datetime import UTC, datetime
from typing import Any, Final

from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.text.text_files import decode_leniently, encoding_of

TEXT_TYPES: Final = (None, "text", "input_text", "output_text")


def read_records(path: str, on_damaged: Callable[[int], None], offset: int) -> Iterator[tuple[int, Any]]:
    """Yield a file's records from an offset, each with its own. A file that is missing or unreadable is empty."""
    path = os.path.expanduser(path)
    if not os.path.isfile(path):
        return
    with suppress(OSError), open(path, "rb") as file:
        lines: Any = file
        # An editor has saved it again. Without a byte order mark, zeros at the start are damage that a crash left.
        if encoding_of(file.read(4)) in ("utf-16", "utf-32"):
            file.seek(0)
            lines = io.BytesIO(decode_leniently(file.read()).encode())
        lines.seek(offset)
        for number, raw in enumerate(lines, 1):
            check_cancelled()  # in the holder, this is where the reading stands back for a reminder
            line = decode_leniently(raw).strip()
            record = json_object(line + lines.read().decode(errors="replace") if not offset and line == "{" else line)
            if not record and line not in ("", "{}"):
                on_damaged(number)
            inner = record.get("messages") or value_at(record, "$set.messages")
            yield from ((offset, one) for one in (inner if isinstance(inner, list) else [record]))
            offset += len(raw)


def as_parts(content: Any) -> list[Any]:
    """Return a content as a list of parts. Clients write a single text without the list."""
    return content if isinstance(content, list) else [content]


def text_of(part: Any) -> str:
    """Return the text of a part, unless it is a thought, a picture or a tool's."""
    part = part if isinstance(part, dict) else {"text": part}
    is_text = part.get("type") in TEXT_TYPES and not part.get("thought")
    return text_at(part, "text") if is_text else ""


def joined_text(content: Any) -> str:
    """Return the texts of all parts of a content."""
    return "".join(map(text_of, as_parts(content)))


def time_of(record: Any) -> datetime | None:
    """Return when a record was written, if it tells."""
    with suppress(ValueError, OverflowError, OSError):
        return datetime.fromisoformat(text_at(record, "timestamp created_at")).astimezone(UTC)
    return None


def json_object(text: str) -> dict[str, Any]:
    """Parse a JSON object. Anything else gives an empty one."""
    try:
        found = json.loads(text)
    except ValueError, RecursionError:
        return {}
    return found if isinstance(found, dict) else {}


def value_at(value: Any, path: str) -> Any:
    """Return the value at a dotted path, or None."""
    for name in path.split("."):
        value = value.get(name) if isinstance(value, dict) else None
    return value


def list_at(value: Any, path: str) -> list[Any]:
    """Return the list at a dotted path. Anything else gives an empty one."""
    found = value_at(value, path)
    return found if isinstance(found, list) else []


def text_at(fields: Any, paths: str) -> str:
    """Return the first text at one of several dotted paths, as valid Unicode."""
    found = (value_at(fields, path) for path in paths.split())
    return next((text for text in found if text and isinstance(text, str)), "").encode(errors="replace").decode()


def mapping_of(value: Any) -> dict[str, Any]:
    """Return a mapping as it is. Anything else gives an empty one."""
    return value if isinstance(value, dict) else {}
