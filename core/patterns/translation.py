r"""Translate a pattern from the syntax of ``java.util.regex`` for ``re``, ``regex`` or RE2.

The engines disagree with Java and each other on ``\w``, ``.``, ``$`` and case folding, so the output has neither flags
nor named classes: each class lists its code points. A few forms of Python that are errors in Java are accepted too:
``(?P<name>...)``, ``(?P=name)``, ``(?(1)...)``, ``(?#...)`` and ``{,n}``.
"""

from __future__ import annotations

import re
import sys
import unicodedata
from typing import Final, Literal

from msgspec import Struct

from ..concurrency.pieces import spend
from . import characters as sets
from .characters import Characters

_GROWTH_MAX: Final = 1 << 20
"""Maximum characters that the classes of Unicode may add to a pattern. Each may take thousands."""

_CONTROLS: Final = {"t": 9, "n": 10, "f": 12, "r": 13, "a": 7, "e": 27}
_CLASSES: Final = {"d": "Digit", "s": "Space", "w": "Word"}
_QUOTED: Final = re.compile(r"\\Q(.*?)(?:\\E|\Z)|\\.", re.DOTALL)
_IGNORED: Final = re.compile(r"(?:[ \t-\r]++|#[^\n\r\x85\u2028\u2029]*+)*+")
_QUANTIFIER: Final = re.compile(r"[*+?]|\{(?=,?[0-9])([0-9]*+)(,?)([0-9]*+)\}")
_FLAGS: Final = re.compile(r"\?([aidmsuxU]*)(?:-([idmsuxU]*))?([:)])")
_GROUP_NAME: Final = re.compile(r"\?P?<([^\W\d]\w*+)>")
_OPENING: Final = re.compile(r"\?(?:<?[=!]|>|\(\w++\))")
_NUMBERED: Final = re.compile(
    r"0([0-3][0-7]{2}|[0-7]{1,2})|x([0-9a-fA-F]{2})|x\{([0-9a-fA-F]++)\}|u([0-9a-fA-F]{4})|U([0-9a-fA-F]{8})"
)
_LOW_SURROGATE: Final = re.compile(r"\\u([dD][c-fC-F][0-9a-fA-F]{2})")
_BRACED: Final = re.compile(r"\{([^}]*+)\}|(.)")
_REFERENCE: Final = re.compile(r"k<(\w++)>")
_PYTHON_REFERENCE: Final = re.compile(r"\?P=(\w++)\)")
_COMMENT: Final = re.compile(r"\(\?#[^)]*+\)")


class Untranslatable(Exception):
    """The engine would match the pattern differently."""


class Target(Struct, frozen=True):
    """The engine and the kind of subject to translate for. An engine itself refuses the constructs that it lacks.

    ``one_line`` subjects are not empty and have no line terminator, so that anchors need no look-around.
    """

    engine: Literal["re", "regex", "re2"]
    ascii: bool = False
    one_line: bool = False


class Translation:
    """The ``text`` of a pattern for ``target``. Raises ValueError if the pattern is invalid."""

    def __init__(self, pattern: str, target: Target) -> None:
        self._pattern, self._at, self._target = _QUOTED.sub(_unquoted, pattern), 0, target
        self._end = r"\z" if target.engine == "re2" else r"\Z"
        self._flags = frozenset[str]()
        self._groups, self.names = 0, dict[str, int]()
        self._depth, self._room = 0, _GROWTH_MAX
        self.has_graphemes = False
        r"""Whether the pattern has ``\X``, for which ``re`` gets only a stand-in that costs as much."""
        self._prefix = ""
        body = self._alternatives()
        self.text = self._prefix + body
        if self._peek():
            raise ValueError("unbalanced parenthesis")

    # --- reading

    def _peek(self) -> str:
        """Return the next character that is no comment, or nothing at the end."""
        if "x" in self._flags:
            self._read(_IGNORED)
        return self._pattern[self._at : self._at + 1]

    def _next(self, missing: str) -> str:
        spend(8)
        if self._at == len(self._pattern):
            raise ValueError(missing)
        self._at += 1
        return self._pattern[self._at - 1]

    def _skip(self, text: str) -> bool:
        found = self._peek() == text[0] and self._pattern.startswith(text, self._at)
        self._at += found * len(text)
        return found

    def _read(self, form: re.Pattern[str]) -> re.Match[str] | None:
        if found := form.match(self._pattern, self._at):
            self._at = found.end()
        return found

    # --- structure

    def _alternatives(self) -> str:
        parts: list[str] = []
        while self._peek() not in ("", ")"):
            if self._skip("|"):
                parts.append("|")
            elif not self._read(_COMMENT):
                parts.append(self._repeated(self._atom()))
        return "".join(parts)

    def _repeated(self, atom: str) -> str:
        if not atom or not self._peek() or not (found := self._read(_QUANTIFIER)):
            return atom
        count = found[0]
        if count[0] == "{":
            low, high = int(found[1] or 0), found[3] and int(found[3])
            if self._target.engine == "re2" and max(low, high or 0) > 1_000:  # RE2 reads very large counts as text
                raise Untranslatable
            count = f"{{{low}{found[2]}{high}}}"
        return f"(?>{atom}{count})" if self._skip("+") else atom + count + "?" * self._skip("?")

    def _atom(self) -> str:
        """Translate the next part into text that a quantifier may follow, or into nothing if it only sets flags."""
        if found := self._read(_QUANTIFIER):
            if found[0][0] != "{":
                raise ValueError(f"nothing to repeat before {found[0]}")
            return "(?:)"
        match character := self._next(""):
            case "(":
                return self._group()
            case "[":
                return self._set(self._class())
            case ".":
                return self._set(sets.EVERYTHING if "s" in self._flags else sets.complement(self._line_ends))
            case "^":
                return self._line_start() if "m" in self._flags else r"(?:\A)"
            case "$":
                return self._line_end("m" in self._flags)
            case "\\":
                return self._escape()
            case _:
                return self._set(self._range(ord(character), ord(character)))

    def _group(self) -> str:
        outer = self._flags
        if found := self._read(_FLAGS):
            added, removed = (set(flags.replace("U", "Uu")) for flags in (found[1], found[2] or ""))
            self._flags = (outer | added) - removed
            if found[3] == ")":
                return ""
            opening = "?:"
        elif found := self._read(_OPENING):
            opening = f"?(g{self._number(found[0][2:-1])})" if found[0][1] == "(" else found[0]
        elif found := self._read(_PYTHON_REFERENCE):
            return self._reference(self._number(found[1]))
        else:
            self._groups += 1
            if found := self._read(_GROUP_NAME):
                if self.names.setdefault(found[1], self._groups) != self._groups:
                    raise ValueError(f"two groups are named {found[1]}")
            elif self._peek() == "?":
                raise ValueError("unknown flag or kind of group")
            opening = "?:" if self._target.engine == "re2" else f"?P<g{self._groups}>"
        self._depth += 1
        body = self._alternatives()
        self._next("missing )")
        self._flags, self._depth = outer, self._depth - 1
        return f"({opening}{body})"

    def _number(self, group: str) -> int:
        if not group.isdecimal() and group not in self.names:
            raise ValueError(f"no group is named {group}")
        return self.names.get(group) or int(group)

    def _reference(self, group: int) -> str:
        flags = "" if "i" not in self._flags else "iu" if "u" in self._flags else "ia"
        if flags == "ia" and self._target.engine == "regex":
            self._prefix = "(?a)"  # its backreferences ignore the flag on a group
        return f"(?{flags}:(?P=g{group}))"

    def _escape(self) -> str:
        if found := self._read(_REFERENCE):
            return self._reference(self._number(found[1]))
        match character := self._next("the pattern ends with a backslash"):
            case "A" | "G":
                return r"(?:\A)"
            case "z":
                return f"(?:{self._end})"
            case "Z":
                return self._line_end(False)
            case "b" | "B":
                return self._boundary(character)
            case "R":
                return rf"(?:\r\n|{self._set(sets.VERTICAL_SPACE)})"
            case "X":
                self.has_graphemes = True
                return "(?s:.+)" if self._target.engine == "re" else r"\X"
            case _ if character in "123456789":
                # Further digits belong to the number only while there is such a group.
                while (digit := self._peek()).isdecimal() and int(character + digit) <= self._groups:
                    character += self._next("")
                return self._reference(int(character))
            case _:
                self._at -= 1
                member = self._escaped()
                return self._set(self._range(member, member) if isinstance(member, int) else member)

    # --- anchors

    @property
    def _line_ends(self) -> Characters:
        return ((10, 10),) if "d" in self._flags else sets.LINE_ENDS

    @property
    def _outside_crlf(self) -> str:
        return "" if "d" in self._flags else r"(?!(?<=\r)\n)"

    def _line_start(self) -> str:
        if self._target.one_line:
            return r"(?:\A)"
        return rf"(?:(?:\A|(?<={self._set(self._line_ends)}))(?!{self._end}){self._outside_crlf})"

    def _line_end(self, of_any_line: bool) -> str:
        if self._target.one_line or (not self._depth and self._peek() in ("", "|")):  # where the match must end anyway
            return f"(?:{self._end})"
        ends = self._set(self._line_ends)
        if not of_any_line:
            ends = (ends if "d" in self._flags else rf"(?:\r\n|{ends})") + self._end
        return f"(?:(?={ends}|{self._end}){self._outside_crlf})"

    def _boundary(self, kind: str) -> str:
        if self._pattern.startswith("{g}", self._at):
            raise ValueError(r"\b{g} is not supported")
        if "U" in self._flags and not self._target.ascii:
            word, (inside, outside) = self._set(self._named("Word")), "!=" if kind == "b" else "=!"
            return f"(?:(?<={word})(?{inside}{word})|(?<!{word})(?{outside}{word}))"
        if self._target.engine == "re2":
            return rf"(?:\{kind})"
        return r"(?a:\b)" if kind == "b" else r"(?!(?a:\b))"  # Python's \B fails on an empty subject

    # --- classes

    def _class(self) -> Characters:
        """Read a class after its opening bracket. Members are united, and then ``&&`` intersects."""
        is_negated = self._pattern.startswith("^", self._at)
        self._at += is_negated
        operands: list[set[tuple[int, int]]] = [set()]
        is_first = True
        while is_first or not self._skip("]"):
            is_first = False
            if self._skip("&&"):
                operands.append(set())
            elif self._skip("["):
                operands[-1].update(self._class() or ((0, -1),))  # an empty operand differs from a missing one
            else:
                operands[-1].update(self._member_or_range())
        found = sets.EVERYTHING
        for operand in filter(None, operands):
            found = sets.intersection(found, sets.union(operand - {(0, -1)}))
        return sets.complement(found) if is_negated else found

    def _member_or_range(self) -> Characters:
        if not isinstance(low := self._member(), int):
            return low
        high = low
        if self._peek() == "-" and not self._pattern.startswith(("-]", "-["), self._at):
            self._at += 1
            if not isinstance(high := self._member(), int) or high < low:
                raise ValueError("bad character range")
        return self._range(low, high)

    def _member(self) -> int | Characters:
        self._peek()
        character = self._next("missing ]")
        return self._escaped() if character == "\\" else ord(character)

    def _escaped(self) -> int | Characters:
        """Read the character or predefined class after a backslash."""
        if found := self._read(_NUMBERED):
            code = int(found[found.lastindex or 0], 8 if found[1] else 16)
            if found[4] and 0xD800 <= code < 0xDC00 and (low := self._read(_LOW_SURROGATE)):
                return 0x10000 + (code - 0xD800 << 10) + int(low[1], 16) - 0xDC00
            return ord(chr(code))
        character = self._next("the pattern ends with a backslash")
        if not character.isascii() or not character.isalnum():
            return ord(character)
        if character in _CONTROLS:
            return _CONTROLS[character]
        if character == "c":
            return ord(self._next(r"\c needs a character")) ^ 64
        if character in "NpP" and (found := self._read(_BRACED)):
            name = found[2] or found[1]
            if character == "N":
                return _code_of(name)
            members = self._named(name)
        elif character in "hHvV":
            members = sets.HORIZONTAL_SPACE if character in "hH" else sets.VERTICAL_SPACE
        elif character.lower() in _CLASSES:
            members = self._named(_CLASSES[character.lower()])
        else:
            raise ValueError(f"bad escape \\{character}")
        return sets.complement(members) if character.isupper() else members

    def _named(self, name: str) -> Characters:
        found = sets.named_class(name, "U" in self._flags, "i" in self._flags)
        if found is None:
            raise ValueError(f"unknown character property {name[:60]}")
        spend(len(found))
        return found

    def _range(self, low: int, high: int) -> Characters:
        return sets.with_other_cases(low, high, "u" in self._flags) if "i" in self._flags else ((low, high),)

    def _set(self, members: Characters) -> str:
        if members == sets.EVERYTHING:
            return "(?s:.)"
        if len(members) == 1 and members[0][0] == members[0][1]:
            return self._character(members[0][0])
        # ``re`` takes milliseconds to compile a wide range, so write the complement of a set that reaches the end.
        is_negated = bool(members) and members[-1][1] == sys.maxunicode
        ranges = [
            r for r in (sets.complement(members) if is_negated else members) if r[0] < 128 or not self._target.ascii
        ]
        if not ranges:
            return "(?s:.)" if is_negated else f"[^{self._character(0)}-{self._character(sys.maxunicode)}]"
        text = "".join("-".join(map(self._character, dict.fromkeys(ends))) for ends in ranges)
        self._room -= max(len(text) - 100, 0)
        if self._room < 0:
            raise ValueError("too many large classes")
        if self._target.engine == "re2" and len(text) == 2 and not is_negated:
            return f"(?:[{text}]{{1}})"  # RE2 would take [Kk] for (?i)k, which also matches the kelvin sign
        return f"[{'^' * is_negated}{text}]"

    def _character(self, code: int) -> str:
        if chr(code).isalnum():
            return chr(code)
        return rf"\x{{{code:x}}}" if self._target.engine == "re2" else rf"\U{code:08x}"


def _unquoted(found: re.Match[str]) -> str:
    r"""Escape the text of ``\Q...\E``, and keep any other escape."""
    spend(len(found[0]))
    return found[0] if found[1] is None else "".join(rf"\x{{{ord(character):x}}}" for character in found[1])


def _code_of(name: str) -> int:
    try:
        return ord(unicodedata.lookup(name))
    except KeyError, TypeError:
        raise ValueError(f"unknown character name {name[:60]}") from None
