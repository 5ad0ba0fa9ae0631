"""Date and time types with years up to 999,999,999, nanosecond precision, UTC offsets and IANA zones.

Python's ``datetime`` supports neither this range nor this precision, so these types are frozen structs of integers.
They are ordered by ``sort_key``, and ``str()`` is openCypher's toString. ``core.temporal.build`` constructs them from
maps, text and other temporal values.
"""

from __future__ import annotations

import datetime as python_datetime
from typing import Any, Final, Self, TypeAlias, cast

from ..errors import TypeMismatch
from ..values import Value
from .calendar import (
    DAY_NS,
    SECOND_NS,
    YEAR_MAX,
    add_months,
    check_range,
    civil_from_days,
    days_from_civil,
    iso_week,
    offset_at_instant,
    offsets_at_local,
    weekday,
)
from .calendar import zone as time_zone
from .duration import Duration, as_duration
from .parts import canonical_name
from .python import PythonLike

_EPOCH_DATE: Final = python_datetime.date(1970, 1, 1)
_EPOCH_ORDINAL: Final = _EPOCH_DATE.toordinal()
_EPOCH: Final = python_datetime.datetime(1970, 1, 1)


def _date_component(days: int, key: str) -> Value:
    year, month, day = civil_from_days(days)
    match key:
        case "year":
            return year
        case "month":
            return month
        case "day":
            return day
        case "quarter":
            return (month + 2) // 3
        case "week":
            return iso_week(days)[1]
        case "weekYear":
            return iso_week(days)[0]
        case "dayOfWeek" | "weekDay":
            return weekday(days)
        case "ordinalDay" | "dayOfYear":
            return days - days_from_civil(year, 1, 1) + 1
        case "dayOfQuarter":
            return days - days_from_civil(year, (month + 2) // 3 * 3 - 2, 1) + 1
        case _:
            return None


def _time_component(ns: int, key: str) -> Value:
    match key:
        case "hour":
            return ns // (3600 * SECOND_NS)
        case "minute":
            return ns // (60 * SECOND_NS) % 60
        case "second":
            return ns // SECOND_NS % 60
        case "millisecond":
            return ns % SECOND_NS // 1_000_000
        case "microsecond":
            return ns % SECOND_NS // 1000
        case "nanosecond":
            return ns % SECOND_NS
        case _:
            return None


def format_offset(seconds: int) -> str:
    """Format a UTC offset as ``Z``, ``+01:00`` or ``+00:53:28``."""
    if seconds == 0:
        return "Z"
    sign, rest = ("-", -seconds) if seconds < 0 else ("+", seconds)
    text = f"{sign}{rest // 3600:02d}:{rest // 60 % 60:02d}"
    return text + (f":{rest % 60:02d}" if rest % 60 else "")


def _offset_component(seconds: int, name: str | None, key: str) -> Value:
    match key:
        case "timezone":
            return name if name is not None else format_offset(seconds)
        case "offset":
            return format_offset(seconds)
        case "offsetMinutes":
            return seconds // 60
        case "offsetSeconds":
            return seconds
        case _:
            return None


def _format_date(days: int) -> str:
    year, month, day = civil_from_days(days)
    if 0 <= year <= 9999:
        head = f"{year:04d}"
    else:
        head = f"{'-' if year < 0 else '+'}{abs(year):04d}"
    return f"{head}-{month:02d}-{day:02d}"


def _format_time(ns: int, with_seconds: bool) -> str:
    text = f"{ns // (3600 * SECOND_NS):02d}:{ns // (60 * SECOND_NS) % 60:02d}"
    seconds, rest = ns // SECOND_NS % 60, ns % SECOND_NS
    if seconds or rest or with_seconds:
        text += f":{seconds:02d}"
    if rest:
        text += f".{rest:09d}".rstrip("0")
    return text


def _truncated_days(duration: Duration) -> int:
    """Return the whole days in a duration's time part, truncated towards zero."""
    total = duration.time_ns
    return total // DAY_NS if total >= 0 else -(-total // DAY_NS)


def _field(key: str) -> Any:
    """Expose a component as an attribute of the values that have it."""

    def read(self: _Moment) -> Value:
        if (found := self.component(key)) is None:
            raise AttributeError(f"a {type(self).__name__} has no {key}")
        return found

    return property(read)


class _Moment(PythonLike, frozen=True, gc=False):
    """Python's attributes and arithmetic for dates and times. A difference is elapsed time, in days of 24 hours."""

    year, month, day = _field("year"), _field("month"), _field("day")
    hour, minute, second = _field("hour"), _field("minute"), _field("second")
    microsecond, nanosecond = _field("microsecond"), _field("nanosecond")

    def component(self, key: str) -> Value:
        raise NotImplementedError

    def plus(self, duration: Duration) -> Any:
        raise NotImplementedError

    def text(self, with_seconds: bool = True) -> str:
        """Format as ISO 8601, as ``toString`` does. RFC 3339 needs the seconds even if they are zero."""
        raise NotImplementedError

    def __str__(self) -> str:
        return self.text(with_seconds=False)

    def _adopted(self, other: Any) -> Self | None:
        own: Any = from_python(other) if isinstance(other, (python_datetime.date, python_datetime.time)) else other
        return own if type(own) is type(self) else None

    def __add__(self, other: Duration | python_datetime.timedelta) -> Any:
        return NotImplemented if (span := as_duration(other)) is None else self.plus(span)

    __radd__ = __add__

    def __sub__(self, other: Any) -> Any:
        if (own := self._adopted(other)) is not None:
            return Duration.of(0, *divmod(self._magnitude() - own._magnitude(), DAY_NS))
        return NotImplemented if (span := as_duration(other)) is None else self.plus(-span)

    def __rsub__(self, other: Any) -> Any:
        return NotImplemented if (own := self._adopted(other)) is None else own - self

    def isoformat(self) -> str:
        """Format as ISO 8601 like Python does, but keep nanoseconds and large years."""
        exact = self._exact()
        return self.text().partition("[")[0] if exact is None else exact.isoformat()

    def _for_json(self) -> str:
        return self.isoformat()

    def weekday(self) -> int:
        """Return the day of the week as Python does, with 0 for Monday."""
        return self.isoweekday() - 1

    def isoweekday(self) -> int:
        """Return the day of the week, with 1 for Monday."""
        return weekday(days_of(cast("Temporal", self)))

    @property
    def tzinfo(self) -> python_datetime.tzinfo | None:
        """The time zone, or None for a local value."""
        zone = zone_of(cast("Temporal", self))
        if zone is None:
            return None
        if isinstance(zone, str):
            return time_zone(zone)
        return python_datetime.timezone(python_datetime.timedelta(seconds=zone))

    def strftime(self, format: str) -> str:
        """Format like ``datetime.strftime``."""
        return self.to_python().strftime(format)

    def __format__(self, spec: str) -> str:
        return self.strftime(spec) if "%" in spec else format(str(self), spec)


class Date(_Moment, frozen=True, gc=False):
    """A calendar date, stored as ``days`` since 1970-01-01."""

    _COUNTERPART = python_datetime.date

    days: int

    def text(self, with_seconds: bool = True) -> str:
        return _format_date(self.days)

    def sort_key(self) -> tuple[int, ...]:
        """Return a key that sorts chronologically."""
        return (self.days,)

    def _magnitude(self) -> int:
        return self.days * DAY_NS

    def component(self, key: str) -> Value:
        """Return a component such as ``year``, or None if dates have no such component."""
        return _date_component(self.days, canonical_name(key))

    def plus(self, duration: Duration) -> Date:
        """Add a duration's months, then its days, then the whole days of its time part."""
        days = add_months(self.days, duration.months) if duration.months else self.days
        return Date(_checked_days(days + duration.days + _truncated_days(duration)))

    def to_python(self) -> python_datetime.date:
        """Convert to ``datetime.date``; raise OverflowError outside the years 1 to 9999."""
        return _EPOCH_DATE + python_datetime.timedelta(self.days)


class LocalTime(_Moment, frozen=True, gc=False):
    """A time of day without a zone, stored as nanoseconds since midnight."""

    _COUNTERPART = python_datetime.time

    ns: int

    def text(self, with_seconds: bool = True) -> str:
        return _format_time(self.ns, with_seconds)

    def sort_key(self) -> tuple[int, ...]:
        """Return a key that sorts by time of day."""
        return (self.ns,)

    def _magnitude(self) -> int:
        return self.ns

    def component(self, key: str) -> Value:
        """Return a component such as ``hour``, or None if ``key`` is unknown."""
        return _time_component(self.ns, canonical_name(key))

    def plus(self, duration: Duration) -> LocalTime:
        """Add a duration's time part, wrapping at midnight. Months and days are ignored."""
        return LocalTime((self.ns + duration.time_ns) % DAY_NS)

    def to_python(self) -> python_datetime.time:
        """Convert to ``datetime.time``, truncating to microseconds."""
        seconds, rest = divmod(self.ns, SECOND_NS)
        return python_datetime.time(seconds // 3600, seconds // 60 % 60, seconds % 60, rest // 1000)


class Time(_Moment, frozen=True, gc=False):
    """A time of day with a UTC offset: ``ns`` since local midnight, and ``offset`` in seconds east of UTC."""

    _COUNTERPART = python_datetime.time

    ns: int
    offset: int

    def text(self, with_seconds: bool = True) -> str:
        return _format_time(self.ns, with_seconds) + format_offset(self.offset)

    def sort_key(self) -> tuple[int, ...]:
        """Return a key that sorts by UTC time, then by local time."""
        return (self.ns - self.offset * SECOND_NS, self.ns)

    def _magnitude(self) -> int:
        return self.ns - self.offset * SECOND_NS

    def component(self, key: str) -> Value:
        """Return a component such as ``hour`` or ``offset``, or None if ``key`` is unknown."""
        key = canonical_name(key)
        value = _time_component(self.ns, key)
        return _offset_component(self.offset, None, key) if value is None else value

    def plus(self, duration: Duration) -> Time:
        """Add a duration's time part, wrapping at midnight. Months and days are ignored."""
        return Time((self.ns + duration.time_ns) % DAY_NS, self.offset)

    def to_python(self) -> python_datetime.time:
        """Convert to ``datetime.time`` with a fixed offset, truncating to microseconds."""
        zone = python_datetime.timezone(python_datetime.timedelta(seconds=self.offset))
        return LocalTime(self.ns).to_python().replace(tzinfo=zone)


class LocalDateTime(_Moment, frozen=True, gc=False):
    """A date and time of day without a time zone."""

    _COUNTERPART = python_datetime.datetime

    days: int
    ns: int

    def text(self, with_seconds: bool = True) -> str:
        return f"{_format_date(self.days)}T{_format_time(self.ns, with_seconds)}"

    def sort_key(self) -> tuple[int, ...]:
        """Return a key that sorts chronologically."""
        return (self.days, self.ns)

    def _magnitude(self) -> int:
        return self.days * DAY_NS + self.ns

    def component(self, key: str) -> Value:
        """Return a date or time component, or None if ``key`` is unknown."""
        key = canonical_name(key)
        value = _date_component(self.days, key)
        return _time_component(self.ns, key) if value is None else value

    def plus(self, duration: Duration) -> LocalDateTime:
        """Add a duration's months, then its days, then its time part."""
        days = (add_months(self.days, duration.months) if duration.months else self.days) + duration.days
        carry, ns = divmod(self.ns + duration.time_ns, DAY_NS)
        return LocalDateTime(_checked_days(days + carry), ns)

    def to_python(self) -> python_datetime.datetime:
        """Convert to a naive ``datetime.datetime``, truncating to microseconds."""
        return _EPOCH + python_datetime.timedelta(self.days, 0, self.ns // 1000)

    def timestamp(self) -> float:
        """Return the seconds since 1970. As in Python, the time counts as one of this machine's zone."""
        return self.to_python().timestamp()


class DateTime(_Moment, frozen=True, gc=False):
    """An instant, stored as local ``days`` and ``ns``, a UTC ``offset`` in seconds and an optional IANA ``zone``."""

    _COUNTERPART = python_datetime.datetime

    days: int
    ns: int
    offset: int
    zone: str | None = None

    def text(self, with_seconds: bool = True) -> str:
        text = f"{_format_date(self.days)}T{_format_time(self.ns, with_seconds)}{format_offset(self.offset)}"
        return f"{text}[{self.zone}]" if self.zone else text

    def sort_key(self) -> tuple[int | str, ...]:
        """Return a key that sorts by instant, then by offset and zone name."""
        return (self.utc_ns(), self.offset, self.zone or "")

    def utc_ns(self) -> int:
        """Return the nanoseconds since 1970 in UTC."""
        return self.days * DAY_NS + self.ns - self.offset * SECOND_NS

    _magnitude = utc_ns

    def timestamp(self) -> float:
        """Return the seconds since 1970 in UTC."""
        return self.utc_ns() / SECOND_NS

    def component(self, key: str) -> Value:
        """Return a date, time, zone or epoch component, or None if ``key`` is unknown."""
        key = canonical_name(key)
        value = _date_component(self.days, key)
        if value is None:
            value = _time_component(self.ns, key)
        if value is None:
            value = _offset_component(self.offset, self.zone, key)
        if value is None and key == "epochSeconds":
            return self.utc_ns() // SECOND_NS
        if value is None and key == "epochMillis":
            return self.utc_ns() // 1_000_000
        return value

    def plus(self, duration: Duration) -> DateTime:
        """Add a duration: months and days on the local calendar, then the time part as elapsed time."""
        local = LocalDateTime(self.days, self.ns).plus(Duration(duration.months, duration.days))
        if not duration.months and not duration.days:
            start = self
        else:
            start = at_zone(local, self.zone if self.zone else self.offset, self.offset)
        return at_instant(start.utc_ns() + duration.time_ns, self.zone if self.zone else self.offset)

    def to_python(self) -> python_datetime.datetime:
        """Convert to an aware ``datetime.datetime``, truncating to microseconds."""
        local = LocalDateTime(self.days, self.ns).to_python()
        offset = python_datetime.timedelta(seconds=self.offset)
        if self.zone:
            zoned = local.replace(tzinfo=time_zone(self.zone))
            return zoned if zoned.utcoffset() == offset else zoned.replace(fold=1)
        return local.replace(tzinfo=python_datetime.timezone(offset))


Temporal: TypeAlias = Date | LocalTime | Time | LocalDateTime | DateTime
Zone: TypeAlias = str | int
"""A time zone: an IANA name or a fixed UTC offset in seconds."""


def days_of(value: Temporal) -> int:
    """Return a value's date in days since 1970; raise TypeMismatch if it has no date."""
    if isinstance(value, (LocalTime, Time)):
        raise TypeMismatch("A time has no date.")
    return value.days


def ns_of(value: Temporal) -> int:
    """Return a value's time of day in nanoseconds, or 0 for a date."""
    return 0 if isinstance(value, Date) else value.ns


def zone_of(value: Temporal) -> Zone | None:
    """Return a value's IANA zone name, or else its offset, or None for a local value."""
    if isinstance(value, DateTime):
        return value.zone if value.zone else value.offset
    return value.offset if isinstance(value, Time) else None


def _checked_days(days: int) -> int:
    check_range("year", civil_from_days(days)[0], -YEAR_MAX, YEAR_MAX)
    return days


def at_zone(local: LocalDateTime, zone: Zone, preferred_offset: int | None = None) -> DateTime:
    """Resolve a local date and time in ``zone`` to an instant.

    In an overlap, use ``preferred_offset`` if it applies, otherwise the earlier instant. In a gap, move the local time
    forward by the length of the gap.
    """
    if isinstance(zone, int):
        return DateTime(local.days, local.ns, zone)
    before, after = offsets_at_local(zone, local.days, local.ns)
    if before < after:
        return at_instant(local.days * DAY_NS + local.ns - before * SECOND_NS, zone)
    offset = after if preferred_offset == after else before
    return DateTime(local.days, local.ns, offset, time_zone(zone).key)


def at_instant(utc_ns: int, zone: Zone) -> DateTime:
    """Return the datetime in ``zone`` for an instant given in nanoseconds since 1970 in UTC."""
    days, ns = divmod(utc_ns, DAY_NS)
    offset = zone if isinstance(zone, int) else offset_at_instant(zone, days, ns)
    days, ns = divmod(utc_ns + offset * SECOND_NS, DAY_NS)
    return DateTime(_checked_days(days), ns, offset, None if isinstance(zone, int) else time_zone(zone).key)


def from_python(value: python_datetime.date | python_datetime.time | python_datetime.timedelta) -> Value:
    """Convert an object of Python's ``datetime`` module to a MemQL value."""
    if isinstance(value, python_datetime.timedelta):
        return as_duration(value)
    if isinstance(value, python_datetime.datetime):
        days = value.toordinal() - _EPOCH_ORDINAL
        ns = _python_time_ns(value)
        offset = value.utcoffset()
        if offset is None:
            return LocalDateTime(days, ns)
        seconds = int(offset.total_seconds())
        if type(value.tzinfo) is python_datetime.timezone:  # a fixed offset
            return DateTime(days, ns, seconds, None)
        # Normalise via the instant, because Python allows local times that fall into a daylight saving gap.
        moment = days * DAY_NS + ns - seconds * SECOND_NS
        return at_instant(moment, getattr(value.tzinfo, "key", None) or seconds)
    if isinstance(value, python_datetime.date):
        return Date(value.toordinal() - _EPOCH_ORDINAL)
    offset = value.utcoffset()
    ns = _python_time_ns(value)
    return LocalTime(ns) if offset is None else Time(ns, int(offset.total_seconds()))


def _python_time_ns(value: python_datetime.time | python_datetime.datetime) -> int:
    seconds = value.hour * 3600 + value.minute * 60 + value.second
    return seconds * SECOND_NS + value.microsecond * 1000 + getattr(value, "nanosecond", 0)  # as pandas has


__all__ = [
    "Date",
    "DateTime",
    "Duration",
    "LocalDateTime",
    "LocalTime",
    "Temporal",
    "Time",
    "Zone",
    "at_instant",
    "at_zone",
    "days_of",
    "format_offset",
    "from_python",
    "ns_of",
    "zone_of",
]
