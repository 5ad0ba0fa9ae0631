"""The words by which an imported paragraph is recognised after it has moved. ``keys`` makes its key."""

from __future__ import annotations

import re
from typing import Final

from memoradb.core.text.lazy_patterns import lazy_pattern

from ..text.normalising import fold
from .conversation import Kind
from .headings import SEPARATOR, heading_of, is_note, listed_heading, own_text
from .keys import KEY_PREFIX
from .typed import SENTENCE_END

DOCUMENT_KINDS: Final = (Kind.NOTES, Kind.CLIPPING, Kind.GROUP, Kind.INSTRUCTIONS)
"""The kinds of document that consist of paragraphs."""
STATEMENT_WORDS_MIN: Final = 3
"""Fewer words, such as "No nuts", mean something only under their heading."""

_FORMATTING: Final = lazy_pattern(
    r"^[ \t>]*+(?:[-*+][ \t]+|\d{1,3}[.)][ \t]+|\[!\w+\][-+]?)?"
    r"|`|(?<!\w)[*_]++(?=\S)|(?<=\S)[*_]++(?!\w)|(?<!\s)==|==(?!\s)"
    r"|(?<=\|)[-: ]{3,}+(?=\|)",
    re.MULTILINE,
)
"""Quotation, list and callout marks, code spans, emphasis, highlights and the rule of a table."""
_TABLE_HEAD: Final = lazy_pattern(r"^[ \t>]*\|.*\n[ \t>]*\|[-:| \t]+\n(?=[ \t>]*\|)", re.MULTILINE)
_ROW: Final = lazy_pattern(r"^[ \t>]*\|(.*)\|[ \t]*$", re.MULTILINE)
_WORD: Final = lazy_pattern(r"[\u0e00-\u0eff\u3040-\u9fff]|[^\s\u0e00-\u0eff\u3040-\u9fff]+")


def split_item(content: str, session: object, kind: object, heading: object = None) -> tuple[str, str]:
    r"""Return the heading path and the body of an item. ``heading`` is that property of a stored one.

    >>> split_item("Tart > Pastry\n1 egg", "notes/Tart.md", None), split_item("Dentist\nAt 9", None, "notes")
    (('Tart > Pastry', '1 egg'), ('', 'Dentist\nAt 9'))
    """
    path = None
    if is_note(session):
        path = heading_of(content, session, KEY_PREFIX, heading)
    elif kind == Kind.INSTRUCTIONS:
        path = listed_heading(content, None, KEY_PREFIX, None, ["source/document"])
    return path or "", own_text(content, path)


def below_title(heading: str) -> str:
    """Return a heading path without the note's title."""
    return heading.partition(SEPARATOR)[2]


def wording(body: str) -> str:
    r"""Return a form that two bodies share if they differ only in formatting, case and punctuation.

    >>> wording("2. It runs at **02:30**,\nsee [[Heron]]") == wording("It runs at 02:30. See Heron.")
    True
    """
    return fold(_FORMATTING.sub("", body)) or body


def words_of(words: str) -> list[str]:
    """Split a wording. In scripts without spaces, each character counts as a word."""
    return _WORD.findall(words)


def as_prose(body: str) -> str:
    r"""Write each row of a table as a sentence, without the header, which unrelated tables have too.

    >>> as_prose("| Name | Phone |\n|---|---|\n| Ines | 555 |\n| Bo | 556 |")
    'Ines 555.\nBo 556.'
    """
    return _ROW.sub(lambda row: " ".join(row[1].replace("|", " ").split()) + ".", _TABLE_HEAD.sub("", body))


def sentences_of(body: str) -> set[str]:
    """Return the wordings of a body's sentences. A line break ends none, since editors wrap lines."""
    text = " ".join(_FORMATTING.sub("", as_prose(body)).split())
    return {fold(sentence) or sentence for sentence in SENTENCE_END.split(text)}


def is_statement(words: str) -> bool:
    """Return whether a wording means something without its heading. Some scripts have no spaces."""
    return words.count(" ") + 1 >= STATEMENT_WORDS_MIN or (not words.isascii() and len(words) > 2 * STATEMENT_WORDS_MIN)
