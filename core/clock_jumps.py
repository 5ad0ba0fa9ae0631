"""Tell a jump of the wall clock from time that has passed."""

from __future__ import annotations

from typing import Final, NamedTuple

from .temporal.calendar import DAY_NS

JUMP_NS: Final = 3 * DAY_NS
"""A longer step of the clock is a jump, unless a process has run through it. A jump counts once it has lasted this
long. A computer that is off over a weekend makes none."""


class Reading(NamedTuple):
    """A reading of the clock, with the part of it that is in doubt."""

    time_ns: int
    jump_ns: int = 0
    jumped_at_ns: int = 0

    @property
    def trusted_ns(self) -> int:
        """The time without the jump."""
        return self.time_ns - self.jump_ns

    @property
    def doubt_ends_ns(self) -> int:
        """What the clock will show when the jump has lasted long enough to count."""
        return self.jumped_at_ns + JUMP_NS

    def reaches(self, time_ns: int) -> int:
        """Return what the clock will show when ``trusted_ns`` reaches a time.

        >>> jumped = Reading(0).followed_by(100 * DAY_NS, None)
        >>> [jumped.reaches(days * DAY_NS) // DAY_NS for days in (1, 30, 200)]
        [101, 103, 200]
        """
        return min(time_ns + self.jump_ns, max(time_ns, self.doubt_ends_ns))

    def followed_by(self, time_ns: int, passed_ns: int | None) -> Reading:
        """Return the next reading. ``passed_ns`` is the monotonic time since this one, if it is known.

        >>> jumped = Reading(0).followed_by(365 * DAY_NS, 0)
        >>> [jumped.followed_by(days * DAY_NS, None).jump_ns // DAY_NS for days in (366, 368, 1)]
        [365, 0, 1]
        """
        step_ns = time_ns - self.time_ns - (passed_ns or 0)
        certain_ns = time_ns if passed_ns is None else self.time_ns + passed_ns
        jump_ns = 0 if certain_ns - self.jumped_at_ns >= JUMP_NS else self.jump_ns
        if step_ns > JUMP_NS:
            return Reading(time_ns, jump_ns + step_ns, time_ns)
        if step_ns < 0:  # the clock was put right
            return Reading(time_ns, max(0, jump_ns + step_ns), self.jumped_at_ns + step_ns)
        return Reading(time_ns, jump_ns, self.jumped_at_ns)
