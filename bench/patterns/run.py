"""Times the first runs of patterns of 8 to 17 nodes, beside DuckDB and another commit.

    make bench-patterns [AGAINST=COMMIT] [ONLY=selective,skewed+rows] [SCALE=0.1]

The statistics are right about the *selective* patterns. *Correlated* ones match about 1,000 times as many rows as
estimated, and *skewed* ones have a node with 1,000 times the mean degree. Times are processor time, with the data
loaded and no plan cached. DuckDB plans each run. Different answers end the run. This command only prints.
"""

from __future__ import annotations

import argparse
import time
from collections.abc import Generator, Iterator
from contextlib import closing, contextmanager
from functools import partial
from hashlib import sha256
from pathlib import Path
from statistics import geometric_mean, median
from typing import Final

import memoradb
from bench.against.commits import resolved
from bench.against.runner import Run, Stores, Workload, answer_of
from bench.against.versions import CHECKOUT, ONLY_HELP, Versions, is_chosen
from bench.manual.pages import Table, show
from bench.parts import require_peers
from bench.public.files import import_files, save
from bench.report import ROUNDS

from . import shop

LIMIT_SECONDS: Final = 10.0

SLOWER_MAX: Final = 1.5
ALLOWANCE_MS: Final = 10.0
"""A first run may take ``SLOWER_MAX`` times as long as in the other commit, plus this."""

Figures = dict[str, dict[str, float]]
"""Milliseconds, by pattern and column."""


def workload(stores: Stores, scale: float) -> Workload:
    """Return MemoraDB's statements, for ``bench against``."""
    name = f"shop-{scale:g}-{sha256(Path(shop.__file__).read_bytes()).hexdigest()[:8]}"

    def load(folder: Path) -> None:
        save(shop.tables(scale), stores.scratch / "files")
        with memoradb.open(folder, durability="relaxed") as database:
            import_files(database, stores.scratch / "files")

    @contextmanager
    def prepared(text: str) -> Generator[Run]:
        database = stores.opened(name, load)
        yield lambda: database.execute(text, timeout_ms=stores.timeout_ms).rows

    return Workload({title: partial(prepared, pattern.cypher) for title, pattern in shop.patterns().items()})


def measure(commit: str, only: str, scale: float, rounds: int) -> Figures:
    """Measure the chosen patterns. Exit if one does not finish, or if the answers differ."""
    import duckdb  # the runners import this module, and lack it

    tables = shop.tables(scale)
    figures: Figures = {}
    with (
        closing(duckdb.connect(config={"threads": 1})) as peer,
        Versions(__name__, commit, rounds, LIMIT_SECONDS, scale=scale) as versions,
    ):
        for name, *_, rows in (*tables.nodes.items(), *tables.edges):
            peer.from_arrow(rows).create(name)
        for name, pattern in shop.patterns().items():
            if not is_chosen(name, only):
                continue
            times = {f"{version}, repeated": ms for version, ms in versions.measure(name).items()}
            times |= {f"{version}, first": ms for version, ms in versions.first_runs(name).items()}
            figures[name] = {column: ms for column, ms in times.items() if not isinstance(ms, str)}
            if figures[name] != times:
                raise SystemExit(f"{name}: {times}")
            if answer_of(peer.execute(pattern.sql).fetchall()) != versions.answers[name]:
                raise SystemExit(f"{name}: DuckDB has another answer.")
            samples = []
            for _ in range(rounds):
                started = time.process_time()
                peer.execute(pattern.sql).fetchall()
                samples.append(time.process_time() - started)
            figures[name]["DuckDB"] = 1e3 * median(samples)
    versions.exit_if_answers_differ()
    return figures


def table(figures: Figures) -> Table:
    """Return the times of each pattern."""
    columns = sorted(next(iter(figures.values())))
    rows = [[name, *(times[column] for column in columns)] for name, times in figures.items()]
    return [["", *(f"{column}, ms" for column in columns)], *rows]


def verdicts(figures: Figures, commit: str) -> Iterator[str]:
    """Yield the mean ratios of each family, and the first runs that exceed their limit."""
    first, repeated = f"{CHECKOUT}, first", f"{CHECKOUT}, repeated"
    pairs = [(first, "DuckDB")]
    if commit:
        pairs += [(first, f"{commit}, first"), (repeated, f"{commit}, repeated")]
    for family in shop.FAMILIES:
        members = [times for name, times in figures.items() if name.startswith(family)]
        for ours, theirs in pairs if members else ():
            ratios = [times[ours] / times[theirs] for times in members]
            yield f"{family}: {ours} / {theirs}: geometric mean {geometric_mean(ratios):.2f}, worst {max(ratios):.2f}"
    if commit:
        limits = {name: SLOWER_MAX * times[f"{commit}, first"] + ALLOWANCE_MS for name, times in figures.items()}
        shares = {name: figures[name][first] / limit for name, limit in limits.items()}
        over = [name for name, share in shares.items() if share > 1]
        yield f"First runs over {SLOWER_MAX} times those of {commit}, plus {ALLOWANCE_MS:g} ms: {over or 'none'}"
        yield f"The slowest takes {max(shares.values()):.2f} of that limit."


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--against", default="", help="a commit that also runs each pattern")
    parser.add_argument("--only", default="", help=ONLY_HELP)
    parser.add_argument("--scale", type=float, default=1.0, help="1 gives two million relationships")
    parser.add_argument("--rounds", type=int, default=ROUNDS)
    options = parser.parse_args()
    if not any(is_chosen(name, options.only) for name in shop.patterns()):
        parser.error(f"No pattern's name contains {options.only}.")
    require_peers(["duckdb"])
    commit = options.against and resolved(options.against)
    figures = measure(commit, options.only, options.scale, options.rounds)
    show(table(figures))
    print(*verdicts(figures, commit), sep="\n")
