"""Chooses the aggregator that computes an aggregate function."""

from __future__ import annotations

from ..functions.aggregate import AGGREGATES
from .aggregator import Aggregator
from .carried import Carried
from .distinct import Distinct
from .extremes import Extreme
from .holistic import Gathered, Percentile
from .sums import Count, Sum


def aggregator(function: str, distinct: bool) -> Aggregator:
    """Create an aggregator for ``function``, whose name must be in lower case."""
    if function == "carried":
        return Carried()
    if function in ("min", "max"):  # duplicates make no difference
        return Extreme(function == "max")
    if distinct:
        return Distinct(aggregator(function, False), keeps_order=function not in ("count", "sum", "avg"))
    if function == "count":
        return Count()
    if function in ("sum", "avg"):
        return Sum(function == "avg")
    if function in ("percentilecont", "percentiledisc"):
        return Percentile(function == "percentilecont")
    finish = AGGREGATES[function]
    assert finish is not None, f"{function} is declared without `finish`, so it needs an aggregator here"
    return Gathered(finish)
