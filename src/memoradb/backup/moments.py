"""Finds a position or a time in a backup."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from typing import Final

from msgspec import Struct

from memoradb.core.clock import SystemClock
from memoradb.core.errors import ConfigurationError, CorruptionError, HistoryUnavailable
from memoradb.core.temporal.calendar import DAY_NS
from memoradb.core.temporal.datetimes import LocalDateTime
from memoradb.storage import changeset
from memoradb.storage.history.setbacks import Setback, last_by_readings, obscuring, recorded_by
from memoradb.storage.log.boundaries import Boundary, boundaries, last_boundary, uncompressed
from memoradb.storage.log.record import Record, RecordKind, decode
from memoradb.storage.log.segment import decode_header

from .catalog import Catalog, File, Mark, Stretch
from .repository import Damaged, Repository
from .work import in_threads

_EPOCH: Final = datetime(1970, 1, 1, tzinfo=UTC)


class Moment(Struct, frozen=True):
    """A log position, or a time in microseconds since 1970."""

    value: int
    is_time: bool = False
    local: LocalDateTime | None = None
    """The time as it was given, if it had no zone. ``value`` reads it in UTC."""

    @staticmethod
    def parse(to: int | datetime | str) -> Moment:
        """Read a position or an ISO time, or raise ``ConfigurationError``."""
        text = str(to).strip()
        try:
            if text.isdecimal():
                return Moment(int(text))
            time = datetime.fromisoformat(text)
        except ValueError:
            raise ConfigurationError(
                f"A moment is a log position or a time, not {to!r}.", hint="For example 1200 or 2026-03-01T09:30:00Z."
            ) from None
        time_us = (time.replace(tzinfo=time.tzinfo or UTC) - _EPOCH) // timedelta(microseconds=1)
        local = None if time.tzinfo else LocalDateTime(*divmod(time_us * 1_000, DAY_NS))
        return Moment(time_us, is_time=True, local=local)

    def of(self, place: Mark | Boundary) -> int:
        """Return a place's position or time, whichever this moment is."""
        return place.time_us if self.is_time else place.position

    def includes(self, place: Mark | Boundary) -> bool:
        """Return whether a place lies at or before this moment."""
        return self.of(place) <= self.value


def locate(repository: Repository, catalog: Catalog, moment: Moment | None) -> tuple[Stretch, Boundary]:
    """Return where the log of a moment ends. None, or a time after the last commit, means the end of the backup.

    Raises:
        HistoryUnavailable: the backup does not hold the moment, or a wrong clock has obscured its time.
    """
    stretch, end = _locate_as_logged(repository, catalog, moment)
    if moment is not None and moment.is_time:
        _check_clock(_commits_from(repository, catalog, stretch, end), end, moment.value, stretch.first.position)
    return stretch, end


def _locate_as_logged(repository: Repository, catalog: Catalog, moment: Moment | None) -> tuple[Stretch, Boundary]:
    newest = catalog.newest
    if moment is None or (moment.is_time and moment.includes(newest.end)):
        return newest, newest.end
    stretches = sorted(catalog.stretches.values(), key=lambda stretch: stretch.first.position)
    for stretch in stretches:
        if moment.includes(stretch.first) and moment.value <= moment.of(stretch.end):
            log = catalog.marks(stretch.number, "log")
            first = max((mark.segment for mark in log.values() if moment.includes(mark)), default=0)
            names = (name for name, mark in log.items() if mark.segment >= first)
            end = last_boundary(_boundaries(repository, catalog, names), moment.includes)
            if end is not None and (end.transaction if moment.is_time else end.position == moment.value):
                return stretch, end
    held = "; ".join(f"from {_describe(stretch.first)} to {_describe(stretch.end)}" for stretch in stretches)
    raise HistoryUnavailable(
        f"The backup at {repository.target.location} does not hold that moment. It reaches {held}.",
        horizon=stretches[0].first.position,
        hint="If the clock was wrong at those times, restore to a position." if moment.is_time else None,
    )


def _check_clock(commits: Iterable[Record], end: Boundary, time_us: int, horizon: int) -> None:
    """Raise if the ``commits`` around ``end`` show that it may not be the state at a time."""
    setbacks: dict[int, Setback] = {}
    readings: list[tuple[int, Setback | None]] = []
    after_us, previous_us = 0, end.time_us
    for commit in commits:
        if commit.time_us > time_us:
            after_us = after_us or commit.time_us
            # A clock that jumped ahead here was wrong by at most this gap. A correction after more than that again
            # cannot lead back into the gap.
            if commit.time_us - after_us > after_us - end.time_us:
                break
        if commit.time_us == previous_us:
            setback = _setback_of(commit)
            if setback is not None:
                setbacks[setback.log_us] = setback
            if after_us and commit.time_us in setbacks:
                readings.append((commit.index, setback))
        previous_us = commit.time_us
    setback = obscuring(setbacks.values(), time_us, end.time_us, after_us, SystemClock().now_ns() // 1_000)
    if setback is None:
        return
    hint = f"If the logged times are right, restore to a position with `--to {end.position}`."
    if position := last_by_readings(readings, time_us):
        hint = f"If the clock had been ahead, use `--to {position}`. {hint}"
    raise setback.refusal(time_us, horizon, f"{hint} To choose another, restore all and read `CALL db.changes()`.")


def _setback_of(commit: Record) -> Setback | None:
    with suppress(ConfigurationError, CorruptionError):  # an encrypted store can be restored without its key
        return recorded_by(changeset.decode(commit.payload, values=False))
    return None


def _commits_from(repository: Repository, catalog: Catalog, stretch: Stretch, end: Boundary) -> Iterator[Record]:
    """Yield the commits from the first with the time of ``end``. Damage ends them, since a restore may not need it."""
    log = catalog.marks(stretch.number, "log")
    first = max((mark.segment for mark in log.values() if mark.time_us < end.time_us), default=0)
    with suppress(Damaged):
        for name in (name for name, mark in log.items() if mark.segment >= first):
            for data in _intact_part(repository, name, catalog.files[name]):
                header = decode_header(data, name)
                offset = header.size
                while (record := decode(data, offset, header.seed)) is not None:
                    offset += record.size
                    if record.kind is RecordKind.CHANGESET and record.time_us >= end.time_us:
                        yield record


def _boundaries(repository: Repository, catalog: Catalog, names: Iterable[str]) -> Iterator[Boundary]:
    for name in names:
        for data in _intact_part(repository, name, catalog.files[name]):
            yield from boundaries(data, name)


def _intact_part(repository: Repository, name: str, file: File) -> Iterator[memoryview]:
    """Yield a segment up to its first damaged piece, and only then raise for that piece."""
    data = bytearray()
    try:
        for content in in_threads(lambda piece: repository.read_piece(name, piece), file.pieces):
            data += content
    except Damaged:
        if data and not decode_header(memoryview(data), name).compressed:
            yield memoryview(bytes(data))
        raise
    yield uncompressed(memoryview(bytes(data)), name)


def _describe(place: Mark | Boundary) -> str:
    if not place.position:
        return "the first commit"
    return f"position {place.position} ({(_EPOCH + timedelta(microseconds=place.time_us)).isoformat()})"
