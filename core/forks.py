"""Keep descriptors out of forked children, where a lock or connection would outlive its owning process."""

from __future__ import annotations

import os
from typing import Protocol
from weakref import WeakSet


class Open(Protocol):
    """An object that has a file descriptor."""

    def fileno(self) -> int:
        """Return the descriptor, or a negative number once it is closed."""
        ...


_kept: WeakSet[Open] = WeakSet()


def keep_from_children(file: Open) -> None:
    """Register ``file`` so that forked children get the null device in place of its descriptor."""
    _kept.add(file)


def _replace() -> None:
    # Redirect instead of closing: objects in the child still hold the number and would later close an unrelated file.
    empty = os.open(os.devnull, os.O_RDWR)
    for file in _kept:
        if (descriptor := file.fileno()) >= 0:
            os.dup2(empty, descriptor, inheritable=False)
    os.close(empty)


if hasattr(os, "register_at_fork"):  # Windows has no fork
    os.register_at_fork(after_in_child=_replace)
