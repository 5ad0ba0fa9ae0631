"""Choose the text that names a node in a picture, in notebooks and in the console."""

from __future__ import annotations

import re
from typing import Final

from memoradb.core.values import Node

from .notation import cell

_NAMING: Final = tuple(
    map(
        re.compile,
        (
            *("name", "title", "content", "text"),
            "#(name|title)|(full|display)name",
            "label|caption|subject|headline|nombre|nome?|naam|namn|titel|#",
            ".*name",
            "#?(id|key|code|number|no)",
            ".*title|summary|description|e?mail",
        ),
    )
)
"""Keys that name a node, best first, in lower case and without separators. ``#`` stands for the node's label."""


def caption(node: Node, key: str | None = None) -> str:
    """Return the property ``key`` if the node has it, or else a naming property, any text, the label or the id.

    >>> caption(Node(1, ("Products",), {"Brand Name": "Acme", "Product Name": "Tea", "id": 7}))
    'Tea'
    """
    if key is None or key not in node.properties:
        ranks = {key: _rank(key, node.labels) for key, value in node.properties.items() if value != ""}
        fitting = (key for key, rank in ranks.items() if rank < len(_NAMING) or isinstance(node.get(key), str))
        key = min(fitting, key=ranks.__getitem__, default=None)
    return cell(next(iter(node.labels), node.id) if key is None else node.get(key))


def _rank(key: str, labels: tuple[str, ...]) -> int:
    key = _plain(key)
    stems = (stem for label in map(_plain, labels) for stem in (label, label.removesuffix("s")))
    forms = [key, *(f"#{key.removeprefix(stem)}" for stem in stems if key.startswith(stem))]
    return next((i for i, naming in enumerate(_NAMING) if any(map(naming.fullmatch, forms))), len(_NAMING))


def _plain(name: str) -> str:
    return re.sub(r"[\W_]", "", name).lower()
