"""Parsers for the ISO 8601 date and time formats that openCypher accepts, and for SQL's timestamps."""

from __future__ import annotations

import re
from typing import Final

from ..errors import ArgumentError
from ..text.lazy_patterns import lazy_pattern
from .calendar import (
    DAY_NS,
    OFFSET_MAX,
    SECOND_NS,
    check_range,
    date_days,
    days_from_civil,
    is_leap,
    iso_week,
    week_start,
)
from .datetimes import Date, DateTime, LocalDateTime, LocalTime, Time, Zone, at_zone

_DATE: Final = lazy_pattern(
    r"(?P<year>[+-]\d{1,9}|\d{4})"
    r"(?:-?W(?P<week>\d\d)(?:-?(?P<weekday>\d))?"
    r"|-?Q(?P<quarter>\d)(?:-?(?P<quarterday>\d\d))?"
    r"|-(?P<month>\d\d)(?:-(?P<day>\d\d))?"
    r"|-?(?P<ordinal>\d{3})"
    r"|(?P<month2>\d\d)(?P<day2>\d\d)?)?"
)
_TIME: Final = lazy_pattern(
    r"(?P<hour>\d\d)(?::?(?P<minute>\d\d)(?::?(?P<second>\d\d)(?:[.,](?P<fraction>\d{1,9}))?)?)?"
)
_ZONE: Final = lazy_pattern(r"(?P<utc>[Zz])?(?P<offset>[+-]\d\d(?::?\d\d(?::?\d\d)?)?)?(?:\[(?P<name>[^\]]{1,200})\])?")
_TIMESTAMP: Final = lazy_pattern(
    r"(?P<date>(?:[+-]\d{1,9}|\d{4})-\d\d-\d\d)[T ](?P<time>\d\d:[\d:.,]++) ?(?P<zone>UTC|[Zz+\[-].*)?"
)
"""A date and a time as SQL databases print them. Only these full forms may be separated by a space."""


def _bad(what: str, text: str) -> ArgumentError:
    return ArgumentError(f"`{text[:200]}` is not a {what}.")


def parse_days(text: str) -> int:
    """Parse a date into days since 1970."""
    found = _DATE.fullmatch(text)
    if not found:
        raise _bad("date", text)
    part = found.groupdict()
    year = int(part["year"])
    if part["week"]:
        return week_days(year, int(part["week"]), int(part["weekday"] or 1))
    if part["quarter"]:
        return quarter_days(year, int(part["quarter"]), int(part["quarterday"] or 1))
    if part["ordinal"]:
        return ordinal_days(year, int(part["ordinal"]))
    return date_days(year, int(part["month"] or part["month2"] or 1), int(part["day"] or part["day2"] or 1))


def week_days(year: int, week: int, day: int) -> int:
    """Convert an ISO week date to days since 1970; raise ArgumentError if the year has no such week."""
    check_range("week", week, 1, 53)
    check_range("dayOfWeek", day, 1, 7)
    days = week_start(year) + (week - 1) * 7 + day - 1
    if week == 53 and iso_week(days)[0] != year:
        raise ArgumentError(f"The year {year} has no week 53.")
    return days


def quarter_days(year: int, quarter: int, day: int) -> int:
    """Convert a day of a quarter to days since 1970."""
    check_range("quarter", quarter, 1, 4)
    start = date_days(year, quarter * 3 - 2, 1)
    following = days_from_civil(year + (quarter == 4), quarter * 3 % 12 + 1, 1)
    return start + check_range("dayOfQuarter", day, 1, following - start) - 1


def ordinal_days(year: int, day: int) -> int:
    """Convert a day of a year to days since 1970."""
    return date_days(year, 1, 1) + check_range("ordinalDay", day, 1, 366 if is_leap(year) else 365) - 1


def parse_time_ns(text: str) -> int:
    """Parse a time of day into nanoseconds since midnight."""
    found = _TIME.fullmatch(text)
    if not found:
        raise _bad("time", text)
    hour = check_range("hour", int(found["hour"]), 0, 23)
    minute = check_range("minute", int(found["minute"] or 0), 0, 59)
    second = check_range("second", int(found["second"] or 0), 0, 59)
    return (hour * 3600 + minute * 60 + second) * SECOND_NS + int((found["fraction"] or "0").ljust(9, "0"))


def parse_offset(text: str) -> int:
    """Parse ``+01``, ``+0100``, ``+01:00`` or ``+01:00:30`` into seconds."""
    digits = text[1:].replace(":", "")
    seconds = int(digits[:2]) * 3600 + int(digits[2:4] or 0) * 60 + int(digits[4:6] or 0)
    check_range("offset", seconds, 0, OFFSET_MAX)
    return -seconds if text[0] == "-" else seconds


def parse_zone(text: str) -> Zone | None:
    """Parse the zone suffix of a time or a bare IANA name; return None for empty text."""
    found = _ZONE.fullmatch(text)
    if not found:
        return text
    if found["name"]:
        return found["name"]
    if found["offset"]:
        return parse_offset(found["offset"])
    return 0 if found["utc"] else None


def _split_zone(text: str) -> tuple[str, Zone | None]:
    """Split a time into the text of its local part and its parsed zone."""
    place = re.search(r"[Zz+\[-]", text[:200])
    if not place:
        return text, None
    return text[: place.start()], parse_zone(text[place.start() :])


def is_timestamp(text: str) -> bool:
    """Return whether a text has the form of a full date and a time, such as ``2024-03-09 17:45:00``."""
    return _TIMESTAMP.fullmatch(text) is not None


def _split(text: str) -> tuple[str, str]:
    """Split a text into its date, and its time with the zone. A date alone means midnight."""
    if " " in text and (found := _TIMESTAMP.fullmatch(text)):
        zone = "Z" if found["zone"] == "UTC" else found["zone"] or ""
        return found["date"], found["time"] + zone
    # A zone's name may contain a T.
    before_name, bracket, name = text.partition("[")
    date, mark, time = before_name.partition("T")
    return date, (time if mark else "00") + bracket + name


def parse_date(text: str) -> Date:
    """Parse a date such as ``2015-07-21``, ``2015W302``, ``2015-202`` or ``2015-Q2-60``."""
    return Date(parse_days(text))


def parse_local_time(text: str) -> LocalTime:
    """Parse a local time such as ``21:40:32.142``. Trailing components are optional."""
    return LocalTime(parse_time_ns(text))


def parse_time(text: str, default: Zone) -> Time:
    """Parse a time with an optional UTC offset, which defaults to ``default``."""
    local, zone = _split_zone(text)
    zone = default if zone is None else zone
    if isinstance(zone, str):
        raise _bad("time (a time has an offset, not a named zone)", text)
    return Time(parse_time_ns(local), zone)


def parse_local_datetime(text: str) -> LocalDateTime:
    """Parse a date and time separated by ``T`` or a space. A date alone means midnight."""
    date, time = _split(text)
    return LocalDateTime(parse_days(date), parse_time_ns(time))


def parse_datetime(text: str, default: Zone) -> DateTime:
    """Parse a date, time and zone. An offset before a zone name resolves an ambiguous local time."""
    date, rest = _split(text)
    local, zone = _split_zone(rest)
    moment = LocalDateTime(parse_days(date), parse_time_ns(local))
    if not isinstance(zone, str):
        return at_zone(moment, default if zone is None else zone)
    # The offset in front of a zone's name, if any.
    written = parse_zone(rest[len(local) :].partition("[")[0])
    offset = written if isinstance(written, int) else None
    result = at_zone(moment, zone, offset)
    if offset is not None and result.offset != offset:
        raise ArgumentError(f"`{text}`: clocks in {zone} are not at that offset then; leave one of the two out.")
    return result


__all__ = ["DAY_NS", "parse_date", "parse_datetime", "parse_local_datetime", "parse_local_time", "parse_time"]
