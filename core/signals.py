"""Hold back Python's signal handlers during steps that must not stop half-way, such as a commit.

A handler runs in the main thread between any two instructions, and many raise: Ctrl-C's, or one that calls ``sys.exit``
on SIGTERM. Blocking the signal does not help, because another thread then receives it on the main thread's behalf. So
``held`` replaces the handlers for a moment and calls them afterwards. In other threads it does nothing.

Only Python's side of a handler is replaced. What the operating system calls stays as it is, because a native library
may have installed its own handler there, or asyncio the flag ``SA_RESTART``.
"""

from __future__ import annotations

import _signal  # pyright: ignore[reportMissingImports]  # ``signal`` converts to enums, which takes six times as long
import ctypes
import os
import sys
from collections.abc import Callable, Generator
from contextlib import AbstractContextManager, contextmanager, nullcontext
from threading import get_ident, main_thread
from types import FrameType
from typing import Any, Final, TypeAlias

Handler: TypeAlias = Callable[[int, FrameType | None], object]

_native: Final[Any] = _signal
_NAMES: Final = ("SIGINT", "SIGTERM", "SIGHUP", "SIGQUIT", "SIGALRM", "SIGUSR1", "SIGUSR2", "SIGBREAK")
_NUMBERS: Final[tuple[int, ...]] = tuple(getattr(_native, name) for name in _NAMES if hasattr(_native, name))
"""The signals with which people, supervisors and timers stop a program."""

if sys.platform == "win32":
    _signal_in_c: Final = ctypes.PyDLL("ucrtbase").signal  # keeps the GIL, which would be slow to get back
    _signal_in_c.argtypes, _signal_in_c.restype = (ctypes.c_int, ctypes.c_void_p), ctypes.c_void_p
    _SIG_GET: Final = 2
    """Makes the C runtime's ``signal`` return the handler without changing it."""

    def _swap(number: int, handler: Handler) -> None:
        """Set Python's handler of a signal, and keep the C runtime's."""
        native = _signal_in_c(number, _SIG_GET)
        try:
            _native.signal(number, handler)
        finally:
            if native:  # the runtime shows the default handler, which is null, while it delivers a signal
                _signal_in_c(number, native)

else:
    _sigaction: Final = ctypes.PyDLL(None).sigaction  # keeps the GIL, which would be slow to get back
    _Action: Final = ctypes.c_uint64 * 32
    """Room for a ``struct sigaction``, whose layout differs between systems."""

    def _swap(number: int, handler: Handler) -> None:
        """Set Python's handler of a signal, and keep the operating system's handler, mask and flags."""
        _sigaction(number, None, action := _Action())
        try:
            _native.signal(number, handler)
        finally:  # the program's handler may raise as soon as it is back
            _sigaction(number, action, None)


class _Catcher:
    """The stand-in for the program's handlers, which is installed for the outermost ``held`` block."""

    def __init__(self) -> None:
        self._handlers: dict[int, Handler] = {}
        self.reset()

    def reset(self) -> None:
        """Start outside any block, as a forked child must."""
        self.thread = main_thread().ident
        self.is_installed = self.is_holding = False
        self.pending: dict[int, FrameType | None] = {}

    def __call__(self, number: int, frame: FrameType | None) -> None:
        if self.is_holding and number not in self.pending:
            self.pending[number] = frame
        else:  # a user who repeats a signal does not want to wait, perhaps for a disk that hangs
            self.pending.pop(number, None)
            self._handlers[number](number, frame)

    def __enter__(self) -> None:
        try:
            for number in _NUMBERS:
                if callable(handler := _native.getsignal(number)) and handler is not self:
                    self._handlers[number] = handler
                    _swap(number, self)
        except ValueError:  # the main thread of a subinterpreter, which gets no signals
            self.thread = None
        self.is_installed = self.is_holding = True

    def __exit__(self, *_: object) -> None:
        self.is_installed = self.is_holding = False
        try:
            for number, handler in self._handlers.items():
                if _native.getsignal(number) is self:  # a procedure may have set another handler meanwhile
                    _swap(number, handler)
        finally:
            if self.pending:
                self.deliver()

    def deliver(self) -> None:
        """Call the handlers of the pending signals in order, each even if an earlier one raises."""
        if self.pending:
            number = next(iter(self.pending))
            try:
                self._handlers[number](number, self.pending.pop(number))
            finally:
                self.deliver()


class _Switch:
    """A block in which the installed catcher holds signals, or does not."""

    def __init__(self, holds: bool) -> None:
        self._holds = holds

    def __enter__(self) -> None:
        while _catcher.pending:
            _catcher.deliver()
        _catcher.is_holding = self._holds

    def __exit__(self, *_: object) -> None:
        _catcher.is_holding = not self._holds
        if self._holds and _catcher.pending:
            _catcher.deliver()


_catcher: Final = _Catcher()
_HOLDING: Final = _Switch(holds=True)
_ALLOWING: Final = _Switch(holds=False)
_UNCHANGED: Final = nullcontext()

if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_catcher.reset)


def held() -> AbstractContextManager[None]:
    """Return a block whose signals are handled at its end, at ``deliver``, or in an inner block that is ``allowed``."""
    if _catcher.is_holding or get_ident() != _catcher.thread:
        return _UNCHANGED
    return _HOLDING if _catcher.is_installed else _catcher


def allowed() -> AbstractContextManager[None]:
    """Return a block inside ``held`` that may be long and is safe to stop, so that signals are handled at once."""
    return _ALLOWING if _catcher.is_holding and get_ident() == _catcher.thread else _UNCHANGED


@contextmanager
def ready_to_hold() -> Generator[None]:
    """Replace the handlers once for a long block, so that the ``held`` blocks inside it need no system calls."""
    with held(), allowed():
        yield


def deliver() -> None:
    """Handle the signals that were held back. Call this where a long wait or a long job is safe to stop."""
    if _catcher.pending and get_ident() == _catcher.thread:
        _catcher.deliver()
