"""Describe a graph's schema in lines of text, from which a person or a model can write queries."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from itertools import islice
from typing import Any, Final

from memoradb.storage.view import GraphView, Statistics

from ..syntax.print_expressions import print_map_key, print_name, print_property_key

ENDS_MAX: Final = 12
"""Maximum label pairs listed per relationship type."""

NAME_MAX: Final = 300
"""Characters shown of a name, so that one name cannot crowd out the rest."""


def schema_lines(view: GraphView, node_types: Iterable[Mapping[str, Any]]) -> Iterator[str]:
    """Describe labels, relationship types and indexes, given the rows of ``db.schema.nodeTypeProperties``."""
    yield "# Nodes"
    properties: dict[str, list[str]] = {}
    for row in node_types:
        if (name := row["propertyName"]) is not None:
            shown = f"{_shown(print_property_key(name))}: {'|'.join(row['propertyTypes'])}"
            properties.setdefault(row["nodeLabels"][0], []).append(shown)
    labels = {label: _shown(print_map_key(label)) for label in view.labels()}
    for label, shown in labels.items():
        count = view.statistics.nodes_with_label(label)
        yield f"(:{shown}) {count} nodes {{{', '.join(properties.get(label, []))}}}"
    yield "\n# Relationships"
    for type in view.relationship_types():
        shown = _shown(print_map_key(type))
        pairs = islice(label_pairs(view.statistics, type, list(labels)), ENDS_MAX)
        ends = (f"(:{labels[source]})-[:{shown}]->(:{labels[target]})" for source, target in pairs)
        yield f"[:{shown}] {view.statistics.relationships(type)}: {', '.join(ends)}"
    yield "\n# Indexes"
    for index in view.indexes():
        of = "|".join(_shown(print_map_key(label)) for label in index.labels)
        keys = ", ".join(_shown(print_property_key(key)) for key in index.keys)
        yield f"{index.kind.value} {_shown(print_name(index.name))} on {of} ({keys})"


def _shown(name: str) -> str:
    """Shorten a printed name and escape its invisible characters, so that it cannot forge or hide text."""
    if len(name) > NAME_MAX:
        name = f"`{name[1:NAME_MAX].rstrip('`')}...`" if name[0] == "`" else f"{name[:NAME_MAX]}..."
    return "".join(c if c.isprintable() else f"\\u{ord(c):04x}" if c <= "\uffff" else f"\\U{ord(c):08x}" for c in name)


def label_pairs(statistics: Statistics, type: str, labels: list[str]) -> Iterator[tuple[str, str]]:
    """Yield the (source, target) label pairs connected by relationships of ``type``."""
    sources = [label for label in labels if statistics.relationships_between(label, type, None)]
    targets = [label for label in labels if statistics.relationships_between(None, type, label)]
    for source in sources:
        for target in targets:
            if statistics.relationships_between(source, type, target):
                yield source, target
