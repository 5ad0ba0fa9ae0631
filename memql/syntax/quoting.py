"""Quote stored names and strings inside a text of ours, so that they cannot forge, hide or crowd out that text."""

from __future__ import annotations

from typing import Final

from .print_expressions import print_string

NAME_MAX: Final = 300
"""Characters shown of a name."""

STRING_MAX: Final = 48
"""Characters shown of a string. A UUID, or a time with its offset, fits."""


def shown_name(name: str) -> str:
    """Shorten a printed name, and escape its invisible characters."""
    if len(name) > NAME_MAX:
        name = f"`{name[1:NAME_MAX].rstrip('`')}...`" if name[0] == "`" else f"{name[:NAME_MAX]}..."
    return _visible(name)


def shown_string(text: str) -> str:
    r"""Return the start of a string as a literal on one line.

    >>> print(shown_string("it's\n\u202e"))
    'it\'s\n\u202e'
    """
    literal = _visible(print_string(text[:STRING_MAX]))
    return literal if len(text) <= STRING_MAX else f"{literal} (cut)"


def _visible(text: str) -> str:
    if text.isprintable():
        return text
    return "".join(c if c.isprintable() else f"\\u{ord(c):04x}" if c <= "\uffff" else f"\\U{ord(c):08x}" for c in text)
