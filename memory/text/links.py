"""Tell a prompt's words from its links and emoji, which make unrelated prompts look alike."""

from __future__ import annotations

import re
from typing import Final

LINK: Final = re.compile(r"""\b(?:https?://|www\.)[!#-&*-;=?-Z_a-z~]*[\w/]""", re.ASCII)


def is_word(term: str) -> bool:
    """Return whether a term has a letter, unlike a number or an emoji."""
    return any(map(str.isalpha, term))
