"""Act at each distinct place where the program's own code can run in the middle of ours.

CPython runs a signal's handler, and since 3.12 the garbage collector, when a function starts and after a C function has
returned. A *place* is one of these points in a module that has locks, or that sets up a statement.
"""

import re
import signal
import sys
import threading
import traceback
import zlib
from contextlib import contextmanager
from functools import cache
from pathlib import Path

from tests import campaigns
from tests.interrupts import is_opportunity
from tests.waiting import PATIENCE_SECONDS

_HAS_LOCKS = re.compile(r"threading|sections|locks|_lock\b|\.lock\b|CURRENT\.set")
_SETS_UP_STATEMENTS = ("blocks.py", "context.py", "preemptible.py", "contender.py", "connections.py", "http_client.py")
_PRIMITIVES = ("threading.py", "contextlib.py", "locks.py", "sections.py", "signals.py", "writer_lock.py")
"""A place in one of these modules counts once for each place that calls it."""


@cache
def _is_watched(file):
    path = Path(file)
    if "memoradb" not in path.parts or not path.is_file():
        return False
    return path.name in _SETS_UP_STATEMENTS or _HAS_LOCKS.search(path.read_text(encoding="utf-8")) is not None


def _place(frame, event):
    caller = frame
    while caller is not None and caller.f_code.co_filename.endswith(_PRIMITIVES):
        caller = caller.f_back
    if caller is None or not _is_watched(caller.f_code.co_filename):
        return None
    return caller.f_code.co_qualname, caller.f_lineno, caller.f_lasti, frame.f_code.co_qualname, frame.f_lasti, event


def where(frame):
    """Describe the innermost calls of a stack."""
    calls = traceback.StackSummary.extract(traceback.walk_stack(frame), limit=8, lookup_lines=False)
    return " < ".join(f"{Path(call.filename).name}:{call.lineno} {call.name}" for call in calls)


class Visitor:
    """Acts once at each place, over as many runs as that takes. Outside the soak it takes one place of ``every``."""

    def __init__(self, every):
        self._stride = campaigns.stride(every)
        self._seen = set()
        self._watch = self.watch  # Python 3.11 may still call a profile function that a finalizer has removed
        self.count = 0
        self.latest = None
        """Where it has last acted in the current run."""
        self.act = None
        """Returns True if the run has no use for further actions."""

    def forget(self):
        """Treat all places as new again."""
        self._seen.clear()

    def watch(self, frame, event, function):
        """The profile function. CPython does not call it for what it calls itself."""
        if self.act is None or not is_opportunity(event, function):
            return
        place = _place(frame, event)
        if place is None or place in self._seen:
            return
        self._seen.add(place)
        is_sampled = (zlib.crc32(repr(place).encode()) + campaigns.SOAK_SEED) % self._stride == 0
        if is_sampled or not self.count:  # some seeds sample none of the few places of a client
            self.count += 1
            self.latest = where(frame)
            if self.act():
                self.act = None

    def run(self, work, act):
        """Run ``work`` with ``act`` at its new places, and return its exception, if any."""
        self.latest = None
        self.act = act
        try:
            sys.setprofile(self._watch)
            work()
        except BaseException as error:
            return error
        finally:
            sys.setprofile(None)
            self.act = None
        return None


@contextmanager
def ending(visitor, row):
    """Fail if the block hangs. pytest's own timeout is a signal that a critical section would hold back."""
    main, ended, stuck = threading.get_ident(), threading.Event(), []

    def watch():
        while not ended.wait(0.1 if stuck else PATIENCE_SECONDS):
            stack = where(sys._current_frames()[main])
            stuck.append(f"The row {row} hangs in {stack}, after an action in {visitor.latest}")
            signal.pthread_kill(main, signal.SIGINT)

    watcher = threading.Thread(target=watch, daemon=True)
    watcher.start()
    try:
        yield
    finally:
        ended.set()
        watcher.join()
        if stuck:
            raise AssertionError(stuck[0])
