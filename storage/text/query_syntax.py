r"""Parser for full-text queries, in the syntax of Lucene's classic query parser.

    date parsing, a || b    either term                 +date +parse      both terms
    a AND b, a && b         both terms                  a -b, a !b        exclusion
    "parse a date"          phrase                      "parse date"~2    within two moves
    pars*, *ars?            prefix, wildcards           /pars(e|ing)/     regular expression
    name:parse              in one property only        (a OR b) AND c    grouping
    date^2                  double weight               \(date\)          no operators
    dtae~1                  within one edit             *:*               everything

The mode ``plain`` reads no operators. In ``syntax``, a malformed query is an error. ``auto``, the mode of Neo4j's
procedures, reads the operators of a well-formed query that does not end in a question mark, and anything else as text.
"""

from __future__ import annotations

import re
from collections.abc import Container
from functools import cache
from typing import Final, Literal, NamedTuple, TypeAlias

from msgspec.structs import replace

from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.errors import ArgumentError, LimitError

from .query import EVERYTHING, Group, Query, Term
from .query_words import SPECIAL, Words
from .tokens import PIECE, pieces

Mode: TypeAlias = Literal["auto", "plain", "syntax"]

DEPTH_MAX = 50
BOOST_MAX = 1e9
QUOTED_MAX: Final = 5
QUOTED_CHARACTERS_MAX: Final = 60
"""Limits on the pieces of a query that a remark quotes."""

_OPERATORS: Final = (*'"()+-*:^', "AND", "OR", "NOT")
"""A text with one of these is analysed word by word."""
_SIGNS: Final = (*_OPERATORS, *"~?!/\\", "&&", "||", " TO ")
"""A text without any of these is plain."""
_RANGE_HINT: Final = "For a range, compare the property in WHERE."
_CONJUNCTIONS: Final = ("AND", "&&", "OR", "||")

# The patterns below are compiled on first use, by the cache of ``re``.
_RANGE: Final = r'[\[{] *+(?:"[^"]*+"|[^\s\[{]++) +TO +[^\]}]++[\]}]'
_RUNS: Final = "{1,256}"
"""Bounds the escapes and runs of letters in a token, and so the time and memory of matching one."""
_NUMBER: Final = r"[0-9]{1,9}(?:\.[0-9]+)?"
_SUFFIX: Final = rf"(?:\^{_NUMBER}|~(?:{_NUMBER})?)"


@cache
def _tokenizer(is_strict: bool) -> re.Pattern[str]:
    """Return the pattern of a token. Unless ``is_strict``, operators count only where ordinary text has none."""
    ending = rf'{_SUFFIX}{{1,2}}(?![^\s()"])'
    name = rf"(?!\d)\w{{1,{PIECE}}}+"
    if is_strict:
        sign = r'[+-](?=\S)|!(?=[\w"(*?/\\])'
        suffix = rf'(?<=[")/]){_SUFFIX}{{1,2}}|{ending}'
        field = rf"{name} *+:(?:(?=[^\s:\\])(?!//)|\s++(?=[\w\"(*?/]))"
        regex = rf'/(?>(?:[^/\\]++|\\.){_RUNS})/(?![^\s()"^])'
        word = rf'(?:[^\s()"\\~^!]++|\\.?|(?!{ending})[~^]|!(?![\w"(*?/\\])){_RUNS}'
    else:
        sign = r'(?<![")])(?:[+-](?=\S)|!(?=[\w"(*?/]))'
        suffix = rf'(?<=[")]){_SUFFIX}{{1,2}}|(?<=[^\s(]){ending}'
        field = rf"{name}:(?=[^\s:\\])(?!//)"
        regex = rf"/(?>(?:[^\s/\\]++|\\.){_RUNS})/(?![^\s)^])"
        letters = rf'[^\s()"\\~^]++|(?!(?<=[^\s(]){ending})[~^]'
        word = rf"(?>(?:{letters}|\\{SPECIAL}){_RUNS})(?!\\)|(?:{letters}|\\\S?){_RUNS}"
    return re.compile(
        rf'\s*+(?:(?P<phrase>"(?>(?:[^"\\]++|\\.){_RUNS})"|"[^"]*+")|(?P<quote>")|(?P<bracket>[()])'
        rf"|(?P<sign>{sign})|(?P<suffix>{suffix})|(?P<field>{field})|(?P<regex>{regex})|(?P<word>{word}))"
    )


class _Token(NamedTuple):
    kind: str | None
    text: str
    start: int

    def error(self, what: str) -> ArgumentError:
        return ArgumentError(
            f"The `{self.text}` at character {self.start + 1} of a full-text query {what}.",
            hint="PLAIN searches for the words and reads no operators.",
        )


class Reading(NamedTuple):
    """A parsed query, and a ``remark`` that names what Lucene would read as an operator but was taken as text."""

    query: Group
    remark: str | None = None
    is_likely_mistake: bool = False


def parse(text: str, mode: Mode = "auto", fields: Container[str] | None = None) -> Group:
    """Parse a full-text query. In the mode ``auto``, one that names a field outside ``fields`` is plain text.

    Raises:
        ArgumentError: the mode is ``syntax`` and the query is malformed.
        LimitError: a regular expression is too complex.

    >>> group = parse("+date -time")
    >>> [t.text for t in group.must], [t.text for t in group.must_not]
    (['date'], ['time'])
    """
    return read(text, mode, fields).query


def has_operators(text: str, fields: Container[str]) -> bool:
    """Return whether a text asks for more than any of its words, or clearly tries to.

    >>> has_operators("tea -gin", ()), has_operators("tea-house (old)", ()), has_operators("Tea or gin?", ())
    (True, False, False)
    """
    try:
        reading = read(text, "auto", fields)
    except LimitError:  # of a regular expression
        return True
    if reading.is_likely_mistake or not _is_words(reading.query):
        return True
    return reading.remark is not None and not Words(text, is_strict=False).is_prose


def _is_words(query: Query) -> bool:
    if isinstance(query, Term):
        return query == Term(query.text)
    return not (query.must or query.must_not) and all(map(_is_words, query.should))


def read(text: str, mode: Mode, fields: Container[str] | None) -> Reading:
    """Run ``parse``, and tell what it has taken as text."""
    plain = Group(should=(Term(text),))
    if mode == "plain" or not any(map(text.__contains__, _SIGNS)):
        return Reading(plain)
    if text.strip() in ("*", "*:*"):
        return Reading(EVERYTHING)
    is_strict = mode == "syntax"
    words = Words(text, is_strict)
    if not is_strict and text.rstrip().rstrip("!").endswith(("?", "\uff1f", "\u061f")):
        if words.is_prose and (len(text.split(maxsplit=2)) > 2 or "?" not in text):
            return Reading(plain)
        return Reading(plain, "A full-text query that ends in `?` is read as plain words. SYNTAX reads its operators.")
    try:
        query = _Parser(text, fields, words).query()
    except ArgumentError as error:
        if is_strict:
            raise
        if words.is_prose and not text.rstrip().endswith("*"):  # a search box appends that star
            return Reading(plain)
        return Reading(plain, f"{error.message} The whole query is read as plain words.")
    if not any(map(text.__contains__, _OPERATORS)) and query == Group(should=tuple(map(Term, text.split()))):
        query = plain  # analyzers tell the language from the whole text, or take that as a keyword
    if ranges := _ranges(text):
        if is_strict:
            raise ArgumentError(f"A full-text query cannot have the range {_quoted(ranges)}.", hint=_RANGE_HINT)
        return Reading(query, f"{_remark(ranges + words.unread)} {_RANGE_HINT}", True)
    return Reading(query, _remark(words.unread) if words.unread else None)


def _ranges(text: str) -> list[str]:
    """Return the ranges outside phrases."""
    found = (re.findall(rf'\\.|"[^"]*+"|({_RANGE})', piece) for piece in pieces(text) if " TO " in piece)
    return [one for some in found for one in some if one]


def _quoted(unread: list[str]) -> str:
    return ", ".join(f"`{piece[:QUOTED_CHARACTERS_MAX]}`" for piece in dict.fromkeys(unread[:QUOTED_MAX]))


def _remark(unread: list[str]) -> str:
    quoted = _quoted(unread)
    return f"The full-text query has {quoted}, which is read as plain words. Lucene would read an operator there."


class _Parser:
    """A recursive-descent parser with one token of lookahead."""

    def __init__(self, text: str, fields: Container[str] | None, words: Words) -> None:
        self._fields, self._words = fields, words
        self._tokens = _tokenizer(words.is_strict).finditer(text.rstrip())
        self._last = self._next = _Token(None, "", 0)
        self._take()

    def _take(self) -> _Token:
        check_cancelled()
        self._last, found = self._next, next(self._tokens, None)
        kind = found and found.lastgroup
        self._next = _Token(kind, found[kind], found.start(kind)) if found and kind else _Token(None, "", 0)
        if kind == "field" and not self._is_field(self._next.text):
            self._next = self._next._replace(kind="word")
        return self._last

    def _is_field(self, text: str) -> bool:
        """Return whether a name with a colon is a field. With white space, as in ``note: call``, it must be indexed."""
        name = _field_name(text)
        return text == f"{name}:" or (self._last.kind != "field" and name in (self._fields or ()))

    def query(self) -> Group:
        first, group = self._next, self._group(None, 0)
        if self._next.kind:
            raise self._next.error("closes nothing")
        if first.text == "!" and not (self._words.is_strict or group.must or group.should):  # as in !important
            raise first.error("has nothing to exclude from")
        return group

    def _group(self, field: str | None, depth: int) -> Group:
        if depth > DEPTH_MAX:
            raise ArgumentError("A full-text query nests too deep.")
        signed: dict[str, list[Query]] = {"+": [], "": [], "-": []}
        sign = None
        while self._next.text not in ("", ")"):
            conjunction = self._take().text if sign is not None and self._next.text in _CONJUNCTIONS else None
            if conjunction in ("&&", "||") and self._next.text in ("", ")", "AND", "OR"):
                self._words.unread.append(conjunction)  # earlier releases accepted it
                continue
            both = conjunction in ("AND", "&&")
            if both and sign == "":
                signed["+"].append(signed[""].pop())
            sign = "+" if both else ""
            if self._next.kind == "sign" or self._next.text == "NOT":
                sign = "+" if self._take().text == "+" else "-"
            signed[sign].append(self._item(field, depth))
        return Group(tuple(signed["+"]), tuple(signed[""]), tuple(signed["-"]))

    def _item(self, field: str | None, depth: int) -> Query:
        if self._next.kind == "field":
            field = _field_name(self._take().text)
            if not self._words.is_strict and self._fields is not None and field not in self._fields:
                raise self._last.error("names no indexed property")
        if self._next.text in ("", ")"):
            raise self._last.error("is followed by no term")
        is_operand = self._last.kind in ("field", "sign")  # as in state:OR
        token, words = self._take(), self._words
        if token.kind == "sign" and token.text == "!":  # after another operator, where earlier releases accepted it
            words.unread.append(token.text)
            return self._item(field, depth + 1) if depth <= DEPTH_MAX else Term(token.text)
        group = self._group(field, depth + 1) if token.text == "(" else None
        if token.kind == "quote" or (group is not None and not self._take().kind):
            raise token.error("is never closed")
        suffixes = dict(re.findall(r"([~^])([\d.]*)", self._take().text)) if self._next.kind == "suffix" else {}
        if group is not None:
            item = group
            if "~" in suffixes:
                words.unread.append(f"){self._last.text}")
        elif token.kind == "phrase":
            item = Term(words.unescaped(token.text[1:-1]), field, phrase=True, slop=int(float(suffixes.get("~") or 0)))
        elif token.kind == "regex":
            item = words.regex(token.text, field)
        elif token.kind in ("word", "suffix") and (is_operand or token.text not in ("AND", "OR", "NOT", "+")):
            item = words.word(token.text, field, suffixes.get("~"), depth > 0)
        else:
            raise token.error("stands where a term is expected")
        return _boosted(item, float(suffixes["^"])) if "^" in suffixes else item


def _field_name(token: str) -> str:
    return token.partition(":")[0].rstrip()


def _boosted(query: Query, boost: float) -> Query:
    check_cancelled()
    if isinstance(query, Term):
        return replace(query, boost=min(query.boost * boost, BOOST_MAX))
    must, should = (tuple(_boosted(part, boost) for part in parts) for parts in (query.must, query.should))
    return Group(must, should, query.must_not)
