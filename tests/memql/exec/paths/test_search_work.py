"""A search does work in proportion to what it visits, in each cell of the table of ``bench/paths``.

Calls show the loops in Python, and the peak of allocated bytes shows arrays as long as the graph. The relationships
that are read from the view show a search that is repeated, or that goes further than it must.
"""

from contextlib import ExitStack

import pytest

import memoradb
from bench.paths.table import ACYCLIC, lines, prepared, reported_lines
from memoradb.storage.store.neighbour_reads import NeighbourReads
from tests.memql.work import calls, peak_bytes

SIZES = {"nodes": 400, "unrelated": 200_000}
LINES = [*lines(**SIZES), *reported_lines(**SIZES)]
ALLOWANCES = {"calls": 4_000, "relationships": 2_000, "bytes": 2_000_000}
"""Work that may be added to any multiple. A search may change to dense arrays once its work has paid for them."""
FACTORS = {"unrelated": 2, "five loops": 2, "tenfold": 15, "deep": 30}
"""The most work in each variant, as a multiple of that on the plain graph. Five loops stand in for one."""


@pytest.fixture
def reads(monkeypatch):
    """Return a list that gets the number of relationships of each expansion."""
    counts = []

    def count(method, size):
        original = getattr(NeighbourReads, method)

        def counted(*arguments, **options):
            found = original(*arguments, **options)
            counts.append(size(found))
            return found

        monkeypatch.setattr(NeighbourReads, method, counted)

    for method in ("expand", "expand_part"):
        count(method, lambda found: len(found.node))
    for method in ("far_ends", "neighbours", "relationships"):
        count(method, len)
    return counts


def work_of(database, line, reads):
    # The first run plans the statement, and the second may plan it again with the row counts of the first.
    for _ in range(2):
        with prepared(database, line) as run:
            run()
    reads.clear()
    work = {}
    with prepared(database, line) as run:
        work["bytes"] = peak_bytes(lambda: work.update(calls=calls(run)))
    return work | {"relationships": sum(reads)}


def comparisons(line):
    """Yield each cell of a line that has a limit, with a cell to compare it to and the factor between them."""
    for variant, graph in line.graphs.items():
        if variant == "one loop":
            continue
        cell = line.cell_name(variant)
        if variant != "plain" and (variant != "tenfold" or graph.shape in ACYCLIC):
            yield cell, line.cell_name("plain"), FACTORS[variant]
        if line.unconditioned:
            yield cell, f"{line.unconditioned} / {variant}", 3
        if line.name.endswith("*1..10"):  # an upper bound adds no work
            yield cell, cell.replace("*1..10", "*"), 2


@pytest.mark.parametrize("shape", dict.fromkeys(line.name.split()[0] for line in LINES))
def test_a_search_costs_only_what_it_visits(shape, reads):
    chosen = [line for line in LINES if line.name.startswith(shape)]
    limits = [comparison for line in chosen for comparison in comparisons(line)]
    compared = {cell for *cells, _ in limits for cell in cells}
    databases, work = {}, {}
    with ExitStack() as stack:
        for line in chosen:
            for variant, graph in line.graphs.items():
                if line.cell_name(variant) not in compared:
                    continue
                if graph not in databases:
                    databases[graph] = stack.enter_context(memoradb.open())
                    graph.fill(databases[graph])
                work[line.cell_name(variant)] = work_of(databases[graph], line, reads)
    assert any(found["relationships"] for found in work.values())

    excesses = []
    for cell, reference, factor in limits:
        if reference not in work:  # without a bound, the answer is huge
            continue
        for measure, allowance in ALLOWANCES.items():
            found, easy = work[cell][measure], work[reference][measure]
            if found > factor * easy + allowance:
                excesses.append(f"{cell}: {found:,} {measure}, against {easy:,} in {reference}")
    assert not excesses, "\n".join(excesses)
