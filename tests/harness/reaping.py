"""Run a command so that the processor time of its detached processes counts as its own.

    python -m tests.harness.reaping COMMAND [ARGUMENT ...]

A process's time reaches its parent only when the parent waits for it. Background holders, Wine and parts of Chromium
outlive their parents, so on Linux this process adopts them, and waits for each that ends before the command does.
"""

from __future__ import annotations

import ctypes
import os
import signal
import sys
from typing import Final

PR_SET_CHILD_SUBREAPER: Final = 36
"""The option of prctl(2) by which orphaned descendants become the caller's children."""


def run(command: list[str]) -> int:
    """Run a command, and return its status."""
    if sys.platform == "linux":
        ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
    # Python ignores SIGPIPE, which the command would inherit.
    child = os.posix_spawnp(command[0], command, os.environ, setsigdef=[signal.SIGPIPE])
    while True:
        ended, status = os.wait()
        if ended == child:
            return os.waitstatus_to_exitcode(status)


if __name__ == "__main__":
    sys.exit(run(sys.argv[1:]))
