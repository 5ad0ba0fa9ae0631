"""Parsing of human-readable sizes such as ``10GB`` and ``512 MiB``."""

from __future__ import annotations

import re
from typing import Final

DEFAULT_LIMIT: Final = "80%"
"""The default ``memory_limit``, as a share of machine or container memory. The rest is left for other work."""

_WHOLE: Final = {"B": 1} | {f"{letter}B": 1_000**i for i, letter in enumerate("KMGT", 1)} | {
    f"{letter}IB": 1_024**i for i, letter in enumerate("KMGT", 1)
}  # fmt: skip
UNITS: Final = _WHOLE | {unit[:-1]: size for unit, size in _WHOLE.items() if size > 1}
"""Bytes per unit, keyed by upper-case unit name. The trailing B of a prefixed unit is optional."""

_SIZE: Final = re.compile(r"\s*(\d+(?:\.\d+)?)\s*([A-Za-z]+)\s*", re.ASCII)


def parse_byte_size(text: str) -> int | None:
    """Parse a number with a unit into bytes; return None if the text is not a valid size.

    >>> parse_byte_size("10GB"), parse_byte_size("0.5 kib"), parse_byte_size("7 parsecs"), parse_byte_size("7")
    (10000000000, 512, None, None)
    """
    match = _SIZE.fullmatch(text)
    unit = None if match is None else UNITS.get(match[2].upper())
    return None if match is None or unit is None else round(float(match[1]) * unit)
