"""Split Markdown into paragraphs that can be understood alone."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final

_HEADING: Final = re.compile(r" {0,3}(#{1,6})[ \t]+(\S.*)|\*\*([^*]+)\*\*")
_FENCE: Final = re.compile(r"\s*(`{3,}(?!.*`)|~{3,})")
_BREAK: Final = re.compile(r"[-*_= \t]*")
_ITEM: Final = re.compile(r"( {0,3})(?:[-*+][ \t\xa0]+|(?=\d{1,3}[.)][ \t\xa0]))")


def paragraphs(title: str, text: str, split_lists: bool = False) -> Iterator[str]:
    r"""Yield each paragraph, list or code block below a line with the title and its headings.

    With ``split_lists``, yield each list item instead, and no heading that has no text.

    >>> list(paragraphs("Ada", "# Ada\nBorn 1990.\n\n## Work\nAt Acme.\n## Likes tea"))
    ['Ada\nBorn 1990.', 'Ada > Work\nAt Acme.', 'Ada > Likes tea']
    >>> list(paragraphs("", "# Git\nNever:\n- push\n  - nor tag\n- rebase", split_lists=True))
    ['Git\nNever:\npush\n  - nor tag', 'Git\nNever:\nrebase']
    """
    headings = {0: title}
    bare = 0  # the level of the last heading, as long as no text has followed it

    def path() -> str:
        return " > ".join(dict.fromkeys(filter(None, headings.values())))

    for block in _blocks(text):
        if heading := _HEADING.fullmatch(block):
            level = len(heading[1]) if heading[1] else 7
            if level <= bare and not split_lists:
                yield path()
            headings = {above: name for above, name in headings.items() if above < level}
            headings[level], bare = heading[2] or heading[3], level
        else:
            yield from (f"{path()}\n{part}".lstrip("\n") for part in (_items(block) if split_lists else [block]))
            bare = 0
    if bare and not split_lists:
        yield path()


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


def _blocks(text: str) -> Iterator[str]:
    lines: list[str] = []
    fence = ""
    for line in map(str.rstrip, re.split(r"\r*\n|\r", text)):
        if fence:
            fence = "" if fence in line and not line.strip().strip(fence[0]) else fence
        elif opening := _FENCE.match(line):
            fence = opening[1]
        elif not line and lines and lines[-1].endswith(":"):  # it introduces what follows
            continue
        elif (heading := _HEADING.fullmatch(line)) or _BREAK.fullmatch(line):
            yield from filter(None, ("\n".join(lines), line if heading else ""))
            lines.clear()
            continue
        lines.append(line)
    if lines:
        yield "\n".join(lines).rstrip()
