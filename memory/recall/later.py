"""Put the later of two statements on one subject first, and mark the earlier as perhaps outdated.

This only orders and marks the hits of one search; nothing is written. ``conflicts.updates`` judges the wording.
"""

from __future__ import annotations

from collections.abc import Sequence
from itertools import permutations
from typing import TYPE_CHECKING, Any, Final

import numpy as np
from msgspec.structs import replace

from memoradb.core.temporal import DateTime
from memoradb.storage.view import Element

from ..conflicts.updates import outdates, statement_of
from ..graph.names import speaker_of
from ..schema import CURRENT, MEDIUM, level_of
from .speakers import role_of

if TYPE_CHECKING:
    from .ranking import Hit
    from .space import Space

BEYOND: Final = 4
"""Hits to rank beyond the limit, since the later statement may be among them."""
COMPARED_MAX: Final = 50
"""Only this many of the best hits are compared."""
TEXT_MAX: Final = 200
"""The most characters of a statement. A longer text says too much to be outdated as a whole."""
EARLIER, LATER = "perhaps outdated by a later memory", "the later word on this"


def later_first(space: Space, hits: Sequence[Hit], k: int) -> list[Hit]:
    """Return the best ``k`` hits. One that outdates another comes just before it, and gets its score."""
    successors = _successors(space, hits[:COMPARED_MAX])
    ordered: dict[int, Hit] = {}
    for place, hit in enumerate(hits):
        if len(ordered) >= k:
            break
        if (newest := successors.get(place)) is not None:
            later = hits[newest]
            # A question about the time of the earlier one still gets that first.
            if newest not in ordered and hit.parts.get("date", 0) <= later.parts.get("date", 0):
                parts = {**later.parts, "later": hit.score - later.score}
                ordered[newest] = replace(later, score=hit.score, parts=parts, why=_joined(later.why, LATER))
            hit = replace(hit, why=_joined(hit.why, EARLIER), outdated_by=later.passage.id)
        ordered.setdefault(place, hit)
    return list(ordered.values())[:k]


def _joined(why: str, more: str) -> str:
    return f"{why}; {more}" if why else more


def _successors(space: Space, hits: Sequence[Hit]) -> dict[int, int]:
    """Map the position of each outdated hit to that of the latest word on it."""
    short = [i for i, hit in enumerate(hits) if len(hit.passage.text) <= TEXT_MAX and not hit.passage.offsets]
    if len(short) < 2:
        return {}
    slots = np.array([hits[place].slot for place in short])
    speakers, roles = (space.view.property(Element.NODE, slots, key).values() for key in ("speaker", "role"))
    voices = {place: (_text(a), _text(b)) for place, a, b in zip(short, speakers, roles, strict=True)}
    said = {place: statement_of(hits[place].passage.text, speaker_of(*voices[place])) for place in short}
    alike: dict[str, list[int]] = {}
    for place, statement in said.items():
        for key in statement.keys:
            alike.setdefault(key, []).append(place)
    close = {pair for places in alike.values() if len(places) > 1 for pair in permutations(places, 2)}
    close.update((new, old) for new in said if said[new].is_about_any for old in said if old != new)
    pairs = [(new, old) for new, old in sorted(close) if outdates(said[new], said[old])]
    if not pairs:
        return {}
    keys = ("valid_from", "at", "status", "trust", "project")
    columns = [space.view.property(Element.NODE, slots, key).values() for key in keys]
    times, held = dict[int, int](), dict[int, tuple[int, Any]]()
    for place, start, at, status, trust, project in zip(short, *columns, strict=True):
        if isinstance(time := start or at, DateTime) and (status or "active") in CURRENT and not hits[place].has_lapsed:
            times[place], held[place] = time.utc_ns(), (level_of(trust), project)
    found: dict[int, int] = {}
    for new, old in pairs:
        if new in times and old in times and times[new] > times[found.get(old, old)]:
            (trust, project), (old_trust, old_project) = held[new], held[old]
            is_heard = role_of(*voices[new]) != "assistant" or role_of(*voices[old]) == "assistant"
            if is_heard and project == old_project and trust >= min(old_trust, MEDIUM):
                found[old] = new
    for old in sorted(found, key=times.__getitem__, reverse=True):
        found[old] = found.get(found[old], found[old])
    return found


def _text(value: object) -> str | None:
    return value if isinstance(value, str) else None
