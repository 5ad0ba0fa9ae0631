"""The thread that runs rounds in the process that holds a store. Until the first round, it loads nothing more."""

from __future__ import annotations

import logging
import os
import threading
import time
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING, Final

from memoradb.core.errors import DatabaseClosed, MemoraDBError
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
        self._lock = threading.Lock()
        self._is_started = False
        self._wake = threading.Event()
        self._thread: threading.Thread | None = None
        self._is_closing = False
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
        """Make erasures wait for the targets, and start the thread. It is a daemon, since a target may hang."""
        with self._lock:
            if self._is_started:
                return
            self._is_started = True
        self._storage.purger.register.sources |= {
            kind: partial(self._copies, kind) for kind in (Kind.TARGET, Kind.MACHINE)
        }
        self._storage.purger.listeners.append(self._wake.set)
        is_manual = os.environ.get("MEMORADB_SYNC") == "manual" or (self._syncer and self._syncer.given)
        if self._storage.store.builder is not None and not is_manual:  # without a builder, the engine runs no threads
            self._thread = threading.Thread(target=self._run, name="memoradb-sync", daemon=True)
            self._thread.start()
            self.arrivals.is_on = True

    def _copies(self, kind: Kind) -> list[Copy]:
        from .copies import of_groups

        return [copy for copy in of_groups(self._storage) if copy.kind is kind]

    def finish(self) -> None:
        """Send what was written since the last round, so that a session's last memory does not stay behind."""
        with suppress(MemoraDBError):
            if self._thread is not None and self._storage.snapshot().position != self._sent:
                self._is_closing = True
                self._wake.set()
                self._thread.join(CLOSING_SECONDS)

    def _run(self) -> None:
        position, due, failure, is_last = -1, 0.0, "", False
        while not is_last:
            is_woken = self._wake.wait(PAUSE_SECONDS)
            self._wake.clear()
            is_last = self._is_closing
            try:
                now = self._storage.snapshot().position  # raises once the database is closed
                if is_woken or is_last or now != position or time.monotonic() >= due:
                    position, due = now, time.monotonic() + REMOTE_SECONDS
                    self.syncer.run(yields=True)
                    self._sent = now
                    if all(os.path.isabs(settings.target) for _, settings in self.syncer.groups()):
                        due = 0.0
                    failure = ""
            except DatabaseClosed:
                return
            except Exception as error:  # `sync status` shows it, and the next round tries again
                if failure != (failure := str(error)):
                    logging.getLogger("memoradb.sync").warning("Sync failed, and is retried: %s", failure)
