"""Split an assistant's instruction or memory file into rules, and find the lists that they form.

A *rule* is a paragraph or a list item. Only the layout decides what introduces a list: its headings, the paragraphs
before it, and the last paragraph of each section that it is nested in. Code, tables and quotations count as items.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from enum import Enum, auto
from itertools import pairwise
from typing import Final

from msgspec import Struct

from memoradb.documents.paragraphs import FENCE, HEADING, blocks

from ..typed_text import without_private

INTRODUCTION_MAX: Final = 1_000
"""Characters of the paragraphs that introduce a list. The nearest one counts whatever its length."""
PLAIN_LIST_MAX: Final = 2_000
"""Characters up to which bullets directly below a heading come whole. A memory file may have hundreds."""

_BOLD_LEVEL: Final = 7
"""The level of a bold line that serves as a heading."""
_ITEM: Final = re.compile(r"( {0,3})(?:[-*+][ \t\xa0]+|(?=\d{1,3}[.)][ \t\xa0]))")
_NUMBER: Final = re.compile(r"(\d{1,3})[.)]\s")
_DISPLAYED: Final = re.compile(r"\s*(?:[|>]|[^\w\s*`\[(\"']{1,3}\s|\(?\w[.)]\s)")
_INCLUDE: Final = re.compile(r"^@\S+$", re.MULTILINE)
_POINTER: Final = re.compile(r"^[-*] \[[^]\n]*\]\([\w./-]+\.md\).*", re.MULTILINE)
_NO_RULE: Final = r"(?s:<!--.*?-->)|(?s:^## What's in Memory$.*)|\n(?=\n(?:\*\*(?:Why|How to apply)\b| +\S))"
"""Comments, Codex's index, and the blank line between a rule and its explanation."""
_CODE_BLOCK: Final = re.compile(r"(^[ \t]*(?:```.*?```|~~~.*?~~~))", re.DOTALL | re.MULTILINE)


class Shape(Enum):
    """How a rule is laid out."""

    PARAGRAPH = auto()
    ITEM = auto()
    """A list item, or a code block, which mostly illustrates one."""
    DISPLAY = auto()
    """A table, a quotation, or a list with bullets that Markdown does not know."""
    INCLUDE = auto()
    """A line that only names a file, as ``@PATH``. It is not stored."""


class Rule(Struct, eq=False):
    """A paragraph or a list item."""

    shape: Shape
    text: str
    path: str
    """The title and the headings above it."""
    section: tuple[int, ...]
    """The line numbers of those headings."""
    lead: str = ""
    """The text that ends in a colon directly before its list."""

    @property
    def content(self) -> str:
        """The text of its memory. Keys and the marks of erasures depend on it."""
        return "\n".join([*filter(None, (self.path, self.lead)), self.text])


class RuleList(Struct):
    """Rules that are read together. A rule that stands alone is a list of one."""

    heading: str
    """The path and the lead of its items."""
    items: list[Rule]
    introduction: list[Rule] = []
    context: list[Rule] = []
    """The paragraphs that introduce the sections around it."""

    @property
    def characters(self) -> int:
        """The length of its text."""
        return len(self.heading) + sum(len(rule.text) for rule in (*self.introduction, *self.items))

    @property
    def is_bound(self) -> bool:
        """Whether an introduction or numbers tie its items together."""
        return bool(self.introduction or self.items[0].lead or _NUMBER.match(self.items[0].text))

    @property
    def is_whole(self) -> bool:
        """Whether it is given whole or not at all."""
        return self.is_bound or len(self.items) == 1 or self.characters <= PLAIN_LIST_MAX


def former_text(text: str) -> str:
    """Return what releases up to 0.4.0 read of a file. They dropped includes and links to files, even in code."""
    return re.sub(f"{_NO_RULE}|{_INCLUDE.pattern}|{_POINTER.pattern}", "", without_private(text), flags=re.MULTILINE)


def rule_text(text: str, is_index: bool) -> str:
    """Remove what is no rule. In an index of memory files, that includes the links to them."""
    pieces = _CODE_BLOCK.split(re.sub(_NO_RULE, "", without_private(text), flags=re.MULTILINE))
    for place in range(0, len(pieces), 2):
        # As blocks of their own, these leave their neighbours the keys that ``former_text`` gives them.
        prose = _POINTER.sub("" if is_index else r"\n\g<0>\n", pieces[place])
        pieces[place] = _INCLUDE.sub(r"---\n\g<0>\n", prose)
    return "".join(pieces)


def split_rules(title: str, text: str) -> Iterator[Rule]:
    r"""Yield the rules of a text in order.

    >>> [rule.content for rule in split_rules("", "# Git\nNever:\n- push\n  - nor tag\n- rebase")]
    ['Git\nNever:\npush\n  - nor tag', 'Git\nNever:\nrebase']
    """
    headings = {0: (title, 0)}
    for (block, lines), (following, _) in pairwise([*blocks(text), ("", range(0))]):
        if heading := HEADING.fullmatch(block):
            level = len(heading[1]) if heading[1] else _BOLD_LEVEL
            headings = {above: named for above, named in headings.items() if above < level}
            has_text = following and not HEADING.fullmatch(following)
            if has_text or level < _BOLD_LEVEL:  # a bold line that heads nothing is a statement
                headings[level] = heading[2] or heading[3], lines.start
                continue
        path = " > ".join(dict.fromkeys(name for name, _ in headings.values() if name))
        section = tuple(line for _, line in headings.values())
        first, *items = _split_items(block)
        lead = first if items and first.rstrip("*_").endswith(":") else ""
        if first and not lead:
            yield Rule(_shape_of(first), first, path, section)
        for item in filter(None, items):
            yield Rule(Shape.ITEM, item, path, section, lead)


def _shape_of(text: str) -> Shape:
    if _INCLUDE.fullmatch(text):
        return Shape.INCLUDE
    if FENCE.match(text):
        return Shape.ITEM
    return Shape.DISPLAY if _DISPLAYED.match(text) else Shape.PARAGRAPH


def _split_items(block: str) -> list[str]:
    """Return the text before the outermost list items of a block, and then those."""
    parts, indent, is_code = [""], 3, False
    for line in block.splitlines(keepends=True):
        is_code ^= bool(FENCE.match(line))
        if not is_code and (item := _ITEM.match(line)) and len(item[1]) <= indent:
            parts.append(line[item.end() :])
            indent = len(item[1])
        else:
            parts[-1] += line
    return [part.rstrip() for part in parts]


def group_rules(rules: Iterable[Rule]) -> list[RuleList]:
    """Put each rule of one file into a list."""
    sections: dict[tuple[int, ...], list[Rule]] = {}
    for rule in rules:
        sections.setdefault(rule.section, []).append(rule)
    found: list[RuleList] = []
    for section, own in sections.items():
        outer = (sections.get(section[:depth]) for depth in range(1, len(section)))
        context = [above[-1] for above in outer if above and above[-1].shape is Shape.PARAGRAPH]
        for listed in _lists_in(own):
            listed.context = context
            found.append(listed)
    return found


def _lists_in(section: list[Rule]) -> list[RuleList]:
    found: list[RuleList] = []
    paragraphs: list[Rule] = []
    for rule in section:
        follows_list = bool(found) and not paragraphs and found[-1].items[-1].shape is Shape.ITEM
        if rule.shape is Shape.PARAGRAPH or (rule.shape is Shape.DISPLAY and follows_list):  # such as a tip
            paragraphs.append(rule)
            continue
        if found and _continues(found[-1], rule, paragraphs):
            found[-1].items += [*paragraphs, rule]
        else:
            start = _start_of_introduction(paragraphs)
            found += (RuleList(rule.path, [paragraph]) for paragraph in paragraphs[:start])
            found.append(RuleList(f"{rule.path}\n{rule.lead}".strip("\n"), [rule], paragraphs[start:]))
        paragraphs = []
    return found + [RuleList(paragraph.path, [paragraph]) for paragraph in paragraphs]


def _continues(listed: RuleList, rule: Rule, between: list[Rule]) -> bool:
    """Return whether a rule belongs to the list before it. Only numbered steps go on after a paragraph."""
    if (number := _NUMBER.match(rule.text)) and int(number[1]) > 1:
        return True
    if rule.shape is Shape.INCLUDE and listed.items[-1].shape is not Shape.INCLUDE:
        return False
    return not between and rule.lead in ("", listed.items[-1].lead)


def _start_of_introduction(paragraphs: list[Rule]) -> int:
    characters = 0
    for place in reversed(range(len(paragraphs))):
        characters += len(paragraphs[place].text)
        if characters > INTRODUCTION_MAX:
            return min(place + 1, len(paragraphs) - 1)
    return 0
