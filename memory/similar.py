"""Find memories worded like a text, so that the caller can decide whether the text supersedes them.

Similarity approximates the IDF-weighted Jaccard index of the terms. It finds candidates for a contradiction, but does
not judge whether there is one.
"""

from __future__ import annotations

from math import log
from typing import TYPE_CHECKING, Annotated, Final

import msgspec

if TYPE_CHECKING:
    from .call import Call

SIMILAR_MAX: Final = 3
LIKENESS_MIN: Final = 0.2
"""Minimum similarity. It missed 2 of 40 contradicted memories, and finds nothing for half of other texts."""
_TEXT_MAX: Final = 1_000
"""Leading characters of the text that are compared."""
_WORDS_MAX: Final = 5
"""Maximum shared words listed in ``why``."""
_TEXTS: Final = "UNWIND $ids AS node MATCH (m) WHERE id(m) = node RETURN node, m.id, m.content, m.source, m.trust"


class Similar(msgspec.Struct):
    """A memory that is similar to a given text."""

    id: Annotated[str, "The memory's id."]
    content: Annotated[str, "The memory's text, or the similar passage of a long one."]
    score: Annotated[float, "Similarity, from 0 to 1."]
    why: Annotated[str, "What the two texts have in common."]
    source: Annotated[str | None, "The source of the information."] = None
    trust: Annotated[int | None, "Reliability of the source, from 1 to 5."] = None


def similar_to(call: Call, text: str, space: str | None, limit: int = SIMILAR_MAX) -> list[Similar]:
    """Return the current memories most similar to a text, best first."""
    # Imported lazily: code that only reads the declarations does not need NumPy.
    import numpy as np

    from .recall.search import OTHER_PASSAGES
    from .recall.words import tokens, words_of
    from .schema import CURRENT

    index = call.layer.indexes(call.context).of(call.context.view, space, noted=False).only(frozenset(CURRENT))
    shared, tells = np.zeros(index.count), dict[str, float]()
    for word in dict.fromkeys(words_of(tokens(text[:_TEXT_MAX]))):
        rows = index.find(word)[0]
        tells[word] = log(1 + (index.passages + OTHER_PASSAGES - len(rows) + 0.5) / (len(rows) + 0.5))
        shared[rows] += tells[word]
    rows = np.flatnonzero(shared)
    if not len(rows):
        return []
    # Estimate a passage's total weight from its length. The exact weight finds no more contradicted memories.
    total = sum(tells.values())
    score = shared[rows] / (total + index.column("length")[rows] * (total / len(tells)) - shared[rows])
    best: dict[int, tuple[float, int, int]] = {}
    for place in np.argsort(-score, kind="stable")[: 4 * limit].tolist():
        if score[place] < LIKENESS_MIN or len(best) == limit:
            break
        node, start, stop = (int(index.column(name)[rows[place]]) for name in ("memory", "start", "stop"))
        best.setdefault(node, (float(score[place]), start, stop))
    found: list[Similar] = []
    for node, id, content, source, trust in call.rows(_TEXTS, ids=list(best)) if best else ():
        likeness, start, stop = best[node]
        passage = content[start:stop]
        both = {word: token for token in tokens(passage) for word in words_of([token]) if word in tells}
        most = sorted(both, key=tells.__getitem__, reverse=True)[:_WORDS_MAX]
        why = "both say " + ", ".join(f'"{both[word]}"' for word in most)
        found.append(Similar(id, passage, round(likeness, 3), why, source, trust))
    return found
