"""Stream the records of a JSON or JSON Lines file, keeping those that are whole if it is damaged.

A record is a top-level object, an element of a top-level array, or an element of an array named in ``LISTS``.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from itertools import chain
from typing import Any, Final

from memoradb.bulk.json_scanner import TWO_LINES, JsonScanner

LISTS: Final = frozenset(("conversations", "results", "memories", "entities", "relations"))
"""Members in which exports wrap their records."""


class Partial(dict[str, Any]):
    """The whole members and array elements of an object that is damaged."""


def is_json(head: str) -> bool:
    """Return whether a text starts like an export in JSON."""
    return bool(re.match(r'\s*(?:\[\s*)?\{\s*"|\s*\[\s*\]\s*\Z|"\{', head))


def records(head: str, rest: Iterator[str], damaged: Callable[[str], None]) -> Iterator[Any]:
    """Yield the records of a text. After reporting damage, go on at the next line of JSON Lines, or else stop."""
    pieces = chain([head], rest)
    parts = (iter([line]) for line in _lines(pieces)) if TWO_LINES.search(head) else [pieces]
    for number, part in enumerate(parts, 1):
        reader = _Reader(part, number)
        try:
            yield from reader.records()
        except (ValueError, RecursionError) as error:
            damaged(f"line {reader.line}: {error}")
            if reader.unfinished:
                yield Partial(reader.unfinished)


def _lines(pieces: Iterator[str]) -> Iterator[str]:
    started: list[str] = []
    for piece in pieces:
        *ends, rest = piece.split("\n")
        for end in ends:
            yield "".join((*started, end))
            started.clear()
        started.append(rest)
    yield "".join(started)


class _Reader(JsonScanner):
    """Finds the records among the outer levels of JSON."""

    def __init__(self, pieces: Iterator[str], line: int) -> None:
        super().__init__(pieces, line)
        self.unfinished: dict[str, Any] = {}
        """The top-level object being read."""

    def records(self) -> Iterator[Any]:
        """Yield records, and raise ``ValueError`` at the first damage."""
        while first := self.peek():
            if first == "[":
                yield from (self.value() for _ in self.elements("]"))
            elif first == "{":
                yield from self._object(self.unfinished)
                whole, self.unfinished = self.unfinished, {}
                if not any(whole.get(name) == [] for name in LISTS):
                    yield whole
            elif first == '"' and is_json(value := self.value()):  # some of Letta's files are encoded twice
                yield from _Reader(iter([value]), 1).records()
            else:
                raise ValueError(f"expected a JSON object or array, not {first!r}")

    def _object(self, members: dict[str, Any]) -> Iterator[Any]:
        """Read an object into ``members``, but yield the elements of ``LISTS`` instead of keeping them."""
        for _ in self.elements("}"):
            name = str(self.value())
            self.expect(":")
            if self.peek() != "[":
                members[name] = self.value()
                continue
            elements = members[name] = list[Any]()
            for _ in self.elements("]"):
                if name in LISTS:
                    yield self.value()
                elif name == "agents" and self.peek() == "{":  # one agent can be most of a file
                    elements.append({})
                    yield from self._object(elements[-1])
                else:
                    elements.append(self.value())
