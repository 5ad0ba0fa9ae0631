"""Counts the common neighbours of hubs, on a generated graph and on those of ``bench real``, beside Ladybug and DuckDB.

    make bench-sets [ONLY=tags,debian] [PACKAGES=FILE]

The method is that of ``bench real``. This command only prints its table; ``make bench-manual ONLY=sets`` saves it.
``make bench-against COMMIT=main ONLY=sets,sets-once`` compares more shapes with another commit.
"""

from __future__ import annotations

import argparse
import re
from collections import Counter
from collections.abc import Mapping
from hashlib import sha256
from pathlib import Path
from typing import Final

import pyarrow.parquet as pq

from bench.manual.pages import Table, markdown
from bench.parts import CACHE, require_peers
from bench.public.comparing import Figures, load_missing
from bench.public.files import files
from bench.real import run as real
from bench.real.statements import Statement

from . import graph
from .statements import LARGEST, MIDDLE, ONE_SMALL, STATEMENTS

TYPES: Final = {"routes": "ROUTE", "movies": "IN_GENRE", "debian": "DEPENDS_ON"}
"""The relationships that take the place of ``HAS`` in each real graph."""
GRAPHS: Final = ("tags", *TYPES)


def reworded(title: str, words: Mapping[str, object]) -> dict[str, Statement]:
    """Return the statements by their titles, with other names and with values in place of their parameters."""

    def replaced(text: str) -> str:
        return re.sub(r"\$?(\w+)", lambda word: str(words.get(word[1], word[0])), text)

    return {
        f"{title}: {each.name}": Statement(each.name, *map(replaced, (each.cypher, each.sql, each.text("ladybug"))))
        for each in STATEMENTS
    }


def _on_tags() -> Figures:
    home = CACHE / "sets" / sha256(Path(graph.__file__).read_bytes()).hexdigest()[:8]
    tables = graph.tagged()
    # In this order, DuckDB skips the row groups of all other tags.
    tables.edges[:] = [(*names, rows.sort_by("dst")) for *names, rows in tables.edges]
    load_missing(home, real.ENGINES, lambda _: tables)
    statements = reworded("large tags", LARGEST) | reworded("medium tags", MIDDLE) | reworded("a small tag", ONE_SMALL)
    return real.measure(home, statements)


def _on_real(name: str, packages: str) -> Figures:
    """Measure the questions about the three nodes with the most incoming relationships."""
    home = real.databases(name, packages)
    file, kind, (source, target) = next(each for each in files(home / "memoradb" / "data") if each[1] == TYPES[name])
    a, b, c = (hub for hub, _ in Counter(pq.read_table(file)["dst"].to_pylist()).most_common(3))
    return real.measure(home, reworded(name, {"Doc": source, "HAS": kind, "Tag": target, "a": a, "b": b, "c": c}))


def table(packages: str, only: str = "") -> Table:
    """Measure the statements, and return their times with the ratios to the best peer."""
    figures: Figures = {}
    for name in only.split(",") if only else GRAPHS:
        if name not in GRAPHS:
            raise SystemExit(f"The graphs are {', '.join(GRAPHS)}.")
        figures |= _on_real(name, packages) if name in TYPES else _on_tags()
    return real.table_of(figures)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--packages", default="", help=real.PACKAGES_HELP)
    parser.add_argument("--only", default="", help=f"some of {','.join(GRAPHS)}")
    options = parser.parse_args()
    require_peers(list(real.ENGINES))
    print(markdown(table(options.packages, options.only)))
