"""Write and read temporal values by the patterns of Java's ``DateTimeFormatter``, with English names."""

from __future__ import annotations

import re
from functools import lru_cache
from typing import Final

from memoradb.core.calendar import check_range, date_days, week_start, zone
from memoradb.core.errors import ArgumentError
from memoradb.core.temporal import DateTime, Duration, LocalDateTime, at_zone, format_offset
from memoradb.core.temporal_parse import parse_zone
from memoradb.core.values import Value

_MONTHS: Final = "January February March April May June July August September October November December".split()
_DAYS: Final = "Monday Tuesday Wednesday Thursday Friday Saturday Sunday".split()
_COMPONENTS: Final = {
    **dict.fromkeys("yu", "year"),
    **dict.fromkeys("ML", "month"),
    **dict.fromkeys("HhKk", "hour"),
    **{"Y": "weekYear", "w": "week", "d": "day", "D": "ordinalDay", "Q": "quarter"},
    **{"m": "minute", "s": "second", "n": "nanosecond"},
}
_OF_DURATIONS: Final = {"year": "years", "month": "monthsOfYear", "week": "weeks", "day": "days", "hour": "hours"} | {
    "minute": "minutesOfHour",
    "second": "secondsOfMinute",
    "nanosecond": "nanosecondsOfSecond",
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
_DATE, _TIME, _ISO_TIME = "yyyy-MM-dd", "HH:mm:ss", "HH:mm[:ss]f"
_NAMED: Final = {
    **dict.fromkeys(("date", "iso_date", "iso_local_date", "year_month_day"), _DATE),
    **dict.fromkeys(("basic_date", "basic_iso_date"), "yyyyMMdd"),
    **dict.fromkeys(("iso_local_time", "hour_minute_second"), _ISO_TIME),
    **dict.fromkeys(("iso_time", "iso_offset_time"), f"{_ISO_TIME}[XXX]"),
    **dict.fromkeys(("iso_local_date_time", "date_hour_minute_second"), f"{_DATE}'T'{_ISO_TIME}"),
    **dict.fromkeys(("iso_offset_date_time", "iso_instant"), f"{_DATE}'T'{_ISO_TIME}XXX"),
    **dict.fromkeys(("iso_date_time", "iso_zoned_date_time"), f"{_DATE}'T'{_ISO_TIME}[XXX]['['r']']"),
    "date_time": f"{_DATE}'T'{_TIME}.SSSXXX",
    "date_time_no_millis": f"{_DATE}'T'{_TIME}XXX",
    **{"year": "yyyy", "year_month": "yyyy-MM", "hour": "HH", "hour_minute": "HH:mm", "date_hour": f"{_DATE}'T'HH"},
    "date_hour_minute": f"{_DATE}'T'HH:mm",
    "basic_date_time": "yyyyMMdd'T'HHmmss.SSSXX",
    "rfc_1123_date_time": f"EEE, d MMM yyyy {_TIME} z",
}
"""Named formats. They use two letters that Java lacks: ``f`` for a fraction if there is one, and ``r`` for a region."""


@lru_cache(maxsize=64)
def _tokens(pattern: str) -> list[tuple[str, str]]:
    """Split a pattern into (field or bracket, literal text), one of which is empty."""
    found = []
    known = "".join(_COMPONENTS) + _ZONES + "ESa[]" + "fr" * (pattern.lower() in _NAMED)
    for token in re.finditer(r"(?s)'((?:[^']|'')*)'|(([A-Za-z])\3{0,8}|[][])|.", _NAMED.get(pattern.lower(), pattern)):
        if token[2] and token[2][0] not in known:
            raise ArgumentError(f"The date pattern has the letter `{token[2][0]}`.", hint=f"It may have {known}.")
        found.append((token[2], "") if token[2] else ("", (token[1] or token[0]).replace("''", "'")))
    return found


def zone_named(name: str) -> Value:
    """Return the zone with a name, offset or abbreviation; UTC for an empty one."""
    if name in _ABBREVIATIONS:
        return _ABBREVIATIONS[name] * 3600
    return parse_zone(re.sub(r"^(GMT|UTC)(?=[+-])", "", name)) or 0


def _component(value: Value, name: str) -> int:
    if (found := value.component(_OF_DURATIONS.get(name, name) if type(value) is Duration else name)) is None:
        raise ArgumentError(f"The pattern asks for `{name}`, which {value} does not have.")
    return found


def _written(value: Value, field: str) -> str:
    letter, width = field[0], len(field)
    if letter in _ZONES + "r":
        offset, name = format_offset(_component(value, "offsetSeconds")), getattr(value, "zone", None)
        if letter == "r" and not name:
            raise ArgumentError("The value has no region.")
        if letter == "z" and name and width < 4:
            return zone(name).tzname(value.to_python().replace(tzinfo=None)) or name
        if letter in "zVr" or (letter == "X" and offset == "Z"):
            return name if name and letter != "X" else "UTC" if (letter, offset) == ("z", "Z") else offset
        offset = offset.replace("Z", "+00:00")
        offset = offset.removesuffix(":00") if width == 1 and letter != "Z" else offset
        return offset if width > (3 if letter == "Z" else 2) else offset.replace(":", "")
    if letter in "Sf":
        digits = f"{_component(value, 'nanosecond'):09}"
        return digits[:width] if letter == "S" else f".{digits}".rstrip("0").rstrip(".")
    if letter == "a":
        return "AM" if _component(value, "hour") < 12 else "PM"
    if letter == "E" or (letter in "ML" and width > 2):
        name = _DAYS[_component(value, "dayOfWeek") - 1] if letter == "E" else _MONTHS[_component(value, "month") - 1]
        return name if width == 4 else name[:3]
    number = _component(value, _COMPONENTS[letter])
    number = {"h": number % 12 or 12, "K": number % 12, "k": number or 24}.get(letter, number)
    return f"{number % 100 if width == 2 and letter in 'yuY' else number:0{width}}"


def write(value: Value, pattern: str) -> str:
    """Format a temporal value. A part in brackets is left out if the value lacks one of its fields."""
    parts: list[list[str] | None] = [[]]
    for field, literal in _tokens(pattern):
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
    for (field, literal), (following, _) in zip(tokens, [*tokens[1:], ("", "")], strict=True):
        if field in ("", "[", "]"):
            source += {"": re.escape(literal), "[": "(?:", "]": ")?+"}[field]
            continue
        fields.append(field)
        if field[0] in _ZONES + "r":
            source += f"((?>{_ZONE_TEXT}))"
        elif field[0] in "Ea" or (field[0] in "ML" and len(field) > 2):
            source += "([A-Za-z]++)"
        else:  # a number that another follows at once has its exact width
            is_exact = following[:1] in (*_COMPONENTS, "S") and not following.startswith("MMM")
            source += r"((?:\.\d++)?+)" if field == "f" else rf"(\d{{{len(field)}}})" if is_exact else r"(\d{1,9}+)"
    if sum((field == "[") - (field == "]") for field, _ in tokens) or source.startswith(")"):
        raise ArgumentError("The brackets of the date pattern do not match.")
    return re.compile(source), fields


def read(text: str, pattern: str) -> dict[str, Value]:
    """Return the components that a text gives. What follows the pattern is ignored, as by ``SimpleDateFormat``."""
    reader, fields = _reader(pattern)
    if (found := reader.match(text)) is None:
        raise ArgumentError(f"The text {text[:100]!r} does not fit the pattern {pattern[:100]!r}.")
    parts: dict[str, Value] = {}
    is_afternoon = None
    for field, piece in zip(fields, found.groups(), strict=True):
        letter = field[0]
        if not piece:
            continue
        if letter in _ZONES + "r":
            parts["timezone"] = zone_named(piece)
        elif letter in "Sf":
            parts["nanosecond"] = int(piece.lstrip(".").ljust(9, "0")[:9])
        elif letter == "a":
            is_afternoon = ("AM", "PM").index(piece.upper())
        elif letter == "E":
            parts["dayOfWeek"] = [day[:3] for day in _DAYS].index(piece[:3].title()) + 1
        elif piece.isalpha():
            parts["month"] = [month[:3] for month in _MONTHS].index(piece[:3].title()) + 1
        elif letter in "yuY" and len(piece) == 2 >= len(field):
            parts[_COMPONENTS[letter]] = int(piece) + (1900 if int(piece) >= 69 else 2000)
        else:
            parts[_COMPONENTS[letter]] = int(piece) % {"h": 12, "k": 24}.get(letter, 1 << 62)
    if is_afternoon and "hour" in parts:
        parts["hour"] = parts["hour"] % 12 + 12
    return parts


def parse(text: str, pattern: str, default_zone: str = "") -> DateTime:
    """Read a moment. Missing components are those of the start of 1970."""
    parts = read(text, pattern)
    year = parts.get("year", parts.get("weekYear", 1970))
    days = date_days(year, parts.get("month", 1), parts.get("day", 1)) + parts.get("ordinalDay", 1) - 1
    if "week" in parts and "day" not in parts:
        days = week_start(year) + 7 * (parts["week"] - 1) + parts.get("dayOfWeek", 1) - 1
    seconds = 0
    for name, size in (("hour", 24), ("minute", 60), ("second", 60)):
        seconds = seconds * size + check_range(name, parts.get(name, 0), 0, size - 1)
    local = LocalDateTime(days, seconds * 10**9 + parts.get("nanosecond", 0))
    return at_zone(local, parts.get("timezone", zone_named(default_zone)))
