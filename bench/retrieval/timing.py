"""Times the same work on several systems, which take turns."""

from __future__ import annotations

import time
from collections.abc import Callable, Sequence
from typing import Any, Final

import numpy as np

WARM_UP: Final = 5
SECONDS: Final = 1.5
"""Time after which a system gets no further round."""
ROUND: Final = 25
"""Calls of one system before the next has its turn."""

Works = dict[str, Callable[[Any], object]]
"""The same work for MemoraDB and for each peer."""


def times_ms(works: Works, inputs: Sequence[Any], clock: Any = time.thread_time) -> dict[str, list[float]]:
    """Call each work on the inputs, in alternating rounds. Return the times after the warm-up."""
    found: dict[str, list[float]] = {name: [] for name in works}
    for start in range(0, len(inputs), ROUND):
        for name, times in found.items():
            if sum(times[WARM_UP:]) > 1e3 * SECONDS:
                continue
            for one in inputs[start : start + ROUND]:
                started = clock()
                works[name](one)
                times.append(1e3 * (clock() - started))
    return {name: times[WARM_UP:] for name, times in found.items()}


def medians_ms(works: Works, inputs: Sequence[Any], clock: Any = time.thread_time) -> dict[str, float]:
    """Return the medians of ``times_ms``."""
    return {name: float(np.median(times)) for name, times in times_ms(works, inputs, clock).items()}
