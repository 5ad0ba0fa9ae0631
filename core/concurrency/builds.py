"""Builds of shared structures that a reader starts, and that go on if its statement is cancelled.

Otherwise each statement with a short time limit would start the same build again, and none would ever finish.
"""

from __future__ import annotations

import os
import threading
from collections.abc import Callable
from typing import Final

from . import sections
from .cancellation import CURRENT, before_wait, check_cancelled
from .greenlets import Yielding, yield_in_checks

DETACHED_ITEMS_MIN: Final = 50_000
"""The size from which a structure is built in a thread. Sorting fewer strings takes less than 0.2 seconds."""

_running: dict[Callable[[], None], tuple[threading.Event, list[BaseException]]] = {}

if hasattr(os, "register_at_fork"):  # a child lacks their threads
    os.register_at_fork(after_in_child=_running.clear)


def await_build(build: Callable[[], None]) -> None:
    """Run ``build`` in a thread, unless it is running already, and wait for it. Cancellation ends only the wait."""
    before_wait()
    mine = threading.Event(), list[BaseException]()

    def run() -> None:
        try:
            build()
        except BaseException as error:
            errors.append(error)
        del _running[build]
        done.set()

    def run_in_thread() -> None:
        yield_in_checks()
        run()

    with sections.CRITICAL:  # an entry without a thread would keep every later reader waiting
        done, errors = found = _running.setdefault(build, mine)
        if found is mine:
            try:
                sections.OwnThread(run_in_thread, "memoradb-rebuild").start()
            except RuntimeError:  # no thread can be started
                run()
        while not done.wait(0.002):
            sections.interruptibly(check_cancelled)
    if errors:
        raise errors[0]


def build_shared(build: Callable[[], None], items: int) -> None:
    """Run ``build``, which stores its own result, by ``await_build`` if a cancellation could lose much work.

    The caller may join a build that has started earlier, and so must check that the result is recent enough.
    """
    token = CURRENT.get()
    if items < DETACHED_ITEMS_MIN or token is None or type(token) is Yielding:
        build()
    else:
        await_build(build)
