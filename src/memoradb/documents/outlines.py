"""Split a note into items that can be understood alone: paragraphs, and the entries of lists and outlines.

It goes by indentation, as outliners do. CommonMark would read much of their indented text as code.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final, NamedTuple

from msgspec import Struct

from .markup import CODE, REMOVED
from .paragraphs import BREAK, HEADING

TEXT_MAX: Final = 1_500
"""Characters of an item's own text. Longer ones are split."""
PARENT_MAX: Final = 160
PATH_MAX: Final = 480
"""Characters of one parent, and of the title, headings and parents together, in an item's first line."""
LABEL_WORDS_MAX: Final = 3
"""A parent of at most this many words only names its children, and is no item itself."""

_BULLET: Final = re.compile(r"[-*+•](?:[ \t\xa0]+|$)|(?=\d{1,3}[.)][ \t\xa0])")
_WORD: Final = re.compile(r"[^\W_]")
_PROPERTY: Final = re.compile(r"^([\w.-]+):: ?(.*)")
_UNDERLINED: Final = re.compile(r"(?:\A|(?<=\n\n))([^\W\d].{0,60}[^\s.!:])\n(?:(={3,})|-{3,})$", re.MULTILINE)
_RULE_BELOW_TEXT: Final = re.compile(r"^(?=.*[^\W_])(.*+)\n(={3,}+|-{3,}+)$(?=\s*+(.*)\n?(.*))", re.MULTILINE)
"""A line, the rule directly below it, and the next two lines from where text follows."""
_TABLE_HEAD: Final = re.compile(r"^\|.{0,400}\n\|[-:| ]{1,400}\n", re.MULTILINE)


class Piece(NamedTuple):
    """An item of a note. Its text may still need cutting into ``parts``."""

    path: str
    text: str
    lines: list[int]
    """The numbers of its lines, and of the first line of each parent."""
    own_lines: list[int]
    """The number of each line of its text, or of its heading if it has no text."""


class _Block(Struct):
    indent: float
    """Its column. Headings have their level less 10, so that they are the parents of all text."""
    parent: _Block | None
    numbers: list[int]
    lines: list[str] = []
    line_numbers: list[int] = []
    """The number of each of its ``lines``. ``numbers`` also has those without text."""
    is_entry: bool = False
    is_heading: bool = False
    is_template: bool = False
    has_children: bool = False
    label: str = ""

    @property
    def has_text(self) -> bool:
        return not self.is_template and any(map(_WORD.search, self.lines))


def pieces(title: str, text: str) -> Iterator[Piece]:
    r"""Split the result of ``without_markup``.

    >>> [piece[:2] for piece in pieces("Ada", "# Food\n- Likes\n  - tea\n- No nuts")]
    [('Ada > Food > Likes', 'tea'), ('Ada > Food', 'No nuts')]
    """
    blocks = _blocks(text)
    for block in blocks:
        block.is_template |= bool(block.parent and block.parent.is_template)
    for block in reversed(blocks):
        if block.parent and (block.has_children or block.has_text or block.parent.indent < -1):
            block.parent.has_children = True
    for block in blocks:
        own = "\n".join(block.lines).strip("\n")
        block.label = _shortened(" ".join(own.split("\n")[0].split() if block.is_entry else own.split()), PARENT_MAX)
        is_label = own.rstrip("*_").endswith(":") or (len(own.split()) <= LABEL_WORDS_MAX and len(own) < 30)
        if not block.has_text:
            continue
        if block.has_children and (block.indent < -1 or (own == block.label and (is_label or block.is_heading))):
            continue
        labels, numbers, parent = list[str](), list(block.numbers), block.parent
        while parent and len(labels) < 12:
            labels.insert(0, parent.label.removesuffix(":"))
            numbers += parent.numbers[:1] if parent.indent >= -1 else ()
            parent = parent.parent
        labels = list(dict.fromkeys(filter(None, (_shortened(title, PARENT_MAX), *labels))))
        while len(" > ".join(labels)) > PATH_MAX:  # the nearest parents say most
            del labels[1]
        if block.indent < -1 and own == block.label:
            yield Piece(" > ".join(dict.fromkeys((*labels, own))), "", numbers, block.numbers[:1])
        else:
            first = next(place for place, line in enumerate(block.lines) if line)
            yield Piece(" > ".join(labels), own, numbers, block.line_numbers[first:])


def without_false_headings(text: str) -> str:
    r"""Mark the rules that separate the entries of a plain text, so that they make no heading of the line above.

    A rule underlines if it is always as long as its line. So does one below the first line, unless it once ends what
    cannot be a heading: a sentence, a paragraph, or a line with no text of its own below it.

    >>> without_false_headings("Tea\n===\nHot\n\nMilk\n-----------\nJam")
    'Tea\n===\nHot\n\nMilk\n* * *\nJam'
    """
    headings = {found.start() for found in _UNDERLINED.finditer(text)}
    unfitting, after_entries, first = set[str](), set[str](), None
    for found in _RULE_BELOW_TEXT.finditer(text) if headings else ():
        line, rule, following, below_following = found.groups()
        if abs(len(line.strip()) - len(rule)) > 1:
            unfitting.add(rule)
        if found.start() not in headings or not following or below_following == rule:
            after_entries.add(rule)
        elif found.start() == 0:
            first = rule
    separators = unfitting - ({first} - after_entries)
    return _UNDERLINED.sub(lambda found: f"{found[1]}\n* * *" if found[0].split()[-1] in separators else found[0], text)


def parts(text: str) -> Iterator[str]:
    """Cut a text to ``TEXT_MAX``, if possible after a line or a sentence. Each part of a table has its header."""
    return (part for part, _, _ in numbered_parts(text))


def numbered_parts(text: str) -> Iterator[tuple[str, int, int]]:
    """Yield the ``parts`` of a text, each with the numbers of its first and last line in it."""
    start, line, head = 0, 0, _TABLE_HEAD.search(text, 0, TEXT_MAX)
    while start < len(text):
        before = head[0] if head and start >= head.end() and text[start] == "|" else ""
        end = start + TEXT_MAX - len(before)
        if end < len(text):
            cuts = (text.rfind(mark, (start + end) // 2, end) for mark in ("\n", ". ", "。", " "))
            end = next((cut + 1 for cut in cuts if cut > 0), end)
        if part := text[start:end].rstrip():
            yield before + (part.lstrip(" ") if start else part), line, line + part.count("\n")
        line += text.count("\n", start, end)
        start = end


def _shortened(text: str, length: int) -> str:
    return text if len(text) <= length else text[: length - 1].rsplit(" ", 1)[0] + "…"


def _blocks(text: str) -> list[_Block]:
    blocks: list[_Block] = []
    is_open, margin = False, ""
    if "\n===" in text or "\n---" in text:
        text = _UNDERLINED.sub(lambda found: f"{'#' if found[2] else '##'} {found[1]}\n", text)
    for number, marked in enumerate(text.split("\n")):
        line, last = marked.replace(REMOVED, "").removeprefix(CODE).rstrip(), blocks[-1] if blocks else None
        own = line.lstrip()
        indent, bullet = len(line[: len(line) - len(own)].expandtabs(4)), _BULLET.match(own)
        if last and marked.startswith(CODE):
            last.lines.append(line.removeprefix(margin))
            last.line_numbers.append(number)
            last.numbers.append(number)
            continue
        if last and REMOVED in marked and not own.strip("> "):
            last.has_children |= last.indent < -1  # a heading of only an embed or a query says nothing
            continue
        if BREAK.fullmatch(line) and own != "-":
            is_open &= bool(last and not own and not last.is_entry and "".join(last.lines[-1:]).endswith(":"))
            continue
        own = own[bullet.end() :] if bullet else own
        heading = HEADING.fullmatch(own if bullet else line)
        if last is None or bullet or heading or not is_open:
            level = len(heading[1]) if heading and heading[1] else 7
            column = level - 10 if heading and not bullet else indent
            if last and bullet and not heading and not last.is_entry and last.indent == 0:
                introduces = last.lines[-1].rstrip("*_").endswith(":") or (is_open and len("".join(last.lines)) < 60)
                last.indent = -1 if introduces else 0
            while heading and bullet and not indent and level < 7 and last and last.indent >= level - 10:
                last = last.parent  # Logseq writes no bullet before the first heading of a page
            last = _Block(column, _parent(last, column, bool(bullet), bool(heading)), [], is_entry=bool(bullet))
            last.is_heading, own = bool(heading), (heading[2] or heading[3]) if heading else own
            margin = line[: len(line) - len(line.lstrip())] + "  " * bool(bullet)
            blocks.append(last)
        else:
            own = own if last.is_entry else line.removeprefix(margin)
        last.is_template |= own.startswith("template:: ")
        if own:
            last.lines.append(_PROPERTY.sub(lambda found: found[2] and f"{found[1]}: {found[2]}", own))
            last.line_numbers.append(number)
        last.numbers.append(number)
        is_open = last.indent >= -1
    return blocks


def _parent(last: _Block | None, indent: int, is_entry: bool, is_heading: bool) -> _Block | None:
    if last and last.is_entry and last.is_heading and last.indent == indent and not is_heading:
        last.indent -= 0.5  # Logseq's headings are entries, and may be followed by their text on the same level
    while last and (
        last.indent >= indent - 0.5 * is_heading
        or (last.indent >= 0 and not last.is_entry and not is_entry)
        or (-1 <= last.indent < 0 and not is_entry and indent <= 0)
    ):
        last = last.parent
    return last
