"""The record of commits that were made while the clock was far behind the log.

Times in the log never decrease, so such commits all get the time of the commit before them. What the clock showed is
kept in the store's notes, which reach every member, checkpoint and backup. The log cannot tell which of the two clocks
was wrong, so a lookup by time that depends on it is refused, and names the answer for each case.

A reading is recorded at most once a second. Commits of 0.6.0 and earlier have none, and a restore cannot read those of
an encrypted database. Such a time is refused only while the next commit's time is still in the future.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Final, cast

from msgspec import Struct

from memoradb.core.clock import SKEW_US_MAX
from memoradb.core.errors import HistoryUnavailable
from memoradb.core.temporal.datetimes import at_instant
from memoradb.core.values import Value

from ..changeset import Changeset

LATEST: Final = "clock.setback"
EARLIER: Final = "clock.setbacks"
"""The names of the notes with the latest setback, and with all before it."""
READING_US: Final = 1_000_000
"""Microseconds between recorded readings. A commit with a note is larger, and is not replayed in a batch."""


class Setback(Struct, frozen=True):
    """A run of commits with the time ``log_us``, and the range of what the clock showed meanwhile."""

    log_us: int
    earliest_us: int
    latest_us: int
    reading_us: int
    """What it showed at the commit that wrote this note."""

    @staticmethod
    def beginning(log_us: int, now_us: int) -> Setback:
        """Return a setback with one reading."""
        return Setback(log_us, now_us, now_us, now_us)

    def obscures(self, time_us: int, before_us: int, after_us: int) -> bool:
        """Return whether the state at a time is in doubt, given the logged times of the commits around it."""
        if time_us == before_us:
            return False
        if self.log_us <= time_us:  # if the clock was slow, these commits may be later than the time
            return self.log_us == before_us
        return self.earliest_us < after_us and before_us < self.latest_us + READING_US

    def refusal(self, time_us: int, horizon: int, hint: str) -> HistoryUnavailable:
        """Return the error for a time that this setback obscures."""
        return HistoryUnavailable(
            f"The state at {time_text(time_us)} cannot be found by its time: the clock showed "
            f"{time_text(self.earliest_us)} after a commit of {time_text(self.log_us)}, so one of the two was wrong.",
            horizon=horizon,
            hint=hint,
        )


def time_text(time_us: int) -> str:
    """Format microseconds since 1970 as a time in UTC."""
    return str(at_instant(time_us * 1_000, 0))


def is_far_behind(now_us: int, log_us: int) -> bool:
    """Return whether a clock is further behind a commit than working clocks differ."""
    return log_us - now_us > SKEW_US_MAX


def recorded(notes: Mapping[str, Value]) -> list[Setback]:
    """Return the setbacks in the notes of a store or a changeset, oldest first."""
    if LATEST not in notes:
        return []
    rows = cast("Mapping[str, list[list[int]]]", notes).get(EARLIER, [])
    return [Setback(*row) for row in (*rows, cast("list[int]", notes[LATEST]))]


def recorded_by(changeset: Changeset) -> Setback | None:
    """Return the setback to which a commit has added a reading, if any."""
    setbacks = recorded(dict(changeset.notes))
    return setbacks[-1] if setbacks else None


def notes_for(notes: Mapping[str, Value], log_us: int, now_us: int) -> dict[str, Value]:
    """Return the updates to a store's notes that record a reading of a clock that is far behind the log."""
    first: dict[str, Value] = {LATEST: [log_us, now_us, now_us, now_us]}
    if LATEST not in notes:
        return first
    latest = Setback(*cast("list[int]", notes[LATEST]))
    if latest.log_us != log_us:
        return {**first, EARLIER: [*cast("list[Value]", notes.get(EARLIER, [])), notes[LATEST]]}
    if 0 <= now_us - latest.reading_us < READING_US:
        return {}
    return {LATEST: [log_us, min(latest.earliest_us, now_us), max(latest.latest_us, now_us), now_us]}


def obscuring(setbacks: Iterable[Setback], time_us: int, before_us: int, after_us: int, now_us: int) -> Setback | None:
    """Return the setback that puts the state at a time in doubt, if there is one.

    ``before_us`` and ``after_us`` are the logged times of the commits around it; ``after_us`` is 0 if none follows.
    """
    if not after_us and not is_far_behind(time_us, now_us):
        return None  # the present
    for setback in setbacks:
        if setback.obscures(time_us, before_us, after_us):
            return setback
    if before_us < time_us <= now_us and is_far_behind(now_us, after_us):  # no commit has recorded it
        return Setback.beginning(after_us, now_us)
    return None


def last_by_readings(commits: Iterable[tuple[int, Setback | None]], time_us: int) -> int:
    """Return the last position that the readings put at or before a time, or 0.

    ``commits`` are positions in order, each with the result of ``recorded_by``.
    """
    found, covers_following = 0, False
    for position, setback in commits:
        if setback is not None:
            if setback.reading_us > time_us:
                break
            found, covers_following = position, setback.reading_us + READING_US <= time_us
        elif covers_following:
            found = position
    return found
