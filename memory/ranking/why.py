"""Explain in a few words why a memory was recalled."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

NEAR_IN_MEANING = "near in meaning"
CHANGED = "changed in this period"
LISTED = "listed without a question"
_REASONS = {
    "session": "its session is about this",
    "date": "from about the time asked for",
    "time": "names a time",
    "standing": "holds beyond its day",
    "subject": "is about what the question names",
    "cited": "a fact that was distilled from it matches",
    "distilled": "the best of the distilled facts",
    "exact": "has the same identifier",
    "assistant": "said by an assistant, so it counts less",
    "captured": "captured, so it counts less than a stored memory",
    "small_talk": "says little, so it counts less",
    "meaning": NEAR_IN_MEANING,
}
_LEAST = {"session": 0.75, "date": 0.5, "meaning": 2.0}
"""Thresholds above which a score component is mentioned."""
_QUOTED_MAX = 50


def why(
    words: Sequence[str],
    speaker: str | None,
    shares: Mapping[str, float],
    way: Sequence[tuple[str, str]] = (),
    cues: Sequence[str] = (),
    files: Sequence[str] = (),
) -> str:
    """Return a one-line explanation of a hit.

    Args:
        words: the matching terms, as spelled in the question.
        speaker: the passage's speaker, if the question names them.
        shares: the unweighted score components.
        way: the text that each step of a link starts from, and the name or relation that it takes.
        cues: the memory's cues that match, where its text does not.
        files: the files of the question that its turn changed.

    >>> why(["charity", "race"], "Ann", {"text": 1.0, "speaker": 1.0, "session": 0.8, "time": 1.0})
    'says "charity", "race"; said by Ann; its session is about this; names a time'
    >>> why([], None, {"text": 0.4}, cues=["tree nuts"])
    'has the cue "tree nuts"'
    >>> why([], None, {"text": 0.4})
    'was said next to a match'
    >>> why(["allergic"], None, {"text": 0.5, "link": 1.0}, [("Ines is my sister", "Ines")])
    'says "allergic"; reached from "Ines is my sister" through Ines'
    """
    reasons = ['says "' + '", "'.join(words) + '"'] if words else []
    if cues:
        reasons.append(f'has the cue{"s" * (len(cues) > 1)} "' + '", "'.join(cues) + '"')
    if files:
        reasons.append("its turn changed " + ", ".join(files))
    if not reasons and shares.get("text"):
        reasons.append("was said next to a match")
    if speaker is not None:
        reasons.append(f"said by {speaker}")
    if way:
        steps = (f'from "{_beginning(text)}" through {through}' for text, through in way)
        reasons.append("reached " + ", then ".join(steps))
    for part, share in shares.items():
        if part in _REASONS and share > _LEAST.get(part, 0.0):
            reasons.append(_REASONS[part])
    return "; ".join(reasons)


def _beginning(text: str) -> str:
    return " ".join(text[:_QUOTED_MAX].split()) + "…" * (len(text) > _QUOTED_MAX)
