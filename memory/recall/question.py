"""Analyse a question: its search terms, the speaker and dates it mentions, and the kind of answer it wants."""

from __future__ import annotations

import re
from collections.abc import Callable
from itertools import compress
from typing import Final

from msgspec import Struct

from memoradb.storage.text.analyzer import analyzer
from memoradb.storage.text.tokens import fold, tokens

from .dates import Days, dates_in
from .space import Space
from .speakers import named_in

QUESTION_MAX: Final = 50_000
"""Characters of a question that are analysed; the rest is ignored."""

_WHEN: Final = re.compile(
    r"(?:when|since when|what (?:day|date|month|year)|in which (?:month|year))\b|\bhow long\b", re.IGNORECASE
)
_REPLIES: Final = re.compile(
    r"\b(?:summar\w+|overview|recap|(?:did|had) you|you (?:said|told|gave|\w+ed)"
    r"|your (?:advice|answer|explanation|recommendation|suggestion)s?)\b",
    re.IGNORECASE,
)


_ASKING: Final = frozenset(
    analyzer("conversation").phrase(
        "mention describe summary summarize overview explain provide tell discuss talk conversation chat detail "
        "remember recall know throughout across between through within"
    )
)
"""Words that phrase a request but do not indicate its topic. They are searched only if no other terms remain."""
_TOKEN: Final = re.compile(r"([^\W_]+)(?:['\u2019]s\b)?")


class Question(Struct, frozen=True):
    """An analysed question."""

    words: dict[str, str]
    """Search terms, each mapped to its original token."""
    speaker: str | None
    """The speaker, if the question names exactly one."""
    dates: list[Days]
    wants_time: bool
    wants_replies: bool
    """Whether it asks for something the assistant said, or for a summary, which replies are likelier to contain."""
    text: str
    names: frozenset[str]
    """The words that name speakers."""

    def nameless(self) -> str:
        """Return the question without speaker names, as passed to the embedder."""
        text, names = self.text, self.names
        rest = _TOKEN.sub(lambda token: "" if fold(token[1]) in names else token[0], text) if names else text
        return " ".join(rest.split()) or text


def understand(text: str, space: Space, today: int, years: Callable[[], range]) -> Question:
    """Analyse a question about a space. For ``today`` and ``years``, see ``dates_in``."""
    text = text[:QUESTION_MAX]
    asked = tokens(text)
    speakers = (speaker for speaker, _ in space.voices.values() if speaker)
    named = named_in(asked, speakers, lambda name: len(space.rows_in(space.said_by(name))) > 0)
    names = frozenset[str]().union(*named.values())
    # A speaker's name is not a search term: texts that contain it usually just address that person.
    rest = [token for token in asked if fold(token) not in names] if names else asked
    words = _written(rest, space) or _written(asked, space)
    topic = {word: token for word, token in words.items() if word not in _ASKING}
    return Question(
        words=topic or words,
        speaker=next(iter(named)) if len(named) == 1 else None,
        dates=list(dict.fromkeys(dates_in(text, today, years))),
        wants_time=_WHEN.search(text) is not None,
        wants_replies=_REPLIES.search(text) is not None,
        text=text,
        names=names,
    )


def _written(asked: list[str], space: Space) -> dict[str, str]:
    """Map search terms to their tokens. Variants are guesses, so those that the space lacks must not lower ``fit``."""
    vocabulary = space.version.vocabulary
    searched = space.reader.settings.analyze.searched(asked, vocabulary.has_tags)
    known = set[str]()
    if any(variant in vocabulary for _, _, variants in searched for variant in variants):
        every = [term for _, terms, variants in searched for term in terms + variants]
        known.update(compress(every, space.corpus.documents(every)))
    found: dict[str, str] = {}
    for token, terms, variants in searched:
        for term in terms if known.isdisjoint(variants) else filter(known.__contains__, terms + variants):
            found.setdefault(term, token)
    return found
