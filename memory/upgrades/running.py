"""Take all memories of a store through the upgrades that it has not had, in short transactions.

The newest come first, since they are asked for most. Each commit notes how far it has got, so the next process that
holds the store goes on from there.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING, Final

import numpy as np

from memoradb.core.clock import monotonic
from memoradb.core.errors import ConsensusError
from memoradb.core.numeric.arrays import slots_of
from memoradb.core.origin import Origin
from memoradb.memql.options import Options
from memoradb.memql.procedures.registry import make_procedure
from memoradb.storage.background.job import Policy
from memoradb.storage.view import Element

from ..call import Call
from ..upgrading import PROGRESS, RECORD, TOOL, UPGRADES, is_due, missing, upgrade

if TYPE_CHECKING:
    from ..state import State

BATCH: Final = 250
"""Memories per transaction. Opening a store waits for the first."""
RETRY_SECONDS: Final = 5.0

_POLICY: Final = Policy("upgrade", (RETRY_SECONDS, 60.0), is_awaited=False)
_OPTIONS: Final = Options(origin=Origin(tool=TOOL))
_PROCEDURE: Final = make_procedure("memory.upgrade", (), (), list, mode="WRITE")


def steps(state: State) -> Iterator[None]:
    """Commit one batch after the other, and yield after each."""
    storage = state.engine.storage
    view, names = storage.snapshot(), missing(storage)
    nodes = np.sort(view.ids(Element.NODE, slots_of(view.nodes_with_label("Memory"))))
    match view.notes.get(PROGRESS):
        case [begun, int(lowest)] if begun == names:  # a later release with further upgrades starts again
            nodes = nodes[nodes < lowest]
    while True:
        nodes, batch = nodes[:-BATCH], nodes[-BATCH:].tolist()
        old: list[int] = []
        with state.engine.context_of(_PROCEDURE, _OPTIONS) as context:  # the slow part needs no writer lock
            for name in names:
                old += UPGRADES[name](Call(context, state), batch)
        with storage.transactions.begin_maintenance(_OPTIONS.origin) as transaction:
            with state.engine.context_of(_PROCEDURE, _OPTIONS, transaction) as context:
                upgrade(Call(context, state), old, names)
                context.writer.put_note(PROGRESS, [names, batch[0]] if len(nodes) else None)
                if not len(nodes):
                    context.writer.put_note(RECORD, list(UPGRADES))
            transaction.commit()
        yield
        if not len(nodes):
            return


class Upgrader:
    """The job that commits batches until all are done, or another member of the cluster leads."""

    def __init__(self, state: State) -> None:
        self._state = state
        self._steps: Iterator[None] | None = None
        self.job = state.engine.storage.supervisor.add(_POLICY, self._step)

    def resume(self) -> None:
        """Go on in the background, unless that is under way."""
        if self.job.due_ns is None and self._steps is None:
            self.job.start()

    def finish(self) -> None:
        """Commit the remaining batches in the calling thread. After an error, the job goes on."""
        self.job.stop()
        try:
            while self._step() is not None:
                pass
        finally:
            self.job.start()

    def _step(self) -> float | None:
        if self._steps is None:
            if not is_due(self._state.engine.storage):
                return None
            self._steps = steps(self._state)
        started = monotonic()
        try:
            next(self._steps)
        except StopIteration:
            self._steps = None
        except BaseException as error:
            self._steps = None
            if isinstance(error, ConsensusError):
                return RETRY_SECONDS
            raise
        return monotonic() - started  # leaves half of the time to hooks and other requests
