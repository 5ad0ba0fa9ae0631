"""Find memories like a text, so that the caller can decide whether the text supersedes them.

Similarity approximates the IDF-weighted Jaccard index of the terms. With an embedding model, closeness in meaning
counts too, and the higher of the two is the score. This finds candidates for a contradiction, but does not judge
whether there is one.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from functools import partial
from itertools import compress
from typing import TYPE_CHECKING, Annotated, Final

import msgspec

from memoradb.core.concurrency.pieces import checked, slices
from memoradb.core.values import Element

from ..embed.choice import questions_of
from ..model.access import Audience
from ..model.status import status_at
from ..model.stored_values import as_fields_of
from ..operation import AuthorName, StaleMark
from ..operation_result import OperationResult
from ..schema import CURRENT
from ..text.secrets import without_marks

if TYPE_CHECKING:
    from ..call import Call
    from ..selecting.corpus import Corpus

SIMILAR_MAX: Final = 3
SAME_SCORE_MIN: Final = 0.35
"""The score from which a person is asked whether a memory says the same as one that is removed."""
TEXT_MAX: Final = 1_000
"""Leading characters of the text that are compared."""
WRITER_WAIT_SECONDS: Final = 0.2
"""Longest wait of a write for the vector of its text."""
_TEXTS_A_STEP: Final = 16
"""Texts whose terms are looked up together."""
_CANDIDATES_IN_PROJECTS: Final = 40
"""Passages ranked for each result if those of other projects are then left out."""
_WORDS_MAX: Final = 5
"""Maximum shared words listed in ``why``."""


class Similar(OperationResult, msgspec.Struct):
    """A memory that is similar to a given text."""

    id: Annotated[str, "The memory's id."]
    content: Annotated[str, "The memory's text, or the similar passage of a long one."]
    score: Annotated[float, "Similarity, from 0 to 1."]
    why: Annotated[str, "What the two texts have in common."]
    source: Annotated[str | None, "The origin: how it came to be known."] = None
    trust: Annotated[int | None, "Reliability of its origin, from 1 to 5."] = None
    stale: StaleMark = None
    author: AuthorName = None


def similar_to(
    call: Call, text: str, space: str | list[str] | None, limit: int, projects: Sequence[str] | None
) -> list[Similar]:
    """Return the current memories most similar to a text, best first."""
    from ..ranking.meaning import say_only_words  # loads NumPy

    return similar_to_each(
        call, [(text, limit)], space, projects=projects, on_miss=lambda _: say_only_words(call, text)
    )[0]


def similar_to_each(
    call: Call,
    asked: Sequence[tuple[str, int]],
    space: str | list[str] | None,
    *,
    explains: bool = True,
    projects: Sequence[str] | None = None,
    on_miss: Callable[[str], object] | None = None,
    wait_seconds: float | None = None,
    audience: Audience = Audience.PROGRAM,
) -> list[list[Similar]]:
    """Return ``similar_to`` for each pair of a text and a limit. Unless it ``explains``, ``why`` is empty.

    If ``projects`` is given, only their memories count, and those that hold everywhere. A model's
    ``audience`` is always that of its searches.

    The model is used only with ``on_miss``. Each text then waits for its vector as long as a question does, or for
    ``wait_seconds``. After the first miss, ``on_miss`` gets a note for the reply, and only words are compared.
    """
    # Imported lazily: code that only reads the declarations does not need NumPy.
    import numpy as np

    from ..ranking.likeness import alike
    from ..ranking.meaning import ONLY_WORDS, Meaning, has_model
    from ..selecting.corpus import Corpus

    within, found = Corpus(call, space, CURRENT, noted=False), list[list[Similar]]()
    is_narrow = projects is not None and within.has_projects
    filters = [partial(within.hold_in, projects=projects or ())] if is_narrow else []
    on_miss, questions = on_miss if within.index.size and has_model(call) else None, questions_of(call.state)
    for some in slices(asked, _TEXTS_A_STEP):
        wordings = [without_marks(text[:TEXT_MAX]) for text, _ in some]
        texts = [list(dict.fromkeys(within.reader.settings.analyze(text))) for text in checked(wordings)]
        ranked = alike(within, texts, [(_CANDIDATES_IN_PROJECTS if is_narrow else 4) * limit for _, limit in some])
        for (text, limit), terms, (passages, weights) in zip(some, texts, ranked, strict=True):
            if is_narrow and passages:
                are_here = within.hold_in(np.array([row for row, _ in passages]), projects or ())
                passages = list(compress(passages, are_here))
            vector = questions.vector(text[:TEXT_MAX], wait_seconds) if on_miss and questions else None
            if questions and vector is not None:
                meaning = Meaning(within, vector, questions.name, questions.scale)
                near = meaning.alike(2 * limit, [*filters], partial(questions.vector, seconds=wait_seconds))
                passages = sorted([*passages, *near], key=lambda hit: (-hit[1], hit[0]))
            elif on_miss and text[:TEXT_MAX].strip():
                on_miss(ONLY_WORDS)
                on_miss = None
            if passages:
                reader = Audience.SEARCH if call.is_by_model else audience
                are_given = within.admits(reader, np.array([row for row, _ in passages]))
                passages = list(compress(passages, are_given))
            by_term = zip(terms, weights.tolist(), strict=True) if explains else ()
            current = (
                hit for hit in checked(passages) if status_at(call, within.version.slots.item(hit[0])) in CURRENT
            )
            found.append(described(within, current, dict(by_term), limit))
    return found


def described(
    within: Corpus, passages: Iterable[tuple[int, float]], weights: dict[str, float], limit: int
) -> list[Similar]:
    """Describe the first ``limit`` memories among ranked passages, given the weights of the terms that were sought."""
    item = within.view.item
    found: dict[int, Similar] = {}
    for row, likeness in passages:
        if len(found) == limit:
            break
        if (slot := within.version.slots.item(row)) not in found and (passage := within.passage(row)) is not None:
            why = _why(within, passage.text, weights) if weights else ""
            origin = as_fields_of(Similar, {key: item(Element.NODE, slot, key) for key in ("source", "trust")})
            found[slot] = Similar(passage.id, passage.text, round(likeness, 3), why, **origin)
    return list(found.values())


def _why(within: Corpus, text: str, weights: dict[str, float]) -> str:
    """Name the words of a text that have the highest weights."""
    from memoradb.storage.text.tokens import tokens

    from ..ranking.why import NEAR_IN_MEANING

    searched = within.reader.settings.analyze.searched(tokens(text), within.version.vocabulary.has_tags)
    both = {token: max(weights.get(term, 0.0) for term in own + variants) for token, own, variants in searched}
    most = sorted(filter(both.get, both), key=both.__getitem__, reverse=True)[:_WORDS_MAX]
    return "both say " + ", ".join(f'"{token}"' for token in most) if most else NEAR_IN_MEANING
