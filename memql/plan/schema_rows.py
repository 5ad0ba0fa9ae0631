"""The columns and rows of SHOW INDEXES and SHOW CONSTRAINTS."""

from __future__ import annotations

from typing import Final

from memoradb.core.values import Value
from memoradb.storage.view import Element, IndexDefinition, IndexKind, IndexState

CONSTRAINT_TYPES: Final = {
    (IndexKind.UNIQUE, Element.NODE): "UNIQUENESS",
    (IndexKind.UNIQUE, Element.RELATIONSHIP): "RELATIONSHIP_UNIQUENESS",
    (IndexKind.KEY, Element.NODE): "NODE_KEY",
    (IndexKind.KEY, Element.RELATIONSHIP): "RELATIONSHIP_KEY",
    (IndexKind.EXISTENCE, Element.NODE): "NODE_PROPERTY_EXISTENCE",
    (IndexKind.EXISTENCE, Element.RELATIONSHIP): "RELATIONSHIP_PROPERTY_EXISTENCE",
    (IndexKind.TYPE, Element.NODE): "NODE_PROPERTY_TYPE",
    (IndexKind.TYPE, Element.RELATIONSHIP): "RELATIONSHIP_PROPERTY_TYPE",
}
"""The type name that SHOW CONSTRAINTS reports for each kind of constraint."""

_KIND_WORDS: Final = {
    "UNIQUE": IndexKind.UNIQUE,
    "UNIQUENESS": IndexKind.UNIQUE,
    "KEY": IndexKind.KEY,
    "EXIST": IndexKind.EXISTENCE,
    "EXISTENCE": IndexKind.EXISTENCE,
    "TYPE": IndexKind.TYPE,
}


def constraint_types(words: str) -> tuple[str, ...]:
    """Return the type names that ``SHOW words CONSTRAINTS`` selects, or the words themselves if they are unknown."""
    *first, last = words.upper().split()
    element = next((one for one in Element if first and one.value.startswith(first[0])), None)
    found = (
        name for (kind, of), name in CONSTRAINT_TYPES.items() if kind is _KIND_WORDS.get(last) and element in (None, of)
    )
    return tuple(found) or (words,)


def index_row(number: int, index: IndexDefinition, state: IndexState) -> dict[str, Value]:
    """Return the SHOW INDEXES row of an index. Reads are not tracked, so those columns are null."""
    shown = "RANGE" if index.kind.is_ordered else index.kind.value
    return {
        "id": number,
        "name": index.name,
        "state": state.name,
        "populationPercent": round(state.percent, 2),
        "type": shown,
        "entityType": index.element.value,
        "labelsOrTypes": list(index.labels) or None,
        "properties": list(index.fields) or None,
        "indexProvider": f"{shown.lower()}-1.0",
        "owningConstraint": index.name if index.kind.is_constraint else None,
        "lastRead": None,
        "readCount": None,
        "trackedSince": None,
        "options": {"indexProvider": f"{shown.lower()}-1.0", "indexConfig": _settings(index)},
        "failureMessage": state.failure,
        "createStatement": create_statement(index),
    }


def constraint_row(number: int, index: IndexDefinition) -> dict[str, Value]:
    """Return the SHOW CONSTRAINTS row of a constraint."""
    return {
        "id": number,
        "name": index.name,
        "type": CONSTRAINT_TYPES[index.kind, index.element],
        "entityType": index.element.value,
        "labelsOrTypes": list(index.labels),
        "properties": list(index.keys),
        "ownedIndex": index.name if index.kind.is_index else None,
        "propertyType": dict(index.options).get("type"),
        "options": {},
        "createStatement": create_statement(index),
    }


_SETTINGS: Final = {
    **{name: f"fulltext.{name}" for name in ("weights", "passages", "neighbours", "partition", "stored", "scale")},
    "dimensions": "vector.dimensions",
    "similarity": "vector.similarity_function",
    "m": "vector.hnsw.m",
    "ef_construction": "vector.hnsw.ef_construction",
    "analyzer": "fulltext.analyzer",
    "stop_words": "fulltext.stop_words",
}


def _settings(index: IndexDefinition) -> dict[str, Value]:
    return {_SETTINGS[name]: value for name, value in index.options if name in _SETTINGS}


def _literal(value: Value) -> str:
    from ..syntax.print_expressions import print_name

    if type(value) is dict:
        return "{" + ", ".join(f"{print_name(key)}: {_literal(item)}" for key, item in value.items()) + "}"
    return str(value).lower() if type(value) is bool else repr(value)


def create_statement(index: IndexDefinition) -> str:
    """Return the CREATE statement for an index or constraint."""
    from ..syntax.print_expressions import print_name  # imported lazily: cached statements do not need it

    node = index.element is Element.NODE
    variable = "n" if node else "r"
    labels = "|".join(map(print_name, index.labels))
    named = f"{variable}:{labels}" if labels else variable
    target = f"({named})" if node else f"()-[{named}]-()"
    keys = ", ".join(f"{variable}.{print_name(key)}" for key in index.fields)
    if index.kind.is_constraint:
        required = keys if len(index.keys) == 1 else f"({keys})"
        rule = {
            IndexKind.UNIQUE: "IS UNIQUE",
            IndexKind.KEY: f"IS {index.element.value} KEY",
            IndexKind.EXISTENCE: "IS NOT NULL",
            IndexKind.TYPE: f"IS :: {dict(index.options).get('type')}",
        }[index.kind]
        return f"CREATE CONSTRAINT {print_name(index.name)} FOR {target} REQUIRE {required} {rule}"
    what = {
        IndexKind.LOOKUP: f"EACH {'labels' if node else 'type'}({variable})",
        IndexKind.FULLTEXT: f"EACH [{keys}]",
    }.get(index.kind, f"({keys})")
    settings = ", ".join(f"`{name}`: {_literal(value)}" for name, value in _settings(index).items())
    options = f" OPTIONS {{indexConfig: {{{settings}}}}}" if settings else ""
    return f"CREATE {index.kind.value} INDEX {print_name(index.name)} FOR {target} ON {what}{options}"


INDEX_COLUMNS: Final = tuple(
    "id name state populationPercent type entityType labelsOrTypes properties indexProvider owningConstraint lastRead "
    "readCount trackedSince options failureMessage createStatement".split()
)
CONSTRAINT_COLUMNS: Final = tuple(
    "id name type entityType labelsOrTypes properties ownedIndex propertyType options createStatement".split()
)
HIDDEN_COLUMNS: Final = frozenset(("trackedSince", "options", "failureMessage", "createStatement"))
"""The columns that are returned only if YIELD selects them."""
