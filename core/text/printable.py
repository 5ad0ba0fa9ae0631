"""Make stored or client text safe to print on a terminal or in a log."""

from __future__ import annotations

from typing import Final

_CONTROLS: Final = r"[\x00-\x1f\x7f-\x9f\u2028-\u202e\u2066-\u2069\ud800-\udfff]"
"""C0 and C1 controls, line separators, overrides of the writing direction, and surrogates, which UTF-8 lacks."""


def printable(text: str, keep: str = "\n\t") -> str:
    r"""Replace control characters, except those in ``keep``, with JSON escapes. JSON text keeps its meaning.

    >>> print(printable("\x1b[2Jcafé\n", keep=""))
    \u001b[2Jcafé\u000a
    """
    if text.isprintable():
        return text
    import re

    return re.sub(_CONTROLS, lambda found: found[0] if found[0] in keep else f"\\u{ord(found[0]):04x}", text)
