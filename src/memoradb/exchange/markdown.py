"""The Markdown form of memories, in which any text survives the round trip.

A memory is a paragraph below a marker: a comment with its id, a digest of the memory as it was written out, and its
fields. A memory of several paragraphs also has an end marker. The last comment lists all markers, which reveals missing
paragraphs. Characters that an editor might alter, or that would look like a marker, are written as ``&#13;``.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterable, Iterator, Mapping
from hashlib import blake2b
from typing import Any, Final
from urllib.parse import quote, unquote

from msgspec import Struct

from memoradb.core.errors import ArgumentError
from memoradb.core.text.printable import printable
from memoradb.memory.model.fields import Use, named, type_of

HEADER: Final = """\
<!-- memoradb: Change a text to correct it. A new paragraph is a new memory.
     If you delete one, `memoradb memory edit` asks whether to retract it. -->
"""
DEFAULTS: Final[dict[str, Any]] = {
    "type": "observation",
    **dict.fromkeys(("at", "speaker", "role", "session", "space", "project", "source")),
    **{"about": [], "concepts": [], "importance": 3, "confidence": 3, "trust": 3, "pinned": False, "locked": False},
    **dict.fromkeys(("subject", "predicate", "object", "valid_from", "valid_to")),
    **dict.fromkeys(name for name in named(Use.STORE | Use.UPDATE) if type_of(name) is str),
    "personal": False,
}
"""The fields of a marker, each with the value that its absence stands for."""

_OPENING: Final = r"<!--\s*(?:memory|/memory|memoradb)\b"
_COMMENT: Final = re.compile(rf"({_OPENING}(?:(?!<!--|-->).)*(?:-->)?)", re.DOTALL)
_REFERENCE: Final = r"(?<!\S)([^\s:]*):([0-9a-f]{8})\b"
_MARKER: Final = re.compile(rf"<!--\s*memory\s+{_REFERENCE}\s*(\{{.*\}})?\s*-->", re.DOTALL)
_FRAGILE: Final = re.compile(
    rf"&(?=#[0-9]+;)|(?={_OPENING})<|\A\s|\s\Z|[^\S\n](?=\n)"
    r"|[\x00-\x08\x0b-\x1f\x7f-\x9f\u2028-\u202e\u2066-\u2069\ufeff]"
)
_PARAGRAPH: Final = re.compile(r".+(?:\n.+)*")


class Entry(Struct, frozen=True):
    """A memory in a document. A new paragraph has no ``id`` or ``base``."""

    content: str
    fields: dict[str, Any] = {}
    """The fields that differ from ``DEFAULTS``."""
    id: str | None = None
    base: str | None = None
    """The digest in its marker; it differs from ``digest`` if the entry was edited."""
    place: str = ""
    """The file and line that it was read from."""

    @property
    def digest(self) -> str:
        """A hash of the text and the fields."""
        return blake2b(json.dumps([self.content, self.fields], sort_keys=True).encode(), digest_size=4).hexdigest()


class Document(Struct, frozen=True):
    """A parsed file."""

    entries: list[Entry]
    listed: dict[str, str]
    """The digest of each memory that the file had when it was written, by id."""


def without_defaults(fields: Mapping[str, Any]) -> dict[str, Any]:
    """Return the fields that a marker shows, in its order."""
    return {name: fields[name] for name, default in DEFAULTS.items() if fields.get(name) not in (None, default)}


def is_export(text: str) -> bool:
    """Return whether a text has the header or a marker of this form."""
    return "<!-- memoradb" in text or any(map(_MARKER.fullmatch, _COMMENT.findall(text)))


def render(entries: Iterable[Entry]) -> Iterator[str]:
    """Yield the pieces of a document of stored memories."""
    yield HEADER
    references: list[str] = []
    for entry in entries:
        references.append(reference(entry))
        fields = printable(json.dumps(entry.fields, ensure_ascii=False)).replace("--", r"-\u002d")
        text = _FRAGILE.sub(lambda found: f"&#{ord(found[0])};", entry.content)
        end = f"<!-- /memory {references[-1]} -->\n" if "\n\n" in text else ""
        yield f"\n<!-- memory {references[-1]} {fields} -->\n{text}\n{end}"
    yield "\n" + listing(references)


def reference(entry: Entry) -> str:
    """Return the id and digest of a stored memory as one word."""
    return f"{quote(entry.id or '', safe='')}:{entry.digest}"


def listing(references: list[str]) -> str:
    """Return the comment that lists the memories of a file or folder."""
    lines = (" ".join(references[start : start + 3]) for start in range(0, len(references), 3))
    return "\n".join(("<!-- memoradb: Keep this list. It shows which memories you deleted.", *lines, "-->\n"))


def parse(text: str, name: str) -> Document:
    """Parse a document, ignoring the kind of line ends and trailing spaces. ``name`` is used in messages.

    Raises:
        ArgumentError: a marker is damaged.
    """
    parts = ["", *_COMMENT.split("\n".join(line.rstrip() for line in re.split(r"\r\n?|\n", text))), ""]
    document, line = Document([], {}), 1
    for comment, body, following in zip(parts[::2], parts[1::2], parts[2::2], strict=False):
        place, start = f"{name}, line {line}", 0
        line += comment.count("\n")
        if marker := _MARKER.fullmatch(comment):
            id, base = unquote(marker[1]), marker[2]
            document.listed[id] = base
            is_closed = re.match(rf"<!--\s*/memory\s+{re.escape(marker[1])}:", following)
            first = _PARAGRAPH.search(body)
            start = len(body) if is_closed or first is None else first.end()
            if content := _unescaped(body[:start]):
                document.entries.append(Entry(content, _fields(marker[3] or "{}", place), id, base, place))
        elif re.fullmatch(r"<!--\s*(?:memoradb|/memory).*-->", comment, re.DOTALL):
            for id, base in re.findall(_REFERENCE, comment):
                document.listed.setdefault(unquote(id), base)
        elif comment:
            raise ArgumentError(f"{place}: this comment is damaged or cut off.", hint="Restore it, or delete it whole.")
        counted = 0
        for paragraph in _PARAGRAPH.finditer(body, start):
            line, counted = line + body.count("\n", counted, paragraph.start()), paragraph.start()
            if content := _unescaped(paragraph[0]):
                document.entries.append(Entry(content, place=f"{name}, line {line}"))
        line += body.count("\n", counted)
    return document


def _fields(text: str, place: str) -> dict[str, Any]:
    try:
        fields = json.loads(text)
    except json.JSONDecodeError as error:
        raise ArgumentError(f"{place}: the fields are not JSON: {error.msg}.") from None
    if unknown := fields.keys() - DEFAULTS.keys():
        raise ArgumentError(f"{place}: there is no field `{min(unknown)}`.", hint=f"There are {', '.join(DEFAULTS)}.")
    return without_defaults(fields)


def _unescaped(text: str) -> str:
    def character(found: re.Match[str]) -> str:
        return found[0] if 0xD800 <= int(found[1]) <= 0xDFFF else chr(int(found[1]))

    return re.sub(r"&#([0-9]{1,6});", character, text.strip())
