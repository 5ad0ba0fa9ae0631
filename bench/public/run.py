"""Runs the queries of two public benchmarks on MemoraDB, Ladybug, DuckDB and lance-graph, and compares the answers.

    make bench-public LDBC=clone LSQB=clone [ONLY=ldbc7,lsqb] [SCALE=10]

``queries.py`` names the repositories. Every round reopens the databases. *Cold* is a query's first run after that,
with planning and any loading it causes; *warm* is the median of the runs that follow.
Only a run with all engines is saved.
Imports are done beforehand, and every engine has one core.

The data comes from our own generator, at about a tenth of LDBC's scale factor 1 unless it is scaled, so these are not
official results. MemoraDB was tuned on these queries at the small size.
lance-graph 0.5 needs glibc 2.39; 0.4 rejects most queries.
"""

from __future__ import annotations

import argparse
import sys
from functools import cache
from hashlib import sha256
from pathlib import Path
from statistics import geometric_mean

from bench import saved
from bench.parts import CACHE, require_peers
from bench.report import ROUNDS

from . import queries as public_queries
from .comparing import STATES, Figures, Method, compare, load_missing, ratio
from .graph import Graph

ENGINES = {"memoradb": "MemoraDB", "ladybug": "Ladybug", "duckdb": "DuckDB", "lance_graph": "lance-graph"}


def databases(suite: str, texts: public_queries.Texts, names: list[str], scale: int) -> Path:
    """Return the folder with every engine's database, building those that are not cached."""
    recipe = Path(__file__).with_name("graph.py").read_bytes() + repr(texts["memoradb"]).encode()
    home = CACHE / "public" / f"{suite}-{scale}-{sha256(recipe).hexdigest()[:8]}"
    patterns = map(public_queries.parse, texts["memoradb"].values()) if suite == "ldbc" else ()
    graph = cache(lambda: Graph(patterns, scale))
    load_missing(home, names, lambda name: graph().ldbc() if suite == "ldbc" else graph().lsqb(name))
    return home


def measure(suite: str, options: argparse.Namespace) -> Figures:
    texts = getattr(public_queries, suite)(getattr(options, suite))
    queries = [q for q in texts["memoradb"] if not options.only or {q, suite} & set(options.only.split(","))]
    if not queries:
        return {}
    names = options.engines.split(",")
    home = databases(suite, texts, names, options.scale)
    limits = {name: None if name == "memoradb" else options.limit * options.scale for name in names}
    figures = compare(home, texts, queries, limits, options.rounds, Method(options.clock))
    for query, row in figures.items():
        timed = [name for name in row if isinstance(row[name], dict)]
        if "memoradb" not in timed or len(timed) < min(2, len(names)):
            sys.exit(f"{query}: the answer is unconfirmed: {row}")
    return figures


def table(figures: Figures) -> str:
    lines = ["| warm / cold | " + " | ".join(ENGINES.values()) + " | ratio to the best peer |", "|---" * 6 + "|"]
    for query, row in figures.items():
        cells = [row.get(name, "") for name in ENGINES]
        shown = [cell if isinstance(cell, str) else "{warm:g} / {cold:g}".format(**cell) for cell in cells]
        lines.append(f"| {query} | {' | '.join(shown)} | {ratio(row, 'warm'):.2f} / {ratio(row, 'cold'):.2f} |")
    lines.append("")
    for state in STATES:
        ratios = [ratio(row, state) for row in figures.values()]
        lines.append(
            f"- {state.title()}, MemoraDB is the fastest in {sum(r < 1 for r in ratios)} of {len(ratios)} queries. "
            f"Its worst ratio is {max(ratios):.2f} and the geometric mean {geometric_mean(ratios):.2f}."
        )
    return "\n".join(lines)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--ldbc", help="a clone of prrao87/graph-benchmark-ldbc")
    parser.add_argument("--lsqb", help="a clone of ldbc/lsqb")
    parser.add_argument("--only", default="", help="suites or queries, separated by commas")
    parser.add_argument("--engines", default=",".join(ENGINES), help="memoradb and any of its peers")
    parser.add_argument("--rounds", type=int, default=ROUNDS)
    parser.add_argument("--scale", type=int, default=1, help="multiplies the persons, messages and --limit")
    parser.add_argument("--limit", type=float, default=0.5, help="seconds for a peer's query, averaged over two runs")
    parser.add_argument("--clock", default="perf_counter", choices=("perf_counter", "process_time"))
    options = parser.parse_args()
    suites = [suite for suite in ("ldbc", "lsqb") if getattr(options, suite)]
    if not suites:
        parser.error("name a clone with --ldbc or --lsqb")
    require_peers(list(ENGINES), "lance_graph")
    from .adapters import adapter_of

    figures = {query: row for suite in suites for query, row in measure(suite, options).items()}
    if not figures:
        parser.error("--only matches no query")
    print(table(figures))
    if options.engines == parser.get_default("engines"):
        versions = {name: adapter_of(name).version for name in ENGINES}
        method = {"clock": options.clock, "rounds": options.rounds, "versions": versions}
        rows = [{"name": query, **cells, **method} for query, cells in figures.items()]
        name = "public.json" if options.scale == 1 else f"public-{options.scale}.json"
        saved.save(saved.RESULTS / name, rows, partial=len(suites) < 2 or bool(options.only))
