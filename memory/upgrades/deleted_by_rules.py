"""Find what rules of retention deleted before such deletions were expunged.

Unlike the other upgrades, this one destroys data. So it waits for the next run of the rules, and not for an opening.
"""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING

import numpy as np

from ..model.deleted import deleted_by

if TYPE_CHECKING:
    from memoradb.core.columnar.columns import IntArray
    from memoradb.storage.history import History

    from ..call import Call


def earlier_deletions(call: Call) -> IntArray:
    """Return the ids of those nodes, as far as the log has their deletions. A purge removes the rest anyway."""
    return call.state.engine.storage.history.read_whole(partial(_deleted_in, call.context.position))


def _deleted_in(upto: int, history: History) -> IntArray:
    changesets = (commit.changeset for commit in history.changes(history.horizon, upto, values=False))
    deleted = [changeset.delete_nodes for changeset in changesets if deleted_by(changeset) is not None]
    return np.concatenate([np.zeros(0, np.int64), *deleted])
