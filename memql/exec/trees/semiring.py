"""Messages and their arithmetic: per-node counts, sums and extremes that can be added and multiplied.

Integer arithmetic is exact; an operation that could overflow raises ``Unsuited``.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Final, TypeAlias

import numpy as np
from msgspec import Struct, field
from numpy.typing import NDArray

from memoradb.core.columnar.columns import IntArray
from memoradb.core.numeric.arrays import true_positions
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

    def sum_of(self, measure: Measure) -> Numbers:
        """Return a sum. It is absent only where it equals the counts: if nothing matches, or no value is null."""
        return self.sums[measure] if measure in self.sums else self.ways()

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
    out = Message(a.slots, a.ways() - b.ways())
    for measure in a.sums.keys() | b.sums.keys():
        whole, part = a.sum_of(measure), b.sum_of(measure)
        if largest(whole) + largest(part) > INTEGER_MAX:
            raise Unsuited
        out.sums[measure] = whole - part
    return out


def united(parts: Sequence[Message]) -> Message:
    """Add the matches of messages about any nodes, none of which has gaps."""
    slots, places = np.unique(np.concatenate([part.slots for part in parts]), return_inverse=True)
    whole = _concatenated(parts)
    if any(largest(data) * len(parts) > INTEGER_MAX for data in (whole.ways(), *whole.sums.values())):
        raise Unsuited
    return gathered(whole, np.arange(len(places)), places, slots)


def replaced(message: Message, slots: IntArray, exact: Message | None) -> Message:
    """Return ``message`` with its entries for ``slots`` replaced by those of ``exact``, which may have fewer."""
    kept = np.ones(len(message.slots), np.bool_)
    if len(kept):
        places = message.slots.searchsorted(slots)
        kept[places.compress(message.slots.take(places, mode="clip") == slots)] = False
    order = true_positions(kept)
    if exact is None:
        return message.take(order)
    if not len(order):
        return exact
    places = order.searchsorted(message.slots.searchsorted(exact.slots))
    order = np.insert(order, places, np.arange(len(exact.slots)) + len(kept))
    return _concatenated([message, exact]).take(order)


def _concatenated(parts: Sequence[Message]) -> Message:
    """Append non-empty messages about the same subtree. The slots of the result are not ascending."""
    slots, counts = np.concatenate([p.slots for p in parts]), np.concatenate([p.ways() for p in parts])
    out = Message(slots, counts, gaps=any(part.gaps for part in parts))
    for measure in {measure for part in parts for measure in part.sums}:
        out.sums[measure] = np.concatenate([part.sum_of(measure) for part in parts])
    for measure in parts[0].extremes:
        out.extremes[measure] = np.concatenate([part.extremes[measure] for part in parts])
    return out


def gathered(message: Message, source: IntArray, into: IntArray, slots: IntArray) -> Message:
    """Aggregate the entries at positions ``source`` of ``message`` into positions ``into`` of ``slots``."""
    size = len(slots)
    if message.counts is None:
        out = Message(slots, np.bincount(into, minlength=size).astype(np.int64, copy=False))
    else:
        counts = np.zeros(size, np.int64)
        np.add.at(counts, into, message.counts.take(source))
        out = Message(slots, counts)
    for measure, data in message.sums.items():
        total = out.sums[measure] = np.zeros(size, data.dtype)
        with np.errstate(all="ignore"):
            np.add.at(total, into, data.take(source))
    for measure, data in message.extremes.items():
        best = out.extremes[measure] = np.full(size, neutral(measure, data), data.dtype)
        extreme(measure).at(best, into, data.take(source))
    return out


def added(a: Message, b: Message) -> Message:
    """Add the matches of two aligned messages, node by node."""
    out = Message(a.slots, plus(a.ways(), b.ways()))
    out.sums = {m: plus(x, b.sums[m]) for m, x in a.sums.items()}
    out.extremes = {m: extreme(m)(x, b.extremes[m]) for m, x in a.extremes.items()}
    return out
