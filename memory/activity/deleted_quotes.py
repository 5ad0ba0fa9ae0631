"""Tell which recorded questions may have the text of a memory that a rule of retention has deleted."""

from __future__ import annotations

from functools import cached_property
from typing import TYPE_CHECKING

from memoradb.core.numeric.arrays import slots_of
from memoradb.storage.erasure.deletions import note_of
from memoradb.storage.view import Element

from ..model.deleted import SAID_BY

if TYPE_CHECKING:
    from memoradb.storage.store.snapshot import Snapshot

    from .question_log import Asked


class DeletedQuotes:
    """Judges questions by one snapshot. When in doubt, a question counts."""

    def __init__(self, present: Snapshot) -> None:
        self._present = present

    def may_be_in(self, asked: Asked) -> bool:
        """Return whether its answer may quote such a memory, or its wording may be such a message."""
        said_by_us = self._present.notes.get(SAID_BY)
        if not isinstance(said_by_us, int) or asked.is_blank:
            return False
        reach = asked.reach()
        if not (reach.is_all_but or any(note_of(space) in self._present.notes for space in reach.names)):
            return False
        if asked.time_us <= said_by_us or asked.count > len(asked.given):
            return True
        if asked.reply and not asked.given:  # it may quote a text without its id
            return True
        return not self._living.issuperset(id for id, _ in asked.given)

    @cached_property
    def _living(self) -> set[str]:
        """The ids of all memories."""
        slots = slots_of(self._present.nodes_with_label("Memory"))
        return set(map(str, self._present.property(Element.NODE, slots, "id").values()))
