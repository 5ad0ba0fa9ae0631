"""``apoc.agg.*``. Rows with a null are ignored. Percentiles are exact, where APOC's are those of a histogram."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from functools import reduce
from typing import Final

from memoradb.core.concurrency.pieces import paced
from memoradb.core.scalars import arithmetic
from memoradb.core.scalars.coercion import format_float
from memoradb.core.semantics import order_key
from memoradb.core.values import Node, NodeRef, Path, PathRef, Relationship, RelationshipRef, Value

from ..exec.runtime.context import Context
from ..functions.aggregate import deviation, discrete, interpolated
from ..functions.graph import end_of
from .declare import Map, function
from .elements import path_elements
from .lists import List, distinct

_SHARES: Final = (0.5, 0.75, 0.9, 0.95, 0.99)


def _extreme(choose: Callable[..., Value]) -> Callable[..., Map]:
    def best(items: List, values: List, limit: int = -1) -> Map:
        key = order_key(value := choose(paced(values), key=order_key, default=None))
        found = [item for item, one in zip(items, paced(values), strict=True) if order_key(one) == key]
        return {"items": found if limit < 0 else found[: max(limit, 1)], "value": value}

    return best


def _percentiles(values: List, shares: Sequence[float | None] = _SHARES) -> List:
    if float in map(type, values):
        values = [float(value) for value in paced(values)]
    return [None if share is None else discrete(values, share) for share in shares]


def _median(values: List) -> Value:
    return interpolated([value for value in paced(values) if type(value) in (int, float)], 0.5)


def _slice(values: List, start: int = 0, length: int = -1) -> List:
    stop = len(values) if length == -1 else max(start + length, 0)
    return values[max(start, 0) : stop]


for _signature, _text, _body in (
    ("first(ANY) ANY", "The first value.", lambda xs: xs[0] if xs else None),
    ("last(ANY) ANY", "The last value.", lambda xs: xs[-1] if xs else None),
    ("nth(ANY, INTEGER) ANY", "The value at an index.", lambda xs, i=0: xs[i] if -len(xs) <= i < len(xs) else None),
    ("slice(ANY, INTEGER, INTEGER) LIST", "Values from an index on.", _slice),
    ("product(NUMBER) NUMBER", "The product.", lambda xs: reduce(arithmetic.multiply, paced(xs)) if xs else 0.0),
    ("median(ANY) FLOAT", "The median of the numbers among the values.", _median),
    ("percentiles(NUMBER, LIST<NUMBER?>) LIST", "The values at some shares between 0 and 1.", _percentiles),
):
    function(f"agg.{_signature}", _text, _body, columns=1)

function("agg.maxItems(ANY, ANY, INTEGER) MAP", "The greatest `value` and its `items`.", _extreme(max), columns=2)
function("agg.minItems(ANY, ANY, INTEGER) MAP", "The least `value` and its `items`.", _extreme(min), columns=2)


@function("agg.statistics(NUMBER, LIST<NUMBER?>) MAP", columns=1)
def _statistics(values: List, shares: Sequence[float | None] = _SHARES) -> Map:
    """A map of `total`, `min`, `minNonZero`, `max`, `mean`, `stdev` and percentiles."""
    least = min((value for value in values if value > 0), default=None)
    known = [share for share in shares if share is not None] if values else []
    return {
        "total": len(values),
        "min": min(values, default=None),
        "minNonZero": least and float(least),
        "max": max(values, default=None),
        "mean": sum(values) / (len(values) or 1),
        "stdev": deviation(values, True),
    } | dict(zip((format_float(float(share)) for share in known), _percentiles(values, known), strict=True))


def _elements(context: Context, value: Value) -> Iterator[Value]:
    """Yield the nodes and relationships in a value, and the ends of the relationships."""
    if type(value) in (NodeRef, Node):
        yield value
    elif type(value) in (RelationshipRef, Relationship):
        yield from (end_of(context, value, 0), value, end_of(context, value, 1))
    elif type(value) in (PathRef, Path):
        yield from path_elements(value)
    elif type(value) in (list, dict):
        for item in paced(value.values() if type(value) is dict else value):
            yield from _elements(context, item)


@function("agg.graph(ANY) MAP", columns=1)
def _graph(context: Context, values: List) -> Map:
    """The distinct `nodes` and `relationships` in elements, paths, lists and maps, with relationships' endpoints."""
    found = distinct(list(_elements(context, values)))
    return {
        "nodes": [element for element in found if type(element) in (NodeRef, Node)],
        "relationships": [element for element in found if type(element) in (RelationshipRef, Relationship)],
    }
