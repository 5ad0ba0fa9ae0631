"""The spaces from which memories were deleted, and which were not erased since.

Once the history has dropped a deletion, no node tells of it. Yet its text can still be in a column, an index or a
backup, which only a purge cleans. The commit writes this record, so it covers every way of deleting.

Each space has a graph note of its own, so concurrent commits cannot overwrite each other's entries. A space's name may
be a person's, so the note is named by a digest. Releases up to 0.8.0 neither read nor write these notes.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from memoradb.core.columnar.columns import IntArray
from memoradb.core.numeric.array_sets import difference_of
from memoradb.core.spaces import SPACE, digest_of
from memoradb.core.values import Value

from ..view import Element, GraphView
from .receipts import ids_of, recorded_in

LABEL: Final = "Memory"
"""The label of the nodes whose deletion is recorded."""
_PREFIX: Final = "deleted_from."


def note_of(space: str) -> str:
    """Return the name of a space's note. The default space has the empty name."""
    return _PREFIX + digest_of(space)


def notes_for(before: GraphView, deleted: IntArray, written: Mapping[str, Value]) -> set[str]:
    """Return the notes for a commit that deletes the nodes with some ids, apart from those that it erases.

    ``written`` has the commit's other notes.
    """
    erased, _ = ids_of(recorded_in(written.items()))
    slots = before.slots_of_ids(Element.NODE, difference_of(deleted, erased))
    memories = slots.compress(before.has_label(slots, LABEL))
    spaces = {str(space or "") for space in before.property(Element.NODE, memories, SPACE).values()}
    return set(map(note_of, spaces))
