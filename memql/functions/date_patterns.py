"""Write and read temporal values by the patterns of Java's ``DateTimeFormatter``, with English names."""

from __future__ import annotations

import re
from collections.abc import Sequence
from functools import lru_cache
from itertools import pairwise
from typing import Final

from memoradb.core.errors import ArgumentError
from memoradb.core.temporal.calendar import check_range, date_days, week_start, zone
from memoradb.core.temporal.datetimes import DateTime, Duration, LocalDateTime, at_instant, at_zone, format_offset
from memoradb.core.temporal.parse import parse_zone
from memoradb.core.values import Value

_MONTHS: Final = "January February March April May June July August September October November December".split()
_DAYS: Final = "Monday Tuesday Wednesday Thursday Friday Saturday Sunday".split()
_COMPONENTS: Final = {
    **dict.fromkeys("yu", "year"),
    **dict.fromkeys("ML", "month"),
    **dict.fromkeys("HhKk", "hour"),
    **dict.fromkeys("Qq", "quarter"),
    **{"Y": "weekYear", "w": "week", "d": "day", "D": "ordinalDay", "e": "dayOfWeek"},
    **{"m": "minute", "s": "second", "n": "nanosecond"},
}
_OF_DURATIONS: Final = {
    **dict.fromkeys("yYu", "years"),
    **dict.fromkeys("Qq", "quartersOfYear"),
    **dict.fromkeys("ML", "monthsOfYear"),
    **dict.fromkeys("wW", "weeks"),
    **dict.fromkeys("dD", "days"),
    **dict.fromkeys("HhKk", "hours"),
    **dict.fromkeys("nSfI", "nanosecondsOfSecond"),
    **{"e": "daysOfWeek", "m": "minutesOfHour", "s": "secondsOfMinute", "A": "milliseconds", "N": "nanoseconds"},
}
_ZONES: Final = "XxZzV"
_ZONE_TEXT: Final = r"[+-]\d\d(?::?\d\d)?|(?:GMT|UTC)[+-]\d\d:\d\d|[A-Za-z][\w/+-]*"
_ABBREVIATIONS: Final = {
    "PST": -8,
    "PDT": -7,
    "MDT": -6,
    "CST": -6,
    "CDT": -5,
    "EDT": -4,
    "CEST": 2,
    "BST": 1,
    "JST": 9,
}
"""Hours east of UTC for common abbreviations that are not names of zones."""
_OWN_LETTERS: Final = "fgorR"
"""Letters that only named formats have.

``f`` is a fraction of a second if there is one, and ``g`` the same in groups of three digits. ``o`` is an offset if
there is one, with a colon for ``ooo``. ``r`` is a region, and ``R`` an offset or GMT.
"""
_DATE, _TIME, _ISO_TIME = "yyyy-MM-dd", "HH:mm:ss", "HH:mm[:ss]f"
_WEEK_DATE: Final = "YYYY-'W'ww-e"


def _with_times(name: str, start: str, time: str) -> dict[str, str]:
    """Return two of Elasticsearch's formats, which end in a time with and without milliseconds."""
    return {name: f"{start}{time}.SSSZ", f"{name}_no_millis": f"{start}{time}Z"}


_NAMED: Final = {
    # the constants of DateTimeFormatter
    "basic_iso_date": "yyyyMMddo",
    "iso_date": f"{_DATE}ooo",
    "iso_local_date": _DATE,
    "iso_offset_date": f"{_DATE}XXX",
    "iso_ordinal_date": "yyyy-DDDooo",
    "iso_week_date": f"{_WEEK_DATE}ooo",
    "iso_time": f"{_ISO_TIME}ooo",
    "iso_local_time": _ISO_TIME,
    "iso_offset_time": f"{_ISO_TIME}XXX",
    "iso_date_time": f"{_DATE}'T'{_ISO_TIME}ooo['['r']']",
    "iso_local_date_time": f"{_DATE}'T'{_ISO_TIME}",
    "iso_offset_date_time": f"{_DATE}'T'{_ISO_TIME}XXX",
    "iso_zoned_date_time": f"{_DATE}'T'{_ISO_TIME}ooo['['r']']",
    "iso_instant": f"{_DATE}'T'HH:mm[:ss]gXXX",
    "rfc_1123_date_time": "[EEE, ]d MMM yyyy HH:mm[:ss] R",
    # the formats of Elasticsearch
    "year": "yyyy",
    "year_month": "yyyy-MM",
    "year_month_day": _DATE,
    "date": _DATE,
    "basic_date": "yyyyMMdd",
    "ordinal_date": "yyyy-DDD",
    "basic_ordinal_date": "yyyyDDD",
    "weekyear": "YYYY",
    "weekyear_week": "YYYY-'W'ww",
    "weekyear_week_day": _WEEK_DATE,
    "week_date": _WEEK_DATE,
    "basic_week_date": "YYYY'W'wwe",
    "hour": "HH",
    "hour_minute": "HH:mm",
    "hour_minute_second": _TIME,
    "hour_minute_second_fraction": f"{_TIME}.SSS",
    "hour_minute_second_millis": f"{_TIME}.SSS",
    "date_hour": f"{_DATE}'T'HH",
    "date_hour_minute": f"{_DATE}'T'HH:mm",
    "date_hour_minute_second": f"{_DATE}'T'{_TIME}",
    "date_hour_minute_second_fraction": f"{_DATE}'T'{_TIME}.SSS",
    "date_hour_minute_second_millis": f"{_DATE}'T'{_TIME}.SSS",
    **_with_times("time", "", _TIME),
    **_with_times("t_time", "'T'", _TIME),
    **_with_times("date_time", f"{_DATE}'T'", _TIME),
    **_with_times("ordinal_date_time", "yyyy-DDD'T'", _TIME),
    **_with_times("week_date_time", f"{_WEEK_DATE}'T'", _TIME),
    **_with_times("basic_time", "", "HHmmss"),
    **_with_times("basic_t_time", "'T'", "HHmmss"),
    **_with_times("basic_date_time", "yyyyMMdd'T'", "HHmmss"),
    **_with_times("basic_ordinal_date_time", "yyyyDDD'T'", "HHmmss"),
    **_with_times("basic_week_date_time", "YYYY'W'wwe'T'", "HHmmss"),
}
"""The patterns of the named formats."""


@lru_cache(maxsize=64)
def _tokens(pattern: str, is_duration: bool = False) -> list[tuple[str, str]]:
    """Split a pattern into (field or bracket, literal text), one of which is empty."""
    found, depth = [], 0
    letters = "".join(_OF_DURATIONS).replace("f", "") if is_duration else "".join(_COMPONENTS) + _ZONES + "ESa"
    known = letters + "[]" + (_OWN_LETTERS + _ZONES if pattern.lower() in _NAMED else "")
    for token in re.finditer(r"(?s)'((?:[^']|'')*)'|(([A-Za-z])\3{0,8}|[][])|.", _NAMED.get(pattern.lower(), pattern)):
        quoted, field = token[1], token[2]
        if field and field[0] in known:
            found.append((field, ""))
        elif field and not is_duration:  # in the pattern of a duration, any other letter stands for itself
            hint = f"It may have {letters}, or be the name of a format, such as `iso_date_time`."
            raise ArgumentError(f"The date pattern has the letter `{field[0]}`.", hint=hint)
        else:
            found.append(("", (quoted or token[0]).replace("''", "'")))
        depth += (field == "[") - (field == "]")
        if depth < 0:
            raise ArgumentError("The brackets of the date pattern do not match.")
    return found


def zone_named(name: str) -> Value:
    """Return the zone with a name, offset or abbreviation; UTC for an empty one."""
    if name in _ABBREVIATIONS:
        return _ABBREVIATIONS[name] * 3600
    return parse_zone(re.sub(r"^(GMT|UTC)(?=[+-])", "", name)) or 0


def _component(value: Value, name: str) -> int:
    if (found := value.component(name)) is None:
        raise ArgumentError(f"The pattern asks for `{name}`, which {value} does not have.")
    return found


def _is_name(field: str) -> bool:
    """Return whether a field is the name of a month or of a day."""
    return field[0] == "E" or (field[0] in "MLe" and len(field) > 2)


def _fraction(nanoseconds: int, field: str) -> str:
    """Write the first digits of a fraction of a second or, for ``f``, ``g`` and ``I``, a point and all that count."""
    digits = f"{nanoseconds:09}"
    if field[0] in "Sn":
        return digits[: len(field)]
    length = len(digits.rstrip("0"))
    if field == "g":
        length += -length % 3
    return f".{digits[:length]}" if length else ""


def _written(value: Value, field: str) -> str:
    letter, width = field[0], len(field)
    if letter in _OF_DURATIONS and type(value) is Duration:
        number = _component(value, _OF_DURATIONS[letter])
        return _fraction(number, field) if letter in "nSfI" else f"{number:0{width}}"
    if letter == "o":
        return "" if value.component("offsetSeconds") is None else _written(value, "XXX" if width == 3 else "XX")
    if letter == "R":
        return _written(value, "Z") if _component(value, "offsetSeconds") else "GMT"
    if letter in _ZONES + "r":
        offset, name = format_offset(_component(value, "offsetSeconds")), getattr(value, "zone", None)
        if letter == "r" and not name:
            raise ArgumentError("The value has no region.")
        if letter == "z" and name and width < 4 and isinstance(value, DateTime):
            return zone(name).tzname(value.to_python().replace(tzinfo=None)) or name
        if letter in "zVr" or (letter == "X" and offset == "Z"):
            return name if name and letter != "X" else "UTC" if (letter, offset) == ("z", "Z") else offset
        offset = offset.replace("Z", "+00:00")
        offset = offset.removesuffix(":00") if width == 1 and letter != "Z" else offset
        return offset if width > (3 if letter == "Z" else 2) else offset.replace(":", "")
    if letter in "Sfg":
        return _fraction(_component(value, "nanosecond"), field)
    if letter == "a":
        return "AM" if _component(value, "hour") < 12 else "PM"
    if _is_name(field):
        name = _MONTHS[_component(value, "month") - 1] if letter in "ML" else _DAYS[_component(value, "dayOfWeek") - 1]
        return name if width == 4 else name[:3]
    number = _component(value, _COMPONENTS[letter])
    if letter in "Qq" and width in (3, 4):
        return f"Q{number}" if width == 3 else f"{number}{('st', 'nd', 'rd', 'th')[number - 1]} quarter"
    number = {"h": number % 12 or 12, "K": number % 12, "k": number or 24}.get(letter, number)
    return f"{number % 100 if width == 2 and letter in 'yuY' else number:0{width}}"


def write(value: Value, pattern: str) -> str:
    """Format a temporal value. A part in brackets is left out if the value lacks one of its fields."""
    parts: list[list[str] | None] = [[]]
    if pattern.lower() == "iso_instant" and type(value) is DateTime:
        value = at_instant(value.component("epochSeconds") * 10**9 + value.component("nanosecond"), 0)
    for field, literal in _tokens(pattern, type(value) is Duration):
        if field == "[":
            parts.append([])
            continue
        try:
            text = "".join(parts.pop() or ()) if field == "]" else _written(value, field) if field else literal
        except ArgumentError:
            if len(parts) == 1:
                raise
            parts[-1] = None
        else:
            if (part := parts[-1]) is not None:
                part.append(text)
    return "".join(text for part in parts for text in part or ())


@lru_cache(maxsize=64)
def _reader(pattern: str) -> tuple[re.Pattern[str], list[str]]:
    tokens, source, fields = _tokens(pattern), "", []
    for (field, literal), (following, _) in pairwise([*tokens, ("", "")]):
        if field in ("", "[", "]"):
            source += {"": re.escape(literal), "[": "(?:", "]": ")?+"}[field]
            continue
        fields.append(field)
        if field[0] in _ZONES + "rR":
            source += f"((?>{_ZONE_TEXT}))"
        elif field[0] == "o":
            source += r"(Z|[+-]\d\d(?::?\d\d)?)?+"
        elif field[0] in "fg":
            source += r"(\.\d++)?+"
        elif field[0] == "a" or _is_name(field):
            source += "([A-Za-z]++)"
        else:  # a number that another follows at once has its exact width
            is_exact = following[:1] in (*_COMPONENTS, "S") and not _is_name(following)
            source += rf"(\d{{{len(field)}}})" if is_exact else r"(\d{1,9}+)"
    if sum((field == "[") - (field == "]") for field, _ in tokens):
        raise ArgumentError("The brackets of the date pattern do not match.")
    return re.compile(source), fields


def _place(word: str, names: Sequence[str]) -> int:
    """Return the place, from 1, of the name that has the first three letters of a word."""
    for place, name in enumerate(names, 1):
        if name[:3].lower() == word[:3].lower():
            return place
    raise ArgumentError(f"`{word[:100]}` is none of {', '.join(names)}.")


def read(text: str, pattern: str, is_strict: bool = False) -> dict[str, Value]:
    """Return the components that a text gives.

    By default, as by ``SimpleDateFormat``, what follows the pattern is ignored, and a year of two digits may be before
    2000. With ``is_strict``, as by ``DateTimeFormatter``, neither is so.
    """
    reader, fields = _reader(pattern)
    if (found := (reader.fullmatch if is_strict else reader.match)(text)) is None:
        raise ArgumentError(f"The text {text[:100]!r} does not fit the pattern {pattern[:100]!r}.")
    parts: dict[str, Value] = {}
    is_afternoon = None
    for field, piece in zip(fields, found.groups(), strict=True):
        letter = field[0]
        if not piece:
            continue
        if letter in _ZONES + "orR":
            parts["timezone"] = zone_named(piece)
        elif letter in "Sfg":
            parts["nanosecond"] = int(piece.lstrip(".").ljust(9, "0")[:9])
        elif letter == "a":
            is_afternoon = _place(piece, ["AM", "PM"]) == 2
        elif _is_name(field) and letter in "ML":
            parts["month"] = _place(piece, _MONTHS)
        elif _is_name(field):
            parts["dayOfWeek"] = _place(piece, _DAYS)
        elif letter in "yuY" and len(piece) == 2 >= len(field):
            parts[_COMPONENTS[letter]] = int(piece) + (1900 if int(piece) >= 69 and not is_strict else 2000)
        else:
            parts[_COMPONENTS[letter]] = int(piece) % {"h": 12, "k": 24}.get(letter, 1 << 62)
    if is_afternoon and "hour" in parts:
        parts["hour"] = parts["hour"] % 12 + 12
    return parts


def local_time(parts: dict[str, Value]) -> LocalDateTime:
    """Put components together. Missing ones are those of the start of 1970."""
    year = parts.get("year", parts.get("weekYear", 1970))
    days = date_days(year, parts.get("month", 1), parts.get("day", 1)) + parts.get("ordinalDay", 1) - 1
    if "week" in parts and "day" not in parts:
        days = week_start(year) + 7 * (parts["week"] - 1) + parts.get("dayOfWeek", 1) - 1
    seconds = 0
    for name, size in (("hour", 24), ("minute", 60), ("second", 60)):
        seconds = seconds * size + check_range(name, parts.get(name, 0), 0, size - 1)
    return LocalDateTime(days, seconds * 10**9 + parts.get("nanosecond", 0))


def parse(text: str, pattern: str, default_zone: str = "") -> DateTime:
    """Read a moment."""
    parts = read(text, pattern)
    return at_zone(local_time(parts), parts.get("timezone", zone_named(default_zone)))
