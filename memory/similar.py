"""Memories that are like a text: whoever stores it may know that one of them no longer holds.

Two texts are as similar as the share of what both tell that they tell alike, where a word tells more the rarer it is.
That names the memory that a new one refutes, and does not judge whether it does.
"""

from __future__ import annotations

from math import log
from typing import TYPE_CHECKING, Annotated, Final

import msgspec

if TYPE_CHECKING:
    from .call import Call

SIMILAR_MAX: Final = 3
LIKENESS_MIN: Final = 0.2
"""Of 40 memories that a new one refutes, 2 were less similar to it; of other texts, half have nothing above it."""
_TEXT_MAX: Final = 1_000
"""Characters of a text that are compared."""
_WORDS_MAX: Final = 5
"""Shared words that are told."""
_TEXTS: Final = "UNWIND $ids AS node MATCH (m) WHERE id(m) = node RETURN node, m.id, m.content, m.source, m.trust"


class Similar(msgspec.Struct):
    """A memory that is like another one."""

    id: Annotated[str, "Its id."]
    content: Annotated[str, "Its text, or the passage that is similar."]
    score: Annotated[float, "How similar it is, from 0 to 1."]
    why: Annotated[str, "What they share."]
    source: Annotated[str | None, "Where it comes from."] = None
    trust: Annotated[int | None, "How far it can be relied on, from 1 to 5."] = None


def similar_to(call: Call, text: str, space: str | None, limit: int = SIMILAR_MAX) -> list[Similar]:
    """The most similar memories that hold, best first."""
    # Imported here: declarations are read where nothing is searched, and this brings NumPy.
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
    # What else a passage tells is taken from its length: reading it finds no more of the memories that are refuted.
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
