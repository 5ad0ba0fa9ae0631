"""Comparison kernels for temporal columns. Mixed types and null constants fall back to scalar evaluation.

Values compare lexicographically by their component arrays; see ``core.temporal.columns``.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import partial
from typing import Any

import numpy as np

from memoradb.core.columnar.columns import BoolArray, Column, ConstantColumn, Kind, TypedColumn, concat, lift
from memoradb.core.numeric.array_sets import is_in
from memoradb.core.temporal.columns import KINDS, TemporalColumn, comparable_arrays

from .grouping import column_codes

_STRICT: dict[str, Callable[[Any, Any], Any]] = {"<": np.less, "<=": np.less, ">": np.greater, ">=": np.greater}
_LAST: dict[str, Callable[[Any, Any], Any]] = {
    "<": np.less,
    "<=": np.less_equal,
    ">": np.greater,
    ">=": np.greater_equal,
}


def _operands(a: Column, b: Column) -> tuple[TemporalColumn, TemporalColumn] | None:
    """Return both operands as temporal columns of one type, or None. A constant becomes one broadcast row."""
    if isinstance(a, TemporalColumn):
        right = _side(b)
        return (a, right) if right is not None and right.kind == a.kind else None
    left = _side(a)
    return (left, b) if left is not None and isinstance(b, TemporalColumn) and left.kind == b.kind else None


def _side(column: Column) -> TemporalColumn | None:
    if isinstance(column, ConstantColumn) and type(column.value) in KINDS:
        column = lift([column.value])
    return column if isinstance(column, TemporalColumn) else None


def _mask(a: TemporalColumn, b: TemporalColumn) -> BoolArray | None:
    return b.mask if a.mask is None else a.mask if b.mask is None else a.mask | b.mask


def _compare(
    strict: Callable[[Any, Any], Any] | None, last: Callable[[Any, Any], Any], a: Column, b: Column
) -> Column | None:
    """Compare lexicographically: the last arrays by ``last``, and earlier ones by ``strict``, which ``=`` lacks."""
    sides = _operands(a, b)
    if sides is None:
        return None
    x, y = (side.arrays[0] for side in sides)
    verdict = last(x, y)
    # The first array decides nearly all rows, so fractions and zones are read only where it ties.
    if len(sides[0].arrays) > 1 and len(ties := np.flatnonzero(x == y)):
        one, other = comparable_arrays(*(side if len(side) == 1 else side.take(ties) for side in sides))
        tied = last(one[-1], other[-1])
        for x, y in zip(reversed(one[1:-1]), reversed(other[1:-1]), strict=True):
            tied &= x == y
            if strict is not None:
                tied |= strict(x, y)
        verdict[ties] = tied
    return TypedColumn(Kind.BOOLEAN, verdict, _mask(*sides))


def equal(a: Column, b: Column) -> Column | None:
    """Compute ``=``. Zoned values must agree in both instant and zone."""
    return _compare(None, np.equal, a, b)


def ordered(operator: str) -> Callable[[Column, Column], Column | None]:
    """Build the kernel for ``<``, ``<=``, ``>`` or ``>=``."""
    return partial(_compare, _STRICT[operator], _LAST[operator])


def in_values(a: TemporalColumn, values: Sequence[Any]) -> Column | None:
    """Compute ``IN`` against a null-free list of values of the column's type."""
    wanted = lift(list(values))
    if not isinstance(wanted, TemporalColumn) or wanted.kind != a.kind or wanted.mask is not None:
        return None
    codes = column_codes(concat([a, wanted]))
    return TypedColumn(Kind.BOOLEAN, is_in(codes[: len(a)], codes[len(a) :]), a.mask)
