"""Split long texts into passages of about 80 words, so that a search can match and return the relevant part."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from typing import Final, TypeAlias

from memoradb.core.concurrency.pieces import CHARACTERS
from memoradb.core.scalars.strings import at_word_breaks
from memoradb.core.text.lazy_patterns import lazy_pattern

from .unspaced import UNSPACED

PASSAGE_WORDS: Final = 80
"""Target words per passage. Recall is equal from 60 to 200; 60 and 80 fit the most evidence into a word budget."""
_WHOLE_MAX: Final = 96
"""Texts of up to this many words are not split."""
_SENTENCE_MAX: Final = 160
"""Sentences of up to this many words are not split."""
_CHARACTERS_PER_WORD: Final = 2
"""Characters counted as one word in scripts written without spaces."""

Span: TypeAlias = tuple[int, int]
"""Start and end character offsets of a passage."""

_LINE: Final = lazy_pattern(r"(?m)^[^\S\n]*+\S[^\n]*")
_SENTENCE: Final = lazy_pattern(r"\S.*?(?:[.!?](?=\s)|[。！？]|\Z)", re.DOTALL)  # noqa: RUF001 (these end sentences too)
_LETTERS: Final = UNSPACED.pattern[1:-2]
_PART: Final = lazy_pattern(
    rf"(?:(?:(?<!\s)\s++)?(?:[{_LETTERS}]{{1,{_CHARACTERS_PER_WORD}}}|[^\s{_LETTERS}]{{1,400}})){{1,{PASSAGE_WORDS}}}"
)


def passages(text: str) -> list[Span]:
    """Return the passages of a text in order, splitting at line breaks and, within long lines, between sentences.

    >>> passages("A short text.")
    [(0, 13)]
    >>> text = "One sentence of six words here. " * 30
    >>> [len(text[start:stop].split()) for start, stop in passages(text)]
    [78, 78, 24]
    """
    if len(text) > CHARACTERS:
        spans: list[Span] = []
        offset = 0
        for piece in at_word_breaks(text, CHARACTERS):
            spans += [(offset + start, offset + stop) for start, stop in passages(piece)]
            offset += len(piece)
        return spans
    if len(text) <= _WHOLE_MAX or _size(text) <= _WHOLE_MAX:
        return [(0, len(text))]
    found: list[Span] = []
    room = 0
    for start, stop, size in _pieces(text, (0, len(text)), (_LINE, _SENTENCE, _PART)):
        if found and size <= room:
            found[-1] = (found[-1][0], stop)
        else:
            found.append((start, stop))
            room = PASSAGE_WORDS
        room -= size
    return found


def _size(text: str) -> int:
    """Estimate the number of words in a text."""
    size = len(text.split())
    if not text.isascii():
        size += sum(map(len, UNSPACED.findall(text))) // _CHARACTERS_PER_WORD
    return size


def _pieces(text: str, span: Span, cuts: Sequence[re.Pattern[str]]) -> Iterator[tuple[int, int, int]]:
    """Yield (start, stop, words) for the pieces of a span, applying finer ``cuts`` until each is short enough."""
    start, stop = span
    size = _size(text[start:stop])
    if not cuts or size <= (PASSAGE_WORDS if len(cuts) > 1 else _SENTENCE_MAX):
        yield start, stop, size
        return
    for part in cuts[0].finditer(text, start, stop):
        yield from _pieces(text, part.span(), cuts[1:])
