"""Choose the text that names a node in a picture, in notebooks and in the console."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterable
from statistics import median
from typing import Final

from memoradb.core.values import Node, Value

from .notation import cell

_IDENTIFYING: Final = "#?(id|key|code|number|no)"
_NAMING: Final = tuple(
    map(
        re.compile,
        (
            *("name", "title", "content", "text"),
            "#(name|title)|(full|display)name",
            "label|caption|subject|headline|nombre|nome?|naam|namn|titel|#",
            ".*name",
            _IDENTIFYING,
            ".*title|summary|description|e?mail",
        ),
    )
)
"""Keys that name a node, best first, in lower case and without separators. ``#`` stands for the node's label."""

_SHORT_CHARACTERS: Final = 20
"""The length at which the console cuts a caption."""


def caption(node: Node, key: str | None) -> str:
    """Return the property ``key``, or without one the node's label or id."""
    return cell(next(iter(node.labels), node.id) if key is None else node.get(key))


def caption_keys(nodes: Iterable[Node]) -> dict[int, str | None]:
    """Choose, by node id, the property that best tells each node from the others with its labels.

    >>> caption_keys([Node(1, ("Products",), {"Brand Name": "Acme", "Product Name": "Tea", "id": 7})])
    {1: 'Product Name'}
    """
    groups: dict[tuple[str, ...], list[Node]] = defaultdict(list)
    for node in nodes:
        groups[node.labels].append(node)
    chosen: dict[int, str | None] = {}
    for labels, group in groups.items():
        keys = _best_first(group, labels)
        for node in group:
            chosen[node.id] = next((key for key in keys if node.get(key) not in (None, "")), None)
    return chosen


def _best_first(nodes: list[Node], labels: tuple[str, ...]) -> list[str]:
    """Order the naming and the text properties: distinct before repeated, readable before opaque, then by name."""
    columns: dict[str, list[Value]] = defaultdict(list)
    for node in nodes:
        for key, value in node.properties.items():
            if value != "":
                columns[key].append(value)
    costs: dict[str, tuple[bool, bool, int, int]] = {}
    for key, values in columns.items():
        rank, is_text = _rank(key, labels), all(isinstance(value, str) for value in values)
        is_naming = rank < len(_NAMING)
        if not (is_naming or is_text):
            continue
        texts = set(map(cell, values))
        is_repeated = 2 * len(texts) <= len(values)
        is_short_text = is_text and median(map(len, texts)) <= _SHORT_CHARACTERS
        if is_naming:
            is_readable = is_short_text or _NAMING[rank].pattern != _IDENTIFYING
        else:
            is_readable = is_short_text and len(texts) > 1  # a single value may well be a category
        costs[key] = (is_repeated, not is_readable, rank, -len(texts))
    return sorted(costs, key=costs.__getitem__)


def _rank(key: str, labels: tuple[str, ...]) -> int:
    key = _plain(key)
    stems = (stem for label in map(_plain, labels) for stem in (label, label.removesuffix("s")))
    forms = [key, *(f"#{key.removeprefix(stem)}" for stem in stems if key.startswith(stem))]
    return next((i for i, naming in enumerate(_NAMING) if any(map(naming.fullmatch, forms))), len(_NAMING))


def _plain(name: str) -> str:
    return re.sub(r"[\W_]", "", name).lower()
