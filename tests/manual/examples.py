"""Runs the examples of Neo4j's Cypher manual, and compares their results with the tables that it prints.

The statements of a page run in order on one database. ``python -m tests.manual.examples`` prints the totals, and each
example that differs for no known reason; with ``-v``, all that do not give the printed result.
"""

from __future__ import annotations

import json
import re
import sys
import tempfile
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import memoradb
from memoradb.core.errors import MemoraDBError
from memoradb.core.scalars.spatial import point_from_map
from memoradb.core.values import Node, Relationship
from memoradb.core.values import Path as GraphPath
from tests.external import CYPHER_MANUAL
from tests.kit.values import Reader

PAGES = CYPHER_MANUAL.path / "modules/ROOT/pages"
SAME, REFUSED, DIFFERENT = "gives the printed result", "refused", "DIFFERENT"
VARYING = "not reproducible: depends on the clock, chance or ids, or is so marked"
REMOTE = "loads a URL"

_BLOCK = re.compile(r"^\[([^\n]*)\] *\n(?:\.[^\n]*\n)?(-{4,}|\|={3,}) *\n(.*?)\n\2 *$", re.MULTILINE | re.DOTALL)
_VOLATILE = re.compile(
    r"\b(rand|randomUUID|timestamp|elementId|realtime|statement|transaction)\(|(date|time)\((\)|\{timezone)"
)
_TIME = re.compile(r"^(\d\d:\d\d)(:\d\d)?(\.\d+)?(\+00:00)?")
_FOOTER = re.compile(r"^(?:\d+\+\w*|d)\||^\| *Rows: ", re.MULTILINE)


def known_differences(file: str = "differences.txt") -> dict[str, str]:
    """Return the reason for each example, named ``page:line``, that is known not to give the printed result."""
    found, reason = {}, ""
    for line in (Path(__file__).parent / file).read_text("utf-8").splitlines():
        if line.startswith("#"):
            reason = line.lstrip("# ")
        elif line:
            page, *numbers = line.split()
            found |= {f"{page}:{number}": reason for number in numbers}
    return found


@dataclass
class Example:
    """The verdict on a statement whose result the manual prints."""

    name: str
    verdict: str
    detail: str = ""


def pages() -> list[str]:
    """Return the pages that print results."""
    found = (path for path in PAGES.rglob("*.adoc") if "queryresult" in path.read_text("utf-8"))
    return sorted(path.relative_to(PAGES).with_suffix("").as_posix() for path in found)


def run_page(page: str) -> Iterator[Example]:
    """Run the statements of a page. Only files that the page itself lists can be loaded."""
    text = (PAGES / f"{page}.adoc").read_text("utf-8")
    with tempfile.TemporaryDirectory() as folder, memoradb.open(None, import_directory=folder) as db:
        parameters: dict[str, Any] = {}
        last: tuple[str, str, str, Any] | None = None
        for block in _BLOCK.finditer(text):
            attributes, body = block[1], block[3]
            if file := re.search(r'filename="?([\w-]+\.csv)', attributes):
                Path(folder, file[1]).write_text(body + "\n", "utf-8")
            elif re.match(r"source, ?parameters", attributes):
                parameters = json.loads(body)
            elif re.match(r"source, ?cypher", attributes):
                line = text.count("\n", 0, block.start()) + 1
                outcome = (
                    None if "test-skip" in attributes or "FROM 'https:" in body else _execute(db, body, parameters)
                )
                last = f"{page}:{line}", attributes, body, outcome
            elif "queryresult" in attributes and block[2].startswith("|") and last is not None:
                yield _judged(*last, body)
                last = None


def _execute(db: Any, script: str, parameters: dict[str, Any]) -> Any:
    """Return the result of the script's last statement, or the first error."""
    result = None
    try:
        for statement in filter(str.strip, re.split(r"; *$", script, flags=re.MULTILINE)):
            result = db.execute(statement, parameters)
    except MemoraDBError as error:
        return error
    return result


def _judged(name: str, attributes: str, statement: str, outcome: Any, table: str) -> Example:
    if "FROM 'https:" in statement:
        return Example(name, REMOTE)
    if isinstance(outcome, MemoraDBError):
        verdict = REFUSED if outcome.phase == "compile time" else DIFFERENT
        return Example(name, verdict, f"{statement}\n{outcome.message}")
    if outcome is None or _VOLATILE.search(statement):
        return Example(name, VARYING)
    cells = [_unmarked(cell) for cell in re.split(r"(?<!\\)\|", _FOOTER.split(table)[0])[1:]]
    width = len(outcome.columns)
    printed = [tuple(map(_read, cells[i : i + width])) for i in range(width, len(cells), width)] if width else []
    is_ordered = re.search(r"ORDER BY(?!.*\b(RETURN|\}))", statement, re.DOTALL)
    for has_labels in (False, True):  # some tables show only the properties of a node
        found = [_form(list(row), has_labels) for row in outcome.rows]
        if printed == found if is_ordered else Counter(printed) == Counter(found):
            return Example(name, SAME)
    verdict = VARYING if "test-result-skip" in attributes else DIFFERENT
    return Example(name, verdict, f"{statement}\nprinted {printed[:8]}\nfound   {found[:8]}")


def _unmarked(cell: str) -> str:
    """Remove AsciiDoc's markup from a cell."""
    cell = cell.strip().replace("\\|", "|").replace("\\{", "{").replace("<null>", "null")
    return re.sub(r"(?s)^(\++|`)(.*)\1$", r"\2", cell)


class _Cell(Reader):
    """Reads the manual's notation: that of the kit, with double quotes, and with bare temporal values and points."""

    def value(self) -> Any:
        self.skip_space()
        if found := re.compile(r'"((?:[^"\\]|\\.)*)"', re.DOTALL).match(self.text, self.at):
            self.at = found.end()
            return found[1].replace('\\"', '"')
        if found := re.compile(r"(?:P[-\dT]|[+-]?\d+-\d|\d\d:)[\w:.+-]*(?:\[[\w/ ]+\])?").match(self.text, self.at):
            self.at = found.end()
            return found[0]
        if self.accept("NULL"):
            return None
        if self.accept("point("):
            parts = self.map()
            self.expect(")")
            return point_from_map(parts)
        if not self.peek("("):
            return super().value()
        nodes, relationships = [self.node()], []
        while self.accept("<-") or self.accept("-"):
            relationships.append(self.relationship())
            self.expect("->" if self.peek("->") else "-")
            nodes.append(self.node())
        return GraphPath(tuple(nodes), tuple(relationships)) if relationships else nodes[0]

    def name(self) -> str:
        return self.value() if self.peek('"') or self.peek("'") else super().name()


def _read(cell: str) -> Any:
    try:
        return _form(_Cell(cell).whole())
    except ValueError:
        return _form(cell)


def _form(value: Any, has_labels: bool = True) -> Any:
    """Return a hashable form of a value. Times are text without final zeros, and floats have 12 digits."""
    match value:
        case None | bool() | int():
            return repr(value)
        case float():
            return repr(float(f"{value:.12g}"))
        case list():
            return tuple(_form(item, has_labels) for item in value)
        case dict():
            return tuple(sorted((key, _form(item, has_labels)) for key, item in value.items()))
        case Node():
            return ("node", *sorted(value.labels), _form(value.properties)) if has_labels else _form(value.properties)
        case Relationship():
            return (value.type, _form(value.properties))
        case GraphPath():
            return _form([*value.nodes, *value.relationships])
        case _:
            return "'" + _TIME.sub(_short_time, str(value))


def _short_time(found: re.Match[str]) -> str:
    seconds = f"{found[2] or ':00'}{(found[3] or '').rstrip('0').rstrip('.')}"
    return found[1] + seconds + ("Z" if found[4] else "")


def main() -> None:
    """Print the totals by verdict and reason."""
    known, totals = known_differences(), Counter[str]()
    for page in pages():
        for example in run_page(page):
            verdict = known.get(example.name, example.verdict)
            totals[verdict] += 1
            if verdict == DIFFERENT or ("-v" in sys.argv and example.detail):
                print(f"{example.name}: {verdict}\n{example.detail}\n")
    for verdict, count in totals.most_common():
        print(f"{count:4} {verdict}")
    print(f"{totals.total():4} in all")


if __name__ == "__main__":
    main()
