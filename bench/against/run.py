"""Compares this checkout with another commit on MemoraDB's rows of the engine, storage and reading benchmarks.

    make bench-against COMMIT=main [ONLY=engine,commit,q9] [ROUNDS=5]
    make bench-against COMMIT=main ONLY=real,twins,small,items,paths,ranking [STATEMENTS=routes+stop,shortest]

The benchmark code of this checkout drives both versions in alternation, and each figure is the median over all rounds.
A ratio above 1 means that this checkout is worse, also for throughput. Peers and the growth section are left out, and
nothing is written to ``bench/results``.

``ONLY`` takes ``engine``, ``storage``, their sections (``open`` is in both) and single engine operations. Data and
databases are cached under ``.cache``; the ``load`` section reloads the engine's. The storage section's databases are
written by the other commit, so this checkout must be able to read its format.

``ONLY=reading`` compares ``recall``, ``reminder`` and ``briefing`` in one round. It clones two data sets, and so runs
only when it is named. ``ONLY=reads`` does so by the size of the store; ``bench recall`` does on generated text.
``ONLY=ranking`` compares statements that rank by a similarity. ``ONLY=tabular`` searches and sorts strings, joins
without an equality, and computes statistics by group.
``ONLY=sets,sets-once`` intersects, unites and subtracts the neighbours of hubs. ``ONLY=lists`` collects lists and
maps, searches for lists of words, and stores vectors. ``ONLY=ingestion`` loads batches as frameworks do.
``ONLY=patterns`` repeats the wide patterns of ``bench patterns``, which itself compares their first runs.
``ONLY=updates`` changes all values of a property, with each kind of index. For ``ONLY=stored-lists,json-results``, see
``bench lists``.

So do the tables ``real``, ``twins``, ``small``, ``items`` and ``paths`` of bench/reports. ``STATEMENTS`` selects
some of their rows by parts of the names. Both versions run each statement in turn, and their answers are compared. A
short statement first runs 60 times untimed. Times are processor time, except in ``items``, where they are elapsed time.
``paths`` prints its own report, as ``bench paths`` does. For the engine's section of that name, list its operations.
"""

from __future__ import annotations

import argparse
import itertools
import os
import statistics
import sys
import time
from collections.abc import Iterator
from pathlib import Path

from bench.against import reading
from bench.against.commits import resolved, source_of
from bench.against.versions import CHECKOUT, ONLY_HELP, Versions, is_chosen
from bench.engine import run as engine
from bench.engine.workload import OPERATIONS
from bench.parts import CACHE, SOURCE, compile_source
from bench.paths import run as paths
from bench.report import ROUNDS, Row
from bench.storage import run as storage

RATIO_MAX = 1.15
"""Rows with a higher ratio are listed as possible regressions."""
HIGHER_IS_BETTER = ("commits/s", "1/s", "")
"""The units of throughput rows, and of commits per fdatasync."""
SUITES = {"engine": [name for name in engine.SECTIONS if name != "growth"], "storage": list(storage.SECTIONS)}
TABLES = {
    "real": "bench.real.run",
    "twins": "bench.real.twins",
    "small": "bench.small.run",
    "items": "bench.mixed.items",
    "patterns": "bench.patterns.run",
    "ranking": "bench.retrieval.ranking",
    "tabular": "bench.tabular.run",
    "sets": "bench.sets.repeated",
    "sets-once": "bench.sets.once",
    "lists": "bench.lists.collected",
    "stored-lists": "bench.lists.stored",
    "json-results": "bench.lists.served",
    "ingestion": "bench.ingestion.run",
    "updates": "bench.updates.run",
    "texts": "bench.retrieval.building",
    "reads": "bench.memory.reads",
}
"""The module that has the ``workload`` of each table."""
LIMIT_SECONDS = 2.0
"""The time limit for one run of a statement of ``real`` or ``twins``."""


def engine_rows(wanted: list[str], commit: str, options: argparse.Namespace) -> Iterator[Row]:
    """Measure engine sections and operations. Exits if the two versions return different results."""
    sources = {"memoradb": SOURCE, commit: source_of(commit)}
    bench = engine.Run(options, list(sources), sources)
    bench.measure(wanted)
    if bench.differences:
        sys.exit("Answers differ:\n" + "\n".join(bench.differences))
    for row in bench.rows():  # the other commit is the only peer, and so the reference
        yield Row(
            row.name if row.name.startswith(row.operation) else f"{row.operation}: {row.name}",
            row.measured,
            row.reference,
            commit,
            row.unit,
        )


def storage_rows(section: str, commit: str, options: argparse.Namespace) -> Iterator[Row]:
    """Measure one storage section, alternating between the versions after every round."""
    other = source_of(commit)
    fixtures = CACHE / "against" / f"{commit}-fixtures-{options.scale:g}"
    samples: dict[tuple[str, str], dict[Path, list[float]]] = {}
    order = [SOURCE, other]
    for _ in range(1 if section == "memory" else options.rounds):  # memory use does not depend on timing noise
        order.reverse()
        for source in order:
            setup = storage.Setup(fixtures, source, other, rounds=1, with_peers=False, scale=options.scale)
            # A figure with several references fills consecutive rows, but counts once.
            for figure, (row, *_) in itertools.groupby(storage.SECTIONS[section](setup), lambda row: row.measured):
                samples.setdefault((row.name, row.unit), {}).setdefault(source, []).append(figure)
    for (name, unit), found in samples.items():
        yield Row(f"{section}: {name}", statistics.median(found[SOURCE]), statistics.median(found[other]), commit, unit)


def table_rows(table: str, commit: str, options: argparse.Namespace) -> Iterator[Row]:
    """Measure the statements of a table. Exits if the two versions return different results."""
    settings = {"real": {"packages": options.packages}, "twins": {}}.get(table, {"scale": options.scale})
    with Versions(TABLES[table], commit, options.rounds, LIMIT_SECONDS, **settings) as versions:
        for name in versions.names:
            if not is_chosen(name, options.statements):
                continue
            times = versions.measure(name)
            ours, theirs = times[CHECKOUT], times[commit]
            if isinstance(ours, str) or isinstance(theirs, str):
                print(f"No ratio for {table}: {name}: {times}", flush=True)
            else:
                yield Row(f"{table}: {name}", ours, theirs, commit, "ms")
    versions.exit_if_answers_differ()


def slowdown(row: Row) -> float:
    return 1 / row.ratio if row.unit in HIGHER_IS_BETTER else row.ratio


def line(row: Row) -> str:
    return f"{slowdown(row):6.3f} {row.measured:10.4g} {row.reference:10.4g} {row.unit:9} {row.name}"


def report(title: str, measurement: Iterator[Row]) -> list[Row]:
    """Run a measurement and print its rows at once, so that an interrupted run keeps the finished sections."""
    started = time.monotonic()
    rows = list(measurement)
    if not rows:
        print(f"\n{title}: nothing to compare")
        return rows
    print(f"\n{title} ({time.monotonic() - started:.0f} s)\n ratio   checkout {rows[0].reference_name:>10}")
    print(*map(line, rows), sep="\n", flush=True)
    return rows


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("commit")
    parser.add_argument("--only", default="", help="comma-separated suites, sections or operations (default: all)")
    parser.add_argument("--rounds", type=int, default=ROUNDS)
    parser.add_argument("--budget", type=float, default=0.05, help="seconds per version, engine operation and round")
    parser.add_argument("--persons", type=int, default=100_000, help="size of the engine's graph, at least 2000")
    parser.add_argument("--scale", type=float, default=1.0, help="factor for the sizes in storage, small and items")
    parser.add_argument("--statements", default="", help=f"the rows of tables, by {ONLY_HELP}")
    parser.add_argument("--packages", default="", help="as for `bench real`")
    options = parser.parse_args()
    only = [name for name in options.only.split(",") if name] or list(SUITES)
    engine_names = [*SUITES["engine"], *(operation.name for operation in OPERATIONS)]
    known = {*SUITES, *engine_names, *SUITES["storage"], "reading", *reading.SECTIONS, *TABLES, "paths"}
    if unknown := set(only) - known:
        parser.error(f"unknown section or operation: {', '.join(sorted(unknown))}")
    commit = resolved(options.commit)
    os.environ["PYTHONHASHSEED"] = "0"  # the same hash collisions in both versions
    for source in (SOURCE, source_of(commit)):
        compile_source(source)

    rows: list[Row] = []
    if wanted := [name for name in engine_names if name in set(only) - {"paths"} or "engine" in only]:
        rows += report("engine", engine_rows(wanted, commit, options))
    for section in SUITES["storage"]:
        if section in only or "storage" in only:
            title = f"storage, {section}, at {options.scale:g} times the stated sizes"
            rows += report(title, storage_rows(section, commit, options))
    for section in reading.SECTIONS:
        if section in only or "reading" in only:
            rows += report(section, reading.rows(section, commit, source_of(commit)))
    for table in TABLES:
        if table in only:
            rows += report(table, table_rows(table, commit, options))
    if "paths" in only:
        paths.compare(paths.chosen(options.statements), commit, options.rounds, paths.LIMIT_SECONDS)
    if not rows:
        return
    print(f"\nGeometric mean of {len(rows)} ratios: {statistics.geometric_mean(map(slowdown, rows)):.3f}")
    worse = [row for row in rows if slowdown(row) > RATIO_MAX]
    print(f"Rows over {RATIO_MAX}: {len(worse)}", *map(line, worse), sep="\n")
