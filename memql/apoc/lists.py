"""``apoc.coll.*``. Items are equal as for DISTINCT, and sets keep the order of first appearance."""

from __future__ import annotations

import math
import unicodedata
from collections import Counter
from collections.abc import Callable, Iterator
from itertools import accumulate, combinations, groupby
from typing import Any

from memoradb.core.concurrency.pieces import paced
from memoradb.core.errors import ArgumentError
from memoradb.core.scalars import arithmetic
from memoradb.core.scalars.allocation import joined_list, new_list
from memoradb.core.semantics import equivalence_key, less, order_key
from memoradb.core.temporal.duration import Duration
from memoradb.core.values import INTEGER_MAX, Value

from ..exec.runtime.context import Context
from ..functions.aggregate import deviation
from ..functions.collections import distinct, ordered
from ..kernels.compile import property_value
from .declare import Map, function, option, procedure
from .text import java_text

List = list[Value]


def _keys(items: List | None) -> list[Any]:
    return list(map(equivalence_key, paced(items or ())))


def counted(items: List | None) -> list[Map]:
    """A map of `item` and `count` for each different item."""
    counts = Counter(_keys(items)).values()
    return [{"item": item, "count": count} for item, count in zip(distinct(items or []), counts, strict=True)]


def _among(items: List, others: List | None, wanted: bool) -> List:
    keys = set(_keys(others))
    return [item for item, key in zip(items, _keys(items), strict=True) if (key in keys) is wanted]


def _both(one: List | None, other: List | None, join: Callable[[List, List], List]) -> Value:
    return other if one is None else one if other is None else join(one, other)


def _joined(*parts: List) -> List:
    return joined_list(parts, "apoc.coll")


def _index_of(items: List | None, value: Value) -> int:
    keys, key = _keys(items), equivalence_key(value)
    return keys.index(key) if value is not None and key in keys else -1


def _occurrences(items: List | None, value: Value) -> int:
    return 0 if value is None else _keys(items).count(equivalence_key(value))


def _has_all(items: List | None, wanted: List | None) -> bool:
    """Return whether a list has all wanted values. A null is never found."""
    return items is not None and wanted is not None and None not in wanted and not _among(wanted, items, False)


def _duplicates(items: List | None) -> List:
    seen: set[Any] = set()
    repeated: List = []
    for key, item in zip(_keys(items), items or (), strict=True):
        if key in seen:
            repeated.append(item)
        seen.add(key)
    return distinct(repeated)


def _without_equal_neighbours(items: List) -> List:
    kept = [next(run) for _, run in groupby(paced(items), equivalence_key)]
    return kept[1:] if kept and kept[0] is None else kept  # APOC starts as if it had just seen a null


def _is_less(first: Value, second: Value) -> bool:
    if type(first) is type(second) is Duration:  # `<` does not compare them
        return order_key(first) < order_key(second)
    return less(first, second) is True


def _extreme(items: List, is_better: Callable[[Value, Value], bool]) -> Value:
    """Return the best item that is not null. Of two that cannot be compared, the earlier stays."""
    best = None
    for item in paced(items):
        if best is None or is_better(item, best):
            best = item
    return best


def _integer_if_whole(number: Value) -> Value:
    is_whole = type(number) is float and number.is_integer() and abs(number) <= INTEGER_MAX
    return int(number) if is_whole else number


def _integer_sum(numbers: List) -> int:
    if not all(map(math.isfinite, paced(numbers))):
        raise ArgumentError("`apoc.coll.sumLongs` takes finite numbers.")
    return arithmetic.checked(sum(map(int, numbers)))


def _spliced(items: List, index: int, removed: int, added: List) -> List:
    """Replace items at an index. A list stays as it is if the index is outside it."""
    if not 0 <= index <= len(items) - (removed > 0) or removed < 0:
        return items
    return _joined(items[:index], added, items[index + removed :])


def _pairs(items: List | None, others: List | None) -> List:
    others = others or []
    return [[item, others[i] if i < len(others) else None] for i, item in enumerate(paced(items or ()))]


def _with_offset(items: List, offset: int) -> List:
    return [[item, items[i] if 0 <= i < len(items) else None] for i, item in enumerate(paced(items), offset)]


def _partition(items: List | None, size: int) -> List:
    if not items:
        return []
    if size < 1:
        raise ArgumentError(f"A part of a list has at least one item, not {size}.")
    return [items[start : start + size] for start in paced(range(0, len(items), size))]


function("coll.toSet(LIST) LIST")(distinct)
function("coll.frequencies(LIST?) LIST")(counted)
function("coll.sort(LIST?) LIST", "The list in ascending order.", lambda xs: ordered(xs))
function("coll.sum(LIST<NUMBER>) FLOAT", "The sum, as a float.", lambda xs: sum(map(float, xs)) if xs else None)
function("coll.sumLongs(LIST<NUMBER>) INTEGER", "The sum as integers.", _integer_sum)
function("coll.avg(LIST<NUMBER>) FLOAT", "The mean.", lambda xs: sum(xs) / len(xs) if xs else None)
function("coll.min(LIST) ANY", "The least item that is not null.", lambda xs: _extreme(xs, _is_less))
function(
    "coll.max(LIST) ANY",
    "The greatest item that is not null.",
    lambda xs: _extreme(xs, lambda item, best: _is_less(best, item)),
)
function(
    "coll.stdev(LIST<NUMBER>, BOOLEAN) NUMBER",
    "The standard deviation of a sample or, with false, of a population.",
    lambda xs, is_sample=True: _integer_if_whole(deviation(xs, not is_sample)) if xs else None,
)
function(
    "coll.runningTotal(LIST<NUMBER>) LIST",
    "The running sums.",
    lambda xs: [_integer_if_whole(total) for total in accumulate(paced(xs), arithmetic.add)] or None,
)
function("coll.reverse(LIST?) LIST", "The list backwards.", lambda xs: (xs or [])[::-1])
function("coll.indexOf(LIST?, ANY?) INTEGER", "The first index of a value, or -1.", _index_of)
function(
    "coll.contains|coll.containsSorted(LIST?, ANY?) BOOLEAN",
    "Whether the list has a value.",
    lambda xs, value: _index_of(xs, value) >= 0,
)
function(
    "coll.containsAll(LIST?, LIST?) BOOLEAN",
    "Whether the first list is not empty and has all items of the second.",
    lambda xs, ys: bool(xs) and _has_all(xs, ys),
)
function(
    "coll.containsAllSorted(LIST?, LIST?) BOOLEAN", "Whether the first list has all items of the second.", _has_all
)
function(
    "coll.isEqualCollection(LIST?, LIST?) BOOLEAN",
    "Whether two lists are equal but for their order.",
    lambda xs, ys: (xs is None) == (ys is None) and Counter(_keys(xs)) == Counter(_keys(ys)),
)
function(
    "coll.containsDuplicates(LIST?) BOOLEAN", "Whether an item repeats.", lambda xs: len({*_keys(xs)}) < len(xs or ())
)
function(
    "coll.different(LIST?) BOOLEAN",
    "Whether no item repeats.",
    lambda xs: xs is not None and len({*_keys(xs)}) == len(xs),
)
function("coll.duplicates(LIST?) LIST", "The items that repeat, in the order in which they do.", _duplicates)
function(
    "coll.duplicatesWithCount(LIST?) LIST",
    "A map of `item` and `count` for each item that repeats.",
    lambda xs: [one for one in counted(xs) if one["count"] > 1],
)
function(
    "coll.frequenciesAsMap(LIST?) MAP",
    "The count of each item, by its text.",
    lambda xs: {java_text(one["item"]): one["count"] for one in counted(xs)},
)
function("coll.occurrences(LIST?, ANY?) INTEGER", "How often a value occurs.", _occurrences)
function(
    "coll.dropDuplicateNeighbors(LIST) LIST",
    "The list without items that equal the one before, and without nulls at its start.",
    _without_equal_neighbours,
)
function("coll.unionAll(LIST?, LIST?) LIST", "One list after the other.", lambda xs, ys: _both(xs, ys, _joined))
function(
    "coll.union(LIST?, LIST?) LIST",
    "The different items of both lists.",
    lambda xs, ys: _both(xs, ys, lambda xs, ys: distinct(_joined(xs, ys))),
)
function(
    "coll.disjunction(LIST?, LIST?) LIST",
    "The different items that only one list has.",
    lambda xs, ys: _both(xs, ys, lambda xs, ys: distinct(_among(xs, ys, False) + _among(ys, xs, False))),
)
function(
    "coll.intersection(LIST?, LIST?) LIST",
    "The different items that both lists have.",
    lambda xs, ys: distinct(_among(xs or [], ys, True)),
)
function(
    "coll.subtract(LIST, LIST?) LIST",
    "The different items that the second list lacks.",
    lambda xs, ys: xs if ys is None else distinct(_among(xs, ys, False)),
)
function("coll.removeAll(LIST, LIST?) LIST", "All items that the second list lacks.", lambda x, y: _among(x, y, False))
function(
    "coll.set(LIST, INTEGER, ANY?) LIST",
    "The list with one item replaced, unless by null.",
    lambda xs, index, value: xs if value is None else _spliced(xs, index, 1, [value]),
)
function(
    "coll.insert(LIST, INTEGER, ANY?) LIST",
    "The list with a new item, unless that is null.",
    lambda xs, index, value: xs if value is None else _spliced(xs, index, 0, [value]),
)
function(
    "coll.insertAll(LIST, INTEGER, LIST?) LIST", "The list with new items.", lambda x, i, y: _spliced(x, i, 0, y or [])
)
function(
    "coll.remove(LIST, INTEGER, INTEGER) LIST",
    "The list without one item, or a number of items, at an index.",
    lambda xs, index, length=1: _spliced(xs, index, length, []),
)
function(
    "coll.zip(LIST, LIST) LIST", "Pairs of the items at the same index.", lambda xs, ys: _pairs(xs, ys) if ys else []
)
function(
    "coll.pairs(LIST) LIST",
    "Each item with the next, the last with null; no pair for a single item.",
    lambda xs: _with_offset(xs, 1) if len(xs) > 1 else [],
)
function("coll.pairsMin(LIST) LIST", "Each item but the last with the next.", lambda xs: _with_offset(xs, 1)[:-1])
function("coll.pairWithOffset(LIST, INTEGER) LIST", "Each item with the one at a distance.", _with_offset)
function("coll.partition(LIST?, INTEGER) LIST", "The list in parts of a size.", _partition)
procedure("coll.zipToRows(list1 LIST?, list2 LIST?) value LIST", "Pair the items at the same index.", _pairs)
procedure("coll.pairWithOffset(coll LIST, offset INTEGER) value LIST", "Pair items at a distance.", _with_offset)
procedure("coll.partition(coll LIST?, batchSize INTEGER) value LIST", "Cut a list into parts of a size.", _partition)


@procedure("coll.split(coll LIST?, value ANY?) value LIST")
def _split(items: List | None, value: Value) -> Iterator[List]:
    """Cut a list at each occurrence of a value."""
    key = equivalence_key(value)
    runs = groupby(items or (), lambda item: item is not None and equivalence_key(item) == key)
    return (list(run) for is_cut, run in runs if not is_cut)


@function("coll.fill(ANY?, INTEGER) LIST")
def _fill(item: Value, count: int) -> List:
    """A list that repeats a value."""
    made = new_list(count, "apoc.coll.fill")
    made += (item for _ in paced(range(count)))
    return made


@function("coll.flatten(LIST?, BOOLEAN) LIST")
def flatten(items: List | None, recursive: bool = False) -> List:
    """The list with inner lists replaced by their items; with true, at every depth."""
    inner = ([x] if type(x) is not list else flatten(x, True) if recursive else x for x in paced(items or ()))
    return _joined(*inner)


@function("coll.combinations(LIST?, INTEGER, INTEGER) LIST")
def _combinations(items: List | None, least: int, most: int = -1) -> List:
    """All choices of a number of items, or of each number in a range."""
    sizes = range(least, (least if most == -1 else most) + 1)
    if not items or least < 1 or sizes.stop > len(items) + 1:
        return []
    total = 0
    for size in sizes:  # checked before the next count, which can itself be huge
        new_list(total := min(total + math.comb(len(items), size), 1 << 62), "apoc.coll.combinations")
    made = new_list(total, "apoc.coll.combinations", 56 + 8 * sizes.stop)
    for size in sizes:  # APOC orders them by their last item first
        backwards = combinations(items[::-1], size)
        made += [list(next(backwards))[::-1] for _ in paced(range(math.comb(len(items), size)))][::-1]
    return made


@function("coll.sortMulti(LIST?, LIST<STRING>?, INTEGER, INTEGER) LIST")
def _sort_multi(
    context: Context, maps: List | None, keys: list[str] | None = None, limit: int = -1, skip: int = 0
) -> List:
    """Maps sorted by keys, each descending unless it starts with `^`; then a limit and a number to skip."""
    found = maps or []
    for key in reversed(keys or ()):
        step, name = 1 if key.startswith("^") else -1, key.removeprefix("^")
        values = [property_value(item, name, context) for item in paced(found)]
        ranks = [(value is not None, order_key(value)) for value in values]
        found = [found[i] for i in ordered(list(range(len(found)))[::step], ranks.__getitem__)[::step]]
    found = found[max(skip, 0) :]
    return found if limit < 0 else found[:limit]


function(
    "coll.sortMaps|coll.sortNodes(LIST?, STRING) LIST",
    "Maps or nodes sorted by a key, descending unless it starts with `^`.",
    lambda context, items, key: _sort_multi(context, items, [key]),
)


@function("coll.sortText(LIST<STRING>?, MAP?) LIST")
def _sort_text(texts: list[str] | None, config: Map | None = None) -> List:
    """Strings sorted by their letters, then by accents, then by case."""
    if not (option(config, "locale", "STRING") or "en").startswith("en"):
        raise ArgumentError("The only locale of `apoc.coll.sortText` is 'en'.")

    def key(text: str) -> tuple[str, ...]:
        apart = unicodedata.normalize("NFD", text.casefold())
        return "".join(c for c in apart if not unicodedata.combining(c)), apart, text.swapcase()

    return ordered(texts, key)


@function("coll.randomItems(LIST?, INTEGER, BOOLEAN) LIST")
def random_items(context: Context, items: List | None, count: int, may_repeat: bool = False) -> List:
    """A number of random items; with true, they may repeat."""
    if not may_repeat or not items:
        return _shuffle(context, items)[: max(count, 0)]
    made = new_list(count, "apoc.coll.randomItems")
    made += (items[int(context.random.random() * len(items))] for _ in paced(range(count)))
    return made


@function("coll.shuffle(LIST?) LIST")
def _shuffle(context: Context, items: List | None) -> List:
    """The list in random order."""
    return [item for _, item in ordered([(context.random.random(), x) for x in paced(items or ())], lambda p: p[0])]


function(
    "coll.randomItem(LIST) ANY",
    "A random item.",
    lambda context, items: random_items(context, items, 1, True)[0] if items else None,
)
