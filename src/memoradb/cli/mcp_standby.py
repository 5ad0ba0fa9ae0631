"""Prepare a joined ``memoradb mcp`` process for a takeover, and let the best prepared process go first."""

from __future__ import annotations

import os
import threading
import time
from contextlib import suppress
from typing import Final

from memoradb.sharing.call import Unreachable, call
from memoradb.sharing.holder import holder_of

from .mcp_holder import rehearse

PAUSE_SECONDS: Final = 1.0
"""Delay before asking for a turn, which leaves the processor to the client's first requests or to a takeover."""

HEAD_START_SECONDS: Final = 0.1
"""The lead of a prepared process over one that is preparing, and of that over one that has not begun."""


class Standby(threading.Thread):
    """Waits for a turn (see ``sharing.host``), then loads what a holder needs."""

    def __init__(self, directory: str) -> None:
        super().__init__(name="memoradb-standby", daemon=True)
        self._directory = directory
        self.delay = 2 * HEAD_START_SECONDS
        """Seconds for which this process leaves a free store to others."""

    def run(self) -> None:
        while self.delay:
            time.sleep(PAUSE_SECONDS)
            with suppress(OSError):  # the holder exited; ask the next
                holder = holder_of(self._directory)
                if holder is None:
                    continue
                if holder.pid == os.getpid():
                    return
                try:
                    with call(holder, "prepare"):
                        self._prepare()
                except Unreachable as error:
                    if error.is_final:  # a holder that refuses grants no turns
                        self._prepare()

    def _prepare(self) -> None:
        self.delay = HEAD_START_SECONDS
        rehearse()
        self.delay = 0
