"""Let other greenlets run during background work.

After gevent's ``monkey.patch_all``, a thread is a greenlet, which runs until it waits. So background work waits briefly
whenever it has computed for a while: between a job's steps, and in the cancellation checks within them.
"""

from __future__ import annotations

import sys
import time
from typing import Final

from ..clock import SystemClock, monotonic
from .cancellation import CURRENT, Cancellation

WORK_SECONDS: Final = 0.01
"""The time after which background work yields."""

PAUSE_SECONDS: Final = 0.001
"""The length of its wait. After one of no length, gevent need not have looked at its sockets and timers."""


class Yielding(Cancellation):
    """A token whose checks never raise, but yield to other greenlets. With real threads they do nothing."""

    def __init__(self) -> None:
        super().__init__(SystemClock())
        monkey = sys.modules.get("gevent.monkey")
        self.has_greenlets: bool = monkey is not None and monkey.is_module_patched("threading")
        self._resumed = monotonic()

    def check(self) -> None:
        if self.has_greenlets and monotonic() - self._resumed > WORK_SECONDS:
            time.sleep(PAUSE_SECONDS)
            self._resumed = monotonic()


def yield_in_checks() -> Yielding:
    """Make the cancellation checks of a new background thread yield, if it is a greenlet. Return the token."""
    token = Yielding()
    if token.has_greenlets:
        CURRENT.set(token)
    return token
