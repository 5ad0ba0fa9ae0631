"""The history retention policy: keep everything, a period of time, or a number of log bytes.

A past state is rebuilt from a checkpoint and the log after it, so retained history always starts at a checkpoint.
``horizon`` selects that checkpoint; earlier checkpoints and log segments can be deleted.
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from typing import Final

from msgspec import Struct

from memoradb.core.clock import Clock
from memoradb.core.errors import ConfigurationError
from memoradb.core.text.byte_sizes import parse_byte_size
from memoradb.core.text.periods import DAY_US, UNITS_HINT, parse_period_us

STORED: Final = "history"
"""Name of the graph note with the store's own setting. Releases up to 0.8.0 ignore it, and by default keep all."""
_BARE_M: Final = re.compile(r"\s*([\d.]+)\s*[mM]\s*")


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
        """Parse ``all``, a duration (``90s``, ``30min``, ``36h``, ``7d``, ``2w``, ``6mo``) or a size (``10GB``).

        Raises:
            ConfigurationError: the text is invalid. A bare number, ``m`` or ``M`` is rejected as ambiguous.
        """
        if not isinstance(text, str):
            raise _unknown(text)
        if text.strip().lower() == "all":
            return Retention()
        if bare := _BARE_M.fullmatch(text):
            raise ConfigurationError(
                f"The unit of history {text!r} is unclear.",
                hint=f"Write {bare[1]}min for minutes, {bare[1]}mo for months, or {bare[1]}MB for megabytes.",
            )
        if (duration_us := parse_period_us(text)) is not None:
            return Retention(duration_us=duration_us)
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
    setting = str(notes.get(STORED, "all"))
    bare = _BARE_M.fullmatch(setting)  # releases up to 0.9.0 stored minutes so, and never a size
    return f"{bare[1]}min" if bare else setting


def stored_form(setting: str) -> str:
    """Spell a duration so that 0.9.0 can read it from the note. That release knows no months and years.

    >>> stored_form("6mo"), stored_form("30MIN")
    ('180d', '30min')
    """
    setting = setting.strip().lower()
    if setting.endswith(("mo", "y")) and (duration_us := parse_period_us(setting)):
        return f"{duration_us / DAY_US:f}".rstrip("0").rstrip(".") + "d"
    return setting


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
        f"history is `all`, a duration or a size, not {setting!r}.", hint=f"{UNITS_HINT} A size is such as 10GB."
    )
