"""Parsing of human-readable durations such as ``36h`` and ``6mo``, for settings and options."""

from __future__ import annotations

import re
from typing import Final

DAY_US: Final = 86_400 * 10**6
UNITS_HINT: Final = "A duration has the unit s, min, h, d, w, mo or y, as in 30min, 7d or 6mo."

_UNITS_US: Final = {
    "s": 10**6,
    "min": 60 * 10**6,
    "h": 3_600 * 10**6,
    "d": DAY_US,
    "w": 7 * DAY_US,
    "mo": 30 * DAY_US,
    "y": 365 * DAY_US,
}
"""A bare ``m`` is no unit, since people mean minutes, months and megabytes by it."""
_PERIOD: Final = re.compile(r"\s*(\d{1,30}(?:\.\d+)?)\s*([A-Za-z]+)\s*", re.ASCII)


def parse_period_us(text: str) -> int | None:
    """Parse a number with a unit into microseconds; return None if the text is not a valid duration.

    >>> parse_period_us("1.5s"), parse_period_us("2mo") == parse_period_us("60d"), parse_period_us("6m")
    (1500000, True, None)
    """
    match = _PERIOD.fullmatch(text)
    unit = None if match is None else _UNITS_US.get(match[2].lower())
    return None if match is None or unit is None else round(float(match[1]) * unit)
