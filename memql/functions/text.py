"""String functions."""

from __future__ import annotations

import reprlib
from collections.abc import Callable

from memoradb.core.concurrency.pieces import paced
from memoradb.core.errors import ArgumentError, TypeMismatch
from memoradb.core.limits import STRING_LENGTH_MAX
from memoradb.core.scalars import strings
from memoradb.core.scalars.allocation import SHORT_TEXT, counted, new_list
from memoradb.core.semantics import type_name
from memoradb.core.values import Value

from ..types import Type
from .lists import as_list
from .registry import COUNT, function, lookup, safe

_S, _I = Type.STRING, Type.INTEGER


def string(value: Value, name: str) -> str:
    """Return ``value`` if it is a string; otherwise raise TypeMismatch."""
    if type(value) is str:
        return value
    raise TypeMismatch(f"{name}() takes a string, not {type_name(value)}.")


def _count(value: Value, name: str, unit: str = "characters") -> int:
    if type(value) is not int:
        raise TypeMismatch(f"{name}() takes an integer, not {type_name(value)}.")
    if value < 0:
        raise ArgumentError(f"{name}() takes a number of {unit}, not {value}.", detail="NegativeIntegerArgument")
    return value


def _unary(name: str, compute: Callable[[str], str], description: str, *aliases: str) -> None:
    def evaluate(x: Value) -> Value:
        if type(x) is str and len(x) <= SHORT_TEXT:
            return compute(x)
        return strings.recased(compute, string(x, name))

    evaluate.__doc__ = description
    function(name, (_S,), _S, aliases=aliases, safe_on=True)(evaluate)


_unary("toUpper", str.upper, "The string in upper case.", "upper")
_unary("toLower", str.lower, "The string in lower case.", "lower")


def _trimmer(name: str, strip: Callable[[str, str | None], str], description: str) -> None:
    def evaluate(x: Value, characters: Value = None) -> Value:
        text, unwanted = string(x, name), None if characters is None else string(characters, name)
        if len(text) <= SHORT_TEXT and (unwanted is None or len(unwanted) <= SHORT_TEXT):
            return strip(text, unwanted)
        return strings.trimmed(text, unwanted, left=strip is not str.rstrip, right=strip is not str.lstrip)

    evaluate.__doc__ = description
    function(name, (_S, _S), _S, required=1, safe_on=True)(evaluate)


_trimmer("trim", str.strip, "The string without whitespace (or the given characters) at both ends.")
_trimmer("btrim", str.strip, "The string without whitespace (or the given characters) at both ends.")
_trimmer("ltrim", str.lstrip, "The string without whitespace (or the given characters) at its start.")
_trimmer("rtrim", str.rstrip, "The string without whitespace (or the given characters) at its end.")


@function("left", (_S, _I), _S, safe_on=(safe(_S, COUNT, result=_S),))
def _left(x: Value, length: Value) -> Value:
    """The given number of characters from the start of a string."""
    text, count = string(x, "left"), _count(length, "left")
    return text[:count] if count <= SHORT_TEXT else strings.substring(text, 0, count)


@function("right", (_S, _I), _S, safe_on=(safe(_S, COUNT, result=_S),))
def _right(x: Value, length: Value) -> Value:
    """The given number of characters from the end of a string."""
    count = _count(length, "right")
    if count > SHORT_TEXT:
        return strings.substring(string(x, "right"), max(0, len(x) - count), len(x))
    return string(x, "right")[-count:] if count else ""


@function("substring", (_S, _I, _I), _S, required=2, safe_on=(safe(_S, COUNT, COUNT, result=_S),))
def _substring(x: Value, start: Value, length: Value = None) -> Value:
    """The substring from a zero-based offset, optionally limited in length."""
    text, first = string(x, "substring"), _count(start, "substring")
    stop = len(text) if length is None else first + _count(length, "substring")
    return text[first:stop] if stop <= SHORT_TEXT else strings.substring(text, first, stop)


@function("replace", (_S, _S, _S, _I), _S, required=3, safe_on=(safe(_S, _S, _S, COUNT, result=_S),))
def _replace(x: Value, search: Value, replacement: Value, limit: Value = None) -> Value:
    """The string with every occurrence of a substring replaced, or only the given number of them from the start."""
    text, old, new = string(x, "replace"), string(search, "replace"), string(replacement, "replace")
    most = len(text) if limit is None else _count(limit, "replace", "replacements")
    if not old:
        return text
    if len(text) * (len(new) or 1) <= SHORT_TEXT:
        return text.replace(old, new, min(most, len(text)))
    count = min(most, strings.count(text, old))
    length = len(text) + count * (len(new) - len(old))
    if length > STRING_LENGTH_MAX:
        raise ArgumentError(f"replace() would make a string longer than {STRING_LENGTH_MAX} characters.")
    if max(length, len(text)) <= SHORT_TEXT:
        return text.replace(old, new, count)
    return strings.replaced(text, old, new, count)


@function("split", (_S, _S | Type.LIST), Type.LIST, safe_on=(safe(_S, _S, result=Type.LIST),))
def _split(x: Value, delimiter: Value) -> Value:
    """The string split at a delimiter, or at any delimiter in a list."""
    text = string(x, "split")
    if not isinstance(delimiter, list):
        return strings.split(text, string(delimiter, "split"))
    parts = [text]
    for one in delimiter:
        mark = string(one, "split")
        finer = new_list(sum(strings.count(p, mark) + 1 if mark else len(p) for p in paced(parts)), "split()", 56)
        for part in paced(parts):
            finer += paced(strings.split(part, mark))
        parts = counted(finer, len(text)) if len(text) > SHORT_TEXT else finer
    return parts


@function("string.indexOf", (_S, _S), _I, safe_on=True)
def _index_of(x: Value, part: Value) -> Value:
    """The index of the first occurrence of a substring, or -1."""
    return string(x, "string.indexOf").find(string(part, "string.indexOf"))


@function("string.join", (Type.LIST, _S), _S)
def _join(items: Value, delimiter: Value) -> Value:
    """The strings of a list with a delimiter between them. Nulls are left out."""
    texts = [string(item, "string.join") for item in paced(as_list(items, "string.join")) if item is not None]
    return _as_in_apoc("apoc.text.join", texts, string(delimiter, "string.join"))


@function("string.regexReplace", (_S, _S, _S), _S)
def _regex_replace(*arguments: Value) -> Value:
    """The string with each match of a regular expression replaced; `$1` and `${name}` stand for groups."""
    return _as_in_apoc("apoc.text.replace", *(string(x, "string.regexReplace") for x in arguments))


def _as_in_apoc(name: str, *arguments: Value) -> Value:
    definition = lookup(name)
    assert definition is not None
    return definition.evaluate(None, *arguments)  # neither of them reads the context


@function("char_length", (_S,), _I, aliases=("character_length",), safe_on=True)
def _char_length(x: Value) -> Value:
    """The number of characters in a string."""
    return len(string(x, "char_length"))


@function("normalize", (_S, _S), _S, required=1)
def _normalize(x: Value, form: Value = "NFC") -> Value:
    """The string in a Unicode normal form."""
    if form not in ("NFC", "NFD", "NFKC", "NFKD"):
        raise ArgumentError(f"normalize() knows NFC, NFD, NFKC and NFKD, not {reprlib.repr(form)}.")
    return strings.normalized(form, string(x, "normalize"))  # pyright: ignore[reportArgumentType]


@function("ascii", (_S,), _I, safe_on=True)
def _ascii(x: Value) -> Value:
    """The Unicode code point of the first character; 0 for an empty string."""
    text = string(x, "ascii")
    return ord(text[0]) if text else 0


@function("file", (), Type.STRING)
def _file() -> Value:
    """The name of the file that LOAD CSV is reading; null elsewhere."""
    return None  # after LOAD CSV the binder puts a variable in its place


@function("linenumber", (), Type.INTEGER)
def _line_number() -> Value:
    """The line on which the row of LOAD CSV begins; null elsewhere."""
    return None
