"""Choose the topics to show: people and tags, then the names and words that set some conversations apart.

A subject returns within a conversation, while a habit of speech is scattered over all texts of its genre. So a word
is rated by how many fewer conversations have it than chance would give: its residual IDF.
"""

from __future__ import annotations

import math
from collections import defaultdict
from itertools import combinations
from typing import Final

import numpy as np
from msgspec import Struct
from pyroaring import BitMap

from memoradb.core.columnar.columns import IntArray
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.concurrency.pieces import checked, paced
from memoradb.core.numeric.arrays import distinct, run_starts, slots_of
from memoradb.storage.graph.bitmaps import contained
from memoradb.storage.view import Element

from ..model.headings import is_note
from .members import Members
from .words import Word

RATED_MIN: Final = 300
RATED_MAX: Final = 2_500
RATING_WORK: Final = 30_000_000
"""The most used words are rated: as many, within these bounds, as this divided by the number of memories."""
CONVERSATIONS_MIN: Final = 4
"""With fewer conversations of several memories, their statistics say nothing, and frequency decides."""
STRETCH: Final = 20
"""Number of messages that count as one conversation, if people's chat is not divided into sessions."""
RATED_CONVERSATIONS: Final = 1_000
"""Number of conversations from which only a part of them is counted."""
RESIDUAL_MIN: Final = 0.2
"""The residual IDF below which a word is a habit of speech. In LoCoMo, "amazing" has 0.1, and "pottery" 0.7."""
LINKED_MAX: Final = 200
"""Number of a page's topics that get lines, since all pairs are compared."""
LINES_EACH: Final = 2
"""Number of lines that each topic contributes to a map."""
LINE_SHARE_MIN: Final = 0.25
"""A topic's second line needs this share of the strongest at either end, or a stray word would join unrelated chats."""


class Usage(Struct):
    """How a word is spread."""

    conversations: int = 0
    residual: float = 0
    """Its residual IDF, counted with one more conversation, so that a rare word is not rated by luck."""
    genre: int = 0
    """The genre that uses it most."""


class Spread:
    """How the text of the current memories is spread over conversations and genres."""

    def __init__(self, members: Members) -> None:
        self._members = members
        version, corpus = members.reader.version, members.reader.corpus()
        rows = corpus.rows()
        rows = rows[contained(version.slots[rows], members.current)]
        places = members.slots.searchsorted(version.slots[rows])
        of_memory = members.conversations
        said = sum(len(topic.said) for topic in members.declared.values())
        if not _are_many(of_memory) and 2 * said > len(of_memory):
            of_memory = np.arange(len(of_memory)) // STRETCH
        self.is_telling = _are_many(of_memory)
        all_conversations = distinct(of_memory[places])
        conversations = all_conversations.searchsorted(of_memory[places])
        step = max(1, len(all_conversations) // RATED_CONVERSATIONS)
        kept = conversations % step == 0
        rows, places, conversations = rows[kept], places[kept], conversations[kept] // step
        # A cell is what one genre has in one conversation.
        pairs = conversations << 32 | members.genres[places]
        cells = distinct(pairs)
        self._conversation, self._genre = cells >> 32, cells & 0xFFFFFFFF
        self._cell = np.full(version.count, -1)
        self._cell[rows] = cells.searchsorted(pairs)
        self._is_counted = self._cell >= 0
        lengths = np.bincount(self._cell[rows], version.lengths[0][rows] + 1.0)
        self._share = lengths / np.bincount(self._genre, lengths)[self._genre]

    def of(self, terms: list[str]) -> Usage:
        """Return how the rarest of a name's terms is spread."""
        reader = self._members.reader
        corpus = reader.corpus()
        # Not by ``postings``, which would weigh them and displace those of recall from the cache.
        rows = min((corpus.containing(corpus.bounds(corpus.tokens([term])))[1] for term in terms), key=len)
        rows = rows.compress(self._is_counted.take(rows))
        cells = self._cell.take(rows.take(run_starts(reader.version.slots.take(rows)))) if len(rows) else rows
        if not len(cells):
            return Usage()
        by_genre = np.bincount(self._genre[cells], minlength=self._genre.max() + 1)
        rates = np.bincount(self._conversation, by_genre[self._genre] * self._share)
        found = len(distinct(self._conversation[cells]))
        expected = -np.expm1(-rates).sum()
        return Usage(found, math.log(expected / (found + 1)), int(by_genre.argmax()))


def _are_many(conversations: IntArray) -> bool:
    return int(np.count_nonzero(np.bincount(conversations) > 1)) >= CONVERSATIONS_MIN


def telling(members: Members, words: dict[str, Word]) -> list[str]:
    """Return the keys of the names and words that are worth showing, the best first."""
    if not words:
        return []
    spread = Spread(members)
    analyze = members.reader.settings.analyze
    count = min(max(RATING_WORK // (len(members.current) + 1), RATED_MIN), RATED_MAX)
    by_stem: dict[tuple[str, ...], str] = {}
    for key in checked(sorted(words, key=lambda key: (-words[key].uses, key))):
        word = words[key]
        is_noun = " " not in key and (word.is_noun or not spread.is_telling)
        if len(by_stem) < count and word.uses > 1 and (is_noun or word.is_name) and (terms := analyze.phrase(key)):
            by_stem.setdefault(tuple(terms), key)

    by_genre: defaultdict[int, list[tuple[float, str]]] = defaultdict(list)
    for stem, key in checked(by_stem.items()):
        word, usage = words[key], spread.of(list(stem))
        residual = usage.residual if spread.is_telling else RESIDUAL_MIN
        if word.is_name and not word.spelling.isupper():  # capitals alone rather mark code, as in NULL
            residual = max(residual, 0) + RESIDUAL_MIN
        if residual >= RESIDUAL_MIN and usage.conversations:
            score = residual**2 * math.log(0.5 + usage.conversations) * math.log(2 + word.heads + word.capitals)
            by_genre[usage.genre].append((-score, key))
    # Genres share the places as parties share seats, so that long coding sessions do not crowd out the chats.
    places = [(score / rank, key) for rated in by_genre.values() for rank, (score, key) in enumerate(sorted(rated), 1)]
    return [key for _, key in sorted(places)]


def declared(members: Members, among: BitMap) -> tuple[list[str], list[str]]:
    """Return the keys of the speakers and of the tags of some memories, the most used first."""
    people: dict[str, int] = {}
    tags: dict[str, int] = {}
    for key, topic in paced(members.declared.items()):
        if topic.said:
            people[key] = len((topic.said | topic.tagged) & among)
        elif tagged := topic.tagged & among:
            # An import tags each item of a note with the note's title, which alone makes no subject.
            conversations = set(members.conversations_of(slots_of(tagged)).tolist())
            if len(conversations) > 1 or not is_note(members.view.item(Element.NODE, min(conversations), "id")):
                tags[key] = len(conversations)
    return most_first(people), most_first(tags)


def most_first(counts: dict[str, int]) -> list[str]:
    """Return the keys whose count is not zero, by falling count."""
    return sorted((key for key in counts if counts[key]), key=lambda key: -counts[key])


def mixed(people: list[str], tags: list[str], words: list[str]) -> list[str]:
    """Merge three rankings, so that every beginning has as many words as people and tags, if there are enough."""
    turns = [*enumerate(people), *enumerate(tags), *((place / 2, key) for place, key in enumerate(words))]
    return list(dict.fromkeys(key for _, key in sorted(turns, key=lambda turn: turn[0])))


def _cosine(first: BitMap, second: BitMap) -> float:
    """Return the cosine of two sets of memories."""
    return first.intersection_cardinality(second) / math.sqrt(len(first) * len(second) or 1)


def lines(topics: list[BitMap]) -> list[tuple[int, int]]:
    """Join each topic to those that are most like it. Topics are named by their places."""
    near: list[list[tuple[float, int]]] = [[] for _ in topics]
    for first, second in combinations(range(min(len(topics), LINKED_MAX)), 2):
        check_cancelled()
        if cosine := _cosine(topics[first], topics[second]):
            near[first].append((cosine, second))
            near[second].append((cosine, first))
    found: set[tuple[int, int]] = set()
    for others in near:
        others.sort(key=lambda pair: -pair[0])
    strongest = [others[0][0] if others else 0 for others in near]
    for place, others in enumerate(near):
        for cosine, other in others[:LINES_EACH]:
            if cosine == strongest[place] or cosine >= LINE_SHARE_MIN * max(strongest[place], strongest[other]):
                found.add((min(place, other), max(place, other)))
    return sorted(found)
