"""The directory of a cluster's member can be joined, but only ``memoradb serve`` can hold it."""

from __future__ import annotations

import time
from contextlib import suppress
from typing import Final

from memoradb.core.clock import monotonic

from .holder import holder_of, is_member

RESTART_SECONDS: Final = 30.0
"""How long a joiner waits for a member that has stopped to come back."""


def await_member(directory: str) -> None:
    """If a directory belongs to a member that is not running, give it time to restart."""
    end = monotonic() + RESTART_SECONDS
    with suppress(OSError):  # opening the directory reports what is wrong
        while is_member(directory) and holder_of(directory) is None and monotonic() < end:
            time.sleep(0.1)
