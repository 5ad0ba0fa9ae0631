"""``apoc.text.*``, and the digests and checks of ``apoc.util``."""

from __future__ import annotations

import base64
import hashlib
import re
import string
import unicodedata
from collections import Counter
from collections.abc import Callable
from decimal import ROUND_HALF_UP, Decimal, localcontext
from itertools import count, groupby, pairwise
from typing import Final
from urllib.parse import quote_plus, unquote_plus

import regex

from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.concurrency.pieces import paced, spend, text_pieces
from memoradb.core.errors import ArgumentError, ProcedureError
from memoradb.core.limits import STRING_LENGTH_MAX
from memoradb.core.patterns.pattern import compile_pattern
from memoradb.core.scalars.allocation import SHORT_TEXT, counted, new_list, require
from memoradb.core.scalars.coercion import to_string
from memoradb.core.temporal.datetimes import DateTime, LocalDateTime, LocalTime, Time
from memoradb.core.values import Value

from ..exec.runtime.context import Context
from .declare import checked, function, procedure

_UMLAUTS: Final = str.maketrans({"ä": "ae", "ö": "oe", "ü": "ue", "ß": "ss"})
_SOUNDS: Final = str.maketrans(string.ascii_uppercase, "01230120022455012623010202", "HW")
_SPECIFIER: Final = re.compile(r"%(?:([1-9]\d{,8})\$)?([-+ 0,]*)(\d{,18})(?:\.(\d{1,18}))?(.?)", re.DOTALL)


def java_text(value: Value) -> str:
    """Return a value as Java's ``String.valueOf`` writes it."""
    if type(value) is list:
        return joined(["[", joined([*map(java_text, paced(value))], ", "), "]"])
    if type(value) is dict:
        return joined(["{", joined([f"{key}={java_text(one)}" for key, one in value.items()], ", "), "}"])
    if isinstance(value, (DateTime, LocalDateTime, LocalTime, Time)):
        return str(value)  # unlike toString(), without seconds that are zero
    return "null" if value is None else to_string(value)


def _charged(text: str, source: str) -> str:
    """Count a long string that was made from a shorter one, for as long as the statement keeps it."""
    return counted(text, len(text)) if len(text) > max(SHORT_TEXT, len(source)) else text


def _room(length: int) -> int:
    """Return the length of a new string, once it is known to fit the statement's limits."""
    if length > STRING_LENGTH_MAX:
        raise ArgumentError(f"The string would be longer than {STRING_LENGTH_MAX} characters.")
    require(max(length, 0))
    return length


def joined(texts: list[str], delimiter: str = "") -> str:
    """Join strings within the statement's limits."""
    _room(sum(map(len, texts)) + len(delimiter) * len(texts))
    return delimiter.join(texts)


def _first(text: str, change: Callable[[str], str]) -> str:
    return change(text[:1]) + text[1:]


def _each(text: str, change: Callable[[str], str]) -> str:
    return " ".join(_first(word, change) for word in paced(text.split(" "))).strip()


def _pascal(text: str) -> str:
    return "".join(map(str.capitalize, regex.findall(r"[\p{L}0-9]+", text)))


def _words(text: str) -> list[str]:
    return regex.findall(r"\p{Lu}[\p{Ll}0-9]*|[\p{L}0-9][\p{Ll}0-9]*", text.lower() if text.isupper() else text)


def _clean(text: str) -> str:
    decomposed = (unicodedata.normalize("NFD", piece.translate(_UMLAUTS)) for piece in text_pieces(text.lower()))
    return "".join("".join(filter(str.isalnum, piece)) for piece in decomposed)


def _base64(text: str, alphabet: bytes) -> str:
    digits = text.rstrip("=")
    try:
        return base64.b64decode(digits + "=" * (-len(digits) % 4), alphabet, True).decode(errors="replace")
    except ValueError:
        raise ArgumentError(f"{text[:100]!r} is not in base64.") from None


def _url_decoded(text: str) -> str:
    if re.search("%(?![0-9A-Fa-f]{2})", text):
        raise ArgumentError("In a URL, two hexadecimal digits must follow each `%`.")
    return unquote_plus(text)


def _encoded(text: str, charset: str) -> bytes:
    try:
        return text.encode(charset, errors="replace")
    except LookupError, ValueError:
        raise ArgumentError(f"`{charset[:100]}` is no character set.") from None


def _padding(text: str) -> str:
    if not text:
        raise ArgumentError("A string cannot be padded with the empty string.")
    return text[0]


def _soundex(text: str) -> str:
    words = filter(None, (re.sub("[^A-Z]", "", word) for word in re.split(r"\W+", text.upper())))
    codes = ((word[0], (word[0].translate(_SOUNDS) or "0") + word[1:].translate(_SOUNDS)) for word in words)
    return "".join(
        (first + "".join(c for c, _ in groupby(code))[1:].replace("0", "") + "000")[:4] for first, code in codes
    )


for _name, _text, _body in (
    ("capitalize", "with a capital first letter", lambda x: _first(x, str.upper)),
    ("decapitalize", "with a small first letter", lambda x: _first(x, str.lower)),
    ("capitalizeAll", "with a capital first letter in each word", lambda x: _each(x, str.upper)),
    ("decapitalizeAll", "with a small first letter in each word", lambda x: _each(x, str.lower)),
    ("swapCase", "with each letter in the other case", lambda x: x.swapcase()),
    ("camelCase", "in camelCase", lambda x: _first(_pascal(x), str.lower)),
    ("upperCamelCase", "in UpperCamelCase", _pascal),
    ("snakeCase", "in small words with hyphens", lambda x: "-".join(_words(x)).lower()),
    ("toUpperCase", "in capital words with underscores", lambda x: "_".join(_words(x)).upper()),
    ("clean", "in small letters and digits only, without accents", _clean),
    ("urlencode", "encoded for a URL", lambda x: quote_plus(x, "*").replace("~", "%7E")),
    ("urldecode", "decoded from a URL", _url_decoded),
    ("base64Encode", "in base64", lambda x: base64.b64encode(x.encode()).decode()),
    ("base64UrlEncode", "in base64 for URLs", lambda x: base64.urlsafe_b64encode(x.encode()).decode()),
    ("base64Decode", "decoded from base64", lambda x: _base64(x, b"+/")),
    ("base64UrlDecode", "decoded from base64 for URLs", lambda x: _base64(x, b"-_")),
    ("phonetic", "as the Soundex codes of its words", _soundex),
):
    function(f"text.{_name}(STRING) STRING", f"The string {_text}.", _body)

for _name in ("md5", "sha1", "sha256", "sha384", "sha512"):

    def _digest(name: str) -> Callable[[list[Value]], str]:
        return lambda xs: hashlib.new(name, joined([java_text(x) for x in xs if x is not None]).encode()).hexdigest()

    function(f"util.{_name}(LIST) STRING", f"The {_name.upper()} digest of the values' joined texts.", _digest(_name))


def _hexadecimal(value: int) -> str:
    return f"{value:016X}" if value >> 32 > 0 else f"{value:08X}" if value >> 16 > 0 else f"{value & 0xFFFFFFFF:04X}"


function("text.join(LIST, STRING) STRING", "Strings with a delimiter.", lambda xs, d: joined([*map(java_text, xs)], d))
function(
    "text.repeat(STRING, INTEGER) STRING",
    "A string repeated.",
    lambda x, n: _charged(x * n, x) if _room(len(x) * n) else "",
)
function(
    "text.lpad(STRING, INTEGER, STRING) STRING",
    "Padded on the left.",
    lambda x, n, c=" ": _charged(x.rjust(_room(n), _padding(c)), x),
)
function(
    "text.rpad(STRING, INTEGER, STRING) STRING",
    "Padded on the right.",
    lambda x, n, c=" ": _charged(x.ljust(_room(n), _padding(c)), x),
)
function(
    "text.byteCount(STRING, STRING) INTEGER", "The encoded length.", lambda x, code="UTF-8": len(_encoded(x, code))
)
function("text.bytes(STRING, STRING) LIST", "The encoded bytes.", lambda x, code="UTF-8": list(_encoded(x, code)))
function("text.hexValue(INTEGER) STRING", "A number in hexadecimal digits.", _hexadecimal)
function(
    "text.charAt(STRING, INTEGER) INTEGER", "The code at an index.", lambda x, i: ord(x[i]) if 0 <= i < len(x) else None
)
function(
    "text.hexCharAt(STRING, INTEGER) STRING",
    "The hexadecimal code at an index.",
    lambda x, i: _hexadecimal(ord(x[i])) if 0 <= i < len(x) else None,
)
function(
    "text.code(INTEGER) STRING",
    "The character with a code.",
    lambda code: chr(code) if 0 <= code < 0xD800 or 0xE000 <= code <= 0xFFFF else None,
)
function(
    "text.slug(STRING, STRING) STRING",
    "The words of a string, joined by hyphens or another delimiter.",
    lambda x, delimiter="-": joined(regex.split(r"[^\p{L}0-9_]+", x.strip()), delimiter),
)
function(
    "text.compareCleaned(STRING?, STRING?) BOOLEAN",
    "Whether two strings are equal after `apoc.text.clean`.",
    lambda a, b: None not in (a, b) and _clean(a) == _clean(b),
)
function(
    "text.indexOf(STRING, STRING?, INTEGER, INTEGER) INTEGER",
    "The first index of a substring, optionally within a range, or -1.",
    lambda x, part, start=0, stop=-1: -1 if part is None else x.find(part, max(start, 0), None if stop < 0 else stop),
)


@function("text.indexesOf(STRING, STRING?, INTEGER, INTEGER) LIST")
def _indexes(text: str, part: str | None, start: int = 0, stop: int = -1) -> list[int]:
    """All indexes of a substring, optionally within a range."""
    places = range(len(text))[max(start, 0) : None if stop < 0 else stop]
    return [] if part is None else [place for place in paced(places) if text.startswith(part, place)]


@function("text.random(INTEGER, STRING) STRING")
def _random(context: Context, length: int, valid: str = "A-Za-z0-9") -> str:
    """A random string of given characters, among which `A-Z`, `a-z` and `0-9` are ranges."""
    for letters in (string.ascii_uppercase, string.ascii_lowercase, string.digits):
        valid = valid.replace(f"{letters[0]}-{letters[-1]}", letters)
    if length > 0 and not valid:
        raise ArgumentError("A random string needs at least one character to choose from.")
    made = new_list(length, "apoc.text.random")
    made += (valid[int(context.random.random() * len(valid))] for _ in paced(range(length)))
    return "".join(made)


# --- regular expressions


@function("text.replace|text.regreplace(STRING, STRING, STRING) STRING")
def _replace(text: str, pattern: str, replacement: str) -> str:
    """The string with each match of a regular expression replaced; `$1` and `${name}` stand for groups."""
    compiled, pieces, end = compile_pattern(pattern), [], 0
    parts = re.findall(r"(?s)\$(\d)|\$\{(\w+)\}|\\?(.)", replacement)
    template = [letter or (int(number) if number else compiled.names.get(name, -1)) for number, name, letter in parts]
    groups = [part for part in template if type(part) is int]
    length = 0
    for found in compiled.search_all(text):
        if not all(0 <= group <= len(found.groups()) for group in groups):
            raise ArgumentError("The replacement names a group that the regular expression does not have.")
        new = joined([part if type(part) is str else found[part] or "" for part in template])
        length = _room(length + len(new))
        pieces += text[end : found.start()], new
        end = found.end()
    return joined([*pieces, text[end:]])


@function("text.split(STRING, STRING, INTEGER) LIST")
def _split(text: str, pattern: str, limit: int = 0) -> list[str]:
    """The string cut at a regular expression, into at most a number of parts. With 0, empty last parts are dropped."""
    parts, end = [], 0
    for found in compile_pattern(pattern).search_all(text):
        if len(parts) + 1 == limit:
            break
        if found.end():
            parts.append(text[end : found.start()])
            end = found.end()
    parts.append(text[end:])
    while text and limit == 0 and parts and not parts[-1]:
        parts.pop()
    return parts


@function("text.regexGroups(STRING?, STRING?) LIST")
def _groups(text: str | None, pattern: str | None) -> list[Value]:
    """For each match of a regular expression, a list of the match and its groups."""
    if text is None or pattern is None:
        return []
    return [[found[0], *found.groups()] for found in compile_pattern(pattern).search_all(text)]


@function("text.regexGroupsByName(STRING?, STRING?) LIST")
def _named_groups(text: str | None, pattern: str | None) -> list[Value]:
    """For each match of a regular expression, a map of the whole `group` and the named `matches`."""
    names = compile_pattern(pattern or "").names.items()
    every = _groups(text, pattern)
    return [{"group": one[0], "matches": {name: one[i] for name, i in names if one[i] is not None}} for one in every]


# --- similarity


@function("text.distance|text.levenshteinDistance(STRING, STRING) INTEGER")
def _levenshtein(a: str, b: str) -> int:
    """The number of single characters to insert, delete or replace.

    Myers 1999: a column of the table is two bit vectors, of its steps up and down.
    """
    places: dict[str, int] = {}
    for i, character in enumerate(paced(a)):
        spend(i >> 8)
        places[character] = places.get(character, 0) | 1 << i
    up = mask = (1 << len(a)) - 1
    down = 0
    for character in paced(b):
        spend(len(a) >> 6)
        equal = places.get(character, 0) | down
        same = ((equal & up) + up) ^ up | equal
        right = (down | ~(same | up)) << 1 | 1
        up, down = ((up & same) << 1 | ~(same | right)) & mask, same & right & mask
    return len(b) + up.bit_count() - down.bit_count()


function(
    "text.levenshteinSimilarity(STRING, STRING) FLOAT",
    "The share of the longer string that needs no edit.",
    lambda a, b: ((longer := max(len(a), len(b), 1)) - _levenshtein(a, b)) / longer,
)
function(
    "text.fuzzyMatch(STRING, STRING) BOOLEAN",
    "Whether two edits suffice; one if the first string has under 5 characters, and none under 3.",
    lambda a, b: _levenshtein(a, b) <= (len(a) >= 3) + (len(a) >= 5),
)


@function("text.hammingDistance(STRING, STRING) INTEGER")
def _hamming(a: str, b: str) -> int:
    """The number of places at which two strings of one length differ."""
    if len(a) != len(b):
        raise ArgumentError("The Hamming distance needs two strings of one length.")
    return sum(x != y for x, y in zip(paced(a), b, strict=True))


@function("text.jaroWinklerDistance(STRING, STRING) FLOAT")
def _jaro_winkler(a: str, b: str) -> float:
    """One minus the Jaro-Winkler similarity."""
    short, long = sorted((b, a), key=len)
    reach, taken, common = max(len(long) // 2 - 1, 0), set[int](), []
    for i, character in enumerate(short):
        spend(reach)
        at = long.find(character, max(i - reach, 0), i + reach + 1)
        while at in taken:
            at = long.find(character, at + 1, i + reach + 1)
        if at >= 0:
            taken.add(at)
            common.append(character)
    if not (n := len(common)):
        return float(a != b)
    swapped = sum(character != long[at] for character, at in zip(common, sorted(taken), strict=True))
    jaro = (n / len(a) + n / len(b) + (n - swapped / 2) / n) / 3
    prefix = max(i for i in range(min(4, len(short)) + 1) if a[:i] == b[:i])
    return 1 - (jaro if jaro < 0.7 else jaro + 0.1 * prefix * (1 - jaro))


@function("text.sorensenDiceSimilarity(STRING, STRING, STRING) FLOAT")
def _dice(a: str, b: str, language: str = "en") -> float:
    """The share of pairs of neighbouring letters that two strings have in common, ignoring case."""
    if language.lower().partition("-")[0] in ("tr", "az"):  # their capital of `i` keeps its dot
        a, b = a.replace("i", "\u0130"), b.replace("i", "\u0130")
    one, other = (Counter(pair for word in paced(x.upper().split()) for pair in pairwise(word)) for x in (a, b))
    return 1.0 if a.upper().split() == b.upper().split() else 2 * (one & other).total() / ((one + other).total() or 1)


@procedure("text.phoneticDelta(text1 STRING, text2 STRING) phonetic1 STRING, phonetic2 STRING, delta INTEGER")
def _phonetic_delta(a: str, b: str) -> list[tuple[str, str, int]]:
    """Return two Soundex codes, and the number of places at which they agree."""
    one, other = (_soundex(re.sub(r"\W", "", text)) for text in (a, b))
    return [(one, other, sum(x == y for x, y in zip(one, other, strict=False)))]


# --- Java's format strings


@function("text.format(STRING, LIST?, STRING) STRING")
def _format(template: str, values: list[Value] | None, language: str = "en") -> str:
    """Values in a format string of Java, with `%s`, `%d`, `%f`, `%e`, `%x`, `%o`, `%b` and `%n`."""
    if values is None:
        return template
    if not language.startswith("en"):
        raise ArgumentError("The only language of a format string is 'en'.")
    places, length = count(), 0

    def filled(found: re.Match[str]) -> str:
        nonlocal length
        place, flags, width, digits, kind = found.groups("")
        if kind in ("%", "n"):
            return "%" if kind == "%" else "\n"
        if not kind or kind not in "sSbdfexXo" or (at := int(place) - 1 if place else next(places)) >= len(values):
            raise ArgumentError(f"In the format string, `{found[0][:100]}` is unknown or has no value.")
        value, size = values[at], _room(int(width or 0))
        if value is None or kind in "sSb":
            text = java_text(value is not None and value is not False if kind == "b" else value)
            text = text[: int(digits) if digits else None]
        else:
            checked(value, "NUMBER" if kind in "fe" else "INTEGER", found[0])
            if "," in flags and kind in "xXo":
                raise ArgumentError(f"In the format string, `{found[0][:100]}` cannot have a comma.")
            signs = "".join(flag for flag in "+ " if flag in flags)[:1] + (f"0{size}" if "0" in flags else "")
            precision = f".{_room(int(digits or 6))}" if kind in "fe" else ""
            with localcontext(rounding=ROUND_HALF_UP):
                text = format(
                    Decimal(repr(value)) if kind == "f" else value, signs + "," * ("," in flags) + precision + kind
                )
        length = _room(length + max(size, len(text)))
        return (str.ljust if "-" in flags else str.rjust)(text.upper() if kind == "S" else text, size)

    return _SPECIFIER.sub(filled, template)


@function("util.validatePredicate(BOOLEAN?, STRING, LIST?) BOOLEAN")
def _validate(context: Context, is_wrong: bool | None, message: str, values: list[Value] | None) -> bool:
    """Fail with a formatted message if the condition holds; otherwise true."""
    if is_wrong:  # clients find their message after this prefix of Neo4j's
        raise ProcedureError(
            f"The validation failed. Caused by: java.lang.RuntimeException: {_format(message, values or None)}",
            phase="runtime",
            code="Neo.ClientError.Procedure.ProcedureCallFailed",
            detail="ProcedureCallFailed",
        )
    return True


@procedure("util.validate(predicate BOOLEAN?, message STRING, params LIST?)")
def _validate_call(context: Context, is_wrong: bool | None, message: str, values: list[Value] | None) -> None:
    """Fail with a formatted message if the condition holds."""
    _validate(context, is_wrong, message, values)


@procedure("util.sleep(duration INTEGER)")
def _sleep(context: Context, milliseconds: int) -> None:
    """Wait for a number of milliseconds, within the statement's time limit."""
    for left in range(milliseconds, 0, -10):
        check_cancelled()
        context.clock.sleep(min(left, 10) * 1_000_000)
