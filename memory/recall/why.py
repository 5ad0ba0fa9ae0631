"""Explain in a few words why a memory was recalled."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence

import numpy as np

from memoradb.core.columns import IntArray

from .postings import Postings32

_REASONS = {
    "session": "its session is about this",
    "date": "from about the time asked for",
    "time": "names a time",
    "standing": "holds beyond its day",
    "assistant": "said by an assistant, so it counts less",
    "meaning": "near in meaning",
}
_SESSION_MIN = 0.75
_DATE_MIN = 0.5
_MEANING_MIN = 2.0
"""Thresholds above which a score component is mentioned."""


def words_at(rows: IntArray, found: Iterable[tuple[str, Postings32]]) -> list[list[str]]:
    """Return the terms that each row contains. ``found`` pairs each term with its posting list."""
    said: list[list[str]] = [[] for _ in rows]
    for word, (places, _) in found:
        at = np.searchsorted(places, rows)
        for number, (start, row) in enumerate(zip(at.tolist(), rows.tolist(), strict=True)):
            if start < len(places) and places[start] == row and word not in said[number]:
                said[number].append(word)
    return said


def why(words: Sequence[str], speaker: str | None, shares: Mapping[str, float]) -> str:
    """Return a one-line explanation of a hit.

    Args:
        words: the matching terms, as spelled in the question.
        speaker: the passage's speaker, if the question names them.
        shares: the unweighted score components.

    >>> why(["charity", "race"], "Ann", {"text": 1.0, "speaker": 1.0, "session": 0.8, "time": 1.0})
    'says "charity", "race"; said by Ann; its session is about this; names a time'
    >>> why([], None, {"text": 0.4})
    'stands beside what says it'
    """
    reasons = ["says " + ", ".join(f'"{word}"' for word in words)] if words else []
    if not words and shares.get("text"):
        reasons.append("stands beside what says it")
    if speaker is not None:
        reasons.append(f"said by {speaker}")
    least = {"session": _SESSION_MIN, "date": _DATE_MIN, "meaning": _MEANING_MIN}
    reasons += [reason for part, reason in _REASONS.items() if shares.get(part, 0.0) > least.get(part, 0.0)]
    return "; ".join(reasons)
