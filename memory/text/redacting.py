"""Leave out of a conversation what must not be stored: private parts, secrets, and the details of hidden memories."""

from __future__ import annotations

import re
from collections.abc import Iterable
from typing import Any, Final

from .contact_details import details_in, without_details
from .normalising import fold
from .secrets import without_repeats, without_secrets

HIDDEN: Final = """\
MATCH (m:Memory) WHERE m.hidden IS NOT NULL AND m.hidden = true AND coalesce(m.space, '') = coalesce($space, '')
RETURN m.content"""
"""The first test ends the comparison for most memories. A null would not."""
_PRIVATE: Final = re.compile(r"(</?private\s*>)", re.IGNORECASE)
_OPENING: Final = re.compile(r"<private\s*>", re.IGNORECASE)


def has_private(text: str) -> bool:
    """Return whether a text has a ``<private>`` part."""
    return _OPENING.search(text) is not None


def without_private(text: str) -> str:
    """Remove ``<private>`` parts. They may nest, and one that is not closed lasts to the end."""
    kept, depth = list[str](), 0
    for piece in _PRIVATE.split(text):
        if _PRIVATE.fullmatch(piece):
            depth = max(0, depth - 1 if piece[1] == "/" else depth + 1)
        elif not depth:
            kept.append(piece)
    return "".join(kept)


class Redaction:
    """Masks the messages of one conversation. ``hidden`` are the rows of ``HIDDEN``."""

    def __init__(self, hidden: Iterable[Any]) -> None:
        texts = [text for (text,) in hidden if isinstance(text, str)]
        self._hidden_texts = set(map(fold, texts))
        self._details = set[str]().union(*map(details_in, texts))
        """The numbers and addresses of hidden memories. The turn that hides one usually repeats it."""
        self._secrets: list[str] = []

    def masked(self, text: str) -> tuple[str, int]:
        """Return a text without its secrets, and their number. It depends on no other message."""
        return without_secrets(text, self._secrets)

    def storable(self, masked: str) -> str:
        """Also mask the secrets of other messages, and hidden details. ``store`` rejects a hidden text as a whole."""
        if self._hidden_texts and fold(masked) in self._hidden_texts:
            return masked
        return without_details(without_repeats(masked, self._secrets), self._details)
