"""Choose the sentences that best cover a set of texts, without a model.

This is greedy weighted coverage (Gillick and Favre 2009). A term weighs more the more of the texts have it and the
rarer it is in the space. Once covered it weighs nothing, so the sentences do not repeat each other.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Sequence
from math import fsum, log1p
from typing import Final

from memoradb.core.concurrency.pieces import checked

from ..call import Call
from ..schema import CURRENT
from ..selecting.corpus import Corpus
from ..text.everyday import FILLER

WHOLE_MAX: Final = 200
"""Texts of up to this many characters are quoted whole, since a second sentence often qualifies the first."""
SENTENCE_MAX: Final = 600
"""Longer sentences are not quoted."""

_NO_ABBREVIATION: Final = r"(?<!\b\w\.)(?<!\b[A-Z][a-z]\.)(?<!\bMrs\.)(?<!\bProf\.)"
SENTENCE_BREAK: Final = re.compile(rf"\n|(?<=[\u3002\uff01\uff1f\u0964])|(?<=[.!?]){_NO_ABBREVIATION}\s++(?![a-z\d])")


def extract(call: Call, space: str | None, texts: Sequence[tuple[str, int]], count: int) -> list[tuple[int, str]]:
    """Take texts with their importance. Return up to ``count`` sentences in order, each after its text's position."""
    within = Corpus(call, space, CURRENT, noted=False)
    analyze = within.reader.settings.analyze
    filler = {*analyze(FILLER), *(term for name in within.speakers() for term in analyze(name))}
    sentences: list[tuple[int, str, set[str], float]] = []
    for place, (text, importance) in enumerate(checked(texts)):
        for part in [text] if len(text) <= WHOLE_MAX else SENTENCE_BREAK.split(text):
            if len(sentence := " ".join(part.split())) <= SENTENCE_MAX and (terms := analyze(sentence)):
                worth = importance / (len(terms) + 4) ** 0.5 / (2 if sentence[-1] in "?\uff1f" else 1)
                sentences.append((place, sentence, {*terms} - filler, worth))
    spread = Counter(term for _, term in {(place, term) for place, _, terms, _ in sentences for term in terms})
    names = sorted(spread)
    postings = zip(names, within.index.postings(names), strict=True)
    weights = {name: log1p(spread[name]) * float(within.rarity(found.documents)) for name, found in postings}
    chosen: list[int] = []
    for _ in range(count):
        call.context.check()
        gains = [fsum(map(weights.__getitem__, terms)) * worth for *_, terms, worth in sentences]
        if not any(gains):
            break
        chosen.append(gains.index(max(gains)))
        weights |= dict.fromkeys(sentences[chosen[-1]][2], 0.0)
    return [sentences[number][:2] for number in sorted(chosen)]
