"""Hash aggregation, done separately for each argument row. Without keys, each argument row yields one result.

The operator spills when it exceeds its share of the statement's memory. If all aggregate states have a fixed size,
existing groups keep aggregating in memory and other rows are hash-partitioned to disk for later. If states grow with
their input (collect, percentiles, DISTINCT aggregates), the states are partitioned too, all remaining rows are spilled,
and each partition resumes from its state. The state of a single group must fit in memory. Groups keep their order
either way (``runtime.arrival``).
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import ExitStack

import numpy as np

from memoradb.core.columnar.batch import Batch
from memoradb.core.columnar.columns import Column, IntArray, Kind, ListColumn, StringColumn, TypedColumn
from memoradb.core.limits import SORT_RUN_ROWS
from memoradb.core.ram.garbage import FREED_AT_ONCE

from ...aggregates.aggregator import Aggregator
from ...aggregates.factory import aggregator
from ...functions.aggregate import AGGREGATES
from ...kernels.compile import Evaluator, compile_all
from ...kernels.group_numbers import GroupNumbers
from ...plan.expr import Expr
from ...plan.nodes import Aggregate
from ...plan.printer import show, show_variable
from ..runtime.arrival import ARRIVAL, OrderedPartitions, arrivals
from ..runtime.context import Context, Held
from ..runtime.operator import Frame, Operator
from ..runtime.partitions import LEVELS_MAX, PARTITIONS, partition_numbers
from ..runtime.reads import ONLY_ITS_ROWS, Reads
from ..runtime.spill import Spill
from ..runtime.traversal import unweighted
from .coded_groups import CodedGroups


class Aggregation(Operator):
    """Emit one row per group of ``keys``. Those of one argument row are in order of first appearance."""

    input: Operator
    keys: tuple[tuple[str, Expr], ...]
    aggregates: tuple[Aggregate, ...]
    bounded: frozenset[str] = frozenset()
    """The results of ``min`` and ``max`` that may be passed on as bounds."""
    _keys: tuple[Evaluator, ...] = ()
    _arguments: tuple[tuple[Evaluator, ...], ...] = ()
    _names: tuple[tuple[str, ...], ...] = ()
    """The evaluated columns: those of the keys, then those of each aggregate."""
    _gathers: bool = False
    _keeps_repeats: bool = False

    def __post_init__(self) -> None:
        arguments = [e for a in self.aggregates for e in a.arguments]
        bounded = [a.arguments[0] for a in self.aggregates if a.variable in self.bounded]
        evaluators = iter(compile_all([*(e for _, e in self.keys), *arguments], bounded))
        self._keys = tuple(next(evaluators) for _ in self.keys)
        self._arguments = tuple(tuple(next(evaluators) for _ in a.arguments) for a in self.aggregates)
        self._names = (
            tuple(f"k{i}" for i in range(len(self.keys))),
            *(tuple(f"a{i}.{j}" for j in range(len(a.arguments))) for i, a in enumerate(self.aggregates)),
        )
        holistic = [a for a in self.aggregates if AGGREGATES.get(a.function) is not None]
        self._gathers = bool(holistic) or any(a.distinct for a in self.aggregates)
        self._keeps_repeats = any(not a.distinct for a in holistic)

    @property
    def reads(self) -> Reads:
        return ONLY_ITS_ROWS

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        with context.spill() as spill, context.held() as memory:
            groups = Groups(self, frame, context)
            yield from self._aggregated(self._evaluated(frame, context), groups, frame, context, spill, memory, level=0)

    def _evaluated(self, frame: Frame, context: Context) -> Iterator[Batch]:
        """Yield the evaluated keys (k0, k1, ...) and aggregate arguments (a0.0, ...) of each input batch."""
        keys, arguments = self._keys, self._arguments
        for batch in context.batches(self.input, frame.whole()):
            columns = {f"k{i}": context.typed(evaluate(batch, context)) for i, evaluate in enumerate(keys)}
            for i, evaluators in enumerate(arguments):
                for j, evaluate in enumerate(evaluators):
                    columns[f"a{i}.{j}"] = context.typed(evaluate(batch, context))
            out = Batch(columns, batch.length, batch.row, batch.weight)
            if out.weight is not None and self._keeps_repeats:
                yield from unweighted((out,), context)  # each repeat takes memory, so count it as it grows
            else:
                yield out

    def _aggregated(
        self,
        batches: Iterator[Batch],
        groups: Groups,
        frame: Frame,
        context: Context,
        spill: Spill,
        memory: Held,
        level: int,
    ) -> Iterator[Batch]:
        for batch in batches:
            groups.update(batch)
            memory.keep_only(groups.bytes)
            if memory.crowded and level < LEVELS_MAX and self.keys and groups.count > 1:
                if groups.gathering:
                    yield from self._in_parts(batches, groups, frame, context, spill, memory, level)
                else:
                    yield from self._rest_in_parts(batches, groups, frame, context, spill, memory, level)
                return
        yield from groups.result(context)

    def _rest_in_parts(
        self,
        batches: Iterator[Batch],
        groups: Groups,
        frame: Frame,
        context: Context,
        spill: Spill,
        memory: Held,
        level: int,
    ) -> Iterator[Batch]:
        """Finish the existing groups in memory; spill other rows and aggregate them partition by partition."""
        rest = OrderedPartitions(spill, level)
        for batch in batches:
            unknown = groups.update_known(batch)
            if unknown is not None:
                rest.add(unknown, groups.keys_of(unknown), groups.row_of(unknown))
        memory.keep_only(groups.bytes)
        yield from groups.result(context)
        groups.clear()
        memory.keep_only(0)

        def result_of(number: int) -> Iterator[Batch]:
            part = Groups(self, frame, context, is_partition=True)
            yield from self._aggregated(rest.of(number), part, frame, context, spill, memory, level + 1)
            memory.keep_only(0)

        yield from rest.results(result_of, context)

    def _in_parts(
        self,
        batches: Iterator[Batch],
        groups: Groups,
        frame: Frame,
        context: Context,
        spill: Spill,
        memory: Held,
        level: int,
    ) -> Iterator[Batch]:
        """Partition the group states, spill all remaining rows, and finish one partition at a time."""
        with ExitStack() as stack:
            parts = groups.parts(level)
            memory.keep_only(0)
            accounts = [stack.enter_context(context.held()) for _ in parts]
            for part, account in zip(parts, accounts, strict=True):
                account.add(part.bytes)
            rest = OrderedPartitions(spill, level)
            for batch in batches:
                rest.add(batch, groups.keys_of(batch), groups.row_of(batch))

            def result_of(number: int) -> Iterator[Batch]:
                part, account = parts[number], accounts[number]
                yield from self._aggregated(rest.of(number), part, frame, context, spill, account, level + 1)
                part.clear()
                account.keep_only(0)

            yield from rest.results(result_of, context)

    def describe(self) -> str:
        parts = [f"{show(e)} AS {show_variable(n)}" for n, e in self.keys]
        for a in self.aggregates:
            inner = ", ".join(map(show, a.arguments)) if a.arguments else "*"
            parts.append(f"{a.function}({'DISTINCT ' if a.distinct else ''}{inner}) AS {show_variable(a.variable)}")
        return ", ".join(parts)


class Groups:
    """The hash table of an aggregation: group keys and aggregate states.

    The table of a partition also keeps the ``ARRIVAL`` of each group's first row, and has it in its result.
    """

    def __init__(self, plan: Aggregation, frame: Frame, context: Context, is_partition: bool = False) -> None:
        self._is_partition = is_partition
        self._plan = plan
        self._frame = frame
        self._context = context
        self._keyed = bool(plan.keys)
        self._per_row = frame.n > 1
        self._key_names, *self._argument_names = plan._names
        self.gathering = plan._gathers
        self.clear()

    def clear(self) -> None:
        """Discard all groups and their states."""
        per_row = self._frame.n if self._per_row else None
        self._coded: CodedGroups | None = None
        self._arrivals: list[IntArray] = []
        self._numbers = GroupNumbers(per_row, self._context.grouping_rows_min, self._context.check)
        has_groups = self._keyed or self._per_row
        self._states: list[Aggregator] = [aggregator(a.function, a.distinct, has_groups) for a in self._plan.aggregates]
        for state in self._states:
            state.check = self._context.check
            state.grow(self.count)

    @property
    def count(self) -> int:
        """The number of groups."""
        if self._coded is not None:
            return self._coded.count
        return self._numbers.count if self._keyed else self._frame.n

    @property
    def bytes(self) -> int:
        """The memory used by keys and states, in bytes."""
        total = self._numbers.bytes if self._coded is None else self._coded.count
        if self._is_partition:
            total += 8 * self.count
        for state in self._states:
            total += state.bytes
        return total

    def keys_of(self, batch: Batch) -> list[Column]:
        """Return the key columns of an evaluated batch."""
        return [batch.columns[name] for name in self._key_names]

    def row_of(self, batch: Batch) -> IntArray | None:
        """Return each row's argument row, or None if the frame has only one."""
        return batch.rows() if self._per_row else None

    def update(self, batch: Batch) -> None:
        """Add an evaluated batch, creating groups as needed."""
        if not self._keyed:
            self._add(self.row_of(batch), batch)
            return
        keys = self.keys_of(batch)
        is_first = not self._numbers.count and self._coded is None
        if is_first and not (self._per_row or self.gathering or self._is_partition):
            self._coded = CodedGroups.of(keys)
        if self._coded is not None:
            coded = self._coded.assign(keys)
            if coded is not None:
                self._add(coded, batch)
                return
            self._number()
        numbers, fresh = self._numbers.assign(keys, self.row_of(batch), batch.length)
        if self._is_partition and len(fresh):
            self._arrivals.append(arrivals(batch).take(fresh))
        self._add(numbers, batch)

    def _number(self) -> None:
        """Move the groups from the dictionary-code fast path to the general table."""
        keys = self._uncoded()
        if keys is not None and len(keys):
            self._numbers.assign([keys], None, len(keys))

    def _uncoded(self) -> StringColumn | None:
        """Leave the dictionary-code fast path: drop unused states and return the keys. None if it was inactive."""
        coded, self._coded = self._coded, None
        if coded is None:
            return None
        groups, keys = coded.used()
        self._states = [state.part(groups) for state in self._states]
        for state in self._states:
            state.check = self._context.check
        return keys

    def update_known(self, batch: Batch) -> Batch | None:
        """Add the rows that belong to existing groups and return the remaining rows, if any."""
        self._number()
        numbers = self._numbers.find(self.keys_of(batch), self.row_of(batch), batch.length)
        known = np.flatnonzero(numbers >= 0)
        if len(known):
            self._add(numbers.take(known), batch.take(known))
        return None if len(known) == batch.length else batch.take(np.flatnonzero(numbers < 0))

    def _add(self, numbers: IntArray | None, batch: Batch) -> None:
        count = self.count
        for state, names in zip(self._states, self._argument_names, strict=True):
            if state is not self._states[0]:  # each batch has just been checked
                self._context.check()
            state.grow(count)
            state.update(numbers, [batch.columns[name] for name in names], batch.weight, batch.length)

    def parts(self, level: int) -> list[Groups]:
        """Move the groups into hash partitions, leaving this table empty."""
        self._number()
        columns, rows = self._numbers.key_columns(), self._numbers.rows()
        row = rows if self._per_row else None
        numbers = partition_numbers(columns, row, self.count, level)
        # At the top, these groups came before all spilled rows, whose numbers start at 0.
        arrived = np.concatenate(self._arrivals) if self._is_partition else np.arange(-self.count, 0)
        out: list[Groups] = []
        for number in range(PARTITIONS):
            mine = np.flatnonzero(numbers == number)
            part = Groups(self._plan, self._frame, self._context, is_partition=True)
            part._arrivals.append(arrived.take(mine))
            for start in range(0, len(mine), SORT_RUN_ROWS):
                self._context.check()
                some = mine[start : start + SORT_RUN_ROWS]
                part._numbers.assign(
                    [c.take(some) for c in columns], None if row is None else row.take(some), len(some)
                )
            part._states = [state.part(mine) for state in self._states]
            for state in part._states:
                state.check = self._context.check
            out.append(part)
        self.clear()
        return out

    def result(self, context: Context) -> Iterator[Batch]:
        """Yield one row per group: by argument row, unless this is a partition, and then by first appearance."""
        coded = self._uncoded()
        count = self.count if coded is None else len(coded)
        if not count:
            return
        names = [name for name, _ in self._plan.keys]
        columns: dict[str, Column] = {}
        for item, state in zip(self._plan.aggregates, self._states, strict=True):
            context.check()
            state.grow(count)
            column = columns[item.variable] = state.result()
            if item.function == "collect" and isinstance(column, ListColumn) and state.bytes > 8 * FREED_AT_ONCE:
                context.free_later([items for items in column.values() if len(items) > FREED_AT_ONCE])
        if self._is_partition:
            columns[ARRIVAL] = TypedColumn(Kind.INTEGER, np.concatenate(self._arrivals))
        if not self._per_row:
            out = Batch(columns, count)
            for start in range(0, count, context.rows_max):
                stop = min(start + context.rows_max, count)
                if coded is not None:
                    keys: list[Column] = [coded.slice(start, stop)]
                else:
                    keys = self._numbers.key_columns(start, stop) if names else []
                part = out.slice(start, stop)
                yield Batch({**dict(zip(names, keys, strict=True)), **part.columns}, part.length)
            return
        columns = {**dict(zip(names, self._numbers.key_columns() if names else (), strict=True)), **columns}
        row = self._numbers.rows() if self._keyed else np.arange(count)
        if not self._is_partition and bool((row[1:] < row[:-1]).any()):
            order = np.argsort(row, kind="stable")
            columns = {name: column.take(order) for name, column in columns.items()}
            row = row.take(order)
        out = Batch(columns, count, row)
        for start in range(0, count, context.rows_max):
            yield out.slice(start, start + context.rows_max)
