"""Split a document into passages: its paragraphs, lists, tables and code blocks, as they are written.

Unlike ``outlines``, this follows CommonMark and removes nothing, since an answer cites the lines of a passage.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from functools import cache
from typing import Final, NamedTuple

from markdown_it import MarkdownIt
from markdown_it.tree import SyntaxTreeNode

from .markup import FRONT_MATTER
from .outlines import TEXT_MAX, numbered_parts, parts
from .paragraphs import with_line_feeds

_FIELD: Final = re.compile(r"[\w-]+:")
_TITLE_FIELD: Final = re.compile(r"""^title: *["']?(.+?)["']? *$""", re.MULTILINE)
_COMMENT: Final = re.compile(r"<!--.*?-->", re.DOTALL)
_INTRODUCTION: Final = re.compile(r".*:[*_]*|\*\*[^*]+\*\*", re.DOTALL)
"""A paragraph that says little without the block below it."""
_CODE: Final = ("fence", "code_block")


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


class _Block(NamedTuple):
    headings: tuple[str, ...]
    start: int
    stop: int
    has_code: bool


def split_markdown(name: str, text: str) -> Split:
    r"""Split Markdown or plain text. Its ``name`` is the title, unless it has one.

    >>> split_markdown("a", "# Tea\n\n## Making\nDo this:\n\n    pour()\n\n    wait()\n\nDrink.").passages[0][:4]
    ('Tea > Making', 'Do this:\n\n    pour()\n\n    wait()', 4, 8)
    """
    text, title = with_line_feeds(text), ""
    if (front := FRONT_MATTER.match(text)) and _FIELD.match(front[1]):
        title = found[1] if (found := _TITLE_FIELD.search(front[1])) else ""
        text = "\n" * front[0].count("\n") + text[front.end() :]
    nodes = _parsed(text)
    title = title or (_heading(nodes[0]) if nodes and nodes[0].tag == "h1" else "") or name
    return Split(title, list(_passages(title, text, nodes)))


def split_page(title: str, markdown: str) -> Split:
    """Split the text of a web page or a Word file, whose lines are not those of the file."""
    return Split(title, [Passage(one.heading, one.text) for one in _passages(title, markdown, _parsed(markdown))])


def split_pdf(title: str, pages: list[list[str] | None]) -> Split:
    """Split the paragraphs of each page."""
    texts = ((number, part) for number, page in enumerate(pages, 1) for one in page or () for part in parts(one))
    return Split(title, [Passage(title, text, page=number) for number, text in texts if re.search(r"[^\W\d]", text)])


@cache
def _parser() -> MarkdownIt:
    return MarkdownIt().enable("table").disable("inline")


def _parsed(text: str) -> list[SyntaxTreeNode]:
    return SyntaxTreeNode(_parser().parse(text)).children


def _heading(node: SyntaxTreeNode) -> str:
    return " ".join(node.children[0].content.split())


def _passages(title: str, text: str, nodes: list[SyntaxTreeNode]) -> Iterator[Passage]:
    lines = text.split("\n")
    for headings, start, stop, has_code in _blocks(nodes, lines):
        whole = "\n".join(lines[start:stop]).rstrip()
        if not re.search(r"\w", _COMMENT.sub("", whole)) and not has_code:
            continue
        heading = " > ".join(dict.fromkeys(filter(None, (title, *headings))))
        for part, first, last in [(whole, 0, whole.count("\n"))] if has_code else numbered_parts(whole):
            yield Passage(heading, part, start + first + 1, start + last + 1)


def _blocks(nodes: list[SyntaxTreeNode], lines: list[str]) -> list[_Block]:
    """Return the blocks, each with the paragraphs that introduce it. A long list gives one for each entry."""

    def text_of(node: SyntaxTreeNode) -> str:
        return "\n".join(lines[slice(*node.map or (0, 0))]).rstrip()

    blocks: list[_Block] = []
    headings: dict[str, str] = {}
    is_introduced = False
    for node in nodes:
        if node.type == "heading":
            headings = {tag: name for tag, name in headings.items() if tag < node.tag} | {node.tag: _heading(node)}
        if node.type in ("heading", "hr"):
            is_introduced = False
            continue
        for one in node.children if node.type.endswith("_list") and len(text_of(node)) > TEXT_MAX else [node]:
            start, stop = one.map or (0, 0)
            has_code = any(inner.type in _CODE for inner in one.walk())
            blocks.append(
                _Block(tuple(headings.values()), blocks.pop().start if is_introduced else start, stop, has_code)
            )
            is_introduced = one.type == "paragraph" and _INTRODUCTION.fullmatch(text_of(one)) is not None
    return blocks
