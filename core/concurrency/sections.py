"""Critical sections: the steps in the middle of which the program's own code must not use the database.

A signal handler, a finalizer or the ``finally`` of an abandoned generator can run between any two instructions of ours.
Inside a section, the thread holds a lock or has left shared state half changed, so:

- signal handlers wait for the end of the section;
- a call that ``enters`` the database is refused, since the garbage collector is the program's and is not paused;
- ``close`` and ``rollback`` take effect at the end of the section (``run_or_defer``).

A section is a ``with CRITICAL`` block, the holding of a ``locks.SectionLock``, or the whole life of an ``OwnThread``.
Sections nest. The outermost pauses for long work that is safe to stop (``interruptibly``), and all pause for a function
that the program has given us (``outside``).

A statement is no section, so that Ctrl-C can stop it. A call that interrupts one is independent of it, like that of
another thread: the statement is *set aside* meanwhile.

Our own code is refused like the program's. So inside a section it calls a back end or the engine, or uses ``outside``.
"""

from __future__ import annotations

import os
import threading
from collections.abc import Callable, Generator
from contextlib import contextmanager
from functools import cached_property, partial, wraps
from typing import Final, Protocol, TypeVar

from ..errors import TransactionError
from .finalizers import run_logged, start_in_thread
from .signals import Catcher

T = TypeVar("T")


class Runner(Protocol):
    """What runs statements in the program's threads."""

    def set_aside(self, call: Callable[[], T]) -> T:
        """Make a call that is independent of the statement that the thread is running."""
        ...


class _ThreadState:
    """Where a thread is."""

    def __init__(self) -> None:
        self.reset()

    def reset(self) -> None:
        """Start outside any section and statement."""
        self.depth = 0
        """The number of open sections."""
        self.is_own = False
        """Whether it is an ``OwnThread``, whose outermost section never ends."""
        self.deferred: tuple[Callable[[], object], ...] = ()
        """What is to run at the end of the outermost section."""
        self.calls = 0
        """The number of running calls of the public API. A second one has interrupted the first, or is a part of it."""
        self.runner: Runner | None = None
        """Set while it runs a statement."""
        self.must_release = False
        """Whether a section has left it to the end of the statement to call ``release_signals``."""
        self.is_in_callback = False
        """Whether it runs a function that was called by ``outside``."""


class _PerThread:
    """Has all state in one attribute, because those of a ``threading.local`` are slow."""

    @cached_property
    def state(self) -> _ThreadState:
        return _ThreadState()


def _thread_local() -> _PerThread:
    return type("PerThread", (_PerThread, threading.local), {})()


local = _thread_local()
"""Has the calling thread's ``state``. Do not import it by name; see ``_follow_gevent``."""
catcher: Final = Catcher()


class _Critical:
    """A critical section. All state is the thread's, so one object serves everywhere."""

    def __enter__(self) -> None:
        current = local.state
        if not current.depth and threading.get_ident() == catcher.thread:
            if not catcher.is_installed:
                catcher.install()
            catcher.users += 1
            catcher.is_holding = True
        current.depth += 1

    def __exit__(self, *_: object) -> None:
        current = local.state
        if current.depth != 1:
            if current.depth:  # a child that was forked inside a section has left it already
                current.depth -= 1
            return
        try:
            while current.deferred:
                _run_deferred()
        finally:
            current.depth = 0
            if catcher.is_holding and threading.get_ident() == catcher.thread:
                catcher.users -= 1
                release_signals()


CRITICAL: Final = _Critical()


def release_signals() -> None:
    """Handle the pending signals, and put the program's handlers back unless they are about to be replaced again.

    Replacing them takes system calls, so a statement does that once, however many sections it has. Only the main
    thread may call this, while it holds signals.
    """
    current = local.state
    try:
        current.must_release = current.runner is not None
        if not (catcher.users or current.must_release):
            catcher.uninstall()
    finally:
        catcher.is_holding = False
        if catcher.pending:
            catcher.deliver()


@contextmanager
def ready_to_hold() -> Generator[None]:
    """Replace the handlers once for a long block of the main thread, whose sections then need no system calls."""
    is_main = threading.get_ident() == catcher.thread
    with CRITICAL:
        catcher.users += is_main
    try:
        yield
    finally:
        with CRITICAL:
            catcher.users -= is_main


def _run_deferred() -> None:
    current = local.state
    work, *rest = current.deferred
    current.deferred = tuple(rest)
    run_logged(work)  # its caller is gone, and the interrupted call is not at fault


# --- pauses


def interruptibly[**P, T](function: Callable[P, T], *arguments: P.args, **named: P.kwargs) -> T:
    """Call a function that may take long and is safe to stop. The caller's section pauses, unless it is in another."""
    current = local.state
    if current.depth != 1 or current.is_own:
        return function(*arguments, **named)
    while current.deferred:
        _run_deferred()
    is_main = threading.get_ident() == catcher.thread
    try:  # unlike with a context manager, no handler can run between the function and the end of the pause
        current.depth = 0
        if is_main:
            catcher.is_holding = False
            if catcher.pending:
                catcher.deliver()
        return function(*arguments, **named)
    finally:
        if is_main:
            catcher.is_holding = True
        current.depth = 1


def pause() -> None:
    """Let waiting handlers and deferred work run. Call this regularly in a long wait that is safe to stop."""
    if local.state.deferred or catcher.pending:
        interruptibly(lambda: None)


def is_asked_to_stop() -> bool:
    """Return whether Ctrl-C or the like is waiting for the end of this thread's section."""
    return catcher.holds_stop and threading.get_ident() == catcher.thread


def outside[T](function: Callable[..., T], *arguments: object) -> T:
    """Call a function that may use the public API, such as the program's procedure, outside all sections."""
    current = local.state
    before = current.depth, current.is_own, current.runner, current.is_in_callback, current.calls
    was_holding = catcher.is_holding and threading.get_ident() == catcher.thread
    try:
        current.depth = 0
        current.is_own = False
        current.runner = None
        current.is_in_callback = True
        current.calls = 0
        if was_holding:
            catcher.is_holding = False
            catcher.deliver()
        return function(*arguments)
    finally:
        if was_holding:
            catcher.is_holding = True
        current.depth, current.is_own, current.runner, current.is_in_callback, current.calls = before


# --- calls from the program


def refusal(interrupted: str) -> TransactionError:
    """Build the error for a call that can neither wait for the work that it has interrupted, nor go ahead."""
    return TransactionError(
        f"The database was called in the middle of {interrupted}. The call had no effect.",
        hint="The caller is usually a finalizer (`__del__`, `weakref.finalize`, or the `finally` of an abandoned "
        "generator) or a signal handler. Let it put the work into a `queue.SimpleQueue`, and do that work elsewhere.",
        kind="TransactionError",
        detail="ReentrantCall",
    )


def enter[**P, T](function: Callable[P, T], *arguments: P.args, **named: P.kwargs) -> T:
    """Make a call of the public API.

    Raises:
        TransactionError: the calling thread is inside a critical section.
    """
    if not isinstance(local, threading.local):
        _follow_gevent()
    current = local.state
    if current.depth:
        raise refusal("one of its own critical sections, such as a commit or a background job")
    runner = current.runner
    was_in_callback = current.is_in_callback
    calls = current.calls
    try:
        current.calls = calls + 1
        if runner is None:
            return function(*arguments, **named)
        current.runner = None
        current.is_in_callback = False
        return runner.set_aside(partial(function, *arguments, **named))
    finally:
        current.calls = calls
        current.runner = runner
        current.is_in_callback = was_in_callback


def _follow_gevent() -> None:
    """Give each greenlet its own state, if gevent has patched ``threading`` after this module was imported."""
    global local
    local = _thread_local()
    catcher.reset()


def enters[**P, T](function: Callable[P, T]) -> Callable[P, T]:
    """Decorate a function of the public API, so that it is called by ``enter``."""

    @wraps(function)
    def entering(*arguments: P.args, **named: P.kwargs) -> T:
        return enter(function, *arguments, **named)

    return entering


def run_or_defer(work: Callable[[], object]) -> None:
    """Do work that must not be refused, such as closing: now, or at the end of the calling thread's section."""
    current = local.state
    if not current.depth:
        enter(work)
    elif current.is_own:  # the work may also wait for this thread
        start_in_thread(work)
    else:
        current.deferred += (work,)


class OwnThread(threading.Thread):
    """A daemon thread for whose work the program's calls may wait. So its whole life is a critical section."""

    def __init__(self, target: Callable[..., object], name: str, args: tuple[object, ...] = ()) -> None:
        super().__init__(target=target, name=name, args=args, daemon=True)

    def run(self) -> None:
        current = local.state
        current.is_own = True
        current.depth = 1
        super().run()


def _after_fork() -> None:
    """Start outside any section. What was deferred is the parent's to do."""
    local.state.reset()
    catcher.reset()


if hasattr(os, "register_at_fork"):  # Windows has no fork
    os.register_at_fork(after_in_child=_after_fork)
