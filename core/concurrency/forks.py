"""Keep forked children from using their parent's locks, connections and open databases."""

from __future__ import annotations

import os
import threading
from collections.abc import Callable, Sequence
from typing import Protocol
from weakref import WeakSet

from . import sections
from .locks import admit_other_holders, exclude_other_holders, forget_takers


class Open(Protocol):
    """An object that has a file descriptor."""

    def fileno(self) -> int:
        """Return the descriptor, or a negative number once it is closed."""
        ...


class Resettable(Protocol):
    """An object with state that belongs to one process."""

    def _after_fork(self) -> Callable[[], None] | None:
        """Drop that state. This runs in the child, where locks of the parent's other threads are never released.

        Work that needs other objects goes into the returned function, which is called once all are reset.
        """
        ...


class Holdable(Resettable, Protocol):
    """An object with background work that a child must not inherit half done."""

    def _before_fork(self) -> Callable[[], None] | None:
        """Hold that work at a safe point, and return the function that lets it go on in the parent."""
        ...


class _Held(threading.local):
    """What the forking thread holds."""

    resumes: Sequence[Callable[[], None] | None] = ()


_held = _Held()
_holdable: WeakSet[Holdable] = WeakSet()
_holding = threading.RLock()
"""Keeps two forking threads from waiting for each other."""
_kept: WeakSet[Open] = WeakSet()
_reset: WeakSet[Resettable] = WeakSet()


def keep_from_children(file: Open) -> None:
    """Register ``file`` so that forked children get the null device in place of its descriptor."""
    _kept.add(file)


def reset_in_children(owner: Resettable) -> None:
    """Register ``owner`` so that forked children call its ``_after_fork``."""
    _reset.add(owner)


def hold_during_forks(owner: Holdable) -> None:
    """Register ``owner`` so that a fork first calls its ``_before_fork``, and the child its ``_after_fork``."""
    with _holding:
        _holdable.add(owner)
    reset_in_children(owner)


def _hold() -> None:
    _holding.acquire()
    if sections.local.state.depth:  # a finalizer forks, and this thread may have the locks itself
        return
    _held.resumes = [owner._before_fork() for owner in list(_holdable)]  # pyright: ignore[reportPrivateUsage]
    exclude_other_holders()


def _resume() -> None:
    admit_other_holders()
    resumes, _held.resumes = _held.resumes, ()
    for resume in filter(None, resumes):
        resume()
    _holding.release()


def _replace() -> None:
    forget_takers()
    _resume()
    # Redirect instead of closing: objects in the child still hold the number and would later close an unrelated file.
    empty = os.open(os.devnull, os.O_RDWR)
    for file in _kept:
        if (descriptor := file.fileno()) >= 0:
            os.dup2(empty, descriptor, inheritable=False)
    os.close(empty)
    restarts = [owner._after_fork() for owner in list(_reset)]  # pyright: ignore[reportPrivateUsage]
    for restart in filter(None, restarts):
        restart()


if hasattr(os, "register_at_fork"):  # Windows has no fork
    os.register_at_fork(before=_hold, after_in_parent=_resume, after_in_child=_replace)
