"""Lets a campaign hang the syncs and shift the clock of its own members, without touching the machine's.

The campaign copies this file to ``sitecustomize.py`` on the members' path, so Python runs it before anything else. A
fault lasts while a file beside that copy exists, which is named after the fault and the member's process group.
"""

from __future__ import annotations

import os
import time
from collections.abc import Callable
from typing import Final

SHIFT_NS: Final = 8 * 3_600 * 10**9
"""How wrong a clock is: as if it were set to the local time of a distant zone."""


def _is_on(fault: str) -> bool:
    return os.path.exists(f"{os.path.dirname(__file__)}/{fault}-{os.getpgrp()}")


def _hanging(sync: Callable[[int], None]) -> Callable[[int], None]:
    def hanging_sync(descriptor: int) -> None:
        while _is_on("hang"):
            time.sleep(0.02)
        sync(descriptor)

    return hanging_sync


def _shifted(time_ns: Callable[[], int]) -> Callable[[], int]:
    return lambda: time_ns() + SHIFT_NS * (_is_on("fast") - _is_on("slow"))


if __name__ == "sitecustomize":
    os.fsync, os.fdatasync = _hanging(os.fsync), _hanging(os.fdatasync)
    time.time_ns = _shifted(time.time_ns)
