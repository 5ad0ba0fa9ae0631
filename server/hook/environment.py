"""Identify what a capture takes from the process that runs it, so that a holder captures only as its hook would.

The hook's own process loads this, so it imports little.
"""

import os
import sys
import zlib

from memoradb.core.version import __version__

VARIABLES = ("HOME", "USERPROFILE", "LOCALAPPDATA", "XDG_CONFIG_HOME", "TMPDIR", "TEMP", "TMP")
"""The variables that decide what a path means, and which folders are projects."""


def capture_environment() -> str:
    """Return a checksum of this process's release, user, view of the file system and ``VARIABLES``."""
    user = os.environ.get("USERNAME") if sys.platform == "win32" else os.geteuid()
    # A container or a sandboxed service has other files under the same paths.
    mounts = os.path.basename(os.path.realpath("/proc/self/ns/mnt")) if sys.platform == "linux" else ""
    values = [os.environ.get(name, "") for name in VARIABLES]
    return f"{zlib.crc32(ascii((__version__, user, mounts, values)).encode()):08x}"
