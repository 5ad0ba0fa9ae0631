"""The times that depend on the store's time zone: the days of memories, and inputs without a zone.

See ``memql.time_zone`` for the zone itself. Without one, times without a zone are in UTC, and a memory's day is that of
its own offset.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any, Final

from memoradb.core.errors import ArgumentError, MemoraDBError, MemQLError
from memoradb.core.temporal.calendar import DAY_NS, SECOND_NS
from memoradb.core.temporal.datetimes import Date, DateTime, LocalDateTime, at_instant, at_zone
from memoradb.core.temporal.parse import parse_datetime

_CLOCK: Final = r"(.+?),? (?:at )?(\d\d?)(?=:|\s?[ap]m)(?::([0-5]\d))?\s?([ap]m)?"
_ELAPSED: Final = r"(in )?(\d{1,6}|an?) (minute|hour)s?(?(1)| ago)"


def local(time: DateTime, zone: str | None) -> DateTime:
    """Return a time with the offset of a zone. The zone's name is left out, since few clients can parse it."""
    if zone is None or type(time) is not DateTime:  # plain MemQL may have written anything
        return time
    return _unnamed(at_instant(time.utc_ns(), zone))


def _unnamed(time: DateTime) -> DateTime:
    return DateTime(time.days, time.ns, time.offset)


def refers_to(text: str, said: DateTime, zone: str | None) -> list[str] | None:
    """Return the value of the property ``refers_to`` for a text and the time at which it was said."""
    from .text import dates

    return dates.referred(text, local(said, zone).days) if type(said) is DateTime else None


def days_meant(text: str, said: object, zone: str | None) -> list[str]:
    """Return the days that tell a text from the same words at another time; none for a standing fact."""
    from .text import dates

    return dates.days_meant(text, local(said, zone).days) if type(said) is DateTime else []


def referred(stored: object) -> list[str]:
    """Return the periods of a stored ``refers_to``, or none if it is not a list."""
    return [str(period) for period in stored] if isinstance(stored, list) else []


def moment_of(value: object, now: DateTime | None, zone: str | None) -> DateTime | None:
    """Convert an input to a time, or return None. A day or a longer period stands for its start.

    >>> now = parse_datetime("2026-03-11T02:00Z", 0)
    >>> print(moment_of("tomorrow at 5pm", now, "America/Los_Angeles"))
    2026-03-11T17:00-07:00
    """
    if isinstance(value, Date | LocalDateTime):
        return _unnamed(at_zone(LocalDateTime(value.days, 0) if isinstance(value, Date) else value, zone or 0))
    if not isinstance(value, str):
        return None
    try:
        found = parse_datetime(value.strip().replace(" ", "T", 1), zone or 0)
    except MemoraDBError:
        return now and _in_words(" ".join(value[:100].lower().split()), local(now, zone), zone)
    return found if "[" in value else _unnamed(found)


def _in_words(text: str, now: DateTime, zone: str | None) -> DateTime | None:
    from .text.dates import mentions

    if text == "now":
        return now
    if match := re.fullmatch(_ELAPSED, text):
        seconds = (int(match[2]) if match[2].isdigit() else 1) * (60 if match[3] == "minute" else 3_600)
        return local(at_instant(now.utc_ns() + (seconds if match[1] else -seconds) * SECOND_NS, 0), zone)
    ns = 0
    if match := re.fullmatch(_CLOCK, text):
        text, hour = match[1], int(match[2])
        if match[4] and not 1 <= hour <= 12:
            return None
        hour = hour % 12 + 12 * (match[4] == "pm") if match[4] else hour
        ns = (hour * 60 + int(match[3] or 0)) * 60 * SECOND_NS
    days = {one.days[0] for one in mentions(text, now.days, is_input=True) if one.text == text}
    if len(days) > 1:
        raise ArgumentError(f"{text!r} may be past or to come.", hint="Add `last`, `next` or the year.")
    return _unnamed(at_zone(LocalDateTime(days.pop(), ns), zone or 0)) if days and ns < DAY_NS else None


def end_of_days(value: object, start: DateTime, now: DateTime, zone: str | None) -> DateTime:
    """Return the end of the days that an input names, given its ``start``. One with a time of day ends at once."""
    from .text.dates import mentions

    if isinstance(value, Date):
        last = value.days
    else:
        text = " ".join(value[:100].lower().split()) if isinstance(value, str) else ""
        named = mentions(text, local(now, zone).days, is_input=True)
        last = next((mention.days[1] for mention in named if mention.text == text), None)
    return start if last is None else _unnamed(at_zone(LocalDateTime(last + 1, 0), zone or 0))


def bound(time: DateTime) -> DateTime:
    """Return the least datetime of an instant, for ``>=`` and ``<``: MemQL orders equal instants by their offsets."""
    try:
        return at_instant(time.utc_ns(), -18 * 3_600)
    except MemQLError:  # the first hours of the calendar
        return time


def check_period(since: DateTime | None, until: DateTime | None) -> None:
    """Raise ``ArgumentError`` if a period ends before it begins."""
    if since is not None and until is not None and until.utc_ns() < since.utc_ns():
        raise ArgumentError(f"`until`, {until}, is before `since`, {since}.")


def is_announced(memory: Mapping[str, Any], now_ns: int) -> bool:
    """Return whether a memory is to hold only from a later time. Its ``at`` alone may come from a faster clock."""
    start = memory.get("valid_from")
    return isinstance(start, DateTime) and start != memory.get("at") and start.utc_ns() > now_ns


def has_passed(end: object, now_ns: int) -> bool:
    """Return whether a ``valid_to`` has been reached. A current memory then counts as ended, whatever its status."""
    return isinstance(end, DateTime) and end.utc_ns() <= now_ns
