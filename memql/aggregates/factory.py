"""Chooses the aggregator that computes an aggregate function."""

from __future__ import annotations

from ..functions.aggregate import AGGREGATES
from .aggregator import Aggregator
from .carried import Carried
from .collect import Collect
from .distinct import Distinct
from .extremes import Extreme
from .holistic import Gathered
from .statistics import KERNELS, Statistic
from .sums import Count, Sum


def aggregator(function: str, distinct: bool, has_groups: bool = True) -> Aggregator:
    """Create an aggregator for ``function``, whose name must be in lower case.

    Without groups, ``collect`` builds a Python list: all later rows share it as a constant, as they do a parameter.
    """
    if function == "carried":
        return Carried()
    if function in ("min", "max"):  # duplicates make no difference
        return Extreme(function == "max")
    if distinct:
        return Distinct(aggregator(function, False, has_groups), keeps_order=function not in ("count", "sum", "avg"))
    if function == "collect" and has_groups:
        return Collect()
    if function == "count":
        return Count()
    if function in ("sum", "avg"):
        return Sum(function == "avg")
    finish = AGGREGATES[function]
    assert finish is not None, f"{function} is declared without `finish`, so it needs an aggregator here"
    if function in KERNELS:
        return Statistic(finish, KERNELS[function])
    return Gathered(finish)
