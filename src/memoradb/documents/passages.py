"""Split a document into passages: paragraphs, tables, code blocks, and entries of lists with all that they contain."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final, NamedTuple

from .markup import CODE, FRONT_MATTER, REMOVED, with_code_marked, without_markup
from .outlines import numbered_parts, parts, pieces
from .paragraphs import HEADING, with_line_feeds

_UNDERLINED: Final = re.compile(r"(?:\A|(?<=\n\n))(\w.*)\n(?:(=+)|-{2,}) *$", re.MULTILINE)
_TITLE_FIELD: Final = re.compile(r"""^title: *["']?(.+?)["']? *$""", re.MULTILINE)
_INDENTS: Final = ("  ", "\t", CODE)


class Passage(NamedTuple):
    """A text with its place, as far as the format has one. Lines and pages count from 1."""

    heading: str
    """The title, and the headings above it."""
    text: str
    first_line: int | None = None
    last_line: int | None = None
    page: int | None = None


class Split(NamedTuple):
    """A document."""

    title: str
    passages: list[Passage]


def split_markdown(name: str, text: str) -> Split:
    r"""Split Markdown or plain text. Its ``name`` is the title, unless it has one.

    >>> split_markdown("a", "# Tea\n\n## Making\nBoil water.\n\n    pour()\n\n    wait()\n\nDrink.").passages[0][:4]
    ('Tea > Making', 'Boil water.\n\n    pour()\n\n    wait()', 4, 8)
    """
    text, title = with_line_feeds(text), ""
    if front := FRONT_MATTER.match(text):
        title = found[1] if (found := _TITLE_FIELD.search(front[1])) else ""
        text = "\n" * front[0].count("\n") + text[front.end() :]
    marked = _UNDERLINED.sub(lambda found: f"{'#' if found[2] else '##'} {found[1]}\n", without_markup(text))
    heading = re.match(r"\s*# +(\S.*)", marked.replace(REMOVED, ""))
    title = title or (heading[1].strip() if heading else name)
    return Split(title, list(_passages(title, marked)))


def split_page(title: str, markdown: str) -> Split:
    """Split the text of a web page or a Word file, whose lines are not those of the file."""
    return Split(title, [Passage(one.heading, one.text) for one in _passages(title, with_code_marked(markdown))])


def split_pdf(title: str, pages: list[list[str] | None]) -> Split:
    """Split the paragraphs of each page."""
    texts = ((number, part) for number, page in enumerate(pages, 1) for one in page or () for part in parts(one))
    return Split(title, [Passage(title, text, page=number) for number, text in texts if re.search(r"[^\W\d]", text)])


def _passages(title: str, marked: str) -> Iterator[Passage]:
    lines = marked.split("\n")
    spans = _spans(title, marked, lines)
    for (heading, first, last), following in zip(spans, [*(span[1] for span in spans[1:]), len(lines)], strict=False):
        for number in range(last + 1, following):  # the end of a code block may have no word, and so be in no piece
            if lines[number].strip() and not lines[number].startswith(_INDENTS):
                break
            last = number if lines[number].strip() else last
        own = [line.replace(REMOVED, "").removeprefix(CODE).rstrip() for line in lines[first : last + 1]]
        text = "\n".join(own)
        has_code = any(line.startswith((CODE, "    ", "\t")) for line in lines[first : last + 1])
        for part, start, end in [(text, 0, last - first)] if has_code else numbered_parts(text):
            yield Passage(heading, part, first + start + 1, first + end + 1)


def _spans(title: str, marked: str, lines: list[str]) -> list[tuple[str, int, int]]:
    """Return the heading and the first and last line of each passage. What is indented goes with the text above it."""
    spans: list[tuple[str, int, int]] = []
    for piece in (piece for piece in pieces(title, marked) if piece.text):
        first, last = piece.own_lines[0], piece.own_lines[-1]
        if spans and lines[first].startswith(_INDENTS) and piece.path.startswith(spans[-1][0]):
            heading, start, end = spans[-1]
            if not any(map(HEADING.fullmatch, lines[end + 1 : first])):
                spans[-1] = heading, start, last
                continue
        spans.append((piece.path, first, last))
    return spans
