"""The lexer, built on one regular expression.

Tokens carry their source offsets; comments and whitespace are dropped. ``retag`` later refines token types by context.
"""

from __future__ import annotations

import re
import unicodedata
from typing import Final

from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.errors import MemQLSyntaxError, QueryTooComplex
from memoradb.core.limits import QUERY_TEXT_MAX, TOKENS_MAX
from memoradb.core.spans import Span, shortened

RESERVED: Final = frozenset(
    "CALL CREATE DELETE DETACH FOREACH MATCH MERGE OPTIONAL REMOVE RETURN SET UNION UNWIND WITH WHERE YIELD "
    "AS ASC ASCENDING BY DESC DESCENDING DISTINCT LIMIT ON ORDER SKIP "
    "AND CASE CONTAINS ELSE END ENDS FALSE IN IS NOT NULL OR STARTS THEN TRUE WHEN XOR".split()
)
"""The reserved words, as listed in ``grammar/keywords.txt``."""

_SYNONYMS: Final = {"ASCENDING": "ASC", "DESCENDING": "DESC"}
_KEYWORDS: Final = {word: _SYNONYMS.get(word, word) for word in RESERVED}

OPERATORS: Final = {
    "(": "LPAR",
    ")": "RPAR",
    "[": "LSQB",
    "]": "RSQB",
    "{": "LBRACE",
    "}": "RBRACE",
    ",": "COMMA",
    ":": "COLON",
    "::": "DCOLON",
    ".": "DOT",
    "..": "DOTDOT",
    "=": "EQ",
    "<>": "NE",
    "<": "LT",
    "<=": "LE",
    ">": "GT",
    ">=": "GE",
    "+": "PLUS",
    "+=": "PLUSEQ",
    "-": "MINUS",
    "*": "STAR",
    "/": "SLASH",
    "%": "PERCENT",
    "^": "CARET",
    "|": "BAR",
    "||": "CONCAT",
    "&": "AMP",
    "!": "BANG",
    ";": "SEMI",
    "=~": "REGEX",
    "$": "DOLLAR",
}

_CHECK_CHARACTERS: Final = 1_024
"""Characters between cancellation checks."""

_TOKEN: Final = re.compile(
    r"""
    (?P<SKIP>\s+|//[^\n]*|/\*(?s:.*?)\*/)
  | (?P<STRING>'[^'\\]*+(?:\\(?s:.)[^'\\]*+)*+'|"[^"\\]*+(?:\\(?s:.)[^"\\]*+)*+")
  | (?P<DOTDOT>\.\.)
  | (?P<NUMBER>(?:0[xX][0-9a-zA-Z_]+|0[oO]?[0-9][0-9a-zA-Z_]*+(?![.\w])|\.\d[\d_]*(?:[eE][+-]?\d+)?
        |\d[\d_]*(?:\.\d[\d_]*)?(?:[eE][+-]?\d+)?)\w*)
  | (?P<PARAM>\$(?:(?>(?:`[^`]*+`){1,256})+|\w+))
  | (?P<IDENT>[^\W\d]\w*|(?>(?:`[^`]*+`){1,256})+)  # atomic runs keep the backtracking stack small
  | (?P<OP>::|\+=|=~|<>|<=|>=|\|\||/(?!\*)|[()\[\]{},:.=<>+\-*%^!&|;$])
    """,
    re.VERBOSE,
)

_LOOK_ALIKES: Final = {
    character: plain
    for plain, characters in {
        "'": "\u2018\u2019\u201a\u201b\u2032\u00b4\u02bc\uff07",
        '"': "\u201c\u201d\u201e\u201f\u2033\u00ab\u00bb\uff02",
        "`": "\u02cb\uff40",
        "-": "\u2010\u2011\u2012\u2013\u2014\u2015\u2212\u00ad\uff0d\ufe63",
        "->": "\u2192\u27f6\u21d2",
        "<-": "\u2190\u27f5\u21d0",
        "<>": "\u2260",
        "<=": "\u2264",
        ">=": "\u2265",
        "*": "\u00d7\u2217\u22c5\uff0a",
        "/": "\u00f7\u2215\u2044\uff0f",
        "...": "\u2026",
        "(": "\uff08", ")": "\uff09", "[": "\uff3b", "]": "\uff3d", "{": "\uff5b", "}": "\uff5d",
        ",": "\uff0c\u3001", ":": "\uff1a", ";": "\uff1b\u037e", ".": "\u3002\uff0e", "=": "\uff1d",
        "<": "\uff1c\u2039", ">": "\uff1e\u203a", "+": "\uff0b", "|": "\u2223\uff5c", "$": "\uff04",
        "space": "\u200b\u200c\u200d\u2060\ufeff\u00a0\u2007\u202f",
    }.items()
    for character in characters
}  # fmt: skip
"""Unicode look-alikes, such as typographic quotes, mapped to the ASCII text that error hints suggest."""


class Token:
    """A token: ``type`` names a terminal, ``value`` is the text, ``start_pos`` and ``end_pos`` its offsets."""

    __slots__ = ("end_pos", "start_pos", "type", "value")

    def __init__(self, type: str, value: str, start_pos: int, end_pos: int) -> None:
        self.type = type
        self.value = value
        self.start_pos = start_pos
        self.end_pos = end_pos

    def __repr__(self) -> str:
        return f"{self.type}:{self.value!r}"


def tokenize(text: str) -> list[Token]:
    """Split ``text`` into tokens.

    Raises:
        MemQLSyntaxError: a character, string, comment or number is malformed.
        QueryTooComplex: the statement has too many characters or tokens.
    """
    if len(text) > QUERY_TEXT_MAX:
        raise QueryTooComplex(
            f"A statement has at most {QUERY_TEXT_MAX} characters; this one has {len(text)}.",
            limit="QUERY_TEXT_MAX",
            value=QUERY_TEXT_MAX,
            hint="Pass data as parameters.",
        )
    tokens: list[Token] = []
    append, match = tokens.append, _TOKEN.match
    position, end, check_at = 0, len(text), _CHECK_CHARACTERS
    while position < end:
        if position > check_at:
            check_cancelled()
            check_at = position + _CHECK_CHARACTERS
            if len(tokens) > TOKENS_MAX:
                break
        found = match(text, position)
        if found is None:
            raise _unreadable(text, position)
        kind = found.lastgroup
        stop = found.end()
        if kind == "IDENT":
            value = found.group()
            append(Token(_KEYWORDS.get(value.upper(), "IDENT"), value, position, stop))
        elif kind == "OP":
            value = found.group()
            append(Token(OPERATORS[value], value, position, stop))
        elif kind == "NUMBER":
            append(_number(text, position, stop))
        elif kind != "SKIP":
            assert kind is not None
            append(Token(kind, found.group(), position, stop))
        position = stop + 1 if stop < end and text[stop] == " " else stop  # saves a match for most gaps
    if len(tokens) > TOKENS_MAX:
        raise QueryTooComplex(
            f"A statement has at most {TOKENS_MAX} tokens; this one has more.",
            limit="TOKENS_MAX",
            value=TOKENS_MAX,
            hint="Pass data as parameters.",
        )
    return tokens


_INTEGER: Final = r"(?!.*?__)(?:0[xX](?!_)[0-9a-fA-F_]++|0[oO](?!_)[0-7_]++|\d[\d_]*+)(?<!_)"
_FLOAT: Final = r"(?:\d[\d_]*+)?\.\d[\d_]*+(?:[eE][+-]?\d++)?|\d[\d_]*+[eE][+-]?\d++"


def _number(text: str, start: int, stop: int) -> Token:
    value = text[start:stop]
    if value.isdecimal() or re.fullmatch(_INTEGER, value):
        return Token("INT", value, start, stop)
    if re.fullmatch(_FLOAT, value):
        return Token("FLOAT", value, start, stop)
    span = Span(start, stop)
    hint = f"A name that begins with a digit stands between backticks: `{shortened(value)}`."
    if re.match(r"\s*:(?!:)", text[stop:]):  # a key or a variable stands before a colon, but never a number
        raise MemQLSyntaxError(f"Unexpected `{shortened(value)}`.", span=span, hint=hint, detail="UnexpectedSyntax")
    is_like_name = value.isalnum() and not value[1:2].isdigit() and value[:2].lower() not in ("0x", "0o")
    raise MemQLSyntaxError(
        f"`{shortened(value)}` is not a number.",
        span=span,
        hint=hint if is_like_name else None,
        detail="InvalidNumberLiteral",
    )


_COMMENT: Final = "A comment begins with // or stands between /* and */."


def _unreadable(text: str, position: int) -> MemQLSyntaxError:
    here = text[position]
    rest = Span(position, min(len(text), position + 1))
    if here in "'\"":
        return MemQLSyntaxError("This string has no end.", span=rest, hint=f"Close it with {here}.", gqlstatus="42I19")
    if here == "`":
        return MemQLSyntaxError("This name has no end.", span=rest, hint="Close it with `.")
    if text.startswith("/*", position):
        span = Span(position, position + 2)
        return MemQLSyntaxError("This comment has no end.", span=span, hint="Close it with */.", gqlstatus="42I02")
    meant = _LOOK_ALIKES.get(here)
    name = unicodedata.name(here, "")
    shown = f"`{here}`, " if here.isprintable() else ""
    return MemQLSyntaxError(
        f"Unexpected character {shown}U+{ord(here):04X}{f' ({name.lower()})' if name else ''}.",
        span=rest,
        hint=f"Write the plain {meant} instead." if meant else _COMMENT if here == "#" else None,
        detail=None if here.isascii() else "InvalidUnicodeCharacter",
    )
