"""When a memory was last stated, and with which words the user took it back.

A repetition only adds an ``Episode``. It leaves ``at`` alone, which is a part of the claim that machines sync.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Final

import numpy as np

from memoradb.core.arrays import slots_of
from memoradb.core.temporal import DateTime
from memoradb.storage.view import Direction, Element, GraphView, HopReader

from ..text.secrets import without_secrets
from .changed import Change
from .conversation import RETRACTED
from .typed import typed

WORDS_MAX: Final = 400
"""The most characters of a retraction that are quoted. A longer one is left out, since a cut may change its meaning."""
_NODE: Final = Element.NODE


def last_statements(view: GraphView) -> Callable[[int, Any], Any]:
    """Return a function from a memory's slot and its own time to the time of its last repetition, if that is later.

    A message keeps its time in its conversation.
    """
    if "FROM" not in view.relationship_types():
        return lambda _, at: at
    follow: HopReader | None = None

    def last_stated(slot: int, at: Any) -> Any:
        nonlocal follow
        if view.item(_NODE, slot, "message") is not None:
            return at
        follow = follow or view.hop_reader(("FROM",), Direction.OUT)
        if follow(slot, 0) is not None:  # it has no episode
            return at
        episodes = slots_of(view.neighbours(slot, ("FROM",), Direction.OUT))
        times = [at, *view.property(_NODE, episodes, "at").values()]
        return max((time for time in times if isinstance(time, DateTime)), key=DateTime.utc_ns, default=at)

    return last_stated


def retracting_words(view: GraphView, change: Change, is_shown: Callable[[int], bool]) -> tuple[str, int]:
    """Return what was typed in the turn that removed a memory as wrong, and the slot of its first prompt.

    Unless all of it may be quoted, return an empty text and -1.
    """
    if RETRACTED not in view.relationship_types():
        return "", -1
    links = view.expand(np.array([change.slot]), (RETRACTED,), Direction.IN)
    times = view.property(Element.RELATIONSHIP, links.relationship, "removed_ns").values()
    # The memory may have been revived since, and removed for another reason.
    prompts = sorted(slot for slot, time in zip(links.node.tolist(), times, strict=True) if time == change.time_ns)
    for slot in prompts:
        is_users = view.item(_NODE, slot, "source") == "user_input"
        if not (is_users and view.item(_NODE, slot, "status") == "active" and is_shown(slot)):
            return "", -1
    words = "\n".join(typed(str(view.item(_NODE, slot, "content"))) for slot in prompts)
    return (without_secrets(words)[0], prompts[0]) if 0 < len(words) <= WORDS_MAX else ("", -1)
