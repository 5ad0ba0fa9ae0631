"""Read Markdown and Obsidian notes.

Each paragraph is a memory about its note and the notes it links to, so links meet at entities. Tags become concepts.
In an assistant's memory file, each list item is a memory too, so that one rule can be corrected.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from pathlib import PurePosixPath
from typing import Any, Final
from unicodedata import normalize
from urllib.parse import unquote

import yaml

from memoradb.memory.operations.transfer import Document

from ..files import File
from ..typed_text import without_private
from .documents import Reading
from .paragraphs import paragraphs

SUFFIXES: Final = (".md", ".markdown", ".mdx")

_FRONT_MATTER: Final = re.compile(r"\s*---[ \t]*\n(.*?)^(?:---|\.\.\.)[ \t]*$", re.DOTALL | re.MULTILINE)
_CODE: Final = re.compile(r"(```|~~~).*?(?:\1|\Z)|`[^`\n]*`", re.DOTALL)
_LINK: Final = re.compile(r"\[\[([^\[\]\n]+)\]\]|\]\(<?([^()<>:#\n]+\.(?:md|markdown))[#>) ]")
_ATTACHMENT: Final = re.compile(r"\.(?:png|jpe?g|gif|svg|webp|avif|bmp|pdf|mp[34]|m4a|wav|ogg|mov|webm|canvas|base)")
_TAG: Final = re.compile(r"(?<!\S)#(?!\d+\b)(\w[\w/-]*)")
_DAY: Final = re.compile(r"\d{4}-\d\d-\d\d")
_INTERPRETED: Final = ("title", "tags", "tag", "date", "created")
_NO_RULE: Final = re.compile(
    r"(?s:<!--.*?-->)|^@\S+$|^[-*] \[[^]\n]*\]\([\w./-]+\.md\).*|(?s:^## What's in Memory$.*)"
    r"|\n(?=\n(?:\*\*(?:Why|How to apply)\b| +\S))",
    re.MULTILINE,
)
"""Comments, pointers to other files, and the blank line between a rule and its explanation."""


class Vault:
    """The notes of one import."""

    def __init__(self, files: Sequence[File], reading: Reading) -> None:
        self._reading = reading
        self._names = {file.name.stem.casefold() for file in files}

    def read(self, file: File, text: str) -> Document:
        """Convert a note."""
        reading, name = self._reading, file.name.stem
        fields, body = self._front_matter(text, _INTERPRETED, keeps_others=True)
        tags = re.findall(r"[^\s,#][^,#]*", ",".join(fields["tags"] + fields["tag"]))
        times = (*fields["date"], *fields["created"], *_DAY.findall(name), file.modified)
        at = next(filter(None, map(reading.time, times)), None)
        items: list[dict[str, Any]] = []
        for content in paragraphs(" ".join(fields["title"]) or name, body):
            prose = _CODE.sub(" ", content)
            about, concepts = [name, *self._links(prose)], [*map(str.strip, tags), *_TAG.findall(prose)]
            items.append(
                reading.item("note", content, at, session=f"notes/{file.name}", about=about, concepts=concepts)
            )
        if not items:
            reading.report.skipped.add("empty notes", reading.place)
        return reading.document(items, id=file.origin)

    def read_rules(self, file: File, text: str, **options: Any) -> Document:
        """Convert an assistant's memory file."""
        fields, body = self._front_matter(text, ("name", "paths"), keeps_others=False)
        body = _NO_RULE.sub("", without_private(body))
        rules = paragraphs(", ".join(fields["name"] + fields["paths"]), body, split_lists=True)
        items = (self._reading.item("rule", rule, file.modified, **options) for rule in rules)
        return self._reading.document(items, id=file.origin)

    def _front_matter(self, text: str, names: Sequence[str], keeps_others: bool) -> tuple[dict[str, list[str]], str]:
        """Return the named fields, and the text, in which the other fields may be the first paragraph."""
        text = normalize("NFC", re.sub(r"\r*\n|\r", "\n", text.rstrip("\0\x1a")))
        fields: dict[str, list[str]] = {name: [] for name in names}
        if not (found := _FRONT_MATTER.match(text)):
            return fields, text
        try:
            root = yaml.compose(found[1], yaml.BaseLoader)  # builds no objects, and expands no aliases
        except (yaml.YAMLError, RecursionError, ValueError):
            self._reading.report.warnings.add("front matter kept as text because it is not YAML", self._reading.place)
            return fields, text
        if not isinstance(root, yaml.MappingNode):
            return fields, text
        others: list[str] = []
        for key, value in root.value:
            if isinstance(key.value, str) and key.value.lower() in fields:
                values = value.value if isinstance(value, yaml.SequenceNode) else [value]
                fields[key.value.lower()] = [one.value for one in values if isinstance(one, yaml.ScalarNode)]
            elif value.value and keeps_others:
                others.append(found[1][key.start_mark.index : value.end_mark.index].strip())
        return fields, "\n".join((*others, text[found.end() :]))

    def _links(self, prose: str) -> Iterator[str]:
        for wiki, markdown in _LINK.findall(prose):
            path = PurePosixPath(re.split(r"\\?\||[#^]", wiki)[0].strip() or unquote(markdown))
            name = path.stem if path.suffix.lower() in SUFFIXES else path.name
            if name and not _ATTACHMENT.fullmatch(path.suffix.lower()):
                if name.casefold() not in self._names:
                    self._reading.report.warnings.add("links to missing notes", f"{self._reading.place}: {name}")
                yield name
