"""The job that runs rounds in the process that holds a store. Until the first round, it loads nothing more."""

from __future__ import annotations

import os
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING, Final

from memoradb.core.concurrency.locks import SectionLock
from memoradb.core.errors import MemoraDBError
from memoradb.storage.background.job import Policy
from memoradb.storage.erasure.register import Copy, Kind

from .arrivals import Arrivals

if TYPE_CHECKING:
    from memoradb.memory.layer import MemoryLayer
    from memoradb.storage.engine import Engine

    from .syncer import Syncer

PAUSE_SECONDS: Final = 5.0
"""Time between rounds, and before the first. ``arrivals`` does not wait for it."""
CLOSING_SECONDS: Final = 5.0
"""The longest that closing waits for a last round. What that does not send goes when the store is next open."""
REMOTE_SECONDS: Final = 30.0
"""Time between rounds without a commit here, if a target is no folder or has failed. Listings can cost money."""


class Background:
    """Owns the ``Syncer`` of an open store, and runs its rounds."""

    def __init__(self, storage: Engine, layer: Callable[[], MemoryLayer]) -> None:
        self._storage, self._layer = storage, layer
        self._syncer: Syncer | None = None
        self._lock = SectionLock()
        self._is_started = False
        policy = Policy("sync", (PAUSE_SECONDS, REMOTE_SECONDS), is_awaited=False)
        self._job = storage.supervisor.add(policy, self._step, waiting=self._count_unsent)
        self.arrivals = Arrivals(storage, lambda: self.syncer.run(only_folders=True, yields=True))
        self._sent = storage.snapshot().position
        """The log position at the start of the last round that succeeded."""

    @property
    def syncer(self) -> Syncer:
        """What runs the rounds."""
        from .syncer import Syncer

        with self._lock:
            self._syncer = self._syncer or Syncer(self._layer())
            return self._syncer

    def start(self) -> None:
        """Make erasures wait for the targets, and start the rounds."""
        with self._lock:
            if self._is_started:
                return
            self._is_started = True
        self._storage.purger.register.sources |= {
            kind: partial(self._copies, kind) for kind in (Kind.TARGET, Kind.MACHINE)
        }
        self._storage.purger.listeners.append(self._job.wake)
        is_manual = os.environ.get("MEMORADB_SYNC") == "manual" or (self._syncer and self._syncer.given)
        if self._storage.store.builder is not None and not is_manual:  # without a builder, the engine runs no threads
            self._storage.supervisor.commit_listeners.append(lambda: self._job.wake(PAUSE_SECONDS))
            self._job.start(PAUSE_SECONDS)
            self.arrivals.is_on = True

    def _copies(self, kind: Kind) -> list[Copy]:
        from .copies import of_groups

        return [copy for copy in of_groups(self._storage) if copy.kind is kind]

    def finish(self) -> None:
        """Send what was written since the last round, so that a session's last memory does not stay behind."""
        with suppress(MemoraDBError):
            if self._job.is_started and self._count_unsent():
                self._job.finish(CLOSING_SECONDS)
        self.arrivals.close()

    def _count_unsent(self) -> int:
        return self._storage.snapshot().position - self._sent

    def _step(self) -> float:
        position = self._storage.snapshot().position
        self.syncer.run(yields=True)
        self._sent = position
        is_local = all(os.path.isabs(settings.target) for _, settings in self.syncer.groups())
        return PAUSE_SECONDS if is_local else REMOTE_SECONDS
