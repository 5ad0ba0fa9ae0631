"""What the system says about this process: the memory and cores that it may use, the memory that it does, its zone."""

from __future__ import annotations

import os
import re
import sys
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path, PurePosixPath

from ..errors import ArgumentError
from ..temporal import calendar


def machine_memory(root: Path = Path("/")) -> int | None:
    """Return the least of physical memory and the limits of the process's control groups, or None if unknown."""
    found: list[int] = []
    for file in _limit_files(root):
        with suppress(OSError, ValueError):  # a group without a limit has no file, or the word "max"
            found.append(int(file.read_text("utf-8")))
    with suppress(OSError, ValueError, AttributeError):
        found.append(os.sysconf("SC_PAGE_SIZE") * os.sysconf("SC_PHYS_PAGES"))
    return min(found, default=None)


def usable_cores() -> int:
    """Return the number of cores on which this process may run."""
    return len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count() or 1


def machine_zone() -> str | None:
    """Return the IANA name of this machine's time zone, or None if it is UTC or has no such name."""
    for name in _zone_names():
        if name.endswith("UTC"):
            return None
        with suppress(ArgumentError):
            return calendar.zone(re.sub(r".*/zoneinfo[^/]*/", "", name)).key
    return None


def _zone_names() -> Iterator[str]:
    """Yield the names or paths that may tell the zone, the most reliable first."""
    name = os.environ.get("TZ", "").lstrip(":") or "/etc/localtime"
    yield os.path.realpath(name) if os.path.isabs(name) else name
    if sys.platform == "win32":
        from tzlocal import get_localzone_name  # pyright: ignore[reportMissingImports]

        with suppress(LookupError, OSError):  # a zone that is newer than its table
            yield get_localzone_name() or ""
    with suppress(OSError, ValueError):
        yield Path("/etc/timezone").read_text("utf-8").strip()


def _limit_files(root: Path) -> Iterator[Path]:
    """Yield the files of the process's groups and their ancestors. In a container, its own group may be the root."""
    try:
        lines = (root / "proc/self/cgroup").read_text("utf-8", "surrogateescape").splitlines()
    except OSError:
        lines = ["0::/"]
    for line in lines:
        controllers, _, path = line.partition(":")[2].partition(":")
        group = PurePosixPath(path.lstrip("/"))
        for folder in (group, *group.parents):
            if not controllers:  # version 2
                yield root / "sys/fs/cgroup" / folder / "memory.max"
            elif "memory" in controllers.split(","):
                yield root / "sys/fs/cgroup/memory" / folder / "memory.limit_in_bytes"


def private_bytes() -> int | None:
    """Return the memory that the process uses apart from mapped files, or None on other systems than Linux."""
    try:
        lines = Path("/proc/self/status").read_bytes().splitlines()
    except OSError:
        return None
    kilobytes = [int(line.split()[1]) for line in lines if line.startswith((b"RssAnon:", b"VmSwap:"))]
    return 1_024 * sum(kilobytes) or None
