"""Parse trace files in CockroachDB's datadriven format: commands with input and expected output."""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

_ARGUMENT = re.compile(r"([^\s=]+)(?:=(\([^)]*\)|\S+))?")


@dataclass(frozen=True)
class Directive:
    """A command with its ordered (name, values) arguments, input lines and expected output."""

    line: int
    command: str
    arguments: tuple[tuple[str, tuple[str, ...]], ...]
    input: str
    expected: str

    @property
    def numbers(self) -> list[int]:
        """The arguments without values, which name nodes."""
        return [int(name) for name, values in self.arguments if not values]

    def values(self, name: str) -> tuple[str, ...]:
        """All values of a named argument."""
        return tuple(value for other, values in self.arguments if other == name for value in values)


def directives(path: Path) -> Iterator[Directive]:
    """The commands of a file in order."""
    lines = path.read_text("utf-8").splitlines()
    at = 0
    while at < len(lines):
        if not lines[at].strip() or lines[at].startswith("#"):
            at += 1
            continue
        began = at + 1
        text = lines[at]
        while text.endswith("\\"):
            at += 1
            text = text[:-1] + lines[at]
        at += 1
        given: list[str] = []
        while lines[at] != "----":
            given.append(lines[at])
            at += 1
        at += 1
        expected: list[str] = []
        if at < len(lines) and lines[at] == "----":  # the expected output contains blank lines
            at += 1
            while lines[at : at + 2] != ["----", "----"]:
                expected.append(lines[at])
                at += 1
            at += 2
        else:
            while at < len(lines) and lines[at]:
                expected.append(lines[at])
                at += 1
        command, _, rest = text.partition(" ")
        arguments = tuple((name, _values(value)) for name, value in _ARGUMENT.findall(rest))
        yield Directive(began, command, arguments, "\n".join(given), "\n".join(expected))


def _values(text: str) -> tuple[str, ...]:
    if text.startswith("("):
        return tuple(part.strip() for part in text[1:-1].split(",") if part.strip())
    return (text,) if text else ()
