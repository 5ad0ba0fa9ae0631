"""Times short statements under conditions that should not change their cost.

Easy and hard cases alternate, and each figure is the median of five samples. Times are processor time.
``make bench-small AGAINST=COMMIT`` compares each case with another commit instead, by ``bench against``.
"""

from __future__ import annotations

import argparse
import statistics
import tempfile
from collections.abc import Iterator, Sequence
from functools import partial
from pathlib import Path
from typing import Final

from bench.against.runner import WARM_UP_RUNS, Stores, Workload
from bench.first_run import first_run_ms
from bench.report import ROUNDS, Row, alternate, publish

from . import aged_history, sizes
from .aged_slots import deleted_slots, ids_out_of_order
from .checking import checking
from .sizes import RUNS, milliseconds
from .table import CONDITIONS, RATIO_MAX, STATEMENTS, TIMED_CONDITIONS, Case, Databases, Statement

PEOPLE: Final = 20_000

MEASURES: Final = (
    sizes.MEASURES
    | aged_history.MEASURES
    | {measure.__name__: measure for measure in (ids_out_of_order, deleted_slots, checking)}
)


def _sample(databases: Databases, statement: Statement, case: Case, runs: int = RUNS) -> float:
    times = []
    for _ in range(1 if case.graph.is_reopened else runs):  # opening is slow, and nothing stays warm
        with databases.prepared(statement, case) as run:
            times.append(milliseconds(run))
    return statistics.median(times)


def cell_name(statement: str, condition: str) -> str:
    return f"{statement} / {condition}"


def cells(folder: Path, scale: float, conditions: Sequence[str]) -> Iterator[Row]:
    """Time every statement under some conditions."""
    cases = {repr(case): case for condition in conditions for case in TIMED_CONDITIONS[condition]}
    with Databases(folder, int(PEOPLE * scale)) as databases:
        for name, statement in STATEMENTS.items():
            # Cases that share a graph would otherwise get a compiled plan before the others do.
            for case in cases.values():
                _sample(databases, statement, case, WARM_UP_RUNS)
            times = alternate({key: partial(_sample, databases, statement, case) for key, case in cases.items()})
            for condition in conditions:
                easy, hard = TIMED_CONDITIONS[condition]
                yield Row(cell_name(name, condition), times[repr(hard)], times[repr(easy)], "easy case", "ms")


def first_runs(people: int = PEOPLE) -> dict[str, float]:
    """Return the milliseconds of each statement on the plain graph, without a cached plan."""
    medians = {}
    with tempfile.TemporaryDirectory() as folder, Databases(Path(folder), people) as databases:
        for name, statement in STATEMENTS.items():
            _sample(databases, statement, Case())
            times = []
            for _ in range(ROUNDS):
                with databases.prepared(statement, Case()) as run:
                    times.append(first_run_ms(run, databases.opened, rounds=1))
            medians[name] = statistics.median(times)
    return medians


def workload(stores: Stores, scale: float) -> Workload:
    """Return each statement in the plain case and in the hard case of each condition, for ``bench against``."""
    databases = stores.enter_context(Databases(stores.scratch, int(PEOPLE * scale)))
    cases = {"plain": Case()} | {condition: hard for condition, (_, hard) in CONDITIONS.items()}
    statements = {}
    for name, statement in STATEMENTS.items():
        for condition, case in cases.items():
            statements[cell_name(name, condition)] = partial(databases.prepared, statement, case)
    # A LIMIT without an order may choose any rows, and a stored memory gets a random id.
    return Workload(statements, compares_rows=False)


def main() -> None:
    known = [*TIMED_CONDITIONS, *MEASURES]
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", default="", help=f"some of these, with commas: {', '.join(known)}")
    parser.add_argument("--scale", type=float, default=1.0, help="multiplies the sizes; only a run at 1 is saved")
    options = parser.parse_args()
    chosen = options.only.replace(",", " ").split() or known
    if not set(chosen).issubset(known):
        parser.error(f"--only takes {', '.join(known)}.")
    measures = [partial(cells, conditions=[name for name in chosen if name in TIMED_CONDITIONS])]
    measures += [MEASURES[name] for name in chosen if name in MEASURES]
    rows: list[Row] = []
    for measure in measures:
        with tempfile.TemporaryDirectory() as folder:
            rows += measure(Path(folder), options.scale)
    publish("small", "Small statements", rows, write=options.scale == 1, partial=bool(options.only))
    print(f"\n{sum(row.ratio > RATIO_MAX for row in rows)} of {len(rows)} ratios are above {RATIO_MAX}.")
