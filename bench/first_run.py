"""Times the first run of a statement, which has to plan it. Repeated runs find the plan in a cache, and hide that."""

from __future__ import annotations

import statistics
import time
from collections.abc import Callable, Iterable
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    import memoradb

TITLE: Final = "MemoraDB's first run, ms"
"""The heading of the column."""

ROUNDS: Final = 3


def first_run_ms(run: Callable[[], object], databases: Iterable[memoradb.Database], rounds: int = ROUNDS) -> float:
    """Return the median processor time of ``run`` without any cached plan.

    Call it after the repeated runs. The statement's data and statistics are then loaded, so only planning is added.
    """
    engines = [database.query_engine for database in databases]
    times = []
    for _ in range(rounds):
        for engine in engines:
            engine.forget_plans()
        started = time.thread_time()
        run()
        times.append(time.thread_time() - started)
    return 1e3 * statistics.median(times)
