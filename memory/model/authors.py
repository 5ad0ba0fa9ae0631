"""Whose a memory is for the caller who reads it: their own, or that of another person, who has a name.

=================  =====================================================================================================
``written_by``     the person whose credential stored or last rewrote it on a server; empty if the store's owner did
``client``         stands for ``written_by`` in what 0.9.0 stored, if the server still knows a person of that name
``received_from``  the machine from which sync has brought it
``rewritten_in``   the id of the store in which somebody rewrote another person's text
=================  =====================================================================================================

A machine counts only in a named space, and only if it does not share one of ``Person.proofs`` with the reader. What a
model distilled is the words of the person whom it cites.

The answer depends on the reader, and callers with the same spaces share their caches. So it must not be kept in one.
"""

from __future__ import annotations

import platform
from collections.abc import Iterable, Mapping
from functools import cached_property
from typing import TYPE_CHECKING, Any, Final, NamedTuple

import msgspec
import numpy as np
from numpy.typing import NDArray

from memoradb.core.columnar.columns import BoolArray, IntArray, StringColumn
from memoradb.core.host.person import Person, this_person
from memoradb.storage.view import Direction, Element, GraphView

from .restrictions import BASED_ON, have, have_value, neighbours

if TYPE_CHECKING:
    from ..call import Call

WRITTEN_BY: Final = "written_by"
REWRITTEN_IN: Final = "rewritten_in"
GROUP_PREFIX: Final = "memory.sync."
"""Begins the names of the graph notes that have the state of each group of stores."""
_ROLES: Final = ("user", "human", "assistant", "system", "about")
"""The names that a model would take for something other than a person."""
_COLUMNS_MIN: Final = 12
"""The memories from which properties are read faster as columns than one by one."""


class _Group(msgspec.Struct):
    """The fields of ``sync.state.State`` that tell who works on which machine."""

    store: str
    spaces: list[str] | None = None
    excluded: list[str] = []
    machines: dict[str, tuple[str, int]] = {}
    people: dict[str, tuple[Person, int]] = {}

    def has(self, space: str) -> bool:
        return space not in self.excluded if self.spaces is None else space in self.spaces

    def person_of(self, store: str) -> Person:
        return self.people[store][0] if store in self.people else Person()


class _Origin(NamedTuple):
    """The properties of a memory that decide whose it is."""

    written_by: str | None
    client: str | None
    received_from: str | None
    rewritten_in: str | None
    space: str | None

    @classmethod
    def of(cls, values: Iterable[object]) -> _Origin:
        """Take the stored values of the fields. Plain MemQL may have written any type."""
        return cls(*(value if isinstance(value, str) else None for value in values))


class Authors:
    """Names the other people whose words some memories have. ``Call.authors`` has the one for a caller."""

    def __init__(self, call: Call) -> None:
        self._person = call.person
        self._notes = call.notes
        self._is_person = call.state.engine.is_person
        self.may_occur = call.may_have_others()
        """False if every memory is the reader's own."""
        self._names: dict[tuple[_Origin, bool], str | None] = {}

    def of(self, view: GraphView, slots: IntArray) -> NDArray[np.object_]:
        """Return the name of each memory's author; None for the reader's own, and for the slot -1."""
        names = np.full(len(slots), None, np.object_)
        if not (len(slots) and self.may_occur):
            return names
        present = (slots >= 0).nonzero()[0]
        slots = _with_cited(view, slots.take(present).astype(np.int64))
        is_captured = np.zeros(len(slots), np.bool_)
        if self._person is not None:
            is_captured = have_value(view, neighbours(view, slots, "IN_SESSION", Direction.OUT), "kind", "coding")
        first, kinds = _grouped(view, slots, is_captured)
        found = [self._name_at(view, slots.item(place), is_captured.item(place)) for place in first.tolist()]
        names[present] = np.array(found, np.object_).take(kinds)
        return names

    def of_one(self, view: GraphView, slot: int) -> str | None:
        """Return the name of a memory's author, or None if it is the reader's own."""
        return self.of(view, np.array([slot])).item() if self.may_occur else None

    def are_others(self, view: GraphView, slots: IntArray) -> BoolArray:
        """Return a mask of the memories of other people."""
        return self.of(view, slots).astype(np.bool_) if self.may_occur else np.zeros(len(slots), np.bool_)

    def signer_of(self, memory: Mapping[str, Any]) -> str | None:
        """Return the ``Caller.person`` who has stored a memory here, given its properties. It may be the reader."""
        origin = _Origin.of(map(memory.get, _Origin._fields))
        return None if origin.received_from else self._signer(origin)

    def signature(self, view: GraphView, slot: int) -> dict[str, Any]:
        """Return the properties that make a memory the caller's, who is rewriting its text."""
        if self.of_one(view, slot) is None:
            return {WRITTEN_BY: self._person} if self._person else {}
        group = self._group_of(str(view.item(Element.NODE, slot, "space") or ""))
        return {WRITTEN_BY: self._person or "", REWRITTEN_IN: group and group.store}

    def _name_at(self, view: GraphView, slot: int, is_captured: bool) -> str | None:
        origin = _Origin.of(view.item(Element.NODE, slot, key) for key in _Origin._fields)
        if (origin, is_captured) not in self._names:
            name = self._name(origin, is_captured)
            self._names[origin, is_captured] = f"another {name}" if name and _is_role(name) else name
        return self._names[origin, is_captured]

    def _name(self, origin: _Origin, is_captured: bool) -> str | None:
        if signer := self._signer(origin):
            is_own = signer == self._person if self._person else signer.casefold() in self._owner.proofs
            return None if is_own else signer
        if not origin.space:
            return None
        group = self._group_of(origin.space)
        if group and origin.rewritten_in not in (None, group.store):
            machine, _ = group.machines.get(str(origin.rewritten_in), ("another machine", 0))
            return self._name_on(group, [str(origin.rewritten_in)], machine)
        if origin.received_from and origin.written_by is None:
            named = group.machines.items() if group else ()
            stores = [store for store, (machine, _) in named if machine == origin.received_from]
            return self._name_on(group, stores, origin.received_from)
        # The owner of a server's directory has typed it on that machine. Their other writes are for everybody.
        if self._person and is_captured and self._person.casefold() not in {origin.space, *self._owner.proofs}:
            return self._owner.shown or platform.node().partition(".")[0] or "the server"
        return None

    def _signer(self, origin: _Origin) -> str | None:
        if origin.written_by is not None or origin.received_from or not origin.client:
            return origin.written_by or None
        is_known = origin.client == self._person or (self._is_person is not None and self._is_person(origin.client))
        return origin.client if is_known else None

    def _name_on(self, group: _Group | None, stores: list[str], machine: str) -> str | None:
        """Return the name of a machine's user. Several stores may have joined under one machine's name at once."""
        people = [group.person_of(store) for store in stores if store != group.store] if group else []
        if group is None or not people:
            return machine
        proofs = {self._person.casefold()} if self._person else group.person_of(group.store).proofs
        if all(person.proofs & proofs for person in people):
            return None
        return (people[0].shown if len(set(people)) == 1 else "") or machine

    def _group_of(self, space: str) -> _Group | None:
        return next((group for group in self._groups if group.has(space)), None)

    @cached_property
    def _groups(self) -> list[_Group]:
        return _groups_in(self._notes)

    @cached_property
    def _owner(self) -> Person:
        """The person on whose machine the store is."""
        return this_person()


def _groups_in(notes: Mapping[str, Any]) -> list[_Group]:
    return [msgspec.json.decode(notes[name], type=_Group) for name in sorted(notes) if name.startswith(GROUP_PREFIX)]


def _is_role(name: str) -> bool:
    return name.casefold().partition(" ")[0] in _ROLES


def _with_cited(view: GraphView, slots: IntArray) -> IntArray:
    """Put a message that it cites in the place of each distilled memory, unless somebody has signed that."""
    distilled = have(view, slots, "distilled").nonzero()[0]
    if not len(distilled):
        return slots
    distilled = distilled.compress(~have(view, slots.take(distilled), WRITTEN_BY))
    cited = neighbours(view, slots.take(distilled), BASED_ON, Direction.OUT)
    is_message = have(view, cited, "message")
    slots[distilled.compress(is_message)] = cited.compress(is_message)
    return slots


def _grouped(view: GraphView, slots: IntArray, is_captured: BoolArray) -> tuple[IntArray, IntArray]:
    """Group some memories by their origin. Return the place of each group's first, and the group of each memory."""
    if len(slots) < _COLUMNS_MIN:
        return np.arange(len(slots)), np.arange(len(slots))
    kinds = is_captured.astype(np.int64)
    for key in filter(view.property_keys().__contains__, _Origin._fields):
        column = view.property(Element.NODE, slots, key)
        if isinstance(column, StringColumn):
            codes = column.codes.astype(np.int64) + 1  # null is -1
        else:
            codes = np.unique(list(map(repr, column.values())), return_inverse=True)[1]
        if codes.min() != codes.max():
            kinds = np.unique(kinds * (codes.max() + 1) + codes, return_inverse=True)[1]
    _, first, kinds = np.unique(kinds, return_index=True, return_inverse=True)
    return first, kinds
