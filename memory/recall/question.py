"""Analyse a question: its search terms, the speaker and dates it mentions, and the kind of answer it wants."""

from __future__ import annotations

import re
from typing import Final

from msgspec import Struct

from .dates import Days, dates_in
from .index import RecallIndex
from .words import fold, tokens, words_of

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
    words_of(
        tokens(
            "mention describe summary summarize overview explain provide tell discuss talk conversation chat detail "
            "remember recall know throughout across between through within"
        )
    )
)
"""Words that phrase a request but do not indicate its topic. They are searched only if no other terms remain."""
_TOKEN: Final = re.compile(r"([^\W_]+)(?:['\u2019]s\b)?")


class Question(Struct, frozen=True):
    """An analysed question."""

    words: dict[str, str]
    """Search terms, each mapped to its original token."""
    speaker: int | None
    """Code of the speaker, if the question names exactly one."""
    dates: list[Days]
    wants_time: bool
    wants_replies: bool
    """Whether it asks for something the assistant said, or for a summary, which replies are likelier to contain."""
    nameless: str
    """The question without speaker names, as passed to the embedder."""


def understand(text: str, index: RecallIndex, today: int | None) -> Question:
    """Analyse a question against an index. ``today`` is in days since 1970-01-01; see ``dates_in``."""
    text = text[:QUESTION_MAX]
    asked = tokens(text)
    named = index.speakers.named_in(asked, index.speaks)
    names = frozenset[str]().union(*named.values())
    # A speaker's name is not a search term: texts that contain it usually just address that person.
    rest = [token for token in asked if fold(token) not in names]
    words = _written(rest) or _written(asked)
    topic = {word: token for word, token in words.items() if word not in _ASKING}
    return Question(
        words=topic or words,
        speaker=next(iter(named)) if len(named) == 1 else None,
        dates=dates_in(text, today, index.years),
        wants_time=_WHEN.search(text) is not None,
        wants_replies=_REPLIES.search(text) is not None,
        nameless=" ".join(_TOKEN.sub(lambda token: "" if fold(token[1]) in names else token[0], text).split()) or text,
    )


def _written(asked: list[str]) -> dict[str, str]:
    found: dict[str, str] = {}
    for token in asked:
        for word in words_of([token]):
            found.setdefault(word, token)
    return found
