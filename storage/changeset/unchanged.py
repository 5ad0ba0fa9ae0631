"""How the log marks the writes that leave an element as it is.

They come after a changeset's other properties, or labels, and the first of them is written twice. No other changeset
writes one property or label of one element twice. A reader that does not know the mark gets the same graph.

Such a write still counts for validation, or a concurrent transaction could overwrite it with no valid serial order. So
it stays in the log, from which other members learn of it. The commit marks it, because the change feed could find the
old value only by rebuilding a past state. Commits of 0.9.0 and earlier have no marks, so the feed shows those writes.
"""

from __future__ import annotations

from msgspec.structs import replace

from .changeset import Changeset, SetLabels, SetProperties


def with_marks(changeset: Changeset) -> Changeset:
    """Return the changeset to encode, in which the writes that are ``is_unchanged`` are marked."""
    properties, labels = changeset.properties, changeset.labels
    if (properties and properties[-1].is_unchanged) or (labels and labels[-1].is_unchanged):
        return replace(changeset, properties=_marked(properties), labels=_marked(labels))
    return changeset


def without_marks(changeset: Changeset) -> Changeset:
    """Return the changeset that a decoded one stands for; the inverse of ``with_marks``."""
    if len(changeset.properties) < 2 and len(changeset.labels) < 2:
        return changeset
    return replace(changeset, properties=_unmarked(changeset.properties), labels=_unmarked(changeset.labels))


def _marked[Write: (SetProperties, SetLabels)](writes: tuple[Write, ...]) -> tuple[Write, ...]:
    for place, write in enumerate(writes):
        if write.is_unchanged:
            return (*writes[:place], write if len(write.ids) == 1 else _first_row(write), *writes[place:])
    return writes


def _first_row[Write: (SetProperties, SetLabels)](write: Write) -> Write:
    if isinstance(write, SetLabels):
        return replace(write, ids=write.ids[:1])
    return replace(write, ids=write.ids[:1], values=write.values.slice(0, 1))


def _unmarked[Write: (SetProperties, SetLabels)](writes: tuple[Write, ...]) -> tuple[Write, ...]:
    for place in range(1, len(writes)):
        mark, write = writes[place - 1], writes[place]
        if _target(mark) == _target(write) and mark.ids[:2].tolist() == write.ids[:1].tolist():
            return (*writes[: place - 1], *(replace(one, is_unchanged=True) for one in writes[place:]))
    return writes


def _target(write: SetProperties | SetLabels) -> tuple[str, object]:
    return (write.label, write.remove) if isinstance(write, SetLabels) else (write.key, write.element)
