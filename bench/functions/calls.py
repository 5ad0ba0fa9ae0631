"""Finds valid calls of a function from its signature, on a graph with a property of each type."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import product

import memoradb
from bench.forms.run import built
from memoradb.core.errors import MemQLError
from memoradb.memql.functions.registry import FunctionDefinition, all_functions
from memoradb.memql.types import Type

_CREATE = """
UNWIND range(1, $rows) AS i
WITH i, datetime({epochSeconds: 1700000000 + i * 997}) AS at
CREATE (:Row {integer: i % 3 + 1, float: 1.0 / (i + 1), boolean: i % 2 = 0, text: 'Text ' + i, list: [i, 2, 3, 4],
    at: at, zoned: datetime({datetime: at, timezone: 'Europe/Berlin'}), date: date(at), iso: toString(at),
    local: toString(localdatetime(at)), span: duration({hours: i}), point: point({x: i, y: 1}),
    vector: vector([i, 2, 3, 4], 4, FLOAT32)})-[:TO]->()
"""

_ARGUMENTS = {
    Type.INTEGER: ("n.integer",),
    Type.FLOAT: ("n.float",),
    Type.STRING: ("n.text", "n.iso", "n.local", "'month'", "'hour'", "toString(n.span)"),
    Type.BOOLEAN: ("n.boolean",),
    Type.LIST: ("n.list", "[n.text]"),
    Type.MAP: ("{epochMillis: n.integer}", "{year: n.integer}", "{days: n.integer}", "{x: n.float, y: 1}"),
    Type.DATETIME: ("n.at",),
    Type.DURATION: ("n.span",),
    Type.NODE: ("n",),
    Type.RELATIONSHIP: ("r",),
    Type.PATH: ("p",),
    Type.POINT: ("n.point",),
    Type.VECTOR: ("n.vector",),
}
"""The expressions to try for a parameter of each type."""

_WRITTEN = {
    "unary -": ("-n.integer",),
    "unary +": ("+n.integer",),
    "index": ("n.list[n.integer]", "nodes(p)[n.integer]"),
    "slice": ("n.list[1..n.integer]", "nodes(p)[1..n.integer]"),
    "slice from": ("n.list[n.integer..]",),
    "slice to": ("n.list[..n.integer]",),
    "is typed": ("n.integer IS :: INTEGER",),
    "is normalized": ("n.text IS NORMALIZED",),
    "as list": ("any(x IN n.list WHERE x = 0)",),
    "has labels": ("n:$(n.text)",),
    "label names": ("n:$([n.text, 'Row'])",),
    "tostring of item": ("[x IN n.list | toString(x)]",),
    "+": ("n.integer + 1", "n.text + 'a'", "n.list + 1", "n.at + n.span", "n.zoned + duration('P1M')"),
    "=~": ("n.text =~ 'T.*1'",),
    "STARTS WITH": ("n.text STARTS WITH 'T'",),
    "ENDS WITH": ("n.text ENDS WITH '1'",),
    "CONTAINS": ("n.text CONTAINS '1'",),
    "IN": ("n.integer IN n.list", "n.integer IN [1, 2]"),
    "XOR": ("n.boolean XOR true",),
    "string.regexReplace": ("string.regexReplace(n.text, '[0-4]', 'x')",),
    "vector_distance": ("vector_distance(n.vector, n.vector, COSINE)",),
    "vector_norm": ("vector_norm(n.vector, EUCLIDEAN)",),
}
"""The calls of the functions that have a syntax of their own, or whose signature does not tell their usual use."""


def functions() -> list[FunctionDefinition]:
    """Return the registry's functions, without the check of a new relationship's type, which no read can call."""
    return [function for function in all_functions() if function.name != "single type"]


def graph(rows: int) -> memoradb.Database:
    return built([_CREATE], {"rows": rows})


def statement(call: str) -> str:
    return f"MATCH p = (n:Row)-[r]->() WITH {call} AS v RETURN count(v)"


def valid_calls(function: FunctionDefinition, database: memoradb.Database) -> Iterator[str]:
    """Yield the first call that runs for each type of the first parameter; just one if that takes any type."""
    if function.name in _WRITTEN:
        yield from (call for call in _WRITTEN[function.name] if _runs(call, database))
        return
    has_call = False
    for candidates in _candidates(function):
        if call := next((call for call in candidates if _runs(call, database)), None):
            has_call = True
            yield call
            if function.parameters[0] == Type.ANY:
                return
    if not has_call and _runs(f"{function.name}()", database):
        yield f"{function.name}()"


def _candidates(function: FunctionDefinition) -> Iterator[list[str]]:
    if not function.parameters:
        return
    # Without its optional value, a truncation is that of the current time.
    count = 2 if function.name.endswith(".truncate") else max(1, function.required)
    first, *others = (function.parameters + function.parameters[-1:] * count)[:count]
    rest = [[text for of, texts in _ARGUMENTS.items() if of & parameter for text in texts] for parameter in others]
    for of, texts in _ARGUMENTS.items():
        if of & first:
            yield [_call(function.name, arguments) for arguments in product(texts, *rest)]


def _call(name: str, arguments: tuple[str, ...]) -> str:
    return f"{name}({', '.join(arguments)})" if name[0].isalpha() else f" {name} ".join(arguments)


def _runs(call: str, database: memoradb.Database) -> bool:
    try:
        database.execute(statement(call))
    except MemQLError:
        return False
    return True
