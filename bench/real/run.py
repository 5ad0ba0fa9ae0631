"""Runs statements on air routes, MovieLens and Debian's dependencies, beside Ladybug and DuckDB.

    make bench-real [ONLY=routes,cycles] [PACKAGES=FILE] [AGAINST=COMMIT]

The method is that of ``bench public``, in processor time and with cached plans. Different answers end the run. This
command only prints its table; ``make bench-manual ONLY=real`` saves it. With ``AGAINST``, ``bench against`` runs
instead, and another commit takes the place of the peers.
"""

from __future__ import annotations

import argparse
import re
from collections.abc import Callable, Generator, Mapping
from contextlib import contextmanager
from functools import cache, partial
from hashlib import sha256
from pathlib import Path
from typing import Final

import memoradb
from bench import first_run
from bench.against.runner import Run, Stores, Workload
from bench.datasets import SOURCES
from bench.manual.pages import MEAN_TITLES, Table, markdown
from bench.parts import CACHE, require_peers
from bench.public.comparing import Figures, Method, compare, load_missing, rows_with_ratios
from bench.public.files import import_files, save
from bench.public.graph import Tables

from . import graphs
from .statements import STATEMENTS, Statement

ENGINES: Final = {"memoradb": "MemoraDB", "ladybug": "Ladybug", "duckdb": "DuckDB"}
ROUNDS: Final = 3
LIMIT_SECONDS: Final = 2.0
PACKAGES_HELP: Final = "an uncompressed Packages file of Debian; by default that of this system's apt"


@cache
def _recipe(graph: str, packages: str) -> tuple[str, Callable[[], Tables]]:
    """Return a name that changes with the contents of a graph, and a function that reads them."""
    source = graphs.package_index(packages) if graph == "debian" else SOURCES[graph].commit
    read = {"routes": graphs.routes, "movies": graphs.movies, "debian": partial(graphs.debian, source)}[graph]
    recipe = Path(graphs.__file__).read_bytes() + source.encode()
    return f"{graph}-{sha256(recipe).hexdigest()[:8]}", read


def databases(graph: str, packages: str) -> Path:
    """Return the folder with every engine's database of a graph, building those that are not cached."""
    name, read = _recipe(graph, packages)
    home, read_once = CACHE / "real" / name, cache(read)
    load_missing(home, ENGINES, lambda _: read_once())
    return home


def workload(stores: Stores, packages: str) -> Workload:
    """Return MemoraDB's statements, for ``bench against``."""

    @contextmanager
    def prepared(graph: str, text: str) -> Generator[Run]:
        name, read = _recipe(graph, packages)

        def load(folder: Path) -> None:
            data = stores.scratch / f"{name}-files"
            save(read(), data)
            with memoradb.open(folder) as database:
                import_files(database, data)

        database = stores.opened(name, load)
        yield lambda: database.execute(text, timeout_ms=stores.timeout_ms).rows

    statements = {}
    for graph in STATEMENTS:
        for statement in STATEMENTS[graph]:
            statements[f"{graph}: {statement.name}"] = partial(prepared, graph, statement.cypher)
    return Workload(statements)


def measure(
    home: Path, statements: Mapping[str, Statement], rounds: int = ROUNDS, limit_seconds: float = LIMIT_SECONDS
) -> Figures:
    """Measure statements, given by their titles, on the databases in ``home``."""
    titles = {re.sub(r"\W+", "_", title): title for title in statements}  # DuckDB prepares each under this name
    texts = {engine: {query: statements[title].text(engine) for query, title in titles.items()} for engine in ENGINES}
    limits = dict.fromkeys(ENGINES, limit_seconds)
    figures = compare(home, texts, list(titles), limits, rounds, Method("process_time", times_first_runs=True))
    return {titles[query]: row for query, row in figures.items()}


def table(packages: str, only: str = "", rounds: int = ROUNDS, limit_seconds: float = LIMIT_SECONDS) -> Table:
    """Measure the statements whose titles contain a part of ``only``."""
    figures: Figures = {}
    for graph in STATEMENTS:
        titled = {f"{graph}: {statement.name}": statement for statement in STATEMENTS[graph]}
        if chosen := {title: titled[title] for title in titled if any(part in title for part in only.split(","))}:
            figures |= measure(databases(graph, packages), chosen, rounds, limit_seconds)
    if not figures:
        raise SystemExit(f"No statement's title contains {only}.")
    return table_of(figures)


def table_of(figures: Figures) -> Table:
    """Return the times with their ratios to the best peer. Exit if the engines' answers differ."""
    rows: Table = [["", *(f"{name}, ms" for name in ENGINES.values()), first_run.TITLE, "Ratio to the best peer"]]
    rows += rows_with_ratios(figures, MEAN_TITLES["real"])
    if any("differs" in row for row in rows):
        raise SystemExit(f"{markdown(rows)}\n\nThe engines' answers differ.")
    return rows


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--packages", default="", help=PACKAGES_HELP)
    parser.add_argument("--only", default="", help="parts of the titles 'graph: statement', separated by commas")
    parser.add_argument("--rounds", type=int, default=ROUNDS)
    parser.add_argument("--limit", type=float, default=LIMIT_SECONDS, help="seconds, averaged over two runs")
    options = parser.parse_args()
    require_peers(list(ENGINES))
    print(markdown(table(options.packages, options.only, options.rounds, options.limit)))
