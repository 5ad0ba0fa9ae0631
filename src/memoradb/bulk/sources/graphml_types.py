"""Parse the values of GraphML keys.

``attr.type`` is a type of ``text_values`` or one of Java's names for it, in any case. APOC's ``attr.list`` marks a JSON
array, Gephi's ``liststring`` or ``string[]`` a list such as ``[a, b]``, and ``attr.memql`` a type that GraphML lacks.
"""

from __future__ import annotations

import csv
from typing import Final

from memoradb.core.values import Value

from ..values.text_values import BLANK_TYPES, TYPES, Parser, parser_of
from ..values.typed_json import from_json, loads

_SYNONYMS: Final = {"int": "long", "integer": "long", "bool": "boolean", "character": "char", "instant": "datetime"}
_XML_BOOLEANS: Final = {"1": "true", "0": "false"}


def key_parser(attributes: dict[str, str]) -> Parser | None:
    """Return the value parser for a ``<key>``, or None if its type is unknown."""
    items = attributes.get("attr.list")
    name = (items or attributes.get("attr.memql") or attributes.get("attr.type", "string")).lower()
    bare = name.removeprefix("list").removesuffix("[]")
    type = _SYNONYMS.get(bare, bare)
    if type not in TYPES:
        return None
    parse = parser_of(type, {})
    if items or bare != name:
        return lambda text: _list(text.strip(), type, parse, is_json=bool(items)) if text.strip() else None
    if type in BLANK_TYPES:
        return parse
    if type == "boolean":
        return lambda text: parse(_XML_BOOLEANS.get(word, word)) if (word := text.strip()) else None
    return lambda text: parse(word) if (word := text.strip()) else None


def _list(text: str, item_type: str, parse: Parser, is_json: bool) -> Value:
    if not is_json:
        try:
            items = next(csv.reader([text.removeprefix("[").removesuffix("]")], skipinitialspace=True, escapechar="\\"))
        except csv.Error:
            raise ValueError(f"{text[:80]!r} is not a list") from None
        return list(map(parse, items))
    tree = loads(text)
    if type(tree) is not list:
        raise ValueError(f"{text[:80]!r} is not a JSON array")
    values = [parse(item) if type(item) is str else from_json(item) for item in tree]
    return [float(v) if type(v) is int else v for v in values] if item_type in ("float", "double") else values
