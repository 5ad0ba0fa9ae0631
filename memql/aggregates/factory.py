"""Chooses the aggregator that computes an aggregate function."""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from memoradb.core.columns import lift
from memoradb.core.footprint import step_size
from memoradb.core.pieces import slices
from memoradb.core.values import Value

from .aggregator import Aggregator
from .carried import Carried
from .extremes import Extreme
from .holistic import Gathered, Percentile, deviation, discrete, interpolated
from .sums import Count, CountDistinct, Sum


def _added(values: list[Value], mean: bool) -> Value:
    total = Sum(mean)
    total.grow(1)
    for some in slices(values, step_size(values)):
        total.update(None, [lift(some)], None, len(some))
    return total.result().item(0)


_FINISH: Final[dict[str, Callable[[list[Value], Value], Value]]] = {
    "collect": lambda values, _: values,
    "percentilecont": interpolated,
    "percentiledisc": discrete,
    "stdev": lambda values, _: deviation(values, False),
    "stdevp": lambda values, _: deviation(values, True),
    "sum": lambda values, _: _added(values, False),
    "avg": lambda values, _: _added(values, True),
}


def aggregator(function: str, distinct: bool) -> Aggregator:
    """Create an aggregator for ``function``, whose name must be in lower case."""
    if function == "count":
        return CountDistinct() if distinct else Count()
    if function == "carried":
        return Carried()
    if function in ("min", "max"):
        return Extreme(function == "max")
    if function in ("sum", "avg") and not distinct:
        return Sum(function == "avg")
    if function in ("percentilecont", "percentiledisc") and not distinct:
        return Percentile(function == "percentilecont")
    return Gathered(_FINISH[function], distinct)
