"""Recognise JSON that is a whole table, a set of tables or a graph: the orients of pandas, D3's nodes and links.

GeoJSON's features are a table, and so is an array that an API has wrapped in a member such as ``data``. So is any
object's only array, unless the object has an ``id``, ``name`` or ``title`` of its own.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Mapping
from enum import Enum, auto
from typing import Any, Final

from ...hints import quoted
from ...values.columns import named
from ...values.flattening import flat_object

Note = Callable[[str], None]
WRAPPERS: Final = frozenset(("data", "items", "records", "results", "rows", "value"))
"""Members in which web services return their records."""
_OF_A_RECORD: Final = frozenset(("id", "_id", "name", "title"))
"""Members that show an object to be one thing, whose arrays are its parts."""
_ENDS: Final = (("source", "target"), ("from", "to"))


class Member(Enum):
    """What a member of the outer object holds."""

    TABLE = auto()
    """An array of objects."""
    LIST = auto()
    """Any other array that is not empty."""
    GEOJSON_TYPE = auto()
    """The text ``FeatureCollection``."""
    VALUE = auto()


def only_table(members: Mapping[str, Member]) -> str | None:
    """Return the name of an object's only array, if that is a table and the other members only describe it."""
    tables = [name for name, kind in members.items() if kind is Member.TABLE]
    if tables == ["features"] and Member.GEOJSON_TYPE in members.values():  # it may have a `name` and a `bbox`
        return "features"
    if len(tables) == 1 and Member.LIST not in members.values() and _OF_A_RECORD.isdisjoint(map(str.lower, members)):
        return tables[0]
    return None


def is_table_set(members: Mapping[str, Member], path: str, note: Note) -> bool:
    """Return whether an object with these members is a set of tables."""
    tables = [name for name, kind in members.items() if kind is Member.TABLE]
    others = [name for name in members if name not in tables]
    if not tables or ("nodes" in tables and members.keys() & {"links", "edges"}):
        return False
    is_wrapper = next(iter(members)) in tables or not WRAPPERS.isdisjoint(tables)
    if len(tables) > 1 and (is_wrapper or _OF_A_RECORD.isdisjoint(map(str.lower, others))):
        if others:
            note(f"left out beside the tables: {named(others)}; to import the object as one node, put it in [ ]")
        return True
    if not is_wrapper and only_table(members) is None:
        note(f"to read {named(tables)} as tables, name each one, as in {quoted(f'{path}/{tables[0]}')}")
    return False


def table_rows(tree: dict[str, Any], note: Note) -> list[dict[str, Any]] | None:
    """Return the rows of an object that holds a table, or None if it is one record.

    >>> table_rows({"name": {"0": "Ana", "1": "Bo"}}, id)
    [{'name': 'Ana'}, {'name': 'Bo'}]
    """

    def rows(how: str, index: Iterable[Any], records: Iterable[dict[str, Any]]) -> list[dict[str, Any]]:
        note(f"read as a table {how}; to import the object as one node, put it in [ ]")
        index, records = list(index), list(records)
        if list(map(str, index)) == list(map(str, range(len(index)))):
            return records
        key = "_index" if any("index" in record for record in records) else "index"
        note(f"the names of the rows are stored as `{key}`")
        return [{key: name} | record for name, record in zip(index, records, strict=True)]

    values = list(tree.values())
    match tree:
        case {"columns": list(names), "data": list(data)} if all(
            type(r) is list and len(r) == len(names) for r in data
        ):
            names = [".".join(map(str, name)) if type(name) is list else str(name) for name in names]
            index = tree.get("index")
            if len(set(names)) == len(names):
                index = index if type(index) is list and len(index) == len(data) else ()
                return rows("of `columns` and `data`", index, (dict(zip(names, row, strict=True)) for row in data))
    kinds = set(map(type, values))
    if kinds == {list} and len(values) > 1 and len(set(map(len, values))) == 1 and len(values[0]) > 1:
        return rows(
            "with a list for each column", (), (dict(zip(tree, r, strict=True)) for r in zip(*values, strict=True))
        )
    if kinds != {dict}:
        is_series = len(tree) > 1 and _are_numbers(tree)
        return rows("of one column", tree, ({"value": value} for value in values)) if is_series else None
    inner = list(dict.fromkeys(key for value in values for key in value))
    if _are_numbers(tree) != _are_numbers(inner):
        by_column = _are_numbers(inner)
    elif len(values) < 2 or not inner or not set(values[0]).intersection(*values):
        return None
    elif any(len(value) < len(inner) for value in values):
        by_column = False
    else:
        # A column has one type, and a row often has several.
        across = _mixed([value[key] for value in values] for key in inner)
        within = _mixed(value.values() for value in values)
        by_column = within <= across
        if within == across:
            note("the outer keys could name columns or rows; to_json(orient='records') leaves no doubt")
    if by_column:
        records = ({name: column.get(key) for name, column in tree.items()} for key in inner)
        return rows("whose outer keys name the columns", inner, records)
    return rows("whose outer keys name the rows", tree, values)


def _are_numbers(keys: Collection[str]) -> bool:
    """Return whether most keys are numbers; a row such as "total" may be among them."""
    return 2 * sum(map(str.isdecimal, keys)) > len(keys)


def _mixed(groups: Iterable[Iterable[Any]]) -> bool:
    return any(len({type(value) for value in group if value is not None}) > 1 for group in groups)


def inner_graph(tree: Any, note: Note) -> Any:
    """Return the nodes and edges that Cytoscape and the JSON Graph Format wrap in a member, or else the tree."""
    if type(tree) is not dict or "nodes" in tree:
        return tree
    for name in ("elements", "graph"):
        match tree.get(name):
            case {"nodes": [dict(), *_], "edges": [dict(), *_]}:
                note(f"only `{name}` is read, as a graph; to import the object as one node, put it in [ ]")
                return tree[name]
    return tree


def node_link_records(tree: Any, labels: tuple[str, ...], prefix: str, note: Note) -> list[dict[str, Any]] | None:
    """Convert the ``nodes`` and ``links`` or ``edges`` of D3 and NetworkX to APOC's records, or return None.

    ``prefix`` keeps the ids apart from those of other files.
    """
    match tree:
        case {"nodes": list(nodes), "links": list(links)} | {"nodes": list(nodes), "edges": list(links)}:
            if not all(type(item) is dict for item in (*nodes, *links)):
                return None
        case _:
            return None
    # Cytoscape and Graphology wrap the properties.
    nodes, links = ([_unwrapped(item) for item in items] for items in (nodes, links))
    ends = next((pair for pair in _ENDS if links and pair[0] in links[0]), _ENDS[0])
    key = next((key for key in ("id", "key", "name") if any(key in node for node in nodes)), "id")
    # A simulation of D3 replaces each end by its node.
    pairs = [
        [end.get(key, end.get("index")) if type(end) is dict else end for end in map(link.get, ends)] for link in links
    ]
    ids = [node.get(key) for node in nodes]
    named, known = [end for pair in pairs for end in pair], set(map(str, ids))
    are_positions = all(type(end) is int and 0 <= end < len(nodes) for end in named)
    if are_positions and not known.issuperset(map(str, named)) and not (key == "id" and int in map(type, ids)):
        ids = list(range(len(nodes)))
        note("links name their nodes by position, from 0")
    else:
        note(f"links name their nodes by `{key}`")
    if others := [name for name in tree if name not in ("nodes", "links", "edges") and tree[name]]:
        note(f"left out beside the nodes and links: {', '.join(others)}")

    def identity(id: Any) -> str | None:
        return None if id is None else f"{prefix}{id}"

    records = [
        {"type": "node", "id": identity(id), "labels": labels, "properties": flat_object(node, note)}
        for id, node in zip(ids, nodes, strict=True)
    ]
    for (start, end), link in zip(pairs, links, strict=True):
        name = next((link[k] for k in ("type", "label") if type(link.get(k)) is str and link[k]), "RELATED")
        properties = flat_object({k: value for k, value in link.items() if k not in ends}, note)
        records.append(
            {
                "type": "relationship",
                "label": name,
                "start": identity(start),
                "end": identity(end),
                "properties": properties,
            }
        )
    return records


def _unwrapped(item: dict[str, Any]) -> dict[str, Any]:
    name = next((name for name in ("data", "attributes") if type(item.get(name)) is dict), None)
    if name is None or (item.keys() & item[name].keys()):
        return item
    return {key: value for key, value in item.items() if key != name} | item[name]
