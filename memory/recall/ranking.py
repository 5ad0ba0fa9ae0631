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
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Final

import numpy as np
from msgspec import Struct
from msgspec.structs import asdict
from numpy.typing import NDArray

from memoradb.core.columns import FloatArray, IntArray
from memoradb.core.temporal import DateTime

from .filters import Filters
from .index import RecallIndex
from .question import Question, understand
from .search import about_sessions, search
from .why import why, words_at

ALONE: Final = {"speaker": 0.5, "date": 0.05, "meaning": 2.0}
"""Thresholds above which one component makes a passage a candidate even without a matching word."""


class Weights(Struct, frozen=True):
    """Weights of the score components, tuned on conversations between people and with assistants."""

    text: float = 1.0
    session: float = 0.6
    speaker: float = 0.5
    date: float = 0.9
    time: float = 0.4
    standing: float = 0.2
    assistant: float = -0.8
    meaning: float = 0.1


class Hit(Struct, frozen=True):
    """A ranked memory and its best passage."""

    memory: int
    """The id of its node."""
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


def recall(
    index: RecallIndex,
    question: str,
    k: int = 10,
    filters: Filters = Filters(),  # noqa: B008 (frozen)
    weights: Weights = Weights(),  # noqa: B008
    now: DateTime | None = None,
    embed: Callable[[str], NDArray[np.float32] | None] | None = None,
) -> Recalled:
    """Return the ``k`` most relevant memories, best first. Ties go to the newer memory.

    Args:
        index: the index to search.
        question: natural language; there is no query syntax.
        k: maximum number of memories.
        filters: restrict the hits. Apart from ``statuses``, they do not affect scores.
        weights: weights of the score components.
        now: reference time for relative dates, or None to ignore them.
        embed: embeds the question with the embedder that produced the indexed vectors, or returns None on failure.
    """
    if filters.statuses is not None:
        index = index.only(frozenset(filters.statuses))
    asked = understand(question, index, None if now is None else now.days)
    parts = _named(index, asked)
    if embed is not None and (vector := embed(asked.nameless)) is not None:
        parts["meaning"] = index.nearness(vector)
    wanted = np.zeros(index.count, np.bool_)
    for name, part in parts.items():
        wanted |= part > ALONE[name]
    holding = [index.find(word) for word in asked.words]
    matches = search(index, holding, wanted & index.alive)
    rows = matches.rows
    allowed = filters.allowed(index, rows)
    if k < 1 or not allowed.any():
        return Recalled(0.0, [])
    parts = {name: part[rows] for name, part in parts.items()}
    parts |= {"text": matches.text, "session": about_sessions(index, matches)}
    parts["standing"] = index.column("standing")[rows]
    if asked.wants_time:
        parts["time"] = index.column("timely")[rows]
    if not asked.wants_replies:
        parts["assistant"] = index.column("assistant")[rows]
    weighed = {name: weight * parts[name] for name, weight in asdict(weights).items() if weight and name in parts}
    score = sum(weighed.values(), np.zeros(len(rows)))
    best = _best(index.column("memory")[rows], score, np.flatnonzero(allowed), k)
    said = words_at(rows[best], zip(asked.words.values(), holding, strict=True))
    columns = (index.column(name)[rows[best]].tolist() for name in ("memory", "start", "stop"))
    hits: list[Hit] = []
    for place, words, memory, start, stop in zip(best.tolist(), said, *columns, strict=True):
        shares = {name: float(part[place]) for name, part in parts.items() if name in weighed and part[place]}
        name = index.speakers.names[asked.speaker] if asked.speaker is not None and "speaker" in shares else None
        adds = {name: float(weighed[name][place]) for name in shares}
        hits.append(Hit(memory, slice(start, stop), float(score[place]), adds, why(words, name, shares)))
    return Recalled(float(matches.covered[allowed].max()), hits)


def _best(memories: IntArray, score: FloatArray, places: IntArray, k: int) -> IntArray:
    """Select from ``places`` the best passage of each of the top ``k`` memories. Ties go to the newer memory."""
    wanted = 4 * k
    while True:
        some = places
        if wanted < len(places):
            found = score[places]
            some = places[found >= np.partition(found, -wanted)[-wanted]]
        order = some[np.lexsort((some, -memories[some], -score[some]))]
        first: dict[int, int] = {}
        for memory, place in zip(memories[order].tolist(), order.tolist(), strict=True):
            first.setdefault(memory, place)
        if len(first) >= k or some is places:
            return np.array(list(first.values())[:k], np.int64)
        wanted *= 4


def _named(index: RecallIndex, asked: Question) -> dict[str, NDArray[Any]]:
    """Compute the ``speaker`` and ``date`` components for all rows, if the question mentions either."""
    parts: dict[str, NDArray[Any]] = {}
    if asked.speaker is not None:
        parts["speaker"] = index.column("speaker") == asked.speaker
    if asked.dates:
        day = index.column("day").astype(np.float64)
        distances = [np.minimum(0, last - day) / 7 + np.minimum(0, day - first) / 3 for first, last in asked.dates]
        parts["date"] = np.exp(np.max(distances, axis=0))
    return parts
