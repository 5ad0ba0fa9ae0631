"""Change the case of a text, and read a number from it, exactly as MemoraDB does for any text.

The engines differ from Python and from each other in both. So a plain text is left to their own functions, and any
other is taken apart, with tables of characters that come from this Python.
"""

from __future__ import annotations

import math
import unicodedata
from collections.abc import Callable, Iterable, Iterator, Mapping
from functools import cache
from itertools import chain, groupby
from typing import Final

from . import sql as s
from .sql import Sql
from .terms import Term, shared

SPACE: Final = r"\x{9}-\x{d}\x{1c}-\x{20}\x{85}\x{a0}\x{1680}\x{2000}-\x{200a}\x{2028}\x{2029}\x{202f}\x{205f}\x{3000}"
"""The characters that ``trim`` removes, as the inside of a regular expression's class."""

CASED_ALIKE: Final = (
    r"\x{0}-\x{de}\x{e0}-\x{12f}\x{131}-\x{148}\x{14a}-\x{17f}\x{391}-\x{3a1}\x{3a4}-\x{3af}\x{3b1}-\x{3ce}"
    r"\x{400}-\x{4ff}\x{590}-\x{109f}\x{1ea0}-\x{1eff}\x{2000}-\x{20ff}\x{3000}-\x{9fff}\x{ac00}-\x{d7a3}"
    r"\x{1f000}-\x{1faff}"
)
"""Characters whose other case is one character, whatever its neighbours and the version of Unicode."""

_SIGMA: Final = "\N{GREEK CAPITAL LETTER SIGMA}"
_FINAL_SIGMA: Final = "\N{GREEK SMALL LETTER FINAL SIGMA}"

# The forms of numbers in ``core.scalars.coercion``.
_DIGITS: Final = "[0-9]+(?:_[0-9]+)*"
_DECIMAL: Final = rf"[+-]?(?:{_DIGITS}(?:[.](?:{_DIGITS})?)?|[.]{_DIGITS})(?:[eE][+-]?{_DIGITS})?"
_PREFIXED: Final = {16: "[+-]?0[xX](?:_?[0-9a-fA-F])+", 8: "[+-]?0o(?:_?[0-7])+", 2: "[+-]?0b(?:_?[01])+"}
_SUFFIXED: Final = "[+-]?(?:[0-9]+[.]?[0-9]*|[.][0-9]+)(?:[eE][+-]?[0-9]+)?[fFdD]"
_HEXADECIMAL_FLOAT: Final = "[+-]?0[xX](?:[0-9a-fA-F]+[.]?[0-9a-fA-F]*|[.][0-9a-fA-F]+)[pP][+-]?[0-9]+[fFdD]?"


def trimmed(text: Term, left: bool = True, right: bool = True) -> Term:
    """Return a text without the white space at its ends."""
    sql = text.sql
    if left:
        sql = _without(sql, rf"\A[{SPACE}]+")
    if right:
        sql = _without(sql, rf"[{SPACE}]+\z")
    return Term("STRING", sql)


def _without(text: Sql, pattern: str) -> Sql:
    """Remove the match of a pattern that has at most one."""
    return s.call("regexp_replace", text, pattern, "")


def _is(text: Sql, pattern: str) -> Sql:
    return s.call("regexp_matches", text, rf"\A{pattern}\z")


def _found(text: Sql, pattern: str) -> Sql:
    """Return what the pattern's group matches, or an empty text."""
    return s.call("regexp_extract", text, pattern, 1)


# --- characters


def _characters() -> Iterator[str]:
    """Yield the characters of the planes that have cased letters, digits and marks."""
    return map(chr, chain(range(0xD800), range(0xE000, 0x20000), range(0xE0000, 0xE1000)))


@cache
def _changes(change: Callable[[str], str]) -> dict[str, str]:
    """Return the result of a function for each character that it changes."""
    return {character: change(character) for character in _characters() if change(character) != character}


def _replaced(text: Sql, changes: Mapping[str, str]) -> Sql:
    """Replace each character of a text that is not empty."""
    replacements = s.call("string_split", " ".join(changes.values()), " ")

    def replacement(character: Sql) -> Sql:
        position = s.op(s.call("instr", "".join(changes), character), "-", 1)
        return s.coalesce(s.call("item", replacements, position), character)

    return s.call("array_to_string", s.transformed(s.call("string_split", text, ""), replacement), "")


def _character_class(characters: Iterable[str]) -> str:
    """Return the inside of a regular expression's class for ascending characters."""

    def spelled(character: str) -> str:
        return character if character.isprintable() and not character.isascii() else rf"\x{{{ord(character):x}}}"

    ranges = []
    for _, numbered in groupby(enumerate(characters), lambda pair: ord(pair[1]) - pair[0]):
        first, *rest = (spelled(character) for _, character in numbered)
        ranges.append(f"{first}-{rest[-1]}" if rest else first)
    return "".join(ranges)


# --- case


@cache
def _sigma_at_end() -> str:
    """Return the pattern of a capital sigma that ends a word, with a group for what is before it and one for after."""

    def makes_final(before: str) -> bool:
        return (before + _SIGMA).lower().endswith(_FINAL_SIGMA)

    within_words = [character for character in _characters() if makes_final("a" + character)]
    cased = _character_class(filter(makes_final, within_words))
    skipped = _character_class(character for character in within_words if not makes_final(character))
    return rf"([{cased}][{skipped}]*){_SIGMA}([{skipped}]*(?:[^{_character_class(within_words)}]|\z))"


def _recased(text: Term, by_engine: str, by_table: Sql) -> Term:
    is_unusual = s.call("regexp_matches", text.sql, f"[^{CASED_ALIKE}]")
    return Term("STRING", s.case((is_unusual, by_table), otherwise=s.call(by_engine, text.sql)))


@shared
def lower_case(text: Term) -> Term:
    """Return ``toLower(text)``."""
    replacement = s.call("concat", s.call("group", "1"), _FINAL_SIGMA, s.call("group", "2"))
    with_final_sigmas = s.call("replace_all", text.sql, _sigma_at_end(), replacement)
    return _recased(text, "lower", _replaced(with_final_sigmas, _changes(str.lower)))


@shared
def upper_case(text: Term) -> Term:
    """Return ``toUpper(text)``."""
    return _recased(text, "upper", _replaced(text.sql, _changes(str.upper)))


# --- numbers


@shared
def parsed_integer(text: Term) -> Term:
    """Return ``toInteger(text)``."""
    other = _any_integer(trimmed(text), _with_ascii_digits(trimmed(text)))
    return Term("INTEGER", s.case((_is(text.sql, "-?[0-9]{1,18}"), s.cast(text.sql, "BIGINT")), otherwise=other.sql))


@shared
def parsed_float(text: Term) -> Term:
    """Return ``toFloat(text)``."""
    other = _any_float(trimmed(text), _with_ascii_digits(trimmed(text)))
    is_plain = _is(text.sql, "-?[0-9]+(?:[.][0-9]+)?")
    return Term("FLOAT", s.case((is_plain, s.cast(text.sql, "DOUBLE")), otherwise=other.sql))


def _ascii_digit(character: str) -> str:
    return str(unicodedata.decimal(character, character))


def _with_ascii_digits(text: Term) -> Term:
    """Replace the digits of other scripts, which count in decimal numbers."""
    is_unusual = s.call("regexp_matches", text.sql, "[^ -~]")
    return Term("STRING", s.case((is_unusual, _replaced(text.sql, _changes(_ascii_digit))), otherwise=text.sql))


@shared
def _any_integer(text: Term, with_ascii_digits: Term) -> Term:
    decimal = s.call("replace", with_ascii_digits.sql, "_", "")
    whole = _whole_part(Term("STRING", decimal)).sql
    return Term("INTEGER", s.case((_is(with_ascii_digits.sql, _DECIMAL), whole), otherwise=_prefixed(text.sql)))


@shared
def _any_float(text: Term, with_ascii_digits: Term) -> Term:
    digits = with_ascii_digits.sql
    number = s.case(
        (_is(digits, _DECIMAL), s.try_cast(s.call("replace", digits, "_", ""), "DOUBLE")),
        (_is(digits, _SUFFIXED), s.try_cast(_without(digits, r".\z"), "DOUBLE")),
        (_is(digits, "[+-]?NaN"), math.nan),
        (_is(digits, "[+-]?Infinity"), s.op(_sign(digits), "*", math.inf)),
        (_is(text.sql, _HEXADECIMAL_FLOAT), _hexadecimal_float(text.sql)),
        otherwise=s.cast(_prefixed(text.sql), "DOUBLE"),
    )
    return Term("FLOAT", number)


def _sign(text: Sql) -> Sql:
    return s.case((s.call("starts_with", text, "-"), -1), otherwise=1)


def _exponent(text: Sql, letters: str, limit: int) -> Sql:
    """Return the number after one of ``letters``, or 0, with a magnitude of at most ``limit``."""
    written = s.coalesce(s.try_cast(_found(text, f"[{letters}]([+-]?[0-9]+)"), "DOUBLE"), 0.0)
    return s.cast(s.call("least", s.call("greatest", written, float(-limit)), float(limit)), "INT")


def _fraction_length(text: Sql, digit: str) -> Sql:
    return s.call("length", _found(text, f"[.]({digit}*)"))


@shared
def _whole_part(decimal: Term) -> Term:
    """Truncate a decimal number by moving its point, since a float would lose digits. Null if it does not fit."""
    digits = _without(s.call("replace", _found(decimal.sql, "([0-9.]+)"), ".", ""), r"\A0+")
    shift = s.op(_exponent(decimal.sql, "eE", 2**30), "-", _fraction_length(decimal.sql, "[0-9]"))
    places = s.call("least", s.call("greatest", s.op(s.call("length", digits), "+", shift), 0), 20)
    whole = s.op("0", "||", s.call("rpad", digits, s.cast(places, "INT"), "0"))
    return Term("INTEGER", s.try_cast(s.op(_found(decimal.sql, r"\A(-?)"), "||", whole), "BIGINT"))


def _folded(digits: Sql, base: int, to: Sql) -> Sql:
    """Return the number that some digits stand for, in the type ``to``."""

    def value(digit: Sql) -> Sql:
        return s.cast(s.call("instr", "123456789abcdef", digit), to)

    def step(total: Sql, digit: Sql) -> Sql:
        return s.cast(s.op(s.op(total, "*", base), "+", digit), to)

    values = s.transformed(s.call("string_split", s.call("lower", digits), ""), value)
    return s.call("fold", values, s.cast(0, to), s.function(step, 2))


def _prefixed(text: Sql) -> Sql:
    """Return an integer such as ``0x1F``, or null for any other text."""
    digits = _without(s.call("replace", text, "_", ""), r"\A[+-]?0.0*")
    wide = s.data_type("DECIMAL", s.node(30), s.node(0))
    forms = []
    for base, pattern in _PREFIXED.items():
        is_short = s.op(s.call("length", digits), "<=", math.ceil(64 / math.log2(base)))
        number = s.op(_folded(s.op("0", "||", digits), base, wide), "*", _sign(text))
        forms.append((s.all_of((_is(text, pattern), is_short)), s.try_cast(number, "BIGINT")))
    return s.case(*forms)


def _hexadecimal_float(text: Sql) -> Sql:
    digits = s.call("replace", _found(text, "[xX]([^pP]+)"), ".", "")
    exponent = s.op(_exponent(text, "pP", 2046), "-", s.op(_fraction_length(text, "[^pP]"), "*", 4))
    # Two factors, because the power alone may be out of range where the number is not.
    half = s.op(exponent, "//", 2)
    number = s.op(_folded(digits, 16, "DOUBLE"), "*", _sign(text))
    return s.op(s.op(number, "*", s.call("power", 2.0, half)), "*", s.call("power", 2.0, s.op(exponent, "-", half)))
