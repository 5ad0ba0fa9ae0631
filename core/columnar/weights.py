"""Arithmetic on row weights, which say how many equal rows one row of a batch stands for.

Weights saturate instead of overflowing. A pattern may have more matches than 64 bits can count, and LIMIT, DISTINCT or
EXISTS still have an answer. Only a reader of the exact number fails, through ``exact``.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from ..errors import ArithmeticOverflow
from ..values import INTEGER_MAX
from .columns import IntArray

SATURATED: Final = INTEGER_MAX
"""The weight that stands for at least this many rows."""


def product(a: IntArray, b: IntArray) -> IntArray:
    """Multiply weights element-wise."""
    if len(a) and int(a.max()) * int(b.max()) > SATURATED:
        return np.where(a > SATURATED // np.maximum(b, 1), SATURATED, a * b)
    return a * b


def multiplied(weight: IntArray | None, factor: IntArray) -> IntArray | None:
    """Multiply the weights of a batch by ``factor``. None stands for weights that are all 1."""
    if weight is None:
        return factor if (len(factor) and factor[0] != 1) or not (factor == 1).all() else None
    return product(weight, factor)


def summed(weights: IntArray, groups: IntArray, count: int) -> IntArray:
    """Sum ``weights`` for each of ``count`` groups."""
    addends = widened(weights)
    sums = np.zeros(count, addends.dtype)
    np.add.at(sums, groups, addends)
    return narrowed(sums)


def widened(weights: IntArray, start: int = 0) -> IntArray:
    """Return ``weights`` as Python integers if adding all of them to ``start`` could overflow, or else unchanged."""
    if len(weights) and start + int(weights.max()) * len(weights) > SATURATED:
        return weights.astype(object)
    return weights


def narrowed(sums: IntArray) -> IntArray:
    """Turn sums of ``widened`` weights into weights again."""
    return np.minimum(sums, SATURATED).astype(np.int64) if sums.dtype == object else sums


def exact(weights: IntArray) -> IntArray:
    """Return ``weights``; raise ArithmeticOverflow if one of them is saturated."""
    if len(weights) and weights.max() == SATURATED:
        raise ArithmeticOverflow("The number of rows does not fit 64 bits.")
    return weights
