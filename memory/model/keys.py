"""The keys and sessions of imported memories. Stores depend on them to recognise earlier imports."""

from __future__ import annotations

from base64 import urlsafe_b64encode
from hashlib import blake2b
from typing import Final
from unicodedata import normalize

KEY_PREFIX: Final = "import:"
"""Starts the key of an imported memory. Such a key names the same text in every store."""
IN_NOTE: Final = "(s.id STARTS WITH 'notes/' OR s.id CONTAINS '/notes/')"
"""The MemQL predicate on a session ``s`` for ``headings.is_note``."""


def digest(*parts: object) -> str:
    """Hash what identifies an item or a document."""
    return urlsafe_b64encode(blake2b(ascii(parts).encode(), digest_size=12).digest()).decode()


def import_key(scope: object, text: str) -> str:
    """Return the key of an item. Equal texts are one memory if their ``scope`` is equal too."""
    return KEY_PREFIX + digest(scope, normalize("NFC", text))
