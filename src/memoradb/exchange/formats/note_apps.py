"""Read the JSON of Google Keep, Simplenote and Standard Notes. Each note becomes Markdown, which ``notes`` splits."""

from __future__ import annotations

import json
import re
from collections import defaultdict
from collections.abc import Iterable, Iterator
from html import escape
from pathlib import PurePosixPath
from typing import Any, Final

from msgspec import Struct, convert

from memoradb.documents.outlines import PARENT_MAX
from memoradb.documents.pages import markdown_of
from memoradb.memory.model.conversation import Kind
from memoradb.memory.transfer.declarations import Document

from ..files import File
from .conversations import NOT_TEXT
from .documents import Reading, digest
from .notes import Vault

TRASH: Final = "notes in the trash"
ENCRYPTED: Final = "encrypted notes and passages; decrypt them in their app first"
KEEP_MARKS: Final = {"isTrashed", "userEditedTimestampUsec"}

_LEXICAL_TAGS: Final = {
    "paragraph": "p", "quote": "blockquote", "code": "pre", "listitem": "li", "linebreak": "br", "table": "table",
    "tablerow": "tr", "tablecell": "td", "link": "a", "autolink": "a", "collapsible-title": "p",
}  # fmt: skip
_LEXICAL_FORMATS: Final = {4: "del", 64: "sup"}
"""The bits of a text's format that change its meaning."""


def note(
    reading: Reading,
    app: str,
    id: object,
    title: str,
    text: str,
    created: Any,
    updated: Any,
    tags: Iterable[str],
    is_clipped: bool = False,
) -> Document:
    """Convert a note in Markdown that is no file of its own. A later export of the same ``id`` replaces it."""
    title = " ".join(title.split())
    if len(title) > PARENT_MAX:
        title, text = "", f"{title}\n{text}"
    elif title and not text.strip():
        text = f"# {title}"
    stem = title.replace("%", "%25").replace("/", "%2F") or "Note"
    at = reading.time(created or updated)
    name = PurePosixPath(app, digest(created or id)[:6], f"{stem}.md")  # titles are not unique
    file = File(name, "", len(text), at and at.isoformat(), lambda: iter(()))
    names = json.dumps(["".join(filter(str.isprintable, tag)) for tag in tags], ensure_ascii=False)
    read = Vault((), reading).read(file, f"---\ntags: {names}\n---\n{text}")
    items: list[Any] = read["items"]
    for item in items:
        del item["location"]  # the export has no such lines
    reading.report.skipped.add("empty notes", count=not items)
    return reading.document(items, id=id, revised=updated, kind=Kind.CLIPPING if is_clipped else Kind(read.get("kind")))


class _KeepPart(Struct, rename="camel"):
    """An entry of a list, a label or a link."""

    text: str = ""
    is_checked: bool = False
    name: str = ""
    url: str = ""


class _Keep(Struct, rename="camel"):
    is_trashed: bool
    user_edited_timestamp_usec: float
    created_timestamp_usec: float = 0
    title: str = ""
    text_content: str = ""
    list_content: list[_KeepPart] = []
    labels: list[_KeepPart] = []
    annotations: list[_KeepPart] = []
    attachments: list[Any] = []


def keep(record: Any, reading: Reading) -> Iterator[Document]:
    """Yield a note of Google Keep."""
    reading.collections.add(reading.origin)
    found = convert(record, _Keep, strict=False)
    if found.is_trashed:
        reading.report.skipped.add(TRASH, reading.place)
        return
    reading.report.skipped.add(NOT_TEXT, count=len(found.attachments))
    lines = [found.text_content]
    lines += [f"- [{'x' if entry.is_checked else ' '}] {entry.text}" for entry in found.list_content if entry.text]
    lines += [f"\n{link.url}" for link in found.annotations if link.url not in found.text_content]
    created, updated = found.created_timestamp_usec / 1e6, found.user_edited_timestamp_usec / 1e6
    labels = [label.name for label in found.labels]
    id = ("keep", created, found.title) if created else ("keep", updated, found.title)
    yield note(reading, "Keep", id, found.title, "\n".join(lines), created, updated, labels)


class _Simple(Struct, rename="camel"):
    id: str
    content: str = ""
    creation_date: Any = None
    last_modified: Any = None
    tags: list[str] = []


def simplenote(record: Any, reading: Reading) -> Iterator[Document]:
    """Yield the notes of Simplenote's ``notes.json``. The first line of each is its title."""
    reading.collections.add(reading.origin)
    reading.report.skipped.add(TRASH, count=len(convert(record.get("trashedNotes") or [], list[Any])))
    for value in convert(record["activeNotes"], list[Any]):
        if found := reading.part(value, _Simple):
            title, _, text = found.content.strip().partition("\n")
            if re.match(r"[-*+] |1\. |```", title):
                title, text = "", found.content
            id, title = ("simplenote", found.id), re.sub("^#+ ", "", title)
            yield note(reading, "Simplenote", id, title, text, found.creation_date, found.last_modified, found.tags)


class _Reference(Struct):
    uuid: str = ""


class _Content(Struct):
    title: str | None = None
    text: str | None = None
    trashed: bool | None = None
    references: list[_Reference] = []


class _Standard(Struct):
    uuid: str
    content_type: str
    content: _Content | str | None = None
    created_at: Any = None
    updated_at: Any = None
    deleted: bool | None = None


def is_standard_notes(record: dict[str, Any]) -> bool:
    """Return whether a record with ``items`` is a backup of Standard Notes."""
    match record["items"]:
        case [{"content_type": _, "uuid": _}, *_]:
            return True
    return False


def standard_notes(record: Any, reading: Reading) -> Iterator[Document]:
    """Yield the notes of a backup. Its other items are settings and keys."""
    reading.collections.add(reading.origin)
    items: list[_Standard] = []
    tags = defaultdict[str, list[str]](list)
    for value in convert(record["items"], list[dict[str, Any]]):
        if value.get("content_type") not in ("Note", "Tag") or not (item := reading.part(value, _Standard)):
            continue
        if item.content_type == "Note":
            items.append(item)
        elif isinstance(item.content, _Content):
            for reference in item.content.references:
                tags[reference.uuid].append(item.content.title or "")
    for item in items:
        content = item.content
        if isinstance(content, str):
            reading.report.failed.add(ENCRYPTED, reading.place)
        elif not content or item.deleted or content.trashed:
            reading.report.skipped.add(TRASH)
        elif (text := _editor_text(content.text or "")) is None:
            reading.report.skipped.add("notes that are data, such as spreadsheets and authenticators", content.title)
        else:
            id, title = ("standard notes", item.uuid), content.title or ""
            yield note(reading, "Standard Notes", id, title, text, item.created_at, item.updated_at, tags[item.uuid])


def _editor_text(text: str) -> str | None:
    """Convert what one of the editors of Standard Notes has saved."""
    if re.match(r"\s*<(?:p|div|h\d|ul|ol|table|span|b|blockquote)[ >]", text):
        return markdown_of(text)
    if not re.match(r'[\s\[]*\{\s*"', text):
        return text
    try:
        markup = _lexical_html(json.loads(text)["root"])
    except ValueError:
        return text
    except LookupError, TypeError, AttributeError, RecursionError:
        return None
    return markdown_of(markup)


def _lexical_html(node: dict[str, Any]) -> str:
    """Convert a node of the editor Lexical, which "Super" notes use."""
    children = node.get("children", ())
    inner = escape(node.get("text", "")) + "".join(map(_lexical_html, children))
    for bit, tag in _LEXICAL_FORMATS.items():
        if "text" in node and node.get("format", 0) & bit:
            inner = f"<{tag}>{inner}</{tag}>"
    if node["type"] == "listitem" and children and children[0]["type"] == "list":
        return inner
    if node.get("checked") is not None:
        inner = f"[{'x' if node['checked'] else ' '}] {inner}"
    tag = node.get("tag") or _LEXICAL_TAGS.get(node["type"])
    if tag == "br":
        return "<br>"
    return f'<{tag} href="{escape(node.get("url") or "")}">{inner}</{tag}>' if tag else inner
