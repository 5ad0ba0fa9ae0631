r"""Sets of code points, with the predefined classes and the case folding of Java's regular expressions."""

from __future__ import annotations

import re
import sys
from bisect import bisect_right
from collections import defaultdict
from collections.abc import Iterable
from functools import cache, lru_cache
from importlib import import_module
from itertools import chain
from typing import Final, TypeAlias

from ..concurrency.cancellation import check_cancelled
from ..concurrency.pieces import paced, spend

Characters: TypeAlias = tuple[tuple[int, int], ...]
"""Ascending inclusive ranges that neither overlap nor touch."""

EVERYTHING: Final[Characters] = ((0, sys.maxunicode),)
_PLANE: Final = 1 << 16


def union(ranges: Iterable[tuple[int, int]]) -> Characters:
    """Merge inclusive ranges into a set."""
    merged: list[tuple[int, int]] = []
    for low, high in sorted(ranges):
        if merged and low <= merged[-1][1] + 1:
            merged[-1] = merged[-1][0], max(high, merged[-1][1])
        else:
            merged.append((low, high))
    spend(len(merged))
    return tuple(merged)


def complement(characters: Characters) -> Characters:
    """Return all other code points."""
    lows = (0, *(high + 1 for _, high in characters))
    highs = (*(low - 1 for low, _ in characters), sys.maxunicode)
    return tuple((low, high) for low, high in zip(lows, highs, strict=True) if low <= high)


def intersection(one: Characters, other: Characters) -> Characters:
    """Return the code points that are in both sets."""
    return complement(union(complement(one) + complement(other)))


def listed(text: str) -> Characters:
    """Build a set from characters and ranges.

    >>> listed("_a-z")
    ((95, 95), (97, 122))
    """
    return union((ord(low), ord(high or low)) for low, high in re.findall("(?s)(.)(?:-(.))?", text))


# --- case


def with_other_cases(low: int, high: int, unicode: bool) -> Characters:
    """Return the range with all cases of its letters, or only of those in ASCII."""
    codes, cases = _cases(unicode)
    inside = codes[bisect_right(codes, low - 1) : bisect_right(codes, high)]
    return union(chain(((low, high),), ((other, other) for code in inside for other in cases[code])))


@cache
def _cases(unicode: bool) -> tuple[list[int], dict[int, list[int]]]:
    """Return the code points that have other cases, in order, and all cases of each."""
    groups: defaultdict[str, list[int]] = defaultdict(list)
    for code in paced(range(2 * _PLANE if unicode else 128)):
        character = chr(code)
        if (upper := character.upper()) != character or character.lower() != character:
            groups[(upper if len(upper) == 1 else character).lower()[0]].append(code)
    cases = {code: group for group in groups.values() for code in group}
    return sorted(cases), cases


# --- predefined classes

LINE_ENDS: Final = listed("\n\r\x85\u2028\u2029")
HORIZONTAL_SPACE: Final = listed(" \t\xa0\u1680\u180e\u2000-\u200a\u202f\u205f\u3000")
VERTICAL_SPACE: Final = listed("\n-\r\x85\u2028\u2029")

_GRAPH: Final = r"[^\p{White_Space}\p{Cc}\p{Cs}\p{Cn}]"
_CASED: Final = r"[\p{Lowercase}\p{Uppercase}\p{Lt}]"
_IGNORABLE: Final = r"\x00-\x08\x0e-\x1b\x7f-\x9f\p{Cf}"

_POSIX: Final = {
    "Lower": ("a-z", r"\p{Lowercase}"),
    "Upper": ("A-Z", r"\p{Uppercase}"),
    "Alpha": ("a-zA-Z", r"\p{Alphabetic}"),
    "Digit": ("0-9", r"\p{Nd}"),
    "Alnum": ("a-zA-Z0-9", r"[\p{Alphabetic}\p{Nd}]"),
    "Punct": ("!-/:-@[-`{-~", r"\p{P}"),
    "Graph": ("!-~", _GRAPH),
    "Print": (" -~", rf"{_GRAPH}|\p{{Zs}}"),
    "Blank": (" \t", r"[\p{Zs}\t]"),
    "Cntrl": ("\0-\x1f\x7f", r"\p{Cc}"),
    "XDigit": ("0-9a-fA-F", r"[\p{Nd}\p{Hex_Digit}]"),
    "Space": (" \t-\r", r"\p{White_Space}"),
    "Word": ("a-zA-Z0-9_", r"[\p{Alphabetic}\p{M}\p{Nd}\p{Pc}\p{Join_Control}]"),
}
"""Each class in ASCII, as for ``listed``, and in Unicode. The latter and those below are in the syntax of ``regex``."""

_BINARY: Final = {
    **{name.upper(): source for name, (_, source) in _POSIX.items()},
    **{name.upper(): rf"\p{{{name}}}" for name in "Alphabetic Assigned Ideographic Lowercase Uppercase".split()},
    "LETTER": r"\p{L}",
    "TITLECASE": r"\p{Lt}",
    "PUNCTUATION": r"\p{P}",
    "CONTROL": r"\p{Cc}",
    "WHITESPACE": r"\p{White_Space}",
    "HEXDIGIT": _POSIX["XDigit"][1],
    "JOINCONTROL": r"\p{Join_Control}",
    "NONCHARACTERCODEPOINT": r"\p{Noncharacter_Code_Point}",
    "EMOJI": r"\p{Emoji}",
    "EMOJIPRESENTATION": r"\p{Emoji_Presentation}",
    "EMOJIMODIFIER": r"\p{Emoji_Modifier}",
    "EMOJIMODIFIERBASE": r"\p{Emoji_Modifier_Base}",
    "EMOJICOMPONENT": r"\p{Emoji_Component}",
    "EXTENDEDPICTOGRAPHIC": r"\p{Extended_Pictographic}",
}
"""The properties that may follow ``Is``, in upper case and without underscores."""

_NAMED: Final = {
    "all": "(?s:.)",
    "ASCII": r"[\x00-\x7f]",
    "L1": r"[\x00-\xff]",
    "LC": r"[\p{Lu}\p{Ll}\p{Lt}]",
    "LD": r"[\p{L}\p{Nd}]",
    "javaAlphabetic": r"\p{Alphabetic}",
    "javaDefined": r"\P{Cn}",
    "javaDigit": r"\p{Nd}",
    "javaIdentifierIgnorable": f"[{_IGNORABLE}]",
    "javaIdeographic": r"\p{Ideographic}",
    "javaISOControl": r"\p{Cc}",
    "javaJavaIdentifierPart": rf"[\p{{L}}\p{{Nl}}\p{{Sc}}\p{{Pc}}\p{{Nd}}\p{{Mc}}\p{{Mn}}{_IGNORABLE}]",
    "javaJavaIdentifierStart": r"[\p{L}\p{Nl}\p{Sc}\p{Pc}]",
    "javaLetter": r"\p{L}",
    "javaLetterOrDigit": r"[\p{L}\p{Nd}]",
    "javaLowerCase": r"\p{Lowercase}",
    "javaMirrored": r"\p{Bidi_Mirrored}",
    "javaSpaceChar": r"\p{Z}",
    "javaTitleCase": r"\p{Lt}",
    "javaUnicodeIdentifierPart": rf"[\p{{ID_Continue}}{_IGNORABLE}]",
    "javaUnicodeIdentifierStart": r"\p{ID_Start}",
    "javaUpperCase": r"\p{Uppercase}",
    "javaWhitespace": r"(?![\xa0\u2007\u202f])[\p{Z}\t-\r\x1c-\x1f]",
}
_PREFIXES: Final = {"sc": "sc", "script": "sc", "blk": "blk", "block": "blk", "gc": "gc", "general_category": "gc"}


def named_class(name: str, unicode: bool, any_case: bool) -> Characters | None:
    r"""Return the set for ``\p{name}``, or None. ``unicode`` extends the POSIX classes beyond ASCII."""
    if name in _POSIX and not unicode:
        return listed(_POSIX["Alpha" if any_case and name in ("Lower", "Upper") else name][0])
    kind, equals, value = name.partition("=")
    if equals:
        kind, name = _PREFIXES.get(kind.lower(), "unknown"), value
    elif name.startswith(("Is", "In")):
        kind, name = "Is" if name[1] == "s" else "blk", name[2:]
    else:
        kind = "Is" if name in _POSIX else "gc"
    if not re.fullmatch(r"[\w -]{1,60}", name):
        return None
    if kind == "Is" and (source := _BINARY.get(name.upper().replace("_", ""))):
        pass
    elif kind in ("Is", "gc") and name in _NAMED:
        source = _NAMED[name]
    elif kind in ("Is", "gc") and re.fullmatch("[CLMNPSZ][a-z]?", name):
        source = _NAMED["LC"] if any_case and name in ("Lu", "Ll", "Lt") else rf"\p{{gc={name}}}"
    elif kind in ("Is", "sc", "blk"):
        source = rf"\p{{{'blk' if kind == 'blk' else 'sc'}={name}}}"
    else:
        return None
    return _matched_by(_CASED if any_case and source in (r"\p{Lowercase}", r"\p{Uppercase}", r"\p{Lt}") else source)


@lru_cache(maxsize=256)
def _matched_by(source: str) -> Characters | None:
    """Return what ``source`` matches in ``regex``, which has Unicode's tables, or None if it is invalid."""
    import numpy as np  # not at load time: `memoradb mcp` lists its tools without NumPy

    engine = import_module("regex")
    try:
        runs = engine.compile(f"(?:{source})+", engine.VERSION0)
    except engine.error:
        return None
    ranges: list[tuple[int, int]] = []
    for first in range(0, sys.maxunicode, _PLANE):
        check_cancelled()
        plane = np.arange(first, first + _PLANE, dtype="<u4").tobytes().decode("utf-32-le", "surrogatepass")
        ranges += ((first + run.start(), first + run.end() - 1) for run in runs.finditer(plane))
    return union(ranges)
