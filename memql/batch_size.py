"""Choose the rows of a batch by the size of the properties that a statement names."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from memoradb.core import limits

from .optimize.planner import PhysicalPlan
from .plan.properties import effects

BATCH_ROWS_MIN: Final = 64
"""The size applies to all operators of the statement, so a few huge values must not make them work row by row."""


def batch_rows(plan: PhysicalPlan, mean_bytes: Mapping[str, int]) -> int | None:
    """Return the rows that fit in ``BATCH_BYTES``, or None if the plan reads none of the long properties."""
    reads = plan.runs.reads
    if reads is None:
        reads = plan.runs.reads = effects(plan.rewritten).reads
    row_bytes = sum(size for key, size in mean_bytes.items() if f"key:{key}" in reads)
    return max(BATCH_ROWS_MIN, limits.BATCH_BYTES // row_bytes) if row_bytes else None
