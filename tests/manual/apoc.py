"""Runs the examples of APOC's manual for the names that are built, and compares their results with its tables.

``python -m tests.manual.apoc`` prints the totals, and each example that differs for no known reason.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

import memoradb
from memoradb.core.errors import MemoraDBError
from tests.external import APOC_MANUAL
from tests.manual.examples import REMOTE, SAME, VARYING, Example, _execute, _judged, known_differences

PARTIALS = APOC_MANUAL.path / "docs/asciidoc/modules/ROOT/partials"
DIFFERENCES = "apoc-differences.txt"

_BLOCK = re.compile(
    r"^\[source, ?cypher[^\n]*\n(?:\.[^\n]*\n)?-{4,} *\n(.*?)\n-{4,} *$|^\|={3,} *\n(.*?)\n\|={3,}", re.M | re.S
)
_VOLATILE = re.compile(r"(?i)random|shuffle|uuid(s|Base64)?\(|currentTimestamp|systemTimezone|apoc\.version")


def _text(path: Path) -> str:
    text = path.read_text("utf-8") if path.is_file() else ""
    return re.sub(r"include::partial\$(\S+?)\[.*", lambda found: _text(PARTIALS / found[1]), text)


def _table(table: str) -> str:
    """Bring a table into the form of the Cypher manual's."""
    table = re.sub(r"(?m)^(\[source.*|-{4,} *)$", "", re.sub(r"(?m)(^| )a\|", "|", table))
    return re.sub(r"\b(TRUE|FALSE)\b", lambda found: found[0].lower(), table)


def run_page(page: Path) -> Iterator[Example]:
    """Run the statements of a page in order. An example is named by its page and the number of its table."""
    with memoradb.open() as db:
        statement, outcome, number, parameters = "", None, 0, {}
        for block in _BLOCK.finditer(_text(page)):
            if block[1] and block[1].startswith(":param"):
                for key, value in re.findall(r":params? (\w+) *=> *(.*?);?$", block[1], re.M):
                    parameters[key] = db.execute(f"RETURN {value}").rows[0][0]
            elif block[1]:
                statement = block[1]
                outcome = None if "apoc.load" in statement else _execute(db, statement, parameters)
            elif statement:
                number += 1
                name = f"{page.stem}:{number}"
                if outcome is None:
                    yield Example(name, REMOTE)
                elif _VOLATILE.search(statement):
                    yield Example(name, VARYING)
                elif isinstance(outcome, MemoraDBError) and "Failed to invoke" in block[2]:
                    yield Example(name, SAME)
                else:  # the manual's ORDER BY leaves ties, so rows may come in any order
                    yield _judged(name, "", statement.replace("ORDER BY", "order by"), outcome, _table(block[2]))
                statement = ""


def examples() -> list[Example]:
    """Run the pages of all names that are built."""
    with memoradb.open() as db:
        names = sorted({name for (name,) in db.execute("CALL apoc.help('') YIELD name").rows})
    return [example for name in names for example in run_page(PARTIALS / "usage" / f"{name}.adoc")]


def main() -> None:
    """Print the totals by verdict and reason."""
    known, totals = known_differences(DIFFERENCES), Counter[str]()
    for example in examples():
        totals[verdict := known.get(example.name, example.verdict)] += 1
        if verdict not in (SAME, VARYING, REMOTE, *known.values()):
            print(f"{example.name}: {verdict}\n{example.detail}\n")
    for verdict, count in totals.most_common():
        print(f"{count:4} {verdict}")


if __name__ == "__main__":
    main()
