"""Take what the rules delete out of the history at once, and out of the files with the next purge."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any

import numpy as np

from memoradb.core.temporal.calendar import DAY_NS
from memoradb.storage.view import EXPUNGED

from ..graph.retention import rules_in
from ..model.deleted import COUNT, SAID_BY

if TYPE_CHECKING:
    from memoradb.storage.engine import Engine

    from ..call import Call


def has_unexpunged(storage: Engine, notes: Mapping[str, Any]) -> bool:
    """Return whether rules have deleted nodes under an earlier format, which can be expunged now."""
    return COUNT in notes and EXPUNGED not in notes and storage.has_latest_format()


def expunge(call: Call, nodes: Sequence[int] = ()) -> None:
    """Expunge some nodes that the caller's transaction has deleted, and all that rules have deleted earlier."""
    storage, notes = call.state.engine.storage, call.written_notes
    if not storage.has_latest_format():  # members of the last release would go on showing them
        return
    ids = np.array(nodes, np.int64)
    if has_unexpunged(storage, notes):
        from ..upgrades.deleted_by_rules import earlier_deletions

        ids = np.concatenate([ids, earlier_deletions(call)])
    call.context.writer.expunge(ids)
    # A day is added, since a program may search for a message some time after storing it.
    days = min(rule.days for rule in rules_in(notes)) - 1
    said_by_us = (call.context.now_ns - days * DAY_NS) // 1_000
    earlier_us = notes.get(SAID_BY)
    call.context.writer.put_note(SAID_BY, max(said_by_us, earlier_us) if isinstance(earlier_us, int) else said_by_us)
