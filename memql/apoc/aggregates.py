"""``apoc.agg.*``. Rows with a null are ignored. Percentiles are exact, where APOC's are those of a histogram."""

from __future__ import annotations

import statistics
from collections.abc import Callable, Sequence
from functools import reduce
from typing import Final

from memoradb.core import arithmetic
from memoradb.core.coercion import format_float
from memoradb.core.pieces import paced
from memoradb.core.semantics import order_key
from memoradb.core.values import NodeRef, PathRef, RelationshipRef, Value

from ..aggregates.holistic import deviation, discrete
from .declare import Map, function
from .lists import List, distinct, flatten

_SHARES: Final = (0.5, 0.75, 0.9, 0.95, 0.99)


def _extreme(choose: Callable[..., Value]) -> Callable[..., Map]:
    def best(items: List, values: List, limit: int = -1) -> Map:
        key = order_key(value := choose(paced(values), key=order_key, default=None))
        found = [item for item, one in zip(items, paced(values), strict=True) if order_key(one) == key]
        return {"items": found if limit < 0 else found[:limit], "value": value}

    return best


def _percentiles(values: List, shares: Sequence[float] = _SHARES) -> List:
    return [discrete(values, share) for share in shares]


for _signature, _text, _body in (
    ("first(ANY) ANY", "The first value.", lambda xs: xs[0] if xs else None),
    ("last(ANY) ANY", "The last value.", lambda xs: xs[-1] if xs else None),
    ("nth(ANY, INTEGER) ANY", "The value at an index.", lambda xs, i=0: xs[i] if -len(xs) <= i < len(xs) else None),
    (
        "slice(ANY, INTEGER, INTEGER) LIST",
        "Values from an index on.",
        lambda x, i=0, n=-1: x[i:] if n < 0 else x[i:][:n],
    ),
    ("product(NUMBER) NUMBER", "The product.", lambda xs: reduce(arithmetic.multiply, paced(xs)) if xs else 0),
    ("median(NUMBER) FLOAT", "The median.", lambda xs: float(statistics.median(xs)) if xs else None),
    ("percentiles(NUMBER, LIST<NUMBER>) LIST", "The values at some shares between 0 and 1.", _percentiles),
):
    function(f"agg.{_signature}", _text, _body, columns=1)

function("agg.maxItems(ANY, ANY, INTEGER) MAP", "The greatest `value` and its `items`.", _extreme(max), columns=2)
function("agg.minItems(ANY, ANY, INTEGER) MAP", "The least `value` and its `items`.", _extreme(min), columns=2)


@function("agg.statistics(NUMBER, LIST<NUMBER>) MAP", columns=1)
def _statistics(values: List, shares: Sequence[float] = _SHARES) -> Map:
    """A map of `total`, `min`, `minNonZero`, `max`, `mean`, `stdev` and percentiles."""
    least = min((value for value in values if value > 0), default=None)
    return {
        "total": len(values),
        "min": min(values, default=None),
        "minNonZero": least and float(least),
        "max": max(values, default=None),
        "mean": sum(values) / (len(values) or 1),
        "stdev": deviation(values, True),
    } | dict(zip((format_float(float(share)) for share in shares), _percentiles(values, shares), strict=True))


@function("agg.graph(ANY) MAP", columns=1)
def _graph(values: List) -> Map:
    """The different `nodes` and `relationships` in elements, paths, lists and maps."""

    def within(value: Value) -> Value:
        if type(value) is PathRef:
            return [*map(NodeRef, value.nodes), *map(RelationshipRef, value.relationships)]
        if type(value) in (list, dict):
            return flatten([*map(within, value.values() if type(value) is dict else value)])
        return value

    found = distinct(within(values))
    kinds = {"nodes": NodeRef, "relationships": RelationshipRef}
    return {name: [one for one in found if type(one) is kind] for name, kind in kinds.items()}
