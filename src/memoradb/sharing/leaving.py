"""Ask a background holder to close the store, for a process that has its own settings or needs the store alone."""

from __future__ import annotations

import threading
import time
from contextlib import suppress
from typing import Final

from memoradb.core.clock import monotonic

from .attach import PAUSE_SECONDS
from .holder import holder_of

LEAVING_SECONDS: Final = 30.0
"""How long to wait for the store to be closed."""

asked_to_leave: Final = threading.Event()
"""Set in a background holder when it should close the store."""


def dismiss(directory: str) -> None:
    """Wait for a background holder to leave. Other holders stay, and so does one that is working for a joiner."""
    with suppress(OSError):  # opening the directory reports what is wrong
        holder = holder_of(directory)
        if holder is None or not holder.is_background:
            return
        from .call import Unreachable, ask

        with suppress(Unreachable):
            connection, reply = ask(holder, "leave")
            connection.close()
            if "leaving" not in reply:
                return
            end = monotonic() + LEAVING_SECONDS
            while (now := holder_of(directory)) and now.pid in (0, holder.pid) and monotonic() < end:
                time.sleep(PAUSE_SECONDS)
