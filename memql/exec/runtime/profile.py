"""Per-operator row counts, timings and memory use, for PROFILE and cardinality feedback."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from typing import Final

from msgspec import Struct

from memoradb.core.columnar.batch import Batch
from memoradb.core.columnar.weights import widened

from .operator import Operator


class Measured(Struct, frozen=True):
    """The measurements of one operator.

    Attributes:
        rows: output rows, counting weights.
        batches: output batches.
        time_ns: time spent in the operator, excluding its children.
        arguments: the number of argument rows that it ran for, or 0 if it never ran. Estimates are per argument row.
        drained: whether the consumer read its whole output.
        total_ns: time including its children.
        bytes_most: peak memory, excluding the batch being processed.
        ways: for each way of searching a vector index, the number of searches that took it. For a subquery that
            writes, the number of its waves and of the rows that ran alone.
    """

    rows: int
    batches: int
    time_ns: int
    arguments: int = 1
    drained: bool = True
    total_ns: int = 0
    bytes_most: int = 0
    ways: tuple[tuple[str, int], ...] = ()


_NOT_RUN: Final = Measured(0, 0, 0, arguments=0, drained=False)


class _Counter:
    __slots__ = ("arguments", "batches", "bytes", "bytes_most", "ended", "rows", "stages", "started", "time_ns", "ways")

    def __init__(self) -> None:
        self.rows = self.batches = self.time_ns = 0
        self.arguments = self.started = self.ended = 0
        self.bytes = self.bytes_most = 0
        self.stages: dict[str, tuple[int, int]] = {}
        """The rows and nanoseconds of each stage of a procedure."""
        self.ways: dict[str, int] = {}

    def hold(self, bytes: int) -> None:
        """Adjust the operator's memory use by ``bytes``, which may be negative, and update the peak."""
        self.bytes += bytes
        self.bytes_most = max(self.bytes_most, self.bytes)


class Profile:
    """Collects per-operator counters during one execution. ``clock_ns`` returns the time in nanoseconds."""

    def __init__(self, clock_ns: Callable[[], int]) -> None:
        self._clock_ns = clock_ns
        self._counters: dict[int, _Counter] = {}
        self.running: _Counter | None = None
        """The counter of the operator that is currently executing."""
        self.bytes_most = 0
        """The statement's peak memory use, in bytes, including its result."""
        self.disk_bytes_most = 0
        """The peak size of the statement's spill files, in bytes."""

    def held(self, bytes: int) -> None:
        """Record the statement's current memory use."""
        self.bytes_most = max(self.bytes_most, bytes)

    def on_disk(self, bytes: int) -> None:
        """Record the current size of the statement's spill files."""
        self.disk_bytes_most = max(self.disk_bytes_most, bytes)

    def watch(self, operator: Operator, batches: Iterator[Batch], arguments: int = 1) -> Iterator[Batch]:
        """Pass ``batches`` through while counting and timing them. ``arguments`` is the frame's row count."""
        counter = self._counters.setdefault(id(operator), _Counter())
        counter.arguments += arguments
        counter.started += 1
        while True:
            above, self.running = self.running, counter
            started = self._clock_ns()
            try:
                batch = next(batches)
            except StopIteration:
                counter.ended += 1
                return
            finally:
                counter.time_ns += self._clock_ns() - started
                self.running = above
            counter.batches += 1
            counter.rows += batch.length if batch.weight is None else int(widened(batch.weight).sum())
            yield batch

    def passed_whole(self, operators: Iterable[Operator], rows: int) -> None:
        """Count a run of operators whose consumer took their result as one bitmap, instead of in batches."""
        for operator in operators:
            counter = self._counters.setdefault(id(operator), _Counter())
            counter.rows += rows
            counter.arguments += 1
            counter.started += 1
            counter.ended += 1

    def stopwatch(self) -> Callable[[str, int], None]:
        """Return a function that adds rows, and the time since its last call, to a stage of the running operator."""
        stages, last = {} if self.running is None else self.running.stages, self._clock_ns()

        def lap(stage: str, rows: int) -> None:
            nonlocal last
            started, last = last, self._clock_ns()
            earlier_rows, earlier_ns = stages.get(stage, (0, 0))
            stages[stage] = earlier_rows + rows, earlier_ns + last - started

        return lap

    def took(self, ways: Iterable[str]) -> None:
        """Count the ways that the running operator took; see ``Measured``."""
        if (counter := self.running) is not None:
            for way in ways:
                counter.ways[way] = counter.ways.get(way, 0) + 1

    def measured_stage(self, operator: Operator, stage: str) -> Measured:
        """Return the measurements of a stage, summed over the operator's procedure calls."""
        counter = self._counters.get(id(operator))
        if counter is None or stage not in counter.stages:
            return _NOT_RUN
        rows, time_ns = counter.stages[stage]
        return Measured(rows, 0, time_ns, total_ns=time_ns)

    def measured(self, operator: Operator) -> Measured | None:
        """Return the measurements of ``operator``, which are all zero if it never ran."""
        counter = self._counters.get(id(operator))
        if counter is None:
            return _NOT_RUN
        inner = (*operator.children, *(s.plan for s in operator.subqueries))
        below = sum(self._counters[id(c)].time_ns for c in inner if id(c) in self._counters)
        time_ns = max(0, counter.time_ns - below - sum(ns for _, ns in counter.stages.values()))
        return Measured(
            counter.rows,
            counter.batches,
            time_ns,
            max(1, counter.arguments),
            self.was_drained(operator),
            counter.time_ns,
            counter.bytes_most,
            tuple(sorted(counter.ways.items())),
        )

    def counted(self, operator: Operator) -> tuple[int, int]:
        """Return the ``rows`` and ``arguments`` of ``measured``, without working out the operator's own time."""
        counter = self._counters.get(id(operator))
        return (0, 0) if counter is None else (counter.rows, max(1, counter.arguments))

    def totals(self) -> tuple[int, int]:
        """Return the rows of all operators together, and the nanoseconds of the outermost one."""
        counters = self._counters.values()
        return sum(c.rows for c in counters), max((c.time_ns for c in counters), default=0)

    def was_drained(self, operator: Operator) -> bool:
        """Return whether ``operator`` ran and every activation was read to its end."""
        counter = self._counters.get(id(operator))
        return counter is not None and counter.started == counter.ended
