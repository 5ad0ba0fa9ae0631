"""Remove here what other stores have removed: erase what they erased, and delete what they deleted."""

from __future__ import annotations

from collections.abc import Container, Iterable, Mapping
from typing import Any, Final

from pyroaring import BitMap64

from ..call import Call
from ..erasing.choosing import DELETED, RENEWABLE, Choice
from ..erasing.past import Past
from ..erasing.removing import remove
from ..graph.erased import Erased, Mark, by_id
from ..provenance.deriving import surroundings
from . import undecided
from .nodes import KINDS, NAMED
from .state import State

_EACH: Final = "UNWIND $nodes AS node MATCH (n:Memory) WHERE id(n) = node"
_IDS: Final = f"{_EACH} RETURN collect(n.id)"
_ENDED: Final = "MATCH (m:Memory) WHERE m.ended_by IN $ids RETURN id(m)"
_TOTAL: Final = f"""\
MATCH (m:Memory) WHERE m.key IS NOT NULL AND m.{undecided.PROPERTY} IS NULL RETURN coalesce(m.space, ''), count(*)"""


class Removal:
    """The nodes that go in one round, by their ids."""

    def __init__(self, call: Call, state: State, deleted: set[int], moved: set[int]) -> None:
        """``moved`` are the memories that return in another space, so nobody is asked about them."""
        self._call = call
        self._state = state
        self._deleted = deleted - moved
        self._moved = moved
        self._choice: Choice | None = None
        self.erased: set[int] = set()
        self.affected: set[int] = set()
        """After ``run``: the nodes that stay, but may have changed."""

    def choose_marked(self, marks: Container[Mark]) -> None:
        """Choose what has the marks of an erasure, and all that came of it."""
        choice = self._choice = Choice(Past.read(self._call), None, is_unseen=True)
        past = choice.past
        unnamed = past.ids(*(kind for kind in KINDS if kind not in NAMED))
        marked = past.in_order(past.search(unnamed, lambda id: by_id(id) in marks, "id"))
        choice.take(node for node in marked if self._state.has(node.space))
        self.erased = {node.id for node in choice.going}

    def choose_unmarked(self, purged: Mapping[int, bool], needed: Container[int]) -> None:
        """Add what is then unused, and the nodes that went without a mark, each with whether it was created again."""
        choice = self._choice
        assert choice is not None, "the marked nodes come first"
        choice.take_unused(needed)
        for node in choice.past.in_order(choice.past.ids(*KINDS) & BitMap64(list(purged))):
            if node not in choice.going:
                if purged[node.id]:
                    choice.stripped[node] = list(RENEWABLE.get(node.kind, ()))
                else:
                    choice.going[node] = DELETED
        self.erased = {node.id for node in choice.going if node.kind in KINDS}

    def run(self, marks: Erased, asks: bool) -> bool:
        """Remove the nodes, or hide them if they are most and the round ``asks``. Return whether there were any."""
        call, choice = self._call, self._choice
        deleted = self._deleted - self.erased
        going = deleted | self._moved | self.erased
        if not (going or (choice and choice.stripped)):
            return False
        erased_ids, deleted_ids = self._memory_ids(self.erased), self._memory_ids(deleted)
        ended: list[Any] = call.rows(_ENDED, ids=erased_ids + deleted_ids)
        self.affected = surroundings(call, going) | {node for (node,) in ended}
        counts: list[Any] = call.rows(_TOTAL)
        total = sum(count for space, count in counts if self._state.has(space))

        if choice and asks and undecided.is_most(len(erased_ids), total):
            undecided.hide(call, self.erased, is_erased=True)
            choice.going.clear()
        if choice and (choice.going or choice.stripped):
            self._state.erasure = remove(call, choice, undecided.REASON, marks)
        if asks and undecided.is_most(len(deleted_ids), total - len(erased_ids)):
            undecided.hide(call, deleted, is_erased=False)
            deleted = set[int]()
        undecided.delete(call, deleted | (self._moved - self.erased))
        return True

    def _memory_ids(self, nodes: Iterable[int]) -> list[Any]:
        rows: list[Any] = self._call.rows(_IDS, nodes=sorted(nodes))
        return rows[0][0]
