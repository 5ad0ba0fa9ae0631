"""Compute the second-level plan cache key: lift literals to parameters and normalise whitespace and comments.

One regular expression scans the text. A literal is lifted only where it is certainly a value and cannot affect the
plan: after a comparison operator, in a property map, or after ``SET x.y =``. All others stay, which at worst costs
another cache entry. That includes everything inside RETURN and WITH items (their text is the column name), ORDER BY,
SKIP, LIMIT, pattern lengths, procedure calls and CASE. Outside those items, each run of whitespace and comments
collapses to at most one space.

The key is valid MemQL and is parsed and planned like any statement. Lifted literals get parameter names that cannot be
written unquoted (`` `  0i` ``). A plan depends on the literal's type, so the name includes the type.

Spans in such a plan refer to the key; ``in_text`` maps them back to the original text.
"""

from __future__ import annotations

import re
from bisect import bisect_right
from collections.abc import Callable, Mapping
from typing import Final

from msgspec import Struct

from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.spans import Span
from memoradb.core.text.lazy_patterns import lazy_pattern
from memoradb.core.values import INTEGER_MAX, Value

PREFIX: Final = "  "
"""Prefix of the parameter names of lifted literals."""


class Fingerprint(Struct, frozen=True):
    """A normalised statement: running ``key`` with ``parameters`` is equivalent to running the original text."""

    key: str
    parameters: Mapping[str, Value]


_PIECE: Final = lazy_pattern(
    r"""
    (?!\B\w)  # no piece starts inside a word, so most places try no alternative
    (?:\s*+(?:(?P<operator><>|<=|>=|=~|=|<|>|\b(?:CONTAINS|STARTS\s+WITH|ENDS\s+WITH)\b)|(?P<key>\b[A-Za-z_]\w*+)\s*+:)
    \s*+(?P<literal>'[^'\\\n]*+'|"[^"\\\n]*+"|-?\d{1,30}(?:\.\d++)?(?![\w.]))
  | (?P<skip>(?:\s+|//[^\n]*|/\*(?s:.*?)\*/)+)
  | (?P<open>[(\[{])
  | (?P<close>[)\]}])
  | (?P<clause>(?<![\w.:&|!$])(?:MATCH|WHERE|SET|CREATE|MERGE|RETURN|WITH|ORDER|SKIP|OFFSET|LIMIT|UNWIND|CALL|YIELD|CASE
        |DELETE|DETACH|REMOVE|UNION|OPTIONS|OPTIONAL|SEARCH|FOREACH|FOR|LET|FILTER|SHOW|DROP|INDEX|CONSTRAINT)\b)
  | `[^`]*+`
  | '[^'\\]*+(?:\\(?s:.)[^'\\]*+)*+'|"[^"\\]*+(?:\\(?s:.)[^"\\]*+)*+"
  | (?:['"`]|/\*)(?s:.*)  # unclosed: take the rest, so that it is searched only once
    )
    """,
    re.VERBOSE | re.IGNORECASE,
)

_SPACE: Final = lazy_pattern(r"\s+")

_UNCHECKED_MAX: Final = 2_048
"""Characters that are scanned without cancellation checks."""

_LIFTING: Final = frozenset(("MATCH", "WHERE", "SET", "CREATE", "MERGE"))
_PROJECTING: Final = frozenset(("RETURN", "WITH"))
_BEFORE_OPERAND: Final = _PROJECTING | set(
    "DISTINCT AS AND OR XOR NOT IN CONTAINS STARTS ENDS CASE WHEN THEN ELSE".split()
)
_CLOSED: Final = "()[]{},"
_DECISIVE: Final = frozenset(("0", "1"))
"""Literals that are not lifted when compared with a count, so that ``count_to_exists`` can still apply."""
_COUNTS: Final = ("}", "])")
"""The closing characters of ``COUNT { ... }`` and ``size([...])``."""
_VARIABLE: Final = lazy_pattern(r"[\s(][^\W\d]\w*\Z")
_VARIABLE_MAX: Final = 64
"""The characters before a comparison that are searched for the start of a variable."""


class _Walk:
    """The state of one scan. If given, ``edits`` receives (start, end, new length) for each replacement."""

    __slots__ = ("around", "clause", "depth", "edits", "gap", "items", "parameters", "projected", "text", "touched")

    def __init__(self, text: str, edits: list[tuple[int, int, int]] | None = None) -> None:
        self.text = text
        self.clause = ""
        self.depth = 0
        """Bracket depth at which the current clause started."""
        self.around: list[tuple[str, int]] = []
        """The enclosing clause and its depth, for each open bracket."""
        self.items = 0
        """Number of open brackets inside projection items."""
        self.parameters: dict[str, Value] = {}
        self.projected: set[str] = set()
        """The literals in the items of WITH. They are not lifted later, since WHERE may repeat an item."""
        self.touched = -1
        """End offset of the last clause keyword; whitespace directly after it is not part of a column name."""
        self.gap = (0, 0)
        """Start and end of the last whitespace inside projection items."""
        self.edits = edits

    def key(self) -> str:
        """Scan the text and return its key."""
        return _PIECE.sub(self.replace if len(self.text) < _UNCHECKED_MAX else self._check_and_replace, self.text)

    def _check_and_replace(self, found: re.Match[str]) -> str:
        check_cancelled()
        return self.replace(found)

    def replace(self, found: re.Match[str]) -> str:
        """Return the text that replaces one regex match in the key."""
        kind = found.lastgroup
        if kind == "skip":
            new = self._skip(found)
        elif kind == "literal":
            new = self._lift(found)
        else:
            new = found.group()
            if kind == "open":
                self.around.append((self.clause, self.depth))
                self.items += self.clause in _PROJECTING
            elif kind == "close":
                if self.around:
                    self.clause, self.depth = self.around.pop()
                    self.items -= self.clause in _PROJECTING
            elif kind == "clause":
                self._enter(found, new.upper())
        if self.edits is not None and kind != "literal" and new != found.group():
            self.edits.append((found.start(), found.end(), len(new)))
        return new

    def _enter(self, found: re.Match[str], word: str) -> None:
        # Keywords nested in a projection item, CASE and variables are part of a column name and start no clause.
        if self.items or (self.clause in _PROJECTING and (word == "CASE" or self._is_operand(found.start()))):
            return
        self.clause, self.depth, self.touched = word, len(self.around), found.end()

    def _is_operand(self, start: int) -> bool:
        """Return whether the word at ``start`` in a projection follows something that calls for an operand."""
        end = self.gap[0] if self.gap[1] == start else start
        last = self.text[end - 1]
        if last == "*":
            return end - self.touched > 2  # a product, unless it directly follows WITH
        if not last.isalpha():
            return last in ",+-/%^=<>~|.:&!"
        tail = self.text[max(0, end - 9) : end].upper()
        return tail[len(tail.rstrip("ABCDEFGHIJKLMNOPQRSTUVWXYZ_")) :] in _BEFORE_OPERAND

    def _skip(self, found: re.Match[str]) -> str:
        """Collapse whitespace to one space, or none next to a bracket or comma; keep it inside projection items."""
        text, end = self.text, found.end()
        if self.clause not in _PROJECTING:
            return "" if text[found.start() - 1] in _CLOSED or text[end : end + 1] in _CLOSED else " "
        if len(self.around) == self.depth:
            self.gap = found.span()
            if found.start() == self.touched or text[found.start() - 1] == "," or end == len(text) or text[end] in ",;":
                return " "
            if _NEXT.match(text, end) and not self._is_operand(end):
                return " "
        return found.group()

    def _may_be_count(self, end: int) -> bool:
        """Return whether the text before an offset ends with a count, or with a variable that may name one."""
        if self.text.endswith(_COUNTS, 0, end):
            return True
        return self.clause == "WHERE" and _VARIABLE.search(self.text, max(0, end - _VARIABLE_MAX), end) is not None

    def _lift(self, found: re.Match[str]) -> str:
        literal = found.group("literal")
        if self.clause == "WITH":
            self.projected.add(literal)
        if self.clause not in _LIFTING or literal in self.projected:
            return found.group()
        if literal in _DECISIVE and found.group("operator") and self._may_be_count(found.start()):
            return found.group()
        if literal[0] in "'\"":
            value: Value = literal[1:-1]
            tag = "s"
        elif "." in literal:
            value, tag = float(literal), "f"
        else:
            value, tag = int(literal), "i"
            if abs(value) > INTEGER_MAX:
                return found.group()
        name = f"{PREFIX}{len(self.parameters)}{tag}"
        self.parameters[name] = value
        operator = found.group("operator")
        lead, gap = (found.group("key"), ":") if operator is None else (" ".join(operator.split()), " ")
        new = f"$`{name}`"
        if self.edits is not None:
            start, end = found.span("key" if operator is None else "operator")
            place = found.start("literal")
            within_operator = [(*space.span(), 1) for space in _SPACE.finditer(self.text, start, end)]
            self.edits += (
                (found.start(), start, 1),
                *within_operator,
                (end, place, 1),
                (place, found.end(), len(new)),
            )
        return f" {lead}{gap}{new}"


_NEXT: Final = lazy_pattern(
    r"(?:MATCH|WHERE|SET|CREATE|MERGE|RETURN|WITH|ORDER|SKIP|OFFSET|LIMIT|UNWIND|CALL|DELETE|DETACH|REMOVE|UNION|OPTIONAL"
    r"|FOREACH|AS)\b",
    re.IGNORECASE,
)


def fingerprint(text: str) -> Fingerprint:
    r"""Return the cache key of ``text`` and the literal values lifted from it.

    >>> fingerprint("MATCH (n {id: 7}) WHERE n.x = 'a' RETURN 1").parameters
    {'  0i': 7, '  1s': 'a'}
    >>> fingerprint("MATCH (n)  // all\nRETURN n").key
    'MATCH(n)RETURN n'
    """
    walk = _Walk(text)
    return Fingerprint(walk.key().strip(), walk.parameters)


def lifted_type(name: str) -> type | None:
    """Return the type of the literal that a parameter stands for, or None for a parameter of the user's."""
    return {"s": str, "i": int, "f": float}.get(name[-1]) if name.startswith(PREFIX) else None


def in_text(text: str, span: Span) -> Span:
    """Map a span in the fingerprint key back to ``text``, by scanning the text again."""
    return places_in_text(text)(span)


def places_in_text(text: str) -> Callable[[Span], Span]:
    """Return a function that maps key spans back to ``text``, scanning the text only once."""
    edits: list[tuple[int, int, int]] = []
    key = _Walk(text, edits).key()
    dropped = len(key) - len(key.lstrip())
    starts, offsets = [], []  # per edit: its start in the key, and the shift for key offsets after it
    shift = 0
    for start, end, length in edits:
        starts.append(start - shift)
        shift += (end - start) - length
        offsets.append(shift)

    def back(offset: int, ends: bool) -> int:
        i = bisect_right(starts, offset - ends) - 1
        if i < 0:
            return offset
        start, end, length = edits[i]
        within = offset - starts[i]
        if within >= length:
            return offset + offsets[i]
        return end if ends else min(start + within, end)

    def place(span: Span) -> Span:
        first = min(back(span.start + dropped, False), len(text))
        return Span(first, max(first, back(span.end + dropped, True)))

    return place
