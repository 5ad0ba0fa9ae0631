"""``apoc.map.*``."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from memoradb.core import limits
from memoradb.core.concurrency.pieces import paced
from memoradb.core.errors import ArgumentError
from memoradb.core.semantics import equivalence_key
from memoradb.core.values import NodeRef, Value

from ..exec.runtime.context import Context
from ..functions.graph import properties_of
from ..kernels.compile import property_value
from .declare import Map, function, option
from .elements import has_properties
from .text import java_text


def _from_pairs(pairs: Sequence[Sequence[Value]] | None) -> Map:
    """Make a map from pairs, without those whose key is null."""
    entries: Map = {}
    for pair in paced(pairs or ()):
        if pair and pair[0] is not None:
            entries[java_text(pair[0])] = pair[1] if len(pair) > 1 else None
    return entries


def from_lists(keys: Sequence[Value] | None, values: Sequence[Value] | None) -> Map:
    """A map from a list of keys and a list of values."""
    if len(keys or ()) != len(values or ()):
        raise ArgumentError("There must be as many keys as values.")
    return _from_pairs(list(zip(keys or (), values or (), strict=True)))


def _from_values(flat: list[Value] | None) -> Map:
    return from_lists(flat[::2], flat[1::2]) if flat else {}


def _set(entries: Map | None, more: Map | None) -> Map:
    return (entries or {}) | (more or {})


function("map.fromPairs(LIST<LIST>?) MAP", "A map from pairs of key and value.", _from_pairs)
function("map.fromLists(LIST?, LIST?) MAP")(from_lists)
function("map.fromValues(LIST?) MAP", "A map from keys and values in turn.", _from_values)
function("map.merge(MAP?, MAP?) MAP", "The entries of two maps; the second wins.", _set)
function(
    "map.setKey|map.setEntry(MAP?, STRING?, ANY?) MAP",
    "The map with an entry.",
    lambda entries, key, value: _set(entries, _from_pairs([(key, value)])),
)
function("map.setPairs(MAP?, LIST<LIST>?) MAP", "The map with more pairs.", lambda m, ps: _set(m, _from_pairs(ps)))
function(
    "map.setLists(MAP?, LIST?, LIST?) MAP",
    "The map with more keys and values.",
    lambda m, k, v: _set(m, from_lists(k, v)),
)
function(
    "map.setValues(MAP?, LIST?) MAP", "The map with keys and values in turn.", lambda m, x: _set(m, _from_values(x))
)
function(
    "map.mergeList(LIST) MAP",
    "The entries of all maps; later ones win.",
    lambda context, maps: {k: v for one in paced(maps) for k, v in properties_of(context, one, "mergeList").items()},
)
function(
    "map.values(MAP, LIST<STRING?>?, BOOLEAN) LIST",
    "The values of some keys; with true, null for those that are missing.",
    lambda m, keys=None, with_nulls=False: [m.get(key) for key in keys or () if with_nulls or key in m],
)
function(
    "map.sortedProperties(MAP, BOOLEAN) LIST",
    "Pairs of key and value, sorted by key; with false, case matters.",
    lambda m, ignore_case=True: [[key, m[key]] for key in sorted(m, key=str.lower if ignore_case else None)],
)


@function("map.get(MAP, STRING, ANY?, BOOLEAN) ANY")
def _get(entries: Map, key: str, default: Value = None, fail: bool = True) -> Value:
    """The value of a key, or a default. Without both it fails, unless the last argument is false."""
    if key not in entries and default is None and fail:
        raise ArgumentError(f"The map has no key `{key[:100]}`.", hint="Give a default, or write map[key].")
    return entries.get(key, default)


@function("map.mget(MAP, LIST<STRING>, LIST?, BOOLEAN) LIST")
def _mget(entries: Map, keys: list[str], defaults: list[Value] | None = None, fail: bool = True) -> list[Value]:
    """The values of some keys, with defaults as for `apoc.map.get`."""
    given = dict(enumerate(defaults or ()))
    return [_get(entries, key, given.get(i), fail and i not in given) for i, key in enumerate(keys)]


function(
    "map.submap(MAP, LIST<STRING>, LIST?, BOOLEAN) MAP",
    "The entries of some keys, with defaults as for `apoc.map.get`.",
    lambda m, keys, defaults=None, fail=True: from_lists(keys, _mget(m, keys, defaults, fail)),
)


@function("map.removeKeys(MAP, LIST<STRING?>, MAP?) MAP")
def _remove(entries: Map, keys: Iterable[str], config: Map | None = None) -> Map:
    """The map without some keys; with `{recursive: true}`, also inner maps, which go when they become empty."""
    unwanted = set(keys)
    kept = {key: value for key, value in paced(entries.items()) if key not in unwanted}
    if not option(config, "recursive", "BOOLEAN"):
        return kept

    def inner(value: Value) -> Value:
        if type(value) is list:
            return [item for item in map(inner, value) if item != {}]
        return _remove(value, unwanted, config) if type(value) is dict else value

    return {key: found for key, value in kept.items() if (found := inner(value)) not in ({}, []) or value == []}


function("map.removeKey(MAP, STRING?, MAP?) MAP", "The map without a key.", lambda m, k, c=None: _remove(m, [k], c))


@function("map.clean(MAP, LIST<STRING?>?, LIST?) MAP")
def _clean(entries: Map, keys: list[str] | None, values: list[Value] | None) -> Map:
    """The map without some keys, some values, and nulls. A string also removes the numbers and booleans it spells."""
    unwanted = {None, *map(equivalence_key, values or ())}

    def is_unwanted(value: Value) -> bool:
        return equivalence_key(value) in unwanted or (
            type(value) in (int, float, bool) and java_text(value) in unwanted
        )

    return {key: value for key, value in _remove(entries, keys or ()).items() if not is_unwanted(value)}


@function("map.flatten(MAP, STRING?) MAP")
def _flatten(entries: Map, delimiter: str | None = None) -> Map:
    """The map with the entries of inner maps under joined keys."""
    delimiter = "." if delimiter is None else delimiter
    flat = {}
    for key, value in paced(entries.items()):
        inner = _flatten(value, delimiter) if type(value) is dict else None
        flat |= {key: value} if inner is None else {key + delimiter + name: one for name, one in inner.items()}
    return flat


@function("map.unflatten(MAP, STRING?) MAP")
def _unflatten(entries: Map, delimiter: str | None = None) -> Map:
    """The map with joined keys turned into inner maps."""
    root: Map = {}
    made = {id(root)}  # the maps that may be changed
    for key, value in paced(entries.items()):
        *way, last = key.split(delimiter or ".", limits.VALUE_DEPTH_MAX - 1)
        level = root
        for step in way:
            if id(inner := level.get(step)) not in made:
                level[step] = dict(inner) if type(inner) is dict else {}
                made.add(id(level[step]))
            level = level[step]
        level[last] = value
    return root


@function("map.groupByMulti(LIST, STRING) MAP")
def _groups(context: Context, items: list[Value], key: str) -> Map:
    """Lists of maps or elements, by their value of a key."""
    groups: Map = {}
    for item in paced(items):
        value = property_value(item, key, context) if has_properties(item) else None
        if value is not None:
            groups.setdefault(java_text(value), []).append(item)
    return groups


@function("map.groupBy(LIST, STRING) MAP")
def _group_by(context: Context, items: list[Value], key: str) -> Map:
    """Maps or elements by their value of a key; the last wins."""
    return {value: group[-1] for value, group in _groups(context, items, key).items()}


function(
    "map.fromNodes(STRING, STRING) MAP",
    "The nodes of a label, by their value of a key.",
    lambda context, label, key: _group_by(context, [*map(NodeRef, context.view.nodes_with_label(label))], key),
)


@function("map.updateTree(MAP, STRING, LIST<LIST>) MAP")
def _update_tree(tree: Map, key: str, pairs: list[list[Value]]) -> Map:
    """A tree in which the maps with a given value of a key get more entries, from pairs of value and map."""
    if any(len(pair) < 2 for pair in pairs):
        raise ArgumentError("`apoc.map.updateTree` takes pairs of a value and a map.")
    more = {equivalence_key(value): option({"data": entries}, "data", "MAP", {}) for value, entries, *_ in pairs}

    def updated(value: Value) -> Value:
        if type(value) is not dict:
            return [*map(updated, paced(value))] if type(value) is list else value
        return {name: updated(one) for name, one in value.items()} | more.get(equivalence_key(value.get(key)), {})

    return updated(tree)
