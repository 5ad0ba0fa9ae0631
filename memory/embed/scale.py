"""Measure what a model's cosines mean. Unrelated texts score about 0.05 with some models and 0.75 with others."""

from __future__ import annotations

from typing import Final, NamedTuple

import numpy as np

from .embedder import EmbeddingFunction

_ANSWERS: Final = {
    "What was the weather like?": "It rained all day.",
    "Which film did we see?": "We watched Casablanca at the cinema.",
    "Why did the software crash?": "The program ran out of memory.",
    "What footwear did she purchase?": "Anna bought leather boots.",
    "Who won the election?": "Most voters chose the mayor again.",
    "Where do I worship?": "I go to church on Sundays.",
    "How much does he earn?": "His salary is 50,000 dollars.",
    "Which peak did they reach?": "The hikers climbed Mount Fuji.",
    "When is my dental appointment?": "I have my teeth checked tomorrow.",
    "What did the court decide?": "The judge found him guilty.",
}


class Scale(NamedTuple):
    """The typical cosines of a question with an unrelated text, and with an answer in other words."""

    unrelated: float
    related: float


def scale_of(embed_questions: EmbeddingFunction, embed_memories: EmbeddingFunction) -> Scale | None:
    """Measure an embedder on a few fixed sentences. Return None if it does not recognise answers in other words."""
    cosines = np.inner(embed_questions(list(_ANSWERS)), embed_memories(list(_ANSWERS.values())))
    others = cosines[~np.eye(len(_ANSWERS), dtype=np.bool_)]
    scale = Scale(float(others.mean()), float(np.median(cosines.diagonal())))
    return scale if scale.related - scale.unrelated > max(2 * others.std(), 0.01) else None
