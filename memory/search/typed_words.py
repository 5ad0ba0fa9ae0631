"""Turn what a person types into a search field into queries for the full-text index."""

from __future__ import annotations

import re
from typing import Final

from ..call import Call
from ..schema import TEXT_INDEX

_WORDS_MAX: Final = 32
"""Leading words of a search that count."""
_PUNCTUATION: Final = re.compile(r"""[-+!?*~^:&|/\\"(){}\[\]]""")
"""Characters that a full-text query would read as operators."""


def searches_for(call: Call, search: str) -> list[str]:
    """Return the full-text queries to try in turn, or none if the index cannot serve the search."""
    words = [word for word in _PUNCTUATION.sub(" ", search.lower()).split() if re.search(r"\w", word)][:_WORDS_MAX]
    if not words or all(index.name != TEXT_INDEX for index in call.context.view.indexes()):
        return []
    if len(words[-1]) >= 3:  # it may still be being typed
        words[-1] = f"({words[-1]} {words[-1]}*)"
    # A required term must be among a memory's own words, not only its neighbours'.
    return [" ".join(f"+{word}" for word in words), f"+({' '.join(words)})"]
