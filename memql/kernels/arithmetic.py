"""Arithmetic kernels. They defer to scalar evaluation for non-numeric columns and wherever a row may raise."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

import numpy as np

from memoradb.core.columnar.columns import BoolArray, Column, ConstantColumn, Kind, TypedColumn
from memoradb.core.values import INTEGER_MAX, INTEGER_MIN


def _side(column: Column, length: int) -> tuple[Kind, Any, BoolArray | None] | None:
    if isinstance(column, TypedColumn) and column.kind in (Kind.INTEGER, Kind.FLOAT):
        return column.kind, column.data, column.mask
    if isinstance(column, ConstantColumn):
        if type(column.value) is int:
            return Kind.INTEGER, column.value, None
        if type(column.value) is float:
            return Kind.FLOAT, column.value, None
    return None


def _bounds(data: Any) -> tuple[int, int]:
    if isinstance(data, int):
        return data, data
    return (int(data.min()), int(data.max())) if len(data) else (0, 0)


def _integers(name: str, x: Any, y: Any, mask: BoolArray | None) -> Any:
    """Apply an operator to integers, or return None if a row may overflow or divide by zero.

    The operands' ranges rule out overflow, which is cheaper than checking every row.
    """
    (a, b), (c, d) = _bounds(x), _bounds(y)
    if name in ("/", "%"):
        y = y if mask is None else np.where(mask, 1, y)
        if a == INTEGER_MIN or (c <= 0 <= d and not np.all(y)):
            return None
        rest = np.fmod(x, y)  # has the sign of x, unlike NumPy's %
        return rest if name == "%" else (x - rest) // y
    if name == "+":
        low, high = a + c, b + d
    elif name == "-":
        low, high = a - d, b - c
    else:
        products = (a * c, a * d, b * c, b * d)
        low, high = min(products), max(products)
    return _COMPUTE[name](x, y) if low >= INTEGER_MIN and high <= INTEGER_MAX else None


_COMPUTE: dict[str, Callable[[Any, Any], Any]] = {
    "+": np.add,
    "-": np.subtract,
    "*": np.multiply,
    "/": np.true_divide,
    "%": np.fmod,
    "^": np.float_power,  # calls C's pow, as math.pow does; np.power can differ from that in the last bit
}
ARITHMETIC = tuple(_COMPUTE)
"""The operators that have a kernel here."""


def arithmetic_kernel(name: str) -> Callable[[Column, Column], Column | None] | None:
    """Return the kernel for an operator in ``ARITHMETIC``, or None for others."""
    compute = _COMPUTE.get(name)
    if compute is None:
        return None

    def kernel(a: Column, b: Column) -> Column | None:
        if isinstance(a, ConstantColumn) and isinstance(b, ConstantColumn):
            return None
        length = len(a)
        x, y = _side(a, length), _side(b, length)
        if x is None or y is None:
            return None
        mask = x[2] if y[2] is None else y[2] if x[2] is None else x[2] | y[2]
        if x[0] == Kind.INTEGER and y[0] == Kind.INTEGER and name != "^":
            found = _integers(name, x[1], y[1], mask)
            return None if found is None else TypedColumn(Kind.INTEGER, found, mask)
        with np.errstate(all="ignore"):  # IEEE: infinities and NaN are values
            found = compute(x[1], y[1]).astype(np.float64)
        if name == "^" and np.isinf(found).any():  # its sign can differ from MemQL's, as for -0.0 ^ -1
            return None
        return TypedColumn(Kind.FLOAT, found, mask)

    return kernel
