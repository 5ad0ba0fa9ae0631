"""An adaptive hash join on equal values, which replaces a filtered cross product.

The number of probe rows is often unknown: a subquery does not know its caller, and a LIMIT may stop at any time. So the
first probe rows each scan the right side, and the table is built once further scans would cost more than building it.

Keys never raise here. A probe row whose key fails is joined by a scan, and so is every row if building the table fails.
A scan keeps the pairs that it cannot compare, and the filter above decides whether the statement fails.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from itertools import chain, groupby, islice
from operator import itemgetter
from typing import Any, Final

import numpy as np
from msgspec import Struct, field

from memoradb.core.columnar.batch import Batch
from memoradb.core.columnar.columns import Column, ConstantColumn, IntArray
from memoradb.core.columnar.weights import summed
from memoradb.core.errors import LimitError, MemQLError, TypeMismatch
from memoradb.core.ram.footprint import batch_bytes

from ...kernels.compile import Evaluator, compile_expression, compile_predicate
from ...plan.expr import Call, Expr, Variable, conjunction
from ...plan.printer import show
from ..runtime.context import Context, Held
from ..runtime.operator import DEMAND_GROWTH, Demand, Frame
from ..runtime.partitions import key_hashes
from ..runtime.reads import Reads
from ..runtime.traversal import degree_slices
from .hash_join import Half, HashJoin, hash_column

START_ROWS: Final = 4_096
"""Starting a scan costs about as much as reading this many rows."""

FEW_ROWS: Final = 8
"""A bucket with more rows than this holds duplicate keys rather than collisions."""

FAILURES: Final = (MemQLError, LimitError)


class Key(Struct, frozen=True):
    """One condition of a join: ``test`` is true for a right row if its column ``name`` has the value of ``left``."""

    name: str
    left: Expr
    test: Expr


class Progress:
    """The frame of the right side, its scans so far, and the outcome of building the table."""

    __slots__ = ("failed", "frame", "half", "scans", "too_large")

    def __init__(self) -> None:
        self.frame = Frame.top()
        self.scans = 0.0
        self.half: Half | None = None
        self.failed = self.too_large = False


class ValueJoin(HashJoin):
    """Join on ``values`` alone with an uncorrelated right side.

    Attributes:
        kept: the statement does not change the right side while the join is in use, so all frames share one table.
        scans_max: the number of scans of the right side that cost as much as building the table.
        may_spill: the join may read all left rows ahead and partition them. Otherwise it scans if the table is too big.
        keys_only: later operators read the right columns only to recheck the keys, so rows with equal keys may merge.
        listed: the condition is a single IN, whose list is on this side (0 for left).
        constants: the left columns that the right side reads; each has the same value in all rows.
    """

    scans_max: float = 1.0
    may_spill: bool = True
    keys_only: bool = False
    listed: int | None = None
    constants: tuple[str, ...] = ()
    _left_keys: dict[str, Evaluator] = field(default_factory=dict)
    _matching: Callable[[Batch, Context], IntArray] | None = None

    def __post_init__(self) -> None:
        super().__post_init__()
        keys = self._keys()
        self._left_keys = {key.name: compile_expression(key.left) for key in keys}
        self._matching = compile_predicate(conjunction(tuple(key.test for key in keys)))

    def _keys(self) -> list[Key]:
        operator = "=" if self.listed is None else "IN"
        keys: list[Key] = []
        for name, (mine, its) in zip(self._hash_names, self.values, strict=True):
            sides = (Variable(name), its) if self.listed == 1 else (its, Variable(name))
            keys.append(Key(name, mine, Call(operator, sides)))
        return keys

    def _condition(self, sides: tuple[Expr, Expr]) -> str:
        if self.listed is None:
            return super()._condition(sides)
        return f"{show(sides[1 - self.listed])} IN {show(sides[self.listed])}"

    @property
    def name(self) -> str:
        return "HashJoin"

    @property
    def reads(self) -> Reads:
        return Reads(self.left, unchanging=(self.right,) if self.kept else ())

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        progress = context.memo.setdefault(id(self), Progress()) if self.kept else Progress()
        left = context.batches(self.left, frame)
        with context.held() as memory:
            for batch in left:
                if self.constants:
                    progress.frame = Frame(Batch(batch.slice(0, 1).only(self.constants).columns, 1), 1)
                if not progress.scans and (few := self._few(batch, progress, context)) is not None:
                    yield from few
                    continue
                while batch.length and self._scans_next(batch.length, frame, progress, memory, context):
                    yield from self._scanned(batch.slice(0, 1), frame.demand, progress, context)
                    batch = batch.slice(1, batch.length)
                if not batch.length:
                    continue
                if progress.half is None:
                    yield from self._partitioned(chain([batch], left), progress, context)
                    return
                for piece, hashed in self._probes(batch, context):
                    if hashed:
                        yield from self._probed(piece, progress.half, frame.demand, context)
                    else:
                        yield from self._scanned(piece, frame.demand, progress, context)

    def _few(self, batch: Batch, progress: Progress, context: Context) -> Iterator[Batch] | None:
        """Join several probe rows in one scan; return None if there are too many pairs or anything fails."""
        assert self._matching is not None
        rows_max = min(START_ROWS // FEW_ROWS, context.rows_max) // batch.length
        if batch.length == 1 or progress.half is not None or self.right.estimate is None:
            return None
        if self.right.estimate.rows > rows_max or not rows_max:
            return None
        progress.scans += 1.0
        try:
            found = list(islice(context.batches(self.right, progress.frame), 2))
            if len(found) != 1 or found[0].length > rows_max:
                return None
            positions, rows = np.divmod(np.arange(batch.length * found[0].length), found[0].length)
            keys = {
                name: context.lifted(evaluate(batch, context).values()).take(positions)
                for name, evaluate in self._left_keys.items()
            }
            equal = self._matching(found[0].take(rows).with_columns(keys), context)
        except FAILURES:
            return None
        return self._kept_pairs(batch, found[0], positions.take(equal), rows.take(equal), None)

    def _scans_next(self, rows: int, frame: Frame, progress: Progress, memory: Held, context: Context) -> bool:
        """Return whether the first of ``rows`` probe rows should scan; build the table when that stops paying off."""
        if progress.half is None and not progress.failed and not progress.too_large:
            if progress.scans + self._least_scans(rows, frame) <= self.scans_max:
                return True
            self._build(progress, memory, context)
        return progress.failed or (progress.too_large and not self.may_spill)

    def _least_scans(self, rows: int, frame: Frame) -> float:
        """Estimate the least work for ``rows`` probe rows without the table, in whole scans."""
        return rows if frame.demand is None else min(rows, frame.n) * self._share(START_ROWS)

    def _share(self, rows: int) -> float:
        """Estimate the fraction of a whole scan that reading ``rows`` rows amounts to."""
        return 1.0 if self.right.estimate is None else rows / max(self.right.estimate.rows, rows)

    def _build(self, progress: Progress, memory: Held, context: Context) -> None:
        held: list[Batch] = []
        try:
            # Read to the end even if the rows do not fit, to learn whether any of them fails.
            for batch in self._right_hashed(progress, context):
                if not progress.too_large:
                    held.append(batch)
                    memory.add(batch_bytes(batch))
                    if memory.crowded:
                        progress.too_large = True
                        held.clear()
                        memory.keep_only(0)
            if not progress.too_large:
                half = self._half(held, False, memory, context)
                if self._may_merge and half.table is not None and half.table.counts.max() > FEW_ROWS:
                    held = [self._merged(batch, context) for batch in held]
                    memory.keep_only(sum(map(batch_bytes, held)))
                    half = self._half(held, False, memory, context)
                progress.half = half
        except FAILURES:
            progress.failed = True
            memory.keep_only(0)
        if self.kept:
            context.hold(memory.passed_on())  # until the statement ends

    @property
    def _may_merge(self) -> bool:
        """Whether right rows with equal hashes can stand for each other."""
        return self.keys_only

    def _merged(self, batch: Batch, context: Context) -> Batch:
        """Replace the right rows that have equal keys by one weighted row."""
        assert self._matching is not None
        context.check()
        hashes = key_hashes([batch.columns[name] for name in self._hash_names], None, batch.length)
        _, firsts, groups = np.unique(hashes, return_index=True, return_inverse=True)
        first, into = firsts.take(groups), np.arange(batch.length)
        keys = [evaluate(batch, context).take(first) for evaluate in self._values[1]]
        equal = self._matching(batch.with_columns(dict(zip(self._hash_names, keys, strict=True))), context)
        into[equal] = first.take(equal)
        weight = summed(np.ones(batch.length, np.int64) if batch.weight is None else batch.weight, into, batch.length)
        kept = np.flatnonzero(weight)
        return Batch(batch.take(kept).columns, len(kept), None, weight.take(kept))

    def _hashed(self, batches: Iterator[Batch], side: int, context: Context) -> Iterator[Batch]:
        """Add the hash columns. On the list side of an IN, repeat each row once per distinct hash of its items."""
        if side != self.listed:
            yield from super()._hashed(batches, side, context)
            return
        for batch in batches:
            lists: list[Any] = [[] if x is None else x for x in self._values[side][0](batch, context).values()]
            if set(map(type, lists)) != {list}:
                raise TypeMismatch("IN takes a list.")
            sizes = np.fromiter(map(len, lists), np.int64, len(lists))
            for start, stop in degree_slices(sizes, context.rows_max):
                context.check()
                hashes = hash_column(context.lifted(list(chain.from_iterable(lists[start:stop]))))
                rows = np.repeat(np.arange(start, stop), sizes[start:stop])
                items = np.lexsort((hashes.data, rows))
                if hashes.mask is not None:
                    items = items[~hashes.mask.take(items)]
                items = items[
                    (np.diff(rows.take(items), prepend=-1) | np.diff(hashes.data.take(items), prepend=-1)) != 0
                ]
                if len(items):
                    yield batch.take(rows.take(items)).with_columns({self._hash_names[0]: hashes.take(items)})

    def _right_hashed(self, progress: Progress, context: Context) -> Iterator[Batch]:
        return self._hashed(context.batches(self.right, progress.frame), 1, context)

    def _probes(self, batch: Batch, context: Context) -> Iterator[tuple[Batch, bool]]:
        """Split ``batch``, in order, into hashed pieces (True) and single rows whose key fails (False)."""
        try:
            pieces = self._hashed(iter([batch]), 0, context)
            first = list(islice(pieces, 1))  # evaluates the keys of the whole batch
        except FAILURES:
            context.check()
            if batch.length == 1:
                yield batch, False
            else:
                yield from self._probes(batch.slice(0, batch.length // 2), context)
                yield from self._probes(batch.slice(batch.length // 2, batch.length), context)
        else:
            yield from ((piece, True) for piece in chain(first, pieces))

    def _probed(self, batch: Batch, half: Half, demand: Demand | None, context: Context) -> Iterator[Batch]:
        """Yield the matches of ``batch``; on demand in growing rounds, so that EXISTS skips most duplicates."""
        if half.table is None:
            return
        parts, rows = self._parts(batch, False), batch.rows()
        starts, counts = half.table.find(parts)
        # Rounds would interleave the matches of probe rows that belong to the same argument row.
        if demand is None or not bool((rows[1:] > rows[:-1]).all()):
            yield from self._listed(batch, parts, starts, counts, half.rows, half.table, context)
            return
        size = min(max(demand.rows, FEW_ROWS), half.rows.length)
        while counts.any():
            now = np.minimum(counts, size)
            yield from self._listed(batch, parts, starts, now, half.rows, half.table, context)
            starts, counts = starts + now, np.where(demand.satisfied.take(rows), 0, counts - now)
            size *= DEMAND_GROWTH

    def _scanned(self, row: Batch, demand: Demand | None, progress: Progress, context: Context) -> Iterator[Batch]:
        """Yield the matches of one probe row by running the right side."""
        owner, whole = int(row.rows()[0]), progress.scans + 1.0
        if demand is not None and demand.satisfied[owner]:
            return
        progress.scans += self._share(START_ROWS)
        frame = (
            progress.frame if demand is None else progress.frame.asked(max(demand.rows, START_ROWS // DEMAND_GROWTH))
        )
        for right in context.batches(self.right, frame):
            progress.scans = min(whole, progress.scans + self._share(right.length))
            rows = self._candidates(row, right, context)
            yield from self._kept_pairs(row, right, np.zeros(len(rows), np.int64), rows, None)
            if demand is not None and demand.satisfied[owner]:
                return
        progress.scans = whole

    def _candidates(self, row: Batch, right: Batch, context: Context) -> IntArray:
        """Return the positions in ``right`` that match the keys of ``row``; all positions if a key fails."""
        assert self._matching is not None
        try:
            keys: dict[str, Column] = {
                name: ConstantColumn(evaluate(row, context).item(0), right.length)
                for name, evaluate in self._left_keys.items()
            }
            return self._matching(right.with_columns(keys), context)
        except FAILURES:
            return np.arange(right.length)

    def _partitioned(self, left: Iterator[Batch], progress: Progress, context: Context) -> Iterator[Batch]:
        """Join on disk, up to each row whose key fails."""
        probes = (probe for batch in left for probe in self._probes(batch, context))
        for hashed, run in groupby(probes, key=itemgetter(1)):
            pieces = map(itemgetter(0), run)
            if hashed:
                with context.spill() as spill:
                    yield from self._matched(pieces, self._right_hashed(progress, context), False, context, spill, 0)
            else:
                for row in pieces:
                    yield from self._scanned(row, None, progress, context)
