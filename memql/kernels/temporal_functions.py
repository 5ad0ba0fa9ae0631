"""Kernels for temporal conversion, truncation, arithmetic and differences.

This module checks the arguments and handles nulls; ``core.temporal.arrays`` computes.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from operator import attrgetter
from typing import Final, TypeAlias

import numpy as np

from memoradb.core.columnar.columns import (
    Column,
    ConstantColumn,
    IntArray,
    ListColumn,
    MapColumn,
    RepeatedColumn,
    StringColumn,
    lift,
)
from memoradb.core.errors import ArgumentError
from memoradb.core.temporal import arrays
from memoradb.core.temporal.arrays import DATED, DAYS_MAX, SECONDS_MAX, Declined, within
from memoradb.core.temporal.calendar import SECOND_NS
from memoradb.core.temporal.columns import TemporalColumn, TemporalKind, datetimes_at
from memoradb.core.temporal.duration import Duration
from memoradb.core.temporal.duration_columns import NANOSECONDS, SECONDS, UNITS, DurationColumn
from memoradb.core.temporal.parse import parse_zone
from memoradb.core.temporal.parts import canonical_keys
from memoradb.core.temporal.texts import parse_moments
from memoradb.core.values import INTEGER_MAX

from .operands import any_null, integers

_Result: TypeAlias = TemporalColumn | DurationColumn

_FIELDS_MAX: Final = (DAYS_MAX // 31, DAYS_MAX, SECONDS_MAX, INTEGER_MAX)
"""The largest magnitude of each field of a duration."""
_CALENDAR_KEYS: Final = ("year", "month", "day", "hour", "minute", "second")


def _evaluate(compute: Callable[..., _Result], *columns: Column) -> Column | None:
    """Call ``compute`` without nulls. A null argument, or a null in a constructor's map, makes the result null."""
    parts = list(columns[0].entries.values()) if isinstance(columns[0], MapColumn) else columns
    mask = any_null(parts)
    if mask is not None:
        if mask.all():
            return None
        # The arrays hold arbitrary numbers under a null, so such rows repeat a valid one.
        rows = np.where(mask, mask.argmin(), np.arange(len(mask)))
        columns = tuple(column.take(rows) for column in columns)
    try:
        found = compute(*columns)
    except Declined, ArgumentError:  # scalar evaluation raises the error of the first row that has one
        return None
    if isinstance(found, DurationColumn):
        return DurationColumn(found.fields, mask)
    return TemporalColumn(found.kind, found.arrays, found.zones, mask)


# --- arguments ---------------------------------------------------------------


def _temporals(column: Column) -> TemporalColumn:
    if isinstance(column, ConstantColumn):
        column = lift([column.value]).take(np.zeros(len(column), np.int64))
    if not isinstance(column, TemporalColumn):
        raise Declined
    if column.kind in DATED:
        bound = DAYS_MAX if column.kind == TemporalKind.DATE else SECONDS_MAX
        within(column.arrays[0], -bound, bound)
    return column


def _duration_fields(column: Column) -> IntArray:
    if isinstance(column, ConstantColumn):
        return _duration_fields(ListColumn([column.value])).repeat(len(column), axis=1)
    if isinstance(column, RepeatedColumn):
        entries, codes = column.used()
        return _duration_fields(entries).take(codes, axis=1)
    if isinstance(column, DurationColumn):
        fields = column.fields
    elif isinstance(column, ListColumn) and set(map(type, column.items)) == {Duration}:
        names = Duration.__struct_fields__
        fields = np.stack([np.fromiter(map(attrgetter(name), column.items), np.int64) for name in names])
    else:
        raise Declined
    for numbers, bound in zip(fields, _FIELDS_MAX, strict=True):
        within(numbers, -bound, bound)
    return fields


def _integers(column: Column, bound: int = INTEGER_MAX) -> IntArray:
    numbers = integers(column)
    if numbers is None:
        raise Declined
    return within(numbers, -bound, bound)


def _text(column: Column) -> str:
    if not isinstance(column, ConstantColumn) or type(column.value) is not str:
        raise Declined
    return column.value


# --- conversion --------------------------------------------------------------


def _construct(kind: TemporalKind, source: Column, *pattern: Column) -> TemporalColumn:
    if pattern:
        raise Declined
    if isinstance(source, TemporalColumn):
        return arrays.converted(kind, source)
    if kind not in DATED:
        raise Declined
    if isinstance(source, MapColumn):
        return arrays.converted(kind, _from_map(kind, canonical_keys(source.entries), len(source)))
    texts = source.values() if isinstance(source, (StringColumn, ListColumn)) else []
    if set(map(type, texts)) != {str}:
        raise Declined
    return arrays.converted(kind, parse_moments(texts, None if kind == TemporalKind.LOCAL_DATETIME else 0))


def _from_map(kind: TemporalKind, parts: dict[str, Column], length: int) -> TemporalColumn:
    if kind != TemporalKind.DATETIME:
        return _from_calendar(kind, parts, length)
    zone = parse_zone(_text(parts.pop("timezone"))) if "timezone" in parts else None
    if parts.keys() == {"epochMillis"}:
        moments = _from_epoch_millis(parts["epochMillis"])
    elif parts.keys() == {"epochSeconds"}:
        moments = _from_epoch(parts["epochSeconds"], ConstantColumn(0, length))
    elif parts.keys() == {"datetime"} and zone is not None:
        moments = _temporals(parts["datetime"])
        if moments.kind not in (TemporalKind.LOCAL_DATETIME, TemporalKind.DATETIME):
            raise Declined
    else:
        moments = _from_calendar(kind, parts, length)
    return moments if zone is None else arrays.in_zone(moments, zone)


def _from_calendar(kind: TemporalKind, parts: dict[str, Column], length: int) -> TemporalColumn:
    """Build local datetimes from a year and the units that follow it without a gap."""
    allowed = _CALENDAR_KEYS[:3] if kind == TemporalKind.DATE else _CALENDAR_KEYS
    if not parts or parts.keys() != set(allowed[: len(parts)]):
        raise Declined
    date = [_integers(parts.get(key, ConstantColumn(1, length))) for key in _CALENDAR_KEYS[:3]]
    time = [_integers(parts.get(key, ConstantColumn(0, length))) for key in _CALENDAR_KEYS[3:]]
    return arrays.local_datetimes(arrays.date_days(*date), arrays.clock_ns(*time))


def _from_epoch(seconds: Column, nanoseconds: Column) -> TemporalColumn:
    carry, fractions = np.divmod(_integers(nanoseconds), SECOND_NS)
    return datetimes_at(_integers(seconds, SECONDS_MAX) + carry, fractions.astype(np.int32), 0)


def _from_epoch_millis(milliseconds: Column) -> TemporalColumn:
    seconds, rest = np.divmod(_integers(milliseconds, SECONDS_MAX * 1000), 1000)
    return datetimes_at(seconds, (rest * 1_000_000).astype(np.int32), 0)


def _duration(source: MapColumn) -> DurationColumn:
    """Compute ``duration`` for a map of integers."""
    fields = np.zeros((4, len(source)), np.int64)
    for unit, column in canonical_keys(source.entries).items():
        if unit not in UNITS:
            raise Declined
        field, size = UNITS[unit]
        if field == NANOSECONDS:
            seconds, rest = np.divmod(_integers(column), SECOND_NS // size)
            fields[SECONDS] += seconds
            fields[NANOSECONDS] += rest * size
        else:
            fields[field] += _integers(column, _FIELDS_MAX[field] // size) * size
    return DurationColumn.of(*fields)


def _duration_kernel(source: Column) -> Column | None:
    # The scalar function checks the entries in front of a null, so the rows with a null must be typed too.
    if isinstance(source, MapColumn) and all(integers(column) is not None for column in source.entries.values()):
        return _evaluate(_duration, source)
    return None


# --- truncation, arithmetic and differences ----------------------------------


def _truncate(kind: TemporalKind, unit: Column, *arguments: Column) -> TemporalColumn:
    if len(arguments) != 1:
        raise Declined
    return arrays.truncated(kind, _text(unit)[:200].lower(), _temporals(arguments[0]))


def _starts_with_duration(column: Column) -> bool:
    """Return whether the first value that is not null is a duration."""
    if isinstance(column, DurationColumn):
        return True
    if isinstance(column, ConstantColumn):
        return type(column.value) is Duration
    if isinstance(column, RepeatedColumn):
        column = column.entries
    return type(column) is ListColumn and type(next((v for v in column.items if v is not None), None)) is Duration


def _shift(sign: int, subject: Column, by: Column) -> _Result:
    if _starts_with_duration(subject):
        return DurationColumn.of(*(_duration_fields(subject) + sign * _duration_fields(by)))
    return arrays.plus(_temporals(subject), DurationColumn.of(*(sign * _duration_fields(by))))


def _add(a: Column, b: Column) -> Column | None:
    if _starts_with_duration(b):
        return _evaluate(partial(_shift, 1), a, b)
    return _evaluate(partial(_shift, 1), b, a) if _starts_with_duration(a) else None


def _subtract(a: Column, b: Column) -> Column | None:
    return _evaluate(partial(_shift, -1), a, b) if _starts_with_duration(b) else None


def _difference(compute: Callable[[TemporalColumn, TemporalColumn], DurationColumn]) -> Callable[..., Column | None]:
    return partial(_evaluate, lambda a, b: compute(_temporals(a), _temporals(b)))


_KINDS: Final = {
    "date": TemporalKind.DATE,
    "localtime": TemporalKind.LOCAL_TIME,
    "time": TemporalKind.TIME,
    "localdatetime": TemporalKind.LOCAL_DATETIME,
    "datetime": TemporalKind.DATETIME,
}
CONVERSION: Final = {
    **{name: partial(_evaluate, partial(_construct, kind)) for name, kind in _KINDS.items()},
    "datetime.fromepoch": partial(_evaluate, _from_epoch),
    "datetime.fromepochmillis": partial(_evaluate, _from_epoch_millis),
    "duration": _duration_kernel,
}
TRUNCATION: Final = {f"{name}.truncate": partial(_evaluate, partial(_truncate, kind)) for name, kind in _KINDS.items()}
ARITHMETIC: Final = {"+": _add, "-": _subtract}
DIFFERENCE: Final = {
    "duration.between": _difference(arrays.between),
    "duration.inmonths": _difference(arrays.in_months),
    "duration.indays": _difference(arrays.in_days),
    "duration.inseconds": _difference(arrays.in_seconds),
}
