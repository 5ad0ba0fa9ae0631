"""Durations, stored as separate months, days, seconds and nanoseconds.

A month has no fixed number of days, nor a day of seconds (daylight saving time). Only fractions are converted: a
fraction of a month becomes days using the mean Gregorian month (30.436875 days), and a fraction of a day seconds.
"""

from __future__ import annotations

from datetime import date, timedelta
from fractions import Fraction
from typing import Any, Final

from ..errors import ArgumentError, ArithmeticOverflow, TypeMismatch
from ..text.lazy_patterns import lazy_pattern
from ..values import INTEGER_MAX, INTEGER_MIN, Value
from .parts import canonical_keys, canonical_name
from .python import PythonLike

MONTH_DAYS: Final = Fraction(30436875, 1000000)
_MONTH_SECONDS: Final = int(MONTH_DAYS * 86_400)
SECOND_NS: Final = 1_000_000_000


def _trunc(value: int, by: int) -> int:
    return value // by if value >= 0 else -(-value // by)


def _rest(value: int, by: int) -> int:
    return value % by if value >= 0 else -(-value % by)


class Duration(PythonLike, frozen=True, gc=False):
    """A span of time. ``nanoseconds`` is always 0 to 999,999,999, so ``seconds`` is rounded down."""

    _COUNTERPART = timedelta

    months: int = 0
    days: int = 0
    seconds: int = 0
    nanoseconds: int = 0

    def __post_init__(self) -> None:
        for part in (self.months, self.days, self.seconds):
            if not INTEGER_MIN <= part <= INTEGER_MAX:
                raise ArithmeticOverflow("A duration's part does not fit 64 bits.")

    @property
    def time_ns(self) -> int:
        """The time part (seconds and nanoseconds) in nanoseconds."""
        return self.seconds * SECOND_NS + self.nanoseconds

    @staticmethod
    def of(months: int, days: int, time_ns: int) -> Duration:
        """Build a duration from months, days and a time part in nanoseconds."""
        return Duration(months, days, time_ns // SECOND_NS, time_ns % SECOND_NS)

    @staticmethod
    def cascading(months: Fraction, days: Fraction, seconds: Fraction) -> Duration:
        """Build a duration from fractional parts, carrying each fraction into the next smaller unit."""
        whole_months = int(months)
        days += (months - whole_months) * MONTH_DAYS
        whole_days = int(days)
        seconds += (days - whole_days) * 86_400
        return Duration.of(whole_months, whole_days, int(seconds * SECOND_NS))

    def plus(self, other: Duration) -> Duration:
        """Add two durations component by component."""
        return Duration.of(self.months + other.months, self.days + other.days, self.time_ns + other.time_ns)

    def negated(self) -> Duration:
        """Return the duration with every component negated."""
        return Duration.of(-self.months, -self.days, -self.time_ns)

    def times(self, factor: float) -> Duration:
        """Multiply by ``factor``, carrying fractions into smaller units."""
        by = fraction(factor)
        return Duration.cascading(self.months * by, self.days * by, Fraction(self.time_ns, SECOND_NS) * by)

    def divided(self, by: float) -> Duration:
        """Divide by a number, carrying fractions into smaller units."""
        inverse = 1 / fraction(by)
        return Duration.cascading(
            self.months * inverse, self.days * inverse, Fraction(self.time_ns, SECOND_NS) * inverse
        )

    def to_python(self) -> timedelta:
        """Convert to ``datetime.timedelta``, truncating to microseconds; raise ValueError if there are months."""
        if self.months:
            raise ValueError(f"{self} has months, whose length varies")
        return timedelta(self.days, self.seconds, self.nanoseconds // 1000)

    def total_seconds(self) -> float:
        """Return the length in seconds, with days of 24 hours and months of mean length."""
        return self._magnitude() / SECOND_NS

    def _magnitude(self) -> int:
        return (self.months * _MONTH_SECONDS + self.days * 86_400) * SECOND_NS + self.time_ns

    def _adopted(self, other: Any) -> Duration | None:
        return as_duration(other)

    def __add__(self, other: Duration | timedelta) -> Duration:
        return NotImplemented if (span := as_duration(other)) is None else self.plus(span)

    def __radd__(self, other: Any) -> Any:
        return other + self.to_python() if isinstance(other, date) else self.__add__(other)

    def __sub__(self, other: Duration | timedelta) -> Duration:
        return NotImplemented if (span := as_duration(other)) is None else self.plus(-span)

    def __rsub__(self, other: Any) -> Any:
        return (-self).__radd__(other)

    def __abs__(self) -> Duration:
        return -self if self._magnitude() < 0 else self

    def __mul__(self, factor: object) -> Duration:
        return self.times(factor) if isinstance(factor, (int, float)) else NotImplemented

    def __truediv__(self, by: object) -> Any:
        if (span := as_duration(by)) is not None:
            return self._magnitude() / span._magnitude()
        return self.divided(by) if isinstance(by, (int, float)) else NotImplemented

    __neg__, __rmul__ = negated, __mul__

    def sort_key(self) -> tuple[int, int, int, int]:
        """Return a key that orders by mean length and then by components, so only equal durations tie."""
        return (self._magnitude(), self.months, self.days, self.time_ns)

    def component(self, key: str) -> Value:
        """Return a component such as ``hours``, or None if unknown. Months, days and time are never mixed."""
        seconds, ns = self.seconds, self.nanoseconds
        match canonical_name(key):
            case "years":
                return _trunc(self.months, 12)
            case "quarters":
                return _trunc(self.months, 3)
            case "months":
                return self.months
            case "weeks":
                return _trunc(self.days, 7)
            case "days":
                return self.days
            case "hours":
                return _trunc(seconds, 3600)
            case "minutes":
                return _trunc(seconds, 60)
            case "seconds":
                return seconds
            case "milliseconds":
                return self.time_ns // 1_000_000
            case "microseconds":
                return self.time_ns // 1000
            case "nanoseconds":
                return self.time_ns
            case "quartersOfYear":
                return _rest(_trunc(self.months, 3), 4)
            case "monthsOfQuarter":
                return _rest(self.months, 3)
            case "monthsOfYear":
                return _rest(self.months, 12)
            case "daysOfWeek":
                return _rest(self.days, 7)
            case "minutesOfHour":
                return _rest(_trunc(seconds, 60), 60)
            case "secondsOfMinute":
                return _rest(seconds, 60)
            case "millisecondsOfSecond":
                return ns // 1_000_000
            case "microsecondsOfSecond":
                return ns // 1000
            case "nanosecondsOfSecond":
                return ns
            case _:
                return None

    def __str__(self) -> str:
        """Format as ISO 8601. Seconds are normalised to minutes and hours, but hours never to days.

        >>> str(Duration(14, -3, 3661, 500_000_000)), str(Duration())
        ('P1Y2M-3DT1H1M1.5S', 'PT0S')
        """
        date = ""
        for value, unit in ((_trunc(self.months, 12), "Y"), (_rest(self.months, 12), "M"), (self.days, "D")):
            if value:
                date += f"{value}{unit}"
        total = self.time_ns
        whole, ns = _trunc(total, SECOND_NS), _rest(total, SECOND_NS)
        time = ""
        for value, unit in ((_trunc(whole, 3600), "H"), (_trunc(_rest(whole, 3600), 60), "M")):
            if value:
                time += f"{value}{unit}"
        seconds = _rest(whole, 60)
        if seconds or ns:
            sign = "-" if total < 0 else ""
            part = f".{abs(ns):09d}".rstrip("0") if ns else ""
            time += f"{sign}{abs(seconds)}{part}S"
        if not date and not time:
            return "PT0S"
        return f"P{date}{'T' + time if time else ''}"


def as_duration(value: object) -> Duration | None:
    """Return a duration or a ``timedelta`` as a duration, and anything else as None."""
    if isinstance(value, timedelta):
        return Duration(0, value.days, value.seconds, value.microseconds * 1000 + getattr(value, "nanoseconds", 0))
    return value if isinstance(value, Duration) else None


def fraction(value: Value) -> Fraction:
    """Convert a number to a fraction by its decimal form, so that 0.1 is exactly one tenth."""
    if isinstance(value, bool) or not isinstance(value, (int, float)):
        raise TypeMismatch("A part of a duration must be a number.")
    try:
        return Fraction(value) if isinstance(value, int) else Fraction(repr(value))
    except ValueError:
        raise ArgumentError(f"A part of a duration cannot be {value}.") from None


_UNIT_MONTHS: Final = {"years": 12, "quarters": 3, "months": 1}
_UNIT_DAYS: Final = {"weeks": 7, "days": 1}
_UNIT_SECONDS: Final = {
    "hours": Fraction(3600),
    "minutes": Fraction(60),
    "seconds": Fraction(1),
    "milliseconds": Fraction(1, 1000),
    "microseconds": Fraction(1, 1_000_000),
    "nanoseconds": Fraction(1, SECOND_NS),
}


def duration_from_map(parts: dict[str, Value]) -> Duration | None:
    """Evaluate ``duration({...})``; return None if a component is null."""
    months = days = seconds = Fraction(0)
    for key, value in canonical_keys(parts).items():
        if value is None:
            return None
        if key in _UNIT_MONTHS:
            months += fraction(value) * _UNIT_MONTHS[key]
        elif key in _UNIT_DAYS:
            days += fraction(value) * _UNIT_DAYS[key]
        elif key in _UNIT_SECONDS:
            seconds += fraction(value) * _UNIT_SECONDS[key]
        else:
            raise ArgumentError(f"A duration has no part `{key}`.")
    return Duration.cascading(months, days, seconds)


_N = r"[+-]?\d{1,4000}+(?:[.,]\d{1,4000}+)?"  # Python refuses to parse much longer integers
_UNITS: Final = lazy_pattern(
    rf"([+-])?P(?:({_N})Y)?(?:({_N})M)?(?:({_N})W)?(?:({_N})D)?"
    rf"(?:T(?:({_N})H)?(?:({_N})M)?(?:([+-]?(?:\d{{0,4000}}+[.,])?\d{{1,4000}}+)S)?)?"
)
_DATE_LIKE: Final = lazy_pattern(r"P(\d{4})-?(\d\d)-?(\d\d)(?:T(\d\d):?(\d\d)(?::?(\d\d(?:[.,]\d{1,4000})?))?)?")


def parse_duration(text: str) -> Duration:
    """Parse a duration such as ``P1Y2M3DT4H5M6.7S``, ``P2W`` or ``P0001-02-03T04:05:06``."""
    found = _DATE_LIKE.fullmatch(text)
    if found:
        years, months, days, hours, minutes, seconds = (Fraction((g or "0").replace(",", ".")) for g in found.groups())
        return Duration.cascading(years * 12 + months, days, hours * 3600 + minutes * 60 + seconds)
    found = _UNITS.fullmatch(text)
    if not found or not any(found.groups()[1:]) or text.endswith("T"):
        raise ArgumentError(f"`{text[:200]}` is not a duration.", hint="For example: 'P1Y2M10DT2H30M'.")
    sign = -1 if found.group(1) == "-" else 1
    y, mo, w, d, h, mi, s = (sign * Fraction((g or "0").replace(",", ".")) for g in found.groups()[1:])
    return Duration.cascading(y * 12 + mo, w * 7 + d, h * 3600 + mi * 60 + s)
