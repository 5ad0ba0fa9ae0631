"""Find the names and words in a sample of memories, with their usual spellings."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator
from itertools import compress, groupby
from typing import Final

import numpy as np
from msgspec import Struct
from pyroaring import BitMap

from memoradb.core.concurrency.pieces import checked, paced
from memoradb.core.numeric.arrays import slots_of
from memoradb.storage.text.analysis import TokenCache, is_unspaced
from memoradb.storage.text.stop_words import STOP_LISTS
from memoradb.storage.text.unspaced import UNSPACED, grams, topic_grams
from memoradb.storage.view import Element

from ..model.headings import listed_heading, own_text
from .members import Members, plurals, topic_key

SAMPLE_MAX: Final = 1_600
"""Number of memories that are read."""
RUN: Final = 12
"""Number of consecutive memories in the sample. Single ones would load every stored piece of text."""
TEXT_MAX: Final = 300
"""Leading characters that are read of each."""
LENGTHS: Final = range(3, 31)
"""Letters of a word."""
NAME_WORDS_MAX: Final = 3
HEADS_MIN: Final = 0.25
"""The share of a word's uses that must end a phrase. At a half, "pottery" and "adoption" are lost from LoCoMo."""

_GOLDEN: Final = (5**0.5 - 1) / 2
_NO_PROSE: Final = re.compile(r"```.*?(?:```|$)|`[^`\n]*`|\|[^\n]*\|", re.DOTALL)
"""Code and the rows of tables."""
_TOKEN: Final = re.compile(r"[/\\@<]?[\w\u0300-\u036f\u0900-\u0dff]+(?:(?:[./@=]|['\u2019](?!s\b))\w+)*|[^\w ]")
_NO_WORD: Final = re.compile(r"^[a-z]{2,}[A-Z]|[./\\@<=_'\u2019]")
"""Marks paths, addresses, identifiers and contractions."""
_STOP_WORDS: Final = frozenset(" ".join(STOP_LISTS.values()).split())


class Word(Struct, gc=False):
    """A word, or a name of several, as a sample uses it."""

    spelling: str
    uses: int = 0
    capitals: int = 0
    """Uses with a capital in the middle of a sentence."""
    lower: int = 0
    """Uses without a capital."""
    heads: int = 0
    """Uses at the end of a phrase, before a sign or stop word. Nouns have many, and adjectives few."""

    @property
    def is_name(self) -> bool:
        """Whether it is mostly written as a name."""
        return self.capitals > 2 * self.lower and 4 * self.capitals >= self.uses

    @property
    def is_noun(self) -> bool:
        """Whether it ends phrases as often as a noun does."""
        return self.heads >= HEADS_MIN * self.uses

    @property
    def name(self) -> str:
        """The spelling to show."""
        return self.spelling.lower() if self.lower and not self.is_name else self.spelling


def words_in(members: Members, memories: BitMap) -> dict[str, Word]:
    """Return the words of a sample of some memories, by their topics' keys. A plural counts for its singular."""
    written: dict[str, Word] = {}
    runs: list[str] = []
    judged = TokenCache(_is_word)
    for text in _sample(members, memories):
        if is_unspaced(text):
            runs += UNSPACED.findall(text)
            text = UNSPACED.sub(" , ", text)
        _count(_TOKEN.findall(text), written, judged)
    for spelling, uses in Counter(_unspaced_words(runs)).items():
        written[spelling] = Word(spelling, uses, heads=uses)

    found: dict[str, Word] = {}
    for word in paced(sorted(written.values(), key=lambda word: (len(word.spelling), -word.uses))):
        key = topic_key(word.spelling)
        singular = found.get(key[:-1]) if key in plurals(key[:-1]) else None
        if singular and (word.lower or not word.capitals or singular.capitals):  # "Jones" is no plural
            key = key[:-1]
        total = found.setdefault(members.names(key)[0], Word(word.spelling))
        total.uses += word.uses
        total.capitals += word.capitals
        total.lower += word.lower
        total.heads += word.heads
    return found


def _sample(members: Members, memories: BitMap) -> Iterator[str]:
    """Yield the prose of some memories, without the headings that each item of a note repeats."""
    view, slots = members.view, slots_of(memories)
    # By rank, since ids depend on other spaces. These multiples spread evenly, and one more memory hardly changes them.
    slots = slots[np.arange(len(slots)) // RUN * _GOLDEN % 1 * len(slots) < SAMPLE_MAX]
    sessions = members.conversations_of(slots)
    names = view.property(Element.NODE, sessions, "id").values()
    columns = [view.property(Element.NODE, slots, key).values() for key in ("key", "heading", "sources")]
    read = view.property_reader(Element.NODE, "content")  # one by one, since each may be long
    for slot, session, name, *fields in zip(checked(slots.tolist()), sessions.tolist(), names, *columns, strict=True):
        text = str(read(slot))
        heading = listed_heading(text, None if session == slot else name, *fields)
        yield _NO_PROSE.sub(" . ", own_text(text, heading)[:TEXT_MAX])


def _is_word(token: str) -> bool:
    return token[0].isalpha() and token.lower() not in _STOP_WORDS and not _NO_WORD.search(token)


def _count(tokens: list[str], written: dict[str, Word], judged: TokenCache[bool]) -> None:
    """Count the words of a text by their spellings. Capitalised ones in a row are one name."""
    tokens = [".", *tokens, "."]
    is_word = list(map(judged.__getitem__, tokens))
    stop = 0
    for start, token in compress(enumerate(tokens), is_word):
        if start < stop:
            continue
        stop, has_capital = start + 1, token != token.lower()
        while has_capital and is_word[stop] and tokens[stop][0].isupper():
            stop += 1
        spelling = " ".join(tokens[start:stop])
        if len(spelling) not in LENGTHS or stop - start > NAME_WORDS_MAX:
            continue
        word = written.get(spelling) or written.setdefault(spelling, Word(spelling))
        word.uses += 1
        word.lower += not has_capital
        if has_capital:
            is_within_sentence = tokens[start - 1].islower() or tokens[start - 1] == ","
            if not is_within_sentence or tokens[stop][0].isdigit():  # as in "Great!", "May 5" and "Step 2"
                continue
            word.capitals += 1
        word.heads += not is_word[stop] and tokens[stop] != "-"


def _unspaced_words(runs: list[str]) -> Iterator[str]:
    """Yield the words of scripts without spaces: stretches whose pairs of characters recur more than those around."""
    counts = Counter(gram for run in checked(runs) for gram in topic_grams(run))
    for run in checked(runs):
        parts = grams(run)
        stretches = [(count, len(list(pairs))) for count, pairs in groupby(parts[1::2], counts.__getitem__)]
        levels = [0, *(count for count, _ in stretches), 0]
        start = 0
        for place, (count, length) in enumerate(stretches):
            if count > max(levels[place], levels[place + 2]) and length < LENGTHS.stop:
                yield "".join(parts[2 * start : 2 * (start + length) + 1 : 2])
            start += length
