"""Orderly shutdown on a signal or when the parent process exits."""

from __future__ import annotations

import os
import signal
import sys
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from types import FrameType
from typing import Final, NoReturn

CLOSING_SECONDS: Final = 10.0
"""Time allowed for closing before the process exits anyway. The log makes an unclean exit safe."""

PARENT_SECONDS: Final = 1.0
"""Interval between checks that the parent process is alive."""


def signals() -> list[signal.Signals]:
    """Return the termination signals, except those that are being ignored, as under ``nohup``."""
    named = (getattr(signal, name, None) for name in ("SIGINT", "SIGTERM", "SIGHUP"))
    return [number for number in named if number is not None and signal.getsignal(number) is not signal.SIG_IGN]


def unwind_on_signals() -> None:
    """Make SIGTERM and SIGHUP unwind the stack like Ctrl-C, so that open resources are closed."""
    for number in signals():
        if number != signal.SIGINT:
            signal.signal(number, _leave)


def _leave(number: int, frame: FrameType | None) -> None:
    raise SystemExit(128 + number)


@contextmanager
def ended_from_outside(close: Callable[[], object]) -> Iterator[None]:
    """Call ``close`` and exit the process on a signal, when the parent exits, or at the end of the block.

    The exit does not wait for other threads, which may be blocked on input forever.

    Args:
        close: releases resources. It runs once, in the first thread to start the shutdown.
    """
    once = threading.Lock()

    def end(status: int) -> NoReturn:
        if once.acquire(blocking=False):
            timer = threading.Timer(CLOSING_SECONDS, os._exit, (status,))
            timer.daemon = True
            timer.start()
            try:
                close()
            finally:
                with suppress(OSError, ValueError):
                    sys.stdout.flush()
                os._exit(status)
        threading.Event().wait()  # another thread is ending the process
        raise AssertionError

    def on_signal(number: int, frame: FrameType | None) -> None:
        if once.locked():
            os._exit(128 + number)  # a second signal exits immediately
        # Close in another thread: the interrupted main thread may hold a lock that ``close`` needs.
        threading.Thread(target=end, args=(0,), name="memoradb-end", daemon=True).start()

    for number in signals():
        signal.signal(number, on_signal)
    threading.Thread(target=_outlive_parent, args=(end,), name="memoradb-parent", daemon=True).start()
    yield
    end(0)


def _outlive_parent(end: Callable[[int], NoReturn]) -> None:
    parent = os.getppid()
    if sys.platform == "win32":
        import ctypes

        system = ctypes.WinDLL("kernel32")
        synchronize, for_ever = 0x0010_0000, 0xFFFF_FFFF
        if handle := system.OpenProcess(synchronize, False, parent):
            system.WaitForSingleObject(handle, for_ever)
            end(0)
        return
    pause = threading.Event()
    while os.getppid() == parent:  # an orphan is reparented
        pause.wait(PARENT_SECONDS)
    end(0)
