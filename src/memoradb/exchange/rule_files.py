"""Convert an assistant's instruction or memory file, with the files that it includes, into one document."""

from __future__ import annotations

import os
import posixpath
from collections import defaultdict, deque
from collections.abc import Collection, Iterator
from pathlib import Path
from typing import Any, Final

from memoradb.core.text.text_files import Undecodable
from memoradb.documents.paragraphs import with_line_feeds
from memoradb.memory.model.conversation import Kind
from memoradb.memory.operations.remind import BRIEFING_BYTES
from memoradb.memory.text.normalising import fold
from memoradb.memory.text.secrets import stored_forms
from memoradb.memory.transfer import includes
from memoradb.memory.transfer.declarations import Document, ItemList
from memoradb.memory.transfer.instruction_files import FILE_BYTES_MAX

from .decoding import decode
from .files import READ_ERRORS, File, on_disk
from .formats.documents import Reading
from .formats.notes import Vault
from .formats.rules import Rule, RuleList, Shape, former_text, group_rules, rule_text, split_rules

DEPTH_MAX: Final = 10
"""The most includes that may lead to a file."""

_TOO_LONG: Final = "lists that are too long for a briefing, and are left out of it; divide them with headings"


class RuleFile:
    """Reads one file. ``others`` are the paths that the import reads anyway, and ``options`` those of each item."""

    def __init__(self, vault: Vault, reading: Reading, others: Collection[str], **options: Any) -> None:
        self._vault, self._reading, self._others, self._options = vault, reading, others, options
        self._included: set[str] = set()
        self._items: dict[Rule, dict[str, Any]] = {}
        self._replaced = defaultdict[Rule, set[str]](set)
        """The keys under which earlier releases stored the text of a rule."""
        self._former: list[str] = []
        self._former_lengths = defaultdict[str, list[int]](list)

    def read(self, file: File, text: str) -> Document:
        """Convert the file."""
        lists: list[ItemList] = []
        for listed in self._lists(file, text, ()):
            lists += self._by_keys(listed)
            if listed.is_whole and listed.characters > BRIEFING_BYTES:
                self._reading.report.warnings.add(_TOO_LONG, f"{file.name}: {listed.items[0].path}".rstrip(": "))
        items = [(item, self._replaced[rule]) for rule, item in self._items.items()]
        document = self._vault.document(file, items, self._former, Kind.INSTRUCTIONS)
        document["lists"], document["former_lengths"] = lists, dict(self._former_lengths)
        return document

    def _by_keys(self, listed: RuleList) -> Iterator[ItemList]:
        def keys(rules: list[Rule]) -> list[str]:
            return [self._items[rule]["key"] for rule in rules]

        items = keys(listed.items)
        are_unrelated = not (listed.heading or listed.is_bound)
        for together in [[key] for key in items] if are_unrelated else [items]:
            yield ItemList(
                heading=listed.heading,
                context=keys(listed.context),
                introduction=keys(listed.introduction),
                items=together,
                is_whole=listed.is_whole or are_unrelated,
            )

    def _lists(self, file: File, text: str, including: tuple[str, ...]) -> list[RuleList]:
        """Return the lists of a file and of those that it includes. ``including`` has the files that led to it."""
        fields, _, body = self._vault.front_matter(text, ("name", "paths"), self._reading.report)
        title = ", ".join(fields["name"] + fields["paths"])
        rules = list(split_rules(title, rule_text(body, is_index=file.name.name == "MEMORY.md")))
        stored = [rule for rule in rules if rule.shape is not Shape.INCLUDE]
        for rule, lines in zip(stored, _lines_of(stored, text), strict=True):
            location = {"lines": lines} | ({"path": self._path_of(file)} if including else {})
            self._items[rule] = self._item(file, rule) | {"location": location}
        self._replace_misread(file, stored, list(split_rules(title, former_text(body))))
        if not including:
            self._replace_paragraphs(file, text, stored)
        found: list[RuleList] = []
        for listed in group_rules(rules):
            included = list(self._included_lists(file, listed, (*including, file.origin)))
            listed.items = [rule for rule in listed.items if rule.shape is not Shape.INCLUDE]
            found += [listed, *included] if listed.items else included
        return found

    def _included_lists(self, file: File, outer: RuleList, including: tuple[str, ...]) -> Iterator[RuleList]:
        """Yield the lists of the files that a list includes. What introduces an include also introduces them."""
        for rule in (*outer.introduction, *outer.items):
            for name in includes.mentions(f"{rule.lead}\n{rule.text}"):
                target = includes.target_of(file.origin, name)
                is_file = not self._reading.uploaded_as and os.path.isfile(target)
                if not (rule.shape is Shape.INCLUDE or includes.is_markdown(name) or is_file):
                    continue
                leading = outer.introduction if rule.shape is Shape.INCLUDE else [rule]
                for listed in self._include(target, including, f"{file.name}: @{name}"):
                    if listed.items[0].path or listed.introduction:
                        listed.context = [*outer.context, *leading, *listed.context]
                    else:
                        listed.context, listed.introduction = outer.context, leading
                    listed.heading = f"{rule.path}\n{listed.heading}".strip("\n")
                    yield listed

    def _include(self, target: str, including: tuple[str, ...], place: str) -> list[RuleList]:
        """Read an included file once, or report why it is skipped."""
        report = self._reading.report
        if target not in including and (target in self._others or target in self._included):
            return []
        if refusal := self._refusal(target, including):
            report.skipped.add(f"includes that {refusal}", place)
            return []
        self._included.add(target)
        try:
            file = on_disk(Path(target), os.path.basename(target))
            text = "".join(decode(file.chunks(), self._reading.encoding, str(file.name)))
        except Undecodable as error:
            report.skipped.add("includes that cannot be read as text", f"{place}: {error.explanation}")
            return []
        except READ_ERRORS:
            report.skipped.add("includes that cannot be read as text", place)
            return []
        report.read["included files"] += 1
        return self._lists(file, text, including)

    def _refusal(self, target: str, including: tuple[str, ...]) -> str | None:
        if self._reading.uploaded_as:
            return "were not uploaded"
        if target in including:
            return "form a cycle"
        if len(including) > DEPTH_MAX:
            return f"are nested more than {DEPTH_MAX} deep"
        if refusal := includes.refusal(including[-1], target):
            return refusal
        if not os.path.isfile(target):
            return "name no file"
        return f"have over {FILE_BYTES_MAX >> 20} MB" if os.path.getsize(target) > FILE_BYTES_MAX else None

    def _path_of(self, included: File) -> str:
        """Return the path of an included file, seen from the source."""
        folder = os.path.dirname(self._reading.origin)
        try:
            relative = os.path.relpath(included.origin, folder)
        except ValueError:  # on another drive
            return included.name.name
        return self._reading.valid(posixpath.normpath(Path(self._reading.file).parent.joinpath(relative).as_posix()))

    def _item(self, file: File, rule: Rule) -> dict[str, Any]:
        return self._reading.item("rule", rule.content, file.modified, **self._options)

    def _replace_misread(self, file: File, rules: list[Rule], earlier: list[Rule]) -> None:
        """Pair the rules that 0.4.0 read differently with those that have their lines now."""
        unchanged = {rule.content for rule in rules} & {rule.content for rule in earlier}
        by_line = defaultdict[str, list[Rule]](list)
        for rule in rules:
            for line in () if rule.content in unchanged else _words_by_line(f"{rule.lead}\n{rule.text}"):
                by_line[line].append(rule)
        for old in (rule for rule in earlier if rule.content not in unchanged):
            for line in _words_by_line(old.text):
                for rule in by_line[line]:
                    self._replaced[rule].add(self._item(file, old)["key"])
            for line in _words_by_line(f"{old.lead}\n{old.text}"):  # it may have been erased for its lead
                for rule in by_line[line]:
                    self._former_lengths[self._items[rule]["key"]] += map(len, stored_forms(old.content))

    def _replace_paragraphs(self, file: File, text: str, rules: list[Rule]) -> None:
        """Pair rules with the whole paragraphs of releases that read the file as a note."""
        by_line = defaultdict[str, set[str]](set)
        for key, paragraph in self._vault.former_paragraphs(file, text).items():
            self._former.append(key)
            for line in _words_by_line(rule_text(paragraph.partition("\n")[2], is_index=False)):
                by_line[line].add(key)
        for rule in rules:
            for line in _words_by_line(rule.content):
                self._replaced[rule] |= by_line[line]


def _lines_of(rules: list[Rule], text: str) -> Iterator[list[int] | None]:
    """Yield the first and last line of each rule of a file, as far as its words are there as they were written."""
    numbers = defaultdict[str, deque[int]](deque)
    for number, line in enumerate(with_line_feeds(text).split("\n"), 1):
        for words in _words_by_line(line):
            numbers[words].append(number)
    last = 0
    for rule in rules:
        found: list[int] = []
        for words in _words_by_line(rule.text):
            while numbers[words] and numbers[words][0] <= last:
                numbers[words].popleft()
            if numbers[words]:
                found.append(last := numbers[words].popleft())
        yield [found[0], found[-1]] if found else None


def _words_by_line(text: str) -> Iterator[str]:
    return filter(None, (fold(line.lstrip("-*+ \t")) for line in text.split("\n") if "```" not in line))
