"""``apoc.convert.*``, and JSON in ``apoc.json`` and ``apoc.load``."""

from __future__ import annotations

import json
import re
from base64 import b64encode
from collections.abc import Callable, Iterator
from typing import Any, Final

from memoradb.core import limits
from memoradb.core.caller import Action
from memoradb.core.concurrency.pieces import paced, spend
from memoradb.core.errors import ArgumentError, LimitError
from memoradb.core.scalars.allocation import check_list_length, require
from memoradb.core.scalars.coercion import to_string
from memoradb.core.scalars.spatial import Point
from memoradb.core.scalars.vectors import Vector
from memoradb.core.semantics import in_list
from memoradb.core.text.text_files import decode
from memoradb.core.values import Node, NodeRef, Path, PathRef, Relationship, RelationshipRef, Value

from ..exec.runtime.context import Context
from ..exec.runtime.materialise import value_of
from ..exec.scans.import_directory import open_source
from ..functions.graph import end_of, properties_of
from ..kernels.compile import property_value
from ..parameters import normalise
from ..syntax.print_expressions import print_name
from .create import set_properties
from .declare import Map, checked, choice, function, option, procedure
from .elements import has_properties, path_elements
from .lists import distinct
from .text import java_text, joined

_BYTES_PER_CHARACTER: Final = 8
"""An estimate of the memory that parsed JSON takes, per character of its text."""
_SPACE: Final = re.compile(r"[\s\ufeff]*")
_LENIENT: Final = re.compile(
    r"""(?s)"(?:[^"\\]|\\.)*+"?|'((?:[^'\\]|\\.)*+)'?|([\w$]++)(\s*+:)?|(//[^\n]*+|/\*.*?(?:\*/|\Z))"""
)
_PATH_OPTIONS: Final = {
    name: name for name in ("always_return_list", "suppress_exceptions", "default_path_leaf_to_null")
}
_STEP: Final = re.compile(
    r"""(\.\.?)?(?:([^][.*()?]+)|\*|\[\*]|\[(-?\d{1,18})]|\[(-?\d{,18}:-?\d{,18})]|\[['"]([^'"]*)['"]])"""
)


def _number(text: str) -> Value:
    spend(4)  # the parser calls nothing else that could notice a cancellation
    return int(text) if len(text) < 21 and -(2**63) <= int(text) < 2**63 else float(text)


def _strict(found: re.Match[str]) -> str:
    """Rewrite what APOC accepts beyond JSON: single quotes, keys without quotes, and comments."""
    spend(4)
    quoted, word, colon, comment = found.groups()
    if quoted is not None:
        return '"' + re.sub(r'(?s)\\.|"', lambda x: {'"': '\\"', "\\'": "'"}.get(x[0], x[0]), quoted) + '"'
    return f'"{word}":' if colon else " " if comment else found[0]


def documents(text: str) -> Iterator[Value]:
    """Parse JSON values that follow each other."""
    require(len(text) * _BYTES_PER_CHARACTER)
    decoder, at = json.JSONDecoder(parse_int=_number, strict=False), 0
    while (at := _SPACE.match(text, at).end()) < len(text):  # pyright: ignore[reportOptionalMemberAccess]
        try:
            try:
                value, at = decoder.raw_decode(text, at)
            except json.JSONDecodeError:
                text = text[:at] + _LENIENT.sub(_strict, text[at:]).lstrip()
                value, at = decoder.raw_decode(text, at)
            yield normalise(value, "JSON")
        except json.JSONDecodeError as error:
            rest = text[error.pos : error.pos + 30]
            raise ArgumentError(f"The JSON is not valid at {rest!r}." if rest else "The JSON ends too early.") from None
        except (RecursionError, LimitError) as error:
            if isinstance(error, LimitError) and error.limit != "VALUE_DEPTH_MAX":
                raise
            most = limits.VALUE_DEPTH_MAX
            raise LimitError(
                f"The JSON is nested deeper than {most} levels.", limit="VALUE_DEPTH_MAX", value=most
            ) from None


def _children(value: Value) -> list[Value]:
    return list(paced(value.values())) if type(value) is dict else value if type(value) is list else []


def _descendants(value: Value) -> Iterator[Value]:
    yield value
    for child in _children(value):
        yield from _descendants(child)


def selected(value: Value, path: str | None, is_list: bool = False, with_nulls: bool = False) -> Value:
    """Apply a JSONPath. One with a wildcard, slice or descent gives a list.

    ``with_nulls`` gives a null for each map that lacks the path's last key.
    """
    path = (path or "$").strip()
    path, found, at = path[1:] if path.startswith("$") else f".{path}".replace(".[", "[", 1), [value], 0
    while at < len(path):
        if not (step := _STEP.match(path, at)):
            hint = "It may have .key, ['key'], [0], [1:3], * and ..key. Filter with a list comprehension."
            raise ArgumentError(f"The JSON path cannot have `{path[at : at + 100]}`.", hint=hint)
        dots, name, index, part, quoted = step.groups()
        key, at = name or quoted, step.end()
        is_list |= dots == ".." or (key is None and index is None)
        if dots == "..":
            found = [inner for one in found for inner in _descendants(one)]
        lists = (one for one in paced(found) if type(one) is list)
        if key is not None and with_nulls and at == len(path):
            found = [entries.get(key) for entries in paced(found) if type(entries) is dict]
        elif key is not None:
            found = [one[key] for one in paced(found) if type(one) is dict and key in one]
        elif index is not None:
            found = [one[int(index)] for one in lists if -len(one) <= int(index) < len(one)]
        elif part is not None:
            found = [item for one in lists for item in one[slice(*(int(x) if x else None for x in part.split(":")))]]
        else:
            found = [child for one in found for child in _children(one)]
        check_list_length(len(found), "The JSON path")
    return found if is_list else found[0] if found else None


def _declare_readers(of_text: str, of_property: str | None, result: str) -> None:
    @function(f"{of_text}(STRING, STRING?, LIST<STRING>?) {result}")
    def read(text: str, path: str | None = "", options: list[str] | None = None) -> Value:
        """JSON as a value, or the part that a JSONPath chooses, as a list with `ALWAYS_RETURN_LIST`."""
        chosen = {choice(name, _PATH_OPTIONS, "option of a JSON path") for name in options or ()}
        with_nulls = options is None or "default_path_leaf_to_null" in chosen
        found = selected(next(documents(text), None), path, "always_return_list" in chosen, with_nulls)
        return checked(found, f"{result}?", f"apoc.{of_text}")

    def read_stored(context: Context, node: NodeRef, key: str, path: Value = "", options: Value = None) -> Value:
        return read(checked(property_value(node, key, context), "STRING?", key) or "", path, options)

    if of_property:
        signature = f"{of_property}(NODE, STRING, STRING?, LIST<STRING>?) {result}"
        function(signature, f"A node's property, read as by `apoc.{of_text}`.", read_stored)


_declare_readers("json.path", "convert.getJsonProperty", "ANY")
_declare_readers("convert.fromJsonMap", "convert.getJsonPropertyMap", "MAP")
_declare_readers("convert.fromJsonList", None, "LIST")


def _json_text(context: Context, value: Value, order: Callable[[str], Any] | None = None) -> str:
    def text(x: Value) -> str:
        match x:
            case None | bool() | int() | str():
                return json.dumps(x, ensure_ascii=False)
            case float():
                return to_string(x) if x - x == 0 else f'"{to_string(x)}"'
            case list():
                return joined(["[", joined([*map(text, paced(x))], ","), "]"])
            case dict():
                keys = sorted(x, key=order) if order else x
                return joined(["{", joined([f"{text(key)}:{text(x[key])}" for key in paced(keys)], ","), "}"])
            case NodeRef() | RelationshipRef():
                return text(value_of(x, context.view))
            case PathRef() | Path():
                return text(path_elements(x))
            case Node():
                parts = {"id": str(x.id), "type": "node", "labels": sorted(x.labels), "properties": x.properties}
                return text({key: part for key, part in parts.items() if part})
            case Relationship():
                ends = {"start": end_of(context, x, 0), "end": end_of(context, x, 1)}
                parts = {"id": str(x.id), "type": "relationship", "label": x.type, **ends, "properties": x.properties}
                return text({key: part for key, part in parts.items() if part})
            case Point():
                axes = ("latitude", "longitude", "height") if x.srid in (4326, 4979) else "xyz"
                return text(
                    {"crs": x.component("crs")}
                    | dict.fromkeys(axes)
                    | {a: x.component(a) for a in axes[: len(x.coordinates)]}
                )
            case Vector():
                return text(list(x.elements))
            case _:
                return text(b64encode(x).decode() if type(x) is bytes else java_text(x))

    return text(value)


function("convert.toJson(ANY?) STRING", "A value as JSON.", lambda context, value: _json_text(context, value))
function(
    "convert.toSortedJsonMap(ANY?, BOOLEAN) STRING",
    "A value as JSON with sorted keys; with false, case matters.",
    lambda context, value, ignore_case=True: _json_text(
        context, properties_of(context, value) if has_properties(value) else value, str.lower if ignore_case else str
    ),
)
procedure(
    "convert.setJsonProperty(node NODE, key STRING, value ANY?)",
    "Store a value as JSON.",
    lambda context, node, key, value: set_properties(context, node, {key: _json_text(context, value)}),
    mode="WRITE",
)


@function("convert.toMap(ANY) MAP")
def _to_map(context: Context, value: Value) -> Value:
    """A map, or the properties of an element; null for other values."""
    return properties_of(context, value) if has_properties(value) else None


def _is_node(value: Value) -> bool:
    return type(value) in (NodeRef, Node)


def _is_relationship(value: Value) -> bool:
    return type(value) in (RelationshipRef, Relationship)


@function("convert.toList(ANY) LIST")
def _to_list(value: Value) -> list[Value]:
    """A list, the elements of a path, or any other value as a list of one item."""
    if type(value) in (PathRef, Path):
        return path_elements(value)
    if type(value) is Vector:
        return list(value.elements)
    return value if type(value) is list else [value]


function("convert.toSet(ANY) LIST", "A value as a list without repetitions.", lambda x: distinct(_to_list(x)))
function(
    "convert.toNodeList(ANY) LIST",
    "A list of nodes, with null for other items.",
    lambda x: [item if _is_node(item) else None for item in paced(_to_list(x))],
)
function(
    "convert.toRelationshipList(ANY) LIST",
    "A list of relationships, with null for other items.",
    lambda x: [item if _is_relationship(item) else None for item in paced(_to_list(x))],
)
function("convert.toNode(ANY) NODE", "A node; null for other values.", lambda x: x if type(x) is NodeRef else None)
function(
    "convert.toRelationship(ANY) RELATIONSHIP",
    "A relationship; null for other values.",
    lambda x: x if type(x) is RelationshipRef else None,
)


@function("text.toCypher(ANY?, MAP?) STRING")
def _to_cypher(context: Context, value: Value, config: Map | None = None) -> str | None:
    """A value as it is written in a statement. Options keep or skip keys and values, and name variables."""
    kept_keys, skipped_keys = option(config, "keepKeys", "LIST"), option(config, "skipKeys", "LIST", [])
    kept_values, skipped_values = option(config, "keepValues", "LIST"), option(config, "skipValues", "LIST", [])

    def is_shown(x: Value) -> bool:
        if x is None:
            return not kept_values and None not in skipped_values
        if kept_values and type(x) in (bool, int, float, str) and not in_list(x, kept_values):
            return False
        return not in_list(x, skipped_values)

    def variable(name: str) -> str:
        given = option(config, name, "STRING")
        return print_name(given) if given else ""

    def end(link: Relationship, side: int) -> str:
        name = variable(("start", "end")[side])
        return f"({name})" if name else text(value_of(end_of(context, link, side), context.view))

    def text(x: Value) -> str:
        match x:
            case list():
                return f"[{joined([text(item) for item in paced(x) if is_shown(item)], ',')}]"
            case dict():
                keys = [key for key in sorted(x) if (kept_keys is None or key in kept_keys) and key not in skipped_keys]
                entries = [f"{print_name(key)}:{text(x[key])}" for key in keys if is_shown(x[key])]
                return "{" + joined(entries, ",") + "}"
            case Node():
                labels = "".join(":" + print_name(label) for label in x.labels)
                return f"({variable('node')}{labels} {text(x.properties)})"
            case Relationship():
                inside = f"{variable('relationship')}:{print_name(x.type)} {text(x.properties)}"
                return f"{end(x, 0)}-[{inside}]->{end(x, 1)}"
            case Path():
                return text(list(x.relationships or x.nodes))
            case None | bool() | int() | float():
                return "null" if x is None else to_string(x)
            case _:
                return "'" + re.sub(r"(['\\])", r"\\\1", to_string(x)) + "'"

    return text(value_of(value, context.view)) if is_shown(value) else None


def _loaded(context: Context, url: str, path: str | None) -> Iterator[Value]:
    """Yield the chosen part of each JSON value of a file."""
    with open_source(context, url) as source, context.held() as memory:
        data = bytearray()
        while piece := source.read(1 << 20):
            context.check()
            memory.add(len(piece))
            data += piece
    for document in documents(decode(bytes(data), url)):
        yield selected(document, path)


def _rows(parts: Iterator[Value], only_maps: bool) -> Iterator[Value]:
    for part in parts:
        if type(part) is list and (not only_maps or all(type(item) is dict for item in part)):
            yield from part
        elif part is not None:
            yield {"result": part} if only_maps and type(part) is not dict else part


procedure(
    "load.json(url STRING, path STRING?, config MAP?) value MAP",
    "Read JSON where LOAD CSV may read. A list of maps gives a row for each; other values come as `{result: value}`.",
    lambda context, url, path="", _config=None: _rows(_loaded(context, url, path), True),
    action=Action.READ_FILES,
)
procedure(
    "load.jsonArray(url STRING, path STRING?, config MAP?) value ANY",
    "Read JSON where LOAD CSV may read, with a row for each item.",
    lambda context, url, path="", _config=None: _rows(_loaded(context, url, path), False),
    action=Action.READ_FILES,
)
