"""Give smaller batches to the operators that read long properties. Those below them keep their full batches."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Final

from memoradb.core import limits

from .exec.runtime.operator import Operator
from .optimize.planner import PhysicalPlan
from .plan.expr import Property, children
from .plan.properties import expressions_of

BATCH_ROWS_MIN: Final = 64
"""Later operators get the small batches too, so a few huge values must not make them work row by row."""


def output_rows(plan: PhysicalPlan, mean_bytes: Mapping[str, int]) -> dict[Operator, int]:
    """Return the rows that fit in ``BATCH_BYTES``, for each operator whose consumer reads a long property."""
    if plan.runs.keys_read is None:
        plan.runs.keys_read = [(reader, keys) for reader in plan.root.walk() if (keys := frozenset(_keys(reader)))]
    found: dict[Operator, int] = {}
    for reader, keys in plan.runs.keys_read:
        if row_bytes := sum(size for key, size in mean_bytes.items() if key in keys):
            found |= dict.fromkeys(reader.children, max(BATCH_ROWS_MIN, limits.BATCH_BYTES // row_bytes))
    return found


def _keys(operator: Operator) -> Iterator[str]:
    """Yield the property keys in an operator's own expressions."""
    waiting = expressions_of(operator)
    while waiting:
        expr = waiting.pop()
        if type(expr) is Property:
            yield expr.key
        waiting += children(expr)
