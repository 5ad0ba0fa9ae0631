"""Keep a directory's format while a program of the last release is joined, so that it can still take over.

The holder records each such program in a hidden file, which every release ignores. The record outlasts the holder,
because a joiner that is idle learns of a takeover only with its next request.
"""

from __future__ import annotations

import os
import threading
from collections.abc import Mapping
from contextlib import suppress
from typing import Final

from memoradb.core.version import OLDEST_PEER, peer_problem, reads_latest_format

from .attach import older_holders

RECORD: Final = ".older-programs"
"""Has a line for each program, with its process id and the second in which it started."""
START_SLACK_SECONDS: Final = 2
"""The system derives a start from the time of its boot, which it may round differently from one call to the next."""


class OlderPrograms:
    """The holder's knowledge of them. Thread-safe."""

    def __init__(self, directory: str) -> None:
        self._path = os.path.join(os.path.abspath(directory), RECORD)
        self._lock = threading.Lock()
        self._admitted: dict[int, int] = {}
        """What this process has last recorded, in case that could not be written."""
        # A holder of the last release keeps no record of its joiners, so any of them may still be there.
        self._follows_older_holder = os.path.abspath(directory) in older_holders

    def are_gone(self) -> bool:
        """Return whether no older program can be waiting to take over."""
        with self._lock:
            return not (self._follows_older_holder or self._running())

    def admit(self, wanted: Mapping[str, str]) -> dict[str, str] | None:
        """Record an older joiner. If it is too old to take over, return a refusal for while the format is held back."""
        version, pid = wanted.get("version", ""), wanted.get("pid", "")
        if wanted.get("protocol") not in ("wire", "mcp") or reads_latest_format(version) or not pid.isdecimal():
            return None
        if peer_problem(version):  # it could take the directory over, and would misread it
            oldest = ".".join(map(str, OLDEST_PEER))
            return {"error": f"It shares this store only with {oldest} or later.", "hint": "Upgrade this program."}
        if (start := _start_of(int(pid))) is not None:
            self._record(int(pid), start)
        return None

    def _running(self) -> dict[int, int]:
        """Return the start of each recorded program that still runs, by its process id."""
        recorded = dict(self._admitted)
        with suppress(OSError, ValueError), open(self._path, encoding="ascii") as file:
            recorded |= {int(pid): int(start) for pid, start in map(str.split, file)}
        return {pid: start for pid, start in recorded.items() if _is_running(pid, start)}

    def _record(self, pid: int, start: int) -> None:
        with self._lock:
            self._admitted = self._running() | {pid: start}
            with suppress(OSError):  # a full disk must keep nobody out
                with open(f"{self._path}.tmp", "w", encoding="ascii") as file:
                    file.writelines(f"{pid} {start}\n" for pid, start in self._admitted.items())
                os.replace(f"{self._path}.tmp", self._path)


def _is_running(pid: int, start: int) -> bool:
    """Return whether a process still runs. Another one may have got its id."""
    found = _start_of(pid)
    return found is not None and abs(found - start) <= START_SLACK_SECONDS


def _start_of(pid: int) -> int | None:
    import psutil  # slow to import, and only needed beside an older program

    try:
        process = psutil.Process(pid)
        return None if process.status() == psutil.STATUS_ZOMBIE else int(process.create_time())
    except (psutil.Error, ValueError):
        return None
