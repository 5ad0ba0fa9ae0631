"""Decide which memories fit a prompt that did not ask for any.

A prompt is mostly about something new, so the share of its words that are known is too strict a test. A memory's

    evidence = weight of the matching words / weight of all words ** 0.75

is instead compared with what an unrelated prompt reaches by chance, which grows with the store. One shared name means
much among ten memories, and little among a thousand. The weights were chosen on half of the benchmark's conversations.
"""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, Final

import numpy as np
from msgspec.structs import replace

from memoradb.core.columns import FloatArray
from memoradb.storage.text.analyzer import analyzer
from memoradb.storage.text.stop_words import STOP_LISTS
from memoradb.storage.text.tokens import fold, tokens
from memoradb.storage.view import Element

from ..schema import CURRENT
from .everyday import COMMON, FILLER
from .filters import Filter
from .meaning import FIT_AT_CHANCE
from .patterns import MONTHS
from .question import Question
from .ranking import WEIGHTS, Hit, Ranking, Recalled
from .sessions import sessions_of
from .space import Space

if TYPE_CHECKING:
    from ..call import Call

CHANCE: Final = {20: 0.28, 600: 0.76}
"""By number of passages, the evidence that about one in ten unrelated prompts reaches; the first is set by hand."""
COMMON_WEIGHT, NAME_WEIGHT, DATE_WEIGHT = 0.6, 1.5, 0.5
"""Relative to an ordinary word that occurs once."""
SHARE_OF_BEST: Final = 0.3
"""Memories with less than this share of the best fit are left out."""

_FILLER, _COMMON = (frozenset(analyzer("conversation").phrase(words)) for words in (FILLER, COMMON))
_FOREIGN: Final = [
    frozenset(map(fold, STOP_LISTS[language].split())) - analyzer("conversation").stop_words
    for language in ("german", "french", "spanish", "italian", "portuguese", "dutch")
]
"""Stop words that the index keeps, since some are also English words."""


def fitting(call: Call, prompt: str, k: int, space_name: str | None, own_session: str | None) -> Recalled:
    """Return up to ``k`` memories from outside ``own_session``, and the fit of the one that fits best."""
    space = Space(call, space_name, CURRENT)
    if not space.corpus.size:
        return Recalled(0.0, [])
    ranking, filters = Ranking(call, space, prompt, narrow=_topic), list[Filter]()
    if own := call.rows("MATCH (s:Session {id: $id}) RETURN id(s)", id=own_session):
        slot = space.view.slot_of_id(Element.NODE, own[0][0])
        filters.append(lambda rows: sessions_of(space, rows) != slot)
    hits = ranking.best(k, filters).hits if ranking.asked.words or ranking.asked.speaker else []
    if not hits:
        return Recalled(0.0, [])
    chance = np.interp(np.log(space.corpus.size), np.log(list(CHANCE)), list(CHANCE.values()))
    fits = np.minimum(1.0, FIT_AT_CHANCE * _evidence(space, ranking, hits) / chance).tolist()
    is_vague = _COMMON.issuperset(ranking.asked.words) and "?" not in prompt  # "fix it" is near to much
    if (meaning := ranking.meaning) and meaning.scale and not is_vague:
        scores = meaning.scores(np.array([ranking.rows[hit.slot] for hit in hits]))
        fits = list(map(meaning.fit, fits, scores[:, None]))
    return Recalled(max(fits), [hit for hit, fit in zip(hits, fits, strict=True) if fit > SHARE_OF_BEST * max(fits)])


def _topic(asked: Question) -> Question:
    """Drop filler, and the stop words of a language of which the prompt has several."""
    said = set(map(fold, tokens(asked.text)))
    dropped = {fold(token) for term, token in asked.words.items() if term in _FILLER}
    dropped.update(*(words for words in _FOREIGN if len(words & said) > 1))
    return replace(asked, words={term: token for term, token in asked.words.items() if fold(token) not in dropped})


def _weight(term: str, token: str, asked: Question) -> float:
    if asked.dates and (token[0].isdigit() or token.lower() in MONTHS):
        return 0.0  # the date counts as a whole
    if token.istitle() and term not in _COMMON and not asked.text.startswith(token):
        return NAME_WEIGHT
    is_common = term in _COMMON or token.isdigit() or any(fold(token) in words for words in _FOREIGN)
    return COMMON_WEIGHT if is_common else 1.0


def _evidence(space: Space, ranking: Ranking, hits: list[Hit]) -> FloatArray:
    asked, scorer = ranking.asked, space.reader.scorer(space.corpus, ranking.terms)
    matches: dict[str, FloatArray] = {}
    for terms, scores in scorer.look_up(scorer.terms, np.array([ranking.rows[hit.slot] for hit in hits])):
        matches.update(zip([term.name for term in terms], ((scores > 0) * scorer.shares).max(axis=1), strict=True))
    # A clue is a word, a date or a speaker: its weight, its rarity, and how well each hit matches it.
    forms, clues = Counter(asked.words.values()), []
    for (term, token), postings in zip(asked.words.items(), ranking.terms, strict=True):
        weight = _weight(term, token, asked) / forms[token]
        clues.append((weight, space.rarity(postings.documents), matches.get(term, np.zeros(len(hits)))))
    if asked.dates:
        clues.append((DATE_WEIGHT, space.rarity(1), [hit.parts.get("date", 0) / WEIGHTS["date"] for hit in hits]))
    if asked.speaker and (said := len(space.rows_in(space.said_by(asked.speaker)))) <= min(CHANCE):
        clues.append((NAME_WEIGHT, space.rarity(said), ["speaker" in hit.parts for hit in hits]))
    if not clues:
        return np.zeros(len(hits))
    weights, rarities, matched = map(np.array, zip(*clues, strict=True))
    # One common word is a topic only in a question about nothing else, such as "What is my name?"
    counts = (weights @ (matched > 0) > COMMON_WEIGHT) | (len(clues) == 1 and "?" in asked.text)
    weights = weights * rarities / space.rarity(1)
    return counts * (weights @ matched) / max(COMMON_WEIGHT, weights.sum()) ** 0.75
