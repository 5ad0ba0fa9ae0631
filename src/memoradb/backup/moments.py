"""Finds a position or a time in a backup."""

from __future__ import annotations

from collections.abc import Iterator
from datetime import UTC, datetime, timedelta
from typing import Final

from msgspec import Struct

from memoradb.core.errors import ConfigurationError, HistoryUnavailable
from memoradb.storage.log.boundaries import Boundary, boundaries, last_boundary, uncompressed
from memoradb.storage.log.segment import decode_header

from .catalog import Catalog, File, Mark, Stretch
from .repository import Damaged, Repository
from .work import in_threads

_EPOCH: Final = datetime(1970, 1, 1, tzinfo=UTC)


class Moment(Struct, frozen=True):
    """A log position, or a time in microseconds since 1970."""

    value: int
    is_time: bool = False

    @staticmethod
    def parse(to: int | datetime | str) -> Moment:
        """Read a position or an ISO time, which is in UTC unless it has a zone, or raise ``ConfigurationError``."""
        text = str(to).strip()
        try:
            if text.isdecimal():
                return Moment(int(text))
            time = datetime.fromisoformat(text)
        except ValueError:
            raise ConfigurationError(
                f"A moment is a log position or a time, not {to!r}.", hint="For example 1200 or 2026-03-01T09:30:00Z."
            ) from None
        return Moment((time.replace(tzinfo=time.tzinfo or UTC) - _EPOCH) // timedelta(microseconds=1), True)

    def of(self, place: Mark | Boundary) -> int:
        """Return a place's position or time, whichever this moment is."""
        return place.time_us if self.is_time else place.position

    def includes(self, place: Mark | Boundary) -> bool:
        """Return whether a place lies at or before this moment."""
        return self.of(place) <= self.value


def locate(repository: Repository, catalog: Catalog, moment: Moment | None) -> tuple[Stretch, Boundary]:
    """Return where the log of a moment ends. None, or a time after the last commit, means the end of the backup.

    Raises:
        HistoryUnavailable: the backup does not hold the moment.
    """
    newest = catalog.newest
    if moment is None or (moment.is_time and moment.includes(newest.end)):
        return newest, newest.end
    stretches = sorted(catalog.stretches.values(), key=lambda stretch: stretch.first.position)
    for stretch in stretches:
        if moment.includes(stretch.first) and moment.value <= moment.of(stretch.end):
            log = catalog.marks(stretch.number, "log")
            first = max((mark.segment for mark in log.values() if moment.includes(mark)), default=0)
            names = (name for name, mark in log.items() if mark.segment >= first)
            found = (boundary for name in names for boundary in _boundaries(repository, name, catalog.files[name]))
            end = last_boundary(found, moment.includes)
            if end is not None and (end.transaction if moment.is_time else end.position == moment.value):
                return stretch, end
    held = "; ".join(f"from {_describe(stretch.first)} to {_describe(stretch.end)}" for stretch in stretches)
    raise HistoryUnavailable(
        f"The backup at {repository.target.location} does not hold that moment. It reaches {held}.",
        horizon=stretches[0].first.position,
    )


def _boundaries(repository: Repository, name: str, file: File) -> Iterator[Boundary]:
    """Yield a segment's boundaries, and raise for a damaged piece only on reaching it."""
    data = bytearray()
    try:
        for content in in_threads(lambda piece: repository.read_piece(name, piece), file.pieces):
            data += content
    except Damaged:
        if data and not decode_header(memoryview(data), name).compressed:
            yield from boundaries(memoryview(bytes(data)), name)
        raise
    yield from boundaries(uncompressed(memoryview(bytes(data)), name), name)


def _describe(place: Mark | Boundary) -> str:
    if not place.position:
        return "the first commit"
    return f"position {place.position} ({(_EPOCH + timedelta(microseconds=place.time_us)).isoformat()})"
