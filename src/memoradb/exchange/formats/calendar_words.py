"""Write a calendar's times and rules in English, in the forms in which recall finds days and recurrences."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from datetime import date, datetime
from typing import Any, Final

from memoradb.memory.text.date_words import WEEKDAYS

from .days import MONTHS

_DAYS: Final = {name[:2].upper(): name.title() for name in WEEKDAYS}
_UNITS: Final = {
    "SECONDLY": "second", "MINUTELY": "minute", "HOURLY": "hour", "DAILY": "day", "WEEKLY": "week", "MONTHLY": "month",
    "YEARLY": "year",
}  # fmt: skip
_PLACES: Final = {1: "first", 2: "second", 3: "third", 4: "fourth", 5: "fifth", -1: "last", -2: "second last"}
_WORDED: Final = ("FREQ", "INTERVAL", "UNTIL", "COUNT", "WKST", "BYDAY", "BYMONTH", "BYMONTHDAY", "BYSETPOS")


def listed(names: Sequence[str]) -> str:
    """Join names with commas and a last "and"."""
    return " and ".join(filter(None, (", ".join(names[:-1]), *names[-1:])))


def span_in_words(start: date, end: date | None = None) -> str:
    """Write a day or a time, and its inclusive end.

    >>> span_in_words(datetime(2025, 3, 21, 9), datetime(2025, 3, 21, 10))
    '21 March 2025 at 09:00 to 10:00'
    """
    words = f"{_day(start)} at {start:%H:%M}" if isinstance(start, datetime) else _day(start)
    if end and end.toordinal() > start.toordinal():
        return f"{words} to {span_in_words(end)}"
    is_later = isinstance(end, datetime) and end.isoformat() > start.isoformat()
    return f"{words} to {end:%H:%M}" if is_later else words


def rule_in_words(rule: Mapping[str, list[Any]], start: date) -> str:
    """Write a recurrence rule. Recall takes "every Friday" and "every year" as endless, so only such series say that.

    >>> rule_in_words({"FREQ": ["MONTHLY"], "BYDAY": ["-1FR"], "COUNT": [3]}, date(2025, 3, 28))
    'repeated by the month (last Friday), 3 times'
    """
    unit, interval = _UNITS[rule["FREQ"][0].upper()], rule.get("INTERVAL", [1])[0]
    days = [
        f"{_place(int(day[:-2])) if day[:-2] else ''} {_DAYS[day[-2:].upper()]}".strip()
        for day in rule.get("BYDAY", ())
    ]
    if unit == "week" and not days:
        days = [WEEKDAYS[start.weekday()].title()]
    limits = [
        listed(days),
        listed([f"day {day}" if day > 0 else f"{_place(day)} day" for day in rule.get("BYMONTHDAY", ())]),
        listed([f"in {MONTHS[int(month) - 1].title()}" for month in rule.get("BYMONTH", ())]),
        listed([f"the {_place(place)} of these" for place in rule.get("BYSETPOS", ())]),
        *(f"{name}={','.join(map(str, values))}" for name, values in rule.items() if name not in _WORDED),
    ]
    is_regular = interval == 1 and "UNTIL" not in rule and "COUNT" not in rule
    if is_regular and unit == "week" and not any(limits[1:]):
        return f"repeated every {listed(days)}"
    if is_regular and not days:
        words = f"repeated every {unit}"
    else:
        words = f"repeated by the {unit}" if interval == 1 else f"repeated every {interval} {unit}s"
    if any(limits):
        words += f" ({', '.join(filter(None, limits))})"
    for until in rule.get("UNTIL", ()):
        if (
            isinstance(until, datetime)
            and isinstance(start, datetime)
            and until.tzinfo
            and start.tzinfo
            and until.year < 9999
        ):
            until = until.astimezone(start.tzinfo)
        words += f", until {_day(until)}"
    return f"{words}, {rule['COUNT'][0]} times" if "COUNT" in rule else words


def _day(day: date) -> str:
    return f"{day.day} {MONTHS[day.month - 1].title()} {day.year}"  # whatever the locale, as keys depend on it


def _place(number: int) -> str:
    return _PLACES.get(number) or (f"number {number}" if number > 0 else f"number {-number} from the end")
