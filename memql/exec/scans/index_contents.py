"""Notifications about an index that lacks what its user expects: after a search without hits, and on creation.

They come from a bounded sample of the indexed property, as the caller sees it. A search that has hits pays nothing.
"""

from __future__ import annotations

from collections.abc import Sequence
from math import isfinite
from typing import Final

from memoradb.core.limits import VECTOR_DIMENSIONS_MAX
from memoradb.core.scalars.vectors import Vector
from memoradb.core.semantics import type_name
from memoradb.core.values import Value
from memoradb.storage.samples import SAMPLE_MAX, Sample, SampledView, first_value, is_absent, sample, untracked
from memoradb.storage.view import Element, IndexDefinition, IndexKind

from ...notifications import NotificationKind, alternatives
from ...syntax.suggest import closest, is_typo
from ..runtime.context import Context

SEARCH_SAMPLE: Final = 16
"""The values of each label and key that are read to explain a search."""

_LISTED_MAX: Final = 3
"""The kinds of unsuitable values that a notification names."""

_ACCEPTED: Final = {
    IndexKind.VECTOR: "vectors and lists of numbers",
    IndexKind.FULLTEXT: "strings and lists of strings",
    IndexKind.TEXT: "strings",
    IndexKind.POINT: "points",
}
"""The values that an index holds, for the kinds that do not hold all."""


def explain_no_hits(context: Context, index: IndexDefinition, vector: Sequence[float] | None = None) -> None:
    """Notify the caller if a search found nothing because the index holds nothing that it could have found.

    ``vector`` is the query of a vector search. Each index and length of a query is examined once in a statement.
    """
    dimensions = None if vector is None else len(vector)
    examined = explain_no_hits, index.name, dimensions
    if examined in context.memo:
        return
    context.memo[examined] = True
    view = untracked(context.view)
    # Most searches without hits are in order, and the first value shows it.
    first = first_value(view, index.element, index.labels[0], index.fields[0])
    is_in_order = type(first) is str if dimensions is None else _resembles_query(first, dimensions)
    if is_in_order:
        return
    found = _sample_of(view, index, SEARCH_SAMPLE)
    kinds = [unsuitable(index, value, dimensions) for value in found.values]
    is_likely_mistake = True
    if not kinds:
        if not _has_elements(view, index):
            # A procedure's own index is not misspelt, whatever labels the user has.
            cause = None if context.is_nested else _misspelt_label(view, index)
            known = view.labels() if index.element is Element.NODE else view.relationship_types()
            is_likely_mistake = cause is not None and _has_typo(index.labels, known)
        elif all(_is_missing(view, index, key) for key in index.fields):
            cause = _no_property(view, index, index.fields)
            is_likely_mistake = _has_typo(index.fields, view.property_keys())  # otherwise the values may yet come
        else:
            cause = None
        if cause is None:
            return
        description = f"The index `{index.name}` is empty. {cause}"
    elif None in kinds or not (found.is_complete or _holds_nothing(view, index, vector)):
        return
    elif held := [value for value in found.values if unsuitable(index, value) is None]:
        lengths = " or ".join(map(str, sorted({len(value) for value in held})[:_LISTED_MAX]))
        description = f"The index `{index.name}` holds vectors of {lengths} dimensions, but the query has {dimensions}."
    else:
        description = f"The index `{index.name}` finds nothing. {_mismatch(index, found.values)}"
    context.notify(NotificationKind.SEARCH_CANNOT_MATCH, description, index.name, is_likely_mistake)


def _has_typo(names: Sequence[str], known: Sequence[str]) -> bool:
    return any(is_typo(name, closest(name, known)) for name in names)


def check_new_index(context: Context, index: IndexDefinition) -> None:
    """Notify the caller of properties that no covered element has, and of values that the index leaves out."""
    view, kind = untracked(context.view), NotificationKind.VALUES_NOT_INDEXED
    # A constraint is often made before its property, and so is any index in a label without elements.
    if index.kind.is_constraint or not _has_elements(view, index):
        return
    for key in index.fields:
        if _is_missing(view, index, key):
            context.notify(kind, _no_property(view, index, (key,)), key)
    if not restricts_values(index):
        return
    found = _sample_of(view, index, SAMPLE_MAX)
    if left_out := [value for value in found.values if unsuitable(index, value) is not None]:
        sampled = "" if found.is_complete else "sampled "
        counted = f"{len(left_out):,} of {len(found.values):,} {sampled}values"
        context.notify(kind, left_out_sentence(index, "The index", counted, left_out))


def restricts_values(index: IndexDefinition) -> bool:
    """Return whether an index holds only values of certain types."""
    return index.kind in _ACCEPTED


def left_out_sentence(index: IndexDefinition, subject: str, counted: str, examples: Sequence[Value]) -> str:
    """Say how many values an index leaves out, and why. ``subject`` names the index."""
    return f"{subject} leaves out {counted}. {_mismatch(index, examples)}"


def unsuitable(index: IndexDefinition, value: Value, dimensions: int | None = None) -> str | None:
    """Describe a value that the index does not hold, or a query of ``dimensions`` cannot find; None for others."""
    if index.kind is IndexKind.VECTOR:
        return _unsuitable_vector(index, value, dimensions)
    if index.kind is IndexKind.FULLTEXT and type(value) is list and value:
        is_held = all(type(item) is str for item in value)
    else:
        is_held = type_name(value) == ("POINT" if index.kind is IndexKind.POINT else "STRING")
    return None if is_held else f"{type_name(value)} values"


def _unsuitable_vector(index: IndexDefinition, value: Value, dimensions: int | None) -> str | None:
    if not isinstance(value, list | Vector):
        return f"{type_name(value)} values"
    if not value:
        return "empty lists"
    if type(value) is list and not set(map(type, value)) <= {int, float}:
        return "lists of other values than numbers"
    options = dict(index.options)
    if len(value) != options.get("dimensions", dimensions or len(value)) or len(value) > VECTOR_DIMENSIONS_MAX:
        return f"vectors of {len(value)} dimensions"
    if not isfinite(sum(value)):
        return "vectors with NaN or infinity"
    if options.get("similarity", "cosine") == "cosine" and not any(value):
        return "vectors of zeros, which have no cosine"
    return None


def _resembles_query(value: Value, dimensions: int) -> bool:
    """Return whether a value looks like a usable vector of this length, without testing each of its numbers."""
    if not isinstance(value, list | Vector) or len(value) != dimensions:
        return False
    return type(next(iter(value))) in (int, float) and any(value)


def _sample_of(view: SampledView, index: IndexDefinition, count: int) -> Sample:
    """Sample each label and key of an index."""
    parts = [sample(view, index.element, label, key, count) for label in index.labels for key in index.fields]
    return Sample([value for part in parts for value in part.values], all(part.is_complete for part in parts))


def _has_elements(view: SampledView, index: IndexDefinition) -> bool:
    """Return whether any element has one of the index's labels or types."""
    count = view.nodes_with_label if index.element is Element.NODE else view.statistics.relationships
    return any(map(count, index.labels))


def _is_missing(view: SampledView, index: IndexDefinition, key: str) -> bool:
    return all(is_absent(view, index.element, label, key) for label in index.labels)


def _holds_nothing(view: SampledView, index: IndexDefinition, vector: Sequence[float] | None) -> bool:
    """Ask the index itself, since a sample can miss a suitable value, and a filter may have rejected the hits."""
    if vector is None:
        return not view.text_reader(index.name).corpus().size
    return not len(view.vector_search(index.name, vector, 1).slots)


def _misspelt_label(view: SampledView, index: IndexDefinition) -> str | None:
    """Suggest a label or type in use that resembles one of an empty index. Without one, its data may yet come."""
    if index.element is Element.NODE:
        what, known, count = "node has the label", view.labels(), view.nodes_with_label
    else:
        what, known, count = "relationship has the type", view.relationship_types(), view.statistics.relationships
    for label in index.labels:
        if (guess := closest(label, known)) is not None and count(guess):
            return f"No {what} `{label}`. Did you mean `{guess}`?"
    return None


def _no_property(view: SampledView, index: IndexDefinition, keys: Sequence[str]) -> str:
    """Say that the covered elements lack ``keys``, and suggest a similar key that they have."""
    elements = "node with the label" if index.element is Element.NODE else "relationship of the type"
    sentence = f"No {elements} {alternatives(index.labels)} has the property {alternatives(keys)}."
    if (guess := closest(keys[0], view.property_keys())) is not None and not _is_missing(view, index, guess):
        return f"{sentence} Did you mean `{guess}`?"
    return sentence


def _mismatch(index: IndexDefinition, values: Sequence[Value]) -> str:
    """Say what the index takes, and what it was given instead."""
    declared = dict(index.options).get("dimensions")
    accepted = _ACCEPTED[index.kind] if declared is None else f"vectors of {declared} dimensions"
    kinds = sorted({kind for value in values if (kind := unsuitable(index, value)) is not None})
    return f"It takes {accepted}, but {alternatives(index.fields)} has {' and '.join(kinds[:_LISTED_MAX])}."
