"""Describe a part that a date, time or duration lacks, for the binder and for the kernels."""

from __future__ import annotations

from typing import Final

from memoradb.core.temporal.datetimes import Date, DateTime, Duration, LocalDateTime, LocalTime, Time
from memoradb.core.temporal.parts import TypeName, look_up_part

from .syntax.suggest import did_you_mean
from .types import Type, type_text

_TYPES_WITH_PARTS: Final[dict[Type, TypeName]] = {
    Type.DATE: "date",
    Type.LOCAL_TIME: "localtime",
    Type.TIME: "time",
    Type.LOCAL_DATETIME: "localdatetime",
    Type.DATETIME: "datetime",
    Type.DURATION: "duration",
}
TEMPORAL_TYPES: Final[dict[type, Type]] = {
    Date: Type.DATE,
    LocalTime: Type.LOCAL_TIME,
    Time: Type.TIME,
    LocalDateTime: Type.LOCAL_DATETIME,
    DateTime: Type.DATETIME,
    Duration: Type.DURATION,
}
"""The static type of each class of values that have parts."""


def describe_unknown_part(subject: Type, name: str) -> str | None:
    """Return a description if the subject is certainly a date, time or duration that has no such part."""
    type_name = _TYPES_WITH_PARTS.get(subject & ~Type.NULL)
    if type_name is None:
        return None
    is_part, valid_names = look_up_part(type_name, name)
    if is_part:
        return None
    hint = did_you_mean(name, valid_names) or f"Its parts are {', '.join(valid_names)}."
    return f"{type_text(subject).capitalize()} has no part `{name}`, so this is null. {hint}"
