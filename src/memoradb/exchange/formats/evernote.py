"""Stream the notes of an Evernote export (ENEX). Attachments, which are most of such a file, are never held."""

from __future__ import annotations

import re
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator
from html import unescape
from pathlib import PurePath
from typing import Final, TypeAlias
from xml.parsers import expat

from memoradb.core.errors import ArgumentError
from memoradb.documents.pages import MARKUP_BYTES_MAX, Unreadable, is_clipped, markdown_of
from memoradb.memory.transfer.declarations import Document

from .conversations import NOT_TEXT
from .documents import Reading
from .note_apps import ENCRYPTED, note

_Fields: TypeAlias = defaultdict[str, list[str]]
"""The texts of a note's elements, by their paths below the note."""
_WANTED: Final = (
    "title",
    "content",
    "created",
    "updated",
    "tag",
    "task/title",
    "task/taskStatus",
    "note-attributes/source",
    "note-attributes/source-url",
)
_DEPTH_MAX: Final = 100
_CONTROL: Final = re.compile("[\0-\x08\x0b\x0c\x0e-\x1f]")
"""Evernote writes these although XML forbids them."""


def is_export(head: str) -> bool:
    """Return whether a text starts like an export."""
    return bool(re.match(r"\s*(?:<[?!][^>]*>\s*)*<(?:!DOCTYPE )?en-export\b", head[:4096]))


def notebook(pieces: Iterable[str], reading: Reading) -> Iterator[Document]:
    """Yield the notes. At damage, raise ``ArgumentError`` after the whole ones before it."""
    report, seen = reading.report, Counter[object]()
    for fields in _Parser().notes(pieces):
        title, content, created, updated = (
            "".join(fields[name]) for name in ("title", "content", "created", "updated")
        )
        report.read["Evernote notes"] += 1
        report.skipped.add(NOT_TEXT, count=content.count("<en-media"))
        report.skipped.add(ENCRYPTED, title, content.count("<en-crypt"))
        try:
            text = "\n\n".join((markdown_of(content), "\n".join(fields["task"]), *fields["note-attributes/source-url"]))
        except Unreadable as error:
            report.failed.add(str(error), f"{reading.place}: {title}")
            continue
        same = "evernote", PurePath(reading.origin).stem, created, title  # an export has no ids
        seen[same] += 1
        is_foreign = is_clipped(
            "".join(fields["note-attributes/source"]), "".join(fields["note-attributes/source-url"])
        )
        yield note(reading, "Evernote", (same, seen[same]), title, text, created, updated, fields["tag"], is_foreign)


class _Parser:
    def __init__(self) -> None:
        self._path: list[str] = []
        self._text: list[str] = []
        self._characters = 0
        self._fields: _Fields = defaultdict(list)
        self._whole: list[_Fields] = []

    def notes(self, pieces: Iterable[str]) -> Iterator[_Fields]:
        """Yield each note as soon as it ends."""
        parser = expat.ParserCreate("utf-8")
        parser.buffer_text = True
        parser.StartElementHandler = self._start
        parser.EndElementHandler = self._end
        parser.CharacterDataHandler = self._add
        parser.SkippedEntityHandler = lambda name, _: self._add(unescape(f"&{name};"))
        parser.EntityDeclHandler = self._refuse_entity
        try:
            for number, piece in enumerate(pieces):
                parser.Parse(_CONTROL.sub(" ", piece if number else piece.lstrip()).encode(errors="surrogatepass"))
                yield from self._whole
                self._whole.clear()
            parser.Parse(b"", True)
        except expat.ExpatError as error:
            yield from self._whole
            raise ArgumentError(f"its XML is damaged ({error}); the notes before that were read") from None
        yield from self._whole

    def _refuse_entity(self, *_: object) -> None:
        raise ArgumentError("it declares XML entities, which Evernote never does")

    def _start(self, name: str, _: object) -> None:
        if len(self._path) == _DEPTH_MAX or self._path[2:] == ["content"]:
            raise expat.ExpatError(f"<{name}> is out of place")
        self._path.append(name)

    def _add(self, text: str) -> None:
        if self._characters <= 2 * MARKUP_BYTES_MAX and "/".join(self._path[2:]) in _WANTED:  # enough to be refused
            self._text.append(text)
            self._characters += len(text)

    def _end(self, name: str) -> None:
        path, fields = "/".join(self._path[2:]), self._fields
        if path in _WANTED:
            fields[path].append("".join(self._text).strip())
            self._text, self._characters = [], 0
        elif path == "task":
            tick = "x" if fields.pop("task/taskStatus", None) == ["completed"] else " "
            fields["task"].append(f"- [{tick}] {''.join(fields.pop('task/title', ()))}")
        elif self._path[1:] == ["note"]:
            self._whole.append(fields)
            self._fields = defaultdict(list)
        self._path.pop()
