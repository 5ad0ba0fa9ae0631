"""Split Markdown into paragraphs that can be understood alone."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final

HEADING: Final = re.compile(r" {0,3}(#{1,6})[ \t]+(\S.*)|\*\*([^*]+)\*\*")
FENCE: Final = re.compile(r"\s*(`{3,}(?!.*`)|~{3,})")
BREAK: Final = re.compile(r"[-*_= \t]*")


def with_line_feeds(text: str) -> str:
    r"""Return a text whose lines all end in a line feed alone.

    >>> with_line_feeds("a\r\r\nb\rc\n")
    'a\nb\nc\n'
    """
    return re.sub(r"\r*\n|\r", "\n", text) if "\r" in text else text


def paragraphs(title: str, text: str) -> Iterator[str]:
    r"""Yield each paragraph, list or code block below a line with the title and its headings.

    >>> list(paragraphs("Ada", "# Ada\nBorn 1990.\n\n## Work\nAt Acme.\n## Likes tea"))
    ['Ada\nBorn 1990.', 'Ada > Work\nAt Acme.', 'Ada > Likes tea']
    """
    return (paragraph for paragraph, _ in numbered_paragraphs(title, text))


def numbered_paragraphs(title: str, text: str) -> Iterator[tuple[str, range]]:
    """Yield ``paragraphs`` with the numbers of their lines. The keys of stored memories depend on these texts."""
    headings, heading_lines = {0: title}, range(0)
    bare = 0  # the level of the last heading, as long as no text has followed it

    def path() -> str:
        return " > ".join(dict.fromkeys(filter(None, headings.values())))

    for block, lines in blocks(text):
        if heading := HEADING.fullmatch(block):
            level = len(heading[1]) if heading[1] else 7
            if level <= bare:
                yield path(), heading_lines
            headings = {above: name for above, name in headings.items() if above < level}
            headings[level], bare, heading_lines = heading[2] or heading[3], level, lines
        else:
            yield f"{path()}\n{block}".lstrip("\n"), lines
            bare = 0
    if bare:
        yield path(), heading_lines


def blocks(text: str) -> Iterator[tuple[str, range]]:
    """Yield each heading, and each run of lines between blank ones, with the numbers of its lines."""
    lines: list[str] = []
    fence, start, number = "", 0, 0
    for number, line in enumerate(map(str.rstrip, with_line_feeds(text).split("\n"))):
        if fence:
            fence = "" if fence in line and not line.strip().strip(fence[0]) else fence
        elif opening := FENCE.match(line):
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
