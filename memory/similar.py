"""Find memories worded like a text, so that the caller can decide whether the text supersedes them.

Similarity approximates the IDF-weighted Jaccard index of the terms. It finds candidates for a contradiction, but does
not judge whether there is one.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated, Final

import msgspec

from memoradb.core.pieces import checked

from .schema import CURRENT

if TYPE_CHECKING:
    from .call import Call

SIMILAR_MAX: Final = 3
_TEXT_MAX: Final = 1_000
"""Leading characters of the text that are compared."""
_WORDS_MAX: Final = 5
"""Maximum shared words listed in ``why``."""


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
    from memoradb.storage.text.tokens import tokens
    from memoradb.storage.view import Element

    from .recall.likeness import alike
    from .recall.space import Space

    within = Space(call, space, CURRENT, noted=False)
    analyze = within.reader.settings.analyze
    terms = list(dict.fromkeys(analyze(text[:_TEXT_MAX])))
    passages, weights = alike(within, terms, 4 * limit)
    found: dict[int, Similar] = {}
    for row, likeness in checked(passages):
        slot = within.version.slots.item(row)
        if len(found) < limit and slot not in found and (passage := within.text(row)) is not None:
            both = {
                token: max(weights.get(term, 0.0) for term in own + variants)
                for token, own, variants in analyze.searched(tokens(passage), within.version.vocabulary.has_tags)
            }
            most = sorted(filter(both.get, both), key=both.__getitem__, reverse=True)[:_WORDS_MAX]
            why = "both say " + ", ".join(f'"{token}"' for token in most)
            id, source, trust = (call.context.view.item(Element.NODE, slot, key) for key in ("id", "source", "trust"))
            found[slot] = Similar(id, passage, round(likeness, 3), why, source, trust)
    return list(found.values())
