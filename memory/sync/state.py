"""A store's place in each group of stores, kept in a graph note so that it commits with the changes."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any, Final

import msgspec

from memoradb.core.errors import ArgumentError
from memoradb.core.host.person import Person
from memoradb.core.values import Value

from ..call import Call
from ..graph.retention import rules_in
from ..graph.validity import guess_given_ends
from ..model.authors import GROUP_PREFIX as PREFIX
from ..model.deleted import COUNT

RENAMED: Final = "renamed"
"""In a store's entry of ``State.confirmed``, its last segment before it joined again under another id."""


class State(msgspec.Struct):
    """What a store has seen of one group."""

    group: str
    store: str
    machine: str
    member: str
    """Marks the records that belong to this state. Unlike ``store``, it stays when the directory is copied."""
    spaces: list[str] | None = None
    """The spaces that travel, or None for all but ``excluded``."""
    excluded: list[str] = []
    """The spaces that some store of the group has given to another group."""
    seen: dict[str, int] = {}
    machines: dict[str, tuple[str, int]] = {}
    people: dict[str, tuple[Person, int]] = {}
    """The user of each store's machine, as far as known, and since when in microseconds."""
    position: int | None = None
    """The log position up to which edits are numbered, or None if all nodes must be compared."""
    count: int = 0
    digest: int = 0
    settings: dict[str, Any] = {}
    """The target and its options, which ``memoradb.sync`` keeps here."""
    has_left: bool = False
    """The state outlasts leaving, so that a store that returns brings back nothing that was deleted meanwhile."""
    erasure: int = 0
    """The last of this store's erasures that a round has dealt with."""
    erasing: dict[str, int] = {}
    """For each store, the number of its last segment that followed an erasure."""
    confirmed: dict[str, dict[str, int]] = {}
    """For each store, the ``erasing`` that it has purged from its files."""
    abandoned: list[str] = []
    """The groups that the store has left for this one. Their files may be in the same target."""

    def has(self, space: str) -> bool:
        """Return whether a space travels in this group."""
        return space not in self.excluded if self.spaces is None else space in self.spaces

    def introduce(self, person: Person, now_us: int) -> bool:
        """Record the user of this store's machine. Return whether that is news."""
        known, since_us = self.people.get(self.store, (Person(), 0))
        if not person.address:  # a process that a desktop app has started may not find git
            person = msgspec.structs.replace(known, name=person.name)
        if person == known:
            return False
        self.people[self.store] = (person, max(now_us, since_us + 1))  # the clock may have been set back
        return True

    def meet(self, people: Mapping[str, tuple[Person, int]]) -> None:
        """Take in what another store knows of the users of other machines."""
        for store, (person, since_us) in people.items():
            if store != self.store and since_us > self.people.get(store, (person, 0))[1]:
                self.people[store] = (person, since_us)

    def exclude(self, spaces: Iterable[str]) -> None:
        """Give up spaces to another group. The next round compares all nodes, to drop the records in them."""
        self.excluded = sorted({*self.excluded, *spaces})
        self.position = None


def all_states(notes: Mapping[str, Value]) -> list[State]:
    """Return the states of the groups that a store is in, or has left."""
    texts = (str(notes[name]) for name in sorted(notes) if name.startswith(PREFIX))
    return [msgspec.json.decode(text, type=State) for text in texts]


def groups(notes: Mapping[str, Value]) -> list[State]:
    """Return the states of the groups that a store is in."""
    return [state for state in all_states(notes) if not state.has_left]


def read(call: Call, group: str) -> State:
    """Return the state of one group."""
    for state in groups(call.notes):
        if state.group == group:
            return state
    raise ArgumentError("The store does not sync with this target.")


def write(call: Call, state: State) -> None:
    """Store a state in the caller's transaction."""
    call.context.writer.put_note(PREFIX + state.group, msgspec.json.encode(state).decode())


def start(call: Call, group: str, store: str, machine: str, spaces: list[str] | None, settings: dict[str, Any]) -> None:
    """Enter a group, in a transaction of its own. A group of all spaces gives up those that another one names."""
    if spaces is not None:
        spaces = sorted(set(spaces))
    new = State(group, store, machine, member=store, spaces=spaces, settings=settings)
    states = all_states(call.notes)
    for old in states:
        if old.group == group and old.has_left and old.spaces == spaces:  # it goes on from what it had seen
            new = msgspec.structs.replace(
                old, store=store, machine=machine, settings=settings, has_left=False, position=None
            )
            new.confirmed.setdefault(old.store, {})[RENAMED] = old.seen.get(old.store, 0)
            if _may_have_lost_to_rule(call, old):
                # The others take a node that a store has seen, but lacks, for deleted. So it must be new to them.
                new = msgspec.structs.replace(new, member=store, seen={}, count=0, digest=0)
    for other in states:
        if other.group != group:
            _divide_spaces(call, new, other)
        elif not other.has_left:
            raise ArgumentError("The store already syncs with this group.", hint="`memoradb sync` runs a round.")
    for rule in rules_in(call.notes):
        if rule.space is None or new.has(rule.space):
            raise ArgumentError(
                f"A space that would sync has a rule of retention: {rule.describe()}.",
                hint="Sync only other spaces, or remove the rule with `memoradb memory set-retention --remove`.",
            )
    write(call, new)
    guess_given_ends(call)


def _may_have_lost_to_rule(call: Call, old: State) -> bool:
    """Return whether a rule of retention may have deleted nodes that the store had when it left a group.

    The history may no longer tell who deleted them, so any lost node counts once a rule has deleted something.
    """
    from .nodes import Survey  # which imports this module

    return COUNT in call.notes and len(Survey(call, old).names) != old.count


def _divide_spaces(call: Call, new: State, other: State) -> None:
    """Make sure that no space travels in both groups, since a node has room for one record."""
    named = other.spaces if new.spaces is None else new.spaces
    shared = [space for space in named or () if other.has(space) and new.has(space)]
    if named is not None and not shared:
        return
    if other.has_left:  # the new group will replace its records
        new.abandoned = [*new.abandoned, *other.abandoned, other.group]
        call.context.writer.put_note(PREFIX + other.group, None)
    elif shared and new.spaces is None:
        new.exclude(shared)
        write(call, other)
    elif shared and other.spaces is None:
        other.exclude(shared)
        write(call, other)
    else:
        what = f"The space `{shared[0]}`" if shared else "This store"
        raise ArgumentError(f"{what} already syncs with another target.", hint="`memoradb sync leave` ends that.")


def change_settings(call: Call, group: str, settings: dict[str, Any]) -> State:
    """Replace the settings of a group, and return its state."""
    state = msgspec.structs.replace(read(call, group), settings=settings)
    write(call, state)
    return state


def leave(call: Call, group: str) -> None:
    """Stop syncing with a group. The memories stay."""
    write(call, msgspec.structs.replace(read(call, group), has_left=True, settings={}))
