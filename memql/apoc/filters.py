r"""Parse APOC's filters of relationships and labels.

A name in backticks may contain any separator. Elsewhere, ``\:`` stands for a colon.
"""

from __future__ import annotations

import re

from memoradb.storage.view import Direction

Step = tuple[list[str] | None, Direction]
"""The type of relationship to follow, or None for all, and the direction."""


def split(text: str, separator: str) -> list[str]:
    r"""Cut a filter at a separator that is neither quoted nor escaped. Empty parts at the end are dropped.

    >>> split("A|`B|C`|", "|"), split(r"a\:b:c", ":"), split("", ",")
    (['A', '`B|C`'], ['a\\:b', 'c'], [''])
    """
    parts, start = [], 0
    for found in re.finditer(r"`[^`]*`|\\:|[|,:]", text):
        if found[0] == separator:
            parts.append(text[start : found.start()].strip())
            start = found.end()
    parts.append(text[start:].strip())
    while len(parts) > 1 and not parts[-1]:
        parts.pop()
    return parts


def _name(text: str) -> str:
    if len(text) > 1 and text[0] == text[-1] == "`":
        return text[1:-1]
    return text.replace("\\:", ":")


def steps(text: str | None, default: Direction = Direction.BOTH) -> list[Step]:
    """Parse a relationship filter.

    >>> [(types, direction.name) for types, direction in steps("KNOWS>|<:LIKES|`a>b`")]
    [(['KNOWS'], 'OUT'), (['LIKES'], 'IN'), (['a>b'], 'BOTH')]
    """
    found: list[Step] = []
    for part in split(text or "", "|"):
        name = _name(part.lstrip("<>: ").rstrip("<> "))
        arrows = re.sub(r"(?s)`.*`", "", part)
        direction = Direction.IN if "<" in arrows else Direction.OUT if ">" in arrows else default
        found.append(([name] if name else None, direction))
    return found


def label_filter(text: str) -> dict[str, list[set[str]]]:
    """Parse ``+A|-B|>C:D|/E`` into the sets of labels for each sign. A node fits a set if it has all of them."""
    found: dict[str, list[set[str]]] = {sign: [] for sign in "+->/"}
    for part in filter(None, split(text, "|")):
        sign, names = (part[0], part[1:]) if part[0] in found else ("+", part)
        found[sign].append({_name(name) for name in split(names, ":") if name not in ("", "*")})
    return found
