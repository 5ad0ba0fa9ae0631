"""Hold back Python's signal handlers during steps that must not stop half-way, such as a commit.

A handler runs in the main thread between any two instructions, and many raise: Ctrl-C's, or one that calls ``sys.exit``
on SIGTERM. Blocking the signal does not help, because another thread then receives it on the main thread's behalf. So
``held`` replaces the handlers for a moment and calls them afterwards. In other threads it does nothing.
"""

from __future__ import annotations

import _signal  # pyright: ignore[reportMissingImports]  # ``signal`` converts to enums, which takes six times as long
import threading
from collections.abc import Callable
from types import FrameType
from typing import Any, Final, TypeAlias

Handler: TypeAlias = Callable[[int, FrameType | None], object]

_native: Final[Any] = _signal
_NAMES: Final = ("SIGINT", "SIGTERM", "SIGHUP", "SIGQUIT", "SIGALRM", "SIGUSR1", "SIGUSR2", "SIGBREAK")
_NUMBERS: Final[tuple[int, ...]] = tuple(getattr(_native, name) for name in _NAMES if hasattr(_native, name))
"""The signals with which people, supervisors and timers stop a program."""


class _Catcher:
    """The stand-in for the program's handlers. Like them it exists once, and only the main thread uses it."""

    def __init__(self) -> None:
        self.is_installed = self.is_holding = False
        self.pending: dict[int, FrameType | None] = {}
        self._handlers: dict[int, Handler] = {}

    def __call__(self, number: int, frame: FrameType | None) -> None:
        if self.is_holding and number not in self.pending:
            self.pending[number] = frame
        else:  # whoever repeats a signal does not want to wait, perhaps for a disk that hangs
            self.pending.pop(number, None)
            self._handlers[number](number, frame)

    def install(self) -> list[int]:
        """Replace the handlers that are written in Python, and return the numbers of their signals."""
        numbers = [number for number in _NUMBERS if callable(_native.getsignal(number))]
        for number in numbers:
            if (handler := _native.getsignal(number)) is not self:
                self._handlers[number] = handler
                _native.signal(number, self)
        return numbers

    def remove(self, numbers: list[int]) -> None:
        """Restore the handlers, except where a procedure has set another one meanwhile."""
        for number in numbers:
            if _native.getsignal(number) is self:
                _native.signal(number, self._handlers[number])

    def deliver(self) -> None:
        """Call the handlers of the pending signals in order, each even if an earlier one raises."""
        if self.pending:
            number = next(iter(self.pending))
            try:
                self._handlers[number](number, self.pending.pop(number))
            finally:
                self.deliver()


_catcher: Final = _Catcher()


def _is_main() -> bool:
    return threading.get_ident() == threading.main_thread().ident


class held:
    """A block whose signals are handled at its end, at ``deliver``, or in an inner block that is ``allowed``."""

    _was_holding: bool | None = None
    _numbers: list[int] | None = None

    def __enter__(self) -> None:
        if _is_main():
            if not _catcher.is_installed:
                try:
                    self._numbers = _catcher.install()
                except ValueError:  # the main thread of a subinterpreter, which gets no signals
                    return
            self._was_holding, _catcher.is_holding, _catcher.is_installed = _catcher.is_holding, True, True

    def __exit__(self, *_: object) -> None:
        if self._was_holding is False:
            _catcher.is_holding, _catcher.is_installed = False, self._numbers is None
            try:
                if self._numbers:
                    _catcher.remove(self._numbers)
            finally:
                if _catcher.pending:
                    _catcher.deliver()


class allowed:
    """A block inside ``held`` that may be long and is safe to stop, so that signals are handled at once."""

    _is_open = False

    def __enter__(self) -> None:
        if _catcher.is_holding and _is_main():
            while _catcher.pending:
                _catcher.deliver()
            self._is_open, _catcher.is_holding = True, False

    def __exit__(self, *_: object) -> None:
        if self._is_open:
            _catcher.is_holding = True


def deliver() -> None:
    """Handle the signals that were held back. Call this where a long wait or a long job is safe to stop."""
    if _catcher.pending and _is_main():
        _catcher.deliver()
