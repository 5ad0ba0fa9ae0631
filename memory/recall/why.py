"""Explain in a few words why a memory was recalled."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

NEAR_IN_MEANING = "near in meaning"
_REASONS = {
    "session": "its session is about this",
    "date": "from about the time asked for",
    "time": "names a time",
    "standing": "holds beyond its day",
    "exact": "has the same identifier",
    "assistant": "said by an assistant, so it counts less",
    "meaning": NEAR_IN_MEANING,
}
_LEAST = {"session": 0.75, "date": 0.5, "meaning": 2.0}
"""Thresholds above which a score component is mentioned."""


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
    reasons = ['says "' + '", "'.join(words) + '"'] if words else []
    if not words and shares.get("text"):
        reasons.append("stands beside what says it")
    if speaker is not None:
        reasons.append(f"said by {speaker}")
    for part, share in shares.items():
        if part in _REASONS and share > _LEAST.get(part, 0.0):
            reasons.append(_REASONS[part])
    return "; ".join(reasons)
