"""Remarks on reads that give nothing without an error: a property, a map's key, a part of a date, or a search."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from memoradb.core.spans import Span
from memoradb.storage.view import Element

from ..conditions import NoneHasBoth, NoneHasProperty
from ..notifications import NotificationKind, Remark, alternatives
from ..syntax import ast as a
from ..syntax import ast_expr as e
from ..syntax.suggest import did_you_mean
from ..syntax.walk import walk
from ..types import Type
from ..unknown_parts import describe_unknown_part
from .uses import Choice, Uses


def on_property(element: Element, labels: Choice, key: str, span: Span, hint: str | None) -> Remark:
    """Return the remark for the case that no element with one of ``labels`` has ``key``."""
    # It suggests no other key: the text is cached, and the caller may lose the right to read the node that has it.
    hint = hint or "CALL db.schema.outline() lists the properties of each label."
    elements = "node with the label" if element is Element.NODE else "relationship of the type"
    description = f"No {elements} {alternatives(labels)} has the property `{key}`. {hint}"
    condition = NoneHasProperty(element=element, labels=labels, key=key)
    return Remark(NotificationKind.UNKNOWN_PROPERTY_KEY, description, span, condition=condition, is_likely_mistake=True)


def optional_reads(query: e.Syntax, uses: Uses) -> set[tuple[str | None, str]]:
    """Return the columns and keys of the properties that the statement tests for null, or gives a default."""
    optional: set[tuple[str | None, str]] = set()
    aliases: dict[str, e.Expression] = {}
    tested_until = 0
    for node in walk(query):  # in source order, and outer expressions first
        kind = type(node)
        if kind is a.ProjectionItem and node.alias is not None:
            aliases[node.alias.name] = node.expression
        elif kind is e.IsNull or (kind is e.FunctionCall and node.name.lower() in ("coalesce", "exists")):
            tested_until = max(tested_until, node.span.end)
        elif kind in (e.Property, e.Variable) and node.span.end <= tested_until:
            read = aliases.get(node.name) if kind is e.Variable else node
            if isinstance(read, e.Property) and (subject := uses.subjects.get(read.span)) is not None:
                optional.add((subject.column, read.key))
    return optional


def on_part(subject: Type, name: str, span: Span) -> Remark | None:
    """Return a remark if the subject is certainly a date, time or duration that has no such part."""
    description = describe_unknown_part(subject, name)
    if description is None:
        return None
    return Remark(NotificationKind.UNKNOWN_TEMPORAL_PART, description, span, is_likely_mistake=True)


def on_map_key(keys: Sequence[str], key: str, span: Span) -> Remark:
    """Return the remark for reading ``key`` from a map that is written with other ``keys``."""
    hint = did_you_mean(key, keys) or "Add the key where the map is written."
    description = f"The map has no key `{key}`, so this is null. {hint}"
    return Remark(NotificationKind.UNKNOWN_PROPERTY_KEY, description, span, is_likely_mistake=True)


def on_searches(uses: Uses) -> Iterator[Remark]:
    """Yield a remark for each searched index that may hold only elements which the pattern rejects."""
    kind = NotificationKind.SEARCH_CANNOT_MATCH
    for span, index, choices in uses.searches:
        indexed = alternatives(index.labels)
        for choice in choices:
            if not set(choice).isdisjoint(index.labels):
                continue
            if index.element is Element.NODE:
                description = (
                    f"The index `{index.name}` is on nodes with the label {indexed}, "
                    f"and none of them has the label {alternatives(choice)}."
                )
                condition = NoneHasBoth(index.labels, choice)
                yield Remark(kind, description, span, condition=condition, is_likely_mistake=True)
            else:  # a relationship has only one type, so the data does not matter
                description = (
                    f"The index `{index.name}` is on relationships of the type {indexed}, "
                    f"but the pattern asks for {alternatives(choice)}."
                )
                yield Remark(kind, description, span, is_likely_mistake=True)
