"""Rank memories by relevance to a question, and estimate whether the store knows anything about it.

    score = 1.0 text + 0.6 session + 0.5 speaker + 0.9 date + 0.4 time + 0.2 standing - 0.8 assistant

Before weighting, every component except ``meaning`` is between 0 and 1:

=========  =========================================================================================================
text       BM25 over passages (Robertson and Zaragoza 2009), divided by the best score. Answers seldom repeat the
           question's words, so each term takes the maximum of its score here, 0.7 of its score in the previous
           passage, 0.4 in the next, and 0.3 in the one before the previous.
session    Mean ``text`` of the session's three best passages, divided by the best mean. Topics cluster in sessions.
speaker    The question names this speaker and no other.
date       Closeness to a date in the question. People mention events on the day or soon after.
time       The question asks when or how long, and the passage contains a time expression.
standing   A person states a lasting habit, preference or instruction.
assistant  The assistant said it and the question is not about its replies. Most questions concern what people said.
meaning    With an embedder only: z-score of the cosine similarity, with weight 0.1.
=========  =========================================================================================================

Components are computed only for the passages that ``candidates`` chooses, and texts are read only for those that can
still be among the best.
"""

from __future__ import annotations

from collections.abc import Mapping
from functools import partial
from heapq import heappush, heappushpop
from typing import TYPE_CHECKING, Any, Final

import numpy as np
from msgspec import Struct

from memoradb.core.arrays import distinct
from memoradb.core.columns import BoolArray, FloatArray, IntArray
from memoradb.core.pieces import checked

from ..schema import CURRENT
from .candidates import candidates
from .filters import Filter, are_memories, filters_of
from .meaning import Meaning
from .patterns import STANDING_TERMS, is_standing, names_time
from .question import understand
from .sessions import about_sessions, sessions_of
from .space import Space
from .speakers import role_of
from .times import Calendar
from .why import why

if TYPE_CHECKING:
    from ..call import Call

_FROM_TEXT: Final = {"time": names_time, "standing": is_standing}
"""The components that need a passage's text."""


WEIGHTS: Final = {
    "text": 1.0,
    "session": 0.6,
    "speaker": 0.5,
    "date": 0.9,
    "time": 0.4,
    "standing": 0.2,
    "assistant": -0.8,
    "meaning": 0.1,
}
"""Weights of the score components, tuned on conversations between people and with assistants."""


class Hit(Struct, frozen=True):
    """A ranked memory and its best passage."""

    slot: int
    session: int
    """The slot of its session; negative if it has none."""
    passage: slice
    """The passage's range in the memory's text."""
    score: float
    parts: dict[str, float]
    """The weighted contribution of each component to the score."""
    why: str


class Recalled(Struct, frozen=True):
    """The result of a search."""

    fit: float
    """The IDF-weighted fraction of the question's terms in or next to the passage that covers most, 0 to 1."""
    hits: list[Hit]


def recall(call: Call, question: str, k: int, selection: Mapping[str, Any]) -> Recalled:
    """Return the ``k`` selected memories most relevant to a question, best first. Ties go to the newer memory.

    Apart from ``space`` and ``statuses``, the selection does not affect scores.
    """
    space = Space(call, selection.get("space"), selection.get("statuses") or CURRENT)
    if k < 1 or not space.corpus.size:
        return Recalled(0.0, [])
    ranking, filters = _Ranking(call, space, question), list(filters_of(space, selection))
    k = min(k, space.corpus.size)
    found = ranking.best(k, filters) or ranking.best(k, [*filters, partial(are_memories, space)])
    assert found is not None
    return found


class _Ranking:
    """Ranks the passages of a space for one question."""

    def __init__(self, call: Call, space: Space, question: str) -> None:
        self._space, self._calendar = space, Calendar(space)
        asked = self._asked = understand(question, space, call.now.days, self._calendar.years)
        self._terms = space.corpus.postings(list(asked.words))
        self._assistants = space.groups(lambda speaker, role: role_of(speaker, role) == "assistant")
        self._of_groups = {} if asked.wants_replies else {"assistant": self._assistants}
        """The components that follow from a passage's group in the index."""
        if asked.speaker is not None:
            self._of_groups["speaker"] = space.said_by(asked.speaker)
        self._meaning = _meaning(call, space, asked.nameless)

    def best(self, k: int, filters: list[Filter]) -> Recalled | None:
        """Rank the passages that pass the filters. Return None if a node among the best is not a memory."""
        space, asked = self._space, self._asked
        scorer = space.reader.scorer(space.corpus, self._terms)
        named = [self._calendar.near(asked.dates)] if asked.dates else []
        if asked.speaker is not None:
            named.append(space.rows_in(self._of_groups["speaker"]))
        leading, allowed = candidates(scorer, k, filters, named, self._bonus)
        if self._meaning is not None:
            allowed = distinct(np.concatenate((allowed, self._meaning.nearest(2 * k, filters))))
        if not len(allowed):
            return Recalled(0.0, [])
        rows = distinct(np.concatenate((leading, allowed)))
        places, leads = rows.searchsorted(allowed), _among(rows, leading)
        (text, covered), said = np.zeros((2, len(rows))), dict[str, BoolArray]()
        for terms, scores in scorer.look_up(scorer.terms, rows):
            text += (scores * scorer.shares).max(axis=1).sum(axis=0)
            rarity = space.rarity(np.array([[term.documents] for term in terms]))
            covered += (((scores > 0) * scorer.shares).max(axis=1) * rarity).sum(axis=0)
            said.update(zip([term.name for term in terms], scores[:, 0].take(places, axis=1) > 0, strict=True))
        text = np.minimum(1.0, text / ((text * leads).max() or 1.0))
        sessions = sessions_of(space, rows)
        session = about_sessions(scorer, rows, sessions, text, leads)
        parts = {"text": text.take(places), "session": session.take(places), **self._other_parts(allowed)}
        hits = self._hits(
            k, allowed, sessions.take(places), {name: parts[name] for name in WEIGHTS if name in parts}, said
        )
        whole = space.rarity(np.array([term.documents for term in self._terms])).sum()
        return None if hits is None else Recalled(min(1.0, float(covered.take(places).max() / (whole or 1.0))), hits)

    def _bonus(self, rows: IntArray) -> FloatArray:
        """Return what the cheap components add, in units of ``text``, which also tends to raise ``session``."""
        unit, bonus = WEIGHTS["text"] + WEIGHTS["session"] / 2, np.zeros(len(rows))
        for name, part in self._cheap_parts(rows).items():
            bonus += part * (WEIGHTS[name] / unit)
        return bonus

    def _cheap_parts(self, rows: IntArray) -> dict[str, Any]:
        groups = self._space.group_of(rows)
        parts: dict[str, Any] = {name: mask.take(groups) for name, mask in self._of_groups.items()}
        if self._asked.dates:
            parts["date"] = self._calendar.closeness(rows, self._asked.dates)
        return parts

    def _other_parts(self, rows: IntArray) -> dict[str, Any]:
        """Return all components but ``text`` and ``session``. Those in ``_FROM_TEXT`` are upper bounds."""
        space, parts = self._space, self._cheap_parts(rows)
        if signs := [term for term in STANDING_TERMS if term in space.version.vocabulary]:
            has_sign = np.any([_among(rows, term.rows) for term in space.corpus.postings(signs)], axis=0)
            parts["standing"] = has_sign & ~self._assistants.take(space.group_of(rows))
        if self._asked.wants_time:
            parts["time"] = np.ones(len(rows))
        if self._meaning is not None:
            parts["meaning"] = self._meaning.of(rows)
        return parts

    def _hits(
        self, k: int, rows: IntArray, sessions: IntArray, parts: dict[str, Any], said: dict[str, BoolArray]
    ) -> list[Hit] | None:
        """Read the passages in the order of their highest possible score, until the top ``k`` memories are certain."""
        space, slots = self._space, self._space.version.slots.take(rows)
        table = np.array(list(parts.values()))
        bounds = (table * np.array([[WEIGHTS[name]] for name in parts])).sum(axis=0)
        best: dict[int, tuple[float, int, int, dict[str, float]]] = {}
        least: list[tuple[float, int]] = []  # a heap with a score of each of k memories
        for place in checked(np.lexsort((-slots, -bounds)).tolist()):
            score, slot = bounds.item(place), slots.item(place)
            if len(least) == k and (score, slot) < least[0]:
                break
            if slot in best and score <= best[slot][0]:
                continue
            if (passage := space.text(rows.item(place))) is None:
                return None
            shares = {name: share for name, share in zip(parts, table[:, place].tolist(), strict=True) if share}
            for name, holds in _FROM_TEXT.items():
                if name in shares and not holds(passage):
                    del shares[name]
                    score = sum(WEIGHTS[name] * share for name, share in shares.items())
            if slot not in best:
                (heappush if len(least) < k else heappushpop)(least, (score, slot))
            if slot not in best or score > best[slot][0]:
                best[slot] = score, slot, place, shares
        hits: list[Hit] = []
        spelled = [(word, said[term].tolist()) for term, word in checked(self._asked.words.items()) if term in said]
        for score, slot, place, shares in checked(sorted(best.values(), reverse=True)[:k]):
            words = list({word: None for word, holds in spelled if holds[place]})
            reason = why(words, self._asked.speaker if "speaker" in shares else None, shares)
            adds = {name: WEIGHTS[name] * share for name, share in shares.items()}
            hits.append(Hit(slot, sessions.item(place), space.span(rows.item(place)), score, adds, reason))
        return hits


def _among(rows: IntArray, ascending: IntArray) -> BoolArray:
    rows = rows.astype(ascending.dtype)
    return ascending.searchsorted(rows) < ascending.searchsorted(rows, "right")


def _meaning(call: Call, space: Space, question: str) -> Meaning | None:
    """Embed a question. Return None if there is no embedder or it gives no usable vector."""
    embedder = call.layer.embedder
    if embedder is None:
        return None
    try:
        vector = np.asarray(embedder.embed_many([question])[0], np.float32)
    except Exception:  # third-party code may raise anything; recall then ranks by words alone
        return None
    return Meaning(space, vector, embedder.name) if vector.any() and np.isfinite(vector).all() else None
