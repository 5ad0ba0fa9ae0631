"""Release what a dropped object holds, without doing the work inside the garbage collector.

A finalizer runs in any thread and between any two instructions, perhaps under a lock that the work needs.
"""

from __future__ import annotations

import _thread
import threading
import weakref
from collections.abc import Callable
from contextlib import suppress
from typing import Any


def when_dropped(
    owner: object, release: Callable[[], object], is_due: Callable[[], bool] = lambda: True
) -> weakref.finalize[Any, Any]:
    """Call ``release`` in a new thread once ``owner`` is collected. ``detach`` on the result cancels that.

    ``is_due`` runs in the finalizer itself, so it must take no lock. Neither function may refer to ``owner``, and
    neither is called when the interpreter exits.
    """
    finalizer = weakref.finalize(owner, _schedule, release, is_due)
    finalizer.atexit = False
    return finalizer


def _schedule(release: Callable[[], object], is_due: Callable[[], bool]) -> None:
    if is_due():
        start_in_thread(release)


def start_in_thread(release: Callable[[], object]) -> None:
    """Call ``release`` in a new thread. This takes no lock, so a finalizer may call it."""
    # ``threading`` takes locks that the interrupted code may hold, so a bare thread starts the real one.
    with suppress(RuntimeError):  # no thread can start; the end of the process releases everything
        _thread.start_new_thread(_start, (release,))


def _start(release: Callable[[], object]) -> None:
    with suppress(RuntimeError):
        threading.Thread(target=run_logged, args=(release,), name="memoradb-release", daemon=True).start()


def run_logged(release: Callable[[], object]) -> None:
    """Call ``release``, and log its failure."""
    try:
        release()
    except Exception:  # there is no caller to raise it to
        import logging

        logging.getLogger("memoradb").exception(
            "A database or transaction that was dropped, or closed by a finalizer, could not be closed."
        )
