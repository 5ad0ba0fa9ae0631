"""Read Markdown notes, as people, Obsidian, Logseq and Notion write them.

Each item is a memory about its note and the notes it links to, so links meet at entities. Tags become concepts.
Earlier releases stored whole paragraphs. A document names those as ``former``, so that what a person did to them holds.

A note's day is that of its journal name, or else its field ``date`` or ``created``, a day within its name, or the
file's time. The fields of the front matter are one memory. A long text is split, and each part of a table repeats its
header.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from datetime import datetime
from functools import cached_property
from pathlib import PurePosixPath
from typing import Any, Final
from unicodedata import normalize
from urllib.parse import quote, unquote

import yaml

from memoradb.core.text.text_files import Undecodable
from memoradb.documents.markup import FRONT_MATTER, NOTION_ID, REMOVED, without_markup
from memoradb.documents.outlines import PATH_MAX, TEXT_MAX, Piece, numbered_parts, pieces, without_false_headings
from memoradb.documents.paragraphs import numbered_paragraphs, paragraphs, with_line_feeds
from memoradb.memory.model.clippings import CLIPPED_TAG, names_origin
from memoradb.memory.model.conversation import Kind
from memoradb.memory.model.keys import import_key
from memoradb.memory.transfer.declarations import Document
from memoradb.memory.transfer.includes import MARKDOWN_SUFFIXES

from ..decoding import decode
from ..files import READ_ERRORS, File
from ..report import Report
from . import basic_memory
from .chats import is_chat
from .days import YEAR_LAST, day_in
from .documents import Reading

SUFFIXES: Final = MARKDOWN_SUFFIXES
NAME_MAX: Final = 200
"""Characters of a title that names an entity."""

_CODE: Final = re.compile(r"(```|~~~).*?(?:\1|\Z)|`[^`\n]*`", re.DOTALL)
_LINK: Final = re.compile(r"\[\[([^\[\]\n]+)\]\]|\]\(<?([^()<>:#\n]+\.(?:md|markdown))[#>) ]")
_ATTACHMENT: Final = re.compile(r"\.(?:png|jpe?g|gif|svg|webp|avif|bmp|pdf|mp[34]|m4a|wav|ogg|mov|webm|canvas|base)")
_TAG: Final = re.compile(r"#(?<!\S#)(?!\d+\b)(\w[\w/-]*)")
_UUID: Final = r"[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}"
_BLOCK_ID: Final = re.compile(rf"\bid:: ({_UUID})")
_REFERENCE: Final = re.compile(rf"\[([^\[\]\n]*)\]\(\(\({_UUID}\)\)\)|\(\(({_UUID})\)\)")
_PAGE_PROPERTIES: Final = re.compile(r"\s*+(?:- )?(?:[ \t]*+[\w.-]++::.*\n?)+")
_INTERPRETED_PROPERTY: Final = re.compile(r"(?<!\S)(title|tags):: (.*)", re.IGNORECASE)
_OPENING_FIELDS: Final = re.compile(r"\s*+(?:(?:#.*+|!\[.*+|(?:- )?[\w -]{1,40}::?(?: .*+)?)(?:\s++|\Z))*+")
"""The lines of the form ``Name: value`` before any prose, as Notion, Logseq and Readwise write properties."""
_NOTION_DATE: Final = re.compile(r"^(?:Date|Created(?: time)?): (.*)", re.MULTILINE | re.IGNORECASE)
_SETTING: Final = re.compile(
    r"^(?:u?u?id|cssclass(?:es)?|\w+-plugin):.*(?:\n[ -].*)*|^[\w -]+:[ \"']*$(?!\n[ -])", re.M
)
"""Fields of front matter that only an editor needs, and those left without a value."""
_INTERPRETED: Final = ("title", "tags", "tag", "date", "created")


class Vault:
    """The notes of one import."""

    def __init__(self, files: Sequence[File], reading: Reading) -> None:
        self._reading, self._files = reading, files
        self._names = {name_of(file).casefold() for file in files}
        orders = {
            int(one[1]) > 12
            for one in map(YEAR_LAST.search, self._names)
            if one and max(map(int, one.groups()[:2])) > 12
        }
        stems = [file.name.stem for file in files if file.name.suffix.lower() in SUFFIXES]
        short = [found[1] for stem in stems if (found := re.search(r" ([0-9a-f]{5})$", stem))]
        self._has_short_ids = len(short) == len(stems) > 2 and not "".join(short).isdigit()  # Notion, in 2022
        self._is_from_notion = self._has_short_ids or any(map(NOTION_ID.search, stems))
        self._is_day_first = orders.pop() if len(orders) == 1 else None

    def read(self, file: File, text: str, is_template: bool = False) -> Document:
        """Convert a note. A template has no items."""
        document = self._read(file, text, is_template, is_plain=False)
        if file.name.suffix.lower() not in SUFFIXES and re.search(r"[\r\n](?:===|---)", text):
            plain = self._read(file, text, is_template, is_plain=True)
            # Earlier releases took any rule below a short line for an underline.
            return self._reading.replacing(plain, document)
        return document

    def _read(self, file: File, text: str, is_template: bool, is_plain: bool) -> Document:
        fields, head, body = self.front_matter(text, _INTERPRETED, self._reading.report)
        former = _former(file, fields, head + body)
        # The body begins on the line that closes the front matter.
        lines_above = with_line_feeds(text).count("\n") - body.count("\n")
        if is_template:
            return self.document(file, [], former.values(), Kind.NOTES)
        is_clipped = names_origin(head) or names_origin(_opening_fields(body))
        if properties := _PAGE_PROPERTIES.match(body):
            for key, value in _INTERPRETED_PROPERTY.findall(properties[0]):
                fields[key.lower()].append(re.sub(r"\[\[|\]\]", "", value).strip())
            body = _INTERPRETED_PROPERTY.sub("", properties[0]) + body[properties.end() :]
        if self._has_short_ids:
            body = re.sub(r"(?<=%20)[0-9a-f]{5}(?=[./])", "0" * 32, body)
        name, body = name_of(file), without_markup(body)
        if is_plain:
            body = without_false_headings(body)
        heading = re.match(r"\s*# +(.+)", body.replace(REMOVED, ""))
        if self._has_short_ids or NOTION_ID.search(file.name.stem):  # Notion cuts a long title short in the file's name
            name = heading[1].strip() if heading else name
            fields["date"] += _NOTION_DATE.findall("\n".join(body.split("\n\n", 2)[:2]))
        title = " ".join(without_markup(" ".join(fields["title"])).replace(REMOVED, "").split())
        at, name = self._time(file, name, (*fields["date"], *fields["created"], title)), self._page(name)
        titles = [name, self._page(title), self._page(heading[1].strip()) if heading and "[" not in heading[1] else ""]
        title = title or name
        tags = [tag.strip() for tag in re.findall(r"[^\s,#][^,#]*", ",".join(fields["tags"] + fields["tag"]))]
        if has_meaning := basic_memory.is_its_note(head):
            head = basic_memory.SETTINGS.sub("", head)
        offset, head = head.count("\n"), _SETTING.sub("", re.sub("[\1\2]", "", without_markup(head)))
        found = [Piece(title, head, [*range(offset)], [])] if (head := re.sub(r"\n+", "\n", head).strip()) else []
        items: list[tuple[dict[str, Any], set[str]]] = []
        for piece in (*found, *pieces(title, "\n" * offset + body)):
            keys = {former[line] for line in piece.lines if line in former}
            path = self._resolved(piece.path, keys)[:PATH_MAX]
            numbers = [number - offset + lines_above + 1 for number in piece.own_lines]
            for part, first, last in numbered_parts(self._resolved(piece.text, keys)) if piece.text else [("", 0, 0)]:
                prose = _CODE.sub(" ", content := f"{path}\n{part}".strip("\n"))
                if has_meaning:
                    prose, part = map(self._linked_names.resolve_links, (prose, part))
                about, concepts = [*titles, *self._links(prose)], [*tags, *_TAG.findall(prose)]
                options: dict[str, Any] = {"concepts": concepts}
                if has_meaning:
                    options = basic_memory.meaning_of(title[:NAME_MAX], part, concepts)
                lines = [numbers[first], numbers[last]] if numbers else [1, lines_above + 1]
                items.append((self.item(file, content, at, about, location={"lines": lines}, **options), keys))
        kind = Kind.CLIPPING if is_clipped or CLIPPED_TAG in map(str.casefold, tags) else Kind.NOTES
        kind = Kind.GROUP if is_chat(text, needs_times=True) else kind
        document = self.document(file, items, former.values(), kind)
        document["is_dated"] = at is not None
        return document

    def item(self, file: File, content: str, at: Any, about: Iterable[str], **options: Any) -> dict[str, Any]:
        """Build an item of a note or document. A time without a zone is left for the store to place in its own."""
        session = f"notes/{NOTION_ID.sub('', str(file.name))}"
        names = [name for name in dict.fromkeys(about) if len(name) <= NAME_MAX]
        item = self._reading.item("note", content, file.modified, session=session, about=names, **options)
        return item | {"at": at} if at else item

    def document(
        self, file: File, items: list[tuple[dict[str, Any], set[str]]], former: Iterable[str], kind: Kind
    ) -> Document:
        """Build a document from items, each with the ``former`` keys that it replaces."""
        successors: dict[str, list[str]] = {key: [] for key in former}
        for item, keys in items:
            for key in sorted(keys):
                successors.setdefault(key, []).append(item["key"])
        for item, _ in items:  # a paragraph that is an item as it stands is not replaced
            successors.pop(_key(item["content"]) if self._reading.project else item["key"], None)
        document = self._reading.document((item for item, _ in items), id=file.origin, kind=kind)
        document["former"], document["path"] = successors, path_of(file.origin)
        return document

    def _page(self, name: str) -> str:
        """Return one name for a journal page, however its day is written."""
        day = day_in(name, self._is_day_first)
        return day[0] if day and day[1] else name

    def _time(self, file: File, name: str, stated: Iterable[str]) -> str | None:
        in_folders = re.search(r"\d{4}/\d\d/\d\d(?=\.\w+$)", file.origin.replace("\\", "/"))
        day = day_in(in_folders[0] if in_folders else name, self._is_day_first)
        if day and day[1]:
            return day[0]
        for value in filter(None, stated):
            with suppress(ValueError):
                return datetime.fromisoformat(value.strip()).isoformat()
            if found := day_in(value, self._is_day_first):
                return found[0]
            if re.fullmatch(r"\d{10}|\d{13}", value) and (time := self._reading.time(value)):
                return time.isoformat()
        if not day and (unclear := next(filter(YEAR_LAST.search, (name, *stated)), None)):
            what = "dates ignored because the order of day and month is unclear"
            self._reading.report.warnings.add(what, f"{self._reading.place}: {unclear:.40}")
        return day[0] if day else None

    def _resolved(self, text: str, keys: set[str], depth: int = 2) -> str:
        """Replace Logseq's block references by their text, and add the former keys of that text to ``keys``."""

        def replacement(found: re.Match[str]) -> str:
            if not found[2] or not depth:
                return found[1] or ""
            if found[2] not in self._blocks:
                self._reading.report.warnings.add("references to missing blocks", self._reading.place)
                return ""
            block, former = self._blocks[found[2]]
            keys.update(former)
            return self._resolved(block[:TEXT_MAX], keys, depth - 1)[:TEXT_MAX]

        return (_REFERENCE.sub(replacement, text) if "((" in text else text).rstrip()

    @cached_property
    def _linked_names(self) -> basic_memory.Names:
        return basic_memory.Names(
            name_of(file)[:NAME_MAX] for file in self._files if file.name.suffix.lower() in SUFFIXES
        )

    @cached_property
    def _blocks(self) -> dict[str, tuple[str, set[str]]]:
        """The text and the former keys of each block that has an id. They are read when the first is needed."""
        blocks: dict[str, tuple[str, set[str]]] = {}
        for file in self._files:
            if file.name.suffix.lower() not in SUFFIXES or is_backup(file):
                continue
            with suppress(Undecodable, *READ_ERRORS):  # reported in the file's own turn
                text = "".join(decode(file.chunks(), self._reading.encoding, ""))
                if _BLOCK_ID.search(text):
                    fields, head, body = self.front_matter(text, _INTERPRETED, Report())
                    former, body = _former(file, fields, head + body), "\n" * head.count("\n") + body
                    blocks |= _identified(body, former)
        return blocks

    def former_paragraphs(self, file: File, text: str) -> dict[str, str]:
        """Return the paragraphs that earlier releases stored of a note, by their keys."""
        fields, head, body = self.front_matter(text, _INTERPRETED, Report())
        found = paragraphs(" ".join(fields["title"]) or file.name.stem, head + body)
        return {_key(paragraph): paragraph for paragraph in found}

    def front_matter(self, text: str, names: Sequence[str], report: Report) -> tuple[dict[str, list[str]], str, str]:
        """Return the named fields, the lines of the other fields, and the text after them."""
        text = normalize("NFC", with_line_feeds(text.rstrip("\0\x1a")))
        fields: dict[str, list[str]] = {name: [] for name in names}
        if not (found := FRONT_MATTER.match(text)):
            return fields, "", text
        try:
            root = yaml.compose(found[1], yaml.BaseLoader)  # builds no objects, and expands no aliases
        except yaml.YAMLError, RecursionError, ValueError:
            report.warnings.add("front matter kept as text because it is not YAML", self._reading.place)
            return fields, "", text
        if not isinstance(root, yaml.MappingNode):
            return fields, "", text
        others: list[str] = []
        for key, value in root.value:
            if isinstance(key.value, str) and key.value.lower() in fields:
                values = value.value if isinstance(value, yaml.SequenceNode) else [value]
                fields[key.value.lower()] = [one.value for one in values if isinstance(one, yaml.ScalarNode)]
            elif value.value:
                others.append(found[1][key.start_mark.index : value.end_mark.index].strip())
        return fields, "".join(f"{other}\n" for other in others), text[found.end() :]

    def _links(self, prose: str) -> Iterator[str]:
        for wiki, markdown in _LINK.findall(prose):
            path = PurePosixPath(re.split(r"\\?\||[#^]", wiki)[0].strip() or unquote(markdown))
            name = path.stem if path.suffix.lower() in SUFFIXES else path.name
            name = str(path) if str(path).casefold() in self._names else name  # a page in a Logseq namespace
            if name and not _ATTACHMENT.fullmatch(path.suffix.lower()):
                if name.casefold() not in self._names and not day_in(name) and not self._is_from_notion:
                    self._reading.report.warnings.add("links to missing notes", f"{self._reading.place}: {name}")
                yield self._page(name)


def name_of(file: File) -> str:
    """Return the name of a note, without Notion's id and Logseq's escapes."""
    return unquote(NOTION_ID.sub("", file.name.stem)).replace("___", "/") or file.name.stem


def path_of(origin: str) -> str:
    """Return a path as text that a store accepts, whatever its bytes."""
    return quote(origin, errors="surrogateescape")


def is_backup(file: File) -> bool:
    """Return whether a file is Logseq's copy of an earlier state of a page."""
    return bool(re.search(r"(?:^|/)logseq/(?:bak|version-files)/", str(file.name)))


def _opening_fields(body: str) -> str:
    found = _OPENING_FIELDS.match(body)
    return found[0] if found else ""


def _key(paragraph: str) -> str:
    return import_key("note", paragraph)


def _former(file: File, fields: dict[str, list[str]], text: str) -> dict[int, str]:
    """Return for each line the key of the paragraph that earlier releases stored it in."""
    found = numbered_paragraphs(" ".join(fields["title"]) or file.name.stem, text)
    return {line: key for paragraph, lines in found for key in [_key(paragraph)] for line in lines}


def _identified(body: str, former: dict[int, str]) -> dict[str, tuple[str, set[str]]]:
    """Return the first line of each block that has an id, which is what Logseq shows for a reference."""
    blocks, text, keys = dict[str, tuple[str, set[str]]](), "", set[str]()
    for number, (line, clean) in enumerate(zip(body.split("\n"), without_markup(body).split("\n"), strict=True)):
        if re.match(r"\s*-(?:\s|$)|#+ ", clean):
            text = ""
        if not text and (text := re.sub(r"^\s*(?:-(?:\s+|$))?(?:#+ )?", "", re.sub("[\1\2]", "", clean)).strip()):
            keys = {former[number]} if number in former else set()
        if found := _BLOCK_ID.search(line):
            blocks[found[1]] = text, keys
    return blocks
