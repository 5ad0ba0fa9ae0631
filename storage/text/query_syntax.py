r"""Parser for full-text queries, in a syntax close to Lucene's.

    date parsing            either term                 +date +parse      both terms
    date AND parse          both terms                  date -time        exclusion
    "parse a date"          phrase                      pars*             prefix
    name:parse              in one property only        (a OR b) AND c    grouping
    date^2                  double weight               \(date\)          no operators
    dtae~1                  within one edit             *                 everything, as the whole query

The mode ``plain`` reads no operators. In ``syntax``, a malformed query is an error. ``auto`` reads the operators of a
well-formed query that does not end in a question mark, and takes anything else as plain text.
"""

from __future__ import annotations

import re
from collections.abc import Container
from contextlib import suppress
from typing import Final, Literal, NamedTuple, TypeAlias

from msgspec import Struct
from msgspec.structs import replace

from memoradb.core.cancellation import check_cancelled
from memoradb.core.errors import ArgumentError

from .tokens import PIECE
from .unspaced import UNSPACED

DEPTH_MAX = 50
BOOST_MAX = 1e9


class Term(Struct, frozen=True):
    """Plain text, a prefix or a phrase to search for in ``field``, or in all fields if that is None."""

    text: str
    field: str | None = None
    phrase: bool = False
    prefix: bool = False
    boost: float = 1.0
    edits: int = 0
    """By how many edits a matching term may differ."""


class Group(Struct, frozen=True):
    """A boolean query: all of ``must``, none of ``must_not`` and, if ``must`` is empty, any of ``should``."""

    must: tuple[Query, ...] = ()
    should: tuple[Query, ...] = ()
    must_not: tuple[Query, ...] = ()


Query: TypeAlias = Term | Group

_OPERATORS: Final = (*'"()+-*:^', "AND", "OR", "NOT")
_BOOST: Final = r"\^\d{1,9}(?:\.\d+)?"
_TOKEN: Final = re.compile(
    r'\s*+(?:(?P<phrase>"[^"]*+")|(?P<quote>")|(?P<bracket>[()])|(?<![")])(?P<sign>[+-])(?=\S)'
    rf'|(?<=[")])(?P<boost>{_BOOST})|(?P<field>(?!\d)\w{{1,{PIECE}}}+:)(?=[^\s:\\])(?!//)'
    r'|(?P<word>(?:[^\s()"\\]++|\\\S?)++))'
)
_BOOSTED: Final = re.compile(f"(.{{1,{PIECE}}})({_BOOST})")
_EDITS: Final = re.compile(r"(?<=\w)~([012]?)(?=[\s)^]|\Z)")
EDITED_CHARACTERS_MAX: Final = 64
_ESCAPED: Final = re.compile(r"\\(.)")


class _Token(NamedTuple):
    kind: str | None
    text: str
    start: int

    def error(self, what: str) -> ArgumentError:
        return ArgumentError(
            f"The `{self.text}` at character {self.start + 1} of a full-text query {what}.",
            hint="PLAIN searches for the words and reads no operators.",
        )


def parse(text: str, mode: Literal["auto", "plain", "syntax"] = "auto", fields: Container[str] | None = None) -> Group:
    """Parse a full-text query. In the mode ``auto``, one that names a field outside ``fields`` is plain text.

    Raises:
        ArgumentError: the mode is ``syntax`` and the query is malformed.

    >>> group = parse("+date -time")
    >>> [t.text for t in group.must], [t.text for t in group.must_not]
    (['date'], ['time'])
    """
    if mode != "plain" and text.strip() in ("*", "*:*"):
        return Group(must_not=(Term(""),))  # excludes nothing
    if mode != "plain" and (any(map(text.__contains__, _OPERATORS)) or ("~" in text and _EDITS.search(text))):
        if mode == "syntax":
            return _Parser(text, None).query()
        if not text.rstrip().rstrip("!").endswith(("?", "\uff1f", "\u061f")):
            with suppress(ArgumentError):
                return _Parser(text, fields).query()
    return Group(should=(Term(text),))


class _Parser:
    """A recursive-descent parser with one token of lookahead."""

    def __init__(self, text: str, fields: Container[str] | None) -> None:
        self._fields = fields
        self._tokens = _TOKEN.finditer(text.rstrip())
        self._last = self._next = _Token(None, "", 0)
        self._take()

    def _take(self) -> _Token:
        check_cancelled()
        self._last, found = self._next, next(self._tokens, None)
        kind = found and found.lastgroup
        self._next = _Token(kind, found[kind], found.start(kind)) if found and kind else _Token(None, "", 0)
        return self._last

    def query(self) -> Group:
        group = self._group(None, 0)
        if self._next.kind:
            raise self._next.error("closes nothing")
        return group

    def _group(self, field: str | None, depth: int) -> Group:
        if depth > DEPTH_MAX:
            raise ArgumentError("A full-text query nests too deep.")
        signed: dict[str, list[Query]] = {"+": [], "": [], "-": []}
        sign = None
        while self._next.text not in ("", ")"):
            both = sign is not None and self._next.text in ("AND", "OR") and self._take().text == "AND"
            if both and sign == "":
                signed["+"].append(_whole(signed[""].pop()))
            sign = "+" if both else ""
            if self._next.kind == "sign" or self._next.text == "NOT":
                sign = "+" if self._take().text == "+" else "-"
            item = self._item(field, depth)
            signed[sign].append(_whole(item) if sign else item)
        return Group(tuple(signed["+"]), tuple(signed[""]), tuple(signed["-"]))

    def _item(self, field: str | None, depth: int) -> Query:
        if self._next.kind == "field":
            field = self._take().text[:-1]
            if self._fields is not None and field not in self._fields:
                raise self._last.error("names no indexed property")
        if self._next.text in ("", ")"):
            raise self._last.error("is followed by no term")
        is_operand = self._last.kind in ("field", "sign")  # as in state:OR
        token = self._take()
        if token.kind == "word" and (is_operand or token.text not in ("AND", "OR", "NOT", "+")):
            return _word(token.text, field, depth > 0)
        if token.kind == "phrase":
            item = Term(token.text[1:-1], field, phrase=True)
        elif token.text == "(":
            item = self._group(field, depth + 1)
            if not self._take().kind:
                raise token.error("is never closed")
        else:
            raise token.error("is never closed" if token.kind == "quote" else "stands where a term is expected")
        return _boosted(item, float(self._take().text[1:])) if self._next.kind == "boost" else item


def _word(text: str, field: str | None, grouped: bool) -> Term:
    """Read a word's boost, wildcard and edits. Outside groups its backslashes stay, since it may be a Windows path."""
    boost = 1.0
    if (boosted := _BOOSTED.fullmatch(text)) and not boosted[1].endswith("\\"):
        text, boost = boosted[1], float(boosted[2][1:])
    if len(text) <= EDITED_CHARACTERS_MAX and (near := _EDITS.search(text)) and near.end() == len(text):
        return Term(_ESCAPED.sub(r"\1", text[: near.start()]), field, boost=boost, edits=int(near[1] or 2))
    prefix = text.endswith("*") and "*" not in text[:-1] and 1 < len(text) <= PIECE and text[-2] != "\\"
    if grouped and len(text) <= PIECE:
        text = _ESCAPED.sub(r"\1", text)
    return Term(text[:-1] if prefix else text, field, prefix=prefix, boost=boost)


def _boosted(query: Query, boost: float) -> Query:
    check_cancelled()
    if isinstance(query, Term):
        return replace(query, boost=min(query.boost * boost, BOOST_MAX))
    must, should = (tuple(_boosted(part, boost) for part in parts) for parts in (query.must, query.should))
    return Group(must, should, query.must_not)


def _whole(query: Query) -> Query:
    """Make phrases of required or excluded words in unspaced scripts, which any one character would match otherwise."""
    check_cancelled()
    if isinstance(query, Group):
        return replace(query, should=tuple(map(_whole, query.should)))
    return replace(query, phrase=True) if not query.prefix and UNSPACED.search(query.text, 0, PIECE) else query
