"""The conditions of a range join. They only select candidates: the filter above the join decides."""

from __future__ import annotations

from typing import Final, Literal

from msgspec import Struct

from ...plan.expr import MIRRORED, TRUE, Call, Expr, IsNull, Or, Variable, rewrite_up
from ...plan.printer import show

LIMIT: Final = Variable(" limit")
AMOUNT: Final = Variable(" amount")


class TimeUnit(Struct, frozen=True):
    """A unit in which the time between two temporal values is counted."""

    name: str
    seconds: float
    """Its mean length."""
    slack_seconds: float
    """How far any number of whole units can be from that multiple of the mean."""


class Shift(Struct, frozen=True):
    """Moves a limit by ``amount`` times ``sign``. The amount does not read the right side of the join."""

    amount: Expr
    sign: int
    unit: TimeUnit | None
    """None if the limit is a number."""
    condition: Expr = TRUE
    """What a scan may test instead of the bound. ``LIMIT`` and ``AMOUNT`` stand for the values of the left row."""


class Bound(Struct, frozen=True):
    """The condition ``value operator limit``, where ``value`` reads the right side and ``limit`` the left."""

    value: Expr
    operator: str
    limit: Expr
    open_side: Literal["value", "limit"] | None = None
    """The operand whose null satisfies the condition, like the end of a period that is not over."""
    shift: Shift | None = None
    """Set if the bound follows from a condition on the difference of the operands. It then also admits the pairs that
    rounding leaves in doubt, and all pairs whose difference may fail."""

    @property
    def is_plain(self) -> bool:
        """Whether the bound is just the comparison."""
        return self.open_side is None and self.shift is None

    def mirrored(self) -> Bound | None:
        """Return the bound for a join with exchanged sides, or None if it has a shift."""
        if self.shift is not None:
            return None
        if self.open_side is None:
            return Bound(self.limit, MIRRORED[self.operator], self.value)
        other_side = "limit" if self.open_side == "value" else "value"
        return Bound(self.limit, MIRRORED[self.operator], self.value, open_side=other_side)

    def test(self, limit: Variable, amount: Variable) -> Expr:
        """Return a predicate for the candidates of a left row's ``limit`` and ``amount``, for use without a table."""
        if self.shift is not None:
            columns: dict[Expr, Expr] = {LIMIT: limit, AMOUNT: amount}
            return rewrite_up(self.shift.condition, lambda x: columns.get(x, x) if isinstance(x, Variable) else x)
        comparison = Call(self.operator, (self.value, limit))
        if self.open_side is None:
            return comparison
        return Or((IsNull(self.value if self.open_side == "value" else limit), comparison))

    def describe(self) -> str:
        """Return the bound as EXPLAIN shows it."""
        if self.shift is None:
            text = show(Call(self.operator, (self.value, self.limit)))
            return text if self.open_side is None else f"{text} (open end)"
        limit = Call("+" if self.shift.sign > 0 else "-", (self.limit, self.shift.amount))
        unit = "" if self.shift.unit is None else f" {self.shift.unit.name}"
        return f"{show(self.value)} {self.operator} about {show(limit)}{unit}"
