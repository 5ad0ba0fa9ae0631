"""Notices that a write to a voter's log does not return. All times are ticks.

A leader applies only what its own disk has synced, so a sync that hangs stops all writes. It hands over once a majority
has been ahead of its disk for three seconds, or for twice its previous sync if that is longer. Equally slow members are
not that far ahead, and so keep their leader. A stalled leader with no entry in flight appends an empty one to find out.
"""

from __future__ import annotations

from typing import Final

STALL_TICKS: Final = 300
"""A wait up to this long is never a stall. A handover then fits in the five seconds that members hold a write."""


class Stall:
    """Times the write in progress against the previous one, so that a disk that is always slow does not stall."""

    def __init__(self) -> None:
        self._now = self._durable = 0
        self._limit = STALL_TICKS
        self._began: int | None = None
        self._overtaken: int | None = None

    def observe(self, now: int, durable: int, is_writing: bool, is_overtaken: bool) -> None:
        """Take the state of the ``QueuedLog``, and whether others have committed an entry that it has not synced."""
        self._now = now
        if durable != self._durable:
            self._limit = max(STALL_TICKS, 2 * self.waited)
        if durable != self._durable or not is_writing:
            self._durable, self._began, self._overtaken = durable, None, None
        if is_writing and self._began is None:
            self._began = now
        if is_writing and is_overtaken and self._overtaken is None:
            self._overtaken = now

    @property
    def waited(self) -> int:
        """How long the write in progress has taken, or 0."""
        return 0 if self._began is None else self._now - self._began

    @property
    def is_stalled(self) -> bool:
        """Whether the write in progress is overdue."""
        return self._began is not None and self._now - self._began > self._limit

    @property
    def is_left_behind(self) -> bool:
        """Whether a majority has been ahead for that long, which shows that their disks do better."""
        return self._overtaken is not None and self._now - self._overtaken > self._limit
