"""Reconstruction of an element's version history from committed changesets."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Literal

import numpy as np
from msgspec import Struct
from msgspec.structs import replace

from memoradb.core.columnar.columns import IntArray
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.origin import Origin
from memoradb.core.scalars.stored_equality import is_same
from memoradb.core.values import Value

from ..changeset import Changeset
from ..view import Element, GraphView
from .records import Commit

VersionKind = Literal["kept", "created", "changed", "deleted"]


class Version(Struct, frozen=True):
    """The state of one element after a transaction."""

    transaction: int
    """The transaction number."""
    position: int
    """The log position of the commit."""
    time_us: int
    """Commit time in microseconds since the epoch."""
    kind: VersionKind
    """The kind of change. ``kept`` is the state at the horizon, where the retained history begins."""
    labels: tuple[str, ...] = ()
    """A node's labels, in the order they were added. Empty after deletion."""
    properties: tuple[tuple[str, Value], ...] = ()
    """(key, value) pairs sorted by key. Empty after deletion."""
    type: str | None = None
    """A relationship's type."""
    source: int | None = None
    """The id of a relationship's start node."""
    target: int | None = None
    """The id of a relationship's end node."""
    origin: Origin | None = None
    """The transaction's provenance."""


def version_at(view: GraphView, element: Element, identity: int, commit: Commit) -> Version | None:
    """Return the element's state in ``view`` as its initial ``kept`` version, or None if it is absent."""
    slots = view.slots_of_ids(element, np.array([identity], np.int64))
    slot = int(slots[0])
    if slot < 0:
        return None
    properties = tuple(sorted(view.properties(element, slot).items()))
    found = Version(commit.transaction, commit.position, commit.time_us, "kept", (), properties)
    if element is Element.NODE:
        return replace(found, labels=view.node_labels(slot))
    source, target = (int(view.ids(Element.NODE, end)[0]) for end in view.endpoints(slots))
    return replace(found, type=view.relationship_type(slots)[0], source=source, target=target)


def versions(commits: Iterable[Commit], element: Element, identity: int, first: Version | None) -> Iterator[Version]:
    """Yield ``first``, if given, and then a version for each commit that changes the element."""
    if first is not None:
        yield first
    current = first
    for commit in commits:
        check_cancelled()
        after = _after(commit, element, identity, current)
        if after is not None:
            yield after
            current = None if after.kind == "deleted" else after


def without_repeats(found: Iterable[Version]) -> Iterator[Version]:
    """Leave out the versions that equal the one before. They are compared, since older logs do not mark them."""
    last = None
    for version in found:
        if last is None or version.kind != "changed" or not _is_same_state(last, version):
            yield version
        last = version


def _is_same_state(one: Version, other: Version) -> bool:
    pairs, other_pairs = (list(map(list, version.properties)) for version in (one, other))
    return set(one.labels) == set(other.labels) and is_same(pairs, other_pairs)


def _after(commit: Commit, element: Element, identity: int, before: Version | None) -> Version | None:
    """Return the version that ``commit`` produces, or None if it does not affect the element."""
    changeset = commit.changeset
    found = before if before is not None else _created(changeset, element, identity)
    if found is None:
        return None
    gone = _among(changeset.delete_nodes if element is Element.NODE else changeset.delete_relationships, identity)
    if before is None:
        if gone:
            return None  # created and deleted in the same transaction
        kind: VersionKind = "created"
    elif gone:
        return replace(
            before,
            transaction=commit.transaction,
            position=commit.position,
            time_us=commit.time_us,
            kind="deleted",
            labels=(),
            properties=(),
            origin=changeset.origin,
        )
    else:
        kind = "changed"
    touched = before is None
    properties = dict(found.properties)
    for change in changeset.properties:
        if change.element is element:
            for i in np.flatnonzero(change.ids == identity).tolist():
                touched = True
                value = change.values.item(i)
                if value is None:
                    properties.pop(change.key, None)
                else:
                    properties[change.key] = value
    labels = list(found.labels)
    if element is Element.NODE:
        for change in changeset.labels:
            if _among(change.ids, identity):
                touched = True
                if change.remove and change.label in labels:
                    labels.remove(change.label)
                elif not change.remove and change.label not in labels:
                    labels.append(change.label)
    if not touched:
        return None
    return Version(
        commit.transaction,
        commit.position,
        commit.time_us,
        kind,
        tuple(labels),
        tuple(sorted(properties.items())),
        found.type,
        found.source,
        found.target,
        changeset.origin,
    )


def _among(ids: IntArray, identity: int) -> bool:
    return len(ids) > 0 and bool((ids == identity).any())


def _created(changeset: Changeset, element: Element, identity: int) -> Version | None:
    """Return the element as ``changeset`` creates it, before any updates, or None if it does not."""
    if element is Element.NODE:
        for new in changeset.new_nodes:
            if new.first_id <= identity < new.first_id + new.count:
                i = identity - new.first_id
                held = ((key, column.item(i)) for key, column in new.properties.items())
                return Version(0, 0, 0, "created", new.labels, _present(held))
        return None
    for new in changeset.new_relationships:
        if new.first_id <= identity < new.first_id + new.count:
            i = identity - new.first_id
            held = ((key, column.item(i)) for key, column in new.properties.items())
            return Version(0, 0, 0, "created", (), _present(held), new.type, int(new.sources[i]), int(new.targets[i]))
    return None


def _present(items: Iterable[tuple[str, Value]]) -> tuple[tuple[str, Value], ...]:
    return tuple((key, value) for key, value in items if value is not None)
