"""Describe a graph's schema in lines of text, from which a person or a model can write queries."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping
from typing import Final

from memoradb.storage.view import GraphView

from ..syntax.print_expressions import print_map_key, print_name, print_property_key
from ..syntax.quoting import shown_name
from .census import ANY_LABEL, Group, Labels, label_pairs

ENDS_MAX: Final = 12
"""Maximum label pairs listed per relationship type."""


def schema_lines(
    view: GraphView, nodes: Mapping[Labels, Group], relationships: Mapping[str, Group], keys_max: int | None = None
) -> Iterator[str]:
    """Describe labels, relationship types and indexes, given the census of each label and type."""
    yield "# Nodes"
    for labels, group in nodes.items():
        yield f"({''.join(map(with_colon, labels))}) {group.count} nodes {_properties(group, keys_max)}"
    yield "\n# Relationships"
    pairs_by_type = label_pairs(view)
    for type in view.relationship_types():
        shown, counts = with_colon(type), pairs_by_type.get(type, Counter())
        pairs = sorted(pair for pair in counts if ANY_LABEL not in pair)[:ENDS_MAX]
        ends = (f"({with_colon(source)})-[{shown}]->({with_colon(target)})" for source, target in pairs)
        yield f"[{shown}] {counts[ANY_LABEL, ANY_LABEL]}: {', '.join(ends)}"
    with_properties = [type for type, group in relationships.items() if group.properties]
    if with_properties:
        yield "\n# Relationship properties"
    for type in with_properties:
        yield f"[{with_colon(type)}] {_properties(relationships[type], keys_max)}"
    yield "\n# Indexes"
    for index in view.indexes():
        of = "|".join(shown_name(print_map_key(label)) for label in index.labels)
        keys = ", ".join(shown_name(print_property_key(key)) for key in index.keys)
        yield f"{index.kind.value} {shown_name(print_name(index.name))} on {of} ({keys})"


def with_colon(name: str) -> str:
    """Print a label or type as a pattern has it."""
    return f":{shown_name(print_map_key(name))}"


def _properties(group: Group, keys_max: int | None) -> str:
    entries = []
    for key, types in sorted(group.properties.items())[:keys_max]:
        entries.append(f"{shown_name(print_property_key(key))}: {'|'.join(sorted(types))}")
    if left_out := len(group.properties) - len(entries):
        entries.append(f"and {left_out:,} more in db.schema.outline()")
    return f"{{{', '.join(entries)}}}"
