"""Hold back Python's signal handlers. ``sections`` decides when.

A handler runs in the main thread between any two instructions, and many raise: Ctrl-C's, or one that calls ``sys.exit``
on SIGTERM. Blocking the signal does not help, because another thread then receives it on the main thread's behalf. So
a ``Catcher`` replaces the handlers for a moment, and calls them afterwards.

Only Python's side of a handler is replaced. What the operating system calls stays as it is, because a native library
may have installed its own handler there, or asyncio the flag ``SA_RESTART``.
"""

from __future__ import annotations

import _signal  # pyright: ignore[reportMissingImports]  # ``signal`` converts to enums, which takes six times as long
import ctypes
import sys
from collections.abc import Callable
from threading import main_thread
from types import FrameType
from typing import Any, Final, TypeAlias, cast

Handler: TypeAlias = Callable[[int, FrameType | None], object]

_native: Final[Any] = _signal


def _numbers(*names: str) -> tuple[int, ...]:
    return tuple(getattr(_native, name) for name in names if hasattr(_native, name))


_STOPPING: Final = frozenset(_numbers("SIGINT", "SIGTERM", "SIGHUP", "SIGQUIT", "SIGBREAK"))
"""The signals with which people and supervisors stop a program."""
_NUMBERS: Final = (*_STOPPING, *_numbers("SIGALRM", "SIGUSR1", "SIGUSR2"))
"""The signals that are held back."""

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


class Catcher:
    """The stand-in for the program's handlers. Only the main thread may change it."""

    def __init__(self) -> None:
        self._handlers: dict[int, Handler] = {}
        self.reset()

    def reset(self) -> None:
        """Start without holding or using anything, as a forked child must."""
        self.thread = main_thread().ident
        self.is_installed = False
        self.is_holding = False
        self.users = 0
        """The open blocks that need it to stay installed."""
        self.pending: dict[int, FrameType | None] = {}

    def __call__(self, number: int, frame: FrameType | None) -> None:
        if self.is_holding and not self._is_urgent(number, frame):
            self.pending[number] = frame
        else:
            self.pending.pop(number, None)
            self._handlers[number](number, frame)

    def _is_urgent(self, number: int, frame: FrameType | None) -> bool:
        """Return whether a user repeats a request to stop, and so does not want to wait, as for a disk that hangs."""
        if number not in self.pending or number not in _STOPPING:
            return False
        # An exception while a block begins or ends would leave its section open, and refuse all later calls.
        return frame is None or frame.f_code.co_name not in ("__enter__", "__exit__")

    @property
    def holds_stop(self) -> bool:
        """Whether a request to stop the program is pending."""
        return not _STOPPING.isdisjoint(self.pending)

    def install(self) -> None:
        """Take the place of the program's handlers."""
        try:
            for number in _NUMBERS:
                if callable(handler := _native.getsignal(number)) and handler is not self:
                    self._handlers[number] = handler
                    _swap(number, self)
        except ValueError:  # the main thread of a subinterpreter, which gets no signals
            self.thread = None
        except BaseException:  # from a handler that was not replaced yet
            self.uninstall()
            raise
        else:
            self.is_installed = True

    def uninstall(self) -> None:
        """Put the program's handlers back."""
        self.is_installed = False
        try:
            self._put_back()
        except BaseException:  # from a handler that is back already
            self._put_back()
            raise

    def _put_back(self) -> None:
        for number, handler in self._handlers.items():
            if _native.getsignal(number) is self:  # a procedure may have set another handler meanwhile
                _swap(number, handler)

    def deliver(self) -> None:
        """Call the handlers of the pending signals in order, each even if an earlier one raises."""
        pending, self.pending = self.pending, {}  # a further signal may come at any moment
        self._call_handlers(list(pending.items()))

    def _call_handlers(self, signals: list[tuple[int, FrameType | None]]) -> None:
        if signals:
            number, frame = signals[0]
            try:
                self._handlers[number](number, frame)
            finally:
                self._call_handlers(signals[1:])


def is_from_handler(error: BaseException) -> bool:
    """Return whether a signal's handler has raised an error, such as the ``TimeoutError`` of a program's own alarm.

    A socket raises the same classes. But only a handler is called with the frame that it has interrupted.
    """
    entry = error.__traceback__
    while entry is not None and entry.tb_next is not None:
        interrupted, entry = entry.tb_frame, entry.tb_next
        for value in entry.tb_frame.f_locals.values():
            arguments = cast("tuple[object, ...]", value) if type(value) is tuple else (value,)  # as in ``*_``
            if any(argument is interrupted for argument in arguments):
                return True
    return False
