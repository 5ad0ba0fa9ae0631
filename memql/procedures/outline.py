"""Describe a graph's schema in lines of text, from which a person or a model can write queries."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping
from typing import Final

from memoradb.storage.view import GraphView

from ..syntax.print_expressions import print_map_key, print_name, print_property_key
from .census import ANY_LABEL, Group, Labels, label_pairs

ENDS_MAX: Final = 12
"""Maximum label pairs listed per relationship type."""

NAME_MAX: Final = 300
"""Characters shown of a name, so that one name cannot crowd out the rest."""


def schema_lines(view: GraphView, nodes: Mapping[Labels, Group], relationships: Mapping[str, Group]) -> Iterator[str]:
    """Describe labels, relationship types and indexes, given the census of each label and type."""
    yield "# Nodes"
    for labels, group in nodes.items():
        yield f"({''.join(map(_with_colon, labels))}) {group.count} nodes {_properties(group)}"
    yield "\n# Relationships"
    pairs_by_type = label_pairs(view)
    for type in view.relationship_types():
        shown, counts = _with_colon(type), pairs_by_type.get(type, Counter())
        pairs = sorted(pair for pair in counts if ANY_LABEL not in pair)[:ENDS_MAX]
        ends = (f"({_with_colon(source)})-[{shown}]->({_with_colon(target)})" for source, target in pairs)
        yield f"[{shown}] {counts[ANY_LABEL, ANY_LABEL]}: {', '.join(ends)}"
    with_properties = [type for type, group in relationships.items() if group.properties]
    if with_properties:
        yield "\n# Relationship properties"
    for type in with_properties:
        yield f"[{_with_colon(type)}] {_properties(relationships[type])}"
    yield "\n# Indexes"
    for index in view.indexes():
        of = "|".join(_shown(print_map_key(label)) for label in index.labels)
        keys = ", ".join(_shown(print_property_key(key)) for key in index.keys)
        yield f"{index.kind.value} {_shown(print_name(index.name))} on {of} ({keys})"


def _with_colon(name: str) -> str:
    return f":{_shown(print_map_key(name))}"


def _properties(group: Group) -> str:
    entries = []
    for key, types in sorted(group.properties.items()):
        entries.append(f"{_shown(print_property_key(key))}: {'|'.join(sorted(types))}")
    return f"{{{', '.join(entries)}}}"


def _shown(name: str) -> str:
    """Shorten a printed name and escape its invisible characters, so that it cannot forge or hide text."""
    if len(name) > NAME_MAX:
        name = f"`{name[1:NAME_MAX].rstrip('`')}...`" if name[0] == "`" else f"{name[:NAME_MAX]}..."
    return "".join(c if c.isprintable() else f"\\u{ord(c):04x}" if c <= "\uffff" else f"\\U{ord(c):08x}" for c in name)
