"""Validate CREATE INDEX and CREATE CONSTRAINT and turn them into storage definitions."""

from __future__ import annotations

from typing import Final

from memoradb.core.errors import SemanticError
from memoradb.core.scalars.property_type import PropertyType
from memoradb.storage.view import Element, IndexDefinition, IndexKind, grouping_keys

from ..syntax import ast as a
from ..syntax import ast_expr as e
from ..syntax.suggest import instead_of_type
from .index_options import index_options

_INDEX_KINDS: Final = {
    a.IndexKindName.RANGE: IndexKind.RANGE,
    a.IndexKindName.TEXT: IndexKind.TEXT,
    a.IndexKindName.POINT: IndexKind.POINT,
    a.IndexKindName.FULLTEXT: IndexKind.FULLTEXT,
    a.IndexKindName.VECTOR: IndexKind.VECTOR,
    a.IndexKindName.LOOKUP: IndexKind.LOOKUP,
}
_CONSTRAINT_KINDS: Final = {
    a.ConstraintKind.UNIQUE: IndexKind.UNIQUE,
    a.ConstraintKind.KEY: IndexKind.KEY,
    a.ConstraintKind.NOT_NULL: IndexKind.EXISTENCE,
    a.ConstraintKind.TYPED: IndexKind.TYPE,
}
_PROPERTY_TYPES: Final = "INTEGER, FLOAT, STRING, BOOLEAN, DATE, POINT, LIST<STRING NOT NULL>, ... are types."
_SEVERAL_KEYS: Final = (IndexKind.RANGE, IndexKind.UNIQUE, IndexKind.KEY, IndexKind.FULLTEXT)


def schema_name(name: str | e.Parameter | None) -> str:
    """Return the name of an index or constraint, or "" if none was given."""
    assert not isinstance(name, e.Parameter), "its value takes its place first"
    return name or ""


def index_definition(command: a.CreateIndex) -> IndexDefinition:
    """Validate a CREATE INDEX command and return its definition."""
    kind = _INDEX_KINDS[command.kind]
    element = Element.RELATIONSHIP if command.on_relationships else Element.NODE
    name = schema_name(command.name)
    if kind is IndexKind.LOOKUP:
        return _lookup(command, name, element)
    keys = _keys(command.properties, command.variable)
    if not command.labels:
        raise SemanticError(
            f"A {kind.value} index is on a label or type.", span=command.span, hint="FOR (n:Label) ON (n.key)"
        )
    if len(command.labels) > 1 and kind is not IndexKind.FULLTEXT:
        hint = "Create an index for each, or use a common label. FULLTEXT ones may have several."
        raise SemanticError(f"A {kind.value} index has one label or type.", span=command.span, hint=hint)
    if len(keys) > 1 and kind not in _SEVERAL_KEYS:
        raise SemanticError(
            f"A {kind.value} index has one property.", span=command.span, hint="RANGE ones may have several."
        )
    options = dict(index_options(command, kind))
    if unknown := options.get("weights", {}).keys() - keys:
        raise SemanticError(f"`fulltext.weights` names `{min(unknown)}`, which is not indexed.", span=command.span)
    if "neighbours" in options and element is Element.RELATIONSHIP:
        raise SemanticError("Only an index on nodes can have `fulltext.neighbours`.", span=command.span)
    return IndexDefinition(name, kind, element, command.labels, keys + grouping_keys(options), tuple(options.items()))


def _lookup(command: a.CreateIndex, name: str, element: Element) -> IndexDefinition:
    if command.labels:
        raise SemanticError(
            "A LOOKUP index is on all nodes or all relationships.",
            span=command.span,
            hint="FOR (n) ON EACH labels(n), or FOR ()-[r]-() ON EACH type(r)",
        )
    return IndexDefinition(name, IndexKind.LOOKUP, element, (), (), index_options(command, IndexKind.LOOKUP))


def constraint_definition(command: a.CreateConstraint) -> IndexDefinition:
    """Validate a CREATE CONSTRAINT command and return its definition."""
    kind = _CONSTRAINT_KINDS[command.kind]
    element = Element.RELATIONSHIP if command.on_relationship else Element.NODE
    keys = _keys(command.properties, command.variable)
    name = schema_name(command.name)
    if len(keys) > 1 and kind not in _SEVERAL_KEYS:
        raise SemanticError(
            f"{command.kind.value} is required of one property.",
            span=command.span,
            hint="Create a constraint for each property.",
        )
    options = index_options(command, kind)
    if kind is IndexKind.TYPE:
        try:
            options = (("type", str(PropertyType.parse(command.type or ""))),)
        except ValueError as error:
            raise SemanticError(
                f"No property can have the type {command.type}: {error}.",
                span=command.span,
                hint=instead_of_type(command.type or "") or _PROPERTY_TYPES,
            ) from None
    return IndexDefinition(name, kind, element, (command.label,), keys, options)


def _keys(properties: tuple[e.Expression, ...], variable: e.Variable) -> tuple[str, ...]:
    keys: list[str] = []
    for item in properties:
        if not isinstance(item, e.Property) or item.subject != variable:
            raise SemanticError(
                f"An index is on properties of `{variable.name}`.", span=item.span, hint=f"Write {variable.name}.key."
            )
        if item.key in keys:
            raise SemanticError(f"The property `{item.key}` is there twice.", span=item.span)
        keys.append(item.key)
    return tuple(keys)
