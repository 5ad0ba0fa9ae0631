"""The words with which the user took a memory back."""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

import numpy as np

from memoradb.storage.view import Direction, Element, GraphView

from ..text.secrets import without_secrets
from .changed import Change
from .conversation import RETRACTED
from .typed import typed

WORDS_MAX: Final = 400
"""The most characters of a retraction that are quoted. A longer one is left out, since a cut may change its meaning."""
_NODE: Final = Element.NODE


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
