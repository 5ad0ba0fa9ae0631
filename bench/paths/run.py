"""Times path statements on trees, forests, chains, small components and a dense graph.

    make bench-paths [AGAINST=COMMIT] [ONLY='tree+from all+ends,reported'] [ROUNDS=5]
    python -m bench paths --profile --only 'forest / from all / ends * / unrelated'
    python -m bench paths --linked-list

A cell is named ``shape / starts / statement / variant``. The variants add a million unrelated nodes, add self-loops,
have ten times the nodes, or join the chains into one that is twenty times as deep.
Times are milliseconds of processor time, with those of the other commit in parentheses. The
cells that miss an aim are listed at the end. If the other commit is far slower in a plain cell, it skips the variants.

Graphs are cached under ``.cache``. This command only prints; ``make bench-manual ONLY=paths`` saves a few lines.
"""

from __future__ import annotations

import argparse
import cProfile
import pstats
from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Final

from bench.against.commits import resolved
from bench.against.runner import Runner, Stores
from bench.against.versions import CHECKOUT, ONLY_HELP, SKIPPED, Time, Versions, is_chosen, originals_of
from bench.manual.pages import Table, show
from bench.report import ROUNDS

from . import linked_list
from . import table as paths
from .graphs import CHAINS
from .table import ACYCLIC, NODES, UNRELATED, VARIANTS, Line

LIMIT_SECONDS: Final = 1.5
PROFILE_LIMIT_SECONDS: Final = 60.0
SHOWN: Final = (
    "tree / from all / greatest length *1..10",
    "tree / from all / ends *2..",
    "forest / from thousands / ends *1..2 undirected",
    "forest / from thousands / ANY SHORTEST",
    "chains / from one / ends *",
    "chains / from one / count *",
    "chains / from thousands / shortestPath",
    "components / from all / cycles *",
    "dense / from one / ends *2..",
    "dense / from one / shortestPath longer than 1",
)
"""The lines that bench/reports/queries.md shows."""

Times = dict[str, dict[str, Time]]
"""By cell and version."""


def chosen(only: str, **sizes: int) -> list[Line]:
    """Return the lines with the cells that ``only`` selects, and with those to which the aims compare them."""
    lines = [*paths.lines(**sizes), *paths.reported_lines(**sizes)]
    wanted: dict[str, set[str]] = {}
    for line in lines:
        if variants := {variant for variant in line.graphs if is_chosen(line.cell_name(variant), only)}:
            for name in filter(None, (line.name, line.unconditioned)):
                wanted.setdefault(name, {"plain"}).update(variants)
    if not wanted:
        raise SystemExit(f"No cell's name contains {only}.")
    return [
        replace(line, graphs={name: graph for name, graph in line.graphs.items() if name in wanted[line.name]})
        for line in lines
        if line.name in wanted
    ]


def _text(time: Time) -> str:
    return time if isinstance(time, str) else f"{time:.{0 if time >= 100 else 1 if time >= 1 else 2}f}"


def _is_far_behind(theirs: Time, ours: Time) -> bool:
    """Return whether the other commit is too slow in a plain cell for its variants to be worth their time."""
    return isinstance(theirs, str) or (not isinstance(ours, str) and theirs > 5 * ours + 50)


def measure(lines: Sequence[Line], versions: Versions, commit: str) -> Times:
    """Time the cells, and print each line as soon as it is complete."""
    times: Times = {}
    print(f"{'':58}", *(f"{variant:>18}" for variant in VARIANTS))
    for line in lines:
        texts: dict[str, str] = dict.fromkeys(VARIANTS, "")
        skipped = []
        for variant in line.graphs:
            found = times[line.cell_name(variant)] = versions.measure(line.cell_name(variant), skipped)
            texts[variant] = _text(found[CHECKOUT])
            if commit:
                texts[variant] += f" ({_text(found[commit])})"
                if variant == "plain" and _is_far_behind(found[commit], found[CHECKOUT]):
                    skipped.append(commit)
        print(f"{line.name:58}", *(f"{text:>18}" for text in texts.values()), flush=True)
    return times


def misses(lines: Sequence[Line], times: Times, commit: str) -> dict[str, list[str]]:
    """Return, for each aim, the cells that miss it."""
    missed: dict[str, list[str]] = {}

    def check(aim: str, cell: str, reference: Time, factor: float, allowance_ms: float = 0) -> None:
        cells, time = missed.setdefault(aim, []), times[cell][CHECKOUT]
        if isinstance(reference, str):
            return
        if isinstance(time, str) or time > factor * reference + allowance_ms:
            cells.append(f"{cell}: {_text(time)} against {_text(reference)}")

    unfinished = [f"{cell}: {found[CHECKOUT]}" for cell, found in times.items() if isinstance(found[CHECKOUT], str)]
    for line in lines:
        plain = times[line.cell_name("plain")][CHECKOUT]
        for variant, graph in line.graphs.items():
            cell = line.cell_name(variant)
            if graph.unrelated:
                check("Unrelated nodes at most double the time, plus 5 ms", cell, plain, 2, 5)
            if graph.loops:
                check("Self-loops at most double the time, plus 5 ms", cell, plain, 2, 5)
            if variant == "tenfold" and graph.shape in ACYCLIC:
                check("Without cycles, ten times the nodes take at most 15 times as long", cell, plain, 15)
            if variant == "deep":
                check("Time grows at most in proportion to depth, plus 5 ms", cell, plain, 1.5 * CHAINS, 5)
            if commit:
                # A variant is no easier than its plain graph, whose time therefore stands in for a skipped one.
                theirs = times[line.cell_name("plain") if times[cell][commit] == SKIPPED else cell][commit]
                check(f"A cell takes at most twice as long as in {commit}, plus 5 ms", cell, theirs, 2, 5)
            if line.unconditioned:
                without = times[f"{line.unconditioned} / {variant}"][CHECKOUT]
                check("A condition that the shortest path meets at most triples the time", cell, without, 3)
    return {"Every cell finishes": unfinished, **missed}


def compare(lines: Sequence[Line], commit: str, rounds: int, limit_seconds: float, **sizes: int) -> None:
    """Print the times of some lines, and the cells that miss each aim. Exit if the versions' answers differ."""
    with Versions(paths.__name__, commit, rounds, limit_seconds, **sizes) as versions:
        times = measure(lines, versions, commit)
    for aim, cells in misses(lines, times, commit).items():
        print(f"\n{aim}: {f'missed by {len(cells)}' if cells else 'holds'}", *cells, sep="\n  ")
    versions.exit_if_answers_differ()


def _cells(lines: Sequence[Line], only: str) -> Iterator[tuple[Line, str]]:
    for line in lines:
        for variant in line.graphs:
            if is_chosen(line.cell_name(variant), only):
                yield line, variant


def profile(lines: Sequence[Line], options: argparse.Namespace) -> None:
    """Print the statement, the plan and the costliest functions of each selected cell, run in this process."""
    with Stores(originals_of(CHECKOUT), PROFILE_LIMIT_SECONDS) as stores:
        runner = Runner(paths.workload(stores, options.nodes, options.unrelated))
        for line, variant in _cells(lines, options.only):
            cell, database = line.cell_name(variant), paths.opened(stores, line.graphs[variant])
            runner.warm_up(cell)
            print(f"\n{cell}: {_text(runner.sample(cell))} ms\n{line.text}\n")
            print(database.execute(f"{'EXPLAIN' if line.writes else 'PROFILE'} {line.text}").summary.plan)
            with paths.prepared(database, line) as run, cProfile.Profile() as profiler:
                run()
            pstats.Stats(profiler).strip_dirs().sort_stats("tottime").print_stats(20)


def table() -> Table:
    """Measure the lines that bench/reports/queries.md shows."""
    lines = [line for line in paths.lines() if line.name in SHOWN]
    with Versions(paths.__name__, "", ROUNDS, LIMIT_SECONDS) as versions:
        times = measure(lines, versions, "")
        first = {line.name: versions.first_runs(line.cell_name("plain"))[CHECKOUT] for line in lines}
    titles = [f"{variant.capitalize()}, ms" for variant in VARIANTS]
    rows: Table = [["Graph / starts / statement", *titles, "Plain, first run, ms"]]
    for line in lines:
        cells = (times[line.cell_name(variant)][CHECKOUT] if variant in line.graphs else "" for variant in VARIANTS)
        rows.append([f"`{line.name}`", *cells, first[line.name]])
    return rows


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--against", default="", help="a commit that also runs each cell")
    parser.add_argument("--only", default="", help=ONLY_HELP)
    parser.add_argument("--rounds", type=int, default=ROUNDS)
    parser.add_argument("--limit", type=float, default=LIMIT_SECONDS, help="seconds for each run")
    parser.add_argument("--nodes", type=int, default=NODES, help="the size of a plain graph, at least 200")
    parser.add_argument("--unrelated", type=int, default=UNRELATED, help="the number of unrelated nodes")
    parser.add_argument("--profile", action="store_true", help="print the plan and the costliest functions of cells")
    parser.add_argument("--linked-list", action="store_true", help="walk one long list, beside other databases")
    options = parser.parse_args()
    if options.linked_list:
        show(linked_list.table(rounds=options.rounds))
        return None
    sizes = {"nodes": options.nodes, "unrelated": options.unrelated}
    lines = chosen(options.only, **sizes)
    if options.profile:
        if options.against:
            parser.error("--profile runs only this checkout.")
        return profile(lines, options)
    compare(lines, options.against and resolved(options.against), options.rounds, options.limit, **sizes)
