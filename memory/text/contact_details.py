"""Recognise a telephone number, an account number or an e-mail address however it is written.

Words find the memories that say the same as a hidden one. These details also find those that only repeat its core.
"""

from __future__ import annotations

import re
from collections.abc import Collection
from typing import Final

MARK: Final = "[hidden]"
DIGITS: Final = 7
"""Numbers are compared by this many final digits, since prefixes such as 0 and +44 vary."""

_BETWEEN: Final = r"[ ()./-]{0,2}"
_DETAIL: Final = re.compile(
    rf"(?<![\w.+-])(?:[\w.+-]{{1,64}}@[\w-]+(?:\.[\w-]+)+|(?!\d{{4}}-\d\d-\d\d|\d\d?[./]\d\d?[./]\d{{4}}\b)"
    rf"\+?\(?\d(?:{_BETWEEN}\d){{{DIGITS - 1},33}}(?!\d))",
    re.ASCII,
)


def details_in(text: str) -> set[str]:
    """Return the details of a text in their comparable form. Dates are none.

    >>> sorted(details_in("On 2026-03-01, call +44 (0)7700 900-123 or write to Ada@example.org."))
    ['0900123', 'ada@example.org']
    """
    return set(map(_comparable, _DETAIL.findall(text)))


def without_details(text: str, details: Collection[str]) -> str:
    """Replace some details with ``MARK``."""
    return _DETAIL.sub(lambda found: MARK if _comparable(found[0]) in details else found[0], text) if details else text


def pattern_of(details: Collection[str]) -> str:
    """Return a pattern for ``=~`` that matches at least the texts with one of these details."""
    spelled = (_BETWEEN.join(one) if one.isdigit() else re.escape(one) for one in sorted(details))
    return f"(?is).*(?:{'|'.join(spelled)}).*"


def _comparable(detail: str) -> str:
    return detail.lower() if "@" in detail else re.sub(r"\D", "", detail)[-DIGITS:]
