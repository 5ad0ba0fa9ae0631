"""The map of topics in the form of the released route ``store/words``. ``memory.topics`` has the definition."""

from __future__ import annotations

from typing import Any, Final

from ..session import Access

TERMS_MAX: Final = 42
_RELEASED_KINDS: Final = {"person": "entity", "name": "word"}


def topic_map(access: Access) -> dict[str, Any]:
    """Return the terms, the most telling first, and the pairs of them that belong together."""
    found = access.memory.topics(mentions=True, limit=TERMS_MAX)
    terms = [
        {"name": topic.name, "kind": _RELEASED_KINDS.get(topic.kind, topic.kind), "weight": topic.memories}
        for topic in found.topics
    ]
    return {"terms": terms, "links": [(link.first, link.second) for link in found.links]}
