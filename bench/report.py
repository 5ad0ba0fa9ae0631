"""Timing and reporting functions shared by all benchmarks.

Absolute times depend on the machine, so each figure is reported with a reference from the same run. Rounds alternate
between the two, and the median is used.
"""

from __future__ import annotations

import math
import statistics
import time
from collections.abc import Callable
from dataclasses import asdict, dataclass

from .saved import RESULTS, save

ROUNDS = 5


@dataclass(frozen=True)
class Row:
    """A measurement with its reference value, both in ``unit``."""

    name: str
    measured: float
    reference: float
    reference_name: str
    unit: str = "us"

    @property
    def ratio(self) -> float:
        return self.measured / self.reference if self.reference else float("nan")


def calibration() -> None:
    """Run a fixed Python loop, whose duration indicates the current speed of the machine."""
    total = 0
    table = {i: i * 3 for i in range(64)}
    for i in range(2_000):
        total += table[i & 63] ^ i


def median_us(work: Callable[[], object], repeat: int) -> float:
    """Call ``work`` ``repeat`` times and return the median time in microseconds."""
    times = []
    clock = time.perf_counter_ns
    for _ in range(repeat):
        started = clock()
        work()
        times.append(clock() - started)
    return statistics.median(times) / 1e3


def alternate(works: dict[str, Callable[[], float]], rounds: int = ROUNDS) -> dict[str, float]:
    """Run the measurements in rotating order and return the median of each over ``rounds``."""
    found: dict[str, list[float]] = {name: [] for name in works}
    names = list(works)
    for _ in range(rounds):
        names = names[1:] + names[:1]
        for name in names:
            found[name].append(works[name]())
    return {name: statistics.median(values) for name, values in found.items()}


def rounded(figure: float) -> float | None:
    """Round to three significant digits. More would be noise, and the docs quote these values."""
    return float(f"{figure:.3g}") if math.isfinite(figure) else None  # JSON has no NaN


def publish(
    name: str,
    title: str,
    rows: list[Row],
    extra: dict[str, object] | None = None,
    *,
    write: bool = True,
    partial: bool = False,
) -> None:
    """Print the rows as a table and, if ``write`` is true, save them to ``bench/results/<name>.json``.

    A ``partial`` run leaves the other rows of that file as they are.
    """
    print(f"\n{title}\n")
    print("| what | measured | reference | ratio |\n|---|---|---|---|")
    for row in rows:
        print(
            f"| {row.name} | {row.measured:,.4g} {row.unit} | "
            f"{row.reference:,.4g} {row.unit} ({row.reference_name}) | {row.ratio:.2f} |"
        )
    if not write:
        return
    written = [asdict(row) | {n: rounded(getattr(row, n)) for n in ("measured", "reference", "ratio")} for row in rows]
    save(RESULTS / f"{name}.json", written, {"title": title, **(extra or {})}, partial=partial)
