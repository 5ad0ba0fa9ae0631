"""Keep forked children from using their parent's locks, connections and open databases."""

from __future__ import annotations

import os
from typing import Protocol
from weakref import WeakSet


class Open(Protocol):
    """An object that has a file descriptor."""

    def fileno(self) -> int:
        """Return the descriptor, or a negative number once it is closed."""
        ...


class Resettable(Protocol):
    """An object with state that belongs to one process."""

    def _after_fork(self) -> None:
        """Drop that state. This runs in the child, where locks of the parent's other threads are never released."""
        ...


_kept: WeakSet[Open] = WeakSet()
_reset: WeakSet[Resettable] = WeakSet()


def keep_from_children(file: Open) -> None:
    """Register ``file`` so that forked children get the null device in place of its descriptor."""
    _kept.add(file)


def reset_in_children(owner: Resettable) -> None:
    """Register ``owner`` so that forked children call its ``_after_fork``."""
    _reset.add(owner)


def _replace() -> None:
    # Redirect instead of closing: objects in the child still hold the number and would later close an unrelated file.
    empty = os.open(os.devnull, os.O_RDWR)
    for file in _kept:
        if (descriptor := file.fileno()) >= 0:
            os.dup2(empty, descriptor, inheritable=False)
    os.close(empty)
    for owner in list(_reset):
        owner._after_fork()  # pyright: ignore[reportPrivateUsage]


if hasattr(os, "register_at_fork"):  # Windows has no fork
    os.register_at_fork(after_in_child=_replace)
