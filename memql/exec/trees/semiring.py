"""Messages and their arithmetic: per-node counts, sums and extremes that can be added and multiplied.

Integer arithmetic is exact; an operation that could overflow raises ``Unsuited``.
"""

from __future__ import annotations

from typing import Any, Final, TypeAlias

import numpy as np
from msgspec import Struct, field
from numpy.typing import NDArray

from memoradb.core.arrays import true_positions
from memoradb.core.columns import IntArray
from memoradb.core.values import INTEGER_MAX, INTEGER_MIN

from ...plan.tree import Measure

Numbers: TypeAlias = NDArray[Any]


GAPS_SHARE: Final = 2
"""Unmatched nodes are removed from a message immediately if at most 1/2 of its nodes match."""


class Unsuited(Exception):
    """The kernels cannot aggregate these values exactly, so the row-based plan must run."""


class Message(Struct):
    """For each node in ascending ``slots``, the matches of a subtree and the measures aggregated over them.

    ``counts`` is None if all counts are 1. ``gaps`` means that some counts may be zero: carrying a few zeros is cheaper
    than removing them.
    """

    slots: IntArray
    counts: IntArray | None = None
    sums: dict[Measure, Numbers] = field(default_factory=dict)
    extremes: dict[Measure, Numbers] = field(default_factory=dict)
    gaps: bool = False

    def ways(self) -> IntArray:
        """Return the match counts as an array."""
        return np.ones(len(self.slots), np.int64) if self.counts is None else self.counts

    def copy(self) -> Message:
        """Return a copy that shares the arrays but has its own dictionaries."""
        return Message(self.slots, self.counts, dict(self.sums), dict(self.extremes), self.gaps)

    def matched(self) -> Message:
        """Return the message without the nodes whose count is zero."""
        if not self.gaps or self.counts is None:
            return self
        message = self.take(true_positions(self.counts != 0))
        message.gaps = False
        return message

    def take(self, positions: IntArray) -> Message:
        """Return the message restricted to the nodes at ``positions``."""
        return Message(
            self.slots.take(positions),
            None if self.counts is None else self.counts.take(positions),
            {m: x.take(positions) for m, x in self.sums.items()},
            {m: x.take(positions) for m, x in self.extremes.items()},
            self.gaps,
        )


def extreme(measure: Measure) -> np.ufunc:
    """Return the ufunc for min or max. NaN sorts above all numbers, so ``maximum`` keeps it and ``fmin`` skips it."""
    return np.maximum if measure.kind == "max" else np.fmin


def neutral(measure: Measure, data: Numbers) -> Any:
    """Return the identity element of min or max for the type of ``data``."""
    if data.dtype == np.float64:
        return -np.inf if measure.kind == "max" else np.nan
    return INTEGER_MIN if measure.kind == "max" else INTEGER_MAX


def largest(data: Numbers) -> int:
    """Return the largest absolute value of an integer array, or 0 for floats, which need no overflow check."""
    if not len(data) or data.dtype == np.float64:
        return 0
    return max(abs(int(data.min())), abs(int(data.max())))


def times(a: Numbers, b: IntArray) -> Numbers:
    """Multiply element-wise; raise Unsuited if integers could overflow 64 bits."""
    if a.dtype == np.float64:
        with np.errstate(all="ignore"):
            return a * b
    if largest(a) * largest(b) > INTEGER_MAX:
        raise Unsuited
    return a * b


def plus(a: Numbers, b: Numbers) -> Numbers:
    """Add element-wise; raise Unsuited if integers could overflow 64 bits."""
    if largest(a) + largest(b) > INTEGER_MAX:
        raise Unsuited
    with np.errstate(all="ignore"):
        return a + b


def joined(message: Message, reached: Message, counting: bool = False, last: bool = False) -> Message:
    """Multiply ``message``, possibly in place, by the aligned result of one edge, and drop unmatched nodes.

    With ``counting`` (there are no measures), a few unmatched nodes may remain, or all of them in the ``last`` step.
    """
    counts, before = reached.ways(), message.counts
    kept = None
    if counting and last:
        message.gaps = True
    else:
        there = counts != 0
        number = int(np.count_nonzero(there))
        if number < len(there):
            if counting and number * GAPS_SHARE > len(there):
                message.gaps = True
            else:
                kept = true_positions(there)
    if kept is not None:
        message, counts = message.take(kept), counts.take(kept)
        before = message.counts
    for measure, data in message.sums.items():
        message.sums[measure] = times(data, counts)
    for measure, data in reached.sums.items():
        data = data if kept is None else data.take(kept)
        message.sums[measure] = data if before is None else times(data, before)
    for measure, data in reached.extremes.items():
        message.extremes[measure] = data if kept is None else data.take(kept)
    message.counts = counts if before is None else times(before, counts)
    return message


def combined(a: Message, b: Message) -> Message:
    """Multiply two aligned messages for inclusion-exclusion."""
    if a.extremes or b.extremes or any(x.dtype == np.float64 for m in (a, b) for x in m.sums.values()):
        raise Unsuited  # extremes and float sums cannot be subtracted exactly
    counts, others = a.ways(), b.ways()
    out = Message(a.slots, times(counts, others))
    out.sums = {m: times(x, others) for m, x in a.sums.items()} | {m: times(x, counts) for m, x in b.sums.items()}
    return out


def less(a: Message, b: Message) -> Message:
    """Subtract the matches of ``b`` from those of ``a``, node by node."""
    if any(largest(x) + largest(b.sums.get(m, x)) > INTEGER_MAX for m, x in a.sums.items()):
        raise Unsuited
    out = Message(a.slots, a.ways() - b.ways())
    out.sums = {m: x - b.sums[m] if m in b.sums else x for m, x in a.sums.items()}
    return out


def added(a: Message, b: Message) -> Message:
    """Add the matches of two aligned messages, node by node."""
    out = Message(a.slots, plus(a.ways(), b.ways()))
    out.sums = {m: plus(x, b.sums[m]) for m, x in a.sums.items()}
    out.extremes = {m: extreme(m)(x, b.extremes[m]) for m, x in a.extremes.items()}
    return out
