"""Complete the word at the end of an unfinished statement, from the grammar and a graph's names."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Iterator, Sequence
from importlib.resources import files
from typing import Any, Final

from msgspec import Struct

from memoradb.core.errors import MemoraDBError

from .diagnosis import accepted, shifted
from .print_expressions import print_map_key
from .retag import retag
from .script import split_script
from .tables import load
from .tokens import Token, tokenize

KEYWORDS: Final = frozenset(re.findall(r"(?m)^\w+", (files("memoradb.grammar") / "keywords.txt").read_text("utf-8")))

_WORD: Final = re.compile(r"(?<![\w$.])[\w$.]*\Z")
_BEFORE_LABEL: Final = frozenset((":", "|", "&", "!"))
_NAMES: Final = (
    "CALL db.labels()",
    "CALL db.relationshipTypes()",
    "CALL db.propertyKeys()",
    "SHOW FUNCTIONS YIELD name",
    "SHOW PROCEDURES YIELD name",
)
"""The statements that list the first fields of ``Names``."""


class Names(Struct, frozen=True):
    """The names that a statement can use."""

    labels: Sequence[str] = ()
    types: Sequence[str] = ()
    keys: Sequence[str] = ()
    functions: Sequence[str] = ()
    procedures: Sequence[str] = ()
    parameters: Sequence[str] = ()


def read_names(execute: Callable[[str], Iterable[Any]], parameters: Sequence[str]) -> Names:
    """Read a graph's names, given a function that runs a statement."""
    labels, types, keys, functions, procedures = ([row[0] for row in execute(query)] for query in _NAMES)
    return Names(labels, types, keys, functions, procedures, parameters)


def complete(text: str, names: Names) -> tuple[int, list[str]]:
    """Return how many characters to replace at the end of ``text``, and the words that could stand there.

    >>> complete("MATCH (p:pe", Names(labels=["Person", "City"])), complete("MATCH (p) ret", Names())
    ((2, ['Person']), (3, ['RETURN']))
    """
    text = split_script(text)[1] + text[len(text.rstrip()) :]
    word = _WORD.findall(text)[0]
    try:
        tokens = tokenize(text[: len(text) - len(word)])
    except MemoraDBError:  # as inside a string
        return 0, []
    fitting = (one for one in _candidates(tokens, word, names) if one.replace("`", "").lower().startswith(word.lower()))
    return len(word), list(dict.fromkeys(fitting))


def _candidates(tokens: list[Token], word: str, names: Names) -> Iterator[str]:
    last, inside = tokens[-1].value.upper() if tokens else "", _open_bracket(tokens)
    if word.startswith("$"):
        yield from (f"${name}" for name in names.parameters)
    elif last == "CALL":
        yield from names.procedures
    elif "." in word:
        yield from (f"{word.rpartition('.')[0]}.{print_map_key(key)}" for key in names.keys)
        yield from names.functions
    elif last in _BEFORE_LABEL and inside != "{":
        yield from map(print_map_key, names.types if inside == "[" else names.labels)
    elif inside == "{" and last in "{,":
        yield from map(print_map_key, names.keys)
        yield from ("MATCH", "RETURN", "UNWIND", "WITH")  # the braces may hold a subquery
    else:
        previous = ["", *(token.value for token in tokens)]
        variables = [t.value for t, p in zip(tokens, previous, strict=False) if t.type == "IDENT" and p not in ":."]
        expected = _expected(tokens)
        if "IDENT" in expected:
            yield from variables
        yield from sorted(expected & KEYWORDS)
        if "FNAME" in expected:
            yield from names.functions


def _open_bracket(tokens: list[Token]) -> str:
    opened = [""]
    for token in tokens:
        if token.value in "([{":
            opened.append(token.value)
        elif token.value in ")]}" and len(opened) > 1:
            opened.pop()
    return opened[-1]


def _expected(tokens: list[Token]) -> frozenset[str]:
    """Return the terminals that may follow. If the tokens can only be read once they are complete, allow any word."""
    tables = load()
    states: list[int] | None = [tables.start]
    try:
        for token in retag(tokens):
            states = states and shifted(states, tables, token.type)
    except MemoraDBError:
        states = None
    return frozenset(accepted(states, tables)) if states else KEYWORDS | {"IDENT", "FNAME"}
