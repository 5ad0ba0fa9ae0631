"""Hints that name an argument of an import. A hint is data, which the interface that runs the import writes out.

A message gets its final text when it is made, so nothing ever rewrites the values that it quotes.
"""

from __future__ import annotations

import json
import re
import shlex
from collections.abc import Generator, Iterable
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass
from difflib import get_close_matches
from enum import StrEnum
from typing import Final

_OPTION_NAMES: Final = {"source": "from", "target": "to", "foreign_keys": "foreign-key", "vectors": "vector"}
"""The options that are not spelled like their arguments."""


class Interface(StrEnum):
    """How the user has started an import."""

    COMMAND = "command"
    PYTHON = "python"


_interface: ContextVar[Interface | None] = ContextVar("interface", default=None)


@contextmanager
def hints_for(interface: Interface) -> Generator[None]:
    """Write hints for an interface, unless an outer block has chosen one: a command calls the Python methods."""
    token = _interface.set(_interface.get() or interface)
    try:
        yield
    finally:
        _interface.reset(token)


def current_interface() -> Interface:
    """Return the interface for which hints are written."""
    return _interface.get() or Interface.COMMAND


class Word(str):
    """A keyword or a placeholder such as ``NAME``, which a shell needs no quotes for."""

    __slots__ = ()


@dataclass(frozen=True, slots=True)
class Use:
    """An argument of ``Database.import_csv`` and the like, perhaps with a value. A pair is one item of a mapping.

    >>> hints = Use("source", "Bo's id"), Use("trim", False), Use("nodes", ("Person", "a=b.csv")), Use("null")
    >>> print(*hints)
    --from "Bo's id" --no-trim --nodes "Person=a=b.csv" --null
    >>> with hints_for(Interface.PYTHON):
    ...     print(*hints)
    source="Bo's id" trim=False nodes={"Person": "a=b.csv"} `null`
    """

    name: str
    value: bool | int | str | tuple[str, str] | None = None

    def __str__(self) -> str:
        return self._as_argument() if current_interface() is Interface.PYTHON else self._as_option()

    def _as_option(self) -> str:
        name = _OPTION_NAMES.get(self.name, self.name.replace("_", "-"))
        match self.value:
            case None | True:
                return f"--{name}"
            case False:
                return f"--no-{name}"
            case int() | Word():
                return f"--{name} {self.value}"
            case (key, Word() as item):
                return f"--{name} {key}={item}"
            case (key, item):
                return f"--{name} {quoted(f'{key}={item}')}"
            case _:
                return f"--{name} {quoted(self.value)}"

    def _as_argument(self) -> str:
        match self.value:
            case None:
                return f"`{self.name}`"
            case int():
                return f"{self.name}={self.value}"
            case (key, item):
                return f"{self.name}={json.dumps({key: item}, ensure_ascii=False)}"
            case _:
                return f"{self.name}={json.dumps(self.value, ensure_ascii=False)}"


def quoted(text: str) -> str:
    """Quote a word for a shell. Double quotes come first, since Windows knows no others."""
    return shlex.quote(text) if re.search(r'["$`!]|\\(?:\\|$)', text) else f'"{text}"'


def shell_word(text: str) -> str:
    """Quote a word for a shell if it needs that."""
    return text if re.fullmatch(r"[\w./:-]+", text) else quoted(text)


def counted(count: int, noun: str) -> str:
    """Put a number of things into words."""
    return f"{count:,} {noun}{'' if count == 1 else 's'}"


def counted_rows(count: int) -> str:
    """Put a number of rows into words."""
    return counted(count, "row")


def no_effect(given: Use | str, reason: str) -> str:
    """Return the note for an option that the import cannot obey."""
    return f"{given} has no effect: {reason}"


def did_you_mean(word: object, known: Iterable[str], noun: str) -> str:
    """Return a hint with the known name that is most like a word, or else with all of them."""
    known = list(dict.fromkeys(known))
    by_lower_case = {name.lower(): name for name in known}
    for alike in get_close_matches(str(word).lower(), by_lower_case, n=1):
        return f"Did you mean `{by_lower_case[alike]}`?"
    return f"The {noun} are {', '.join(f'`{name}`' for name in known)[:500]}." if known else f"There are no {noun}."
