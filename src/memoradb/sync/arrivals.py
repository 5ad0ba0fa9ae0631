"""Apply what has arrived in a folder before a statement answers.

Names of files tell whether anything is new, so the rest of sync is not even loaded if nothing is. One worker thread
touches the folder, since a mount may hang. Waits count from the start of a look, so a hang delays callers only once.
"""

from __future__ import annotations

import json
import logging
import os
import re
import threading
from collections.abc import Callable
from typing import TYPE_CHECKING, Any, Final

from memoradb.core.clock import monotonic
from memoradb.core.concurrency import sections
from memoradb.core.errors import DatabaseClosed
from memoradb.memql.past import CatchUp
from memoradb.storage.erasure.register import Copy, Kind

if TYPE_CHECKING:
    from memoradb.storage.engine import Engine

SEGMENT: Final = re.compile(r"segments/.*?([0-9a-f]{8})-([0-9a-f]{16})-(\d{8})(.*)")
"""The name of a segment's file: group, store, number and ending."""
LISTING_SECONDS: Final = 2.0
APPLYING_SECONDS: Final = 60.0
HOOK_SECONDS: Final = 0.6
"""The longest wait of a briefing or reminder that has a time limit."""
IDLE_SECONDS: Final = 5.0
"""Time without a look after which the worker ends."""
_MAY_WAIT: Final = "changes from other machines may still wait"

_log: Final = logging.getLogger("memoradb.sync")


class _Look:
    """One listing of the folders, and the round that it may lead to."""

    def __init__(self) -> None:
        self.started = monotonic()
        self.listed = threading.Event()
        self.done = threading.Event()

    def wait(self, seconds: float) -> None:
        end = monotonic() + seconds
        if self.listed.wait(min(end, self.started + LISTING_SECONDS) - monotonic()):
            self.done.wait(min(end, self.started + APPLYING_SECONDS) - monotonic())

    @property
    def is_busy(self) -> bool:
        """Whether changes are being applied, or the listing is still worth waiting for."""
        return not self.done.is_set() and (self.listed.is_set() or monotonic() < self.started + LISTING_SECONDS)


class Arrivals:
    """Keeps the answers of one open store up with its folders. Thread-safe."""

    def __init__(self, storage: Engine, apply: Callable[[], object]) -> None:
        self._storage, self._apply = storage, apply
        self._asked = threading.Condition()
        self._look: _Look | None = None
        """The look that is asked for or running."""
        self._has_worker = False
        self._has_looked = False
        self._tried: set[object] = set()
        """What the last listing found. A damaged file must not cost each statement a round."""
        self._caller = threading.local()
        self._has_warned = False
        self.is_on = False

    def wait(self, catch_up: CatchUp, timeout_ms: float | None) -> None:
        """Catch up before a statement, for at most half of the time that it has left."""
        is_of_memory = catch_up > CatchUp.AT_FIRST
        self._caller.is_behind = False
        if not self.is_on or catch_up is CatchUp.NEVER or (self._has_looked and not is_of_memory):
            return
        look = self._current_look()
        seconds = APPLYING_SECONDS if timeout_ms is None else timeout_ms / 2e3
        if timeout_ms is not None and catch_up is CatchUp.BRIEFLY:
            seconds = min(seconds, HOOK_SECONDS)
        look.wait(seconds)
        self._caller.is_behind = look.is_busy
        self._caller.is_late = not look.done.is_set()
        if is_of_memory and not self._has_warned:
            self._has_warned = True
            if self._may_wait():
                _log.warning("A sync target is remote or slow, so %s. `memoradb sync` fetches them.", _MAY_WAIT)

    def close(self) -> None:
        """Ask for no further look, and let the worker end. Do not wait for it, since its folder may hang."""
        with self._asked:
            self.is_on = False
            self._asked.notify()

    @property
    def is_behind(self) -> bool:
        """Whether this thread's statement began before what has arrived was applied."""
        return getattr(self._caller, "is_behind", False)

    def notice(self) -> str | None:
        """Say why an answer may be outdated. It names no target, since a restricted caller may read it."""
        if self._has_stopped():
            return "sync has stopped, so this may be outdated; tell the user to run `memoradb sync status`"
        return _MAY_WAIT if self._may_wait() else None

    def _has_stopped(self) -> bool:
        register = self._storage.purger.register
        targets = (register.get(Copy(Kind.TARGET, group["settings"]["target"])) for group in self._groups())
        return any(target.problem and not target.is_given_up for target in targets)

    def _may_wait(self) -> bool:
        is_remote = any(not os.path.isabs(group["settings"]["target"]) for group in self._groups())
        is_unapplied = any(isinstance(found, tuple) for found in self._tried)
        return is_remote or is_unapplied or getattr(self._caller, "is_late", False)

    def _groups(self) -> list[Any]:
        """Read the notes of ``memory.sync.state``, whose import would load the memory layer."""
        notes = self._storage.snapshot().notes
        states = [json.loads(str(notes[name])) for name in list(notes) if name.startswith("memory.sync.")]
        return [state for state in states if state.get("settings", {}).get("target")]

    def _current_look(self) -> _Look:
        """Return the look that is running, or else ask for one."""
        with self._asked:
            if not self._has_worker:
                sections.OwnThread(target=self._work, name="memoradb-arrivals").start()
                self._has_worker = True
            self._look = self._look or _Look()
            self._asked.notify()
            return self._look

    def _work(self) -> None:
        while True:
            with self._asked:
                self._asked.wait_for(lambda: self._look or not self.is_on, IDLE_SECONDS)
                look = self._look
                if look is None:
                    self._has_worker = False
                    return
            self._run(look)

    def _run(self, look: _Look) -> None:
        try:
            found = self._unseen()
            is_new, self._tried = bool(found) and found != self._tried, found
            if is_new:
                look.listed.set()
                self._apply()
                self._tried = found & self._unseen()
        except DatabaseClosed:
            pass
        except Exception as error:  # the statement answers from what the store has, and the background tries again
            _log.warning("Sync has stopped: %s", error)
        finally:
            with self._asked:
                self._look, self._has_looked = None, True
            look.done.set()
            look.listed.set()

    def _unseen(self) -> set[object]:
        """Return the stamps of the files that the store has not applied, and the folders that cannot be listed."""
        found: set[object] = set()
        for group in self._groups():
            folder = group["settings"]["target"]
            try:
                for name in os.listdir(f"{folder}/segments") if os.path.isabs(folder) else ():
                    match = SEGMENT.fullmatch(f"segments/{name}")
                    if match and group["group"].startswith(match[1]) and int(match[3]) > group["seen"].get(match[2], 0):
                        stat = os.stat(f"{folder}/segments/{name}")
                        found.add((name, stat.st_size, stat.st_mtime_ns))
            except OSError:
                found.add(folder)  # a round records the cause
            if os.path.isabs(folder) and self._has_stopped():
                found.add("stopped")  # so that one round finds out whether the folder is back
        return found
