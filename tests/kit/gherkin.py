"""Reads the subset of Gherkin that the openCypher kit uses: backgrounds, scenarios, outlines, tags and tables."""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass, field
from itertools import takewhile

Table = list[list[str]]
_QUOTES = '"""'


@dataclass
class Step:
    text: str
    """The line without its keyword (Given, When, Then, And, But)."""
    doc: str = ""
    table: Table = field(default_factory=list)

    def filled(self, example: dict[str, str]) -> Step:
        """Return this step with each ``<placeholder>`` replaced by its value in ``example``."""

        def fill(text: str) -> str:
            for key, value in example.items():
                text = text.replace(f"<{key}>", value)
            return text

        return Step(fill(self.text), fill(self.doc), [[fill(cell) for cell in row] for row in self.table])


@dataclass
class Scenario:
    id: str
    """``file|scenario name|example number``."""
    tags: list[str]
    steps: list[Step]


def parse(text: str, file: str) -> Iterator[Scenario]:
    """Yield the scenarios of a feature file. An outline yields one per example row."""
    outlines: list[tuple[Scenario, list[Table]]] = []
    background: list[Step] = []
    steps, tags, table = background, [], []
    lines = iter(text.splitlines())
    for raw in lines:
        line = raw.strip()
        if not line or line.startswith("#"):
            continue
        if line.startswith("@"):
            tags += line.split()
            continue
        if line.startswith(("Scenario:", "Scenario Outline:")):
            steps = list(background)
            outlines.append((Scenario(f"{file}|{line.partition(':')[2].strip()}", tags, steps), []))
        elif line.startswith("Examples:"):
            table = []
            outlines[-1][1].append(table)
        elif line.startswith(("Given ", "When ", "Then ", "And ", "But ")):
            table = []
            steps.append(Step(line.partition(" ")[2].strip(), table=table))
        elif line.startswith(_QUOTES):
            indent = raw.index(_QUOTES)
            body = takewhile(lambda inner: inner.strip() != _QUOTES, lines)
            steps[-1].doc = "\n".join(inner[:indent].lstrip() + inner[indent:] for inner in body)
        elif line.startswith("|"):
            table.append(_cells(line))
        elif not line.startswith(("Feature:", "Background:")):
            raise ValueError(f"{file}: cannot read {line!r}")
        tags = []
    for outline, tables in outlines:
        examples = [dict(zip(header, row, strict=True)) for header, *rows in tables for row in rows]
        for number, example in enumerate(examples if tables else [{}]):
            yield Scenario(f"{outline.id}|{number}", outline.tags, [step.filled(example) for step in outline.steps])


def _cells(line: str) -> list[str]:
    r"""Split a table row, resolving Gherkin's escapes ``\|``, ``\\`` and ``\n``."""
    cells = re.findall(r"((?:\\.|[^\\|])*)\|", line[1:])
    return [re.sub(r"\\([n|\\])", lambda escape: escape[1].replace("n", "\n"), cell).strip(" \t") for cell in cells]
