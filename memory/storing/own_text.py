"""Take the memory's own text out of new messages. Stored again, it would nest, and gain the trust of its speaker."""

from __future__ import annotations

from typing import Any

from ..model.conversation import is_message
from ..writing.lines import without_own_text


def spoken_part(text: str) -> str:
    """Return a message without what the hook or ``context`` wrote. It is unchanged if it has nothing of that."""
    rest = without_own_text(text)
    return text if len(rest) == len(text) else rest.strip()


def as_spoken(item: Any) -> Any:
    """Apply ``spoken_part`` to the inputs of ``store`` if they make a message. Return None if nothing is left."""
    if not is_message(item) or (text := spoken_part(item["content"])) == item["content"]:
        return item
    return item | {"content": text} if text else None
