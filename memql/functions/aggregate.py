"""Declarations of the aggregate functions; ``memql.aggregates`` computes them."""

from __future__ import annotations

from ..types import Type
from .registry import declare_aggregate

_SUMMED = Type.NUMBER | Type.DURATION

declare_aggregate("count", (Type.ANY,), Type.INTEGER, "How many values are not null; count(*) counts rows.")
declare_aggregate("sum", (_SUMMED,), _SUMMED, "The sum; 0 for no values.")
declare_aggregate("avg", (_SUMMED,), Type.FLOAT | Type.DURATION, "The mean; null for no values.")
declare_aggregate("min", (Type.ANY,), Type.ANY, "The least value by the order of ORDER BY.")
declare_aggregate("max", (Type.ANY,), Type.ANY, "The greatest value by the order of ORDER BY.")
declare_aggregate("collect", (Type.ANY,), Type.LIST, "The values as a list, nulls left out.")
declare_aggregate("percentileCont", (Type.NUMBER, Type.NUMBER), Type.FLOAT, "A percentile, interpolated.")
declare_aggregate("percentileDisc", (Type.NUMBER, Type.NUMBER), Type.NUMBER, "A percentile, one of the values.")
declare_aggregate("stDev", (Type.NUMBER,), Type.FLOAT, "The standard deviation of a sample.")
declare_aggregate("stDevP", (Type.NUMBER,), Type.FLOAT, "The standard deviation of a population.")
