"""The gate: which memories an audience may read, as ``model.access`` says. Readers test no restriction themselves."""

from __future__ import annotations

from collections.abc import Callable

import numpy as np

from memoradb.core.columnar.columns import BoolArray, IntArray
from memoradb.core.numeric.arrays import slots_of
from memoradb.storage.graph.bitmaps import bitmap_of, contained
from memoradb.storage.guard import Guarded
from memoradb.storage.overlay.recorder import Recorder
from memoradb.storage.view import Direction, GraphView

from ..call import Call
from ..documents.reader import Documents
from ..model.access import INHERITED, TABLE, Access, Audience, Restriction
from ..model.deleted import FROM_ARCHIVE
from ..model.denied import Denied
from ..model.reach import EVERYWHERE, REACH
from ..model.restrictions import (
    BASED_ON,
    are_lifted,
    are_uncorrected,
    are_withheld,
    have,
    have_value,
    may_occur,
    with_heirs,
    with_sources,
)
from .messages import Messages


class Gate:
    """Admits memories for one audience. With ``is_match``, they count as clear matches of what was asked."""

    def __init__(self, call: Call, audience: Audience, *, is_match: bool = False) -> None:
        self._call = call.unguarded  # behind the guard, a link vanishes with the memory that it leads to
        self._seen, view = call.context.view, self._call.context.view
        self._view = view.overlay if isinstance(view, Recorder) else view
        self._rules: dict[Restriction, Access] = {}
        for restriction, access in TABLE[audience].items():
            if may_occur(self._view, restriction) and not (is_match and access is Access.IF_MATCHED):
                self._rules[restriction] = access
        if Restriction.EXCLUDED in self._rules and not Documents(self._view).may_have("is_excluded", "is_old"):
            del self._rules[Restriction.EXCLUDED]

    def admits(self, slots: IntArray) -> BoolArray:
        """Return a mask of the memories that the audience may read."""
        slots, admitted = slots.astype(np.int64), np.ones(len(slots), np.bool_)
        for restriction, access in reversed(self._rules.items()):  # the last ones deny the most
            left = admitted.nonzero()[0]
            denied = left.compress(self.have(restriction, slots.take(left))) if len(left) else left
            if len(denied):
                admitted[denied] &= are_lifted(self._view, slots.take(denied), access)
        return admitted

    def admits_one(self, slot: int) -> bool:
        """Return whether the audience may read a memory."""
        return self.admits(np.array([slot])).item()

    def filters(self, slots: IntArray) -> list[Callable[[IntArray], BoolArray]]:
        """Return the filters for the visible rows of an index with these slots; none if the guard suffices."""
        if not self._rules:
            return []
        denial = self._seen.hidden.denial if isinstance(self._seen, Guarded) else None
        enforced = TABLE[Audience.LOOKUP] if isinstance(denial, Denied) and denial.is_complete else ()
        return [lambda rows: self.admits(slots.take(rows))] if self._rules.keys() - enforced else []

    def have(self, restriction: Restriction, slots: IntArray) -> BoolArray:
        """Return a mask of the memories that have a restriction or inherit it, whatever the audience."""
        found = self._have_or_inherit(restriction, slots)
        if restriction is Restriction.ARCHIVE:
            found &= ~are_everywhere(self._view, slots)
        return found

    def _have_or_inherit(self, restriction: Restriction, slots: IntArray) -> BoolArray:
        found = self._have_own(restriction, slots)
        if restriction not in INHERITED or BASED_ON not in self._view.relationship_types():
            return found
        resting = slots.take(self._view.expand(slots, (BASED_ON,), Direction.OUT).source_position)
        if not len(resting):
            return found
        sources = slots_of(with_sources(self._view, restriction, bitmap_of(resting)))
        restricted = bitmap_of(sources.compress(self._have_own(restriction, sources)))
        return found | contained(slots, with_heirs(self._view, restriction, restricted))

    def _have_own(self, restriction: Restriction, slots: IntArray) -> BoolArray:
        view = self._view
        match restriction:
            case Restriction.WITHHELD:
                return are_withheld(view, slots)
            case Restriction.EXCLUDED:
                values = Documents(view).doc_values(slots)
                found = values["is_excluded"]
                if len(old := values["is_old"].nonzero()[0]):
                    found[old] |= Messages(self._call, view, slots.take(old)).are_inferred_private()
                return found
            case Restriction.UNCORRECTED:
                return are_uncorrected(view, slots)
            case Restriction.PERSONAL:
                return have_value(view, slots, "personal", True)
            case Restriction.ARCHIVE:
                found = ~have(view, slots, "project")
                if len(general := found.nonzero()[0]):
                    found[general] = Messages(self._call, view, slots.take(general)).are_archive()
                return (found | have(view, slots, FROM_ARCHIVE)) & ~are_everywhere(view, slots)
            case Restriction.QUOTATION:
                messages = Messages(self._call, view, slots)
                return ~messages.may_stand() | messages.are_colleagues_words()


def are_everywhere(view: GraphView, slots: IntArray) -> BoolArray:
    """Return a mask of the memories that were moved everywhere, and have not got a project since."""
    found = have_value(view, slots, REACH, EVERYWHERE.stored())
    if found.any():
        found &= ~have(view, slots, "project")
    return found
