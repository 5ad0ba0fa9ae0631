r"""Rewrite a parsed pattern for RE2 or ``regex`` so that it matches the same whole strings as in ``re``.

The engines disagree on ``\w``, ``\s``, ``\b``, ``$`` and case folding, so the output has neither flags nor named
classes: each class lists the code points that ``re`` accepts for it.
"""

from __future__ import annotations

import re
import sys
from functools import lru_cache
from typing import Any, Final

from msgspec import Struct

from ..cancellation import check_cancelled
from ..pieces import paced

_PLANE: Final = 1 << 16
_TEXT_MAX: Final = 200_000
"""Maximum characters in a translation; the engines hold the interpreter lock while they compile it."""

_CATEGORIES: Final = {"DIGIT": "d", "NOT_DIGIT": "D", "SPACE": "s", "NOT_SPACE": "S", "WORD": "w", "NOT_WORD": "W"}
_GREED: Final = {"MAX_REPEAT": "", "MIN_REPEAT": "?", "POSSESSIVE_REPEAT": "+"}


class Untranslatable(Exception):
    """The pattern is too large for the other engines, or they would match it differently."""


class Target(Struct, frozen=True):
    """The engine and the kind of subject to translate for. RE2 itself refuses the constructs that it lacks."""

    re2: bool
    ascii: bool
    final_newline: bool
    empty: bool

    def text(self, tree: Any, flags: int, last: bool = False) -> str:
        """Translate ``tree``. ``last`` says that the match must end where ``tree`` ends."""
        text = ""
        for place, (opcode, argument) in enumerate(paced(tree.data), 1):
            text += self._node(opcode.name, argument, flags, last and place == len(tree))
            if len(text) > _TEXT_MAX:
                raise Untranslatable
        return text

    def _node(self, name: str, argument: Any, flags: int, last: bool) -> str:
        match name:
            case "LITERAL" if not flags & re.IGNORECASE or chr(argument).lower() == chr(argument).upper():
                return _character(argument, self.re2)
            case "LITERAL" | "NOT_LITERAL":
                return _class(f"[{'^' * (name != 'LITERAL')}{_character(argument)}]", flags, self.ascii, self.re2)
            case "IN":
                members = "".join(_member(kind.name, value) for kind, value in paced(argument))
                return _class(f"[{members}]", flags, self.ascii, self.re2)
            case "ANY":
                return "(?s:.)" if flags & re.DOTALL else "."
            case "AT":
                return self._anchor(argument.name, flags, last)
            case "BRANCH":
                return f"(?:{'|'.join(self.text(branch, flags, last) for branch in argument[1])})"
            case "SUBPATTERN":
                group, added, removed, body = argument
                if added & (re.ASCII | re.UNICODE):
                    flags &= ~(re.ASCII | re.UNICODE)
                return f"({'' if group else '?:'}{self.text(body, (flags | added) & ~removed, last)})"
            case "MAX_REPEAT" | "MIN_REPEAT" | "POSSESSIVE_REPEAT":
                low, high, body = argument
                most = high if type(high) is int else ""  # "no maximum" is a named constant
                if self.re2 and max(low, most or 0) > 1_000:  # RE2 reads very large counts as literal text
                    raise Untranslatable
                return f"(?:{self.text(body, flags)}){{{low},{most}}}{_GREED[name]}"
            case "ASSERT" | "ASSERT_NOT":
                return f"(?{'<' * (argument[0] < 0)}{'=' if name == 'ASSERT' else '!'}{self.text(argument[1], flags)})"
            case "FAILURE":
                return "(?!)"
            case "ATOMIC_GROUP":
                return f"(?>{self.text(argument, flags)})"
            case "GROUPREF" if self.ascii or not flags & re.IGNORECASE:
                return rf"(?{'i' if flags & re.IGNORECASE else ''}:\g<{argument}>)"
            case "GROUPREF_EXISTS":
                group, yes, no = argument
                return f"(?({group}){self.text(yes, flags)}|{self.text(no, flags) if no else ''})"
            case _:
                raise Untranslatable

    def _anchor(self, name: str, flags: int, last: bool) -> str:
        match name:
            case "AT_BEGINNING" | "AT_END" if flags & re.MULTILINE:
                return "(?m:$)" if name == "AT_END" else "(?m:^)"
            case "AT_BEGINNING" | "AT_BEGINNING_STRING":
                return r"\A"
            case "AT_END" if self.final_newline and not last:
                return r"(?=\n?\Z)"
            case "AT_END" | "AT_END_STRING":
                return r"\z" if self.re2 else r"\Z"
            case "AT_NON_BOUNDARY" if self.empty:
                return "" if re.match(r"\B", "") else "."  # depends on the version of Python
            case _ if self.ascii:
                return r"\b" if name == "AT_BOUNDARY" else r"\B"
            case _:
                word = _class(r"\w", flags & re.ASCII, False, self.re2)
                inside, outside = "!=" if name == "AT_BOUNDARY" else "=!"
                return f"(?:(?<={word})(?{inside}{word})|(?<!{word})(?{outside}{word}))"


def _character(code: int, re2: bool = False) -> str:
    if chr(code).isalnum():
        return chr(code)
    return rf"\x{{{code:x}}}" if re2 else rf"\U{code:08x}"


def _member(name: str, value: Any) -> str:
    match name:
        case "NEGATE":
            return "^"
        case "LITERAL":
            return _character(value)
        case "RANGE":
            return "-".join(map(_character, value))
        case _:
            return "\\" + _CATEGORIES[value.name.removeprefix("CATEGORY_")]


@lru_cache(maxsize=512)
def _class(source: str, flags: int, ascii: bool, re2: bool) -> str:
    """Return a class of the code points that ``source`` matches in ``re``, or only of those in ASCII."""
    if source.count("-") > 100:  # ``re`` takes milliseconds to compile each wide range
        raise Untranslatable
    runs = re.compile(source + "+", flags)
    import numpy as np  # not at load time: `memoradb mcp` lists its tools without NumPy

    end = 128 if ascii else sys.maxunicode + 1
    step = max(1, _PLANE // (1 + len(source) // 32))
    ranges: list[str] = []
    for first in range(0, end, step):
        check_cancelled()
        characters = np.arange(first, min(first + step, end), dtype="<u4").tobytes()
        for run in runs.finditer(characters.decode("utf-32-le", "surrogatepass")):
            ranges.append(f"{_character(first + run.start(), re2)}-{_character(first + run.end() - 1, re2)}")
    return f"[{''.join(ranges)}]" if ranges else r"(?:\b\B)"
