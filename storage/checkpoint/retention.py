"""The history retention policy: keep everything, a period of time, or a number of log bytes.

A past state is rebuilt from a checkpoint and the log after it, so retained history always starts at a checkpoint.
``horizon`` selects that checkpoint; earlier checkpoints and log segments can be deleted.
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from typing import Final

from msgspec import Struct

from memoradb.core.byte_sizes import parse_byte_size
from memoradb.core.clock import Clock
from memoradb.core.errors import ConfigurationError

STORED: Final = "history"
"""Name of the graph note with the store's own setting. Releases up to 0.8.0 ignore it, and by default keep all."""
_SECONDS: Final = {"s": 1, "m": 60, "min": 60, "h": 3_600, "d": 86_400, "w": 604_800}
_DURATION: Final = re.compile(r"\s*(\d+(?:\.\d+)?)\s*(min|[smhdwSHDW])\s*", re.ASCII)
"""Matches a duration. Upper-case ``M`` is excluded because it means megabytes, as in ``memory_limit``."""


class HistoryPoint(Struct, frozen=True):
    """A checkpoint at which retained history could start."""

    position: int
    """The checkpoint's log position."""
    time_us: int
    """Commit time of that position, in microseconds since 1970."""
    log_bytes: int
    """Bytes of log after the checkpoint."""


class Retention(Struct, frozen=True):
    """A limit on history by age (``duration_us``) or size (``bytes``). With neither, everything is kept.

    >>> Retention.parse("36h").duration_us == 36 * 3600 * 1_000_000
    True
    >>> Retention.parse("10GB")
    Retention(duration_us=None, bytes=10000000000)
    """

    duration_us: int | None = None
    bytes: int | None = None

    @staticmethod
    def parse(text: str) -> Retention:
        """Parse ``all``, a duration (``90s``, ``30m``, ``30min``, ``36h``, ``7d``, ``2w``) or a size (``10GB``).

        Sizes use the syntax of ``memory_limit``, so ``500M`` is a size and only lower-case ``m`` means minutes.

        Raises:
            ConfigurationError: the text is invalid. A bare number is rejected as ambiguous.
        """
        if not isinstance(text, str):
            raise _unknown(text)
        if text.strip().lower() == "all":
            return Retention()
        duration = _DURATION.fullmatch(text)
        if duration is not None:
            return Retention(duration_us=round(float(duration[1]) * _SECONDS[duration[2].lower()] * 1_000_000))
        size = parse_byte_size(text)
        if size is None:
            raise _unknown(text)
        return Retention(bytes=size)

    @property
    def is_all(self) -> bool:
        """Whether all history is kept."""
        return self.duration_us is None and self.bytes is None

    def horizon(self, points: Sequence[HistoryPoint], now_us: int) -> int:
        """Return the oldest position that must stay readable, or 0 to keep everything.

        Args:
            points: all intact checkpoints, ordered by position.
            now_us: the current time in microseconds since 1970.

        Returns:
            For a duration, the newest checkpoint that is at least that old, so the whole period stays readable.
            For a size, the oldest checkpoint whose following log fits, or the newest if none does.
        """
        if self.duration_us is not None:
            since = now_us - self.duration_us
            return max((point.position for point in points if point.time_us <= since), default=0)
        if self.bytes is not None:
            fitting = [point.position for point in points if point.log_bytes <= self.bytes]
            return min(fitting, default=max((point.position for point in points), default=0))
        return 0


def stored_setting(notes: Mapping[str, object]) -> str:
    """Return the ``history`` that applies if the process that has the store open was given none."""
    return str(notes.get(STORED, "all"))


class SteadyTime:
    """The time by which history expires. A clock that jumps ahead must not expire what was written a moment ago."""

    def __init__(self, clock: Clock) -> None:
        self._clock = clock
        self._since_ns = clock.monotonic_ns()
        self._previous_ns = self._current_ns = clock.now_ns() - self._since_ns
        """The least lead of the wall clock over the monotonic one, in the periods before and after ``_since_ns``."""

    def now_us(self, period_us: int) -> int:
        """Return microseconds since 1970, without the jumps ahead that have not yet lasted for a whole period."""
        monotonic_ns = self._clock.monotonic_ns()
        lead_ns = self._clock.now_ns() - monotonic_ns
        self._current_ns = min(self._current_ns, lead_ns)
        if monotonic_ns - self._since_ns >= period_us * 1_000:
            self._previous_ns, self._current_ns, self._since_ns = self._current_ns, lead_ns, monotonic_ns
        return (monotonic_ns + min(self._previous_ns, self._current_ns)) // 1_000


def _unknown(setting: object) -> ConfigurationError:
    return ConfigurationError(
        f"history is `all`, a duration or a size, not {setting!r}.", hint='For example "all", "7d", "36h" or "10GB".'
    )
