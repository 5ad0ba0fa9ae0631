"""Words for a comparison that cannot be true because of its types.

The binder remarks on constants. The type of a parameter differs between runs, so it is examined with the spelling of
strings, when ``comparisons`` finds a result worth a check.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Final

from memoradb.core.semantics import type_name
from memoradb.core.temporal.datetimes import Date, DateTime, LocalDateTime, LocalTime, Time
from memoradb.core.values import Value
from memoradb.storage.samples import SAMPLE_MAX, bounded_values, sampled_slots, untracked
from memoradb.storage.view import Element, GraphView

from .comparisons import TextComparison
from .notifications import Notification, NotificationKind, alternatives
from .syntax.fingerprint import lifted_type

NUMBER: Final = "a number"
TEMPORAL_FUNCTIONS: Final[dict[type, str]] = {
    kind: kind.__name__.lower() for kind in (Date, DateTime, LocalDateTime, Time, LocalTime)
}
"""The function that makes a value of each type from a string or another temporal value."""

KINDS: Final[dict[type | None, str]] = {
    **{str: "a string", int: NUMBER, float: NUMBER, bool: "a boolean"},
    **{kind: f"a {function}" for kind, function in TEMPORAL_FUNCTIONS.items()},
}
"""Values of different kinds are never equal, and have no order."""


def never_comparable(element: Element, labels: Sequence[str], key: str, stored: Value, kind: str) -> str:
    """Say that a property, of which ``stored`` is an example, cannot be compared with a value of ``kind``."""
    owners = f"{element.value.capitalize()}s {alternatives(labels) if labels else ''}".rstrip()
    values = f"{owners} have {type_name(stored)} values in `{key}`"
    return f"{values}, which are never equal to, less than or greater than {kind}."


def converter(stored: Value, kind: str) -> str | None:
    """Return the function that turns a value of ``kind`` into one like ``stored``, if there is one."""
    return None if kind in (NUMBER, "a boolean") else TEMPORAL_FUNCTIONS.get(type(stored))


def of_parameters(comparison: TextComparison, parameters: Mapping[str, Value], view: GraphView) -> list[Notification]:
    """Name the parameters of a comparison in which a temporal value meets one of another kind."""
    found: list[Notification] = []
    for name in comparison.parameters if comparison.operator in ("=", "<") else ():
        given = type(parameters.get(name))
        if lifted_type(name) is not None or (kind := KINDS.get(given)) is None:
            continue
        # A lookup that finds nothing is usual, so one value must first show that the kinds differ.
        first = _sample(comparison, view, 1)
        if not _differ(given, first) or not _differ(given, _sample(comparison, view, SAMPLE_MAX)):
            continue
        stored = first[0]
        description = never_comparable(comparison.element, comparison.labels, comparison.key, stored, kind)
        description += f" That is the type of ${name}."
        if function := converter(stored, kind):
            description += f" Write {function}(${name})."
        found.append(Notification(*NotificationKind.DIFFERENT_TYPES.value, description, is_likely_mistake=True))
    return found


def _sample(comparison: TextComparison, view: GraphView, count: int) -> list[Value]:
    unrecorded, element = untracked(view), comparison.element
    slots, _ = sampled_slots(unrecorded, element, comparison.labels, comparison.key, count)
    return [value for value in bounded_values(unrecorded, element, slots, comparison.key) if value is not None]


def _differ(given: type, stored: Sequence[Value]) -> bool:
    if not stored or not (given in TEMPORAL_FUNCTIONS or type(stored[0]) in TEMPORAL_FUNCTIONS):
        return False
    return all(KINDS.get(type(value)) != KINDS[given] for value in stored)
