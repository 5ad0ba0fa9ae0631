"""Runs the reads of LDBC's Interactive and Business Intelligence (BI) workloads, beside DuckDB and Ladybug.

    make bench-ldbc [ONLY=bi,complex5,short2] [SCALE=0.1]
    python -m bench ldbc --profile --only bi6

The method is that of ``bench public``, in processor time and with cached plans. ``queries.py`` says what each engine
runs. The data comes from our own generator, so these are not official results. An empty answer ends the run, and so
does one that differs from DuckDB's. This command only prints its table; ``make bench-manual ONLY=ldbc`` saves it.
"""

from __future__ import annotations

import argparse
import cProfile
import pstats
from collections.abc import Iterator, Sequence
from functools import partial
from hashlib import sha256
from itertools import chain
from pathlib import Path
from statistics import median
from typing import Final

from bench import first_run
from bench.manual.pages import MEAN_TITLES, Table, markdown
from bench.parts import CACHE, require_peers
from bench.public.comparing import Figures, Method, compare, load_missing, rows_with_ratios
from bench.report import ROUNDS, rounded

from . import queries
from .answers import canonical
from .layouts import tables_for
from .network import generate
from .parameters import choose

ENGINES: Final = {"memoradb": "MemoraDB", "duckdb": "DuckDB", "ladybug": "Ladybug"}
LIMIT_SECONDS: Final = {"memoradb": 10.0, "duckdb": 10.0, "ladybug": 1.0}
"""Up to scale 1, averaged over two runs. DuckDB gets longer than Ladybug because its answers are the reference."""
SCALE_MIN: Final = 0.02
"""A smaller network has too few persons to choose the parameters from."""


class Benchmark:
    """The network of one scale, with its parameters and cached databases."""

    def __init__(self, scale: float) -> None:
        self.scale = scale
        self.network = generate(scale)
        self.parameters = choose(self.network)
        self.cypher_values = {query: queries.cypher_values(query, values) for query, values in self.parameters.items()}

    def databases(self, suite: str, engines: Sequence[str]) -> Path:
        """Return the folder with the engines' databases, building those that are not cached."""
        from .adapters import adapter_of  # which needs the peers

        recipe = b"".join(Path(__file__).with_name(name).read_bytes() for name in ("network.py", "layouts.py"))
        home = CACHE / "ldbc" / f"{self.scale:g}-{sha256(recipe).hexdigest()[:8]}" / suite
        load_missing(home, engines, partial(tables_for, self.network, suite), adapter_of)
        return home

    def texts(self, engine: str, names: Sequence[str]) -> dict[str, str]:
        return {query: queries.text_for(engine, query, self.parameters[query]) for query in names}

    def measure(self, suite: str, names: list[str], engines: Sequence[str], rounds: int) -> Figures:
        from .adapters import adapter_of

        texts = {engine: self.texts(engine, names) for engine in engines}
        limits = {engine: LIMIT_SECONDS[engine] * max(1, self.scale) for engine in engines}
        parameters = {"memoradb": self.cypher_values}
        method = Method("process_time", adapter_of, parameters, canonical, warm_only=True, times_first_runs=True)
        return compare(self.databases(suite, engines), texts, names, limits, rounds, method)

    def precomputations(self, suite: str, names: list[str], rounds: int) -> dict[str, float]:
        """Return the milliseconds that DuckDB spends beforehand, for the queries that read precomputed data."""
        from .adapters import DuckDB

        scripts = {query: some for query in names if (some := queries.precomputations(query))}
        engine = DuckDB(self.databases(suite, ["duckdb"]) / "duckdb")
        engine.open()
        times = {
            script: median(engine.precomputation_ms(script) for _ in range(rounds))
            for script in set(chain.from_iterable(scripts.values()))
        }
        engine.close()
        return {query: sum(times[script] for script in some) for query, some in scripts.items()}

    def profile(self, suite: str, names: list[str]) -> None:
        """Print the plan and the costliest functions of each query, run in this process."""
        from .adapters import MemoraDB

        engine = MemoraDB(self.databases(suite, ["memoradb"]) / "memoradb")
        engine.texts = self.texts("memoradb", names)
        engine.open()
        for query, text in engine.texts.items():
            values = self.cypher_values[query]
            for _ in range(3):  # feedback from the first runs may change the plan
                engine.run(query, values)
            print(f"\n{query}: {values}\n\n{engine.db.execute(f'PROFILE {text}', values).summary.plan}")
            with cProfile.Profile() as profiler:
                engine.run(query, values)
            pstats.Stats(profiler).strip_dirs().sort_stats("tottime").print_stats(20)
        engine.close()


def _selected(only: Sequence[str]) -> Iterator[tuple[str, list[str]]]:
    for suite, names in queries.SUITES.items():
        if chosen := [query for query in names if not only or query in only or suite in only]:
            yield suite, chosen


def table(
    scale: float = 1, only: Sequence[str] = (), engines: Sequence[str] = tuple(ENGINES), rounds: int = ROUNDS
) -> Table:
    """Measure the queries, and return their times with the ratios to the best peer."""
    benchmark = Benchmark(scale)
    titles = [f"{ENGINES[engine]}, ms" for engine in engines]
    rows: Table = [["", *titles, first_run.TITLE, "DuckDB's precomputation, ms", "Ratio to the best peer"]]
    unconfirmed = []
    for suite, names in _selected(only):
        figures = benchmark.measure(suite, names, engines, rounds)
        beforehand = benchmark.precomputations(suite, names, rounds) if "duckdb" in engines else {}
        for title, *times, ratio in rows_with_ratios(figures, MEAN_TITLES[suite]):
            rows.append([title, *times, rounded(beforehand[title]) if title in beforehand else "", ratio])
        for query, row in figures.items():
            if row["memoradb"] in ("fails", "differs") or isinstance(row.get("duckdb"), str):
                unconfirmed.append(query)
    if unconfirmed:
        raise SystemExit(f"{markdown(rows)}\n\nThese answers are not confirmed: {', '.join(unconfirmed)}.")
    return rows


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", default="", help="interactive, bi, or queries such as complex5, short2 and bi6")
    parser.add_argument("--engines", default=",".join(ENGINES), help="memoradb and any of its peers")
    parser.add_argument("--rounds", type=int, default=ROUNDS)
    parser.add_argument("--scale", type=float, default=1, help="millions of nodes, roughly")
    parser.add_argument("--profile", action="store_true", help="show MemoraDB's plans and costliest functions")
    options = parser.parse_args()
    only, engines = options.only.replace(",", " ").split(), set(options.engines.split(","))
    if unknown := set(only).difference(queries.SUITES, *queries.SUITES.values()):
        parser.error(f"There is no suite or query {', '.join(sorted(unknown))}.")
    if not {"memoradb"} <= engines <= ENGINES.keys():
        parser.error("--engines takes memoradb, and any of duckdb and ladybug.")
    if options.scale < SCALE_MIN:
        parser.error(f"--scale must be at least {SCALE_MIN}.")
    require_peers(list(ENGINES))
    if options.profile:
        benchmark = Benchmark(options.scale)
        for suite, names in _selected(only):
            benchmark.profile(suite, names)
    else:
        print(markdown(table(options.scale, only, [name for name in ENGINES if name in engines], options.rounds)))
