"""Derive the bounds of a range join from a condition.

    p.t <= e.t                                 p.t <= e.t
    p.until IS NULL OR e.t < p.until           p.until > e.t, where null is later than any value
    e.t - p.t < 15                             p.t >= about e.t - 15
    abs(duration.inDays(p.d, e.d).days) < 3    p.d <= about e.d + 3 days, and p.d >= about e.d - 3 days

A bound admits every pair on which its condition is true or fails. Operands are compared by their texts here, since
literals such as 1 and 1.0 are equal in Python.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from msgspec import Struct
from msgspec.structs import replace

from memoradb.core.temporal.calendar import DAY_SECONDS
from memoradb.core.temporal.parts import canonical_name

from ...exec.ranges.bounds import AMOUNT, LIMIT, Bound, Shift, TimeUnit
from ...plan.expr import (
    MIRRORED,
    TRUE,
    Call,
    Expr,
    IsNull,
    Literal,
    Or,
    Property,
    free_variables,
    rewrite_up,
    subqueries_in,
)
from ...plan.printer import show
from ...plan.properties import is_volatile

_MONTH_SECONDS: Final = 30.436875 * DAY_SECONDS
_ZONE_SLACK_SECONDS: Final = 2.0 * DAY_SECONDS
"""Days are counted in the local time of a zone, whose offset stays within 18 hours of UTC."""
_MONTH_SLACK_SECONDS: Final = 6.0 * DAY_SECONDS + _ZONE_SLACK_SECONDS
"""Any number of consecutive months is within five days of its mean length, and the time of day counts too."""

_CLOCK_UNITS: Final = (
    TimeUnit("milliseconds", 0.001, 0.0),
    TimeUnit("seconds", 1.0, 0.0),
    TimeUnit("minutes", 60.0, 0.0),
    TimeUnit("hours", 3_600.0, 0.0),
)
_DAY_UNITS: Final = (
    TimeUnit("days", DAY_SECONDS, _ZONE_SLACK_SECONDS),
    TimeUnit("weeks", 7 * DAY_SECONDS, _ZONE_SLACK_SECONDS),
)
_MONTH_UNITS: Final = (
    TimeUnit("months", _MONTH_SECONDS, _MONTH_SLACK_SECONDS),
    TimeUnit("quarters", 3 * _MONTH_SECONDS, _MONTH_SLACK_SECONDS),
    TimeUnit("years", 12 * _MONTH_SECONDS, _MONTH_SLACK_SECONDS),
)
_UNITS: Final = {
    "duration.inseconds": _CLOCK_UNITS,
    "duration.indays": _DAY_UNITS,
    "duration.inmonths": _MONTH_UNITS,
    "duration.between": _MONTH_UNITS,
}
"""The components of each function's result that measure the whole time. Those of ``between`` below months are rests."""


class _Difference(Struct, frozen=True):
    """``end - start``, or the whole units of time from ``start`` to ``end``."""

    start: Expr
    end: Expr
    unit: TimeUnit | None
    is_absolute: bool = False


def bounds_of(predicate: Expr, right: frozenset[str], may_derive: bool, failing: Sequence[Expr] = ()) -> list[Bound]:
    """Return the bounds that ``predicate`` sets on values of the variables ``right`` by values of other variables.

    ``failing`` has the operands of earlier conditions that can fail for a pair of rows. No bound hides their errors.
    """
    plain = _plain_bound(predicate, right)
    if plain is not None and not failing:
        return [plain]
    if not may_derive or subqueries_in((predicate,)) or is_volatile(predicate):
        return []
    found = [plain] if plain is not None else _open_bounds(predicate, right) or _shifted_bounds(predicate, right)
    for part in failing:
        found = [kept for bound in found if (kept := _keeping_errors(bound, part)) is not None]
    return found


def _plain_bound(predicate: Expr, right: frozenset[str]) -> Bound | None:
    """Return an inequality as a bound, if one operand reads only the variables ``right`` and the other only others."""
    for value, operator, limit in both_ways(predicate):
        if operator != "=" and _are_sides(value, limit, right):
            return Bound(value, operator, limit)
    return None


def both_ways(predicate: Expr) -> list[tuple[Expr, str, Expr]]:
    """Return a comparison as it is written and with exchanged operands; nothing for any other predicate."""
    match predicate:
        case Call(operator, (one, other)) if operator in MIRRORED:
            return [(one, operator, other), (other, MIRRORED[operator], one)]
        case _:
            return []


def _are_sides(value: Expr, limit: Expr, right: frozenset[str]) -> bool:
    its = free_variables(value)
    mine = free_variables(limit)
    return bool(its and mine) and its <= right and mine.isdisjoint(right)


def _open_bounds(predicate: Expr, right: frozenset[str]) -> list[Bound]:
    match predicate:
        case Or((IsNull(end, False), comparison)) | Or((comparison, IsNull(end, False))):
            bound = _plain_bound(comparison, right)
            if bound is None or show(end) not in (show(bound.value), show(bound.limit)):
                return []
            return [replace(bound, open_side="value" if end == bound.value else "limit")]
        case _:
            return []


def _shifted_bounds(predicate: Expr, right: frozenset[str]) -> list[Bound]:
    for operand, operator, amount in both_ways(predicate):
        difference = _difference(operand)
        if operator == "=" or difference is None or not free_variables(amount).isdisjoint(right):
            continue
        if _are_sides(difference.end, difference.start, right):
            value, limit, sign = difference.end, difference.start, 1
        elif _are_sides(difference.start, difference.end, right):
            value, limit, sign = difference.start, difference.end, -1
        else:
            continue
        condition = Call(operator, (_with_limit_column(operand, limit), AMOUNT))
        has_maximum = "<" in operator
        if not difference.is_absolute:
            is_upper = has_maximum == (sign > 0)
            shift = Shift(amount, sign, difference.unit, condition)
            return [Bound(value, "<=" if is_upper else ">=", limit, shift=shift)]
        if has_maximum:
            return [
                Bound(value, "<=", limit, shift=Shift(amount, 1, difference.unit, condition)),
                Bound(value, ">=", limit, shift=Shift(amount, -1, difference.unit)),
            ]
    return []


def _with_limit_column(difference: Expr, limit: Expr) -> Expr:
    return rewrite_up(difference, lambda part: LIMIT if part is limit else part)


def _difference(expr: Expr) -> _Difference | None:
    match expr:
        case Call("abs", (operand,)):
            difference = _difference(operand)
            return None if difference is None else replace(difference, is_absolute=True)
        case Call("-", (end, start)):
            return _Difference(start, end, None)
        case Property(Call(function, (start, end)), component) if function in _UNITS:
            unit = next((unit for unit in _UNITS[function] if unit.name == canonical_name(component)), None)
            return None if unit is None else _Difference(start, end, unit)
        case _:
            return None


def _keeping_errors(bound: Bound, failing: Expr) -> Bound | None:
    """Return a form of ``bound`` that admits all pairs on which ``failing`` may fail, or None if there is none.

    A shifted bound does so for any difference of its operands, so a plain one is shifted by zero.
    """
    difference = _difference(failing)
    if difference is None or bound.open_side is not None:
        return None
    if {show(difference.start), show(difference.end)} != {show(bound.value), show(bound.limit)}:
        return None
    if bound.shift is None:
        unit = None if difference.unit is None else _CLOCK_UNITS[0]
        return replace(bound, operator=bound.operator[0] + "=", shift=Shift(Literal(0), 1, unit))
    if (bound.shift.unit is None) != (difference.unit is None):
        return None
    return replace(bound, shift=replace(bound.shift, condition=TRUE))
