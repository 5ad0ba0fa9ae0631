"""An oracle that runs a query with so little memory that its operators spill.

The reference interpreter accepts any order that the language leaves open, such as that of DISTINCT above a sort. The
engine promises more: free memory decides nothing. So a query that sorts anywhere must give exactly the rows of an
unlimited run, in their order and with the same order inside their lists.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

from memoradb.core.errors import QueryMemoryExceeded
from memoradb.memql.exec.runtime.spill import SYSTEM_FILES, TemporaryFile
from memoradb.memql.session import Options

from ..strategies.queries import Query
from .agreement import Comparison, Finding, Verdict
from .engine import Bench
from .outcomes import contrasted

MEMORY_BYTES: Final = (64_000, 32_000, 16_000, 8_000, 4_000, 2_000)
"""The limits to try. An operator spills at a quarter of the limit and fails at all of it, so halving skips none."""

BATCH_ROWS: Final = 2
"""Operators spill between batches, and generated graphs are far smaller than an ordinary batch."""

FILES_MAX: Final = 20
"""Ends a run in which a subquery spills again for each of many rows, which can take half a minute."""


@dataclass
class _CountedFiles:
    """The system's temporary files, with the number that were created."""

    count: int = 0

    def create(self) -> TemporaryFile:
        self.count += 1
        if self.count > FILES_MAX:
            raise QueryMemoryExceeded("Too many temporary files.", limit="FILES_MAX", value=FILES_MAX)
        return SYSTEM_FILES.create()


def spilling(bench: Bench, query: Query, comparison: Comparison) -> tuple[bool, Finding | None]:
    """Run the query under each limit that it can meet. Return whether it spilled, and the first finding."""
    files = bench.database.query_engine.temporary_files = _CountedFiles()
    unlimited = bench.engine(query, Options(batch_rows=BATCH_ROWS))
    has_spilled = False
    for limit in MEMORY_BYTES:
        files.count = 0
        limited = bench.engine(query, Options(batch_rows=BATCH_ROWS, memory_bytes_max=limit))
        if limited.error is not None and limited.error.startswith(QueryMemoryExceeded.__name__):
            break
        if not files.count:
            continue
        has_spilled = True
        if comparison.judge(limited) is Verdict.WRONG:
            what = f"The answer with {limit} bytes of memory differs."
            return True, Finding("spill", what, *contrasted(comparison.expected, limited))
        if "ORDER BY" in query.text and (limited.error, limited.rows) != (unlimited.error, unlimited.rows):
            what = f"The order with {limit} bytes of memory is not that of an unlimited run."
            return True, Finding("spill", what, *contrasted(unlimited, limited))
    return has_spilled, None
