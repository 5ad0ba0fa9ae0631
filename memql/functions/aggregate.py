"""Declarations of the aggregate functions; ``memql.aggregates`` computes them."""

from __future__ import annotations

from ..types import Type
from .registry import declare_aggregate

_SUMMED = Type.NUMBER | Type.DURATION

declare_aggregate("count", (Type.ANY,), Type.INTEGER, "The number of non-null values; count(*) counts rows.")
declare_aggregate("sum", (_SUMMED,), _SUMMED, "The sum; 0 for no values.")
declare_aggregate("avg", (_SUMMED,), Type.FLOAT | Type.DURATION, "The mean; null for no values.")
declare_aggregate("min", (Type.ANY,), Type.ANY, "The smallest value in ORDER BY order.")
declare_aggregate("max", (Type.ANY,), Type.ANY, "The largest value in ORDER BY order.")
declare_aggregate("collect", (Type.ANY,), Type.LIST, "A list of the non-null values.")
declare_aggregate(
    "percentileCont", (Type.NUMBER, Type.NUMBER), Type.FLOAT, "A percentile, interpolated between values."
)
declare_aggregate("percentileDisc", (Type.NUMBER, Type.NUMBER), Type.NUMBER, "A percentile, without interpolation.")
declare_aggregate("stDev", (Type.NUMBER,), Type.FLOAT, "The standard deviation of a sample.")
declare_aggregate("stDevP", (Type.NUMBER,), Type.FLOAT, "The standard deviation of a population.")
