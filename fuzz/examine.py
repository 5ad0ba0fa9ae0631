"""Runs one test case through the oracles."""

from __future__ import annotations

import traceback
from collections import Counter
from collections.abc import Collection
from dataclasses import dataclass, field
from typing import Final

from .coverage import Coverage
from .oracles.agreement import Comparison, Finding, Verdict
from .oracles.between_writes import between_writes
from .oracles.commit import before_and_after_commit
from .oracles.compiled import compiled_and_in_batches
from .oracles.engine import Bench, Prepared
from .oracles.metamorphic import VARIANTS, partitioning
from .oracles.on_tables import on_tables
from .oracles.outcomes import contrasted
from .oracles.poison import poisoned
from .oracles.reference.run import Exhausted
from .oracles.round_trip import printed
from .oracles.spilling import spilling
from .oracles.steps import Steps
from .strategies.queries import Query

MODES: Final = (
    "reference",
    "batch",
    "rules",
    "drafts",
    "kernels",
    "index",
    "partition",
    "print",
    "past",
    "reopen",
    "with",
    "rename",
    "spill",
    "commit",
    "writes",
    "compiled",
    "poison",
    "tables",
)
"""The names of the oracles. ``reference`` compares with the reference interpreter, as do the metamorphic variants."""


@dataclass
class Tally:
    """The running totals of a campaign."""

    queries: int = 0
    with_rows: int = 0
    errors: int = 0
    comparisons: int = 0
    spilled: int = 0
    """How many queries wrote to disk under a memory limit."""
    verdicts: Counter[Verdict] = field(default_factory=Counter)
    coverage: Coverage = field(default_factory=Coverage)
    on_tables: Counter[str] = field(default_factory=Counter)
    """How many queries ran as SQL, or were refused."""
    of_those_run: Counter[str] = field(default_factory=Counter)
    compiled_runs: Counter[str] = field(default_factory=Counter)
    """How the runs with "compile at once" ended."""


def examine(bench: Bench, query: Query, modes: Collection[str], tally: Tally | None = None) -> Finding | None:
    """Run the oracles named in ``modes`` and return the first finding, or None."""
    tally = tally or Tally()
    bench.fired.clear()
    bench.operators.clear()
    try:
        return _examine(bench, query, modes, tally)
    except Exception as error:
        # Any exception that gets here is a finding, whether the engine or an oracle raised it.
        trace = traceback.format_tb(error.__traceback__)[-1].strip()
        what = "An exception that is no error of MemoraDB."
        steps = Steps() if _crashes_by_itself(bench, query) else None
        return Finding("crash", what, "rows or an error", f"{error!r}\n{trace}", steps)
    finally:
        tally.coverage.note_rules(bench.fired)
        tally.coverage.note_operators(bench.operators)


def _crashes_by_itself(bench: Bench, query: Query) -> bool:
    """Return whether a query raises a Python error without any oracle's options."""
    try:
        bench.engine(query)
    except Exception:
        return True
    return False


def _examine(bench: Bench, query: Query, modes: Collection[str], tally: Tally) -> Finding | None:
    prepared = Prepared.of(query)
    tally.queries += 1
    if "tables" in modes and not query.writes:
        finding = on_tables(bench, prepared, tally.on_tables, tally.of_those_run)
        if finding is not None or len(modes) == 1:
            return finding
    if prepared.statement is not None:
        bench.fired_rules(query)
        tally.coverage.note(prepared.statement)
        if "print" in modes and (finding := printed(prepared)) is not None:
            return finding
    try:
        comparison = Comparison(bench, prepared)
    except Exhausted:
        tally.verdicts[Verdict.EXHAUSTED] += 1
        return None
    tally.with_rows += bool(comparison.expected.rows)
    tally.errors += comparison.expected.error is not None
    engine = bench.engine(query)
    verdict = comparison.judge(engine)
    tally.verdicts[verdict] += 1
    tally.comparisons += 1
    if verdict is Verdict.WRONG and "reference" in modes:
        alike = comparison.expected.rows == engine.rows and comparison.expected.columns == engine.columns
        what = "The graphs after the statement differ." if alike and not engine.error else "Answers differ."
        return Finding("reference", what, *contrasted(comparison.expected, engine), Steps())
    if "partition" in modes and (finding := partitioning(bench, prepared)) is not None:
        return finding
    if "commit" in modes and (finding := before_and_after_commit(bench, query)) is not None:
        return finding
    if "writes" in modes and (finding := between_writes(bench, prepared)) is not None:
        return finding
    if "compiled" in modes and (finding := compiled_and_in_batches(bench, query, tally.compiled_runs)) is not None:
        return finding
    if "poison" in modes and (finding := poisoned(bench, prepared, comparison.expected, tally.compiled_runs)):
        return finding
    if "spill" in modes:
        has_spilled, finding = spilling(bench, query, comparison)
        tally.spilled += has_spilled
        if finding is not None:
            return finding
    for mode, variants in VARIANTS.items():
        if mode not in modes:
            continue
        for what, outcome, steps in variants(bench, query):
            tally.comparisons += 1
            if comparison.judge(outcome) is Verdict.WRONG:
                return Finding(mode, f"The answer {what} differs.", *contrasted(comparison.expected, outcome), steps)
    return None
