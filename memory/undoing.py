"""Revert one transaction's changes to memories, using only the log.

Modified memories get their previous values back. Created memories are retracted, not deleted. The undo fails if a later
transaction changed the same properties and was not itself undone. This check uses the write history, not a comparison
of values.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from msgspec import Struct

from memoradb.core.errors import ArgumentError
from memoradb.core.values import Value
from memoradb.memql.changes import Change, States, changes_of
from memoradb.memql.past import Commit, Past
from memoradb.storage.view import Element

from .call import Call
from .facts import Topic, settle_again
from .predicates import Predicate
from .rejection import retraction
from .schema import BOOKKEEPING, FORGOTTEN, STALE_VECTORS, MemoryType
from .writes import check_lock

NOTE: Final = "memory.undoes"
"""Name of the graph note in which an undo records the number of the transaction it reverts, or a list of them."""
TYPE: Final = "type"
"""Pseudo-property that represents a memory's type label."""

_DERIVED: Final = frozenset(("valid_to", "ended_by"))
"""Properties that ``facts.settle`` derives for functional predicates, as it does most statuses."""
_REVIEWED: Final = frozenset(("reviewed", "reviewed_earlier"))
"""Properties that a review sets. They do not keep an earlier change from being undone."""
_LINKS: Final = ("ABOUT", "FROM", "SUPERSEDES")
"""Relationship types that operations add to or remove from existing memories."""

_SET: Final = """\
MATCH (m:Memory) WHERE id(m) = $id
SET m += $values, m.version = coalesce(m.version, 1) + 1
RETURN m.id"""
_MEMORY: Final = "MATCH (m:Memory) WHERE id(m) = $id"
_LOCKS: Final = "UNWIND $nodes AS node MATCH (m:Memory) WHERE id(m) = node RETURN m.id, m.locked"
_LINKED: Final = "MATCH ()-[r]->() WHERE id(r) = $id RETURN id(r)"
_UNLINK: Final = "MATCH ()-[r]->() WHERE id(r) = $id DELETE r"
_LINK: Final = "MATCH (a) WHERE id(a) = $start MATCH (b) WHERE id(b) = $end CREATE (a)-[:{}]->(b)"
_RESTING: Final = """\
MATCH (m:Memory) WHERE id(m) = $id
MATCH (m)<-[:DERIVES_FROM|BASED_ON]-(other:Memory) WHERE NOT other.status IN ['retracted', 'archived']
RETURN id(other), other.id"""


def undo_transactions(call: Call, numbers: list[int]) -> list[str]:
    """Revert transactions, given newest first, and return the ids of the memories they had changed.

    Raises:
        ArgumentError: one changed no memory, was already undone, or a later change depends on it.
        HistoryUnavailable: the transaction does not exist or is no longer retained.
    """
    past = call.context.past
    assert past is not None, "memories are in a database"
    ids: list[str] = []
    for number in numbers:
        position = past.history.position_of_transaction(number)
        commit = past.history.commit_at(position) if position <= call.context.position else None
        if commit is None or commit.transaction != number:
            raise ArgumentError(f"There is no transaction {number}.")
        ids += _Undoing(call, past, commit, numbers).run()
    call.context.writer.put_note(NOTE, numbers[0] if len(numbers) == 1 else [*numbers])
    return list(dict.fromkeys(ids))


def undone_by(commit: Commit | None) -> list[int]:
    """Return the numbers of the transactions that a commit reverted."""
    note: Any = dict(commit.changeset.notes).get(NOTE, ()) if commit else ()
    return [note] if isinstance(note, int) else list(note)


class _Version(Struct):
    """One transaction's change to a memory."""

    transaction: int
    before: dict[str, Value]
    after: dict[str, Value]
    changed: set[str]
    tool: str
    undoes: list[int]


class _Undoing:
    """Reverts one transaction."""

    def __init__(self, call: Call, past: Past, commit: Commit, together: list[int]) -> None:
        self._together = together
        self._call = call
        self._past = past
        self._number = commit.transaction
        self._before = commit.position - 1
        changes = changes_of(commit.changeset, past.uuid)
        self._states = States(past.history.at(self._before))
        self._nodes = {id_of(c.element): c for c in changes if c.kind == "node" and self._is_memory(c)}
        new = {change.element for change in changes if change.change == "created"}
        # Only relationships of existing memories are reverted. New memories keep theirs when retracted.
        links = [change for change in changes if change.kind == "relationship" and change.start not in new]
        self._gained = [id_of(c.element) for c in links if c.change == "created" and c.type in _LINKS]
        self._lost = [state for c in links if c.change == "deleted" and (state := self._states.before(c)) is not None]
        starts = (link.start for link in (*links, *self._lost) if link.type in _LINKS)
        self._touched = [*self._nodes, *(id_of(start) for start in starts if start)]
        self._topics: dict[Topic, None] = {}

    def _is_memory(self, change: Change) -> bool:
        before = self._states.before(change)
        return "Memory" in (change.labels if before is None else before.labels)

    def run(self) -> list[str]:
        """Check that every change can be reverted, then revert them."""
        if self._call.is_by_model:
            for id, locked in self._call.rows(_LOCKS, nodes=self._touched):
                check_lock(id, locked)
        mine = {node: self._mine(node) for node in self._nodes}
        gained = [link for link in self._gained if self._call.rows(_LINKED, id=link)]
        lost = [link for link in self._lost if link.type in _LINKS and link.start and link.end]
        if not mine and not gained and not lost:
            raise ArgumentError(f"Transaction {self._number} changed no memory, or was taken back already.")
        found = [self._put_back(node, version) for node, version in mine.items()]
        for link in gained:
            self._call.rows(_UNLINK, id=link)
        for link in lost:
            self._call.rows(_LINK.format(link.type), start=id_of(str(link.start)), end=id_of(str(link.end)))
        settle_again(self._call, self._topics)
        return [id for id in found if id is not None]

    # --- memories

    def _mine(self, node: int) -> _Version:
        """Return the transaction's change to a memory, or raise ``ArgumentError`` if it cannot be reverted."""
        versions = self._versions(node)
        mine = next(version for version in versions if version.transaction == self._number)
        is_new = not mine.before
        undone: dict[int, int] = {}
        for later in reversed(versions[versions.index(mine) + 1 :]):
            if later.transaction in undone or later.transaction in self._together:
                continue
            if later.undoes:
                undone |= dict.fromkeys(later.undoes, later.transaction)
            elif later.tool in ("memory.decide", "memory.keepAll") and later.changed <= _REVIEWED:
                continue
            elif is_new or (later.changed & mine.changed) - _REVIEWED:
                raise ArgumentError(
                    f"{_quoted(mine.after)} was changed again by transaction {later.transaction} ({later.tool}).",
                    hint=f"Undo {later.transaction} first.",
                )
        if self._number in undone:
            raise ArgumentError(f"Transaction {self._number} was taken back already, by {undone[self._number]}.")
        if is_new:
            for other, id in self._call.rows(_RESTING, id=node):
                if other not in self._nodes:
                    raise ArgumentError(f"Memory `{id}` rests on {_quoted(mine.after)}.", hint="Forget that first.")
        return mine

    def _versions(self, node: int) -> list[_Version]:
        """Return a memory's changes from the transaction on. Derived properties do not count as changed."""
        history, context = self._past.history, self._call.context
        found: list[_Version] = []
        before: dict[str, Value] = {}
        for version in history.element_history(Element.NODE, node, context.position, context.check, self._before):
            after = dict(version.properties)
            after[TYPE] = next((label for label in version.labels if label.lower() in MemoryType.NAMES), None)
            if version.kind != "kept":
                changed = self._meant(before, after)
                commit = history.commit_at(version.position)
                tool = version.origin.tool if version.origin is not None and version.origin.tool else "a statement"
                found.append(_Version(version.transaction, before, after, changed, tool, undone_by(commit)))
            before = after
        return found

    def _meant(self, before: Mapping[str, Value], after: Mapping[str, Value]) -> set[str]:
        """Return the names of the properties that were changed explicitly rather than derived."""
        changed = _different(before, after)
        if self._topic(after) is not None:
            changed -= _DERIVED
            if not {before.get("status"), after.get("status")} & set(FORGOTTEN):
                changed.discard("status")
        return changed

    def _topic(self, memory: Mapping[str, Any]) -> Topic | None:
        """Return the memory's topic if it is a fact with a functional predicate, else None."""
        subject, predicate = memory.get("subject"), memory.get("predicate")
        if subject is None or predicate is None or not Predicate.read(self._call, predicate).is_functional:
            return None
        return subject, predicate, memory.get("space")

    def _put_back(self, node: int, mine: _Version) -> str | None:
        topic = self._topic(mine.after)
        if topic is not None:
            self._topics[topic] = None
        values: dict[str, Value] = retraction(mine.after)
        if mine.before:  # derived properties are restored too, and recomputed afterwards
            values = {name: mine.before.get(name) for name in _different(mine.before, mine.after)}
        if "content" in values:
            values |= STALE_VECTORS
        if TYPE in values:
            parts = [f"REMOVE m:{mine.after[TYPE]}"] if mine.after[TYPE] else []
            parts += [f"SET m:{values[TYPE]}"] if values[TYPE] else []
            self._call.rows(" ".join((_MEMORY, *parts)), id=node)
            del values[TYPE]
        rows = self._call.rows(_SET, id=node, values=values)
        return rows[0][0] if rows else None


def id_of(element: str) -> int:
    """Extract the numeric id from an element id."""
    return int(element.rpartition(":")[2])


def _different(before: Mapping[str, Value], after: Mapping[str, Value]) -> set[str]:
    """Return the names of the properties that differ, ignoring bookkeeping."""
    return {name for name in before.keys() | after.keys() if before.get(name) != after.get(name)} - BOOKKEEPING


def _quoted(memory: Mapping[str, Value]) -> str:
    text = str(memory.get("content"))
    return f'"{text}"' if len(text) <= 80 else f'"{text[:79]}…"'
