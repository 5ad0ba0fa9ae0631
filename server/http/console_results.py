"""Prepare a statement's result for the console. Values are sent as text, because JavaScript rounds large integers."""

from __future__ import annotations

import csv
import io
from bisect import bisect_left
from collections.abc import Iterable, Iterator, Sequence
from itertools import chain, islice
from typing import Any, Final

from msgspec.structs import replace

from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.errors import Cancelled, DeadlineExceeded
from memoradb.core.semantics import order_key
from memoradb.core.spans import truncated
from memoradb.core.text.printable import printable
from memoradb.core.values import Node, Path, Relationship, Value
from memoradb.display.captions import caption, caption_keys
from memoradb.display.graphs import Graph
from memoradb.display.notation import cell, property_notation
from memoradb.display.picture import drawable
from memoradb.display.tables import PREVIEW_CHARACTERS
from memoradb.memql.result import StatementResult

from ..formats.http_values import json_pieces, json_value
from ..formats.summary import summary_value

ROWS_MAX: Final = 1_000
CELL_CHARACTERS: Final = 4_000
TABLE_CHARACTERS: Final = 1_000_000
"""What the console shows of a result. An export has all of it."""

PROPERTY_COLUMNS_MAX: Final = 200
"""The most properties of one column of elements that the console can show as columns."""

NODES_MAX: Final = 1_000
RELATIONSHIPS_MAX: Final = 3_000
"""What the console draws of a result."""

GRAPH_ROWS_MAX: Final = 10_000
GRAPH_VALUES_MAX: Final = 200_000
"""Rows, and values in them, that are searched for elements. An undirected pattern returns each relationship twice."""

_CELL_ITEMS: Final = CELL_CHARACTERS // 2
"""More list items than these cannot fit into a cell."""


type Row = Sequence[Value]


def shown(result: StatementResult) -> dict[str, Any]:
    """Return the first rows as text, the graph that the result contains, and the summary."""
    summary = summary_value(result)
    try:
        return _contents(result) | {"summary": summary}
    except Cancelled, DeadlineExceeded:
        if result.summary.query_type == "r":
            raise
    # The write has committed, so it must not be reported as stopped.
    return _contents(StatementResult((), [], 0, result.summary)) | {"summary": summary}


def _contents(result: StatementResult) -> dict[str, Any]:
    first_rows = list(islice(result.rows(), ROWS_MAX))
    table = _table(result.columns, first_rows)
    return {
        **table,
        "by_property": _by_property(result.columns, first_rows[: len(table["rows"])]),
        "graph": _graph(result, len(table["rows"])),
    }


def _table(names: Sequence[str], rows: Iterable[Sequence[Value]]) -> dict[str, Any]:
    """Return as many rows as fit, as text. Each column has the rank of each row, by which the page sorts them."""
    kept: list[list[Value]] = []
    texts: list[list[str | None]] = []
    room = TABLE_CHARACTERS
    for row in rows:
        check_cancelled()
        kept.append([_clipped(value, iter(range(_CELL_ITEMS))) for value in row])
        texts.append([None if value is None else truncated(cell(value), CELL_CHARACTERS) for value in kept[-1]])
        room -= sum(map(len, filter(None, texts[-1])))
        if room < 0:
            break
    columns = []
    for number, name in enumerate(names):
        values = [row[number] for row in kept]
        is_numeric = all(value is None or type(value) in (int, float) for value in values)
        columns.append({"name": name, "numeric": is_numeric, "ranks": _ranks(values, [row[number] for row in texts])})
    return {"columns": columns, "rows": texts}


def _ranks(values: list[Value], texts: list[str | None]) -> list[int]:
    """Number the values in the order of ORDER BY. Lists, maps and elements come first, in the order of their texts."""
    check_cancelled()
    keys = [
        (-1, text) if isinstance(value, (list, dict, Node, Relationship, Path)) else order_key(value)
        for value, text in zip(values, texts, strict=True)
    ]
    ordered = sorted(keys)
    return [bisect_left(ordered, key) for key in keys]


def _by_property(names: Sequence[str], rows: Sequence[Row]) -> dict[str, Any] | None:
    """Return the table with a column for each property of a column of elements; None if it has no such column."""
    keys = [found if len(found) <= PROPERTY_COLUMNS_MAX else [] for found in _property_keys(len(names), rows)]
    return _table(*_spread(names, rows, keys)) if any(keys) else None


def _property_keys(width: int, rows: Iterable[Row]) -> list[list[str]]:
    """Return the property keys of each column. One that holds other values than nodes and relationships has none."""
    keys: dict[int, dict[str, None]] = {number: {} for number in range(width)}
    for row in rows:
        check_cancelled()
        for number in list(keys):
            value = row[number]
            if isinstance(value, (Node, Relationship)):
                keys[number].update(dict.fromkeys(value.properties))
            elif value is not None:
                del keys[number]
    return [list(keys.get(number, ())) for number in range(width)]


def _spread(names: Sequence[str], rows: Iterable[Row], keys: list[list[str]]) -> tuple[list[str], Iterator[Row]]:
    """Replace each column that has ``keys`` by a column for each key. Return the names and the rows."""
    spread_names: list[str] = []
    for name, column_keys in zip(names, keys, strict=True):
        spread_names += [f"{name}.{key}" for key in column_keys] or [name]

    def spread_row(row: Row) -> Row:
        values: list[Value] = []
        for value, column_keys in zip(row, keys, strict=True):
            properties = value.properties if isinstance(value, (Node, Relationship)) else {}
            values += [properties.get(key) for key in column_keys] or [value]
        return values

    return spread_names, map(spread_row, rows)


def _graph(result: StatementResult, table_rows: int) -> dict[str, Any]:
    """Return the first elements of a result. Rows beyond the table are searched only if the table has elements."""
    graph, budget = Graph(), iter(range(GRAPH_VALUES_MAX))
    beside: dict[int, dict[str, str]] = {}
    searched, is_clipped = 0, False
    for row in islice(result.rows(), GRAPH_ROWS_MAX):
        check_cancelled()
        node = next((value for value in row if isinstance(value, Node)), None)
        if node is not None and node.id not in beside:
            numbers = zip(result.columns, row, strict=True)
            beside[node.id] = {name: cell(one) for name, one in numbers if type(one) in (int, float)}
        graph.add(_elements(row, budget))
        searched += 1
        is_clipped = next(budget, None) is None
        if is_clipped or (searched >= table_rows and not graph.nodes):
            break
    nodes, edges = drawable(graph, NODES_MAX, RELATIONSHIPS_MAX)
    nodes = {id: _with_short_texts(node) for id, node in nodes.items()}
    keys = caption_keys(nodes.values())
    return {
        "nodes": [_node(node, keys[id]) | {"columns": beside.get(id, {})} for id, node in nodes.items()],
        "edges": [_edge(_with_short_texts(edge)) for edge in edges],
        "rows": searched,
        "total_nodes": len(graph.nodes),
        "total_edges": len(graph.relationships),
        "is_clipped": is_clipped,
    }


def _elements(values: Iterable[Value], budget: Iterator[int]) -> Iterator[Node | Relationship]:
    """Yield the elements in some values, without reading their properties. Each value uses up some budget."""
    for value, _ in zip(values, budget, strict=False):
        if isinstance(value, (Node, Relationship)):
            yield value
        elif isinstance(value, Path):
            yield from _elements((*value.nodes, *value.relationships), budget)
        elif isinstance(value, (list, dict)):
            yield from _elements(value.values() if isinstance(value, dict) else value, budget)


def _with_short_texts[Element: Node | Relationship](element: Element) -> Element:
    properties = element.properties
    texts = {key: value[: CELL_CHARACTERS + 1] for key, value in properties.items() if isinstance(value, str)}
    return replace(element, properties=properties | texts)


def _clipped(value: Value, budget: Iterator[int]) -> Value:
    """Drop what cannot fit into a cell, to save formatting it. Each list item and map entry uses up some budget."""
    if isinstance(value, (str, bytes)):
        return value[: CELL_CHARACTERS + 1]
    if isinstance(value, list):
        return [_clipped(item, budget) for item, _ in zip(value, budget, strict=False)]
    if isinstance(value, dict):
        return {key: _clipped(value[key], budget) for key, _ in zip(value, budget, strict=False)}
    if isinstance(value, (Node, Relationship)):
        return _with_short_texts(value)
    if isinstance(value, Path):
        return Path(tuple(_clipped(node, budget) for node in value.nodes), value.relationships)
    return value


def _literals(element: Node | Relationship) -> Iterator[tuple[str, str]]:
    """Yield the key of each property, and the start of its value as a statement writes it."""
    check_cancelled()
    for key, value in element.properties.items():
        yield key, printable(truncated(property_notation(value, key), PREVIEW_CHARACTERS))


def _texts(element: Node | Relationship) -> list[tuple[str, str]]:
    """Return the key and the start of each string, without quotes. A blank one can only be seen as a literal."""
    return [
        (key, printable(truncated(value, PREVIEW_CHARACTERS), keep="\r\n\t"))
        for key, value in element.properties.items()
        if isinstance(value, str) and value.strip()
    ]


def _edge(edge: Relationship) -> dict[str, Any]:
    return {
        "id": str(edge.id),
        "from": str(edge.start),
        "to": str(edge.end),
        "label": edge.type,
        "properties": list(_literals(edge)),
        "texts": _texts(edge),
    }


def _node(node: Node, caption_key: str | None) -> dict[str, Any]:
    return {
        "id": str(node.id),
        "label": truncated(caption(node, caption_key), PREVIEW_CHARACTERS),
        "key": caption_key,
        "group": ":".join(node.labels) or "No label",
        "properties": [[key, text, truncated(caption(node, key), PREVIEW_CHARACTERS)] for key, text in _literals(node)],
        "texts": _texts(node),
        "is_endpoint": not node.element_id,  # see ``Graph``
    }


def exported(result: StatementResult, by_property: bool) -> tuple[Sequence[str], Iterable[Row]]:
    """Return the names of the columns and all rows. With ``by_property``, each property of elements has a column."""
    if not by_property:
        return result.columns, result.rows()
    return _spread(result.columns, result.rows(), _property_keys(len(result.columns), result.rows()))


def json_file(names: Sequence[str], rows: Iterable[Row]) -> Iterator[bytes]:
    """Encode rows as an array of objects."""
    yield b"["
    for number, row in enumerate(rows):
        yield b",\n" if number else b"\n"
        yield from json_pieces(dict(zip(names, row, strict=True)))
    yield b"\n]\n"


def csv_file(names: Sequence[str], rows: Iterable[Row]) -> Iterator[bytes]:
    """Encode rows as CSV. Text is in quotes, and null is an empty field without them, as PostgreSQL writes it."""
    return chain([_csv_line(names)], map(_csv_line, rows))


def _csv_line(row: Row) -> bytes:
    if len(row) == 1 and row[0] is None:
        return b"\r\n"  # the csv module refuses to write an empty line
    line = io.StringIO()
    csv.writer(line, quoting=csv.QUOTE_STRINGS).writerow(map(_csv_field, row))
    return line.getvalue().encode(errors="replace")


def _csv_field(value: Value) -> Value:
    """Write lists, maps and elements as JSON. An apostrophe keeps a spreadsheet from taking text for a formula."""
    if isinstance(value, str):
        return f"'{value}" if value.lstrip().startswith(("=", "+", "-", "@")) else value
    if value is None or type(value) in (int, float):
        return value
    text = b"".join(json_pieces(value)).decode()
    return json_value(value) if text.startswith('"') else text
