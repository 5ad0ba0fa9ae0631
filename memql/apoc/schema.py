"""``apoc.schema.*``: indexes and constraints."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from memoradb.core.caller import Action
from memoradb.core.values import Value
from memoradb.storage.view import Element, IndexDefinition, IndexKind

from ..exec.runtime.context import Context
from ..syntax.print_expressions import print_name
from .declare import Map, checked, function, option, procedure
from .elements import slots
from .lists import counted, distinct
from .statements import run

_CONSTRAINTS: Final = {
    IndexKind.UNIQUE: "UNIQUENESS",
    IndexKind.KEY: "KEY",
    IndexKind.EXISTENCE: "PROPERTY_EXISTENCE",
    IndexKind.TYPE: "PROPERTY_TYPE",
}
_MEMORY: Final = "memory_"
"""The start of the names of the memory's own indexes and constraints."""


def _entries(context: Context, element: Element, config: Map | None, what: str) -> Iterator[Value]:
    """Yield definition, name, label, type and status of each constraint and index; some definitions are both."""
    wanted = option(config, what.lower(), "LIST<STRING>")
    unwanted = option(config, f"exclude{what}", "LIST<STRING>", ())
    for index in context.view.indexes():
        labels, kind = set(index.labels), index.kind
        if index.element is not element or labels & {*unwanted} or (wanted and not labels & {*wanted}):
            continue
        label = index.labels[0] if len(labels) == 1 and kind is not IndexKind.FULLTEXT else sorted(labels)
        label = label or f"<any-{'labels' if element is Element.NODE else 'types'}>"
        name = f":{label if type(label) is str else '[' + ', '.join(label) + '],'}({','.join(index.keys)})"
        if kind.is_constraint:
            yield index, name, label, f"{element.value}_{_CONSTRAINTS[kind]}".replace("NODE_UNIQ", "UNIQ"), ""
        if kind.is_index:
            state = context.view.index_state(index.name).name
            yield index, name, label, "RANGE" if kind.is_ordered else kind.value, state


def _size(context: Context, index: IndexDefinition) -> tuple[int, int]:
    """Count the entries of a range index, and their different values."""
    if context.view.spaces is None:
        return context.view.index_size(index.name)
    values = _values(context, index.labels[0], index.keys[0])  # the index has those of other spaces too
    return len(values), len(distinct(values))


@procedure(
    "schema.nodes(config MAP?) name STRING, label ANY, properties LIST, status STRING, type STRING, failure STRING, "
    "populationProgress FLOAT, size INTEGER, valuesSelectivity FLOAT, userDescription STRING"
)
def _nodes(context: Context, config: Map | None = None) -> Iterator[Value]:
    """List the indexes and constraints of nodes, with the number of entries of range indexes."""
    # Not the memory's own: LlamaIndex fails on an index with few values on a large label, such as of retracted texts.
    entries = (one for one in _entries(context, Element.NODE, config, "Labels") if not one[0].name.startswith(_MEMORY))
    for index, name, label, type, status in sorted(entries, key=lambda entry: (bool(entry[4]), str(entry[2]))):
        state = context.view.index_state(index.name) if status else None
        size, different = _size(context, index) if (type, status) == ("RANGE", "ONLINE") else (0, 0)
        figures = (state.percent, size, different / size if size else 1.0) if state else (0.0, 0, 0.0)
        text = f"{'Index' if state else 'Constraint'}( name='{index.name}', type='{type}', schema=({name}) )"
        yield name, label, list(index.keys), status, type, (state and state.failure) or "NO FAILURE", *figures, text


@procedure(
    "schema.relationships(config MAP?) name STRING, type STRING, properties LIST, status STRING, relationshipType ANY"
)
def _relationships(context: Context, config: Map | None = None) -> Iterator[Value]:
    """List the indexes and constraints of relationships."""
    for index, name, label, type, status in _entries(context, Element.RELATIONSHIP, config, "Relationships"):
        yield name, type, list(index.keys), status, label


def _declare_exists(element: Element, what: str) -> None:
    @function(
        f"schema.{element.value.lower()}.{what}Exists(STRING, LIST<STRING>) BOOLEAN",
        f"Whether a label or type has such {'an' if what == 'index' else 'a'} {what} on these properties.",
    )
    def _(context: Context, label: str, keys: list[str]) -> bool:
        fitting = (x for x in context.view.indexes() if x.element is element and getattr(x.kind, f"is_{what}"))
        return any(label in x.labels and list(x.keys) == keys for x in fitting)


for _element in Element:
    _declare_exists(_element, "index")
    _declare_exists(_element, "constraint")


@procedure(
    "schema.assert(indexes MAP?, constraints MAP?, dropExisting BOOLEAN) "
    "label ANY, key STRING?, keys LIST, unique BOOLEAN, action STRING",
    mode="WRITE",
    action=Action.CHANGE_SCHEMA,
)
def _assert(context: Context, indexes: Map | None, constraints: Map | None, drops: bool = True) -> Iterator[Value]:
    """Create range indexes and uniqueness constraints by label; by default, drop the others of these kinds."""
    wanted = {
        (label, tuple(checked([keys] if type(keys) is str else keys, "LIST<STRING>", label)), is_unique): "CREATED"
        for is_unique, given in ((False, indexes), (True, constraints))
        for label, each in (given or {}).items()
        for keys in checked(each, "LIST", label)
    }
    for index in [*filter(_can_be_asserted, context.view.indexes())]:
        if (entry := (index.labels[0], index.keys, index.kind.is_unique)) in wanted:
            wanted[entry] = "KEPT"
        elif drops and not index.name.startswith(_MEMORY):
            run(context, f"DROP {'CONSTRAINT' if index.kind.is_unique else 'INDEX'} {print_name(index.name)}")
            wanted[entry] = "DROPPED"
    for (label, keys, is_unique), action in wanted.items():
        if action == "CREATED":
            nodes, listed = f"FOR (n:{print_name(label)})", ", ".join(f"n.{print_name(key)}" for key in keys)
            rule = f"CONSTRAINT {nodes} REQUIRE ({listed}) IS {'UNIQUE' if len(keys) == 1 else 'NODE KEY'}"
            run(context, f"CREATE {rule}" if is_unique else f"CREATE INDEX {nodes} ON ({listed})")
        yield label, keys[0] if len(keys) == 1 else None, list(keys), is_unique, action


def _can_be_asserted(index: IndexDefinition) -> bool:
    return index.element is Element.NODE and index.kind.is_ordered


def _values(context: Context, label: str, key: str) -> list[Value]:
    column = context.view.property(Element.NODE, slots(context.view.nodes_with_label(label)), key)
    return [value for value in column.values() if value is not None]


procedure(
    "schema.properties.distinct(label STRING, key STRING) value LIST",
    "List the different values of a property in the nodes of a label.",
    lambda context, label, key: [distinct(_values(context, label, key))],
)


@procedure(
    "schema.properties.distinctCount(label STRING, key STRING) label STRING, key STRING, value ANY, count INTEGER"
)
def _distinct_count(context: Context, label: str = "", key: str = "") -> Iterator[Value]:
    """Count the nodes for each value of a property, or of all properties with a range index."""
    indexed = {(x.labels[0], one) for x in context.view.indexes() if _can_be_asserted(x) for one in x.keys}
    for its_label, its_key in [(label, key)] if label and key else sorted(indexed):
        if label in ("", its_label) and key in ("", its_key):
            yield from ((its_label, its_key, *one.values()) for one in counted(_values(context, its_label, its_key)))
