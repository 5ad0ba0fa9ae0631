"""One round of a sync: number the edits made here, apply those of others, and say what to send.

All of it happens in the caller's transaction, so a round changes nothing or all. The segment is sent after the commit.
If that fails, the next round finds it missing from the target and asks for a base.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any, Final

import msgspec

from memoradb.core.errors import ArgumentError, ConfigurationError
from memoradb.core.pieces import checked
from memoradb.core.serde import encode

from ..call import Call
from ..erasing.choosing import DELETED, RENEWABLE, Choice
from ..erasing.past import Past
from ..erasing.removing import remove
from ..graph.erased import Erased, Mark, by_id
from ..provenance.deriving import derive, surroundings
from . import records, state
from .conflicts import DEFAULT_RANK, Repairs, copies, rank_of, respell
from .edits import edited
from .nodes import KINDS, NAMED, Nodes, claim_of, parts
from .records import BORN, CLAIM, EMPTY, Cell, Entry, Name, Record, Vector, covers, winners
from .segments import Segment, in_order
from .state import State, leave, start

__all__ = ["MostWouldGo", "Outcome", "exchange", "leave", "start"]

DELETED_UNASKED_MAX: Final = 10
"""A round may always delete this many memories, even if they are all."""


class MostWouldGo(ArgumentError):
    """Another store has deleted most of the memories. Nothing was changed."""


class Outcome(msgspec.Struct):
    """The result of a round, in memories. ``segment`` is to be written to the target after the commit."""

    sent: int
    received: int
    conflicts: int
    segment: Segment | None
    state: State


def exchange(
    call: Call,
    group: str,
    segments: Iterable[Segment] = (),
    *,
    sends: bool = True,
    wants_base: bool = False,
    repairs: bool = False,
    new_store: str | None = None,
    settings: dict[str, Any] | None = None,
    allow_deleting: bool = False,
) -> Outcome:
    """Run a round. It needs a transaction of its own. An idle one writes nothing.

    Args:
        call: the transaction.
        group: the id of the group.
        segments: what the target has. Those that were seen are skipped, and those that come too early wait.
        sends: whether the others hear of this store.
        wants_base: whether to send all records, which replaces every segment seen so far.
        repairs: whether segments with a number that was seen are rivals of those, from a store that was set back.
        new_store: the id under which a copied or restored store goes on.
        settings: replaces those of the state.
        allow_deleting: whether to go on if most memories would go, instead of raising ``MostWouldGo``.
    """
    before = state.read(call, group)
    own = state.read(call, group)
    own.store, own.settings = new_store or own.store, own.settings if settings is None else settings
    given = list(segments)
    if any(one.spaces != own.spaces for one in given):
        raise ConfigurationError("The stores of this group sync different spaces.", hint="Leave it, and join again.")
    rivals = [one for one in given if repairs and own.seen.get(one.store, 0) >= one.number]
    ready = list(in_order(given, own.seen))
    if excluded := {space for one in ready for space in one.excluded} - {*own.excluded}:
        own.excluded, own.position = sorted({*own.excluded, *excluded}), None
    if any(one.is_repair for one in ready):  # the fault may be in this store's digest, which a full pass computes anew
        own.position = None
    run = _Round(call, own)
    run.number_edits(edited(call, own))  # first, since these edits have seen nothing new
    for segment in (*ready, *rivals):
        run.receive(segment)
    run.finish(allow_deleting)
    differs = any(one.seen == own.seen and one.digest != own.digest for one in ready)
    segment = run.segment(wants_base, differs) if sends else None
    if own != before or run.has_written:
        own.position = call.context.position
        state.write(call, own)
    else:
        call.layer.unedited[own.member] = call.context.position
    return Outcome(_memories(run.edited) * sends, _memories(run.received), run.conflicts, segment, own)


def _memories(names: Iterable[Name]) -> int:
    return sum(parts(name)[0] == "Memory" for name in names)


class _Round:
    """Merges in memory first, since an erasure must read the graph before anything is written."""

    def __init__(self, call: Call, own: State) -> None:
        self._call, self._state = call, own
        self._has_deleted = self._needs_base = False
        """Whether a node is gone that the others, or the target, may still have."""
        self._nodes, self._erased = Nodes(call, own), Erased(call)
        self._number, self._now_us = own.seen.get(own.store, 0) + 1, call.context.now_ns // 1000
        self._changed: dict[Name, Record] = {}
        """The records that are not stored yet. An empty one stands for a node that goes."""
        self._purged: set[Name] = set()
        """The nodes that another store has deleted. Those that it has created again lose only their history."""
        self._marks: dict[Mark, None] = {}
        self._arrived: dict[tuple[Name, Cell], Vector] = {}
        self.edited: set[Name] = set()
        self.received: set[Name] = set()
        self.conflicts, self.has_written = 0, False

    def _record(self, name: Name) -> Record:
        if name in self._changed:
            return self._changed[name]
        return self._nodes.named[name].record if name in self._nodes.named else EMPTY

    def _put(self, name: Name, record: Record, *, is_own: bool) -> None:
        old, own = self._record(name), self._state
        own.digest ^= records.digest(name, old) ^ records.digest(name, record)
        own.count += bool(record) - bool(old)
        self._changed[name] = record
        if is_own:
            self.edited.add(name)
            own.seen = own.seen | {own.store: self._number}

    def _entries(self, cells: Mapping[Cell, Any], time_us: int, rank: int = 0) -> dict[Cell, Entry]:
        dot = time_us, self._state.store, self._number
        return {cell: Entry(*cell, rank + rank_of(cell, value), *dot, encode(value)) for cell, value in cells.items()}

    def number_edits(self, times: Mapping[int, int] | None) -> None:
        """Record how some nodes, or all, differ from their records."""
        nodes, own = self._nodes, self._state
        names = {node.name: times[node.id] for node in nodes.read(times)} if times else {}
        if times is None or nodes.stale:
            nodes.read_all()
            names = dict.fromkeys(nodes.named, self._now_us) | names
            kept = {name: node.record for name, node in nodes.named.items() if node.record}
            self._has_deleted = len(kept) != own.count
            self._needs_base |= self._has_deleted
            own.count, own.digest, self.has_written = len(kept), 0, True
            for name, record in checked(kept.items()):
                own.digest ^= records.digest(name, record)
        nodes.find(name for name in names if not self._record(name) and parts(name)[0] in NAMED)
        used: set[Name] = set()
        for name, time_us in checked(names.items()):
            old = self._record(name)
            if (new := records.edit(old, self._entries(nodes.named[name].cells(), time_us))) != old:
                self._put(name, new, is_own=True)
                used.update(entry.end for entry in new - old if entry.end)
        nodes.find(used)
        for name in used:  # a name that gets a new link outlasts a store that deletes it as unused
            if parts(name)[0] in NAMED or not self._record(name):
                now = self._entries(nodes.named[name].cells(), self._now_us)
                now = {cell: entry for cell, entry in now.items() if not cell[1] or self._record(cell[1])}
                self._put(name, records.edit(self._record(name), now, again=CLAIM), is_own=True)

    def receive(self, segment: Segment) -> None:
        """Merge a segment into the records."""
        own, nodes = self._state, self._nodes
        is_rival = own.seen.get(segment.store, 0) >= segment.number
        self._marks |= dict.fromkeys(self._erased.new(segment.erased, own.spaces))
        if segment.is_base:
            nodes.read_all()
        nodes.find(segment.records)
        names = {*segment.records, *((*nodes.named, *self._changed) if segment.is_base else ())}
        for name in checked(sorted(names)):
            label, value, space = parts(name)
            if label not in KINDS or not own.has(space):
                continue
            ours, theirs = self._record(name), frozenset(segment.records.get(name, ()))
            joined = records.join(ours, own.seen, theirs, segment.seen)
            again = EMPTY
            if is_rival:  # also what this store has, since one that got the other rival would take it for deleted
                again = frozenset(one for one in theirs if one[4:6] == (segment.store, segment.number))
                joined = ours - again
            elif segment.is_repair:
                again = records.doubtful(ours, own.seen, theirs, segment.seen)
            joined |= {entry._replace(store=own.store, number=self._number) for entry in again}
            if not self._lives(label, value, joined):
                joined = EMPTY
            if not (again and joined):
                if records.has_lost_birth(ours, joined) or (ours and not joined):
                    self._purged.add(name)
                    self._needs_base |= not covers(segment.seen, own.seen)  # later files may have its text
                self._needs_base |= records.has_lost_birth(theirs, joined) or bool(theirs and not joined)
            if joined != ours:
                self._put(name, joined, is_own=bool(again and joined))
                self._note_arrivals(name, ours, joined, segment.seen, label == "Memory")
        own.seen = records.merged(own.seen, segment.seen)
        for store, machine in segment.machines.items():
            own.machines[store] = max(machine, own.machines.get(store, machine), key=lambda one: one[1])

    def _lives(self, label: str, value: str, record: Record) -> bool:
        cells = {entry[:2] for entry in record}
        if label in NAMED or CLAIM not in cells:
            return CLAIM in cells
        if BORN not in cells or not (self._erased or self._marks):
            return BORN in cells
        return not any(self._is_erased(id) for id in (value, claim_of(record).get("copy_of")) if id)

    def _is_erased(self, id: object) -> bool:
        return by_id(id) in self._marks or by_id(id) in self._erased

    def _note_arrivals(self, name: Name, old: Record, new: Record, seen: Vector, is_memory: bool) -> None:
        self.received.add(name)
        before = winners(old)
        for cell, entry in winners(new).items() if is_memory else ():
            if (cell == CLAIM or cell[0] == "SUPERSEDES") and (cell not in before or before[cell].value != entry.value):
                self._arrived[name, cell] = seen

    def finish(self, allow_deleting: bool) -> None:
        """Write the merged records and all that follows from them."""
        call, nodes = self._call, self._nodes
        self.has_written |= bool(self._changed or self._marks)
        self._copy_losers()
        if not allow_deleting:
            self._check_deleting()
        # Edits made here are derived too: plain MemQL derives nothing, and the other stores will.
        own = [name for name in self.edited if parts(name)[0] in ("Memory", "Predicate")]
        if self._has_deleted:  # nothing tells what had rested on it
            own = list(nodes.named)
        if not (self.received or self._marks or own):
            nodes.save(self._changed)
            return
        around = surroundings(call, [nodes.named[name].id for name in self.received if name in nodes.named])
        has_purged = self._purge()
        if has_purged:
            self._nodes = nodes = Nodes(call, self._state)
            nodes.read_all()
        kept = {name: record for name, record in self._changed.items() if record}
        nodes.find(entry.end for record in kept.values() for entry in record if entry.end)
        for name, record in kept.items():
            linked = (one for one in record if not one.end or one.end in kept or one.end in nodes.named)
            if len(whole := frozenset(linked)) < len(record):
                self._put(name, whole, is_own=False)
                kept[name] = whole
        written = nodes.write({name: kept[name] for name in self.received if name in kept}, self._state.machines)
        nodes.save(kept)
        ids = {name: nodes.named[name].id for name in kept}
        changed = respell(call, written)
        changed |= derive(
            call, [*around, *written, *changed, *(nodes.named[name].id for name in own if name in nodes.named)]
        )
        repairs = Repairs(call, Nodes(call, self._state), self._arrived)
        repairs.run(ids)
        self.conflicts += repairs.conflicts
        changed |= repairs.changed | derive(call, sorted(repairs.changed))
        self._nodes, self._changed = Nodes(call, self._state), {}
        self.number_edits(None if has_purged else dict.fromkeys(changed, self._now_us))
        self._nodes.save(self._changed)

    def _copy_losers(self) -> None:
        """Give each text that has lost its memory's id in this round a memory of its own."""
        found: dict[Name, dict[Cell, Any]] = {}
        own = self._state
        machines = {own.store: own.machine} | {store: name for store, (name, _) in own.machines.items()}
        for name in sorted(self.received):
            old = self._nodes.named[name].record if name in self._nodes.named else EMPTY
            if any(entry[:2] == CLAIM for entry in self._record(name) - old):
                found.update(copies(name, self._record(name), machines))
        self._nodes.find(found)
        for name, cells in found.items():
            if not self._record(name) and not self._is_erased(parts(name)[1]):
                self._put(name, frozenset(self._entries(cells, self._now_us, DEFAULT_RANK).values()), is_own=True)
                self.received.add(name)
                self.conflicts += 1

    def _check_deleting(self) -> None:
        going = _memories(name for name in self._purged if name in self._nodes.named and not self._record(name))
        if going > DELETED_UNASKED_MAX and 2 * going > (total := _memories(self._nodes.named)):
            raise MostWouldGo(f"Another machine has deleted {going:,} of the {total:,} memories that sync here.")

    def _purge(self) -> bool:
        """Erase what another store has erased or deleted, since either may be meant to leave no trace."""
        purged = self._purged & self._nodes.named.keys()
        if not (purged or self._marks):
            return False
        self._nodes.read_all()
        choice = Choice(Past(self._call), None, is_unseen=True)
        ours = [node for node in choice.past.of(*KINDS) if self._state.has(node.space)]
        ids = (node for node in ours if node.kind not in NAMED)
        choice.take(node for node in ids if any(by_id(id) in self._marks for id in node.texts("id")))
        names = {node.id: name for name, node in self._nodes.named.items()}
        going = {names.get(node.id) for node in choice.going}
        ends = {one.end for name, record in self._changed.items() if name not in going for one in record}
        choice.take_unused({id for id, name in names.items() if name in ends})
        for node in ours:
            name = names.get(node.id)
            if name and node in choice.going and self._record(name):
                self._put(name, EMPTY, is_own=False)
                self._needs_base = True
            elif name in purged and node not in choice.going:
                if self._record(name):
                    choice.stripped[node] = list(RENEWABLE.get(node.kind, ()))
                else:
                    choice.going[node] = DELETED
        if is_any := bool(choice.going or choice.stripped):
            remove(self._call, choice, "as on another machine", self._erased)
        self._erased.add(self._marks)
        return is_any

    def segment(self, wants_base: bool, differs: bool) -> Segment | None:
        """Return what the others must hear, if anything."""
        is_repair = differs and not self._needs_base  # a deletion that is not sent yet explains the difference
        own, is_base = self._state, wants_base or self._needs_base or is_repair
        if not (is_base or self.edited or own.store not in own.machines):
            return None
        own.seen = own.seen | {own.store: self._number}
        if own.store not in own.machines:  # hosts can share a name, and a copied directory has that of its original
            taken = {name for name, _ in own.machines.values()}
            names = (own.machine, *(f"{own.machine}-{number}" for number in range(2, len(taken) + 2)))
            own.machine = next(name for name in names if name not in taken)
        own.machines[own.store] = own.machine, self._now_us
        if is_base:
            self._nodes.read_all()
        self._nodes.find(self.edited)
        names = self._nodes.named if is_base else self.edited
        sent = {name: sorted(record) for name in checked(sorted(names)) if (record := self._record(name))}
        erased = self._erased.of_spaces(own.spaces) if is_base else {}
        scope = own.spaces, own.excluded
        return Segment(
            own.store, self._number, own.seen, sent, own.digest, own.machines, *scope, is_base, is_repair, erased
        )
