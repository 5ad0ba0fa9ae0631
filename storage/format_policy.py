"""Whether a store may get what the last release would misread.

Opening a directory raises its format, after which older releases refuse it. Only a cluster runs beside the last
release, so only a member can write while the answer is no. Each use of this gate is deleted one release later.
"""

from __future__ import annotations

from typing import Final, Protocol

from msgspec import Struct


class FormatPolicy(Protocol):
    """The owner of an engine decides this, since it knows which processes read what the engine writes."""

    def has_latest_format(self) -> bool:
        """Return whether no process of the last release can get what is written now. Once true, it stays so."""
        ...


class FixedFormat(Struct, frozen=True):
    """A ``FormatPolicy`` whose answer never changes."""

    is_latest: bool

    def has_latest_format(self) -> bool:
        return self.is_latest


LATEST_FORMAT: Final = FixedFormat(is_latest=True)
"""For a store in memory, and for a directory whose format has been raised."""
UNCHANGED_FORMAT: Final = FixedFormat(is_latest=False)
"""For a directory that is only read, whatever its format is."""
