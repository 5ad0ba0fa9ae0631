"""Revert one transaction's changes to memories, using only the log.

Modified memories get their previous values back. Created memories are retracted, not deleted. The undo fails if a later
transaction changed the same properties and was not itself undone. This check uses the write history, not a comparison
of values. It also fails if a later decision, derivation or repetition rests on what it would take away.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence, Set
from functools import cached_property
from typing import Any, Final

import numpy as np
from msgspec import Struct

from memoradb.core.columnar.columns import IntArray
from memoradb.core.concurrency.pieces import checked
from memoradb.core.errors import ArgumentError
from memoradb.core.values import Value
from memoradb.memql.changes import changes_of
from memoradb.memql.past import Commit
from memoradb.storage.changeset import Changeset
from memoradb.storage.view import Direction, Element

from ..call import Call
from ..graph import projects
from ..graph.facts import topics_about, topics_of
from ..graph.membership import removal
from ..graph.said import VALIDITY
from ..model.changing import Edit
from ..model.cues import OF_CUES, with_stale_vectors
from ..model.deleted import deleted_by
from ..model.former import CORRECTS, FORMER, Former
from ..model.visibility import check_visible, is_admitted, text_of
from ..model.withdrawals import REPEATS, STATED
from ..schema import BOOKKEEPING, CURRENT, FORGOTTEN, RENEWED, RESTS_ON, MemoryType, Relation
from ..storing.rejection import retraction
from ..storing.withholding import POLICY
from ..upgrading import is_upgrade, upgrade
from .log_tail import LogTail

NOTE: Final = "memory.undoes"
"""Name of the graph note in which an undo records the number of the transaction it reverts, or a list of them."""
TYPE: Final = "type"
"""Pseudo-property that represents a memory's type label."""

_VALIDITY: Final = frozenset(VALIDITY)
"""The properties of a fact that ``facts.settle`` may derive. They are compared and restored together."""
_CLAIM: Final = frozenset(("content", "object", "valid_from"))
"""The properties that other memories rest on."""
_OWN: Final = {"Memory": ("content", "key"), "Predicate": ("functional",)}
"""A node with one of these labels and none of its properties belongs to another program."""
_SETTINGS: Final = ("Predicate", POLICY, projects.LABEL)
"""Labels of other nodes that are reverted, unless the transaction also stored memories."""
_REVIEWED: Final = frozenset(("reviewed", "reviewed_earlier"))
"""Properties that a review sets. They do not keep an earlier change from being undone."""
_ADDED: Final = OF_CUES | {"distilled_up_to", "sources", "lists", "heading"} | RENEWED
"""Properties that distilling and imports add without a new version. They do not keep storing from being undone."""
_LINKS: Final = ("ABOUT", "FROM", "SUPERSEDES", "DECIDED", REPEATS, STATED, *RESTS_ON, *map(str.upper, Relation.NAMES))
"""Relationship types that operations add to or remove from existing memories."""

_SET_OTHER: Final = "MATCH (n) WHERE id(n) = $node SET n += $values"
_IDS: Final = "UNWIND $nodes AS node MATCH (m:Memory) WHERE id(m) = node RETURN node, m.id"
_ENDS: Final = "UNWIND $links AS link MATCH (a) WHERE id(a) = link[0] MATCH (b) WHERE id(b) = link[1]"
_LINKED: Final = f"{_ENDS} MATCH (a)-[r:{{}}]->(b) RETURN link[0], link[1], id(r) ORDER BY id(r)"
_UNLINK: Final = "UNWIND $links AS link MATCH ()-[r]->() WHERE id(r) = link DELETE r"
_LINK: Final = f"{_ENDS} CREATE (a)-[r:{{}}]->(b) SET r = link[2]"
_RETYPE: Final = "UNWIND $nodes AS node MATCH (m:Memory) WHERE id(m) = node"
_RESTING: Final = f"""\
UNWIND $nodes AS node MATCH (m:Memory) WHERE id(m) = node
MATCH (m)<-[r:{"|".join(RESTS_ON)}]-(other:Memory) WHERE NOT other.status IN {list(FORGOTTEN)}
  AND coalesce(other.space, '') = coalesce(m.space, '')
RETURN node, id(r), id(other), other.id"""
_REVIEW_MARKS: Final = "MATCH (m:Memory) WHERE m.reviewed_earlier = true RETURN id(m) ORDER BY id(m) DESC"
_REPEATED: Final = """\
UNWIND $nodes AS node MATCH (m:Memory) WHERE id(m) = node
MATCH (m)-[:FROM]->(e:Episode) WHERE e.raw IS NULL RETURN node, id(e)"""


class _LogTails(dict[str, LogTail]):
    """What the last undo read from the log, by the graph's id. An undo takes it out while it runs."""


def undo_transactions(call: Call, numbers: list[int]) -> list[str]:
    """Revert transactions, given newest first, and return the ids of the memories they had changed.

    Raises:
        ArgumentError: one changed no memory, was already undone, or a later change depends on it.
        HistoryUnavailable: the transaction does not exist or is no longer retained.
    """
    past = call.context.past
    assert past is not None, "memories are in a database"
    tail = call.state.cache(_LogTails).pop(past.uuid, None) or LogTail(past.history, call.context.position)
    tail.cover(numbers[-1], call.context.position)
    ids: list[str] = []
    together = frozenset(numbers)
    with Edit(call) as edit:
        try:
            for number in numbers:
                ids += _Undoing(call, edit, tail, tail.commit(number), together).run()
        finally:
            call.state.cache(_LogTails)[past.uuid] = tail
        edit.unsettle(successions=ids)
    call.context.writer.put_note(NOTE, numbers[0] if len(numbers) == 1 else [*numbers])
    return list(dict.fromkeys(ids))


def undone_by(commit: Commit | None) -> list[int]:
    """Return the numbers of the transactions that a commit reverted."""
    note: Any = dict(commit.changeset.notes).get(NOTE, ()) if commit else ()
    return [note] if isinstance(note, int) else list(note)


class _Version(Struct):
    """One transaction's change to a memory."""

    transaction: int
    before: dict[str, Any]
    after: dict[str, Any]
    tool: str


class _Undoing:
    """Reverts one of the transactions ``together``, as a part of one ``edit``."""

    def __init__(self, call: Call, edit: Edit, tail: LogTail, commit: Commit, together: Set[int]) -> None:
        self._call = call
        self._edit = edit
        self._tail = tail
        self._together = together
        self._retyped = defaultdict[str, list[int]](list)
        """The nodes whose type each statement restores."""
        self._number, self._position = commit.transaction, commit.position
        if deleted_by(commit.changeset) and len(together) == 1:
            raise ArgumentError(f"Transaction {commit.transaction} deleted old memories, which cannot be undone.")
        changes = [] if _is_upkeep(commit.changeset) else changes_of(commit.changeset, "")
        nodes = [change for change in changes if change.kind == "node"]
        self._new = {id_of(change.element) for change in nodes if change.change == "created"}
        labels = {node: self._labels(node) for node in checked([id_of(change.element) for change in nodes])}
        self._nodes = [node for node in labels if "Memory" in labels[node]]
        self._separates = "memory_entity" in commit.changeset.drop_indexes
        """Whether the transaction also gave each space its own entities, which stays."""
        is_store = self._separates or not self._new.isdisjoint(self._nodes)
        self._settings = [] if is_store else [node for node in labels if {*labels[node]} & {*_SETTINGS}]
        if not is_store:  # other changes only create entities, which stay
            entities = (node for node in labels if "Entity" in labels[node])
            self._settings += [node for node in entities if self._has_new_aliases(node)]
        links = [change for change in changes if change.kind == "relationship"]
        gained = ((c.type, id_of(c.start), id_of(c.end)) for c in links if c.start and c.end)
        deleted = (self._first(Element.RELATIONSHIP, id_of(c.element)) for c in links if c.change == "deleted")
        self._gained = [link for link in gained if self._is_reverted(*link)]
        self._lost = [link for link in deleted if link and self._is_reverted(link.type, link.source, link.target)]

    def _labels(self, node: int) -> tuple[str, ...]:
        view = self._call.context.view
        slot = view.slot_of_id(Element.NODE, node)
        labels = view.node_labels(slot) if slot >= 0 and view.node_is_live(slot) else ()
        own = [key for label in labels for key in _OWN.get(label, ())]
        return () if own and all(view.item(Element.NODE, slot, key) is None for key in own) else labels

    def _has_new_aliases(self, node: int) -> bool:
        mine = next(self._versions(node))
        return mine.before.get("aliases") != mine.after.get("aliases")

    def _slots(self, nodes: list[int]) -> IntArray:
        return self._call.context.view.slots_of_ids(Element.NODE, np.array(nodes, np.int64))

    def _linked(self, statement: str, nodes: list[int], types: Sequence[str], direction: Direction) -> list[Any]:
        """Run a statement about some relationships of nodes, unless they have none, as is usual."""
        has_links = nodes and self._call.context.view.degrees(self._slots(nodes), types, direction).any()
        return self._call.rows(statement, nodes=nodes) if has_links else []

    def _first(self, element: Element, id: int) -> Any:
        """Return an element's creation, or a state before the transaction; None if it is erased or not committed."""
        return next(self._tail.versions(element, id, self._position - 1), None)

    def _is_reverted(self, type: str | None, start: int, end: int) -> bool:
        """Return whether a relationship is one of an existing memory. New memories keep theirs when retracted."""
        owner = end if type == "DECIDED" else start
        if self._separates and type == "ABOUT":
            return False
        return type in _LINKS and owner not in self._new and "Memory" in self._labels(owner)

    def run(self) -> list[str]:
        """Revert the changes, or raise ``ArgumentError`` so that the statement is rolled back."""
        call = self._call
        touched = [*self._nodes, *(start for _, start, _ in self._gained), *(link.source for link in self._lost)]
        if not touched and not self._settings:
            if len(self._together) > 1:
                return []
            raise ArgumentError(f"Transaction {self._number} changed no memory, or was undone already.")
        memories: list[Any] = call.rows(_IDS, nodes=touched) if call.is_by_model or self._gained or self._lost else []
        if call.is_by_model:
            self._edit.check(touched)
            for node, id in memories:
                check_visible(call, id, node)
            if any(POLICY in self._labels(node) for node in self._settings):
                raise ArgumentError("Only the user can change the policy.")
        mine = {node: self._mine(node) for node in checked(self._nodes)}
        self._check_nothing_rests_on(mine)
        old_values = {node: self._old_values(node, version) for node, version in mine.items()}
        for statement, nodes in self._retyped.items():
            call.rows(statement, nodes=nodes)
        self._put_back_links()
        self._edit.set(old_values, overrides_lock=True)
        upgrade(call, old_values)  # they may be those of an earlier release
        if self._gained or self._lost:
            self._edit.unsettle(trusts=[id for _, id in memories if isinstance(id, str)])
        for node in self._settings:
            self._put_back_setting(node, self._mine(node))
        return [version.after["id"] for version in mine.values() if "id" in version.after]

    # --- checks

    def _mine(self, node: int) -> _Version:
        """Return the transaction's change to a node, or raise ``ArgumentError`` if a later one is in the way."""
        mine, *others = self._versions(node)
        if self._call.is_by_model and not (is_admitted(mine.before) and is_admitted(mine.after)):
            raise ArgumentError(f"Only the user can undo transaction {self._number}, which concerns an approval.")
        undone: dict[int, int] = {}
        for later in reversed(others):
            if later.transaction in undone or later.transaction in self._together:
                continue
            commit = self._tail.commit(later.transaction)
            if _is_upkeep(commit.changeset):
                continue
            if undoes := undone_by(commit):
                undone |= dict.fromkeys(undoes, later.transaction)
            elif self._stands_on(node, later, mine):
                raise self._blocked(f"{_quoted(mine.after)} was changed again", later.transaction, later.tool)
        if self._number in undone:
            raise ArgumentError(f"Transaction {self._number} was undone already, by {undone[self._number]}.")
        return mine

    def _blocked(self, what: str, number: int, tool: str | None = None) -> ArgumentError:
        """Return the error for a later transaction that is in the way. The web UI shows no numbers."""
        if self._call.is_by_window:
            return ArgumentError(f"{what} since. Undo that first, in the Log.")
        by = f"transaction {number} ({tool})" if tool else f"transaction {number}"
        return ArgumentError(f"{what} by {by}.", hint=f"Undo {number} first.")

    def _stands_on(self, node: int, later: _Version, mine: _Version) -> bool:
        if not mine.before:
            is_updated = later.before.get("version") != later.after.get("version") and later.tool != "memory.decide"
            return is_updated or bool(_different(later.before, later.after) - _REVIEWED - _ADDED)
        changed = self._meant(node, later) - _REVIEWED
        if later.after.get("cued"):  # a distilling model's cues go with the text that is undone
            changed -= OF_CUES
        return bool(changed and changed & self._meant(node, mine))

    def _versions(self, node: int) -> Iterator[_Version]:
        """Yield a node's changes from the transaction on."""
        before: dict[str, Value] = {}
        for version in self._tail.versions(Element.NODE, node, self._position - 1):
            after = dict(version.properties)
            if "own_trust" in after:  # the cap by its sources is derived
                after["trust"] = after.pop("own_trust")
            after[TYPE] = next((label for label in version.labels if label.lower() in MemoryType.NAMES), None)
            if version.position >= self._position:
                tool = version.origin.tool if version.origin is not None and version.origin.tool else "a statement"
                yield _Version(version.transaction, before, after, tool)
            before = after

    def _meant(self, node: int, version: _Version) -> set[str]:
        """Return the names of the properties that were changed explicitly rather than derived."""
        before, after = version.before, version.after
        changed = _different(before, after)
        if "predicate" not in after or not changed & _VALIDITY:
            return changed
        statuses, enders = ({before.get(name), after.get(name)} for name in ("status", "ended_by"))
        is_explicit = (
            ("status" in changed and not (statuses <= {"active", "conflict", "ended"} or _is_overtaken(before, after)))
            or _own_end(before) != _own_end(after)
            or before.get("version") != after.get("version")
            or ("ended_by" in changed and not enders.isdisjoint(self._successors(node)))
        )
        return changed | _VALIDITY if is_explicit else changed - _VALIDITY

    def _successors(self, node: int) -> Sequence[Value]:
        view = self._call.context.view
        links = view.expand(self._slots([node]), ("SUPERSEDES",), Direction.IN)
        return view.property(Element.NODE, links.node, "id").values()

    def _check_nothing_rests_on(self, mine: Mapping[int, _Version]) -> None:
        nodes = [node for node, version in mine.items() if _adds_claim(version)]
        for node, link, other, id in self._linked(_RESTING, nodes, RESTS_ON, Direction.IN):
            made = self._first(Element.RELATIONSHIP, link)
            if other not in self._new and (made is None or made.position > self._position):
                text = _quoted({"content": text_of(self._call, id) or "(withheld)"})
                raise ArgumentError(
                    f"Memory `{id}` rests on {_quoted(mine[node].after)}. It says {text}.",
                    hint="Forget that first.",
                )
        nodes = [node for node in nodes if node in self._new]
        for node, episode in self._linked(_REPEATED, nodes, ("FROM",), Direction.OUT):
            if episode not in self._new and (made := self._first(Element.NODE, episode)):
                raise self._blocked(f"{_quoted(mine[node].after)} was repeated", made.transaction)

    # --- writes

    def _old_values(self, node: int, mine: _Version) -> dict[str, Value]:
        """Return the properties to set, and note a type to restore."""
        before, after, view = mine.before, mine.after, self._call.context.view
        if not before and CORRECTS in after:  # the message holds again, as if it had never been corrected
            return {"status": "retracted", CORRECTS: [], FORMER: Former().stored(is_disputed=False)}
        if not before:
            is_imported = view.item(Element.NODE, view.slot_of_id(Element.NODE, node), "sources") is not None
            return removal(after) if is_imported else retraction(after)  # an import may be done again
        if mine.tool == "memory.adopt" and before.get("space") != after.get("space"):
            raise ArgumentError(
                f"Transaction {self._number} moved imported memories to another space, which undo cannot revert.",
                hint="Import the source again with `--again` and `--space`, or remove it.",
            )
        names, slot = self._meant(node, mine), view.slot_of_id(Element.NODE, node)
        if all(view.item(Element.NODE, slot, name) == after.get(name) for name in _VALIDITY):
            names |= _different(before, after)  # settling alone would not make a fact a proposal again
        elif names & _VALIDITY == {"ended_by"} and view.item(Element.NODE, slot, "status") == "ended":
            names.remove("ended_by")  # without it, an end that was derived since would count as given
        if "content" in names:  # cues that are not named would go
            names |= OF_CUES.intersection(before)
        if names & {"content", "at", "refers_to"}:  # an upgrade may have changed these since
            names |= {"refers_to", "own_refers_to"}
        is_latest = view.item(Element.NODE, slot, FORMER) == after.get(FORMER) != before.get(FORMER)
        if is_latest or "content" in names:
            names.add(FORMER)
        values = {name: before.get(name) for name in sorted(names - {TYPE})}
        if "held" in values and self._call.is_by_model:
            raise ArgumentError("Only a person can place or release a hold.")
        if before.get("held") and view.item(Element.NODE, slot, "held"):
            values["held"] = True  # a hold is no reason to refuse a state that the memory has had while on hold
        was_new = before.get("reviewed") is None and before.get("status") == "active"
        if mine.tool == "memory.decide" and was_new and node in self._kept_since:
            values["reviewed"] = False  # it returns to the review
        if "trust" in values:
            values["own_trust"] = None
        if TYPE in names:
            parts = [f"REMOVE m:{after[TYPE]}"] if after[TYPE] else []
            parts += [f"SET m:{before[TYPE]}"] if before[TYPE] else []
            self._retyped[" ".join((_RETYPE, *parts))].append(node)
        return with_stale_vectors(values)

    @cached_property
    def _kept_since(self) -> range:
        """The ids of the nodes that count as reviewed only because of a ``keep_all`` after the transaction."""
        marks: list[Any] = [node for (node,) in self._call.rows(_REVIEW_MARKS)]
        newest_earlier = next((node for node in marks if not self._is_marked_since(node)), -1)
        return range(newest_earlier + 1, marks[0] + 1 if marks else 0)

    def _is_marked_since(self, node: int) -> bool:
        return any("reviewed_earlier" in _different(version.before, version.after) for version in self._versions(node))

    def _put_back_links(self) -> None:
        """Find relationships by their ends, since one that an undo restored has a new id."""
        ends = [*self._gained, *((link.type, link.source, link.target) for link in self._lost)]
        present = defaultdict[tuple[str | None, int, int], list[int]](list)
        for type in sorted({str(type) for type, _, _ in ends}):
            pairs = sorted({(start, end) for own, start, end in ends if own == type})
            rows: list[Any] = self._call.rows(_LINKED.format(type), links=list(map(list, pairs)))
            for start, end, id in rows:
                present[type, start, end].append(id)
        removed = [present[link].pop() for link in self._gained if present[link]]
        is_intact, restored = len(removed) == len(self._gained), defaultdict[str, list[Any]](list)
        for link in self._lost:
            is_intact &= link.type == "SUPERSEDES" or not present[link.type, link.source, link.target]
            restored[link.type].append([link.source, link.target, dict(link.properties)])
        if not is_intact:
            raise ArgumentError(
                f"The topics or sources of transaction {self._number} were changed again, or undone already.",
                hint="Undo the later change first.",
            )
        if removed:
            self._call.rows(_UNLINK, links=removed)
        for type, links in restored.items():
            self._call.rows(_LINK.format(type), links=links)

    def _put_back_setting(self, node: int, mine: _Version) -> None:
        names = _different(mine.before, mine.after) - {"name", "key", "space"}
        values = {name: mine.before.get(name) for name in sorted(names)}
        self._call.rows(_SET_OTHER, node=node, values=values)
        if "functional" in values:
            self._edit.unsettle(topics=topics_of(self._call, mine.after["name"]))
        if "aliases" in values:
            self._edit.unsettle(topics=topics_about(self._call, [mine.after["name"]], mine.after.get("space")))


def _adds_claim(version: _Version) -> bool:
    """Return whether a change made a memory current, or changed what it says."""
    before, after = version.before, version.after
    is_newly_current = after.get("status") in CURRENT and before.get("status") not in CURRENT
    return is_newly_current or bool(_different(before, after) & _CLAIM)


def _is_overtaken(before: Mapping[str, Value], after: Mapping[str, Value]) -> bool:
    """Return whether another fact ended or contradicted a proposal."""
    return before.get("status") == "proposed" and after.get("status") in ("ended", "conflict")


def _own_end(fact: Mapping[str, Value]) -> Value:
    return None if "ended_by" in fact else fact.get("valid_to")


def id_of(element: str) -> int:
    """Extract the numeric id from an element id."""
    return int(element.rpartition(":")[2])


def _different(before: Mapping[str, Value], after: Mapping[str, Value]) -> set[str]:
    """Return the names of the properties that differ, ignoring bookkeeping."""
    names = (before.keys() | after.keys()) - BOOKKEEPING - {FORMER}
    return {name for name in names if before.get(name) != after.get(name)}


def _quoted(memory: Mapping[str, Value]) -> str:
    text = str(memory.get("content", memory.get("name")))
    return f'"{text}"' if len(text) <= 80 else f'"{text[:79]}…"'


def _is_upkeep(changes: Changeset) -> bool:
    """Return whether a commit is an upgrade or a run of retention. It is not undone, and hinders no undo."""
    return is_upgrade(changes) or deleted_by(changes) is not None
