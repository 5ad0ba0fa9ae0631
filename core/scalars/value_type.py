"""The types that ``IS ::`` tests: those of properties, and elements, maps, nested lists, unions and ``NOT NULL``."""

# Narrowing a Value to list leaves its element type unknown, which strict mode would report at every use.
# pyright: reportUnknownArgumentType=false

from __future__ import annotations

import re
from collections.abc import Callable
from functools import lru_cache
from typing import Final, TypeAlias

from ..semantics import type_name
from ..values import Value
from .property_type import NAMES

Test: TypeAlias = Callable[[Value], bool]

_NAMES: Final = (
    NAMES
    | {f"{any}{name}": name for any in ("", "ANY ") for name in ("NODE", "RELATIONSHIP", "MAP", "PATH")}
    | {f"{any}VERTEX": "NODE" for any in ("", "ANY ")}
    | {f"{any}EDGE": "RELATIONSHIP" for any in ("", "ANY ")}
)
_LISTS: Final = ("LIST", "ARRAY")
WORDS: Final = frozenset(" ".join((*_NAMES, *_LISTS, "PROPERTY VALUE NOTHING NULL")).split())
"""The words that types consist of, besides ``NOT NULL``."""


@lru_cache(256)
def predicate_for(text: str) -> Test:
    """Return the test for a type. Null has every type but NOTHING and those with ``NOT NULL``.

    >>> [predicate_for("LIST<INT NOT NULL | STRING!>")(value) for value in ([1, "a"], [None], None, 1)]
    [True, False, True, False]

    Raises:
        ValueError: the text is no type.
    """
    parts = re.findall(r"\w+|\S", text.replace("NOT NULL", "!"))[::-1]
    test = _union(parts)
    if parts:
        raise ValueError(f"`{parts[-1]}` does not belong there")
    return test


def _union(parts: list[str]) -> Test:
    tests = [_one(parts)]
    while _takes(parts, "|"):
        tests.append(_one(parts))
    return tests[0] if len(tests) == 1 else lambda value: any(test(value) for test in tests)


def _one(parts: list[str]) -> Test:
    words: list[str] = []
    while parts and parts[-1].isidentifier() and not (words and parts[-1] in _LISTS):
        words.append(parts.pop())
    name = " ".join(words)
    if name in (*_LISTS, "ANY", "ANY VALUE") and _takes(parts, "<"):
        inner = _union(parts)
        if not _takes(parts, ">"):
            raise ValueError("a `>` is missing")
        test = _list_of(inner) if name in _LISTS else inner
    else:
        test = _named(name)
    while parts and parts[-1] in ("!", *_LISTS):
        test = _not_null(test) if parts.pop() == "!" else _list_of(test)
    return test


def _takes(parts: list[str], part: str) -> bool:
    return parts[-1:] == [part] and bool(parts.pop())


def _named(name: str) -> Test:
    if name in ("ANY", "ANY VALUE", "NOTHING", "NULL"):
        return lambda value: name.startswith("ANY") or (name == "NULL" and value is None)
    if name in ("PROPERTY VALUE", "ANY PROPERTY VALUE"):
        return _is_property
    if name in _LISTS:
        return _list_of(_named("ANY"))
    if (wanted := _NAMES.get(name)) is None:
        raise ValueError(f"`{name}` is unknown")
    return lambda value: value is None or type_name(value) == wanted


def _list_of(item: Test) -> Test:
    return lambda value: value is None or (type(value) is list and all(map(item, value)))


def _not_null(test: Test) -> Test:
    return lambda value: value is not None and test(value)


def _is_property(value: Value) -> bool:
    kinds = set(map(type_name, value if type(value) is list else [value]))
    return value is None or kinds <= {"INTEGER", "FLOAT"} or (len(kinds) == 1 and kinds <= NAMES.keys())
