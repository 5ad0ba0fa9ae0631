"""Split Markdown into paragraphs that can be understood alone."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final

HEADING: Final = re.compile(r" {0,3}(#{1,6})[ \t]+(\S.*)|\*\*([^*]+)\*\*")
_FENCE: Final = re.compile(r"\s*(`{3,}(?!.*`)|~{3,})")
BREAK: Final = re.compile(r"[-*_= \t]*")
_ITEM: Final = re.compile(r"( {0,3})(?:[-*+][ \t\xa0]+|(?=\d{1,3}[.)][ \t\xa0]))")


def with_line_feeds(text: str) -> str:
    r"""Return a text whose lines all end in a line feed alone.

    >>> with_line_feeds("a\r\r\nb\rc\n")
    'a\nb\nc\n'
    """
    return re.sub(r"\r*\n|\r", "\n", text) if "\r" in text else text


def paragraphs(title: str, text: str, split_lists: bool = False) -> Iterator[str]:
    r"""Yield each paragraph, list or code block below a line with the title and its headings.

    With ``split_lists``, yield each list item instead, and no heading that has no text.

    >>> list(paragraphs("Ada", "# Ada\nBorn 1990.\n\n## Work\nAt Acme.\n## Likes tea"))
    ['Ada\nBorn 1990.', 'Ada > Work\nAt Acme.', 'Ada > Likes tea']
    >>> list(paragraphs("", "# Git\nNever:\n- push\n  - nor tag\n- rebase", split_lists=True))
    ['Git\nNever:\npush\n  - nor tag', 'Git\nNever:\nrebase']
    """
    return (paragraph for paragraph, _ in numbered_paragraphs(title, text, split_lists))


def numbered_paragraphs(title: str, text: str, split_lists: bool = False) -> Iterator[tuple[str, range]]:
    """Yield ``paragraphs`` with the numbers of their lines. The keys of stored memories depend on these texts."""
    headings, heading_lines = {0: title}, range(0)
    bare = 0  # the level of the last heading, as long as no text has followed it

    def path() -> str:
        return " > ".join(dict.fromkeys(filter(None, headings.values())))

    for block, lines in _blocks(text):
        if heading := HEADING.fullmatch(block):
            level = len(heading[1]) if heading[1] else 7
            if level <= bare and not split_lists:
                yield path(), heading_lines
            headings = {above: name for above, name in headings.items() if above < level}
            headings[level], bare, heading_lines = heading[2] or heading[3], level, lines
        else:
            for part in _items(block) if split_lists else [block]:
                yield f"{path()}\n{part}".lstrip("\n"), lines
            bare = 0
    if bare and not split_lists:
        yield path(), heading_lines


def _items(block: str) -> list[str]:
    """Split a block at its outermost list items. A text before them that ends in a colon stays with each."""
    parts, indent, is_code = [""], 3, False
    for line in block.splitlines(keepends=True):
        is_code ^= bool(_FENCE.match(line))
        if not is_code and (item := _ITEM.match(line)) and len(item[1]) <= indent:
            parts.append(line[item.end() :])
            indent = len(item[1])
        else:
            parts[-1] += line
    first, *items = map(str.rstrip, parts)
    if items and first.rstrip("*_").endswith(":"):
        return [f"{first}\n{item}" for item in items]
    return list(filter(None, (first, *items)))


def _blocks(text: str) -> Iterator[tuple[str, range]]:
    lines: list[str] = []
    fence, start, number = "", 0, 0
    for number, line in enumerate(map(str.rstrip, with_line_feeds(text).split("\n"))):
        if fence:
            fence = "" if fence in line and not line.strip().strip(fence[0]) else fence
        elif opening := _FENCE.match(line):
            fence = opening[1]
        elif not line and lines and lines[-1].endswith(":"):  # it introduces what follows
            continue
        elif (heading := HEADING.fullmatch(line)) or BREAK.fullmatch(line):
            if lines:
                yield "\n".join(lines), range(start, number)
            if heading:
                yield line, range(number, number + 1)
            lines, start = [], number + 1
            continue
        lines.append(line)
    if lines:
        yield "\n".join(lines).rstrip(), range(start, number + 1)
