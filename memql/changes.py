"""The change feed: committed transactions as per-element changes, resumable without gaps or duplicates."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from typing import Final, Literal, TypeAlias

import numpy as np
from msgspec import Struct, field
from msgspec.structs import replace

from memoradb.core.columnar.columns import Column, IntArray
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.concurrency.pieces import paced
from memoradb.core.errors import ArgumentError, DatabaseClosed
from memoradb.core.origin import Origin
from memoradb.core.scalars.serializable import SerializableStruct
from memoradb.core.scalars.stored_equality import is_same
from memoradb.core.spaces import Spaces
from memoradb.core.temporal.datetimes import DateTime
from memoradb.core.values import Value, unshare_properties
from memoradb.storage.changeset import Changeset
from memoradb.storage.view import Element, GraphView

from .past import Commit, Past, time_of

ElementKind: TypeAlias = Literal["node", "relationship", "index"]
ChangeKind: TypeAlias = Literal["created", "changed", "deleted"]


class Change(SerializableStruct, Struct):
    """The effect of one transaction on one element.

    ``element`` is the element id, or the name of an index or constraint. A creation carries the properties, and either
    the labels or the type and endpoint ids. An update carries the added and removed labels and the new values of
    changed properties (null if removed). A deletion carries only the id.
    """

    element: str
    kind: ElementKind
    change: ChangeKind
    labels: list[str] = field(default_factory=list)
    labels_removed: list[str] = field(default_factory=list)
    type: str | None = None
    start: str | None = None
    end: str | None = None
    properties: dict[str, Value] = field(default_factory=dict)

    def to_dict(self) -> dict[str, Value]:
        """Return the wire representation, which omits empty fields."""
        shown = {name: getattr(self, name) for name in type(self).__struct_fields__}
        return {name: value for name, value in shown.items() if value not in (None, [], {})}


def element_id(element: Element, identity: int, uuid: str) -> str:
    """Format an element id for the graph ``uuid``; the element need not exist."""
    return f"{'n' if element is Element.NODE else 'r'}:{uuid}:{identity}"


def changes_of(changeset: Changeset, uuid: str) -> list[Change]:
    """Convert a changeset to one change per element, in changeset order, with index changes last.

    Writes that the changeset marks as unchanged are left out.
    """
    found: dict[tuple[Element, int], Change] = {}

    def change(element: Element, identity: int, kind: ChangeKind = "changed") -> Change:
        check_cancelled()
        known = found.get((element, identity))
        if known is None:
            name: ElementKind = "node" if element is Element.NODE else "relationship"
            known = found[element, identity] = Change(element_id(element, identity, uuid), name, kind)
        return known

    for new in changeset.new_nodes:
        for i, properties in enumerate(_rows(new.properties.items(), new.count)):
            made = change(Element.NODE, new.first_id + i, "created")
            made.labels, made.properties = list(new.labels), properties
    for new in changeset.new_relationships:
        ends = zip(new.sources.tolist(), new.targets.tolist(), strict=True)
        rows = _rows(new.properties.items(), new.count)
        for i, (properties, (start, end)) in enumerate(zip(rows, ends, strict=True)):
            made = change(Element.RELATIONSHIP, new.first_id + i, "created")
            made.type, made.properties = new.type, properties
            made.start, made.end = element_id(Element.NODE, start, uuid), element_id(Element.NODE, end, uuid)
    for put in changeset.properties:
        if put.is_unchanged:
            break
        for identity, value in zip(put.ids.tolist(), put.values.values(), strict=True):
            one = change(put.element, identity)
            if value is None and one.change == "created":
                one.properties.pop(put.key, None)
            else:
                one.properties[put.key] = value
    for put in changeset.labels:
        if put.is_unchanged:
            break
        for identity in put.ids.tolist():
            one = change(Element.NODE, identity)
            if not put.remove:
                one.labels.append(put.label)
            elif put.label in one.labels:
                one.labels.remove(put.label)
            else:
                one.labels_removed.append(put.label)
    _delete(changeset.delete_relationships, Element.RELATIONSHIP, found, change)
    _delete(changeset.delete_nodes, Element.NODE, found, change)
    dropped: list[Change] = [Change(name, "index", "deleted") for name in changeset.drop_indexes]
    return [*found.values(), *dropped, *(Change(d.name, "index", "created") for d in changeset.create_indexes)]


def _rows(columns: Iterable[tuple[str, Column]], count: int) -> Iterator[dict[str, Value]]:
    """Transpose property columns to one dict per row, omitting nulls."""
    named = [(key, column.values()) for key, column in columns]
    for i in range(count):
        yield {key: values[i] for key, values in named if values[i] is not None}


def _delete(
    ids: IntArray,
    element: Element,
    found: dict[tuple[Element, int], Change],
    change: Callable[[Element, int, ChangeKind], Change],
) -> None:
    for identity in ids.tolist():
        known = found.pop((element, identity), None)
        if known is None or known.change != "created":  # otherwise it never lived, or was erased
            change(element, identity, "deleted")


# --- the feed ----------------------------------------------------------------


class CommittedChanges(SerializableStruct, Struct, frozen=True):
    """The changes of one transaction. Resume the feed after ``position`` to avoid gaps and duplicates."""

    position: int
    transaction: int
    time: DateTime
    changes: tuple[Change, ...]
    principal: str | None = None
    """The name of the client that issued the transaction."""
    tool: str | None = None
    """The operation or procedure that issued the transaction."""
    reason: str | None = None


def who_and_why(origin: Origin | None) -> dict[str, str | None]:
    """Return the public fields of a transaction's origin: principal, tool and reason."""
    origin = origin or _UNKNOWN
    return {"principal": origin.principal, "tool": origin.tool, "reason": origin.reason}


_UNKNOWN: Final = Origin()


def check_after(after: int, past: Past) -> None:
    """Raise ArgumentError if ``after`` is not a valid position or is beyond the end of the log.

    A position beyond the end comes from another database, or from before a restore of an older copy. Waiting for the
    log to reach it would skip changes.
    """
    if type(after) is not int or after < 0:
        raise ArgumentError(f"A position of the log is a whole number, 0 or more, not {after!r}.")
    if after > past.position:
        raise ArgumentError(
            f"The log has no position {after}; its newest is {past.position}.",
            hint="Is this the database that the position comes from? 0 begins with the first transaction.",
        )


def committed_changes(
    past: Past, after: int, upto: int | None = None, spaces: Spaces | None = None
) -> Iterator[CommittedChanges]:
    """Yield the transactions after position ``after`` and up to ``upto``, in commit order.

    Raises:
        HistoryUnavailable: the history following ``after`` is no longer retained.
    """
    for commit, changes in seen_changes(past, after, upto, spaces):
        unshare_properties(paced([change.properties for change in changes]))
        who = who_and_why(commit.changeset.origin)
        yield CommittedChanges(commit.position, commit.transaction, time_of(commit.time_us), tuple(changes), **who)


def seen_changes(
    past: Past, after: int, upto: int | None, spaces: Spaces | None
) -> Iterator[tuple[Commit, list[Change]]]:
    """Yield the commits that change something, with their changes. A caller with ``spaces`` gets what it sees."""
    if spaces is None:
        every = ((commit, changes_of(commit.changeset, past.uuid)) for commit in past.history.changes(after, upto))
        return ((commit, changes) for commit, changes in every if changes)
    from .visible_changes import VisibleChanges, without_withheld_reason

    upto = past.position if upto is None else upto  # before the filter looks at the present
    visible = VisibleChanges(past, spaces, after)
    seen = ((commit, visible.of(commit)) for commit in past.history.changes(after, upto))
    return ((without_withheld_reason(past, spaces, commit), changes) for commit, changes in seen if changes)


def followed_changes(
    past: Past,
    after: int,
    seconds: float | None = None,
    spaces: Spaces | None = None,
    is_closed: Callable[[], bool] = lambda: False,
) -> Iterator[CommittedChanges]:
    """Yield the transactions after position ``after``, then new ones until closed or none comes for ``seconds``."""
    try:
        while not is_closed():
            newest = past.position
            yield from until_closed(committed_changes(past, after, newest, spaces), is_closed)
            after = newest
            if past.history.wait_beyond(after, seconds, is_closed) is None:
                return
    except DatabaseClosed:
        return


def until_closed(commits: Iterator[CommittedChanges], is_closed: Callable[[], bool]) -> Iterator[CommittedChanges]:
    """Yield commits, and raise ``DatabaseClosed`` once the handle that reads them is closed."""
    for commit in commits:
        if is_closed():
            raise DatabaseClosed("The database is closed.")
        yield commit


# --- before and after images -------------------------------------------------


class State(Struct):
    """The state of an element between two transactions."""

    labels: list[str]
    properties: dict[str, Value]
    type: str | None = None
    start: str | None = None
    end: str | None = None


class States:
    """Reconstructs element states by replaying changes on top of a starting view."""

    def __init__(self, view: GraphView) -> None:
        self._view = view
        self._known: dict[str, State | None] = {}

    def before(self, change: Change) -> State | None:
        """Return the element's state before ``change``, or None if it did not exist."""
        if change.element not in self._known:
            self._known[change.element] = self._seen(change)
        return self._known[change.element]

    def _seen(self, change: Change) -> State | None:
        view = self._view
        element = Element.NODE if change.kind == "node" else Element.RELATIONSHIP
        slots = view.slots_of_ids(element, np.array([int(change.element.rpartition(":")[2])], np.int64))
        slot = int(slots[0])
        if slot < 0:
            return None
        properties = dict(view.properties(element, slot))
        if element is Element.NODE:
            return State(list(view.node_labels(slot)), properties) if view.node_is_live(slot) else None
        if not view.relationship_is_live(slot):
            return None
        start, end = (view.element_id(Element.NODE, int(ends[0])) for ends in view.endpoints(slots))
        return State([], properties, view.relationship_type(slots)[0], start, end)

    def effective(self, change: Change) -> Change | None:
        """Return a change without the writes that change nothing, which older logs do not mark; None if all are so."""
        if change.change != "changed" or (before := self.before(change)) is None:
            return change
        labels = [label for label in change.labels if label not in before.labels]
        removed = [label for label in change.labels_removed if label in before.labels]
        held = before.properties
        properties = {key: value for key, value in change.properties.items() if not is_same(held.get(key), value)}
        if not (labels or removed or properties):
            return None
        return replace(change, labels=labels, labels_removed=removed, properties=properties)

    def apply(self, change: Change) -> State | None:
        """Apply ``change`` and return the element's new state, or None if it was deleted."""
        before = self.before(change)
        after: State | None = None
        if change.change == "created":
            after = State(list(change.labels), dict(change.properties), change.type, change.start, change.end)
        elif change.change == "changed" and before is not None:
            labels = [label for label in before.labels if label not in change.labels_removed]
            labels += [label for label in change.labels if label not in labels]
            merged = before.properties | change.properties
            properties = {key: value for key, value in merged.items() if value is not None}
            after = State(labels, properties, before.type, before.start, before.end)
        self._known[change.element] = after
        return after
