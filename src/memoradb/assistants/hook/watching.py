"""Tell whether a followed file has changed. This runs in the hook's own process, so it only asks for times and sizes.

``following`` leaves a *watch list* for each store: paths and their stamps, separated by zero bytes.
"""

import os
import time
import zlib

from memoradb.core.host.own_store import own_store

FOLLOW = b"follow "
"""Starts the input of a background process that is to read the files. The path of the watch list comes next."""
RETRY_SECONDS = 60
"""Time for which a change is left to the process that was started for it, which may have failed."""


def watch_list(store: str, url: str, space: str) -> str:
    """Return the path of the watch list for a space of a store, or of a server if there is a ``url``."""
    target = url.rstrip("/") or os.path.realpath(os.path.expanduser(store))
    number = zlib.crc32(os.fsencode(f"{target}\n{space}"))
    return os.path.join(os.path.dirname(own_store()), "followed", f"{number:08x}")


def stamp(path: str) -> str:
    """Return what changes with a file, or with the names in a folder."""
    try:
        status = os.stat(path)
    except OSError:
        return ""
    return f"{status.st_mtime_ns} {status.st_ctime_ns} {status.st_size}"


def stamps_in(listed: str) -> dict[str, str]:
    """Read a watch list. It is empty if there is none."""
    try:
        with open(listed, "rb") as file:
            words = os.fsdecode(file.read()).split("\0")
    except OSError:
        return {}
    return dict(zip(words[::2], words[1::2], strict=False))


def claim_change(listed: str) -> bool:
    """Return whether something has changed that no process is reading yet. The list's time then keeps others off."""
    if all(stamp(path) == known for path, known in stamps_in(listed).items()):
        return False
    now = time.time()
    if now + 1 < os.stat(listed).st_mtime <= now + RETRY_SECONDS + 1:  # file systems round times
        return False
    os.utime(listed, (now, now + RETRY_SECONDS))
    return True
