"""Kernels for functions of one number, and for ``rand``.

Logarithms, ``exp`` and trigonometry have none: NumPy's results can differ from those of ``math`` in the last bit.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Final, TypeAlias

import numpy as np
from numpy.typing import NDArray

from memoradb.core.columnar.columns import Column, ConstantColumn, Kind, TypedColumn
from memoradb.core.concurrency.pieces import paced
from memoradb.core.rng import Random
from memoradb.core.values import INTEGER_MIN

from ..functions.registry import lookup

NUMERIC: Final = "numeric"
"""The name that disables all of ``KERNELS``."""

_DECIMALS_MAX: Final = 22
"""The exponent of the largest power of ten that a float holds exactly."""

_Compute: TypeAlias = Callable[[NDArray[Any]], NDArray[Any] | None]


def _kernel(compute: _Compute) -> Callable[..., Column | None]:
    """Make a kernel from a function of an array of integers or floats. It declines further arguments."""

    def kernel(column: Column, *more: Column) -> Column | None:
        if more or not isinstance(column, TypedColumn) or column.kind not in (Kind.INTEGER, Kind.FLOAT):
            return None
        with np.errstate(all="ignore"):  # IEEE: infinities and NaN are values
            found = compute(column.data)
        if found is None:
            return None
        return TypedColumn(Kind.FLOAT if found.dtype.kind == "f" else Kind.INTEGER, found, column.mask)

    return kernel


def _unless_least(compute: _Compute) -> _Compute:
    """Decline the least integer, whose opposite overflows."""
    return lambda x: None if x.dtype.kind == "i" and (x == INTEGER_MIN).any() else compute(x)


def _integers(x: NDArray[Any]) -> NDArray[Any] | None:
    return x.astype(np.int64) if x.dtype.kind == "i" or (np.abs(x) < 2.0**63).all() else None


def _floats(x: NDArray[Any]) -> NDArray[np.float64]:
    return x.astype(np.float64)


def _rounded(x: NDArray[np.float64]) -> NDArray[np.float64]:
    below = np.floor(x)
    return below + (x - below >= 0.5)


def _rounded_to(x: NDArray[np.float64], decimals: int) -> NDArray[np.float64]:
    """Round to ``decimals`` places. Near a tie a number's decimal text decides, so the scalar function gets those."""
    if not decimals:
        return _rounded(x)
    scale = float(10**decimals)
    scaled = x * scale
    nearest = np.rint(scaled)
    found = nearest / scale + 0.0
    # The product is less than two units in the last place from that of the text. NaN and infinities fail this test.
    is_clear = 0.5 - np.abs(scaled - nearest) > 2 * np.spacing(np.abs(scaled))
    if not is_clear.all():
        scalar = lookup("round")
        assert scalar is not None
        found[~is_clear] = [scalar.evaluate(number, decimals) for number in paced(x[~is_clear].tolist())]
    return found


def _round(column: Column, precision: Column | None = None, *mode: Column) -> Column | None:
    """Compute ``round`` without a mode, and with the same precision for all rows."""
    if precision is not None and not isinstance(precision, ConstantColumn):
        return None
    decimals = 0 if precision is None else precision.value
    if type(decimals) is not int or not 0 <= decimals <= _DECIMALS_MAX:
        return None
    return _kernel(lambda x: _rounded_to(_floats(x), decimals))(column, *mode)


def random_floats(source: Random, count: int) -> Column:
    """Compute ``rand()`` for ``count`` rows.

    Python makes a float from the upper 27 and 26 bits of two words. So does this, and a seeded source therefore gives
    the same numbers as it does row by row.
    """
    words = np.frombuffer(source.bytes(8 * count), "<u4")
    return TypedColumn(Kind.FLOAT, ((words[::2] >> 5) * 2.0**26 + (words[1::2] >> 6)) * 2.0**-53)


_FUNCTIONS: Final[dict[str, _Compute]] = {
    "unary -": _unless_least(np.negative),
    "abs": _unless_least(np.abs),
    "sign": lambda x: (x > 0).astype(np.int64) - (x < 0),
    "floor": lambda x: np.floor(_floats(x)) + 0.0,  # the sum turns -0.0 into 0.0
    "ceil": lambda x: np.ceil(_floats(x)) + 0.0,
    "sqrt": lambda x: np.sqrt(_floats(x)),
    "tofloat": _floats,
    "tointeger": _integers,
}
KERNELS: Final = {name: _kernel(compute) for name, compute in _FUNCTIONS.items()} | {"round": _round}
