"""Integers in SQL with Python's operators, so that calendar arithmetic reads as it does in ``core``."""

from __future__ import annotations

from msgspec import UNSET

from . import sql as s
from .sql import Sql
from .terms import Term


class Int(Term, frozen=True, eq=False):
    """A term of 64 bits. ``//`` and ``%`` round down, and take a positive divisor. Constants are folded.

    >>> (Int.of(-7) // 2).value, Int.of(-7).truncated(2).value
    (-4, -3)
    """

    @staticmethod
    def of(source: Term | int | Sql) -> Int:
        """Return an integer term, a constant, or the SQL of an integer of any width."""
        if isinstance(source, Term):
            return Int("INTEGER", source.sql, value=source.value)
        return Int("INTEGER", s.cast(source, "BIGINT"), value=source if isinstance(source, int) else UNSET)

    @staticmethod
    def choice(*branches: tuple[Sql, Int | int], otherwise: Int | int) -> Int:
        """Return the value of the first branch whose test is true."""
        cases = ((test, Int.of(value).sql) for test, value in branches)
        return Int("INTEGER", s.case(*cases, otherwise=Int.of(otherwise).sql))

    @property
    def is_zero(self) -> bool:
        """Whether it is the constant 0."""
        return self.value == 0

    def _with(self, operator: str, other: Int | int) -> Int:
        return Int("INTEGER", self.test(operator, other))

    def test(self, operator: str, other: Int | int) -> Sql:
        """Return the SQL of a comparison, or of another of SQL's operators."""
        return s.op(self.sql, operator, other if isinstance(other, int) else other.sql)

    def _known(self, other: Int | int) -> bool:
        return self.value is not UNSET and Int.of(other).value is not UNSET

    def __add__(self, other: Int | int) -> Int:
        if self._known(other):
            return Int.of(self.value + Int.of(other).value)
        if self.is_zero:
            return Int.of(other)
        return self if Int.of(other).is_zero else self._with("+", other)

    def __sub__(self, other: Int | int) -> Int:
        if self._known(other):
            return Int.of(self.value - Int.of(other).value)
        return self if Int.of(other).is_zero else self._with("-", other)

    def __mul__(self, other: Int | int) -> Int:
        if self._known(other):
            return Int.of(self.value * Int.of(other).value)
        return self if self.is_zero or Int.of(other).value == 1 else self._with("*", other)

    def __mod__(self, divisor: Int | int) -> Int:
        if self._known(divisor):
            return Int.of(self.value % Int.of(divisor).value)
        return (self.rest(divisor) + divisor).rest(divisor)

    def __floordiv__(self, divisor: Int | int) -> Int:
        return (self - self % divisor).truncated(divisor)

    def truncated(self, divisor: Int | int) -> Int:
        """Divide, rounding towards zero as SQL does."""
        if self._known(divisor):
            quotient = abs(self.value) // Int.of(divisor).value
            return Int.of(-quotient if self.value < 0 else quotient)
        return self if Int.of(divisor).value == 1 else self._with("//", divisor)

    def rest(self, divisor: Int | int) -> Int:
        """Return what ``truncated`` leaves."""
        return self - self.truncated(divisor) * divisor if self._known(divisor) else self._with("%", divisor)
